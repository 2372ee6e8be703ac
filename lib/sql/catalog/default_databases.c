#include "sql/catalog/default_databases.h"

#include "sql/catalog/history/journal.h"
#include "sql/catalog/internal.h"

static bool is_initial(const struct catalog_view *v, enum object_kind kind, uint32_t oid)
{
    const struct object *o = view_peek(v, kind, oid);

    return oid < OID_FIRST_USER && o != NULL && o->version == 1;
}

static bool has_initial_contents(struct catalog_view *v, struct arena *a, uint32_t database)
{
    uint32_t                 own = catalog_view_enter(v, database);
    size_t                   count;
    const struct descriptor *contents = catalog_list_contents(v, a, &count);

    (void)catalog_view_enter(v, own);
    return count == 1 && is_initial(v, contents->kind, contents->oid);
}

status catalog_has_no_drops(struct catalog_view *v, struct arena *a, uint32_t database, bool *out)
{
    struct drops drops;
    status       st;

    *out = true;
    st = drops_read(v, a, &drops);
    for (size_t i = 0; i < drops.count; i++)
        *out &= drops.items[i].object->kind == OBJECT_DATABASE ||
                drops.items[i].entry->record->database_oid != database;
    drops_deinit(&drops);
    return st;
}

status catalog_is_untouched(struct catalog_view *v, struct arena *a, uint32_t database, bool *out)
{
    const struct role_desc **roles;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(v, a, &roles, &count));
    *out = is_initial(v, OBJECT_DATABASE, database) && has_initial_contents(v, a, database);
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < roles[i]->settings.count; k++)
            *out &= roles[i]->settings.items[k].database_oid != database;
    return *out ? catalog_has_no_drops(v, a, database, out) : STATUS_OK;
}

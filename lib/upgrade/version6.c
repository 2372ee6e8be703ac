/* Releases up to 1.0-rc computed derived data under the settings of each session. The index verifier
 * checks what this marks as pending. */
#include "env/env.h"
#include "sql/catalog/change.h"
#include "sql/catalog/search.h"
#include "sql/session/job_settings.h"
#include "sql/table/index_versions.h"
#include "upgrade/upgrade.h"

struct table_id {
    uint32_t database_oid, oid;
};

struct table_ids {
    struct arena    *a;
    struct table_id *items;
    size_t           count;
};

static bool may_derive(const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (t->columns[i].generated_stored)
            return true;
    return t->index_count > 1 || table_is_partitioned(t);
}

static status list_tables(struct sql_context *c, struct arena *a, void *table_ids)
{
    struct table_ids         *out = table_ids;
    const struct table_desc **all;
    size_t                    count;

    TRY_RETURN(catalog_list_all_tables(c->catalog, a, &all, &count));
    out->items = ARENA_ARRAY(out->a, struct table_id, count + 1);
    out->count = 0;
    for (size_t i = 0; i < count; i++)
        if (all[i]->oid >= OID_FIRST_USER && all[i]->kind == RELATION_TABLE &&
            !all[i]->is_temporary && may_derive(all[i]))
            out->items[out->count++] = (struct table_id){all[i]->database_oid, all[i]->oid};
    return STATUS_OK;
}

/* Only a table that changes is locked, and that blocks neither readers nor writers. */
static status store_contexts(struct sql_context *c, struct arena *a, void *table_id)
{
    uint32_t                 oid = ((struct table_id *)table_id)->oid;
    const struct table_desc *t = catalog_pin_table(c->catalog, oid);
    bool                     has_changed = false;

    if (t != NULL)
        TRY_RETURN(index_versions_adopt(c, a, table_desc_copy(a, t, 0), &has_changed));
    if (!has_changed)
        return STATUS_OK;
    catalog_let_writers_in(c->catalog, true);
    TRY_RETURN(catalog_lock_by_oid(c->catalog, oid, TABLE_LOCK_CHANGE, &t));
    if (t == NULL)
        return STATUS_OK;
    struct table_desc *draft = table_desc_copy(a, t, 0);

    TRY_RETURN(job_take_settings(c, a, draft->owner_oid));
    TRY_RETURN(index_versions_adopt(c, a, draft, &has_changed));
    return catalog_put_table(c->catalog, draft);
}

status migrate_to_version6(const struct background *node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(node->env), NULL);
    struct table_ids            all = {.a = a};

    TRY_RETURN(migration_run(node, 0, list_tables, &all));
    for (size_t i = 0; i < all.count; i++)
        TRY_RETURN(migration_try(node, all.items[i].database_oid, store_contexts, &all.items[i]));
    return STATUS_OK;
}

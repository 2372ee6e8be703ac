#include "sql/catalog/placement/storage_ids.h"

#include "retention/windows.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/placement/placement.h"

/* *out is NULL if all ids are equivalent. The local copy of the zone map may lack a table that
 * another worker has just created, and so the ids that are now in its home region. So each
 * transaction refreshes it once. */
static status MAY_YIELD find_zones_with_rules(struct catalog_view *v, struct zones **out)
{
    struct zones *z = zones_of(v->catalog->txns);

    if (z != NULL && !v->has_fresh_zones && !v->is_first) {
        TRY_RETURN(zones_refresh(z));
        v->has_fresh_zones = true;
    }
    *out = z != NULL && zone_map_is_complete(zones_map(z)) ? z : NULL;
    return STATUS_OK;
}

/* The storages are at `base` + *first. The loop terminates, because only allocated ids have zone
 * rows. */
static status find_suitable(struct catalog_view *v, struct zones *z, const char *rule,
                            uint64_t base, size_t count, uint32_t *first)
{
    if (zones_have_new_failure(z)) {
        uint32_t passed;

        TRY_RETURN(catalog_new_oids(v, ZONE_SPARE_IDS_MAX, &passed));
        zones_pass_failure(z, passed + ZONE_SPARE_IDS_MAX);
    }
    while (!zones_suit(z, base + *first, count, rule))
        TRY_RETURN(catalog_new_oids(v, count, first));
    return STATUS_OK;
}

status storage_id_draw(struct catalog_view *v, struct table_desc *t)
{
    uint32_t id;

    TRY_RETURN(catalog_new_oid(v, &id));
    t->storage_id = id;
    if (t->is_temporary)
        t->storage_id += HISTORY_UNKEPT_FROM;
    return STATUS_OK;
}

status storage_id_settle(struct catalog_view *v, struct table_desc *t)
{
    SCOPED(arena) struct arena *a = NULL;
    struct zones               *z = NULL;
    uint32_t                    id = (uint32_t)t->storage_id;
    uint64_t                    base = t->storage_id - id;
    const char                 *rule;

    if (t->kind == RELATION_TABLE)
        TRY_RETURN(find_zones_with_rules(v, &z));
    if (z == NULL)
        return STATUS_OK;
    a = arena_new(v->catalog->heap, NULL);
    rule = placement_rule(a, catalog_peek_database(v, t->database_oid), t, NULL, t->home_region);
    TRY_RETURN(find_suitable(v, z, rule, base, 1, &id));
    t->storage_id = base + id;
    return STATUS_OK;
}

status catalog_new_storage(struct catalog_view *v, struct table_desc *t)
{
    TRY_RETURN(storage_id_draw(v, t));
    return storage_id_settle(v, t);
}

status storage_ids_for_copies(struct catalog_view *v, size_t count, uint32_t *first)
{
    struct zones *z;

    TRY_RETURN(find_zones_with_rules(v, &z));
    TRY_RETURN(catalog_new_oids(v, count, first));
    return z != NULL && count > 0 ? find_suitable(v, z, NULL, 0, count, first) : STATUS_OK;
}

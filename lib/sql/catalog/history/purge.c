#include "sql/catalog/history/purge.h"

#include "retention/erasure.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/statistics.h"

enum { ROWS_UNANALYZED = 500 }; /* larger tables are analyzed automatically */

const struct descriptor *catalog_list_removed(struct catalog_view *v, struct arena *a, size_t mark,
                                              size_t *count)
{
    size_t                    total;
    struct descriptor_change *all = catalog_changes_since(v, a, mark, &total);
    struct descriptor        *list = ARENA_ARRAY(a, struct descriptor, total + 1);

    *count = 0;
    for (size_t i = 0; i < total; i++)
        if (all[i].after.any == NULL)
            list[(*count)++] = all[i].before;
    return list;
}

uint64_t catalog_committed_storage(const struct catalog_view *v, uint32_t oid)
{
    const struct object *o = umap_get(&v->catalog->objects, object_key(OBJECT_TABLE, oid));

    return o != NULL ? o->table->storage_id : 0;
}

slice catalog_statistics_key(struct arena *a, uint32_t table_oid)
{
    SCOPED(buf) struct buf key = {0};

    buf_init(&key, arena_heap(a));
    catalog_key_descriptor(&key, OBJECT_STATISTICS, table_oid);
    return arena_copy(a, buf_slice(&key));
}

status catalog_purge_statistics(struct catalog_view *v, uint32_t table_oid)
{
    const struct table_statistics *old = catalog_statistics(v, table_oid);

    TRY_RETURN(catalog_put_statistics(
        v, table_oid,
        &(struct table_statistics){.rows = old != NULL ? old->rows : ROWS_UNANALYZED}));
    catalog_outdate_statistics(v, table_oid);
    return STATUS_OK;
}

bool catalog_has_purged(const struct catalog_view *v, uint32_t table_oid, size_t mark)
{
    const struct change *c = umap_get(&v->overlay, object_key(OBJECT_STATISTICS, table_oid));

    return c != NULL && c->position >= mark && c->object != NULL &&
           c->object->statistics->column_count == 0;
}

status catalog_announce_purge(struct catalog_view *v, uint32_t dropped_oid)
{
    TRY_RETURN(catalog_put_statistics(v, dropped_oid, &(struct table_statistics){0}));
    return catalog_remove_statistics(v, dropped_oid);
}

status catalog_statistics_were_purged(struct catalog_view *v, struct arena *a, uint32_t table_oid,
                                      hlc_ts since, bool *out)
{
    struct txn_stored stored;
    struct object    *o;

    *out = false;
    TRY_RETURN(txn_lock_read(v->txn, catalog_statistics_key(a, table_oid), LOCK_NO_KEY_UPDATE,
                             LOCK_WAIT, a, &stored));
    if (!stored.found || stored.ts <= since)
        return STATUS_OK;
    TRY_RETURN(object_decode(v->catalog->heap, stored.value, &o));
    *out = o->statistics->column_count == 0;
    object_unref(o);
    return STATUS_OK;
}

/* ---- copies ---- */

struct guarded_copy {
    struct history_pin pin;
    bool               is_of_present;
};

void catalog_guard_copy(struct catalog_view *v, const struct history_pin *pin, bool is_of_present)
{
    uint64_t *ids = ARENA_ARRAY(v->arena, uint64_t, pin->storage_count);

    memcpy(ids, pin->storage_ids, pin->storage_count * sizeof *ids);
    v->copy = ARENA_NEW(v->arena, struct guarded_copy);
    *v->copy = (struct guarded_copy){*pin, is_of_present};
    v->copy->pin.holder = arena_strdup(v->arena, pin->holder);
    v->copy->pin.storage_ids = ids;
}

static status check_copy(struct txn_system *txns, const struct guarded_copy *x)
{
    status st = erasure_check_copy(txns, x->pin.storage_ids, x->pin.storage_count, x->pin.ts);

    if (!x->is_of_present || status_code(st) != ST_INVALID_PARAMETER_VALUE)
        return st;
    st_clear(st);
    return status_new(ST_SERIALIZATION,
                      "could not serialize access due to a concurrent purge of a copied table");
}

/* Every PURGE changes a descriptor, so the head's lock orders it either before the check or after
 * the commit. The lock on the cluster's retention window does the same for a window of 0. The pin
 * must last until the check, because the lower bound that a PURGE leaves may be removed with it. */
status catalog_confirm_copy(struct catalog_view *v, status st)
{
    const struct guarded_copy *x = v->copy;
    bool                       was;

    if (x == NULL)
        return st;
    v->copy = NULL;
    if (st_ok(st))
        st = erasure_lock_window(v->txn);
    if (st_ok(st))
        st = check_copy(v->catalog->txns, x);
    was = env_set_cancellable(v->catalog->env, false);
    st_clear(history_unpin(v->catalog->txns, x->pin.holder)); /* else it expires */
    (void)env_set_cancellable(v->catalog->env, was);
    return st;
}

#include "cluster/placement/range_ids.h"

#include "cluster/loss.h"
#include "range/descriptor.h"
#include "range/keys.h"

static slice mark_key(struct buf *key, uint64_t id)
{
    key_append_system(key);
    buf_append_cstr(key, "ranges/automatic/");
    buf_put_ordered_u64(key, id);
    return buf_slice(key);
}

/* The counter is the number of ranges created after the first. */
status range_id_new(struct txn_system *txns, enum range_origin origin, uint64_t *out)
{
    SCOPED(buf) struct buf counter = {0};
    int64_t                count;

    key_append_system(&counter);
    buf_append_cstr(&counter, "ranges");
    TRY_RETURN(cluster_new_ids(txns, buf_slice(&counter), 1, &count));
    *out = RANGE_FIRST + count;
    return origin == ORIGIN_MANUAL ? STATUS_OK : range_id_set_origin(txns, *out, origin);
}

status range_id_origin(struct txn_system *txns, uint64_t id, enum range_origin *out)
{
    SCOPED(buf) struct buf mark = {0};
    int64_t                value = 0;
    bool                   is_found;

    TRY_RETURN(txn_system_counter_get(txns, mark_key(&mark, id), &value, &is_found));
    *out = is_found ? (enum range_origin)value : ORIGIN_MANUAL;
    return STATUS_OK;
}

status range_id_set_origin(struct txn_system *txns, uint64_t id, enum range_origin origin)
{
    SCOPED(buf) struct buf mark = {0};

    return origin == ORIGIN_MANUAL ? range_id_forget(txns, id)
                                   : txn_system_counter_set(txns, mark_key(&mark, id), origin);
}

status range_id_forget(struct txn_system *txns, uint64_t id)
{
    SCOPED(buf) struct buf mark = {0};
    struct txn            *t = NULL;
    status                 st;

    TRY_RETURN(txn_begin(txns, NULL, &t));
    st = txn_delete(t, mark_key(&mark, id));
    if (st_ok(st))
        st = txn_commit(t);
    else
        txn_rollback(t);
    txn_free(t);
    return st;
}

#include "cluster/placement/range_ids.h"

#include "cluster/loss.h"
#include "range/descriptor.h"
#include "range/keys.h"

enum mark { MARK_NONE, MARK_AUTOMATIC, MARK_FOR_LOAD };

static slice mark_key(struct buf *key, uint64_t id)
{
    key_append_system(key);
    buf_append_cstr(key, "ranges/automatic/");
    buf_put_ordered_u64(key, id);
    return buf_slice(key);
}

/* The counter is the number of ranges created after the first. */
static status new_id(struct txn_system *txns, enum mark value, uint64_t *out)
{
    SCOPED(buf) struct buf counter = {0};
    SCOPED(buf) struct buf mark = {0};
    int64_t                count;

    key_append_system(&counter);
    buf_append_cstr(&counter, "ranges");
    TRY_RETURN(cluster_new_ids(txns, buf_slice(&counter), 1, &count));
    if (value != MARK_NONE)
        TRY_RETURN(txn_system_counter_set(txns, mark_key(&mark, RANGE_FIRST + count), value));
    *out = RANGE_FIRST + count;
    return STATUS_OK;
}

status range_id_new(struct txn_system *txns, bool is_automatic, uint64_t *out)
{
    return new_id(txns, is_automatic ? MARK_AUTOMATIC : MARK_NONE, out);
}

status range_id_new_for_load(struct txn_system *txns, uint64_t *out)
{
    return new_id(txns, MARK_FOR_LOAD, out);
}

status range_id_is_for_load(struct txn_system *txns, uint64_t id, bool *out)
{
    SCOPED(buf) struct buf mark = {0};
    int64_t                value = MARK_NONE;

    TRY_RETURN(txn_system_counter_get(txns, mark_key(&mark, id), &value, out));
    *out &= value == MARK_FOR_LOAD;
    return STATUS_OK;
}

status range_id_is_automatic(struct txn_system *txns, uint64_t id, bool *out)
{
    SCOPED(buf) struct buf mark = {0};

    return txn_system_counter_get(txns, mark_key(&mark, id), &(int64_t){0}, out);
}

status range_id_unmark(struct txn_system *txns, uint64_t id)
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

/* The log start record, which says where the log of a replica begins after a snapshot. */
#include "range/replica/snapshot_internal.h"

/* The key that records where the log begins after a snapshot. */
static void start_key(struct buf *b, uint64_t range_id)
{
    store_own_key(b, "log", range_id);
}

status log_start_put(struct store *s, struct engine_batch *b, uint64_t range_id, uint64_t index,
                     uint64_t log_term)
{
    SCOPED(buf) struct buf key = {.heap = s->heap};
    char                   value[16];

    start_key(&key, range_id);
    put_u64le(value, index);
    put_u64le(value + 8, log_term);
    return engine_batch_put_meta(b, buf_slice(&key), slice_make(value, sizeof value));
}

status log_start_flush(struct store *s, uint64_t range_id, uint64_t index)
{
    return engine_applied_flushed(s->o.engine, range_id) < index ? store_checkpoint(s) : STATUS_OK;
}

status log_start_reset(struct store *s, uint64_t range_id, uint64_t index, uint64_t log_term,
                       struct raft_hard_state hard)
{
    struct raft_batch b;
    status            st;

    if (hard.term < log_term)
        hard = (struct raft_hard_state){.term = log_term};
    hard.commit = index;
    raft_batch_init(&b, s->heap);
    b.may_use_reserve = true;
    raft_batch_reset_log(&b, range_id, index, log_term);
    raft_batch_set_hard_state(&b, range_id, &hard);
    st = store_write_log(s, &b, true);
    raft_batch_deinit(&b);
    return st;
}

status log_start_recover(struct replica *r)
{
    struct store          *s = r->s;
    struct engine_value    v;
    struct raft_hard_state hard;
    struct buf             key;
    uint64_t               index, log_term, term;
    status                 st;

    buf_init(&key, s->heap);
    start_key(&key, r->range_id);
    st = engine_get_meta(s->o.engine, NULL, buf_slice(&key), &v);
    buf_deinit(&key);
    TRY_RETURN(st);
    if (!v.found)
        return STATUS_OK;
    if (v.value.size != 16)
        return status_new(ST_CORRUPT, "the log start record of range %llu is damaged",
                          (unsigned long long)r->range_id);
    index = get_u64le(v.value.data);
    log_term = get_u64le(v.value.data + 8);
    if (r->applied != index ||
        (raft_log_term(s->log, r->range_id, index, &term) && term == log_term))
        return STATUS_OK;
    TRY_RETURN(log_start_flush(s, r->range_id, index));
    raft_log_hard_state(s->log, r->range_id, &hard);
    return log_start_reset(s, r->range_id, index, log_term, hard);
}

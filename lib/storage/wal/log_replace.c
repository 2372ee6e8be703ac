/* Replaces all segments of the log, after a key rotation or for an erasure.
 *
 * A *stale* segment is never recycled, and its live Raft entries are relocated regardless of cost
 * (raft_log_gc.c). Prepared segments are stale too, because a recycled file still has its old
 * content. */
#include "storage/wal/durable_internal.h"

/* This key is never stored. Deleting it writes a record that starts the requested segment. */
#define FILLER_KEY SLICE_LIT("rekey")

uint64_t durable_mark_segments_stale(struct durable *d)
{
    d->stale_below = d->number_next;
    log_drop_recycled(d);
    return d->stale_below;
}

/* Returns the first record after the stale segments. 0: none is left. UINT64_MAX: no later segment
 * has been started. */
static uint64_t stale_end(const struct durable *d)
{
    if (d->old_count == 0)
        return d->ready_count > 0 && d->ready[0].number < d->stale_below ? UINT64_MAX : 0;
    for (size_t i = 0; i < d->old_count; i++) {
        if (d->old[i].number >= d->stale_below)
            return i > 0 ? d->old[i].first_sequence : 0;
    }
    return UINT64_MAX;
}

bool durable_has_stale_segments(const struct durable *d)
{
    return stale_end(d) != 0;
}

static status write_filler(struct engine *e)
{
    struct engine_batch b;
    status              st;

    engine_batch_init(&b, env_heap(e->env));
    st = engine_batch_delete_meta(&b, FILLER_KEY);
    if (st_ok(st))
        st = engine_commit(e, &b, true);
    engine_batch_deinit(&b);
    return st;
}

status durable_replace_stale_segments(struct durable *d)
{
    uint64_t end = stale_end(d);

    if (end == UINT64_MAX) {
        TRY_RETURN(durable_end_segment(d));
        return write_filler(d->e);
    }
    if (end == 0)
        return STATUS_OK;
    if (d->raft.engine_start >= end)
        raft_log_free_before(&d->raft, d->raft.engine_start);
    else
        d->owner->shorten_log(d->e);
    return STATUS_OK;
}

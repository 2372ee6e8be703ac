/* Checks whether the store still has the versions for a historical read.
 *
 * Two things remove versions. Garbage collection stays below the GC thresholds (gc.c). A range
 * clear removes all versions of a span, and only the retention rules specify from when on the span
 * is readable. So a clear of table keys puts its span *in doubt*, and historical reads wait there
 * until the retention is as new as the clear. A restart and a range snapshot may hide clears, so
 * they put spans in doubt too. */
#include "kv/store/eval/eval_internal.h"
#include "range/keys.h"

enum { AWAIT_US = 10 * 1000 * 1000 };

static const char tables_start[] = {KEY_SPACE_TABLE}, tables_end[] = {KEY_SPACE_END};

void eval_history_init(struct evaluator *e)
{
    struct eval_history *p = &e->history;

    p->retention.read_ts = HLC_TS_MAX;
    threshold_map_init(&p->retention.wanted, env_heap(e->env));
    threshold_map_add(&p->retention.wanted, SLICE_EMPTY, HLC_TS_MAX);
    threshold_map_init(&p->retention.cleared, env_heap(e->env));
    threshold_map_init(&p->doubts, env_heap(e->env));
    env_cond_init(&p->renewed);
}

void eval_history_deinit(struct evaluator *e)
{
    threshold_map_deinit(&e->history.retention.wanted);
    threshold_map_deinit(&e->history.retention.cleared);
    threshold_map_deinit(&e->history.doubts);
    env_cond_deinit(&e->history.renewed);
}

void eval_note_clear(void *evaluator, slice start, slice end)
{
    enum { STEPS_MAX = 128 };
    struct evaluator    *e = evaluator;
    slice                first = slice_make(tables_start, 1), behind = slice_make(tables_end, 1);
    struct threshold_map doubt;

    if (e->history.retention.read_ts == HLC_TS_MAX || !key_is_below(first, end) ||
        !key_is_below(start, end) || !key_is_below(start, behind))
        return;
    if (e->history.doubts.count < STEPS_MAX) { /* else mark all tables, which is cheaper */
        first = slice_cmp(start, first) > 0 ? start : first;
        behind = span_ends_before(end, behind) ? end : behind;
    }
    threshold_map_init(&doubt, env_heap(e->env));
    threshold_map_add(&doubt, first, MAX(hlc_last(e->clock), (hlc_ts)1));
    threshold_map_add(&doubt, behind, 0);
    threshold_map_merge(&e->history.doubts, &doubt, threshold_higher, NULL);
    threshold_map_deinit(&doubt);
}

void eval_await_retention(struct evaluator *e, struct env_cond *wanted)
{
    e->history.wanted = wanted;
    if (wanted == NULL)
        return;
    e->history.retention.read_ts = 0;
    eval_note_clear(e, SLICE_EMPTY, SLICE_EMPTY);
}

bool eval_wants_retention(const struct evaluator *e)
{
    enum { RECENT_US = 4 * RETENTION_GRACE_US };

    return e->history.doubts.count > 0 ||
           e->history.retention.read_ts < e->gc.written + hlc_make(RECENT_US, 0);
}

static hlc_ts unless_settled(void *read_ts, hlc_ts doubt, hlc_ts other)
{
    (void)other;
    return doubt > *(const hlc_ts *)read_ts ? doubt : 0;
}

void eval_set_retention(struct evaluator *e, struct retention *r)
{
    struct eval_history *p = &e->history;

    p->retention.read_ts = r->read_ts;
    threshold_map_move(&p->retention.wanted, &r->wanted);
    threshold_map_move(&p->retention.cleared, &r->cleared);
    if (p->doubts.count > 0)
        threshold_map_merge(&p->doubts, &(struct threshold_map){0}, unless_settled, &r->read_ts);
    env_broadcast(e->env, &p->renewed);
}

bool eval_history_is_in_doubt(const struct evaluator *e, struct kv_span span)
{
    return threshold_map_highest(&e->history.doubts, span) != 0;
}

static status await_certainty(struct evaluator *e, struct kv_span span)
{
    uint64_t deadline_us = 0;

    while (eval_history_is_in_doubt(e, span)) {
        status st;

        if (deadline_us == 0)
            deadline_us = env_deadline(e->env, AWAIT_US);
        if (e->history.wanted != NULL)
            env_broadcast(e->env, e->history.wanted);
        st = env_wait(e->env, &e->history.renewed, deadline_us);
        if (status_code(st) == ST_TIMED_OUT) {
            st_clear(st);
            st = status_new(ST_CONNECTION_FAILURE, "could not read which history is kept");
        }
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

hlc_ts eval_oldest_readable(const struct evaluator *e, struct kv_span span)
{
    const struct received_thresholds *received = e->replicator->received;
    hlc_ts oldest = MIN(e->gc.own.newest, threshold_map_highest(&e->gc.own.kept, span));

    oldest = MAX(oldest, threshold_map_highest(&e->history.retention.cleared, span));
    if (received != NULL)
        oldest = MAX(oldest, MAX(received->all, threshold_map_highest(&received->spans, span)));
    return oldest;
}

status eval_check_history(struct evaluator *e, struct kv_span span, hlc_ts ts)
{
    hlc_ts oldest;

    TRY_RETURN(await_certainty(e, span));
    oldest = eval_oldest_readable(e, span);
    if (ts >= oldest)
        return STATUS_OK;
    if (e->history.retention.read_ts == HLC_TS_MAX) /* the retention was never set */
        return status_new(ST_WRONG_STATE, "data of that time is no longer kept");
    return retention_refusal(oldest);
}

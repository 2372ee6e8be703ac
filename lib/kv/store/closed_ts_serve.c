/* Closed timestamps at a store (range/replica/closed_ts.h): the rounds that close them, and the
 * reads that they allow. For a writer, a closed timestamp acts as a read of the whole range. */
#include "base/assert.h"
#include "env/request.h"
#include "kv/load.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/eval/read_rules.h"
#include "kv/store/eval/write_ts.h"
#include "kv/store/kv_store.h"
#include "range/replica/closed_ts.h"
#include "rpc/distance.h"

enum { RECENT_US = 10 * 1000 * 1000 }; /* an older read does not predict the next one */

bool closing_is_allowed(const struct kv_store *store)
{
    return store->replicator->closed_ts != NULL;
}

static struct closed_ts_tracker *tracker_of(const struct kv_store *store)
{
    return store->closing.is_off ? NULL : store->replicator->closed_ts;
}

static uint64_t age_us(const struct kv_store *store, hlc_ts ts)
{
    uint64_t now_us = hlc_wall_us(hlc_peek(store->options.clock));

    return now_us - MIN(now_us, hlc_wall_us(ts));
}

/* ---- rounds ---- */

static void protect(void *ctx, struct kv_span span, hlc_ts ts)
{
    struct kv_store *store = ctx;

    if (span.start.size == 0 && span.end.size == 0)
        tscache_raise(store->evaluator->tscache, ts);
    else
        tscache_add_span(store->evaluator->tscache, span.start, span.end, ts, 0);
    store->closing.highest = MAX(store->closing.highest, ts);
}

/* Raises the clock too: an idle node's clock stands still, and the next lease begins at that clock.
 * Returns 0 on failure. */
static hlc_ts MAY_YIELD take_top(struct kv_store *store)
{
    uint64_t now_us = hlc_wall_us(hlc_peek(store->options.clock));
    hlc_ts   top = hlc_make(now_us - MIN(now_us, store->options.closed_lag_us), 0);
    status   st = hlc_raise(store->options.clock, top);

    if (!st_ok(st))
        top = 0;
    st_clear(st);
    return top;
}

/* The limit is sent to all nodes, so it is omitted for transactions that are shorter than a round.
 * The next round is then still in time, with a margin for clock skew. */
static hlc_ts closing_limit(const struct kv_store *store)
{
    const struct kv_options *o = &store->options;
    hlc_ts                   limit = gateway_lowest_commit(store->gateway);

    return limit != 0 && age_us(store, limit) + rpc_farthest_us(o->rpc) < o->closed_round_us
               ? 0
               : limit;
}

/* False: no other node takes part. */
static bool MAY_YIELD run_round(struct kv_store *store, uint64_t *nodes)
{
    struct closed_ts_tracker *c = store->replicator->closed_ts;
    struct closed_ts_round    round = {.nodes = nodes, .protect = protect, .ctx = store};
    hlc_ts                    closed;

    round.node_count = options_nodes(&store->options, nodes, KV_NODES_MAX);
    if (round.node_count == 0 || (round.node_count == 1 && nodes[0] == store->options.node_id) ||
        !closing_is_allowed(store))
        return false;
    round.top = store->closing.is_off ? 0 : take_top(store);
    round.txn_limit = closing_limit(store);
    eval_limit_closing(store->evaluator, round.top, c);
    closed = closed_ts_run(c, &round);
    metric_set(&store->closing.metrics.lag_us, closed != 0 ? (int64_t)age_us(store, closed) : 0);
    return true;
}

static void closing_main(struct env *env, void *arg)
{
    struct kv_store *store = arg;
    uint64_t        *nodes = heap_must_alloc(env_heap(env), KV_NODES_MAX, sizeof *nodes);

    while (!store->background.is_stopping) {
        bool has_run = run_round(store, nodes);

        if (!store->background.is_stopping)
            background_pause(&store->background,
                             has_run ? store->options.closed_round_us : REPORT_US);
    }
    heap_free(nodes);
}

status closing_start(struct kv_store *store)
{
    if (store->options.rpc == NULL || store->replicator->closed_ts == NULL)
        return STATUS_OK;
    return env_spawn(store->env, "closed timestamps", closing_main, store, &store->closing.fiber);
}

void local_set_closing(struct kv_store *store, bool is_on)
{
    store->closing.is_off = !is_on;
}

/* ---- reads ---- */

/* Ask the leaseholder to close this range even if a transaction's closing limit holds back the
 * others. A timestamp that is too recent to be closed shows no such demand. */
static void note_demand(struct kv_store *store, slice key, hlc_ts ts, hlc_ts closed)
{
    uint64_t us = age_us(store, ts);

    if (us < store->options.closed_lag_us || (us > RECENT_US && ts <= closed) ||
        !closing_is_allowed(store))
        return;
    closed_ts_want(tracker_of(store), key);
    if (closed != 0)
        metric_observe(&store->closing.metrics.staleness_us, age_us(store, closed));
}

bool closed_find(struct kv_store *store, slice key, struct closed_range *out)
{
    return tracker_of(store) != NULL && closed_ts_find(tracker_of(store), key, out) && out->ts != 0;
}

void closed_note_read(struct kv_store *store, slice key, hlc_ts ts)
{
    struct closed_range range;

    if (closed_find(store, key, &range) && !range.is_leased)
        note_demand(store, key, ts, range.ts);
}

static bool begin_read(struct kv_store *store, const struct kv_read *read, slice key,
                       struct closed_range *range)
{
    if (tracker_of(store) == NULL || !closed_ts_find(tracker_of(store), key, range))
        return false;
    if (!range->is_leased) {
        if (env_request(store->env).priority !=
            REQUEST_LOW) /* a job can wait for the leaseholder */
            note_demand(store, key, read->ts, range->ts);
        metric_add(&store->closing.metrics.misses, read->limit > range->ts);
    }
    return read->limit <= range->ts;
}

/* Returns whether the result is valid; consumes `st`. The leaseholder reports errors, and may have
 * versions that this store has dropped. */
static bool end_read(struct kv_store *store, const struct closed_range *range, slice key, status st)
{
    struct closed_range now;
    bool counts = st_ok(st) && closed_ts_find(store->replicator->closed_ts, key, &now) &&
                  now.version == range->version;

    st_clear(st);
    metric_add(&store->closing.metrics.reads, counts && !range->is_leased);
    return counts;
}

bool closed_get(struct kv_store *store, const struct kv_read *read, slice key, uint64_t hash,
                struct arena *a, struct engine_value *out)
{
    struct kv_read      closed = *read;
    struct closed_range range;
    status              st;

    if (!begin_read(store, read, key, &range))
        return false;
    if (range.is_leased)
        load_note_read(store->load, read->txn_id, key);
    closed.is_closed = true;
    st = eval_get(store->evaluator, &closed, key, hash, out);
    if (st_ok(st))
        st = read_keep_value(out, a);
    return end_read(store, &range, key, st);
}

/* A reverse scan is left to the leaseholder if a very small range lies just below its end. */
bool closed_scan(struct kv_store *store, const struct kv_read *read, struct kv_scan *scan)
{
    slice               key = scan->reverse ? key_below(scan->arena, scan->end) : scan->start;
    struct kv_read      closed = *read;
    struct closed_range range;

    if (scan->deleted_after != 0 || !begin_read(store, read, key, &range) ||
        (scan->reverse && span_ends_before(range.end, scan->end)))
        return false;
    closed.is_closed = true;
    if (!end_read(store, &range, key,
                  scan_within(store, &closed, scan, (struct kv_span){range.start, range.end})))
        return false;
    if (range.is_leased)
        load_note_scan(store->load, read->txn_id, scan);
    return true;
}

/* The result for all keys is cached for one round, because computing it visits every replica. */
hlc_ts local_closed_ts(struct kv_store *store, const struct kv_span *spans, size_t count)
{
    struct closing *own = &store->closing;
    hlc_ts          lowest = HLC_TS_MAX;

    if (store->closing.is_off || !closing_is_allowed(store))
        return HLC_TS_MAX;
    for (size_t i = 0; i < count; i++)
        lowest = MIN(lowest, closed_ts_lowest(tracker_of(store), spans[i]));
    if (count > 0)
        return lowest;
    if (env_mono_us(store->env) >= own->lowest_until_us) {
        own->lowest = closed_ts_lowest(tracker_of(store), (struct kv_span){0});
        own->lowest_until_us = env_deadline(store->env, store->options.closed_round_us);
    }
    return own->lowest;
}

hlc_ts local_closing_limit(struct kv_store *store)
{
    return tracker_of(store) != NULL ? closed_ts_remote_limit(tracker_of(store)) : HLC_TS_MAX;
}

uint64_t local_closed_reads(const struct kv_store *store)
{
    return metric_get(&store->closing.metrics.reads);
}

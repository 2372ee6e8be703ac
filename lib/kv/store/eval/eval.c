#include "kv/store/eval/eval.h"

#include "base/assert.h"
#include "range/keys.h"
#include "kv/store/eval/deletions.h"
#include "kv/util/hash.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/eval/read_rules.h"
#include "kv/store/eval/scan_rows.h"
#include "kv/store/eval/versions_scan.h"
#include "storage/history.h"

enum { GC_RETENTION_US = 4000000, GC_INTERVAL_US = 500000 };

static void eval_free(struct evaluator *e)
{
    eval_gc_deinit(e);
    eval_history_deinit(e);
    stage_deinit(e);
    durable_latch_deinit(e);
    tscache_free(e->tscache);
    lock_table_free(e->locks);
    latches_deinit(&e->latches);
    heap_free(e);
}

/* ---- leases ---- */

/* Earlier leaseholders may have served reads and writes up to the end of their leases. The clock is
 * already above all of those. */
static void on_lease_begins(void *ctx, const struct lease_event *l)
{
    struct evaluator *e = ctx;
    hlc_ts            now = hlc_last(e->clock);

    tscache_add_span(e->tscache, l->start, l->end, now, 0);
    e->certain_from = MAX(e->certain_from, now);
    eval_restore(e, l->start, l->end);
    eval_gc_want_sweep(e); /* writes applied as a follower were not queued */
    e->listener.lease_begins(e->listener.ctx, l);
}

static void on_lease_continues(void *ctx, const struct lease_event *l)
{
    struct evaluator *e = ctx;

    e->listener.lease_continues(e->listener.ctx, l);
}

static void on_lease_ends(void *ctx, const struct lease_event *l)
{
    struct evaluator *e = ctx;

    e->listener.lease_ends(e->listener.ctx, l);
    eval_drop_records(e, l->start, l->end);
}

static bool is_announcing(void *ctx, slice start, slice end)
{
    const struct evaluator *e = ctx;

    return e->listener.is_announcing(e->listener.ctx, start, end);
}

static void on_applied(void *ctx, slice encoded_batch)
{
    struct evaluator *e = ctx;

    e->gc.applied = e->gc.has_written = true;
    e->listener.applied(e->listener.ctx, encoded_batch);
}

/* ---- opening ---- */

status eval_open(struct env *env, const struct kv_options *options,
                 const struct eval_listener *listener, struct evaluator **out)
{
    struct evaluator *e = heap_must_alloc(env_heap(env), 1, sizeof *e);
    hlc_ts            now;
    status            st;

    *e = (struct evaluator){
        .env = env,
        .clock = options->clock,
        .engine = options->engine,
        .replicator = options->replicator,
        .events = {e, on_lease_begins, on_lease_continues, on_lease_ends, on_applied,
                   eval_may_split, is_announcing, eval_note_clear},
        .options = options->eval,
        .listener = *listener,
    };
    if (e->options.gc_retention_us == 0)
        e->options.gc_retention_us = GC_RETENTION_US;
    if (e->options.gc_interval_us == 0)
        e->options.gc_interval_us = GC_INTERVAL_US;
    latches_init(&e->latches, env);
    durable_latch_init(e);
    stage_init(e);
    eval_history_init(e);
    list_init(&e->guards);
    list_init(&e->decisions);
    list_init(&e->deciding);
    list_init(&e->doubts);
    list_init(&e->restoring);
    env_cond_init(&e->restore);
    env_cond_init(&e->restored);
    env_cond_init(&e->resolved);
    e->locks = lock_table_new(env);
    /* Reads of earlier incarnations were below the clock's persisted bound, which is below
     * `now`. */
    TRY(st, hlc_now(e->clock, &now), fail);
    e->tscache = tscache_new(env_heap(env), now, &e->options.tscache);
    TRY(st, eval_gc_init(e), fail);
    TRY(st, eval_restorer_start(e), fail);
    replicator_set_events(e->replicator, &e->events);
    *out = e;
    return STATUS_OK;

fail:
    eval_free(e);
    return st;
}

void eval_close(struct evaluator *e)
{
    if (e == NULL)
        return;
    eval_gc_stop(e);
    replicator_set_events(e->replicator, NULL);
    eval_restorer_stop(e);
    eval_end_doubts(e);
    eval_free(e);
}

struct env *eval_env(const struct evaluator *e)
{
    return e->env;
}

status eval_span_size(struct evaluator *e, slice start, slice end, uint64_t *size)
{
    struct engine_span_bytes bytes;

    TRY_RETURN(engine_span_bytes(e->engine, start, end, 0, &bytes));
    *size = bytes.live;
    return STATUS_OK;
}

struct lock_table *eval_locks(const struct evaluator *e)
{
    return e->locks;
}

void eval_stats(const struct evaluator *e, struct eval_stats *out)
{
    *out = e->stats;
    LIST_FOR_EACH (it, &e->latches.held)
        out->latches += CONTAINER_OF(it, struct latch, link)->state == LATCH_UNDECIDED;
    LIST_FOR_EACH (it, &e->durable.all)
        out->prepared += CONTAINER_OF(it, struct durable_latch, link)->kind == DURABLE_PREPARED;
}

/* ---- point reads ---- */

status eval_too_old(void)
{
    return status_new(ST_SERIALIZATION,
                      "the transaction's snapshot is too old: its versions are gone");
}

/* Each store has its own GC threshold, so a new leaseholder may have dropped more than the store
 * where the transaction began. A read checks again when it is done: it may have waited for seconds,
 * and a silent gateway does not hold the threshold back. */
static status check_threshold(struct evaluator *e, const struct kv_read *read, struct kv_span span)
{
    if (UNLIKELY(read->as_of))
        return eval_check_history(e, span, read->ts);
    return eval_is_too_old(e, read->ts) ? eval_too_old() : STATUS_OK;
}

static hlc_ts uncertainty_limit(const struct evaluator *e, const struct kv_read *read)
{
    return read_uncertainty_limit(read, read->observed, e->certain_from);
}

static hlc_ts recorded_ts(const struct evaluator *e, const struct kv_read *read)
{
    return read_recorded_ts(read, uncertainty_limit(e, read), e->clock);
}

/* False: no open latch has a version at or below `ts`. If one has, it is at least as new as the
 * engine's. */
static bool get_from_latch(const struct evaluator *e, slice key, uint64_t hash, hlc_ts ts,
                           struct engine_value *out)
{
    const struct latch_point *p;

    if (LIKELY(e->latches.open_count == 0) || stage_has_bug(e, STAGE_BUG_NO_VALUES))
        return false;
    p = latches_value_at(&e->latches, key, hash, ts);
    if (p != NULL)
        *out = (struct engine_value){true, p->is_tombstone, p->latch->ts, p->value};
    return p != NULL;
}

static inline status get_version(struct evaluator *e, const struct kv_read *read, slice key,
                                 uint64_t hash, struct engine_value *out)
{
    hlc_ts limit;

    if (UNLIKELY(read->is_closed))
        return engine_get(e->engine, NULL, key, read->limit, out);
    TRY_RETURN(eval_await_key(e, key));
    if (!read->untracked)
        tscache_add_point(e->tscache, hash, recorded_ts(e, read), read->txn_id);
    do {
        limit = uncertainty_limit(e, read);
        TRY_RETURN(latches_wait_point(&e->latches, key, hash, limit));
    } while (limit < uncertainty_limit(e, read)); /* the awaited write may have raised it */
    if (get_from_latch(e, key, hash, limit, out))
        return STATUS_OK;
    return engine_get(e->engine, NULL, key, limit, out);
}

status eval_get(struct evaluator *e, const struct kv_read *read, slice key, uint64_t hash,
                struct engine_value *out)
{
    struct kv_span span = {key, key};

    DASSERT(read->limit >= read->ts);
    /* *out is borrowed, so the second check must not wait. */
    do {
        TRY_RETURN(check_threshold(e, read, span));
        TRY_RETURN(get_version(e, read, key, hash, out));
    } while (UNLIKELY(read->as_of) && eval_history_is_in_doubt(e, span));
    return check_threshold(e, read, span);
}

static status await_writes(struct evaluator *e, slice key, uint64_t hash)
{
    TRY_RETURN(eval_await_key(e, key));
    return latches_wait_point(&e->latches, key, hash, HLC_TS_MAX);
}

status eval_get_newest(struct evaluator *e, slice key, uint64_t hash, struct engine_value *out)
{
    TRY_RETURN(await_writes(e, key, hash));
    if (get_from_latch(e, key, hash, HLC_TS_MAX, out))
        return STATUS_OK;
    return engine_get(e->engine, NULL, key, HLC_TS_MAX, out);
}

status eval_get_newest_seen(struct evaluator *e, slice key, uint64_t hash, hlc_ts seen,
                            struct engine_value *out)
{
    ASSERT(seen != 0);
    TRY_RETURN(await_writes(e, key, hash));
    if (get_from_latch(e, key, hash, HLC_TS_MAX, out))
        return STATUS_OK;
    TRY_RETURN(engine_get_since(e->engine, key, seen, out));
    if (out->found)
        return STATUS_OK;
    if (eval_is_too_old(e, seen)) /* a later tombstone may have been collected */
        return engine_get(e->engine, NULL, key, HLC_TS_MAX, out);
    *out = (struct engine_value){.found = true, .ts = seen - 1};
    return STATUS_OK;
}

void eval_note_read(struct evaluator *e, uint64_t hash, hlc_ts ts, uint64_t txn_id)
{
    tscache_add_point(e->tscache, hash, ts, txn_id);
}

/* ---- scan ---- */

/* Record the span that was actually read in the timestamp cache. */
static void note_scanned(struct evaluator *e, const struct scan_guard *guard,
                         const struct kv_scan *scan)
{
    struct kv_span read = scan_covered(scan);

    tscache_add_span(e->tscache, read.start, read.end, guard->ts, guard->owner);
}

static status scan_engine(struct evaluator *e, const struct kv_read *read, struct kv_scan *scan,
                          hlc_ts limit, struct unwritten unwritten)
{
    return scan_source(&(struct scan_source){e->engine, NULL, limit, unwritten}, read, scan);
}

static status scan_versions(struct evaluator *e, const struct kv_read *read, struct kv_scan *scan)
{
    if (!read->is_closed)
        TRY_RETURN(versions_await(e, scan, read->ts));
    return versions_read(e, scan, read->ts);
}

static status await_span_writes(struct evaluator *e, const struct kv_read *read,
                                const struct kv_scan *scan, hlc_ts *limit)
{
    do {
        *limit = uncertainty_limit(e, read);
        TRY_RETURN(latches_wait_span(&e->latches, scan->start, scan->end, *limit));
    } while (*limit < uncertainty_limit(e, read));
    return STATUS_OK;
}

static struct unwritten unwritten_of(const struct evaluator *e, const struct kv_scan *scan,
                                     hlc_ts limit)
{
    if (LIKELY(e->latches.open_count == 0) || stage_has_bug(e, STAGE_BUG_NO_VALUES))
        return (struct unwritten){0};
    return unwritten_collect(&e->latches, scan, limit);
}

static status scan_guarded(struct evaluator *e, const struct kv_read *read, struct kv_scan *scan)
{
    hlc_ts limit;

    TRY_RETURN(await_span_writes(e, read, scan, &limit));
    if (UNLIKELY(scan->changed_after != 0))
        return scan_versions(e, read, scan);
    if (UNLIKELY(scan->deleted_after != 0))
        return deletions_scan(e, scan, read->ts);
    return scan_engine(e, read, scan, limit, unwritten_of(e, scan, limit));
}

static status scan_span(struct evaluator *e, const struct kv_read *read, struct kv_scan *scan)
{
    struct scan_guard guard = {
        .start = scan->start, .end = scan->end, .ts = recorded_ts(e, read), .owner = read->txn_id};
    status st;

    scan->rows = NULL;
    scan->row_count = 0;
    if (UNLIKELY(read->is_closed))
        return scan->changed_after != 0
                   ? scan_versions(e, read, scan)
                   : scan_engine(e, read, scan, read->limit, (struct unwritten){0});
    TRY_RETURN(eval_await_span(e, scan->start, scan->end));
    if (read->untracked)
        return scan_guarded(e, read, scan);
    list_push_back(&e->guards, &guard.link);
    st = scan_guarded(e, read, scan);
    /* A failed scan may already have returned rows to its caller. */
    note_scanned(e, &guard, scan);
    list_remove(&guard.link);
    return st;
}

status eval_scan(struct evaluator *e, const struct kv_read *read, struct kv_scan *scan)
{
    struct kv_span span = {scan->start, scan->end};

    ASSERT(scan->rows_max > 0);
    if (LIKELY(scan->changed_after == 0))
        TRY_RETURN(check_threshold(e, read, span));
    TRY_RETURN(scan_span(e, read, scan));
    if (UNLIKELY(scan->changed_after != 0))
        return eval_check_history(e, span, scan->changed_after);
    return check_threshold(e, read, span);
}

status eval_prepare_scan(struct evaluator *e, const struct kv_read *read,
                         const struct kv_scan *scan, struct scan_source *out)
{
    struct kv_span span = {scan->start, scan->end};

    *out = (struct scan_source){.engine = e->engine};
    /* The second check must not wait. */
    do {
        TRY_RETURN(check_threshold(e, read, span));
        TRY_RETURN(eval_await_span(e, span.start, span.end));
        if (!read->untracked)
            tscache_add_span(e->tscache, span.start, span.end, recorded_ts(e, read), read->txn_id);
        TRY_RETURN(await_span_writes(e, read, scan, &out->limit));
    } while (UNLIKELY(read->as_of) && eval_history_is_in_doubt(e, span));
    out->unwritten = unwritten_of(e, scan, out->limit);
    return check_threshold(e, read, span);
}

/* ---- refresh ---- */

static status point_changed(struct evaluator *e, uint64_t txn_id, slice key, uint64_t hash,
                            hlc_ts from, hlc_ts to, struct key_change *change)
{
    const struct latch *latch = latches_written_point(&e->latches, txn_id, key, hash, from, to);
    struct engine_value v;

    if (latch != NULL) {
        key_change_set(change, key, latch->ts);
        return STATUS_OK;
    }
    TRY_RETURN(engine_get(e->engine, NULL, key, to, &v));
    if (v.found && v.ts > from)
        key_change_set(change, key, v.ts);
    return STATUS_OK;
}

static status span_changed(struct evaluator *e, uint64_t txn_id, const struct kv_span *span,
                           hlc_ts from, hlc_ts to, struct key_change *change)
{
    struct engine_iter_options options = {
        .mode = ENGINE_ITER_VERSIONS,
        .start = span->start,
        .end = span->end,
        .ts = to,
        .newer_than = from,
    };
    struct engine_iter *it = NULL;
    const struct latch *latch =
        latches_written_span(&e->latches, txn_id, span->start, span->end, from, to);
    status st;

    if (latch != NULL) {
        slice key = latch_point_in(latch, span->start, span->end);

        key_change_set(change, key.size > 0 ? key : key_group(span->start), latch->ts);
        return STATUS_OK;
    }
    TRY_RETURN(engine_iter_open(e->engine, &options, &it));
    st = engine_iter_first(it);
    if (st_ok(st) && it->valid)
        key_change_set(change, it->key, it->ts);
    engine_iter_close(it);
    return st;
}

/* Records the read first. Writes that fix their timestamp later go above read->ts, and earlier ones
 * hold a latch or are applied. */
static ALWAYS_INLINE status refresh_span(struct evaluator *e, const struct kv_read *read,
                                         const struct kv_span *s, hlc_ts from,
                                         struct key_change *change)
{
    TRY_RETURN(eval_await_span(e, s->start, s->end));
    if (UNLIKELY(e->latches.restored_count > 0))
        TRY_RETURN(latches_wait_restored(&e->latches, read->txn_id, s->start, s->end, from));
    if (kv_span_is_point(s)) {
        uint64_t hash = key_hash(s->start);

        tscache_add_point(e->tscache, hash, read->ts, read->txn_id);
        return point_changed(e, read->txn_id, s->start, hash, from, read->limit, change);
    }
    tscache_add_span(e->tscache, s->start, s->end, read->ts, read->txn_id);
    return span_changed(e, read->txn_id, s, from, read->limit, change);
}

status eval_refresh(struct evaluator *e, uint64_t txn_id, const struct kv_span *spans, size_t count,
                    hlc_ts from, hlc_ts to, struct key_change *change)
{
    change->is_changed = false;
    if (count > 0 && eval_is_too_old(e, from)) /* a deleted key may have left no trace */
        key_change_set(change, SLICE_EMPTY, 0);
    for (size_t i = 0; i < count && !change->is_changed; i++)
        TRY_RETURN(refresh_span(e, &(struct kv_read){.ts = to, .limit = to, .txn_id = txn_id},
                                &spans[i], from, change));
    return STATUS_OK;
}

status eval_revalidate(struct evaluator *e, const struct kv_read *read, const struct kv_span *spans,
                       size_t count, hlc_ts from, struct key_change *change)
{
    change->is_changed = false;
    for (size_t i = 0; i < count && !change->is_changed; i++) {
        TRY_RETURN(refresh_span(e, read, &spans[i], from, change));
        /* No transaction holds the threshold at `from`, so it may have risen during a wait. */
        if (eval_is_too_old(e, from) &&
            (eval_history_is_in_doubt(e, spans[i]) || from < eval_oldest_readable(e, spans[i])))
            key_change_set(change, SLICE_EMPTY, 0);
    }
    return STATUS_OK;
}

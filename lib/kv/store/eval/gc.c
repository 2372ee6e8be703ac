/* MVCC garbage collection.
 *
 * Every key has a GC threshold (range/replica/gc_threshold.h). For a key without history it follows
 * the oldest running reader. For other keys the retention (kv/retention.h) keeps it lower.
 *
 * Each write that overwrites a version of a key without history queues that key. Once no reader can
 * be below the write, the older versions are dropped. The queue is in memory. A sweep over all
 * keys, one slice per round, finds the rest. It runs after a restart, a queue overflow or a large
 * commit, and when the threshold of a key with history has risen.
 *
 * A threshold is made durable before anything is dropped: the drops are not logged, and a read
 * below it must be refused after a restart too. It never falls, and never passes a running
 * transaction. It is local and not replicated, so another store may still have what this one has
 * dropped. A range snapshot carries its sender's thresholds. These also refuse reads, but drop
 * nothing here.
 *
 * A follower queues nothing: the engine drops old versions when it writes SSTables, and a new
 * leaseholder sweeps once. */
#include "base/assert.h"
#include "env/disk_stall.h"
#include "env/request.h"
#include "kv/util/hash.h"
#include "range/replica/gc_threshold.h"
#include "kv/store/eval/eval_internal.h"

enum {
    QUEUE_BATCH = 256,    /* queued keys between two yields */
    SWEEP_BUDGET = 20000, /* versions that one sweep round visits under one threshold */
    SWEEP_STEPS = 64,     /* thresholds that one sweep round visits */
    KEY_BUDGET = 1 << 20, /* versions of one key dropped in one call */
};

status eval_gc_init(struct evaluator *e)
{
    e->gc.last = &e->gc.first;
    e->gc.sweep = true;
    buf_init(&e->gc.sweep_at, env_heap(e->env));
    env_cond_init(&e->gc.wake);
    env_mutex_init(&e->gc.mutex);
    TRY_RETURN(threshold_load_own(e->engine, env_heap(e->env), &e->gc.own));
    e->gc.saved = e->gc.own.newest;
    e->gc.kept_is_new = e->gc.own.kept.count > 1;
    e->gc.has_written = true;
    return STATUS_OK;
}

static void queue_pop(struct evaluator *e)
{
    struct garbage *g = e->gc.first;

    e->gc.first = g->next;
    if (e->gc.first == NULL)
        e->gc.last = &e->gc.first;
    e->gc.count--;
    heap_free(g);
}

void eval_gc_deinit(struct evaluator *e)
{
    if (e->gc.last == NULL)
        return; /* never initialised */
    while (e->gc.first != NULL)
        queue_pop(e);
    buf_deinit(&e->gc.sweep_at);
    threshold_map_deinit(&e->gc.own.kept);
    env_mutex_deinit(&e->gc.mutex);
    env_cond_deinit(&e->gc.wake);
}

static void begin_sweep(struct evaluator *e)
{
    /* A running sweep may have passed the key already. */
    if (e->gc.sweep)
        e->gc.sweep_again = true;
    e->gc.sweep = true;
}

void eval_gc_want_sweep(struct evaluator *e)
{
    e->gc.has_written = true;
    begin_sweep(e);
}

void eval_gc_note(struct evaluator *e, slice key, hlc_ts ts)
{
    struct garbage *g;

    e->gc.has_written = true;
    if (threshold_map_at(&e->gc.own.kept, key) != HLC_TS_MAX)
        return;
    g = e->gc.count < GARBAGE_MAX ? heap_alloc(env_heap(e->env), sizeof *g + key.size) : NULL;
    if (g == NULL) {
        eval_gc_want_sweep(e);
        return;
    }
    g->next = NULL;
    g->ts = ts;
    g->key_size = (uint32_t)key.size;
    memcpy(g->key, key.data, key.size);
    *e->gc.last = g;
    e->gc.last = &g->next;
    e->gc.count++;
}

hlc_ts eval_gc_threshold(const struct evaluator *e)
{
    return MAX(e->gc.own.newest, e->replicator->received_threshold);
}

/* ---- thresholds ---- */

static hlc_ts threshold_at(const struct evaluator *e, slice key)
{
    return MIN(e->gc.own.newest, threshold_map_at(&e->gc.own.kept, key));
}

struct rise {
    hlc_ts before, after; /* of own.newest */
    hlc_ts written;       /* a threshold at or above it gains nothing by rising */
    bool   has_changed;
};

static hlc_ts rise_of_key(void *ctx, hlc_ts kept, hlc_ts wanted)
{
    struct rise *r = ctx;
    hlc_ts       next = kept;

    if (wanted == HLC_TS_MAX)
        next = HLC_TS_MAX;
    else if (kept == HLC_TS_MAX || kept < r->written)
        next = MAX(MIN(kept, r->before), MIN(wanted, r->after));
    r->has_changed |= next != kept;
    return next;
}

/* The thresholds are durable now, so reads below them are refused after a restart, too. */
static void set_engine_thresholds(const struct evaluator *e)
{
    const struct threshold_map *kept = &e->gc.own.kept;

    for (size_t i = 0; i < kept->count; i++) {
        struct kv_span span = threshold_map_span(kept, i);

        if (e->gc.kept_is_new || kept->steps[i].ts == HLC_TS_MAX)
            engine_gc_threshold(e->engine, span.start, span.end,
                                MIN(kept->steps[i].ts, e->gc.own.newest));
    }
}

enum urgency {
    RAISE_IF_USEFUL, /* only if history can be dropped: an idle store writes nothing */
    RAISE_NOW,
    RAISE_FOR_SPACE, /* may use the reserve of a full disk */
};

static status raise_thresholds(struct evaluator *e, hlc_ts limit, hlc_ts written,
                               enum urgency urgency)
{
    struct eval_gc *gc = &e->gc;
    struct rise     r = {gc->own.newest, MAX(gc->own.newest, limit), written, false};

    /* In memory first: no reader may start below them while they are being made durable. */
    threshold_map_merge(&gc->own.kept, &e->history.retention.wanted, rise_of_key, &r);
    if (r.has_changed) {
        gc->kept_is_new = true;
        begin_sweep(e);
    }
    if (urgency == RAISE_IF_USEFUL && !gc->kept_is_new)
        return STATUS_OK;
    gc->own.newest = r.after;
    if (gc->own.newest != gc->saved || gc->kept_is_new)
        TRY_RETURN(threshold_save_own(e->engine, env_heap(e->env), r.after,
                                      gc->kept_is_new ? &gc->own.kept : NULL,
                                      urgency == RAISE_FOR_SPACE));
    gc->saved = r.after;
    set_engine_thresholds(e);
    gc->kept_is_new = false;
    return STATUS_OK;
}

hlc_ts eval_threshold_limit(struct evaluator *e)
{
    uint64_t now_us = MAX(hlc_wall_us(hlc_last(e->clock)), env_wall_us(e->env));
    uint64_t rules_us = hlc_wall_us(e->history.retention.read_ts);
    uint64_t limit_us = MIN(now_us - MIN(now_us, e->options.gc_retention_us),
                            rules_us - MIN(rules_us, (uint64_t)RETENTION_GRACE_US));

    return MIN(hlc_make(limit_us, 0), e->gc.oldest(e->gc.oldest_ctx));
}

status eval_raise_thresholds(struct evaluator *e, struct kv_span span, hlc_ts *threshold)
{
    hlc_ts limit;
    status st = STATUS_OK;

    TRY_RETURN(env_mutex_lock(e->env, &e->gc.mutex, 0));
    limit = eval_threshold_limit(e);
    if (limit != 0)
        st = raise_thresholds(e, limit, HLC_TS_MAX, RAISE_FOR_SPACE);
    *threshold = limit != 0 ? MIN(e->gc.saved, threshold_map_lowest(&e->gc.own.kept, span)) : 0;
    env_mutex_unlock(e->env, &e->gc.mutex);
    return st;
}

/* ---- dropping versions ---- */

static status collect_key(struct evaluator *e, const struct garbage *g)
{
    slice      key = slice_make(g->key, g->key_size);
    struct buf resume, end;
    uint64_t   dropped = 0;
    status     st;

    buf_init(&resume, env_heap(e->env));
    buf_init(&end, env_heap(e->env));
    buf_append(&end, g->key, g->key_size);
    buf_put_u8(&end, 0);
    st = engine_gc(e->engine, key, buf_slice(&end), threshold_at(e, key), KEY_BUDGET, &resume,
                   &dropped);
    e->stats.gc_dropped += dropped;
    buf_deinit(&end);
    buf_deinit(&resume);
    return st;
}

/* The queue is nearly in timestamp order, since commits enter as they are applied. An entry that is
 * slightly out of order waits for the next round. */
static status collect_queue(struct evaluator *e)
{
    uint64_t done[QUEUE_BATCH] = {0}; /* hashes: a hot key is in the queue many times */
    size_t   since_yield = 0;

    while (e->gc.first != NULL && e->gc.first->ts <= e->gc.own.newest) {
        uint64_t hash = key_hash(slice_make(e->gc.first->key, e->gc.first->key_size));

        if (done[hash % QUEUE_BATCH] != hash)
            TRY_RETURN(collect_key(e, e->gc.first));
        done[hash % QUEUE_BATCH] = hash;
        queue_pop(e);
        if (++since_yield == QUEUE_BATCH) {
            since_yield = 0;
            memset(done, 0, sizeof done);
            env_yield(e->env);
        }
    }
    return STATUS_OK;
}

/* Sweep within one step of the threshold map. */
static status sweep_step(struct evaluator *e, bool *has_ended)
{
    const struct threshold_map *kept = &e->gc.own.kept;
    slice      start = e->gc.sweep_at.size > 0 ? buf_slice(&e->gc.sweep_at) : SLICE_EMPTY;
    size_t     behind = threshold_map_behind(kept, start);
    slice      end = behind < kept->count ? kept->steps[behind].start : SLICE_EMPTY;
    struct buf resume;
    uint64_t   dropped = 0;
    status     st;

    buf_init(&resume, env_heap(e->env));
    st = engine_gc(e->engine, start, end, threshold_at(e, start), SWEEP_BUDGET, &resume, &dropped);
    e->stats.gc_dropped += dropped;
    *has_ended = resume.size == 0;
    if (*has_ended)
        buf_append_slice(&resume, end);
    buf_deinit(&e->gc.sweep_at);
    e->gc.sweep_at = resume;
    return st;
}

static status sweep_slice(struct evaluator *e)
{
    bool has_ended = true;

    for (unsigned steps = 0; e->gc.sweep && has_ended && steps < SWEEP_STEPS; steps++) {
        TRY_RETURN(sweep_step(e, &has_ended));
        if (e->gc.sweep_at.size == 0) {
            e->gc.sweep = e->gc.sweep_again;
            e->gc.sweep_again = false;
            break;
        }
        env_yield(e->env);
    }
    return STATUS_OK;
}

/* ---- rounds ---- */

static status run_round(struct evaluator *e, hlc_ts threshold)
{
    struct eval_gc *gc = &e->gc;
    bool is_needed = (gc->first != NULL && gc->first->ts <= threshold) || gc->sweep || gc->applied;

    if (gc->has_written)
        gc->written = hlc_last(e->clock);
    gc->has_written = gc->applied = false;
    TRY_RETURN(
        raise_thresholds(e, threshold, gc->written, is_needed ? RAISE_NOW : RAISE_IF_USEFUL));
    if (!is_needed && !gc->sweep)
        return STATUS_OK;
    TRY_RETURN(collect_queue(e));
    return sweep_slice(e);
}

status eval_gc_run(struct evaluator *e, hlc_ts threshold)
{
    status st;

    /* At 0 the retention is unknown, or a gateway has not reported its oldest read yet. */
    if (threshold == 0)
        return STATUS_OK;
    TRY_RETURN(env_mutex_lock(e->env, &e->gc.mutex, 0));
    st = run_round(e, threshold);
    env_mutex_unlock(e->env, &e->gc.mutex);
    return st;
}

static void gc_main(struct env *env, void *arg)
{
    struct evaluator *e = arg;

    env_begin_request(env, 0, REQUEST_LOW);
    while (!e->gc.stopping) {
        /* Each round syncs its threshold. On a slow disk, every Raft write would wait for one. */
        uint64_t pause_us =
            MAX(e->options.gc_interval_us, 4 * SYNCS_PER_WRITE * env_disk_delay_us(env));

        st_clear(env_wait(env, &e->gc.wake, env_deadline(env, pause_us)));
        /* A failed or full store reports that to its users. Here the next round retries. */
        if (!e->gc.stopping)
            st_clear(eval_gc_run(e, eval_threshold_limit(e)));
    }
}

status eval_gc_start(struct evaluator *e, kv_oldest_read_fn *oldest, void *ctx)
{
    ASSERT(e->gc.fiber == NULL);
    e->gc.oldest = oldest;
    e->gc.oldest_ctx = ctx;
    e->gc.stopping = false;
    return env_spawn(e->env, "mvcc gc", gc_main, e, &e->gc.fiber);
}

void eval_gc_stop(struct evaluator *e)
{
    if (e->gc.fiber == NULL)
        return;
    e->gc.stopping = true;
    env_broadcast(e->env, &e->gc.wake);
    fiber_join(e->gc.fiber);
    e->gc.fiber = NULL;
}

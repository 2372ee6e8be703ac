/* Garbage collection of old versions.
 *
 * Each write that covers an older version queues its key; once nobody can read below the write, the
 * versions under it are dropped. The queue is in memory: after a restart, after an overflow and
 * after large commits a sweep over all keys finds what it has missed, a slice per round.
 *
 * The threshold is made durable before anything is dropped, since the drops are not logged: a read
 * below it must be refused after a restart too. It never falls and never passes a running reader.
 * It is the store's own, not replicated: another store may still have what this one has dropped.
 * A snapshot brings its sender's threshold along. That refuses reads too, but drops nothing here.
 *
 * A follower queues nothing: the engine drops old versions when it writes tables, and a new
 * leaseholder sweeps once.
 */
#include "base/assert.h"
#include "env/request.h"
#include "kv/hash.h"
#include "range/threshold.h"
#include "kv/store/eval_internal.h"

enum {
    QUEUE_BATCH = 256,    /* queued keys between two yields */
    SWEEP_BUDGET = 20000, /* versions looked at in one round of a sweep */
    KEY_BUDGET = 1 << 20, /* versions of one key dropped at once */
};

status eval_gc_init(struct evaluator *e)
{
    e->gc.last = &e->gc.first;
    e->gc.sweep = true;
    buf_init(&e->gc.sweep_at, env_heap(e->env));
    env_cond_init(&e->gc.wake);
    TRY_RETURN(threshold_load(e->engine, env_heap(e->env), THRESHOLD_OWN, &e->gc.saved));
    e->gc.threshold = e->gc.saved;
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
    env_cond_deinit(&e->gc.wake);
}

void eval_gc_want_sweep(struct evaluator *e)
{
    /* A sweep under way may have passed the key already. */
    if (e->gc.sweep)
        e->gc.sweep_again = true;
    e->gc.sweep = true;
}

void eval_gc_note(struct evaluator *e, slice key, hlc_ts ts)
{
    struct garbage *g =
        e->gc.count < GARBAGE_MAX ? heap_alloc(env_heap(e->env), sizeof *g + key.size) : NULL;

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
    return MAX(e->gc.threshold, e->replicator->received_threshold);
}

static status raise_threshold(struct evaluator *e, hlc_ts threshold)
{
    /* In memory first: no reader may start below it while it is being made durable. */
    e->gc.threshold = threshold = MAX(e->gc.threshold, threshold);
    if (threshold == e->gc.saved)
        return STATUS_OK;
    TRY_RETURN(threshold_save_own(e->engine, env_heap(e->env), threshold));
    e->gc.saved = threshold;
    return STATUS_OK;
}

/* The threshold is durable now, so reads below it are refused after a restart, too. */
static void tell_engine(const struct evaluator *e)
{
    engine_gc_threshold(e->engine, SLICE_EMPTY, SLICE_EMPTY, e->gc.threshold);
}

static status collect_key(struct evaluator *e, const struct garbage *g)
{
    struct buf resume, end;
    uint64_t   dropped = 0;
    status     st;

    buf_init(&resume, env_heap(e->env));
    buf_init(&end, env_heap(e->env));
    buf_append(&end, g->key, g->key_size);
    buf_put_u8(&end, 0);
    st = engine_gc(e->engine, slice_make(g->key, g->key_size), buf_slice(&end), e->gc.threshold,
                   KEY_BUDGET, &resume, &dropped);
    e->stats.gc_dropped += dropped;
    buf_deinit(&end);
    buf_deinit(&resume);
    return st;
}

/* The queue is nearly in order of timestamp: commits enter as they are applied. One that is early
 * by a little waits for the next round. */
static status collect_queue(struct evaluator *e)
{
    uint64_t done[QUEUE_BATCH] = {0}; /* hashes: a hot key is in the queue many times */
    size_t   since_yield = 0;

    while (e->gc.first != NULL && e->gc.first->ts <= e->gc.threshold) {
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

static status sweep_slice(struct evaluator *e)
{
    struct buf resume;
    slice      start = e->gc.sweep_at.size > 0 ? buf_slice(&e->gc.sweep_at) : SLICE_EMPTY;
    uint64_t   dropped = 0;
    status     st;

    if (!e->gc.sweep)
        return STATUS_OK;
    buf_init(&resume, env_heap(e->env));
    st = engine_gc(e->engine, start, SLICE_EMPTY, e->gc.threshold, SWEEP_BUDGET, &resume, &dropped);
    e->stats.gc_dropped += dropped;
    buf_deinit(&e->gc.sweep_at);
    e->gc.sweep_at = resume;
    if (st_ok(st) && resume.size == 0) {
        e->gc.sweep = e->gc.sweep_again;
        e->gc.sweep_again = false;
    }
    return st;
}

status eval_gc_run(struct evaluator *e, hlc_ts threshold)
{
    bool queued = e->gc.first != NULL && e->gc.first->ts <= threshold;

    /* At 0 a gateway has yet to say how far back it reads, and the first sweep would be wasted. */
    if (threshold == 0 || (!queued && !e->gc.sweep && !e->gc.applied))
        return STATUS_OK;
    e->gc.applied = false;
    TRY_RETURN(raise_threshold(e, threshold));
    tell_engine(e);
    TRY_RETURN(collect_queue(e));
    TRY_RETURN(sweep_slice(e));
    e->stats.gc_rounds++;
    return STATUS_OK;
}

static hlc_ts allowed_threshold(struct evaluator *e)
{
    uint64_t now_us = hlc_wall_us(hlc_last(e->clock));
    hlc_ts   oldest = e->gc.oldest(e->gc.oldest_ctx);
    hlc_ts   kept;

    now_us = MAX(now_us, env_wall_us(e->env));
    kept =
        now_us > e->options.gc_retention_us ? hlc_make(now_us - e->options.gc_retention_us, 0) : 0;
    return MIN(kept, oldest);
}

static void gc_main(struct env *env, void *arg)
{
    struct evaluator *e = arg;

    env_begin_request(env, 0, REQUEST_LOW);
    while (!e->gc.stopping) {
        st_clear(env_wait(env, &e->gc.wake, env_deadline(env, e->options.gc_interval_us)));
        /* A store that fails or is full says so to its users; here the next round tries again. */
        if (!e->gc.stopping)
            st_clear(eval_gc_run(e, allowed_threshold(e)));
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

/* The sender of a range snapshot. snapshot.c describes the protocol, and has the receiver. */
#include "env/groups.h"
#include "range/replica/store_internal.h"

#include "range/replica/erase_internal.h"
#include "range/keys.h"
#include "range/knobs.h"
#include "range/pb.h"
#include "range/replica/gc_threshold.h"
#include "range/replica/snapshot_internal.h"

enum {
    DISTANT_CHUNK_MAX = 2 << 20,
    RESUME_PAUSE_US = 200 * 1000,
    CANCEL_US = 1000 * 1000,
};

void store_set_snapshot_rate(struct store *s, uint64_t bytes_per_s)
{
    ASSERT(bytes_per_s > 0);
    s->o.snapshot_rate = bytes_per_s;
    s->snapshots->has_fixed_rate = true;
}

void store_adapt_snapshot_rate(struct store *s, uint64_t rate_min)
{
    store_set_snapshot_rate(s, rate_min);
    s->snapshots->has_fixed_rate = false;
}

uint64_t snapshots_rate(const struct snapshots *n)
{
    return n->s->o.snapshot_rate + (n->has_fixed_rate ? 0 : n->pace.extra);
}

status snapshots_pace(struct snapshots *n, enum pace_direction direction, size_t size)
{
    struct store *s = n->s;
    uint64_t      us =
        snapshot_pace_take(&n->pace, direction, size, s->o.snapshot_rate, env_mono_us(s->env));

    return us > 0 ? env_sleep_us(s->env, us) : STATUS_OK;
}

struct outgoing {
    struct store           *s;
    uint64_t                range_id, from, to, node_id;
    struct arena           *arena; /* of one call */
    uint64_t                id, chunks, bytes, index;
    struct engine_snapshot *state;
    struct range_desc      *desc;
    Kv__SnapshotState      *first; /* for the first chunk */
    struct erase_filter     filter;
    struct buf              thresholds;  /* of `first` */
    struct engine_batch     ops, chunk;  /* being read, and being sent */
    struct fiber           *chunk_fiber; /* NULL: none is left to join */
    status                  chunk_status;
    uint64_t                paced_us; /* when a fixed rate allows the next chunk */
    unsigned                permits;  /* of `sending` */
    bool                    resumes, is_distant, repairs;
};

/* The receiver of a repair applies no entries. So it would have no replica of a range that is split
 * off meanwhile, and would not learn of a merge or of new voters. */
static bool delays_change(const struct outgoing *g, const struct replica *r)
{
    return g->repairs && g->desc != NULL &&
           (r->desc->generation != g->desc->generation ||
            r->desc->frozen_for != g->desc->frozen_for);
}

/* The replica that started the snapshot, if it is still the leader and may continue. */
static struct replica *leader_of(const struct outgoing *g)
{
    struct replica *r = store_replica(g->s, g->range_id);

    if (r == NULL || r->id != g->from || r->role != RAFT_LEADER || replica_is_halted(r))
        return NULL;
    return delays_change(g, r) ? NULL : r;
}

static status no_longer(void)
{
    return status_new(ST_WRONG_STATE, "the range or its leader has changed");
}

/* A fixed rate applies to each snapshot, so fewer of them may run. */
static void take_slot(struct outgoing *g)
{
    struct snapshots *n = g->s->snapshots;
    status            st;

    if (g->permits > 0)
        return;
    g->permits = n->has_fixed_rate ? OUTGOING_MAX / OUTGOING_AT_FIXED_RATE : 1;
    st = env_sem_acquire(g->s->env, &n->sending, g->permits, 0);
    ASSERT(st_ok(st));
}

static void leave_slot(struct outgoing *g)
{
    if (g->permits > 0)
        env_sem_release(g->s->env, &g->s->snapshots->sending, g->permits);
    g->permits = 0;
}

static status call_once(struct outgoing *g, enum rpc_method method, const ProtobufCMessage *request,
                        const Kv__SnapshotAnswer **out)
{
    ProtobufCMessage *answer;

    arena_reset(g->arena);
    TRY_RETURN(rpc_call(g->s->o.rpc, g->node_id, method, request, env_deadline(g->s->env, CALL_US),
                        g->arena, &kv__snapshot_answer__descriptor, &answer));
    *out = (const Kv__SnapshotAnswer *)answer;
    return STATUS_OK;
}

static bool may_resume(const struct outgoing *g, status st)
{
    const struct replica *r = leader_of(g);
    enum status_code      code = status_code(st);

    return g->resumes && r != NULL && range_desc_replica(r->desc, g->to) != NULL &&
           !store_is_ending(g->s) && !g->s->snapshots->is_stopping &&
           (code == ST_CONNECTION_REFUSED || code == ST_OUTCOME_UNKNOWN ||
            code == ST_OBJECT_IN_USE);
}

/* Other snapshots may be sent while this one waits for its receiver. */
static status call(struct outgoing *g, enum rpc_method method, const ProtobufCMessage *request)
{
    uint64_t                  until_us = g->resumes ? env_deadline(g->s->env, RESUME_US) : 0;
    const Kv__SnapshotAnswer *answer;
    status                    st;

    while (st = call_once(g, method, request, &answer),
           may_resume(g, st) && env_mono_us(g->s->env) < until_us) {
        st_clear(st);
        leave_slot(g);
        TRY_RETURN(env_sleep_us(g->s->env, RESUME_PAUSE_US));
    }
    if (st_ok(st) && method == RPC_SNAPSHOT_CHUNK)
        take_slot(g);
    return st;
}

/* Only one chunk is in flight at a time, so a distant store gets what the rate allows in a round
 * trip. */
static size_t chunk_size(const struct outgoing *g)
{
    uint64_t size =
        snapshots_rate(g->s->snapshots) / 1000 * rpc_distance_us(g->s->o.rpc, g->node_id) / 1000;

    return MAX(MIN(size, (uint64_t)DISTANT_CHUNK_MAX), (uint64_t)KNOB(SNAPSHOT_CHUNK_SIZE));
}

static status send_begin(struct outgoing *g)
{
    Kv__SnapshotBegin         m = KV__SNAPSHOT_BEGIN__INIT;
    struct replica           *r = leader_of(g);
    const Kv__SnapshotAnswer *answer;
    struct buf                desc;
    status                    st;

    if (r == NULL)
        return no_longer();
    buf_init(&desc, g->s->heap);
    range_desc_encode(r->desc, &desc);
    m.range_id = g->range_id;
    m.from = g->from;
    m.to = g->to;
    m.log_first = raft_log_first(g->s->log, g->range_id);
    m.descriptor.data = (uint8_t *)desc.data;
    m.descriptor.len = desc.size;
    m.resumes = true;
    m.repairs = g->repairs;
    st = call_once(g, RPC_SNAPSHOT_BEGIN, &m.base, &answer);
    buf_deinit(&desc);
    TRY_RETURN(st);
    g->id = answer->snapshot_id;
    r = leader_of(g);
    g->resumes = answer->resumes && r != NULL;
    g->is_distant = g->resumes && rpc_distance_us(g->s->o.rpc, g->node_id) > 0;
    if (g->is_distant)
        r->resumable_snapshots++;
    return STATUS_OK;
}

/* Take an engine snapshot, and the matching metadata. It falls between two entries of the range,
 * because each entry is one batch. */
static status take_state(struct outgoing *g, Kv__SnapshotState *first, struct buf *desc)
{
    struct replica *r = leader_of(g);

    if (r == NULL)
        return no_longer();
    g->state = engine_snapshot_take(g->s->o.engine);
    g->desc = range_desc_copy(g->s->heap, r->desc);
    erase_filter_init(&g->filter, g->s, g->s->snapshots->eraser, r->desc);
    first->erased = g->filter.ids;
    first->n_erased = g->filter.id_count;
    first->term = r->term;
    /* The engine has no index for a new range until the range applies an entry. */
    g->index = MAX(engine_applied(g->s->o.engine, g->range_id), (uint64_t)LOG_START_INDEX);
    first->index = g->index;
    if (!raft_log_term(g->s->log, g->range_id, g->index, &first->log_term))
        return status_new(ST_INTERNAL, "the log lacks the term of the applied index");
    range_desc_encode(r->desc, desc);
    first->descriptor.data = (uint8_t *)desc->data;
    first->descriptor.len = desc->size;
    g->first = first;
    /* Read after the engine snapshot: a threshold is persisted before any version is dropped. */
    TRY_RETURN(threshold_of_snapshot(g->s->o.engine, g->s->heap,
                                     range_desc_spans(g->arena, g->desc), &first->threshold,
                                     &g->thresholds));
    first->thresholds = pb_bytes(buf_slice(&g->thresholds));
    return STATUS_OK;
}

static status send_chunk(struct outgoing *g)
{
    Kv__SnapshotChunk m = KV__SNAPSHOT_CHUNK__INIT;
    slice             ops = engine_batch_encoded(&g->chunk);
    uint64_t          now_us = env_mono_us(g->s->env);
    struct replica   *r = leader_of(g);

    if (r == NULL)
        return no_longer();
    r->snapshot_bytes = g->bytes;
    g->bytes += ops.size;
    m.snapshot_id = g->id;
    m.number = ++g->chunks;
    m.state = g->first;
    m.operations.data = (uint8_t *)(uintptr_t)ops.data;
    m.operations.len = ops.size;
    TRY_RETURN(call(g, RPC_SNAPSHOT_CHUNK, &m.base));
    g->first = NULL;
    metric_add(&g->s->metrics.snapshot_bytes, ops.size);
    engine_batch_reset(&g->chunk);
    if (!g->s->snapshots->has_fixed_rate)
        return snapshots_pace(g->s->snapshots, PACE_SEND, ops.size);
    g->paced_us = MAX(g->paced_us, now_us) + ops.size * 1000000 / g->s->o.snapshot_rate;
    now_us = env_mono_us(g->s->env);
    return g->paced_us > now_us + 1000 ? env_sleep_us(g->s->env, g->paced_us - now_us) : STATUS_OK;
}

static void chunk_main(struct env *env, void *outgoing)
{
    struct outgoing *g = outgoing;

    (void)env;
    g->chunk_status = send_chunk(g);
}

static status await_chunk(struct outgoing *g)
{
    if (g->chunk_fiber == NULL)
        return STATUS_OK;
    fiber_join(g->chunk_fiber);
    g->chunk_fiber = NULL;
    return g->chunk_status;
}

/* Send the operations in another fiber, so that the next ones are read meanwhile. */
static status begin_chunk(struct outgoing *g)
{
    struct engine_batch full = g->ops;

    TRY_RETURN(await_chunk(g));
    g->ops = g->chunk;
    g->chunk = full;
    TRY_RETURN(env_spawn(g->s->env, "snapshot chunk", chunk_main, g, &g->chunk_fiber));
    env_yield(g->s->env); /* lets it make the call, */
    env_yield(g->s->env); /* and lets the connection write it */
    return STATUS_OK;
}

static status add_entry(struct engine_batch *b, enum engine_iter_mode mode,
                        const struct engine_iter *it)
{
    if (mode == ENGINE_ITER_META)
        return engine_batch_put_meta(b, it->key, it->value);
    return it->tombstone ? engine_batch_delete(b, it->key, it->ts)
                         : engine_batch_put(b, it->key, it->ts, it->value);
}

static status send_span(struct outgoing *g, enum engine_iter_mode mode, slice start, slice end)
{
    struct engine_iter_options o = {
        .snapshot = g->state, .mode = mode, .start = start, .end = end, .ts = HLC_TS_MAX};
    struct engine_iter *it;
    status              st;

    TRY_RETURN(engine_iter_open(g->s->o.engine, &o, &it));
    for (st = engine_iter_first(it); st_ok(st) && it->valid;) {
        if (mode == ENGINE_ITER_META || !erase_filter_drops(&g->filter, it))
            st = add_entry(&g->ops, mode, it);
        else if (env_yield_due(g->s->env))
            env_yield(g->s->env);
        if (st_ok(st) && KNOB_REACHED(engine_batch_size(&g->ops), SNAPSHOT_CHUNK_SIZE) &&
            engine_batch_size(&g->ops) >= chunk_size(g))
            st = begin_chunk(g);
        if (st_ok(st))
            st = engine_iter_next(it);
    }
    engine_iter_close(it);
    return st;
}

static status send_keys(struct outgoing *g)
{
    RANGE_FOR_EACH_SPAN (span, g->desc) {
        SCOPED(buf) struct buf start = {.heap = g->s->heap}, end = {.heap = g->s->heap};

        key_append_local(&start, span.start);
        key_append_local_end(&end, span.end);
        TRY_RETURN(send_span(g, ENGINE_ITER_META, buf_slice(&start), buf_slice(&end)));
    }
    RANGE_FOR_EACH_SPAN (span, g->desc)
        TRY_RETURN(send_span(g, ENGINE_ITER_VERSIONS, span.start, span.end));
    return begin_chunk(g);
}

static status send_all(struct outgoing *g)
{
    Kv__SnapshotEnd m = KV__SNAPSHOT_END__INIT;
    status          st = send_keys(g);

    if (st_ok(st))
        st = await_chunk(g);
    else
        st_clear(await_chunk(g));
    TRY_RETURN(st);
    m.snapshot_id = g->id;
    m.chunks = g->chunks;
    return call(g, RPC_SNAPSHOT_END, &m.base);
}

static status send_state(struct outgoing *g)
{
    Kv__SnapshotState first = KV__SNAPSHOT_STATE__INIT;
    struct buf        desc;
    status            st;

    TRY_RETURN(send_begin(g));
    if (g->id == 0) { /* the receiver already has the initial state */
        g->index = LOG_START_INDEX;
        return STATUS_OK;
    }
    buf_init(&desc, g->s->heap);
    st = take_state(g, &first, &desc);
    if (st_ok(st))
        st = send_all(g);
    engine_snapshot_release(g->s->o.engine, g->state);
    erase_filter_deinit(&g->filter);
    buf_deinit(&desc);
    if (st_ok(st))
        metric_add(&g->s->metrics.snapshots_sent, 1);
    return st;
}

/* Free the receiver for other snapshots. It refuses an end without chunks, and drops its state. */
static void cancel(struct outgoing *g)
{
    Kv__SnapshotEnd   m = KV__SNAPSHOT_END__INIT;
    ProtobufCMessage *answer;

    m.snapshot_id = g->id;
    st_clear(rpc_call(g->s->o.rpc, g->node_id, RPC_SNAPSHOT_END, &m.base,
                      env_deadline(g->s->env, CANCEL_US), g->arena,
                      &kv__snapshot_answer__descriptor, &answer));
}

static void send_fiber(struct env *env, void *arg)
{
    struct outgoing *g = arg;
    struct store    *s = g->s;
    struct replica  *r;
    status           st;

    take_slot(g);
    env_yield_to_groups(env);
    engine_batch_init(&g->ops, s->heap);
    engine_batch_init(&g->chunk, s->heap);
    g->arena = arena_new(s->heap, NULL);
    st = send_state(g);
    leave_slot(g);
    if (!st_ok(st))
        log_debug(env_log(env), "a snapshot was not sent", kv_u64("range", g->range_id),
                  kv_u64("to_node", g->node_id), kv_status(st));
    r = store_replica(s, g->range_id);
    if (r != NULL && r->id == g->from) {
        r->snapshots--;
        r->resumable_snapshots -= g->is_distant;
        r->snapshot_bytes = 0;
        if (st_ok(st)) /* else a slow snapshot under steady writes would need another, for ever */
            r->catch_up_bytes = 2 * r->log_bytes;
        if (g->repairs) {
            r->repairs_id = 0;
        } else if (!replica_is_halted(r)) {
            raft_snapshot_sent(r->raft, g->to, g->index, st_ok(st) && g->index > 0);
            replica_mark(r);
            store_schedule_ready(s);
        }
    }
    if (!st_ok(st) && g->id != 0 && !store_is_ending(s))
        cancel(g);
    st_clear(st);
    buf_deinit(&g->thresholds);
    engine_batch_deinit(&g->ops);
    engine_batch_deinit(&g->chunk);
    arena_free(g->arena);
    heap_free(g->desc);
    heap_free(g);
    store_background_ended(s);
}

static void start(struct replica *r, uint64_t to, bool repairs)
{
    struct outgoing *g = heap_must_alloc(r->s->heap, 1, sizeof *g);
    status           st;

    *g = (struct outgoing){.s = r->s,
                           .range_id = r->range_id,
                           .from = r->id,
                           .to = to,
                           .repairs = repairs,
                           .node_id = replica_node_of(r, to)};
    st = store_spawn(r->s, "snapshot sender", send_fiber, g);
    if (st_ok(st) && repairs)
        r->repairs_id = to;
    if (st_ok(st))
        r->snapshots++;
    else
        heap_free(g);
    st_clear(st);
}

void snapshot_send(struct replica *r, uint64_t to)
{
    start(r, to, false);
}

void snapshot_send_repair(struct replica *r, uint64_t to)
{
    start(r, to, true);
}

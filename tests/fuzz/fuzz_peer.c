/* A node whose only peer is hostile. Both have replicas of the same ranges. The peer sends every
 * kind of inter-node message, and responds to the node's own requests, with well-formed but
 * meaningless content. fuzz_rpc covers the bytes below this layer. The node must keep running, keep
 * the invariants of its replicas, and finally close without leaks.
 *
 * The first byte of each step selects the peer's action, and the following bytes make the message
 * (tests/common/any_message.h). */
#include <stdio.h>

#include "base/assert.h"
#include "cluster/cluster.pb-c.h"
#include "cluster/membership.h"
#include "cluster/ranges.h"
#include "cluster/ranges.pb-c.h"
#include "env/sim/sim.h"
#include "kv/util/hash.h"
#include "range/keys.h"
#include "kv/kv.h"
#include "kv/kv.pb-c.h"
#include "range/pb.h"
#include "range/replica/store_internal.h"
#include "tests/common/any_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { PORT = 7432, SECOND_US = 1000 * 1000, STEPS_MAX = 200, CALLS_MAX = 8, RANGES = 4 };

/* ---- the node ---- */

/* What the neighbour knows of the node's log of a range. */
struct log_view {
    uint64_t term, last, last_term;
};

static struct world {
    struct sim       *sim;
    struct sim_node  *machine, *peer_machine;
    struct hlc       *clock, *peer_clock;
    struct engine    *engine;
    struct rpc       *rpc, *peer_rpc;
    struct cluster   *cluster;
    struct store     *store;
    struct kv        *kv;
    struct metrics   *metrics;
    struct placement *placement;
    struct ranges    *ranges;
    struct any_source source;
    size_t            calls; /* under way, of either side */
    bool              is_up, is_over, is_closed;
    uint64_t          owner_serial; /* of a transaction there, from the last response */
    uint64_t          snapshot_id, snapshot_last; /* that was taken, and the last part of it */
    struct buf        snapshot_desc;
    struct log_view   logs[RANGES];
} world;

static void must(status st)
{
    ASSERT(st_ok(st));
}

static uint64_t wall_us(void *ctx)
{
    return env_wall_us(ctx);
}

static uint64_t mono_us(void *ctx)
{
    return env_mono_us(ctx);
}

static struct hlc *clock_of(struct env *env)
{
    struct hlc_options o = {.wall_us = wall_us, .mono_us = mono_us, .source_ctx = env};
    struct hlc        *clock;

    must(hlc_new(env_heap(env), &o, &clock));
    return clock;
}

static void put_range(struct engine *e, struct env *env, const struct range_desc *d)
{
    struct raft_entry      first = {.index = LOG_START_INDEX, .term = LOG_START_TERM};
    struct raft_hard_state hard = {.term = LOG_START_TERM, .commit = LOG_START_INDEX};
    struct raft_batch      log;
    struct engine_batch    b;

    raft_batch_init(&log, env_heap(env));
    must(raft_batch_append(&log, d->id, &first));
    raft_batch_set_hard_state(&log, d->id, &hard);
    must(raft_log_write(engine_raft_log(e), &log, true));
    raft_batch_deinit(&log);
    engine_batch_init(&b, env_heap(env));
    must(range_desc_put(&b, d));
    must(engine_commit(e, &b, true));
    engine_batch_deinit(&b);
}

/* One for itself, one with the neighbour, one as its learner, one that it joins or leaves. */
static const struct range_desc ranges[] = {
    {.id = 1, .end = {"\x05\x01\x02", 3}, .replica_count = 1, .replicas = {{1, 1, REPLICA_VOTER}}},
    {.id = 2,
     .start = {"\x05\x01\x02", 3},
     .end = {"\x05\x01\x04", 3},
     .replica_count = 2,
     .replicas = {{1, 1, REPLICA_VOTER}, {2, 2, REPLICA_VOTER}}},
    {.id = 3,
     .start = {"\x05\x01\x04", 3},
     .end = {"\x05\x01\x06", 3},
     .replica_count = 2,
     .replicas = {{1, 1, REPLICA_LEARNER}, {2, 2, REPLICA_VOTER}}},
    {.id = 4,
     .start = {"\x05\x01\x06", 3},
     .replica_count = 2,
     .replicas = {{1, 1, REPLICA_VOTER}, {2, 2, REPLICA_OUTGOING}}},
};

static void put_ranges(struct engine *e, struct env *env)
{
    for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
        struct range_desc d = ranges[i];

        d.next_replica_id = 3;
        put_range(e, env, &d);
    }
}

static size_t nodes_to_ask(void *ctx, uint64_t *nodes, size_t max)
{
    (void)ctx;
    if (max > 0)
        nodes[0] = 2;
    return max > 0;
}

static status allocate(void *ctx, uint64_t *node_id)
{
    (void)ctx;
    *node_id = 3;
    return STATUS_OK;
}

static void node_main(struct env *env, void *arg)
{
    struct world          *w = arg;
    struct engine_options  engine = {.path = "/store"};
    struct rpc_options     rpc = {.host = "node", .port = PORT};
    struct cluster_options cluster = {.host = "node"};
    /* Slow, so that a second costs little. */
    struct store_options   store = {
          .node_id = 1, .heartbeat_us = 200 * 1000, .support_us = SECOND_US, .tick_us = 50 * 1000};
    struct kv_options kv = {.node_id = 1,
                            .nodes = nodes_to_ask,
                            .nodes_ctx = w,
                            .eval = {.tscache = {.point_slots = 64, .page_spans = 64}},
                            .retry_timeout_us = SECOND_US};

    must(engine_open(env, &engine, &w->engine));
    rpc.clock = store.clock = kv.clock = w->clock = clock_of(env);
    must(rpc_start(env, &rpc, &w->rpc));
    store.rpc = cluster.rpc = kv.rpc = w->rpc;
    store.engine = cluster.engine = kv.engine = w->engine;
    must(cluster_open(env, &cluster, &w->cluster));
    cluster_accept_joins(w->cluster, allocate, w);
    rpc_set_address(w->rpc, 2, "peer", PORT);
    put_ranges(w->engine, env);
    must(store_open(env, &store, false, &w->store));
    kv.replicator = store_replicator(w->store);
    must(kv_open(env, &kv, &w->kv));
    w->metrics = metrics_new(env_heap(env));
    w->placement = placement_open(env, &(struct placement_options){.store = w->store,
                                                                   .cluster = w->cluster,
                                                                   .rpc = w->rpc,
                                                                   .kv = w->kv,
                                                                   .engine = w->engine,
                                                                   .metrics = w->metrics});
    w->ranges = ranges_open(env, w->rpc, w->cluster, w->store, w->placement);
    w->is_up = true;
}

static void close_node(struct env *env, void *arg)
{
    struct world *w = arg;

    ranges_close(w->ranges);
    placement_close(w->placement);
    metrics_free(w->metrics);
    cluster_accept_joins(w->cluster, NULL, NULL);
    kv_close(w->kv);
    store_close(w->store, false);
    cluster_close(w->cluster);
    rpc_stop(w->rpc);
    engine_close(w->engine);
    hlc_free(w->clock);
    w->is_closed = true;
    (void)env;
}

/* ---- its own requests ---- */

struct question {
    struct world *w;
    struct arena *arena;
    uint8_t       what;
    slice         key, end;
    uint64_t      number;
};

static status encode(void *arg, hlc_ts ts, struct engine_batch *out)
{
    const struct question *q = arg;

    TRY_RETURN(engine_batch_put(out, q->key, ts, SLICE_LIT("value")));
    return q->end.size > 0 ? engine_batch_put(out, q->end, ts, SLICE_LIT("value")) : STATUS_OK;
}

/* Of one key, or of two that may lie in two ranges. */
static status lock_and_write(struct question *q, struct kv_txn *t)
{
    struct latch_point  points[] = {{.key = q->key, .hash = key_hash(q->key)},
                                    {.key = q->end, .hash = key_hash(q->end)}};
    struct engine_batch batch;
    struct kv_commit    c = {.latch = {.points = points, .point_count = q->end.size > 0 ? 2 : 1},
                             .encode = encode,
                             .encode_arg = q,
                             .batch = &batch};
    status              st = STATUS_OK;

    if (q->end.size > 0 && slice_cmp(q->key, q->end) >= 0)
        return STATUS_OK;
    for (size_t i = 0; st_ok(st) && i < c.latch.point_count; i++) {
        struct kv_lock l = {.key = points[i].key,
                            .hash = points[i].hash,
                            .strength = LOCK_UPDATE,
                            .timeout_us = SECOND_US,
                            .read = true,
                            .arena = q->arena};

        st = kv_lock(q->w->kv, t, &l);
    }
    engine_batch_init(&batch, NULL);
    if (st_ok(st))
        st = kv_commit(q->w->kv, t, &c);
    engine_batch_deinit(&batch);
    return st;
}

static status ask(struct question *q, struct kv_txn *t)
{
    struct kv_read      read = {.ts = hlc_last(q->w->clock), .limit = hlc_last(q->w->clock)};
    struct kv_scan      scan = {.start = q->key,
                                .end = q->end,
                                .rows_max = 10,
                                .bytes_max = 1000,
                                .reverse = q->number % 2 != 0,
                                .arena = q->arena};
    struct engine_value value;
    struct range_state *states, state;
    size_t              count;
    uint64_t            span_size;

    switch (q->what % 7) {
    case 0:
        return ranges_list(q->w->ranges, q->arena, q->key, q->end, 10, &states, &count);
    case 1:
        return ranges_get(q->w->ranges, q->arena, q->number, &state);
    case 2:
        return ranges_move(q->w->ranges, q->number, 0, 2, HOLD_MANUAL);
    case 3:
        return kv_span_size(q->w->kv, q->key, q->end, &span_size);
    case 4:
        return kv_get(q->w->kv, t, &read, q->key, key_hash(q->key), q->arena, &value);
    case 5:
        return kv_scan(q->w->kv, t, &read, &scan);
    default:
        return lock_and_write(q, t);
    }
}

static void question_main(struct env *env, void *arg)
{
    struct question *q = arg;
    struct kv_txn    t = {.owner = {.id = hlc_last(q->w->clock)}, .snapshot = 1};

    (void)env;
    st_clear(ask(q, &t));
    kv_end(q->w->kv, &t, true);
    q->w->calls--;
    arena_free(q->arena);
}

static void let_it_ask(struct world *w)
{
    struct arena    *a = arena_new(NULL, NULL);
    struct question *q = ARENA_NEW(a, struct question);

    *q = (struct question){.w = w, .arena = a, .what = any_u8(&w->source)};
    q->key = any_key(&w->source, a);
    q->end = any_key(&w->source, a);
    q->number = any_u64(&w->source);
    if (q->key.size == 0)
        q->key = SLICE_LIT("\x05\x01\x03");
    w->calls++;
    must(env_spawn(sim_node_env(w->machine), "question", question_main, q, NULL));
}

/* ---- the neighbour ---- */

struct hostile_method {
    enum rpc_method                   method;
    const ProtobufCMessageDescriptor *message;
    const ProtobufCMessageDescriptor *answer; /* NULL: there is none */
};

static const struct hostile_method methods[] = {
    {RPC_RAFT, &kv__raft_messages__descriptor, NULL},
    {RPC_LIVENESS, &kv__heartbeat__descriptor, NULL},
    {RPC_KV_END, &kv__end__descriptor, NULL},
    {RPC_GOSSIP, &cluster__gossip__descriptor, NULL},
    {RPC_KV, &kv__request__descriptor, &kv__answer__descriptor},
    {RPC_SNAPSHOT_BEGIN, &kv__snapshot_begin__descriptor, &kv__snapshot_answer__descriptor},
    {RPC_SNAPSHOT_CHUNK, &kv__snapshot_chunk__descriptor, &kv__snapshot_answer__descriptor},
    {RPC_SNAPSHOT_END, &kv__snapshot_end__descriptor, &kv__snapshot_answer__descriptor},
    {RPC_RANGE_LOOKUP, &kv__lookup__descriptor, &kv__place__descriptor},
    {RPC_RANGE_ADMIN, &cluster__range_request__descriptor, &cluster__range_answer__descriptor},
    {RPC_JOIN, &cluster__join_request__descriptor, &cluster__join_answer__descriptor},
};

/* What an honest transaction writes. */
static ProtobufCBinaryData sound_batch(struct world *w, struct arena *a)
{
    struct engine_batch b;
    struct buf          key;
    slice               bytes;

    engine_batch_init(&b, NULL);
    buf_init(&key, NULL);
    key_append_index(&key, 1 + any_u8(&w->source) % 8, 1);
    for (int i = any_u8(&w->source) % 3; i >= 0; i--) {
        buf_put_u8(&key, 1);
        must(engine_batch_put(&b, buf_slice(&key), 0, SLICE_LIT("value")));
    }
    bytes = arena_copy(a, engine_batch_encoded(&b));
    buf_deinit(&key);
    engine_batch_deinit(&b);
    return pb_bytes(bytes);
}

static void fit_request(struct world *w, struct arena *a, Kv__Request *q)
{
    q->txn_id = 7;
    q->owner_serial = q->of_case == KV__REQUEST__OF_LOCK ? 0 : w->owner_serial;
    if (q->of_case == KV__REQUEST__OF_COMMIT)
        q->commit->batch = sound_batch(w, a);
    if (q->of_case == KV__REQUEST__OF_COMMIT || q->of_case == KV__REQUEST__OF_PREPARE) {
        uint64_t *sent =
            q->of_case == KV__REQUEST__OF_COMMIT ? &q->commit->sent : &q->prepare->sent;

        *sent = 0;
    }
    if (q->of_case == KV__REQUEST__OF_PREPARE)
        q->prepare->batch = sound_batch(w, a);
}

/* Of one range from its beginning to its end. */
static void fit_begin(struct world *w, struct arena *a, Kv__SnapshotBegin *m)
{
    struct range_desc d = ranges[m->range_id % RANGES];
    struct buf        b;

    d.next_replica_id = 3;
    buf_init(&b, NULL);
    range_desc_encode(&d, &b);
    m->range_id = d.id;
    m->to = 1;
    m->descriptor = pb_bytes(arena_copy(a, buf_slice(&b)));
    buf_set(&w->snapshot_desc, buf_slice(&b));
    buf_deinit(&b);
    w->snapshot_last = 0;
}

static void fit_chunk(struct world *w, Kv__SnapshotChunk *m)
{
    m->snapshot_id = w->snapshot_id;
    m->number = ++w->snapshot_last;
    if (m->operations.len % 2 == 0)
        m->operations.len = 0;
    if (m->state == NULL)
        return;
    m->state->descriptor = pb_bytes(buf_slice(&w->snapshot_desc));
    m->state->term = MAX(m->state->term, m->state->log_term);
}

/* Make a message consistent with the preceding ones. */
static void fit_in(struct world *w, struct arena *a, ProtobufCMessage *m)
{
    if (m->descriptor == &kv__request__descriptor) {
        fit_request(w, a, (Kv__Request *)m);
    } else if (m->descriptor == &kv__snapshot_begin__descriptor) {
        fit_begin(w, a, (Kv__SnapshotBegin *)m);
    } else if (m->descriptor == &kv__snapshot_chunk__descriptor) {
        fit_chunk(w, (Kv__SnapshotChunk *)m);
    } else if (m->descriptor == &kv__snapshot_end__descriptor) {
        ((Kv__SnapshotEnd *)m)->snapshot_id = w->snapshot_id;
        ((Kv__SnapshotEnd *)m)->chunks = w->snapshot_last;
    }
}

static ProtobufCMessage *make(struct world *w, struct arena *a,
                              const ProtobufCMessageDescriptor *type)
{
    ProtobufCMessage *m;
    bool              fits = any_u8(&w->source) < 200;

    w->source.now = hlc_last(w->peer_clock);
    m = any_message(&w->source, a, type);
    if (fits)
        fit_in(w, a, m);
    return m;
}

static void note_answer(struct world *w, const ProtobufCMessage *m)
{
    any_hear(&w->source, m);
    if (m->descriptor == &kv__answer__descriptor && ((const Kv__Answer *)m)->owner_serial != 0)
        w->owner_serial = ((const Kv__Answer *)m)->owner_serial;
    if (m->descriptor == &kv__snapshot_answer__descriptor)
        w->snapshot_id = ((const Kv__SnapshotAnswer *)m)->snapshot_id;
}

/* ---- as a member of ranges ---- */

static void send_raft(struct world *w, Kv__RaftMessage *m)
{
    Kv__RaftMessages all = KV__RAFT_MESSAGES__INIT;

    all.messages = &m;
    all.n_messages = 1;
    (void)rpc_send(w->peer_rpc, 1, RPC_RAFT, &all.base);
}

/* It votes, and acknowledges what it is sent: so the node leads now and then. */
static void follow(struct world *w, const Kv__RaftMessage *m)
{
    Kv__RaftMessage a = KV__RAFT_MESSAGE__INIT;

    a.range_id = m->range_id;
    a.from = m->to;
    a.to = m->from;
    a.term = m->term;
    a.type = m->type + 1; /* each request type is followed by its response type */
    a.epoch = 1;
    a.context = m->context;
    a.commit = m->commit;
    a.index = m->index + m->n_entries;
    if (m->type == RAFT_APPEND || m->type == RAFT_PRE_VOTE || m->type == RAFT_VOTE ||
        m->type == RAFT_CONFIRM)
        send_raft(w, &a);
}

static void on_raft(struct world *w, const Kv__RaftMessages *all)
{
    for (size_t i = 0; i < all->n_messages; i++) {
        const Kv__RaftMessage *m = all->messages[i];
        struct log_view       *l = &w->logs[(m->range_id - 1) % RANGES];

        l->term = MAX(l->term, m->term);
        if (m->type == RAFT_APPEND_ACK && m->reject && m->hint_term != 0) {
            l->last = m->hint;
            l->last_term = m->hint_term;
        } else if (m->type == RAFT_APPEND) {
            l->last = m->index + m->n_entries;
            l->last_term = m->n_entries > 0 ? m->entries[m->n_entries - 1]->term : m->log_term;
        }
        follow(w, m);
    }
}

/* Entries that the node has to take and to apply, whatever they say. */
static void lead(struct world *w)
{
    struct arena    *a = arena_new(NULL, NULL);
    uint8_t          what = any_u8(&w->source);
    size_t           count = 1 + what / 4 % 4;
    Kv__RaftEntry   *entries = ARENA_ARRAY(a, Kv__RaftEntry, count);
    Kv__RaftMessage  m = KV__RAFT_MESSAGE__INIT;
    struct log_view *l = &w->logs[what % RANGES];

    l->term += what / 16 % 2;
    m.range_id = 1 + what % RANGES;
    m.from = 2;
    m.to = 1;
    m.type = RAFT_APPEND;
    m.term = l->term;
    m.index = l->last;
    m.log_term = l->last_term;
    m.entries = ARENA_ARRAY(a, Kv__RaftEntry *, count);
    w->source.now = hlc_last(w->peer_clock);
    for (; m.n_entries < count; m.n_entries++) {
        Kv__RaftEntry *e = m.entries[m.n_entries] = &entries[m.n_entries];

        kv__raft_entry__init(e);
        e->term = l->term;
        e->type = any_u8(&w->source) % (ENTRY_WHOLE + 2);
        e->data = pb_bytes(any_entry(&w->source, a, e->type));
    }
    l->last = m.commit = m.index + count;
    l->last_term = l->term;
    send_raft(w, &m);
    arena_free(a);
}

/* Honest heartbeats, so that ranges have leaders and leases between the bad messages. */
static void on_heartbeat(struct world *w, const Kv__Heartbeat *m)
{
    Kv__Heartbeat a = KV__HEARTBEAT__INIT;

    if (m->answer_incarnation != 0)
        return;
    a.incarnation = 1;
    a.answer_incarnation = m->incarnation;
    a.answer_sent_us = m->sent_us;
    a.epoch = m->asks ? 1 : 0;
    (void)rpc_send(w->peer_rpc, 1, RPC_LIVENESS, &a.base);
    a = (Kv__Heartbeat)KV__HEARTBEAT__INIT;
    a.incarnation = 1;
    a.sent_us = env_mono_us(sim_node_env(w->peer_machine));
    a.asks = true;
    (void)rpc_send(w->peer_rpc, 1, RPC_LIVENESS, &a.base);
}

static void on_message(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *m)
{
    struct world *w = ctx;

    (void)from;
    any_hear(&w->source, m);
    if (m->descriptor == &kv__heartbeat__descriptor)
        on_heartbeat(w, (const Kv__Heartbeat *)m);
    if (m->descriptor == &kv__raft_messages__descriptor)
        on_raft(w, (const Kv__RaftMessages *)m);
}

static status on_call(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                      struct arena *arena, ProtobufCMessage **answer)
{
    struct world *w = ctx;

    (void)from;
    any_hear(&w->source, request);
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if (methods[i].message == request->descriptor)
            *answer = make(w, arena, methods[i].answer);
    }
    return STATUS_OK;
}

static void peer_main(struct env *env, void *arg)
{
    struct world      *w = arg;
    struct rpc_options rpc = {.host = "peer", .port = PORT};

    rpc.clock = w->peer_clock = clock_of(env);
    must(rpc_start(env, &rpc, &w->peer_rpc));
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        const struct hostile_method *m = &methods[i];

        if (m->answer == NULL)
            rpc_on_message(w->peer_rpc, m->method, m->message, on_message, w);
        else
            rpc_on_call(w->peer_rpc, m->method, m->message, on_call, w);
    }
}

struct call {
    struct world                *w;
    struct arena                *arena;
    const struct hostile_method *m;
    const ProtobufCMessage      *request;
};

static void call_main(struct env *env, void *arg)
{
    struct call      *c = arg;
    struct world     *w = c->w;
    ProtobufCMessage *answer = NULL;
    status st = rpc_call(w->peer_rpc, 1, c->m->method, c->request, env_deadline(env, SECOND_US),
                         c->arena, c->m->answer, &answer);

    if (st_ok(st))
        note_answer(w, answer);
    st_clear(st);
    w->calls--;
    arena_free(c->arena);
}

static void say(struct env *env, struct world *w, const struct hostile_method *m)
{
    struct arena     *a = arena_new(NULL, NULL);
    ProtobufCMessage *message = make(w, a, m->message);
    struct call      *c = ARENA_NEW(a, struct call);

    if (m->answer == NULL) {
        (void)rpc_send(w->peer_rpc, 1, m->method, message);
        arena_free(a);
        return;
    }
    *c = (struct call){w, a, m, message};
    w->calls++;
    must(env_spawn(env, "call", call_main, c, NULL));
}

static void attack(struct env *env, void *arg)
{
    enum { MS = 1000 };
    static const uint64_t pauses_us[] = {
        0,       0,       0,       0,       0,       MS,       MS,        MS,
        10 * MS, 10 * MS, 10 * MS, 50 * MS, 50 * MS, 300 * MS, SECOND_US, 6 * SECOND_US};
    struct world *w = arg;

    rpc_set_identity(w->peer_rpc, cluster_id(w->cluster), 2, 1);
    rpc_set_address(w->peer_rpc, 1, "node", PORT);
    must(env_sleep_us(env, 100 * 1000)); /* until they know each other */
    for (int i = 0; i < STEPS_MAX && w->source.in.size > 0; i++) {
        uint8_t what = any_u8(&w->source);

        if (what % 16 < ARRAY_LEN(methods))
            say(env, w, &methods[what % 16]);
        else if (what % 16 < 13)
            let_it_ask(w);
        else
            lead(w);
        must(env_sleep_us(env, pauses_us[what / 16]));
        while (w->calls >= CALLS_MAX)
            must(env_sleep_us(env, 10 * 1000));
    }
    w->is_over = true;
}

/* ---- a run ---- */

static bool is_up(void *arg)
{
    return ((struct world *)arg)->is_up;
}

static bool is_over(void *arg)
{
    const struct world *w = arg;

    return w->is_over && w->calls == 0;
}

static bool is_closed(void *arg)
{
    return ((struct world *)arg)->is_closed;
}

static void run_until(struct world *w, bool (*predicate)(void *arg), uint64_t seconds)
{
    if (sim_run_until(w->sim, predicate, w, seconds * SECOND_US) == SIM_DONE)
        return;
    SCOPED(buf) struct buf report = {0};

    buf_init(&report, NULL);
    sim_report(w->sim, &report);
    fprintf(stderr, "the node hangs:\n%.*s", SLICE_FMT(buf_slice(&report)));
    ASSERT(false);
}

static void check_replicas(const struct store *s)
{
    size_t   at = 0;
    uint64_t id;
    void    *r;

    while (umap_next(&s->replicas, &at, &id, &r)) {
        if (((const struct replica *)r)->raft != NULL)
            raft_check(((const struct replica *)r)->raft);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct sim_options o = {.ordered = true};
    struct world      *w = &world;

    *w = (struct world){.sim = sim_new(1, &o),
                        .source = {.in = slice_make(data, size),
                                   .ranges = ranges,
                                   .range_count = ARRAY_LEN(ranges)}};
    buf_init(&w->snapshot_desc, NULL);
    for (size_t i = 0; i < RANGES; i++)
        w->logs[i] = (struct log_view){LOG_START_TERM, LOG_START_INDEX, LOG_START_TERM};
    w->machine = sim_add_node(w->sim, "node", node_main, w);
    w->peer_machine = sim_add_node(w->sim, "peer", peer_main, w);
    run_until(w, is_up, 10);
    must(env_spawn(sim_node_env(w->peer_machine), "attack", attack, w, NULL));
    run_until(w, is_over, 3600);
    check_replicas(w->store);
    must(env_spawn(sim_node_env(w->machine), "close", close_node, w, NULL));
    run_until(w, is_closed, 120);
    sim_free(w->sim);
    buf_deinit(&w->snapshot_desc);
    return 0;
}

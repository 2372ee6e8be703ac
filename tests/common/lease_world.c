#include "tests/common/lease_world.h"

#include "base/hmap.h"
#include "base/keyenc.h"
#include "kv/bulk.pb-c.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/util/hash.h"
#include "range/commit_mark.h"
#include "range/keys.h"
#include "range/pb.h"
#include "rpc/message.h"

enum { PORT = 7432, MS = 1000 };

static uint64_t below(struct lease_node *n, uint64_t bound)
{
    return env_rand_below(n->env, bound);
}

/* ---- the records of old stores ---- */

struct record {
    slice    key;
    char     kind; /* 0: the operation writes no record */
    uint64_t txn_id;
};

static struct record record_of(const struct batch_op *op, struct arena *a)
{
    SCOPED(buf) struct buf key = {0};
    slice                  rest = op->key;

    if (op->kind != BATCH_PUT_META || rest.data[0] != KEY_SPACE_LOCAL)
        return (struct record){0};
    rest = slice_from(rest, 1);
    if (!keyenc_take_bytes(&rest, &key) || rest.size < 1 + sizeof(uint64_t))
        return (struct record){0};
    return (struct record){arena_copy(a, buf_slice(&key)), rest.data[0], get_u64be(rest.data + 1)};
}

/* It names each prepared part by its first key. */
static slice old_decision(const struct lease_world *w, uint64_t txn_id, slice value,
                          struct arena *a)
{
    ProtobufCMessage   *m;
    Kv__DecisionRecord *d;
    size_t              capacity = 0;
    struct batch_op     op;

    assert_st_ok(message_from_row(&kv__decision_record__descriptor, value, "a decision", a, &m));
    d = (Kv__DecisionRecord *)m;
    if (d->n_parts == 0)
        return value;
    d->parts = NULL;
    d->n_parts = 0;
    for (size_t i = 0; i < w->log_size; i++) {
        for (slice ops = slice_make(w->log[i]->bytes, w->log[i]->size); batch_take_op(&ops, &op);) {
            struct record part = record_of(&op, a);

            if (part.kind != DURABLE_PREPARED || part.txn_id != txn_id)
                continue;
            ARENA_GROW(a, d->parts, d->n_parts, capacity);
            d->parts[d->n_parts++] = pb_bytes(part.key);
        }
    }
    return message_pack(m, a);
}

static slice old_latch(struct record r, slice value, struct arena *a)
{
    Kv__PreparedRecord      part = KV__PREPARED_RECORD__INIT;
    Bulk__SpanLatch         span = BULK__SPAN_LATCH__INIT;
    ProtobufCMessage       *m;
    const Kv__StagedRecord *now;

    assert_st_ok(
        message_from_row(&kv__staged_record__descriptor, slice_from(value, 1), "a latch", a, &m));
    now = (const Kv__StagedRecord *)m;
    if (r.kind == DURABLE_PREPARED) {
        part.ts = now->ts;
        part.anchor = now->others[0];
        part.batch = now->batch;
        return message_pack(&part.base, a);
    }
    span.txn_id = r.txn_id;
    span.ts = now->ts;
    span.start = now->others[0];
    span.end = now->others[1];
    span.key = pb_bytes(r.key);
    return message_pack(&span.base, a);
}

static slice with_old_records(const struct lease_world *w, slice ops, struct arena *a)
{
    struct engine_batch out;
    struct batch_op     op;

    engine_batch_init(&out, NULL);
    for (slice from = ops; batch_take_op(&ops, &op); from = ops) {
        struct record r = record_of(&op, a);

        if (r.kind == DURABLE_PREPARED || r.kind == DURABLE_SPAN)
            assert_st_ok(engine_batch_put_meta(&out, op.key, old_latch(r, op.value, a)));
        else if (r.kind == RECORD_DECISION)
            assert_st_ok(
                engine_batch_put_meta(&out, op.key, old_decision(w, r.txn_id, op.value, a)));
        else
            assert_st_ok(
                engine_batch_append_encoded(&out, slice_make(from.data, from.size - ops.size)));
    }
    ops = arena_copy(a, engine_batch_encoded(&out));
    engine_batch_deinit(&out);
    return ops;
}

/* ---- ranges and log ---- */

static size_t range_of(const struct lease_world *w, slice key)
{
    size_t i = 0;

    while (w->ranges[i].end.size > 0 && slice_cmp(key, w->ranges[i].end) >= 0)
        i++;
    return i;
}

static void append(struct lease_entry ***array, size_t *count, size_t *capacity,
                   struct lease_entry *e)
{
    if (*count == *capacity) {
        *capacity = *capacity == 0 ? 1024 : 2 * *capacity;
        *array = realloc(*array, *capacity * sizeof **array);
    }
    (*array)[(*count)++] = e;
}

static void wake_all(struct lease_world *w)
{
    for (size_t i = 1; i <= w->node_count; i++) {
        if (w->nodes[i].is_open)
            env_broadcast(w->nodes[i].env, &w->nodes[i].changed);
    }
}

static void put_in_log(struct lease_world *w, struct lease_entry *e)
{
    e->in_log = true;
    e->position = w->log_size;
    append(&w->log, &w->log_size, &w->log_capacity, e);
}

/* End the term. Each pending proposal enters the log now or never. */
static void end_term(struct lease_world *w, size_t range)
{
    struct lease_range *r = &w->ranges[range];
    struct lease_node  *old = &w->nodes[r->leader];
    bool                drops = false;

    if (r->leader != 0) /* it may not have begun to serve, and be behind its predecessor */
        r->floor = MAX(r->floor, old->is_open ? hlc_last(old->clock) : old->clock_last);
    r->last_leader = r->leader;
    r->ended_us = sim_now_us(w->sim);
    r->leader = 0;
    for (size_t i = 0; i < w->proposed_count; i++) {
        struct lease_entry *e = w->proposed[i];

        if (e->range != range || e->in_log || e->dropped)
            continue;
        drops = drops || sim_rand_below(w->sim, 2) == 0;
        e->dropped = drops;
        if (!drops)
            put_in_log(w, e);
    }
    r->term++;
}

struct take_over {
    struct lease_world *w;
    size_t              range;
    uint64_t            term, node;
};

static void take_over(struct sim *s, void *arg)
{
    struct take_over   *t = arg;
    struct lease_range *r = &t->w->ranges[t->range];

    (void)s;
    if (r->term == t->term && t->w->nodes[t->node].is_open) {
        r->leader = t->node;
        wake_all(t->w);
    }
    free(t);
}

void lease_world_move(struct lease_world *w, size_t range, uint64_t to_node)
{
    struct take_over *t = calloc(1, sizeof *t);

    end_term(w, range);
    w->moves++;
    wake_all(w);
    *t = (struct take_over){w, range, w->ranges[range].term, to_node};
    sim_after_us(w->sim, sim_rand_below(w->sim, 5 * MS), take_over, t);
}

void lease_world_crash(struct lease_world *w, uint64_t node)
{
    struct lease_node *n = &w->nodes[node];

    if (n->is_open)
        n->clock_last = hlc_last(n->clock);
    n->is_open = false;
    sim_crash(n->machine, SIM_KILL);
    for (size_t i = 0; i < w->range_count; i++) {
        if (w->ranges[i].leader == node)
            end_term(w, i);
    }
}

void lease_world_restart(struct lease_world *w, uint64_t node)
{
    sim_restart(w->nodes[node].machine);
}

/* Whether no version of the entry is older than one in `newest`, which gets them if `adds`. */
static bool follows(struct umap *newest, const struct lease_entry *e, bool adds)
{
    struct batch_op op;
    bool            is_in_order = true;

    for (slice ops = slice_make(e->bytes, e->size); batch_take_op(&ops, &op);) {
        if (op.kind != BATCH_PUT && op.kind != BATCH_DELETE)
            continue;
        if ((uintptr_t)umap_get(newest, key_hash(op.key)) > op.ts)
            is_in_order = false;
        else if (adds)
            umap_put(newest, key_hash(op.key), (void *)(uintptr_t)op.ts);
    }
    return is_in_order;
}

/* An entry applies at once, so the order within it does not matter. */
bool lease_world_is_in_order(const struct lease_world *w)
{
    struct umap newest; /* hash of a key -> timestamp */
    size_t      i;

    umap_init(&newest, NULL);
    for (i = 0; i < w->log_size && follows(&newest, w->log[i], false); i++)
        (void)follows(&newest, w->log[i], true);
    umap_deinit(&newest);
    return i == w->log_size;
}

/* ---- the replicator of a node ---- */

static struct lease_node *node_of(struct replicator *r)
{
    return CONTAINER_OF(r, struct lease_node, replicator);
}

static bool has_lease(const struct lease_node *n, size_t range)
{
    const struct lease_range *r = &n->w->ranges[range];

    if (n->w->bug == LEASE_BUG_STALE && r->last_leader == n->id &&
        sim_now_us(n->w->sim) < r->ended_us + 10 * MS && n->begun[range] != 0)
        return true;
    return r->leader == n->id && n->begun[range] == r->term;
}

static bool has_lapsed(const struct lease_node *n)
{
    return sim_now_us(n->w->sim) < n->lapsed_until_us;
}

static enum range_place op_find(struct replicator *base, slice key, struct range_lease *out,
                                uint64_t *leader_node)
{
    struct lease_node        *n = node_of(base);
    size_t                    i = range_of(n->w, key);
    const struct lease_range *r = &n->w->ranges[i];

    *leader_node = 0;
    if (!n->has_replicas)
        return RANGE_UNKNOWN;
    if (r->leader == n->id && (!has_lease(n, i) || has_lapsed(n)))
        return RANGE_SOON;
    if (!has_lease(n, i)) {
        *leader_node = r->leader;
        return RANGE_ELSEWHERE;
    }
    *out =
        (struct range_lease){.range_id = i + 1, .term = r->term, .start = r->start, .end = r->end};
    return RANGE_HERE;
}

static bool op_holds(struct replicator *base, const struct range_lease *lease)
{
    struct lease_node *n = node_of(base);

    return has_lease(n, lease->range_id - 1) && !has_lapsed(n) &&
           (n->w->bug == LEASE_BUG_STALE || n->w->ranges[lease->range_id - 1].term == lease->term);
}

static status moved(void)
{
    return status_new(ST_SERIALIZATION, "the lease has moved");
}

static struct lease_entry *submit(struct lease_node *n, const struct replicator_proposal *q)
{
    struct lease_world         *w = n->w;
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    slice                       bytes = engine_batch_encoded(q->batch);
    struct lease_entry         *e;

    if (w->writes_old_records)
        bytes = with_old_records(w, bytes, a);
    e = calloc(1, sizeof *e + bytes.size);
    *e = (struct lease_entry){.range = q->lease.range_id - 1,
                              .term = q->lease.term,
                              .txn_id = q->txn_id,
                              .node = n->id,
                              .size = bytes.size};
    if (bytes.size > 0)
        memcpy(e->bytes, bytes.data, bytes.size);
    append(&w->proposed, &w->proposed_count, &w->proposed_capacity, e);
    e->dropped = w->ranges[e->range].term != e->term || w->ranges[e->range].leader != n->id;
    return e;
}

/* With those of its range that were proposed before it. */
static void commit_entry(struct lease_world *w, const struct lease_entry *last)
{
    for (size_t i = 0; !last->dropped && !last->in_log; i++) {
        struct lease_entry *e = w->proposed[i];

        if (e->range == last->range && !e->dropped && !e->in_log)
            put_in_log(w, e);
    }
    wake_all(w);
}

static bool has_number(const struct lease_world *w, const struct lease_entry *e, size_t number)
{
    return number != 0 && number <= w->proposed_count && w->proposed[number - 1] == e;
}

static status conclude(struct lease_node *n, const struct lease_entry *e)
{
    if (has_number(n->w, e, n->w->abandons))
        return status_new(ST_OUTCOME_UNKNOWN, "the disks are full");
    commit_entry(n->w, e);
    while (e->in_log && n->applied <= e->position)
        st_clear(env_wait(n->env, &n->changed, 0));
    if (has_number(n->w, e, n->w->lapses))
        n->lapsed_until_us = sim_now_us(n->w->sim) + MS;
    if (n->w->lost_answers != 0 && below(n, n->w->lost_answers) == 0)
        return status_new(ST_OUTCOME_UNKNOWN, "the answer was lost");
    if (n->w->lost_answers != 0 && n->w->ranges[e->range].term != e->term && below(n, 2) == 0) {
        st_clear(env_sleep_us(n->env, below(n, 50 * MS))); /* its successor serves meanwhile */
        return status_new(ST_OUTCOME_UNKNOWN, "the leader was lost");
    }
    return e->in_log ? STATUS_OK : moved();
}

static void op_propose_all(struct replicator *base, struct replicator_proposal *all, size_t count)
{
    struct lease_node *n = node_of(base);
    size_t             first = n->w->proposed_count;
    bool               cancellable = env_set_cancellable(n->env, false);

    for (size_t i = 0; i < count; i++)
        all[i].is_appended = !submit(n, &all[i])->dropped;
    if (count > 0)
        st_clear(env_sleep_us(n->env, n->w->quorum_us + 100 + below(n, 1 * MS)));
    for (size_t i = 0; i < count; i++)
        all[i].st = conclude(n, n->w->proposed[first + i]);
    env_set_cancellable(n->env, cancellable);
}

static status op_propose(struct replicator *base, const struct range_lease *lease, uint64_t txn_id,
                         const struct engine_batch *batch)
{
    struct replicator_proposal q = {.lease = *lease, .txn_id = txn_id, .batch = batch};

    op_propose_all(base, &q, 1);
    return q.st;
}

static bool commits(const struct lease_entry *e, uint64_t txn_id)
{
    slice    ops = slice_make(e->bytes, e->size);
    uint64_t id = e->txn_id;

    while (id != txn_id && take_commit_mark(&ops, &id))
        ;
    return id == txn_id;
}

static status op_outcome(struct replicator *base, const struct range_lease *lease, uint64_t txn_id,
                         struct commit_outcome *out)
{
    struct lease_node  *n = node_of(base);
    struct lease_world *w = n->w;

    if (!op_holds(base, lease))
        return moved();
    *out = (struct commit_outcome){.memory_us = w->memory_us};
    for (size_t i = 0; i < w->log_size && !out->committed && w->bug != LEASE_BUG_DENIES; i++)
        out->committed = w->log[i]->range == lease->range_id - 1 && commits(w->log[i], txn_id);
    return STATUS_OK;
}

static void op_set_events(struct replicator *base, const struct replicator_events *events)
{
    node_of(base)->events = events;
}

static void op_free(struct replicator *base)
{
    (void)base;
}

static const struct replicator_ops ops = {.find = op_find,
                                          .holds = op_holds,
                                          .propose = op_propose,
                                          .propose_all = op_propose_all,
                                          .outcome = op_outcome,
                                          .set_events = op_set_events,
                                          .free = op_free};

/* ---- a store ---- */

static void apply(struct lease_node *n)
{
    const struct lease_entry *e = n->w->log[n->applied];
    struct engine_batch       batch;

    engine_batch_init(&batch, env_heap(n->env));
    assert_st_ok(engine_batch_append_encoded(&batch, slice_make(e->bytes, e->size)));
    assert_st_ok(engine_commit(n->engine, &batch, false));
    engine_batch_deinit(&batch);
    n->applied++;
    if (e->node != n->id && n->events != NULL)
        n->events->applied(n->events->ctx, slice_make(e->bytes, e->size));
    env_broadcast(n->env, &n->changed);
}

static void update_lease(struct lease_node *n, size_t i)
{
    struct lease_range *r = &n->w->ranges[i];
    struct lease_event  e = {
         .start = r->start, .end = r->end, .range_id = i + 1, .term = n->begun[i]};

    if (n->begun[i] != 0 && !has_lease(n, i)) {
        n->begun[i] = 0;
        if (n->w->bug != LEASE_BUG_SILENT)
            n->events->lease_ends(n->events->ctx, &e);
    }
    if (r->leader != n->id || n->begun[i] != 0 || n->applied < n->w->log_size)
        return;
    if (r->floor > hlc_last(n->clock)) {
        uint64_t term = r->term;

        assert_st_ok(hlc_update(n->clock, r->floor));
        if (r->leader != n->id || r->term != term || n->applied < n->w->log_size)
            return;
    }
    e.previous_term = r->begun_term;
    e.term = n->begun[i] = r->begun_term = r->term;
    if (n->w->bug != LEASE_BUG_SILENT)
        n->events->lease_begins(n->events->ctx, &e);
}

static void store_main(struct env *env, void *arg)
{
    struct lease_node *n = arg;

    for (;;) {
        if (below(n, 4) == 0)
            st_clear(env_sleep_us(env, below(n, 2 * MS)));
        if (n->applied < n->w->log_size)
            apply(n);
        for (size_t i = 0; i < n->w->range_count && sim_now_us(n->w->sim) >= n->deaf_until_us; i++)
            update_lease(n, i);
        if (n->applied == n->w->log_size)
            st_clear(env_wait(env, &n->changed, env_deadline(env, 1 * MS)));
    }
}

static uint64_t wall(void *ctx)
{
    return env_wall_us(ctx);
}

static uint64_t mono(void *ctx)
{
    return env_mono_us(ctx);
}

static size_t all_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    struct lease_node *n = ctx;

    for (size_t i = 0; i < n->w->node_count && i < max; i++)
        nodes[i] = i + 1;
    return n->w->node_count;
}

static void open_network(struct lease_node *n)
{
    struct rpc_options options = {
        .clock = n->clock, .host = sim_node_name(n->machine), .port = PORT};
    uint8_t cluster[16] = {1};

    assert_st_ok(rpc_start(n->env, &options, &n->rpc));
    rpc_set_identity(n->rpc, cluster, n->id, ++n->incarnation);
    for (size_t i = 1; i <= n->w->node_count; i++)
        rpc_set_address(n->rpc, i, sim_node_name(n->w->nodes[i].machine), PORT);
}

static void node_main(struct env *env, void *arg)
{
    struct lease_node *n = arg;
    struct hlc_options clock = {
        .wall_us = wall, .mono_us = mono, .source_ctx = env, .bound = n->clock_last};
    struct engine_options engine = {0};
    struct kv_options     kv = {.eval = n->w->eval,
                                .node_id = n->id,
                                .nodes = all_nodes,
                                .nodes_ctx = n,
                                .replicator = &n->replicator};

    n->env = env;
    n->applied = 0;
    n->events = NULL;
    n->replicator.ops = &ops;
    memset(n->begun, 0, sizeof n->begun);
    env_cond_init(&n->changed);
    assert_st_ok(hlc_new(env_heap(env), &clock, &n->clock));
    assert_st_ok(engine_open(env, &engine, &n->engine));
    open_network(n);
    kv.clock = n->clock;
    kv.engine = n->engine;
    kv.rpc = n->rpc;
    kv.grace_us = n->w->grace_us;
    kv.bugs = n->w->bug == LEASE_BUG_LOSES_LOCKS ? KV_BUG_SILENT_LOSS : n->w->kv_bugs;
    assert_st_ok(kv_open(env, &kv, &n->kv));
    assert_st_ok(txn_system_new(env, n->clock, n->kv, &n->txns));
    n->is_open = true;
    assert_st_ok(env_spawn(env, "store", store_main, n, NULL));
    n->serve(n);
}

/* ---- the world ---- */

void lease_world_init(struct lease_world *w, struct sim *sim, const char *const *bounds,
                      size_t count)
{
    *w = (struct lease_world){.sim = sim, .memory_us = UINT64_MAX, .range_count = count + 1};
    for (size_t i = 0; i <= count; i++) {
        w->ranges[i].start = i > 0 ? slice_cstr(bounds[i - 1]) : SLICE_EMPTY;
        w->ranges[i].end = i < count ? slice_cstr(bounds[i]) : SLICE_EMPTY;
        w->ranges[i].term = 1;
        w->ranges[i].leader = 1;
    }
}

void lease_world_free(struct lease_world *w)
{
    for (size_t i = 0; i < w->proposed_count; i++)
        free(w->proposed[i]);
    free(w->proposed);
    free(w->log);
}

struct lease_node *lease_world_add(struct lease_world *w, bool                has_replicas,
                                   void (*serve)(struct lease_node *n), void *arg)
{
    static const char *const names[] = {"", "n1", "n2", "n3", "n4", "n5", "n6"};
    struct lease_node       *n = &w->nodes[++w->node_count];

    n->w = w;
    n->id = w->node_count;
    n->has_replicas = has_replicas;
    n->serve = serve;
    n->arg = arg;
    n->machine = sim_add_node(w->sim, names[n->id], node_main, n);
    return n;
}

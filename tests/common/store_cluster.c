#include "tests/common/store_cluster.h"

#include "base/hmap.h"
#include "base/log.h"
#include "env/store_thread.h"
#include "range/keys.h"

enum { SOON_US = 100 * 1000 };

#define BOUND_KEY                                                                                  \
    SLICE_LIT("\x01\x00"                                                                           \
              "clock")

static uint64_t wall_us(void *ctx)
{
    return env_wall_us(ctx);
}

static uint64_t mono_us(void *ctx)
{
    return env_mono_us(ctx);
}

/* ---- a node ---- */

static status persist(void *ctx, hlc_ts bound)
{
    struct cluster_node *n = ctx;
    struct engine_batch  b;
    char                 value[8];
    status               st;

    n->bound = MAX(n->bound, bound);
    put_u64le(value, n->bound);
    engine_batch_init(&b, env_heap(n->env));
    st = engine_batch_put_meta(&b, BOUND_KEY, slice_make(value, sizeof value));
    if (st_ok(st))
        st = engine_commit(n->engine, &b, true);
    engine_batch_deinit(&b);
    return st;
}

STORE_THREAD_CALL(status, persist, (void *, ctx), (hlc_ts, bound));

static status persist_from_anywhere(void *ctx, hlc_ts bound)
{
    return VIA_STORE_THREAD(persist)(ctx, bound);
}

static status open_clock(struct cluster_node *n)
{
    struct hlc_options  o = {.wall_us = wall_us,
                             .mono_us = mono_us,
                             .source_ctx = n->env,
                             .persist = persist_from_anywhere,
                             .persist_ctx = n};
    struct engine_value v;
    uint64_t            us;

    TRY_RETURN(engine_get_meta(n->engine, NULL, BOUND_KEY, &v));
    n->bound = o.bound = v.found ? get_u64le(v.value.data) : 0;
    TRY_RETURN(hlc_new(env_heap(n->env), &o, &n->clock));
    while ((us = hlc_ready_in_us(n->clock)) > 0)
        TRY_RETURN(env_sleep_us(n->env, us));
    return STATUS_OK;
}

static void on_stop(void *ctx, status reason)
{
    struct cluster_node *n = ctx;

    n->stop_code = status_code(reason);
    n->has_failed = true;
}

/* Reading a node's clock could change the run. */
static uint64_t world_us(void *ctx)
{
    return sim_now_us(ctx);
}

static void log_line(void *ctx, enum log_level level, slice line)
{
    (void)ctx, (void)level;
    fwrite(line.data, 1, line.size, stderr);
}

static void open_log(struct cluster_node *n)
{
    struct log_options o = {.level = LOG_DEBUG,
                            .sink = log_line,
                            .clock = world_us,
                            .clock_ctx = n->c->sim,
                            .node = sim_node_name(n->machine)};

    if (getenv("LINERA_LOG") != NULL)
        env_set_log(n->env, log_new(env_heap(n->env), &o));
}

static size_t other_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    const struct cluster_node *n = ctx;
    size_t                     count = 0;

    for (uint64_t id = 1; id <= n->c->count && count < max; id++) {
        if (id != n->id)
            nodes[count++] = id;
    }
    return count;
}

static status open_node(struct cluster_node *n)
{
    struct cluster       *c = n->c;
    struct engine_options engine = {.path = "/store",
                                    .log_segment_size = 256 << 10,
                                    .memtable_size = c->rarely_flushes ? 0 : 64 << 10,
                                    .table_size = 64 << 10,
                                    .level_size = 256 << 10,
                                    .on_stop = on_stop,
                                    .on_stop_ctx = n};
    struct store_options  store = c->options;
    struct rpc_options    rpc = {.host = sim_node_name(n->machine), .port = CLUSTER_PORT};
    uint8_t               cluster_id[16] = {1};

    TRY_RETURN(engine_open(n->env, &engine, &n->engine));
    TRY_RETURN(open_clock(n));
    rpc.clock = n->clock;
    TRY_RETURN(rpc_start(n->env, &rpc, &n->rpc));
    rpc_set_identity(n->rpc, cluster_id, n->id, ++n->incarnation);
    for (size_t i = 1; i <= c->count; i++)
        rpc_set_address(n->rpc, i, sim_node_name(c->nodes[i].machine), CLUSTER_PORT);
    store.clock = n->clock;
    store.engine = n->engine;
    store.rpc = n->rpc;
    store.node_id = n->id;
    store.nodes = other_nodes;
    store.nodes_ctx = n;
    if (store.on_apply_ctx == NULL)
        store.on_apply_ctx = n;
    return store_open(n->env, &store, n->id == 1, &n->store);
}

static void node_main(struct env *env, void *arg)
{
    struct cluster_node *n = arg;
    status               st;

    n->env = env;
    n->store = NULL;
    n->has_failed = false;
    open_log(n);
    st = open_node(n);
    n->open_code = status_code(st);
    if (!st_ok(st)) {
        printf("node %d: %s\n", (int)n->id, status_message(st));
        n->has_failed = true;
        n->store = NULL;
        st_clear(st);
        return;
    }
    if (n->c->on_open != NULL)
        n->c->on_open(n);
    n->is_ready = true;
    for (;;) {
        st_clear(env_sleep_us(env, 50000));
        if (n->store == NULL) /* it closes, and its clock with it */
            return;
        st_clear(hlc_maintain(n->clock));
    }
}

/* ---- the cluster ---- */

void stores_open(struct cluster *c, size_t count, uint64_t seed, const struct sim_options *options)
{
    static const char *const names[] = {"", "n1", "n2", "n3", "n4", "n5"};

    c->sim = sim_new(seed, options);
    c->count = count;
    for (size_t i = 1; i <= count; i++) {
        c->nodes[i] = (struct cluster_node){.c = c, .id = i};
        c->nodes[i].machine = sim_add_node(c->sim, names[i], node_main, &c->nodes[i]);
    }
}

static void close_node(struct env *env, void *arg)
{
    struct cluster_node *n = arg;
    struct store        *s = n->store;

    (void)env;
    n->store = NULL;
    n->is_ready = false;
    store_check(s);
    store_close(s, false);
    rpc_stop(n->rpc);
    engine_close(n->engine);
    hlc_free(n->clock);
}

void stores_close(struct cluster *c)
{
    for (size_t i = 1; i <= c->count; i++) {
        struct cluster_node *n = &c->nodes[i];

        if (sim_node_is_up(n->machine) && n->store != NULL && !n->has_failed)
            sim_do(c->sim, n->machine, close_node, n);
    }
    sim_free(c->sim);
}

void stores_crash(struct cluster_node *n, enum sim_crash how)
{
    n->store = NULL;
    n->is_ready = false;
    sim_crash(n->machine, how);
}

void stores_restart(struct cluster_node *n)
{
    n->has_failed = false;
    sim_restart(n->machine);
}

static bool all_are_up(void *arg)
{
    struct cluster *c = arg;

    for (size_t i = 1; i <= c->count; i++) {
        if (sim_node_is_up(c->nodes[i].machine) && !c->nodes[i].is_ready && !c->nodes[i].has_failed)
            return false;
    }
    return true;
}

void stores_await_up(struct cluster *c)
{
    if (sim_run_until(c->sim, all_are_up, c, 60 * (uint64_t)SECOND_US) != SIM_DONE)
        fail_msg("seed %llu: a node does not open", (unsigned long long)sim_seed(c->sim));
}

struct cluster_node *stores_leaseholder(struct cluster *c, slice key)
{
    struct range_info info;

    for (size_t i = 1; i <= c->count; i++) {
        struct cluster_node *n = &c->nodes[i];

        if (sim_node_is_up(n->machine) && n->store != NULL && !n->has_failed &&
            store_range_of(n->store, key, &info) && info.leaseholder)
            return n;
    }
    return NULL;
}

struct lease_wait {
    struct cluster *c;
    slice           key;
};

static bool has_lease(void *arg)
{
    struct lease_wait *w = arg;

    return stores_leaseholder(w->c, w->key) != NULL;
}

struct cluster_node *stores_await_lease(struct cluster *c, slice key, uint64_t us)
{
    struct lease_wait w = {.c = c, .key = key};

    if (sim_run_until(c->sim, has_lease, &w, us) != SIM_DONE)
        fail_msg("seed %llu: nobody holds the lease", (unsigned long long)sim_seed(c->sim));
    return stores_leaseholder(c, key);
}

/* ---- merges ---- */

/* The nodes that have a voter of `a` and none of `b`. */
static size_t voters_apart(const struct range_desc *a, const struct range_desc *b, uint64_t *out)
{
    size_t count = 0;

    for (size_t i = 0; i < a->replica_count; i++) {
        const struct replica_desc *d = range_desc_on_node(b, a->replicas[i].node_id);

        if (d == NULL || d->type != REPLICA_VOTER || a->replicas[i].type != REPLICA_VOTER)
            out[count++] = a->replicas[i].node_id;
    }
    return count;
}

bool stores_step_to_merge(struct cluster_node *n, slice key, void (*begins)(struct cluster_node *n))
{
    uint64_t              add[REPLICAS_MAX], remove[REPLICAS_MAX];
    struct replica_change change = {.add = add, .remove = remove};
    struct range_info     left, right;
    struct cluster_node  *other;
    status                st;

    if (n->store == NULL || !store_range_of(n->store, key, &left) || left.desc->end.size == 0)
        return false;
    other = stores_leaseholder(n->c, left.desc->end);
    if (other == NULL || !store_range_of(other->store, left.desc->end, &right))
        return false;
    change.add_count = voters_apart(right.desc, left.desc, add);
    change.remove_count = voters_apart(left.desc, right.desc, remove);
    if (change.add_count + change.remove_count > 0) {
        st_clear(store_change_replicas(n->store, left.desc->id, &change));
        return false;
    }
    if (other != n) {
        st_clear(store_transfer_lease(n->store, left.desc->id, other->id));
        return false;
    }
    if (begins != NULL)
        begins(n);
    st = store_merge(n->store, left.desc->id, right.desc->id);
    if (st_ok(st))
        return true;
    st_clear(st);
    return false;
}

/* ---- requests ---- */

static status find(struct cluster_node *n, slice key, struct range_lease *lease)
{
    uint64_t         leader, deadline_us = env_deadline(n->env, SOON_US);
    enum range_place place = replicator_find(store_replicator(n->store), key, lease, &leader);

    while (place == RANGE_SOON && env_mono_us(n->env) < deadline_us) {
        TRY_RETURN(env_sleep_us(n->env, 200));
        place = replicator_find(store_replicator(n->store), key, lease, &leader);
    }
    if (place == RANGE_HERE)
        return STATUS_OK;
    return status_new(ST_SERIALIZATION, "the lease is not here");
}

status stores_put(struct cluster_node *n, slice key, slice value, uint64_t txn_id)
{
    struct range_lease  lease;
    struct engine_batch b;
    hlc_ts              ts;
    status              st;

    TRY_RETURN(find(n, key, &lease));
    engine_batch_init(&b, env_heap(n->env));
    st = hlc_now(n->clock, &ts);
    if (st_ok(st))
        st = engine_batch_put(&b, key, ts, value);
    if (st_ok(st))
        st = replicator_propose(store_replicator(n->store), &lease, txn_id, &b);
    engine_batch_deinit(&b);
    return st;
}

status stores_get(struct cluster_node *n, slice key, struct buf *value)
{
    struct range_lease  lease;
    struct engine_value v;

    TRY_RETURN(find(n, key, &lease));
    TRY_RETURN(engine_get(n->engine, NULL, key, HLC_TS_MAX, &v));
    buf_reset(value);
    buf_append_slice(value, v.value);
    if (!replicator_holds(store_replicator(n->store), &lease))
        return status_new(ST_SERIALIZATION, "the lease has moved");
    return v.found && !v.tombstone ? STATUS_OK : STATUS_NO_DATA;
}

/* ---- content ---- */

static uint64_t hash_span(struct cluster_node *n, struct engine_snapshot *s,
                          enum engine_iter_mode mode, slice start, slice end, uint64_t hash)
{
    struct engine_iter_options o = {
        .snapshot = s, .mode = mode, .start = start, .end = end, .ts = HLC_TS_MAX};
    struct engine_iter *it;

    assert_st_ok(engine_iter_open(n->engine, &o, &it));
    for (assert_st_ok(engine_iter_first(it)); it->valid; assert_st_ok(engine_iter_next(it))) {
        hash = hash_bytes(it->key.data, it->key.size, hash);
        hash = hash_bytes(it->value.data, it->value.size, hash ^ it->ts ^ (uint64_t)it->tombstone);
    }
    engine_iter_close(it);
    return hash;
}

uint64_t stores_hash(struct cluster_node *n, uint64_t range_id, uint64_t *applied)
{
    struct range_info       info;
    struct engine_snapshot *s;
    struct range_desc      *d;
    struct buf              start, end;
    uint64_t                hash = 1;

    *applied = 0;
    if (!store_range(n->store, range_id, &info))
        return 0;
    s = engine_snapshot_take(n->engine);
    *applied = engine_applied(n->engine, range_id);
    d = range_desc_copy(env_heap(n->env), info.desc);
    buf_init(&start, env_heap(n->env));
    buf_init(&end, env_heap(n->env));
    RANGE_FOR_EACH_SPAN (span, d) {
        buf_reset(&start);
        buf_reset(&end);
        key_append_local(&start, span.start);
        key_append_local_end(&end, span.end);
        hash = hash_span(n, s, ENGINE_ITER_META, buf_slice(&start), buf_slice(&end), hash);
        hash = hash_span(n, s, ENGINE_ITER_VERSIONS, span.start, span.end, hash);
    }
    engine_snapshot_release(n->engine, s);
    buf_deinit(&start);
    buf_deinit(&end);
    heap_free(d);
    return hash;
}

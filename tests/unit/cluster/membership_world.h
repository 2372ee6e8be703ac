/* tests/unit/cluster/membership_world.h: stores that become nodes, with all of a node that is below
 * ranges, in the simulator. */
#ifndef LINERA_TESTS_UNIT_CLUSTER_MEMBERSHIP_WORLD_H
#define LINERA_TESTS_UNIT_CLUSTER_MEMBERSHIP_WORLD_H

#include "base/codec.h"
#include "cluster/bootstrap.h"
#include "cluster/membership.h"
#include "cluster/version.h"
#include "env/sim/sim.h"
#include "storage/store_format.h"
#include "tests/unit/env/sim_fixture.h"

enum { NODES_MAX = 6, PORT = 7432, BOUND_AHEAD_US = 10 * 1000 };

struct world;

struct node {
    struct world    *w;
    struct sim_node *machine;
    const char      *join;
    unsigned         expect;
    uint16_t         port;
    struct bootstrap bootstrap;
    uint32_t         program_version; /* 0: the newest */
    const char      *without_nodes;

    /* Of the current incarnation. */
    struct engine  *engine;
    struct hlc     *clock;
    struct rpc     *rpc;
    struct cluster *cluster; /* NULL: it is no node yet */

    uint64_t         id; /* of the last incarnation that had one */
    uint8_t          cluster_id[16];
    unsigned         expelled, changes;
    hlc_ts           bound, bound_asked; /* of the clock: durable, and being written */
    unsigned         starts;
    enum status_code refused;      /* by cluster_open() */
    bool             was_given_up; /* the reason of its last refusal */
};

struct world {
    struct sim *s;
    size_t      count;
    struct node nodes[NODES_MAX];
    uint64_t    last_id;    /* the counter that the cluster agrees on */
    uint64_t    bootstraps; /* cluster_open() calls that made node 1 */
    bool        allocations_fail;
};

static const char *const names[NODES_MAX] = {"n1", "n2", "n3", "n4", "n5", "n6"};

static inline uint64_t wall(void *ctx)
{
    return env_wall_us(ctx);
}

static inline uint64_t mono(void *ctx)
{
    return env_mono_us(ctx);
}

static inline status allocate(void *ctx, uint64_t *node_id)
{
    struct node *n = ctx;
    struct env  *env = sim_node_env(n->machine);

    TRY_RETURN(env_sleep_us(env, env_rand_below(env, 20000)));
    if (n->w->allocations_fail && env_rand_below(env, 2) == 0)
        return status_new(ST_TIMED_OUT, "no quorum");
    *node_id = ++n->w->last_id;
    return STATUS_OK;
}

static inline void on_expelled(void *ctx, status reason)
{
    ((struct node *)ctx)->was_given_up = rpc_was_declared_lost(reason);
    ((struct node *)ctx)->expelled++;
}

static inline void on_change(void *ctx, uint64_t node_id, const char *setting)
{
    (void)node_id;
    (void)setting;
    ((struct node *)ctx)->changes++;
}

static inline void load(void *ctx, struct cluster_load *out)
{
    *out = (struct cluster_load){.capacity = 1000, .used = ((struct node *)ctx)->port};
}

/* ---- the clock's bound, which the store remembers ---- */

static inline status persist_bound(void *ctx, hlc_ts bound)
{
    struct node        *n = ctx;
    struct engine_batch b;
    char                value[8];
    status              st;

    if (bound <= n->bound)
        return STATUS_OK;
    /* Several may be in here: none writes less than another one that has begun. */
    bound = n->bound_asked = MAX(n->bound_asked, bound);
    put_u64le(value, bound);
    engine_batch_init(&b, env_heap(sim_node_env(n->machine)));
    st = engine_batch_put_meta(&b, SLICE_LIT("clock-bound"), slice_make(value, sizeof value));
    if (st_ok(st))
        st = engine_commit(n->engine, &b, true);
    engine_batch_deinit(&b);
    if (st_ok(st))
        n->bound = MAX(n->bound, bound);
    return st;
}

static inline hlc_ts read_bound(struct node *n)
{
    struct engine_value v;

    assert_st_ok(engine_get_meta(n->engine, NULL, SLICE_LIT("clock-bound"), &v));
    return v.found ? get_u64le(v.value.data) : 0;
}

static inline void start_clock(struct env *env, struct node *n)
{
    struct hlc_options o = {.wall_us = wall,
                            .mono_us = mono,
                            .source_ctx = env,
                            .persist = persist_bound,
                            .persist_ctx = n,
                            .bound = n->bound,
                            .bound_ahead_us = BOUND_AHEAD_US};

    assert_st_ok(hlc_new(env_heap(env), &o, &n->clock));
    while (hlc_ready_in_us(n->clock) > 0)
        st_clear(env_sleep_us(env, hlc_ready_in_us(n->clock)));
}

/* ---- lifecycle of a node ---- */

static inline void note_node(struct node *n)
{
    uint64_t id = cluster_self(n->cluster);

    if (n->id == 0 && id == 1)
        n->w->bootstraps++;
    assert_true(n->id == 0 || n->id == id); /* its id has not changed */
    n->id = id;
    memcpy(n->cluster_id, cluster_id(n->cluster), sizeof n->cluster_id);
    cluster_on_change(n->cluster, on_change, n);
    cluster_accept_joins(n->cluster, allocate, n);
}

static inline status keep_waiting(void *ctx)
{
    (void)ctx;
    return STATUS_OK;
}

static inline void node_main(struct env *env, void *arg)
{
    struct node           *n = arg;
    struct engine_options  engine = {.path = "store", .log_segment_size = 256 << 10};
    struct rpc_options     rpc = {.host = sim_node_name(n->machine), .port = n->port};
    struct cluster_options o = {.join = n->join,
                                .expect = n->expect,
                                .host = sim_node_name(n->machine),
                                .sql_address = "sql",
                                .locality = "region=x",
                                .version = "0.1.0",
                                .program_version = n->program_version,
                                .without_nodes = n->without_nodes,
                                .load = load,
                                .expelled = on_expelled,
                                .bootstrap = &n->bootstrap,
                                .waiting = keep_waiting,
                                .ctx = n};
    struct cluster        *c;
    status                 st;

    n->cluster = NULL;
    st = engine_open(env, &engine, &n->engine);
    assert_st_ok(st);
    if (n->program_version != 0 && n->program_version < engine_pinned_version(n->engine)) {
        n->refused = ST_CONFIG_ERROR; /* as that release does */
        return;
    }
    o.clock_bound = n->bound = n->bound_asked = read_bound(n);
    start_clock(env, n);
    rpc.clock = n->clock;
    assert_st_ok(rpc_start(env, &rpc, &n->rpc));
    o.rpc = n->rpc;
    o.engine = n->engine;
    st = cluster_open(env, &o, &c);
    n->refused = status_code(st);
    n->was_given_up = rpc_was_declared_lost(st);
    n->starts++;
    if (st_ok(st)) {
        n->cluster = c;
        note_node(n);
    }
    st_clear(st);
}

static inline struct node *add(struct world *w, const char *join, unsigned expect)
{
    struct node *n = &w->nodes[w->count];

    *n = (struct node){.w = w, .join = join, .expect = expect, .port = PORT};
    n->machine = sim_add_node(w->s, names[w->count++], node_main, n);
    return n;
}

static inline void world_init(struct world *w, uint64_t seed, const struct sim_options *o)
{
    *w = (struct world){.s = sim_new(seed, o), .last_id = 1};
}

static inline void stop_node(struct env *env, void *arg)
{
    struct node *n = arg;

    (void)env;
    cluster_close(n->cluster);
    n->cluster = NULL;
    rpc_stop(n->rpc);
    hlc_free(n->clock);
    engine_close(n->engine);
}

static inline void world_free(struct world *w)
{
    for (size_t i = 0; i < w->count; i++) {
        struct node *n = &w->nodes[i];

        if (n->cluster == NULL || !sim_node_is_up(n->machine))
            continue;
        sim_do(w->s, n->machine, stop_node, n);
        assert_int_equal(env_fiber_count(sim_node_env(n->machine)), 0);
    }
    sim_free(w->s);
}

static inline void crash(struct node *n, enum sim_crash how)
{
    n->cluster = NULL;
    sim_crash(n->machine, how);
}

static inline void restart(struct node *n)
{
    crash(n, SIM_KILL);
    sim_restart(n->machine);
}

/* ---- what must hold ---- */

/* Whether `a` knows the current address and incarnation of `b`. */
static inline bool knows(const struct node *a, const struct node *b)
{
    struct cluster_node there, own;

    return cluster_node(a->cluster, b->id, &there) && cluster_node(b->cluster, b->id, &own) &&
           there.port == b->port && there.incarnation == own.incarnation &&
           strcmp(there.host, sim_node_name(b->machine)) == 0 && there.load.capacity == 1000 &&
           there.load.used == b->port && there.silence_us < 10 * (uint64_t)SECOND_US;
}

static inline bool is_one_cluster(void *arg)
{
    const struct world *w = arg;

    for (size_t i = 0; i < w->count; i++) {
        if (w->nodes[i].cluster == NULL)
            return false;
    }
    for (size_t i = 0; i < w->count; i++) {
        for (size_t k = 0; k < w->count; k++) {
            if (!knows(&w->nodes[i], &w->nodes[k]))
                return false;
        }
    }
    return true;
}

static inline void check_ids(const struct world *w)
{
    assert_int_equal(w->bootstraps, 1);
    for (size_t i = 0; i < w->count; i++) {
        assert_memory_equal(w->nodes[i].cluster_id, w->nodes[0].cluster_id, 16);
        for (size_t k = 0; k < i; k++)
            assert_int_not_equal(w->nodes[i].id, w->nodes[k].id);
    }
}

static inline void await_one_cluster(struct world *w, uint64_t us)
{
    if (sim_run_until(w->s, is_one_cluster, w, us) != SIM_DONE) {
        for (size_t i = 0; i < w->count; i++)
            print_error("%s: node %llu, %s\n", names[i], (unsigned long long)w->nodes[i].id,
                        w->nodes[i].cluster != NULL ? "up" : "no node");
        fail_msg("seed %llu: no whole cluster", (unsigned long long)sim_seed(w->s));
    }
    check_ids(w);
}

/* Whether the cluster has refused the node, at its last start or later. */
static inline bool is_out(const struct node *n)
{
    return n->refused == ST_OBJECT_IN_USE || n->expelled > 0;
}

#endif

/* tests/unit/rpc/rpc_world.h: nodes that talk to each other in the simulator. Requests and messages
 * are texts (an Rpc__Error's message); what a node does with a request is its first word. */
#ifndef LINERA_TESTS_UNIT_RPC_RPC_WORLD_H
#define LINERA_TESTS_UNIT_RPC_RPC_WORLD_H

#include "env/sim/sim.h"
#include "hlc/hlc.h"
#include "rpc/rpc.h"
#include "rpc/rpc.pb-c.h"
#include "rpc/rpc_internal.h"
#include "tests/unit/env/sim_fixture.h"

enum { WORLD_NODES_MAX = 100, WORLD_PORT = 7432, WORLD_COUNTED_MAX = 20000 };

struct world;

struct world_node {
    struct world      *w;
    struct sim_node   *machine;
    char               name[24];
    uint64_t           id, incarnation;
    hlc_ts             recovered; /* what its store remembers of the clock */
    unsigned           refusals;  /* by rpc_on_refused(), over all incarnations */
    uint8_t            cluster;
    struct rpc_options options;
    struct rpc        *rpc; /* NULL while the node is down */
    struct hlc        *clock;

    /* What came, over all incarnations: the last number from each node, and how many. */
    uint64_t received[WORLD_NODES_MAX + 1], received_last[WORLD_NODES_MAX + 1];
    bool     out_of_order;
    unsigned running, cancelled, served;
    uint64_t message_delay_us;
    /* What rpc_on_state() said of each node. */
    unsigned ups[WORLD_NODES_MAX + 1], downs[WORLD_NODES_MAX + 1];
    uint64_t incarnation_seen[WORLD_NODES_MAX + 1];
};

struct world {
    struct sim       *s;
    size_t            count;
    struct world_node nodes[WORLD_NODES_MAX + 1]; /* from 1, by id */
    uint8_t           counted[WORLD_COUNTED_MAX]; /* how often "count N" was served */
};

static uint64_t world_wall(void *ctx)
{
    return env_wall_us(ctx);
}

static uint64_t world_mono(void *ctx)
{
    return env_mono_us(ctx);
}

static void world_on_message(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *m)
{
    struct world_node *n = ctx;
    uint64_t           number = strtoull(((const Rpc__Error *)m)->message, NULL, 10);
    struct env        *env = sim_node_env(n->machine);

    n->out_of_order |= number <= n->received_last[from->node_id];
    n->received_last[from->node_id] = number;
    n->received[from->node_id]++;
    if (n->message_delay_us > 0)
        st_clear(env_sleep_us(env, n->message_delay_us));
}

static status world_fail(void)
{
    status st = status_new(ST_UNIQUE_VIOLATION, "the key exists");

    st = status_detail(st, "a detail");
    st = status_hint(st, "a hint");
    st = status_context(st, "a context");
    st = status_object_names(st, "s", "t", "c", "ty", "co");
    return status_at(status_routine(st, "a_routine"), 42);
}

/* "echo TEXT", "fail", "sleep US", "big SIZE", "count N". */
static status world_on_call(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *m,
                            struct arena *arena, ProtobufCMessage **answer)
{
    struct world_node *n = ctx;
    const char        *text = ((const Rpc__Error *)m)->message, *rest = strchr(text, ' ');
    Rpc__Error        *a = ARENA_NEW(arena, Rpc__Error);
    status             st = STATUS_OK;

    (void)from;
    rpc__error__init(a);
    rest = rest != NULL ? rest + 1 : "";
    a->message = arena_strdup(arena, rest);
    n->running++;
    if (strncmp(text, "fail", 4) == 0)
        st = world_fail();
    else if (strncmp(text, "count", 5) == 0)
        n->w->counted[strtoull(rest, NULL, 10)]++;
    else if (strncmp(text, "sleep", 5) == 0)
        st = env_sleep_us(sim_node_env(n->machine), strtoull(rest, NULL, 10));
    else if (strncmp(text, "big", 3) == 0) {
        size_t size = strtoull(rest, NULL, 10);

        a->message = arena_alloc(arena, size + 1);
        memset(a->message, 'x', size);
        a->message[size] = '\0';
    }
    n->running--;
    n->served++;
    n->cancelled += status_code(st) == ST_CANCELLED;
    *answer = &a->base;
    return st;
}

static void world_on_state(void *ctx, const struct rpc_peer *peer, bool connected)
{
    struct world_node *n = ctx;

    if (connected)
        n->ups[peer->node_id]++;
    else
        n->downs[peer->node_id]++;
    n->incarnation_seen[peer->node_id] = peer->incarnation;
}

static void world_on_refused(void *ctx, status reason)
{
    assert_int_equal(status_code(reason), ST_OBJECT_IN_USE);
    ((struct world_node *)ctx)->refusals++;
}

static void world_node_main(struct env *env, void *arg)
{
    struct world_node *n = arg;
    struct hlc_options clock = {.wall_us = world_wall, .mono_us = world_mono, .source_ctx = env};
    uint8_t            cluster[16] = {n->cluster, 1};

    assert_st_ok(hlc_new(env_heap(env), &clock, &n->clock));
    n->options.clock = n->clock;
    n->options.host = sim_node_name(n->machine);
    n->options.port = WORLD_PORT;
    assert_st_ok(rpc_start(env, &n->options, &n->rpc));
    rpc_on_message(n->rpc, RPC_RAFT, &rpc__error__descriptor, world_on_message, n);
    rpc_on_call(n->rpc, RPC_KV, &rpc__error__descriptor, world_on_call, n);
    rpc_on_call(n->rpc, RPC_JOIN, &rpc__error__descriptor, world_on_call, n);
    rpc_on_state(n->rpc, world_on_state, n);
    rpc_on_refused(n->rpc, world_on_refused, n);
    if (n->id == 0)
        return;
    n->rpc->recovered = n->recovered; /* like a release that sends no incarnations */
    rpc_set_identity(n->rpc, cluster, n->id, ++n->incarnation);
    for (size_t i = 1; i <= n->w->count; i++)
        rpc_set_address(n->rpc, i, sim_node_name(n->w->nodes[i].machine), WORLD_PORT);
}

static inline void world_add(struct world *w, uint64_t id, uint8_t cluster)
{
    struct world_node *n = &w->nodes[++w->count];

    n->w = w;
    n->id = id;
    n->cluster = cluster;
    snprintf(n->name, sizeof n->name, "n%zu", w->count);
    n->machine = sim_add_node(w->s, n->name, world_node_main, n);
}

static inline void world_open(struct world *w, size_t count, uint64_t seed,
                              const struct sim_options *options)
{
    *w = (struct world){.s = sim_new(seed, options)};
    for (size_t i = 1; i <= count; i++)
        world_add(w, i, 1);
    sim_run_us(w->s, 1000);
}

static inline void world_crash(struct world_node *n, enum sim_crash how)
{
    n->rpc = NULL;
    n->running = 0;
    sim_crash(n->machine, how);
}

static void world_stop_rpc(struct env *env, void *arg)
{
    struct world_node *n = arg;
    struct rpc        *r = n->rpc;

    (void)env;
    n->rpc = NULL;
    rpc_stop(r);
    hlc_free(n->clock);
}

/* Ends every node in the orderly way. */
static inline void world_close(struct world *w)
{
    for (size_t i = 1; i <= w->count; i++) {
        if (w->nodes[i].rpc != NULL)
            sim_do(w->s, w->nodes[i].machine, world_stop_rpc, &w->nodes[i]);
        if (sim_node_is_up(w->nodes[i].machine))
            assert_int_equal(env_fiber_count(sim_node_env(w->nodes[i].machine)), 0);
    }
    sim_free(w->s);
}

/* ---- calls ---- */

struct world_call {
    struct world_node *from;
    uint64_t           to;
    const char        *host; /* not NULL: to this address */
    enum rpc_method    method;
    const char        *text;
    uint64_t           timeout_us;
    struct rpc_watch   watch; /* should_abandon NULL: none */
    struct fiber      *fiber;
    bool               done;
    enum status_code   code;
    status             st; /* of the caller's heap */
    size_t             answer_size;
    char               answer[64], message[300];
};

static void world_call_main(struct env *env, void *arg)
{
    struct world_call          *c = arg;
    SCOPED(arena) struct arena *arena = arena_new(env_heap(env), NULL);
    uint64_t          deadline_us = c->timeout_us != 0 ? env_deadline(env, c->timeout_us) : 0;
    enum rpc_method   method = c->method != 0 ? c->method : RPC_KV;
    ProtobufCMessage *answer = NULL;
    Rpc__Error        request;

    c->fiber = fiber_self(env);
    rpc__error__init(&request);
    request.message = (char *)(uintptr_t)c->text;
    if (c->host != NULL)
        c->st = rpc_call_address(c->from->rpc, c->host, WORLD_PORT, method, &request.base,
                                 deadline_us, arena, &rpc__error__descriptor, &answer);
    else
        c->st = rpc_call_watched(c->from->rpc, c->to, method, &request.base, deadline_us,
                                 c->watch.should_abandon != NULL ? &c->watch : NULL, arena,
                                 &rpc__error__descriptor, &answer);
    c->code = status_code(c->st);
    snprintf(c->message, sizeof c->message, "%s", status_message(c->st));
    if (answer != NULL) {
        c->answer_size = strlen(((Rpc__Error *)answer)->message);
        snprintf(c->answer, sizeof c->answer, "%s", ((Rpc__Error *)answer)->message);
    }
    c->fiber = NULL;
    c->done = true;
}

/* Begin a call; *c must live until it is done, its status is the caller's. */
static inline void world_call_start(struct world_call *c)
{
    assert_st_ok(env_spawn(sim_node_env(c->from->machine), "call", world_call_main, c, NULL));
}

static inline bool world_call_done(void *arg)
{
    return ((struct world_call *)arg)->done;
}

static inline enum status_code world_call(struct world *w, size_t from, uint64_t to,
                                          const char *text)
{
    struct world_call c = {.from = &w->nodes[from], .to = to, .text = text};

    world_call_start(&c);
    assert_int_equal(sim_run_until(w->s, world_call_done, &c, 100 * (uint64_t)SECOND_US), SIM_DONE);
    if (c.code != ST_SUCCESS && getenv("RPC_VERBOSE") != NULL)
        print_message("%s\n", c.message);
    st_clear(c.st);
    return c.code;
}

#endif

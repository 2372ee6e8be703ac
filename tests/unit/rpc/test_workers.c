/* Connections between workers (lib/rpc/worker.h). Nodes 1 and 2 have a worker each, and node 3 has
 * none. */
#include "env/sim/sim_worker.h"
#include "env/worker.h"
#include "rpc/worker.h"
#include "tests/unit/rpc/rpc_world.h"

enum { MS = 1000, CALLERS = 10 };

struct side {
    struct world_node *node;
    struct env        *env;
    struct rpc_worker *rpc;
    unsigned           served, slow; /* the number of a call that is served late */
    /* Of the last use. */
    uint64_t           to;
    unsigned           answered;
    bool               reaches;
};

struct pair {
    struct world w;
    struct side  sides[3];
};

static status serve(void *ctx, UNUSED const struct rpc_peer *from, UNUSED const ProtobufCMessage *m,
                    UNUSED struct arena *arena, UNUSED ProtobufCMessage **answer)
{
    struct side *s = ctx;

    assert_ptr_equal(running_worker, s->env);
    s->served++;
    return s->served == s->slow ? env_sleep_us(s->env, 100 * MS) : STATUS_OK;
}

static void open_main(UNUSED struct env *env, void *arg)
{
    struct side *s = arg;

    s->rpc = rpc_worker_open(s->node->rpc,
                             (struct rpc_worker_service){RPC_KV, &rpc__error__descriptor,
                                                         &rpc__error__descriptor, serve, s});
}

static void start_worker(struct env *env, void *arg)
{
    struct side *s = arg;

    assert_st_ok(worker_start(env, &s->env));
    env_call(s->env, open_main, s);
}

static void close_main(UNUSED struct env *env, void *arg)
{
    rpc_worker_close(((struct side *)arg)->rpc);
}

static void stop_worker(UNUSED struct env *env, void *arg)
{
    struct side *s = arg;

    env_call(s->env, close_main, s);
    worker_stop(s->env);
}

struct job {
    struct side *side;
    env_fn      *fn;
};

static void job_main(UNUSED struct env *env, void *arg)
{
    const struct job *j = arg;

    env_call(j->side->env, j->fn, j->side);
}

/* Run `fn` on the worker of node 1. */
static const struct side *at_worker(struct pair *p, env_fn *fn, uint64_t to)
{
    p->sides[1].to = to;
    sim_do(p->w.s, p->w.nodes[1].machine, job_main, &(struct job){&p->sides[1], fn});
    return &p->sides[1];
}

static void want(struct env *env, void *arg)
{
    struct side *s = arg;

    for (int i = 0; i < 100; i++) {
        s->reaches = rpc_worker_reaches(s->rpc, s->to);
        assert_st_ok(env_sleep_us(env, MS));
    }
}

static void call_once(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct side                *s = arg;
    Rpc__Error                  request;
    status                      st;

    rpc__error__init(&request);
    st = rpc_worker_call(s->rpc, s->to, &request.base, env_deadline(env, 50 * MS), a, NULL);

    s->answered += st_ok(st);
    st_clear(st);
}

static void call(struct env *env, void *arg)
{
    struct fiber *callers[CALLERS];

    ((struct side *)arg)->answered = 0;
    for (size_t i = 0; i < CALLERS; i++)
        assert_st_ok(env_spawn(env, "caller", call_once, arg, &callers[i]));
    for (size_t i = 0; i < CALLERS; i++)
        fiber_join(callers[i]);
}

static void upkeep(UNUSED struct env *env, void *arg)
{
    rpc_worker_upkeep(((struct side *)arg)->rpc);
}

static void pair_open(struct pair *p)
{
    *p = (struct pair){0};
    world_open(&p->w, 3, 1, NULL);
    for (size_t i = 1; i <= 2; i++) {
        p->sides[i].node = &p->w.nodes[i];
        sim_do(p->w.s, p->w.nodes[i].machine, start_worker, &p->sides[i]);
        assert_int_equal(world_call(&p->w, 1, i + 1, "echo"), ST_SUCCESS);
    }
    assert_int_equal(at_worker(p, call, 2)->answered, 0);
    assert_true(at_worker(p, want, 2)->reaches);
}

static void pair_close(struct pair *p)
{
    for (size_t i = 1; i <= 2; i++)
        sim_do(p->w.s, p->w.nodes[i].machine, stop_worker, &p->sides[i]);
    world_close(&p->w);
}

static const struct rpc_metrics *kv_metrics(const struct pair *p)
{
    return &p->w.nodes[1].rpc->by_class[RPC_CLASS_KV];
}

static void calls_share_writes(UNUSED void **state)
{
    static struct pair p;
    uint64_t           writes;

    pair_open(&p);
    writes = metric_get(&kv_metrics(&p)->writes);
    assert_int_equal(at_worker(&p, call, 2)->answered, CALLERS);
    assert_in_range(metric_get(&kv_metrics(&p)->writes) - writes, 1, CALLERS / 2);
    assert_int_equal(p.sides[2].served, CALLERS);
    assert_int_equal(p.w.nodes[2].served, 1);
    assert_int_equal(metric_get(&kv_metrics(&p)->broken), 0);
    pair_close(&p);
}

static void node_without_workers(UNUSED void **state)
{
    static struct pair p;

    pair_open(&p);
    assert_false(at_worker(&p, want, 3)->reaches);
    assert_int_equal(at_worker(&p, call, 3)->answered, 0);
    assert_int_equal(p.w.nodes[3].rpc->inbound_count, 1);
    assert_int_equal(metric_get(&kv_metrics(&p)->broken), 0);
    pair_close(&p);
}

static void blocked_worker(UNUSED void **state)
{
    static struct pair p;

    pair_open(&p);
    sim_block_worker(p.w.nodes[2].machine, 1, 100 * MS);
    assert_int_equal(at_worker(&p, call, 2)->answered, 0);
    assert_false(at_worker(&p, want, 2)->reaches);
    sim_run_us(p.w.s, SECOND_US);
    assert_true(at_worker(&p, want, 2)->reaches);
    pair_close(&p);
}

static void slow_call(UNUSED void **state)
{
    static struct pair p;

    pair_open(&p);
    p.sides[2].slow = 1;
    assert_int_equal(at_worker(&p, call, 2)->answered, CALLERS - 1);
    assert_int_equal(at_worker(&p, call, 2)->answered, CALLERS);
    pair_close(&p);
}

static void idle_connection(UNUSED void **state)
{
    static struct pair p;

    pair_open(&p);
    sim_run_us(p.w.s, 8 * (uint64_t)SECOND_US);
    (void)at_worker(&p, upkeep, 0);
    assert_int_equal(at_worker(&p, call, 2)->answered, CALLERS);
    sim_run_us(p.w.s, 11 * (uint64_t)SECOND_US);
    (void)at_worker(&p, upkeep, 0);
    assert_int_equal(at_worker(&p, call, 2)->answered, 0);
    pair_close(&p);
}

static void expel_the_other(UNUSED struct env *env, void *arg)
{
    struct world_node *n = arg;

    rpc_expel(n->rpc, 3 - n->id);
}

static void no_fault(UNUSED void *ctx, UNUSED uint64_t node_id, UNUSED struct rpc_fault *out)
{
}

static void set_faults(UNUSED struct env *env, void *arg)
{
    rpc_set_faults(((struct world_node *)arg)->rpc, no_fault, NULL);
}

static void require_tls(UNUSED struct env *env, void *arg)
{
    rpc_secure(((struct world_node *)arg)->rpc, NULL, RPC_PLAIN_NOWHERE);
}

static void store_thread_decides(UNUSED void **state)
{
    static env_fn *const changes[] = {expel_the_other, set_faults, require_tls};
    static struct pair   p;

    for (size_t i = 0; i < 2 * ARRAY_LEN(changes); i++) {
        struct world_node *n = &p.w.nodes[1 + i % 2];

        pair_open(&p);
        sim_do(p.w.s, n->machine, changes[i / 2], n);
        sim_run_us(p.w.s, MS);
        assert_int_equal(at_worker(&p, call, 2)->answered, 0);
        sim_run_us(p.w.s, SECOND_US);
        assert_false(at_worker(&p, want, 2)->reaches);
        pair_close(&p);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a worker serves the calls of a worker, which share writes", calls_share_writes),
        T("a node without workers declines, and keeps its own connection", node_without_workers),
        T("a call to a blocked worker times out, and the connection returns later", blocked_worker),
        T("one slow call does not close the connection", slow_call),
        T("a connection is closed when it is not used", idle_connection),
        T("expulsion, injected faults and the rule for TLS apply to workers", store_thread_decides),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

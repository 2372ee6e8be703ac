#include "env/env_internal.h"
#include "env/groups.h"
#include "env/request.h"
#include "env/sim/sim.h"
#include "tests/common/test.h"

/* Simulated slices all cost the same, so a group's share is its number of slices. */
struct load {
    uint32_t              group, weight;
    enum request_priority priority;
    int                  *budget; /* slices left for all loads */
    int                   slices, running, running_max, done, refused;
    struct env_cond      *lock; /* if set, transactions wait for it instead of running */
};

static void spin(struct env *env, void *arg)
{
    for (struct load *l = arg; *l->budget > 0; --*l->budget, l->slices++)
        env_yield(env);
}

static void transact(struct env *env, void *arg)
{
    struct load *l = arg;
    status       st = env_admit(env, 0);

    if (!st_ok(st)) {
        assert_int_equal(status_code(st), ST_INSUFFICIENT_RESOURCES);
        st_clear(st);
        l->refused++;
        return;
    }
    l->running++;
    l->running_max = MAX(l->running_max, l->running);
    if (l->lock != NULL)
        assert_st_ok(env_wait(env, l->lock, 0));
    for (int i = 0; i < l->slices; i++)
        env_yield(env);
    l->running--;
    l->done++;
}

static void start(struct env *env, struct load *l, env_fn *fn, int count)
{
    struct request_context request = {
        .group = l->group, .weight = l->weight, .priority = l->priority};

    fiber_set_priority(fiber_self(env), ENV_PRIORITY_SQL);
    while (count-- > 0)
        assert_st_ok(env_spawn_request(env, "load", fn, l, request, NULL));
}

static void finish(struct env *env)
{
    while (env_fiber_count(env) > 1)
        assert_st_ok(env_sleep_us(env, 1000));
}

static void shares_body(struct env *env, UNUSED void *arg)
{
    int         budget = 1900000; /* far more than the initial credits */
    struct load many = {1, 1, .budget = &budget}, few = {2, 3, .budget = &budget};
    struct load job = {.priority = REQUEST_LOW, .budget = &budget};

    start(env, &many, spin, 20);
    start(env, &few, spin, 2);
    start(env, &job, spin, 5);
    finish(env);
    assert_in_range(many.slices, 390000, 410000);
    assert_in_range(few.slices, 1180000, 1220000);
    assert_in_range(job.slices, 285000, 315000);
}

static void queue_body(struct env *env, UNUSED void *arg)
{
    struct load busy = {1, 1, .slices = 3}, other = {2, 1, .slices = 3};

    start(env, &busy, transact, 8 + GROUP_QUEUE_MAX + 5);
    start(env, &other, transact, 8);
    finish(env);
    assert_int_equal(busy.running_max, 8);
    assert_int_equal(busy.done, 8 + GROUP_QUEUE_MAX);
    assert_int_equal(busy.refused, 5);
    assert_int_equal(other.running_max, 8);
}

static void waiters_body(struct env *env, UNUSED void *arg)
{
    struct env_cond lock;
    struct load     l = {1, 1, .lock = &lock};

    env_cond_init(&lock);
    start(env, &l, transact, 50);
    assert_st_ok(env_sleep_us(env, 1000 * 1000));
    assert_int_equal(l.running, 50);
    env_broadcast(env, &lock);
    finish(env);
}

static void aging_body(struct env *env, UNUSED void *arg)
{
    struct load l = {1, 1, .slices = 100 * 1000 + 10};

    start(env, &l, transact, 9);
    finish(env);
    assert_int_equal(l.running_max, 9);
}

/* Stands for the store thread, and uses the worker's spare time. */
static void answer_calls(struct env *env, void *arg)
{
    for (struct load *l = arg; env_fiber_count(env) > 2; env_yield(env))
        if (--*l->budget % 20 == 0)
            env_signal(env, l->lock);
}

static void write_rows(struct env *env, void *arg)
{
    for (struct load *l = arg; *l->budget > 0; l->done++) {
        assert_st_ok(env_admit(env, 0));
        (void)groups_begin_call(fiber_self(env));
        assert_st_ok(env_wait(env, l->lock, 0));
        groups_end_call(fiber_self(env));
        env_dismiss(env);
    }
}

static void writers_body(struct env *env, UNUSED void *arg)
{
    struct env_cond store;
    int             budget = 200 * 1000;
    struct load     many = {1, 1, .budget = &budget, .lock = &store};
    struct load     few = {2, 3, .budget = &budget, .lock = &store};
    struct load     job = {.priority = REQUEST_LOW, .budget = &budget, .lock = &store};

    env_cond_init(&store);
    env->groups.slot_limit = 8;
    start(env, &many, write_rows, 100);
    start(env, &few, write_rows, 10);
    start(env, &job, answer_calls, 1);
    finish(env);
    assert_in_range(100 * few.done / many.done, 270, 330);
}

static bool has_ended(void *node)
{
    return env_fiber_count(sim_node_env(node)) == 0;
}

static void simulate(env_fn *body)
{
    struct sim *sim = sim_new(1, &(struct sim_options){.ordered = true});

    assert_int_equal(
        sim_run_until(sim, has_ended, sim_add_node(sim, "node", body, NULL), 60 * 1000 * 1000),
        SIM_DONE);
    sim_free(sim);
}

#define SIMULATED(name)                                                                            \
    static void name(UNUSED void **state)                                                          \
    {                                                                                              \
        simulate(name##_body);                                                                     \
    }
SIMULATED(shares)
SIMULATED(queue)
SIMULATED(waiters)
SIMULATED(aging)
SIMULATED(writers)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("groups share a thread by weight, however many fibers they have", shares),
        T("a group's queue is bounded, drains, and delays no other group", queue),
        T("a transaction that waits holds no slot", waiters),
        T("a long transaction gives up its slot", aging),
        T("writers share the slots by weight, also next to a busy third group", writers),
    };

    return cmocka_run_group_tests_name("env groups", tests, NULL, NULL);
}

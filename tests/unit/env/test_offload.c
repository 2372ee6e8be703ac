#include <signal.h>
#include <time.h>
#include <unistd.h>

#include "env/env.h"
#include "env/job_pace.h"
#include "tests/unit/env/fixture.h"

static void pause_ms(unsigned ms)
{
    struct timespec t = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};

    nanosleep(&t, NULL);
}

/* ---- offload ---- */

struct square {
    uint64_t in, out;
    unsigned pause_ms;
};

static void square_job(void *arg)
{
    struct square *s = arg;

    if (s->pause_ms > 0)
        pause_ms(s->pause_ms);
    s->out = s->in * s->in;
}

struct offloading {
    enum env_pool pool;
    struct square squares[50];
    int           wrong;
};

static void offload_many(struct env *env, void *arg)
{
    struct offloading *o = arg;

    for (uint64_t i = 0; i < 50; i++) {
        o->squares[i].in = i;
        env_offload(env, o->pool, square_job, &o->squares[i]);
        o->wrong += o->squares[i].out != i * i;
    }
}

static void offload_body(struct env *env, void *arg)
{
    enum { FIBERS = 40 };
    struct offloading *o = heap_must_alloc(env_heap(env), FIBERS, sizeof *o);
    struct fiber      *f[FIBERS];

    (void)arg;
    for (int i = 0; i < FIBERS; i++) {
        o[i].pool = (enum env_pool)(i % ENV_POOL_COUNT);
        assert_st_ok(env_spawn(env, "offloader", offload_many, &o[i], &f[i]));
    }
    for (int i = 0; i < FIBERS; i++) {
        fiber_join(f[i]);
        assert_int_equal(o[i].wrong, 0);
    }
    heap_free(o);
}

/* Each pool queues only two jobs, so most submitters first wait for a free slot. */
static void offload_runs_jobs(void **state)
{
    (void)state;
    run_on_worker(&(struct env_options){.offload_max = 2}, offload_body, NULL);
}

static void slow_offload(struct env *env, void *arg)
{
    env_offload(env, ENV_POOL_IO, square_job, arg);
}

static void separate_pools_body(struct env *env, void *arg)
{
    struct square slow[8], quick = {.in = 3};
    struct fiber *f[8];
    uint64_t      before_us;

    (void)arg;
    for (int i = 0; i < 8; i++) {
        slow[i] = (struct square){.in = 2, .pause_ms = 100};
        assert_st_ok(env_spawn(env, "slow", slow_offload, &slow[i], &f[i]));
    }
    env_yield(env);
    before_us = env_mono_us(env);
    env_offload(env, ENV_POOL_LOG_SYNC, square_job, &quick);
    assert_true(env_mono_us(env) - before_us < 90000);
    for (int i = 0; i < 8; i++)
        fiber_join(f[i]);
    assert_true(env_mono_us(env) - before_us > 200000);
}

static void pools_do_not_wait_for_each_other(void **state)
{
    (void)state;
    run_on_worker(&(struct env_options){.io_threads = 2}, separate_pools_body, NULL);
}

static void cancel_offload_body(struct env *env, void *arg)
{
    struct square s = {.in = 5, .pause_ms = 20};
    struct fiber *f;

    (void)arg;
    assert_st_ok(env_spawn(env, "slow", slow_offload, &s, &f));
    env_yield(env);
    fiber_cancel(f);
    fiber_join(f);
    assert_int_equal(s.out, 25);
}

static void offload_outlives_cancel(void **state)
{
    (void)state;
    run_on_worker(NULL, cancel_offload_body, NULL);
}

/* ---- signals ---- */

static void note_run(struct env *env, void *arg)
{
    (void)env;
    ++*(int *)arg;
}

static void signal_body(struct env *env, void *arg)
{
    int runs = 0;

    (void)arg;
    assert_st_ok(env_on_signal(env, SIGUSR1, note_run, &runs));
    assert_st_ok(env_on_signal(env, SIGUSR1, note_run, &runs));
    kill(getpid(), SIGUSR1);
    for (int i = 0; i < 1000 && runs == 0; i++)
        assert_st_ok(env_sleep_us(env, 1000));
    assert_int_equal(runs, 1);
}

static void signals_run_fibers(void **state)
{
    (void)state;
    run_on_worker(NULL, signal_body, NULL);
}

/* With a tenth of a core, a millisecond of work costs twenty. */
static void jobs_share_pace(void **state)
{
    _Atomic uint64_t paid_us = 0;

    (void)state;
    assert_int_equal(job_pace_charge(&paid_us, 5000, 1000, 100000), 25000);
    assert_int_equal(job_pace_charge(&paid_us, 6000, 1000, 100000), 45000);
    assert_int_equal(job_pace_charge(&paid_us, 900000, 1000, 100000), 920000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("every job runs once and its result is seen, also when the thread pools are full",
          offload_runs_jobs),
        T("a full thread pool does not delay another", pools_do_not_wait_for_each_other),
        T("a cancelled fiber still waits for its job", offload_outlives_cancel),
        T("long jobs share half of a small quota, and save up nothing", jobs_share_pace),
        T("a signal runs its handler in a fiber", signals_run_fibers),
    };

    return cmocka_run_group_tests_name("env offload", tests, NULL, NULL);
}

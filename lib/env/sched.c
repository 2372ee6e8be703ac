/* Ready queues, timers and waiting: the parts of the scheduler that both backends share. */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "base/hmap.h"
#include "env/env_internal.h"
#include "env/error_counts.h"
#include "env/forced_yields.h"
#include "env/spans.h"

enum { IO_STREAK_MAX = 64 }; /* then one SQL fiber runs, to avoid starvation */

void env_init(struct env *env, const struct env_ops *ops, struct heap *heap, const char *name,
              uint64_t seed, struct stack_pool *stacks)
{
    *env = (struct env){.ops = ops, .heap = heap, .stacks = stacks};
    env->name = heap_strdup(heap, name);
    env->thread = pthread_self();
    env->yields_always = yields_always();
    prng_init(&env->rng, seed);
    env->trace_last = hash_u64(seed);
    list_init(&env->fibers);
    groups_init(env);
    for (int p = 0; p < ENV_PRIORITY_COUNT; p++)
        list_init(&env->ready[p]);
}

void env_deinit(struct env *env)
{
    fibers_drop_all(env);
    error_counts_free(env);
    stack_unmap(&env->big_stack);
}

struct heap *env_heap(const struct env *env)
{
    return env->heap;
}

struct log *env_log(const struct env *env)
{
    return env->log;
}

void env_set_log(struct env *env, struct log *log)
{
    env->log = log;
}

uint64_t env_wall_us(struct env *env)
{
    const struct env *store_thread = env->store_thread != NULL ? env->store_thread : env;

    return env->ops->wall_us(env) +
           (uint64_t)atomic_load_explicit(&store_thread->wall_error_us, memory_order_relaxed);
}

void env_set_wall_error(struct env *env, int64_t us)
{
    env->wall_error_us = us;
}

uint64_t env_mono_us(struct env *env)
{
    return env->ops->mono_us(env);
}

void env_random(struct env *env, void *buf, size_t size)
{
    env->ops->random(env, buf, size);
}

uint64_t env_rand64(struct env *env)
{
    return prng_next(&env->rng);
}

uint64_t env_rand_below(struct env *env, uint64_t bound)
{
    ASSERT(bound > 0);
    return prng_below(&env->rng, bound);
}

void env_stop(struct env *env)
{
    env->stopping = true;
}

status env_on_signal(struct env *env, int signum, env_fn *fn, void *arg)
{
    int error = env->ops->on_signal(env, signum, fn, arg);

    return error == 0 ? STATUS_OK : errno_status(error, "could not listen for signal %d", signum);
}

void env_offload(struct env *env, enum env_pool pool, env_job_fn *fn, void *arg)
{
    if (pool == ENV_INLINE)
        fn(arg);
    else
        env->ops->offload(env, pool, fn, arg);
}

/* ---- ready queues ---- */

void sched_ready(struct fiber *f)
{
    env_check_thread(f->env);
    f->state = FIBER_READY;
    if (UNLIKELY((f->request.weight | f->env->groups.heaviest) != 0) &&
        f->priority == ENV_PRIORITY_SQL)
        groups_push(f);
    else
        list_push_back(&f->env->ready[f->priority], &f->link);
    f->env->ready_count[f->priority]++;
    if (UNLIKELY(f->env->idle_until_us != NULL))
        *f->env->idle_until_us = 0;
}

static struct fiber *take(struct env *env, enum env_priority priority, struct list *link)
{
    list_remove(link);
    env->ready_count[priority]--;
    return CONTAINER_OF(link, struct fiber, link);
}

/* The thread's own queue has the fibers from before fair scheduling began. */
static struct fiber *take_sql(struct env *env)
{
    struct fiber *f;

    if (LIKELY(!list_empty(&env->ready[ENV_PRIORITY_SQL])))
        return take(env, ENV_PRIORITY_SQL, env->ready[ENV_PRIORITY_SQL].next);
    f = take(env, ENV_PRIORITY_SQL, &groups_first(env)->link);
    groups_note_taken(f);
    groups_begin_slice(f);
    return f;
}

struct fiber *sched_take(struct env *env)
{
    bool io = env->ready_count[ENV_PRIORITY_IO] > 0, sql = env->ready_count[ENV_PRIORITY_SQL] > 0;

    if (io && (!sql || env->io_streak < IO_STREAK_MAX)) {
        env->io_streak++;
        return take(env, ENV_PRIORITY_IO, env->ready[ENV_PRIORITY_IO].next);
    }
    env->io_streak = 0;
    return sql ? take_sql(env) : NULL;
}

struct fiber *sched_take_at(struct env *env, enum env_priority priority, size_t position)
{
    struct list *link = env->ready[priority].next;

    ASSERT(position < env->ready_count[priority]);
    if (priority == ENV_PRIORITY_SQL && env->groups.heaviest != 0)
        return take_sql(env);
    while (position-- > 0)
        link = link->next;
    return take(env, priority, link);
}

void fiber_set_priority(struct fiber *f, enum env_priority priority)
{
    if (f->state == FIBER_READY) {
        take(f->env, f->priority, &f->link);
        if (f->group != NULL)
            groups_note_taken(f);
        f->group = NULL;
        f->priority = priority;
        sched_ready(f);
    }
    f->priority = priority;
}

bool env_idle(const struct env *env)
{
    return sched_ready_count(env) == 0;
}

void env_yield(struct env *env)
{
    ASSERT(env->running != NULL);
    sched_ready(env->running);
    fiber_suspend(env);
}

/* Reads the clock on every call. Counting iterations instead would let expensive iterations that
 * follow cheap ones run for too long. */
bool env_yield_due(struct env *env)
{
    enum { SLICE_US = 3000 };
    uint64_t now_us;

    if (env->running == NULL || env->no_yield > 0)
        return false;
    if (PLANTED(env->yields_always)) {
        for (size_t i = 0; i < DISTURBERS; i++)
            if (env->disturb[i] != NULL)
                env->disturb[i](env, env->disturb_arg[i]);
        return true;
    }
    if (UNLIKELY(env->groups.running != NULL) &&
        env_mono_us(env) - env->groups.began_us >= FAIR_SLICE_US)
        return true;
    now_us = env->ops->coarse_us(env);
    if (env->slice_start_us == 0)
        env->slice_start_us = now_us;
    return now_us - env->slice_start_us >= SLICE_US;
}

/* ---- timers: a binary heap ---- */

static bool timer_before(struct timer a, struct timer b)
{
    if (a.deadline_us != b.deadline_us)
        return a.deadline_us < b.deadline_us;
    return a.fiber->wait_serial < b.fiber->wait_serial;
}

static void timer_place(struct env *env, struct timer t, size_t position)
{
    env->timers[position] = t;
    t.fiber->timer_position = (ptrdiff_t)position;
}

static void timer_sift_up(struct env *env, struct timer t, size_t position)
{
    while (position > 0 && timer_before(t, env->timers[(position - 1) / 2])) {
        timer_place(env, env->timers[(position - 1) / 2], position);
        position = (position - 1) / 2;
    }
    timer_place(env, t, position);
}

static void timer_sift_down(struct env *env, struct timer t, size_t position)
{
    for (size_t child; (child = 2 * position + 1) < env->timer_count; position = child) {
        if (child + 1 < env->timer_count &&
            timer_before(env->timers[child + 1], env->timers[child]))
            child++;
        if (!timer_before(env->timers[child], t))
            break;
        timer_place(env, env->timers[child], position);
    }
    timer_place(env, t, position);
}

void timer_add(struct fiber *f)
{
    struct env *env = f->env;

    HEAP_GROW(env->heap, env->timers, env->timer_count, env->timer_capacity);
    timer_sift_up(env, (struct timer){f->deadline_us, f}, env->timer_count++);
}

void timer_remove(struct fiber *f)
{
    struct env  *env = f->env;
    size_t       position = (size_t)f->timer_position;
    struct timer last;

    if (f->timer_position == TIMER_NONE)
        return;
    ASSERT(env->timers[position].fiber == f);
    last = env->timers[--env->timer_count];
    f->timer_position = TIMER_NONE;
    if (last.fiber == f)
        return;
    timer_sift_down(env, last, position);
    timer_sift_up(env, last, (size_t)last.fiber->timer_position);
}

uint64_t timer_next_us(const struct env *env)
{
    return env->timer_count > 0 ? env->timers[0].deadline_us : 0;
}

void timers_fire(struct env *env, uint64_t now_us)
{
    while (env->timer_count > 0 && env->timers[0].deadline_us <= now_us)
        fiber_wake(env->timers[0].fiber, WAKE_TIMED_OUT);
}

/* ---- waiting ---- */

enum wake fiber_wait(struct env *env, struct list *waiters, uint64_t deadline_us, bool cancellable)
{
    struct fiber *f = env->running;

    env_check_thread(env);
    ASSERT(f != NULL);
    ASSERT(env->no_yield == 0); /* asserted even if the wait would end immediately */
    if (cancellable && f->cancelled && !f->uncancellable)
        return WAKE_CANCELLED;
    if (deadline_us != 0 && deadline_us <= env_mono_us(env))
        return WAKE_TIMED_OUT;
    f->state = FIBER_WAITING;
    f->wait_cancellable = cancellable;
    f->wait_serial = ++env->wait_serial;
    f->deadline_us = deadline_us;
    if (waiters != NULL)
        list_push_back(waiters, &f->link);
    if (deadline_us != 0)
        timer_add(f);
    fiber_suspend(env);
    return f->wake;
}

void fiber_wake(struct fiber *f, enum wake why)
{
    ASSERT(f->state == FIBER_WAITING);
    list_remove(&f->link);
    timer_remove(f);
    f->wake = why;
    sched_ready(f);
}

status wake_status(enum wake why)
{
    switch (why) {
    case WAKE_TIMED_OUT:
        return status_new(ST_TIMED_OUT, "the time ran out");
    case WAKE_CANCELLED:
        return status_new(ST_CANCELLED, "the wait was cancelled");
    case WAKE_SIGNALLED:
        break;
    }
    return STATUS_OK;
}

status env_sleep_us(struct env *env, uint64_t us)
{
    enum { PAUSE_MIN_US = 1000 };
    struct span_timer t;
    enum wake         why;
    bool is_pause = us >= PAUSE_MIN_US && env->running != NULL && env->running->spans.wait == 0 &&
                    !env->running->spans.is_inherited;

    span_begin(is_pause ? env : NULL, &t, SPAN_PAUSE);
    why = fiber_wait(env, NULL, env_mono_us(env) + MAX(us, (uint64_t)1), true);
    return span_end_with(env, &t, why == WAKE_CANCELLED ? wake_status(why) : STATUS_OK);
}

/* Thread pools.
 *
 * All data passes between threads under a mutex, which also orders memory:
 * - The submitter unlocks pool->mutex and the pool's thread locks it. So the job sees everything
 *   that the fiber wrote before env_offload().
 * - The pool's thread unlocks r->mutex and the worker locks it. So the fiber sees everything that
 *   the job wrote.
 *
 * real_wake_up() only wakes the worker. Wake-ups may coalesce, so the worker takes all finished
 * jobs each time. */
#include <signal.h>

#include "base/assert.h"
#include "env/cpu.h"
#include "env/real/real_internal.h"

/* ---- the threads' side ---- */

static struct offload_job *pool_next_job(struct offload_pool *pool)
{
    struct list *link;

    pthread_mutex_lock(&pool->mutex);
    while (list_empty(&pool->queue) && !pool->stopping) {
        pool->idle_count++;
        pthread_cond_wait(&pool->work, &pool->mutex);
        pool->idle_count--;
    }
    link = pool->stopping ? NULL : list_pop_front(&pool->queue);
    pthread_mutex_unlock(&pool->mutex);
    return link != NULL ? CONTAINER_OF(link, struct offload_job, link) : NULL;
}

static void finish_job(struct real_env *r, struct offload_job *job)
{
    bool first;

    pthread_mutex_lock(&r->mutex);
    first = list_empty(&r->done);
    list_push_back(&r->done, &job->link);
    pthread_mutex_unlock(&r->mutex);
    /* The job may be freed from here on. */
    if (first)
        real_wake_up(&r->base);
}

static _Thread_local const struct fiber *offloading;

const struct fiber *real_offloading_fiber(void)
{
    return offloading;
}

bool real_pool_is_stopping(struct real_env *r, enum env_pool pool)
{
    bool is_stopping;

    pthread_mutex_lock(&r->pools[pool].mutex);
    is_stopping = r->pools[pool].stopping;
    pthread_mutex_unlock(&r->pools[pool].mutex);
    return is_stopping;
}

static void *pool_main(void *arg)
{
    struct offload_pool *pool = arg;
    struct offload_job  *job;

    while ((job = pool_next_job(pool)) != NULL) {
        offloading = job->fiber;
        job->fn(job->arg);
        offloading = NULL;
        finish_job(pool->env, job);
    }
    return NULL;
}

/* ---- the worker's side ---- */

/* Threads inherit a mask that leaves signals to the worker, except for the signals of their own
 * faults. If those were blocked, a fault would kill the process without a report. */
int real_start_thread(pthread_t *out, void *(*fn)(void *arg), void *arg)
{
    static const int faults[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL};
    sigset_t         all, before;
    int              rc;

    sigfillset(&all);
    for (size_t i = 0; i < ARRAY_LEN(faults); i++)
        sigdelset(&all, faults[i]);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    rc = pthread_create(out, NULL, fn, arg);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return -rc;
}

static int pool_start_thread(struct offload_pool *pool)
{
    int error = real_start_thread(&pool->threads[pool->thread_count], pool_main, pool);

    if (error == 0)
        pool->thread_count++;
    return error;
}

static void pool_submit(struct offload_pool *pool, struct offload_job *job)
{
    bool need_thread;

    pthread_mutex_lock(&pool->mutex);
    list_push_back(&pool->queue, &job->link);
    need_thread = pool->idle_count == 0 && pool->thread_count < pool->thread_max;
    pthread_mutex_unlock(&pool->mutex);
    pthread_cond_signal(&pool->work);
    if (need_thread)
        (void)pool_start_thread(pool); /* on failure, the job waits for the existing threads */
}

/* The wait for a queue slot is not cancellable either, because the caller relies on the job
 * running. */
static void pool_await_slot(struct env *env, struct offload_pool *pool)
{
    if (env_sem_try_acquire(&pool->slots, 1))
        return;
    env->running->wanted = 1;
    (void)fiber_wait(env, &pool->slots.waiters, 0, false);
}

/* These pools wait for other machines. Most processes never use them, so they start without
 * threads. Their jobs may take long, so each job gets its own thread, up to the pool's maximum. */
static bool waits_for_others(const struct offload_pool *pool)
{
    return pool >= &pool->env->pools[POOL_CONFINED];
}

/* A node may have many workers, and each uses few pools. So their threads start on demand, and one
 * thread serves as the fallback for all pools. */
static bool starts_late(const struct offload_pool *pool)
{
    return waits_for_others(pool) ||
           (pool->env->base.store_thread != NULL && pool != &pool->env->pools[POOL_LOOKUP]);
}

static struct offload_pool *pool_choose(struct real_env *r, enum env_pool pool_id)
{
    struct offload_pool *pool = &r->pools[pool_id];

    if (starts_late(pool) && pool->thread_count <= pool->job_count &&
        pool->thread_count < pool->thread_max)
        (void)pool_start_thread(pool);
    return pool->thread_count > 0 ? pool : &r->pools[POOL_LOOKUP];
}

void real_offload(struct env *env, enum env_pool pool_id, env_job_fn *fn, void *arg)
{
    struct offload_pool *pool = pool_choose(real_env(env), pool_id);
    struct offload_job   job = {.fn = fn, .arg = arg, .fiber = env->running};

    ASSERT(env->running != NULL);
    ASSERT(env->no_yield == 0);
    pool->job_count++;
    pool_await_slot(env, pool);
    pool_submit(pool, &job);
    (void)fiber_wait(env, NULL, 0, false);
    pool->job_count--;
    env_sem_release(env, &pool->slots, 1);
}

void real_take_done(struct real_env *r)
{
    struct list  done;
    struct list *link;

    list_init(&done);
    pthread_mutex_lock(&r->mutex);
    while ((link = list_pop_front(&r->done)) != NULL)
        list_push_back(&done, link);
    pthread_mutex_unlock(&r->mutex);
    while ((link = list_pop_front(&done)) != NULL)
        fiber_wake(CONTAINER_OF(link, struct offload_job, link)->fiber, WAKE_SIGNALLED);
}

/* ---- lifecycle ---- */

/* A pool's first thread starts with the worker, because the pool could not work at all if thread
 * creation failed later. Further threads start on demand. */
static int pool_init(struct real_env *r, struct offload_pool *pool, unsigned threads,
                     unsigned jobs_max)
{
    pool->env = r;
    pthread_mutex_init(&pool->mutex, NULL);
    pthread_cond_init(&pool->work, NULL);
    list_init(&pool->queue);
    env_sem_init(&pool->slots, jobs_max);
    pool->thread_max = threads;
    pool->threads = heap_must_alloc(r->base.heap, threads, sizeof *pool->threads);
    return starts_late(pool) ? 0 : pool_start_thread(pool);
}

enum {
    SQL_THREADS = 2, /* each holds one statement's parse trees, which limits memory use */
    CONFINED_THREADS = 4,
};

int real_offload_init(struct real_env *r, const struct env_options *o)
{
    const struct pool_sizes sizes = env_choose_pools();
    const unsigned          threads[POOL_ALL_COUNT] = {
                 [ENV_POOL_LOG_SYNC] = 1,
                 [ENV_POOL_IO] = o->io_threads != 0 ? o->io_threads : sizes.io,
                 [ENV_POOL_WRITE] = sizes.write,
                 [ENV_POOL_CPU] = o->cpu_threads != 0 ? o->cpu_threads : sizes.cpu,
                 [ENV_POOL_SQL] = SQL_THREADS,
                 [POOL_LOOKUP] = 1,
                 [POOL_CONFINED] = CONFINED_THREADS,
                 [POOL_HTTP] = HTTP_THREADS,
                 [POOL_LDAP] = LDAP_THREADS};
    int error = 0;

    pthread_mutex_init(&r->mutex, NULL);
    list_init(&r->done);
    for (int i = ENV_POOL_LOG_SYNC; i < POOL_ALL_COUNT; i++) {
        int rc = pool_init(r, &r->pools[i], threads[i], o->offload_max);

        error = error != 0 ? error : rc;
    }
    return error;
}

static void pool_deinit(struct offload_pool *pool)
{
    pthread_mutex_lock(&pool->mutex);
    pool->stopping = true;
    pthread_mutex_unlock(&pool->mutex);
    pthread_cond_broadcast(&pool->work);
    for (unsigned i = 0; i < pool->thread_count; i++)
        pthread_join(pool->threads[i], NULL);
    pthread_cond_destroy(&pool->work);
    pthread_mutex_destroy(&pool->mutex);
    heap_free(pool->threads);
}

void real_offload_deinit(struct real_env *r)
{
    for (int i = ENV_POOL_LOG_SYNC; i < POOL_ALL_COUNT; i++)
        pool_deinit(&r->pools[i]);
    pthread_mutex_destroy(&r->mutex);
}

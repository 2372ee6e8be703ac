/* lib/env/env.h: the interface to the operating system: fibers, clocks, randomness, thread pools
 * and messages between workers. Files are in env/file.h, sockets in env/net.h, the simulator in
 * env/sim/sim.h.
 *
 * A `struct env` is one *worker*: an OS thread with its own libuv event loop, or the equivalent in
 * a simulated node. Code on a worker runs in stackful fibers with cooperative scheduling, so a
 * blocking call blocks only the fiber. Unless stated otherwise, call every function on the worker's
 * own thread. Functions that wait must be called from a fiber.
 *
 * There are two *backends*, real and simulated, and higher layers cannot tell them apart. This
 * allows deterministic simulation of whole clusters, as in FoundationDB. */
#ifndef LINERA_ENV_ENV_H
#define LINERA_ENV_ENV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/heap.h"
#include "base/list.h"
#include "base/slice.h"
#include "base/status.h"

struct env;
struct fiber;
struct log;

/* The body of a fiber. */
typedef void env_fn(struct env *env, void *arg);
/* A job for an offload thread. It may access only `arg`. The only worker functions that it may call
 * are the file functions, with ENV_INLINE. */
typedef void env_job_fn(void *arg);

/* ---- a real worker ---- */

/* Zero selects the default. */
struct env_options {
    const char *name;        /* of the worker, for messages; copied; default "worker" */
    size_t      stack_size;  /* usable bytes of a fiber's stack; default 2 MiB */
    uint32_t    offload_max; /* jobs queued per pool before env_offload() waits; default 256 */
    uint32_t    io_threads;  /* threads of ENV_POOL_IO; default: env_choose_pools() */
    uint32_t    cpu_threads; /* threads of ENV_POOL_CPU; likewise */
};

/* Create a worker on the calling thread, which must then call env_run(). `options` may be NULL.
 * Also raises the process's limit on open files to the hard limit. On success the caller owns
 * *out. */
status env_new(const struct env_options *options, struct env **out) MUST_CHECK;

/* Free the worker, its heap and the stacks of remaining fibers. Those fibers are not unwound and
 * never run again. Waits for running offload jobs. Accepts NULL. */
void env_free(struct env *env);

/* Run fibers until env_stop(). Call it on the thread that called env_new(), outside any fiber;
 * fibers may have been spawned before. May be called again after it returned. */
void env_run(struct env *env);

/* Make env_run() return when the running fiber yields. Other fibers keep their state. */
void env_stop(struct env *env);

/* Run `fn` in a new fiber whenever the process receives `signum`. A simulated worker never receives
 * signals. Registering the same signal again replaces the handler. */
status env_on_signal(struct env *env, int signum, env_fn *fn, void *arg) MUST_CHECK;

/* ---- heap, logger, clocks and randomness ---- */

/* The worker's heap, which is freed with the worker. Only this worker's thread allocates from
 * it. */
struct heap *env_heap(const struct env *env);

/* The node's logger, NULL until set. Borrowed. */
struct log *env_log(const struct env *env);
void        env_set_log(struct env *env, struct log *log);

/* Microseconds since 1970-01-01 UTC; may jump either way. */
uint64_t               env_wall_us(struct env *env);
/* Fault injection: offset the wall clock by `us` from now on. */
void                   env_set_wall_error(struct env *env, int64_t us);
/* Microseconds on a monotonic clock that keeps running during suspend (CLOCK_BOOTTIME). Every call
 * reads the clock, so the value is accurate even during a long time slice. All deadlines are times
 * on this clock; 0 means no deadline. */
uint64_t               env_mono_us(struct env *env);
/* The deadline `timeout_us` from now. */
static inline uint64_t env_deadline(struct env *env, uint64_t timeout_us)
{
    return env_mono_us(env) + timeout_us;
}

/* Cryptographically secure bytes for keys, salts and tokens. A simulation derives them from its
 * seed. */
void     env_random(struct env *env, void *buf, size_t size);
/* A fast random number, not for secrets. */
uint64_t env_rand64(struct env *env);
/* A fast random number below `bound`, which is not 0. */
uint64_t env_rand_below(struct env *env, uint64_t bound);

/* ---- fibers ---- */

/* Fibers of ENV_PRIORITY_IO (raft, RPC, log, timers) run before those of ENV_PRIORITY_SQL. */
enum env_priority { ENV_PRIORITY_IO, ENV_PRIORITY_SQL, ENV_PRIORITY_COUNT };

/* Start `fn(env, arg)` in a new fiber, which runs after the caller yields. `name` is borrowed for
 * the fiber's lifetime. The fiber inherits the caller's priority (IO outside fibers). If `out` is
 * not NULL, the caller must call fiber_join() exactly once; otherwise the fiber is detached.
 * OUT_OF_MEMORY: no stack could be allocated. */
status env_spawn(struct env *env, const char *name, env_fn *fn, void *arg, struct fiber **out)
    MUST_CHECK;

/* Wait until the fiber has ended, and free it. Not interrupted by fiber_cancel(). */
void MAY_YIELD fiber_join(struct fiber *f);

/* Cancel a fiber of the same worker. Its current cancellable wait (env_wait, env_sleep_us,
 * conn_read, env_accept, env_connect ...) returns CANCELLED, and so does every later one until the
 * fiber calls env_cancel_clear(). Running code is not interrupted. File I/O, offloads and
 * conn_write run to completion. */
void fiber_cancel(struct fiber *f);

/* Whether the running fiber was cancelled. Long loops check this between batches. */
bool env_cancelled(const struct env *env);
/* Clear the running fiber's cancellation, e.g. at the end of the cancelled statement. */
void env_cancel_clear(struct env *env);
/* With false, the running fiber's waits ignore cancellation until this is set to true again. Meant
 * for cleanup code. Returns the previous value. */
bool env_set_cancellable(struct env *env, bool cancellable);

/* The running fiber; NULL outside fibers. */
struct fiber *fiber_self(const struct env *env);
const char   *fiber_name(const struct fiber *f);
void          fiber_set_priority(struct fiber *f, enum env_priority priority);
/* Set a callback that describes the fiber's current activity by appending to *out. The text is
 * logged if the fiber runs too long without yielding. With NULL only its name is logged. */
struct buf;
typedef void env_describe_fn(void *ctx, struct buf *out);
void         fiber_set_describe(struct fiber *f, env_describe_fn *describe, void *ctx);
/* Set the running fiber's *task*: what it is doing for a client, such as the SQL text. Crash
 * reports include it (env/crash.h). The text is borrowed until the next call; empty means no task.
 * Returns the previous task. */
slice        env_set_task(struct env *env, slice task);

/* Let other fibers run. Long loops call this once per batch. */
void MAY_YIELD   env_yield(struct env *env);
/* Whether the running fiber has run for a few milliseconds and should call env_yield(). For loops
 * whose iterations vary in cost. Returns false where yielding is not allowed. */
bool             env_yield_due(struct env *env);
/* Returns OK after at least `us` microseconds, or CANCELLED earlier. */
status MAY_YIELD env_sleep_us(struct env *env, uint64_t us) MUST_CHECK;

/* Whether no other fiber is ready to run. Does not poll the network, so an unread request may be
 * pending. */
bool   env_idle(const struct env *env);
/* Whether the process is about to run out of file descriptors. The caller should then close idle
 * connections, to leave descriptors for files. */
bool   env_short_of_descriptors(struct env *env);
/* The number of fibers, including the running one. */
size_t env_fiber_count(const struct env *env);

/* Between these calls, a yield of the running fiber fails an assertion. The calls nest. */
void env_no_yield_begin(struct env *env);
void env_no_yield_end(struct env *env);

/* Bytes left on the caller's stack. Code that recurses over SQL fails with SQLSTATE 54001 when less
 * than ENV_STACK_RESERVE is left. */
size_t env_stack_left(const struct env *env);
enum { ENV_STACK_RESERVE = 64 << 10 };

/* Reserve address space for the big stack now; may fail with OUT_OF_MEMORY. Otherwise
 * env_call_on_big_stack() reserves it on first use, and aborts on failure. */
status env_reserve_big_stack(struct env *env) MUST_CHECK;
/* Run fn(arg) on the worker's big stack (256 MiB of address space, with a guard page). For
 * libraries that do not limit their recursion. `fn` must not yield; this is asserted. */
void   env_call_on_big_stack(struct env *env, void (*fn)(void *arg), void *arg);

/* ---- condition variables ----
 *
 * A FIFO list of waiting fibers. All users are fibers of one worker, so no lock is needed: check
 * the predicate, wait, and check it again. */

struct env_cond {
    struct list waiters;
};

void env_cond_init(struct env_cond *c);
/* No fiber may be waiting. */
void env_cond_deinit(struct env_cond *c);

/* Wait for a signal. OK: signalled. TIMED_OUT: the deadline (env_mono_us() time, 0 for none) has
 * passed. CANCELLED: see fiber_cancel(). A fiber that was signalled gets OK even when it is
 * cancelled or its deadline passes before it runs, so no signal is lost. */
status MAY_YIELD env_wait(struct env *env, struct env_cond *c, uint64_t deadline_us) MUST_CHECK;
/* As env_wait without deadline, and not interrupted by fiber_cancel(). */
void MAY_YIELD   env_wait_uncancelled(struct env *env, struct env_cond *c);
/* Wake the longest waiter, or all waiters. They become ready; the caller keeps running. */
void             env_signal(struct env *env, struct env_cond *c);
void             env_broadcast(struct env *env, struct env_cond *c);

/* Mutual exclusion across yields, granted in order of arrival. */
struct env_mutex {
    struct env_cond cond;
    struct fiber   *owner;
};

void             env_mutex_init(struct env_mutex *m);
void             env_mutex_deinit(struct env_mutex *m);
/* OK: held. TIMED_OUT, CANCELLED: not held. */
status MAY_YIELD env_mutex_lock(struct env *env, struct env_mutex *m, uint64_t deadline_us)
    MUST_CHECK;
void env_mutex_unlock(struct env *env, struct env_mutex *m);

/* A counting semaphore. Permits are granted in order of arrival, so a large request is not
 * starved. */
struct env_sem {
    struct list waiters;
    uint64_t    count;
};

void             env_sem_init(struct env_sem *s, uint64_t count);
void             env_sem_deinit(struct env_sem *s);
/* Take `n` permits. OK: taken. TIMED_OUT, CANCELLED: none taken. */
status MAY_YIELD env_sem_acquire(struct env *env, struct env_sem *s, uint64_t n,
                                 uint64_t deadline_us) MUST_CHECK;
/* Take `n` permits if they are available and no fiber is waiting. Otherwise returns false. */
bool             env_sem_try_acquire(struct env_sem *s, uint64_t n);
void             env_sem_release(struct env *env, struct env_sem *s, uint64_t n);

/* ---- offload and messages between workers ---- */

/* The thread pool on which a blocking call runs. Each pool has its own queue and threads, so slow
 * work of one kind never delays another kind. */
enum env_pool {
    ENV_INLINE,        /* no pool: blocks the worker; for calls that need not wait for the disk */
    ENV_POOL_LOG_SYNC, /* one dedicated thread */
    ENV_POOL_IO,       /* reads of data files, and other foreground I/O */
    ENV_POOL_WRITE,    /* background I/O: SSTables, write-back, file removal */
    ENV_POOL_CPU,      /* compaction, compression, big sorts, password hashing */
    ENV_POOL_SQL,      /* foreground SQL work: parsing of large statements */
    ENV_POOL_COUNT
};

/* Run fn(arg) on a thread of the pool. The fiber waits for it to finish, even if cancelled, and
 * then sees everything that fn wrote. fn may create statuses. With ENV_INLINE, fn runs on the
 * caller's thread. A simulation runs it inline and then lets virtual time pass. */
void MAY_YIELD env_offload(struct env *env, enum env_pool pool, env_job_fn *fn, void *arg);

/* Like env_offload, on a stack as large as that of env_call_on_big_stack(). OUT_OF_MEMORY: the
 * stack could not be allocated, and fn did not run. */
status MAY_YIELD env_offload_deep(struct env *env, enum env_pool pool, env_job_fn *fn, void *arg)
    MUST_CHECK;

#endif

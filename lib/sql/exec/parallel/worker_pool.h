/* lib/sql/exec/parallel/worker_pool.h: the node's worker pool: lets one thread run query work on
 * another (docs/design/13-execution.md). It creates no threads. Its *members* are the existing
 * workers, which also serve sessions, and the store thread. A member's functions may be called only
 * on that member's thread.
 *
 * Invariants:
 * 1. The store thread only hands work out, and never accepts any. worker_pool_send() asserts this.
 * 2. Every work item returns to its sender exactly once, even from a member that has left.
 * 3. A member leaves only when it runs no work item, and all items that it has sent have returned.
 *    worker_pool_leave() waits for this.
 *
 * blocked_helpers in tests/sim/test_parallel.c tests work items that outlive their statement. No
 * assertion covers invariant 2. */
#ifndef LINERA_SQL_EXEC_PARALLEL_WORKER_POOL_H
#define LINERA_SQL_EXEC_PARALLEL_WORKER_POOL_H

#include "base/metrics.h"
#include "env/worker.h"

struct pool_member;
struct mem_account;
struct time_zones;
struct txn_system;

/* The per-thread resources that work can use on a member. All are borrowed. */
struct thread_resources {
    struct env         *env;
    struct txn_system  *txns;
    struct mem_account *account; /* the memory pool of its sessions */
    struct time_zones  *time_zones;
};

/* ---- lifecycle ---- */

/* Create the pool. Call it on the store thread, before the workers start. */
struct pool_member *worker_pool_start(const struct thread_resources *resources,
                                      unsigned                       worker_count);
/* Call it on a worker. */
struct pool_member *worker_pool_join(struct pool_member            *store_thread,
                                     const struct thread_resources *resources);
/* The store thread leaves last, which frees the pool. Accepts NULL. */
void MAY_YIELD      worker_pool_leave(struct pool_member *m);

const struct thread_resources *worker_pool_resources(const struct pool_member *m);
/* Long-running work polls this, and ends early. */
bool                           worker_pool_is_leaving(const struct pool_member *m);
/* Keep the member from leaving while a detached fiber runs. Both accept NULL. */
void                           worker_pool_retain(struct pool_member *m);
void                           worker_pool_release(struct pool_member *m);

/* The open gathers of the member's thread (gather.h). */
struct list *worker_pool_gathers(struct pool_member *m);

/* Metrics, summed over all members. */
struct worker_pool_counters {
    struct metric_counter pipelines, repeated_morsels;
};

struct worker_pool_counters *worker_pool_counters(const struct pool_member *m);
/* The bytes that all helpers of the node use. */
_Atomic size_t              *worker_pool_memory(const struct pool_member *m);

/* ---- work items: asynchronous work for an idle worker ---- */

struct work_item {
    /* Runs in a fiber of the helper. It is skipped if the helper cannot start a fiber, or has
     * left. */
    void (*MAY_YIELD run)(struct work_item *e, struct pool_member *helper);
    /* Runs on the sender's thread, outside any fiber, after all messages that `run` has sent
     * there. */
    void (*on_return)(struct work_item *e);
    /* The rest is private to the pool. */
    struct thread_message message;
    struct pool_member   *sender, *helper;
};

/* The number of workers other than `m`. Accepts NULL. */
unsigned worker_pool_other_count(const struct pool_member *m);
/* Returns the worker_number() of a worker other than `m` whose bit (number - 1) is not set in
 * `skipped`, or 0 if there is no such worker. Unless `may_be_busy` is set, the worker was idle when
 * it was checked. */
unsigned worker_pool_find(const struct pool_member *m, uint64_t skipped, bool may_be_busy);
/* The pool owns the work item until it returns. Does not yield. */
void     worker_pool_send(struct pool_member *m, unsigned worker, struct work_item *e);

/* ---- synchronous calls: work that should not occupy the store thread ---- */

typedef void MAY_YIELD worker_pool_fn(struct pool_member *worker, void *arg);

/* On the store thread: the number of workers that are idle and have no call. A hint. Accepts
 * NULL. */
unsigned       worker_pool_idle_count(const struct pool_member *store_thread);
/* On the store thread: run `fn` on the least busy worker, as env_call() does. False: no worker
 * accepts work, and `fn` has not run. Accepts NULL. */
bool MAY_YIELD worker_pool_call(struct pool_member *store_thread, worker_pool_fn *fn, void *arg)
    MUST_CHECK;

#endif

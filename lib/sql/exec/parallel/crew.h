/* lib/sql/exec/parallel/crew.h: the threads of a node, as far as they compute for each other
 * (docs/design/33-parallel-queries.md).
 *
 * Each worker and the home is a *member*. A member's functions belong to its own thread.
 *
 * Invariants:
 * 1. The home only gives work away. It never takes any.
 * 2. Each errand comes back once, also from a member that has left.
 * 3. A member leaves only when it runs no errand, and all its own have come back. */
#ifndef LINERA_SQL_EXEC_PARALLEL_CREW_H
#define LINERA_SQL_EXEC_PARALLEL_CREW_H

#include "base/metrics.h"
#include "env/worker.h"

struct crew_member;
struct mem_account;
struct time_zones;
struct txn_system;

/* What work finds on the thread of a member. All is borrowed. */
struct workplace {
    struct env         *env;
    struct txn_system  *txns;
    struct mem_account *account; /* the pool of its sessions */
    struct time_zones  *time_zones;
};

/* ---- life ---- */

/* At the home, before its workers start. */
struct crew_member *crew_start(const struct workplace *place, unsigned worker_count);
/* On a worker. */
struct crew_member *crew_join(struct crew_member *home, const struct workplace *place);
/* The home leaves last, and the crew ends with it. Accepts NULL. */
void MAY_YIELD      crew_leave(struct crew_member *m);

const struct workplace *crew_workplace(const struct crew_member *m);
/* Long work asks this, and ends early. */
bool                    crew_is_leaving(const struct crew_member *m);
/* Keep the member from leaving, for a fiber that nobody joins. Both accept NULL. */
void                    crew_hold(struct crew_member *m);
void                    crew_release(struct crew_member *m);

/* The open gathers of the member's thread (gather.h). */
struct list *crew_gathers(struct crew_member *m);

/* Of all members. */
struct crew_counters {
    struct metric_counter pipelines, repeated_morsels;
};

struct crew_counters *crew_counters(const struct crew_member *m);
/* The bytes that all helpers of the node hold. */
_Atomic size_t       *crew_memory(const struct crew_member *m);

/* ---- errands: work for an idle worker, for which the sender does not wait ---- */

struct errand {
    /* Runs in a fiber of the helper. It is left out if the helper has no room for one, or has left. */
    void (*MAY_YIELD run)(struct errand *e, struct crew_member *helper);
    /* Runs at the sender, outside fibers, behind all letters that `run` has sent there. */
    void (*on_return)(struct errand *e);
    /* The rest is the crew's. */
    struct letter       letter;
    struct crew_member *sender, *helper;
};

/* The workers other than `m`. Accepts NULL. */
unsigned crew_other_count(const struct crew_member *m);
/* A worker_number() other than that of `m`, whose bit (number - 1) is not in `skipped`; 0: there is
 * none. Unless `may_be_busy`, the worker was idle a moment ago. */
unsigned crew_find(const struct crew_member *m, uint64_t skipped, bool may_be_busy);
/* The errand is the crew's until it returns. Does not yield. */
void     crew_send(struct crew_member *m, unsigned worker, struct errand *e);

/* ---- calls: work of the home that should not keep its thread ---- */

typedef void MAY_YIELD crew_fn(struct crew_member *worker, void *arg);

/* At the home: run `fn` on the least busy worker, as env_call() does. False: no worker takes work, and
 * `fn` has not run. Accepts NULL. */
bool MAY_YIELD crew_call(struct crew_member *home, crew_fn *fn, void *arg) MUST_CHECK;

#endif

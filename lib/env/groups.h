/* lib/env/groups.h: weighted fair scheduling and admission control for resource groups
 * (docs/design/22-tenants.md).
 *
 * A fiber's request context names its group and the group's weight. Each thread divides the time of
 * its ENV_PRIORITY_SQL fibers among the groups that are ready, like Linux's CFS. It does so only
 * while it sees requests with a weight; otherwise these fibers run in order of arrival.
 *
 * A transaction *holds a slot* while it is admitted and ready to run. So one that waits for a client
 * or a lock holds none. It also loses its slot once it has run for 100 ms. Each group has a few
 * slots. While groups compete for a saturated store thread, a worker also limits their sum, and the
 * first 50 ms of a call to that thread count towards it.
 *
 * Invariant: if a group has queued fibers, one of its fibers will soon run. The end of that time
 * slice admits the next. tests/unit/env/test_groups.c checks that the queue drains. */
#ifndef LINERA_ENV_GROUPS_H
#define LINERA_ENV_GROUPS_H

#include "base/arena.h"
#include "env/env.h"

enum { GROUP_WEIGHT_MAX = 1000, GROUP_QUEUE_MAX = 1024 };

/* Put the running fiber's request into a group. Group 0 is the node's own, and always weighs as much
 * as the heaviest other. A weight of 0 does not turn fair scheduling on. */
void env_set_group(struct env *env, uint32_t group, uint32_t weight);
/* If fair scheduling is on, make the running fiber background work. All REQUEST_LOW fibers form one
 * group, with a quarter of the heaviest weight. */
void env_yield_to_groups(struct env *env);

/* Wait for a slot of the running fiber's group, in order of arrival. TIMED_OUT, CANCELLED.
 * INSUFFICIENT_RESOURCES: GROUP_QUEUE_MAX fibers are waiting already. */
status MAY_YIELD env_admit(struct env *env, uint64_t timeout_us) MUST_CHECK;
/* The running fiber's transaction has ended. */
void             env_dismiss(struct env *env);

/* One thread's figures, since it first saw the group. */
struct group_usage {
    uint32_t group;
    uint64_t run_us, queued_us, rejected;
    uint64_t queued; /* now */
};

struct group_usage *env_list_groups(const struct env *env, struct arena *a, size_t *count);
/* Discard the figures of a group, unless it has ready fibers. */
void                env_forget_group(struct env *env, uint32_t group);
/* On the store thread: how long transactions have waited in the queues of all threads. */
uint64_t            env_queued_us(const struct env *env);

#endif

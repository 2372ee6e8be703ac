/* lib/control/autoscale/plan.h: transactions on the stored autoscaling plan, and the facts about
 * the cluster that they need. Only on the store thread. */
#ifndef LINERA_CONTROL_AUTOSCALE_PLAN_H
#define LINERA_CONTROL_AUTOSCALE_PLAN_H

#include "control/autoscale/policy.h"
#include "control/autoscale/removal.h"
#include "control/plane.h"

/* Set the first two fields. The functions below fill in the rest, in `arena`. */
struct scaling {
    const struct control_plane *plane;
    struct arena               *arena;
    Autoscale__Plan            *plan;    /* has every region with a member or a step */
    struct removal_input        cluster; /* without rules, and without decommissioned nodes */
    const char                 *hold;    /* why no size may change now; or NULL */
    uint64_t                    now_us;  /* wall time */
    struct txn                 *txn;     /* during a scaling_fn */
};

/* Read the plan. If it is outdated or unavailable, or the cluster is on hold, its targets are the
 * current sizes. Waits for at most about a second. */
void MAY_YIELD scaling_read(struct scaling *s);

typedef status MAY_YIELD scaling_fn(struct scaling *s, void *arg);
/* Lock the plan, read it likewise, let `fn` change it, and commit unless `is_dry`. The states
 * of the nodes that steps remove are exact. `fn` runs again after a conflict. Returns the
 * errors of `fn` and of the transaction. */
status MAY_YIELD         scaling_update(struct scaling *s, bool is_dry, scaling_fn *fn, void *arg)
    MUST_CHECK;

/* The region's current number of members. */
uint32_t           scaling_size(const struct scaling *s, const char *region);
struct size_bounds scaling_bounds(const struct scaling *s, const char *region);
/* removal_floor() with this node's copy of the zone rules. */
uint32_t           scaling_floor(const struct scaling *s, const char *region);

bool     scaling_is_on(const struct cluster *c);
/* The time between measurements. */
uint64_t scaling_period_us(const struct cluster *c);
/* How long a measurement, or a runner's lease, stays valid. */
uint64_t scaling_lease_us(const struct cluster *c);

#endif

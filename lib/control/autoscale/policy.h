/* lib/control/autoscale/policy.h: computes a region's target size (docs/design/08-cluster.md).
 * These are pure functions, without I/O or a clock. */
#ifndef LINERA_CONTROL_AUTOSCALE_POLICY_H
#define LINERA_CONTROL_AUTOSCALE_POLICY_H

#include "base/arena.h"
#include "cluster/autoscale_settings.h"
#include "control/autoscale/autoscale.pb-c.h"

struct size_policy {
    struct size_bounds bounds;
    uint32_t           rule_nodes; /* the zone rules need so many of the current nodes */
    double             cpu, disk;  /* target usage; above 0, and at most 1 */
    double             queue;      /* 0: queueing is ignored */
    uint64_t           grow_after_us, shrink_after_us;
};

/* Update the size, target, reason and history of `r` from its measurements. `nodes` is its current
 * size, at least 1. The reason is in `a`. */
void size_policy_apply(const struct size_policy *p, struct arena *a, Autoscale__Region *r,
                       uint32_t nodes, uint64_t now_us);
/* Keep the region at `nodes`, and restart its timers. `reason` is copied to `a`. */
void size_policy_hold(struct arena *a, Autoscale__Region *r, uint32_t nodes, const char *reason);

#endif

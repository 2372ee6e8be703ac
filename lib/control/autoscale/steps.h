/* lib/control/autoscale/steps.h: starts and ends the steps towards the target sizes, and leases
 * their commands to runners (docs/design/08-cluster.md). The errors are those of
 * scaling_update(). */
#ifndef LINERA_CONTROL_AUTOSCALE_STEPS_H
#define LINERA_CONTROL_AUTOSCALE_STEPS_H

#include "control/autoscale/plan.h"

/* Advance the steps of all regions; this may decommission or recommission a node. *leased is the
 * region of s->plan whose command the caller must run, or NULL. With `is_dry` nothing is stored or
 * leased. */
status MAY_YIELD scaling_advance(struct scaling *s, bool is_dry, const Autoscale__Region **leased)
    MUST_CHECK;
/* Renew the lease of an attempt, or record that its command has succeeded. WRONG_STATE: the step
 * has ended, or has a later attempt. */
status MAY_YIELD scaling_report(struct scaling *s, uint64_t attempt, bool has_succeeded) MUST_CHECK;
/* "decommission node 5", in the arena; NULL: the region has no step. */
const char      *scaling_describe_step(const struct scaling *s, const Autoscale__Region *r);

#endif

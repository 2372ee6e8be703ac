/* lib/control/autoscale/autoscaler.h: measures the load of all nodes, and stores each region's
 * target size. Only the leaseholder of the first range does so. There is no fiber until the setting
 * autoscale.nodes has a value. */
#ifndef LINERA_CONTROL_AUTOSCALE_AUTOSCALER_H
#define LINERA_CONTROL_AUTOSCALE_AUTOSCALER_H

#include "control/plane.h"

struct autoscaler;

/* `p` must have its cluster and a store, and outlive the result. Never NULL. */
struct autoscaler *autoscaler_start(const struct control_plane *p);
/* Accepts NULL. */
void MAY_YIELD     autoscaler_stop(struct autoscaler *x);

#endif

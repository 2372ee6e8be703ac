/* lib/cluster/autoscale_settings.h: the cluster settings of lib/control/autoscale. */
#ifndef LINERA_CLUSTER_AUTOSCALE_SETTINGS_H
#define LINERA_CLUSTER_AUTOSCALE_SETTINGS_H

#include <stdint.h>

#include "base/status.h"

#define AUTOSCALE_CPU    "autoscale.cpu_percent"
#define AUTOSCALE_DISK   "autoscale.disk_percent"
#define AUTOSCALE_GROW   "autoscale.grow_after_ms"
#define AUTOSCALE_NODES  "autoscale.nodes"
#define AUTOSCALE_QUEUE  "autoscale.queue_length"
#define AUTOSCALE_SHRINK "autoscale.shrink_after_ms"

struct size_bounds {
    uint32_t min, max; /* both 0: the region is not autoscaled */
};

/* Get a region's bounds from a value of AUTOSCALE_NODES, such as "3..9,eu=5..20". An item without
 * a name applies to all other regions. INVALID_PARAMETER_VALUE: some item is invalid, and *out is
 * unchanged. */
status size_bounds_parse(const char *text, const char *region, struct size_bounds *out) MUST_CHECK;

#endif

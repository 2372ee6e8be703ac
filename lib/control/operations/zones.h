/* lib/control/operations/zones.h: for the setting that holds the cluster's zone rule. */
#ifndef LINERA_CONTROL_OPERATIONS_ZONES_H
#define LINERA_CONTROL_OPERATIONS_ZONES_H

#include "control/call.h"

/* `rule` is valid, and is to be the cluster's. INVALID_PARAMETER_VALUE: it leaves no node to the cluster,
 * or to a database or table. Otherwise the answer gets its warnings. */
status MAY_YIELD zone_check_cluster_rule(struct call *c, const char *rule) MUST_CHECK;

#endif

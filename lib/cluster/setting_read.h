/* lib/cluster/setting_read.h: a cluster setting as the ranges have it, for decisions that must not
 * rest on a node's copy. */
#ifndef LINERA_CLUSTER_SETTING_READ_H
#define LINERA_CLUSTER_SETTING_READ_H

#include "txn/txn.h"

/* The value or the default of a setting of cluster/settings.h; it lives as long as `a`. */
status MAY_YIELD cluster_setting_read(struct txn *t, struct arena *a, const char *name,
                                      const char **out) MUST_CHECK;

#endif

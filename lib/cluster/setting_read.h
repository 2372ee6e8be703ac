/* lib/cluster/setting_read.h: access to cluster settings from transactions, for decisions that must
 * not depend on a node's gossiped copy. Workers may call these functions. */
#ifndef LINERA_CLUSTER_SETTING_READ_H
#define LINERA_CLUSTER_SETTING_READ_H

#include "txn/txn.h"

/* Get the value or the default of a setting of cluster/settings.h. The result is valid as long as
 * `a`. */
status MAY_YIELD cluster_setting_read(struct txn *t, struct arena *a, const char *name,
                                      const char **out) MUST_CHECK;

/* Store a value that has passed cluster_check_setting(). The nodes' copies change only with
 * cluster_refresh_setting(), after the commit. */
status MAY_YIELD cluster_setting_write(struct txn *t, const char *name, const char *value)
    MUST_CHECK;

/* The value that a stored text stands for: `stored` itself, or a constant. */
const char *cluster_setting_from_stored(const char *name, const char *stored);

struct cluster;

/* Tell all nodes that a superuser has a password, or is about to get one. This is never taken back.
 * Until then, a node knows without a quorum that no superuser has one. Does not yield. */
void cluster_note_superuser_password(struct cluster *c);
/* Only on the store thread. */
bool cluster_may_have_superuser_password(const struct cluster *c);

#endif

/* lib/cluster/recovery.h: ranges go on with what is left of them when an operator has given up
 * nodes without which they have no quorum.
 *
 * docs/design/09-failures.md has the rules. Everything belongs to the node's worker. */
#ifndef LINERA_CLUSTER_RECOVERY_H
#define LINERA_CLUSTER_RECOVERY_H

#include "cluster/ranges.h"

struct recovery;

/* Begin to look after the replicas of this store; there is nothing to do until a node is given up.
 * All of these are borrowed. On success *out belongs to the caller. */
status         recovery_start(struct env *env, struct cluster *cluster, struct store *store,
                              struct ranges *ranges, struct recovery **out) MUST_CHECK;
void MAY_YIELD recovery_stop(struct recovery *r); /* Accepts NULL. */

/* Whether a range may go on from the replica that says `own`. `others`: what all nodes say that
 * were not given up, of all ranges that have keys in common with it. */
bool recovery_allows(const struct range_state *own, const struct range_state *others, size_t count);

#endif

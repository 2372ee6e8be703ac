/* lib/cluster/quorum_recovery.h: loss-of-quorum recovery. When an operator has declared nodes lost,
 * ranges that have no quorum without them continue with their remaining replicas.
 * docs/design/09-failures.md has the rules. All state belongs to the node's store thread. */
#ifndef LINERA_CLUSTER_QUORUM_RECOVERY_H
#define LINERA_CLUSTER_QUORUM_RECOVERY_H

#include "cluster/ranges.h"

struct recovery;
struct txn_system;

/* Start monitoring this store's replicas. Nothing happens until a node is declared lost. All
 * arguments are borrowed. On success the caller owns *out. */
status recovery_start(struct env *env, struct cluster *cluster, struct store *store,
                      struct ranges *ranges, struct txn_system *txns, struct recovery **out)
    MUST_CHECK;
void MAY_YIELD recovery_stop(struct recovery *r); /* Accepts NULL. */

/* Whether a range may continue from the replica whose state is `own`. `others` has the states of
 * all overlapping ranges, from all nodes that are not lost. */
bool recovery_allows(const struct range_state *own, const struct range_state *others, size_t count);

#endif

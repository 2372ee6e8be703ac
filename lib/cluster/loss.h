/* lib/cluster/loss.h: after a loss-of-quorum recovery, earlier commits may have vanished from some
 * ranges, without a newer version (docs/design/09-failures.md). */
#ifndef LINERA_CLUSTER_LOSS_H
#define LINERA_CLUSTER_LOSS_H

#include "txn/txn.h"

/* When a node was last declared lost, by the wall clock. 0: never. 1: the time is not known yet.
 * Only the files that scripts/lint lists may call this function or the next. */
uint64_t cluster_last_loss_us(struct txn_system *s);

/* Whether a recovery may have discarded commits that were visible at that time. Anything that was
 * derived from the database then, such as a backup or a cached result, must not be continued. */
bool cluster_has_lost_since(struct txn_system *s, uint64_t wall_us);

/* Like txn_system_increment(), for a counter of ids that must stay unique across a recovery. */
status MAY_YIELD cluster_new_ids(struct txn_system *s, slice key, int64_t count, int64_t *last)
    MUST_CHECK;
/* The ids above *out were issued after the last recovery. */
status MAY_YIELD cluster_ids_before_loss(struct txn_system *s, slice key, int64_t *out) MUST_CHECK;

#endif

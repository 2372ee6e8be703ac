/* lib/cluster/placement/range_ids.h: allocates range ids, and marks the ranges that were split off
 * automatically. Both are stored under /system. Only a marked range is ever merged into its left
 * neighbour automatically; an unmarked one was split off by an operator. Errors are those of
 * transactions. */
#ifndef LINERA_CLUSTER_PLACEMENT_RANGE_IDS_H
#define LINERA_CLUSTER_PLACEMENT_RANGE_IDS_H

#include "txn/txn.h"

/* Allocate an id that no range has had. */
status MAY_YIELD range_id_new(struct txn_system *txns, bool is_automatic, uint64_t *out) MUST_CHECK;
status MAY_YIELD range_id_is_automatic(struct txn_system *txns, uint64_t id, bool *out) MUST_CHECK;
/* Remove the mark, because the range is gone or an operator wants to keep its boundary. */
status MAY_YIELD range_id_unmark(struct txn_system *txns, uint64_t id) MUST_CHECK;

/* For an automatic split by load, whose boundary is kept through quiet hours. */
status MAY_YIELD range_id_new_for_load(struct txn_system *txns, uint64_t *out) MUST_CHECK;
status MAY_YIELD range_id_is_for_load(struct txn_system *txns, uint64_t id, bool *out) MUST_CHECK;

#endif

/* lib/cluster/range_ids.h: numbers for new ranges, and which of them were split off automatically.
 *
 * Both are kept under /system. Only a range with that mark is ever merged into its left neighbour
 * unasked: one without it was split off by an operator. Errors are those of transactions. */
#ifndef LINERA_CLUSTER_RANGE_IDS_H
#define LINERA_CLUSTER_RANGE_IDS_H

#include "txn/txn.h"

/* A number that no range has had. */
status MAY_YIELD range_id_new(struct txn_system *txns, bool is_automatic, uint64_t *out) MUST_CHECK;
status MAY_YIELD range_id_is_automatic(struct txn_system *txns, uint64_t id, bool *out) MUST_CHECK;
/* Remove the mark: the range is gone, or an operator wants its bound. */
status MAY_YIELD range_id_unmark(struct txn_system *txns, uint64_t id) MUST_CHECK;

#endif

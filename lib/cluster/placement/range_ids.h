/* lib/cluster/placement/range_ids.h: allocates range ids, and records why each range was split off.
 * Both are stored under /system. Errors are those of transactions. */
#ifndef LINERA_CLUSTER_PLACEMENT_RANGE_IDS_H
#define LINERA_CLUSTER_PLACEMENT_RANGE_IDS_H

#include "txn/txn.h"

/* The values are stored. */
enum range_origin {
    ORIGIN_MANUAL = 0, /* or unknown: such a range has no record */
    ORIGIN_AUTOMATIC = 1,
    ORIGIN_LOAD = 2,       /* automatic, and kept through quiet hours */
    ORIGIN_MANUAL_CUT = 3, /* manual, at a family's value, which may be from another table's key */
};

/* Only such a range is ever merged into its left neighbour automatically. */
static inline bool range_origin_is_automatic(enum range_origin origin)
{
    return origin == ORIGIN_AUTOMATIC || origin == ORIGIN_LOAD;
}

/* Allocate an id that no range has had. */
status MAY_YIELD range_id_new(struct txn_system *txns, enum range_origin origin, uint64_t *out)
    MUST_CHECK;
status MAY_YIELD range_id_origin(struct txn_system *txns, uint64_t id, enum range_origin *out)
    MUST_CHECK;
status MAY_YIELD range_id_set_origin(struct txn_system *txns, uint64_t id, enum range_origin origin)
    MUST_CHECK;
/* Remove the record, because the range is gone. */
status MAY_YIELD range_id_forget(struct txn_system *txns, uint64_t id) MUST_CHECK;

#endif

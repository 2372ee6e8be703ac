/* lib/sql/notify/lanes.h: the cluster's log of notifications (docs/design/15-sessions.md).
 *
 * The log is kept in lanes, so that commits do not queue behind one lock. A transaction appends to
 * one lane, whose head it locks. The order of the log is that of commit timestamp, then lane.
 *
 *     04 31 lane:1                 head: next:8 mark:8 marked_us:8
 *     04 32 lane:1 number:8        an entry; the numbers of a lane have no gaps
 *
 * `next` is the number of the next entry. Those below `mark` were there at the wall time
 * `marked_us`; `mark` 0: no entry awaits its removal. All numbers are big-endian. */
#ifndef LINERA_SQL_NOTIFY_LANES_H
#define LINERA_SQL_NOTIFY_LANES_H

#include "txn/txn.h"

enum { LANE_COUNT = 64, LANE_KEEP_US = 30 * 1000 * 1000 };

/* Of each lane, the number of the next entry to read. */
struct lane_position {
    uint64_t next[LANE_COUNT];
};

/* Add entries as the last writes of the transaction. It commits above every transaction that was
 * acknowledged before the call and has entries too. */
status MAY_YIELD lane_append(struct txn *t, struct arena *a, unsigned lane, const slice *entries,
                             size_t count) MUST_CHECK;

/* Called in the order of the log; `entry` is borrowed. */
typedef status MAY_YIELD lane_entry_fn(void *arg, slice entry);

/* Read from *position to the end of what was acknowledged before the call. *position follows each
 * entry that is given. With `fn` NULL it moves to the end. NO_DATA: entries are missing, because
 * they were removed. After other errors the call may be repeated. */
status MAY_YIELD lanes_read(struct txn_system *txns, struct heap *heap,
                            struct lane_position *position, lane_entry_fn *fn, void *arg)
    MUST_CHECK;

/* Remove the entries that a call at least LANE_KEEP_US earlier has found. *is_empty: none is left. */
status MAY_YIELD lane_trim(struct txn_system *txns, struct env *env, unsigned lane, bool *is_empty)
    MUST_CHECK;

#endif

/* lib/txn/row_move.h: row-move tracking: finds a row whose key has changed, or detects that its key
 * now belongs to another row. It has the purpose of PostgreSQL's ctid chain
 * (docs/design/06-transactions.md, "Row-move tracking").
 *
 * A transaction that moves a row, or reuses a key that it has deleted, writes a move marker: a
 * tombstone at `key | 00 | time u64be | new key`. Reads never see a marker, and garbage collection
 * drops it once no snapshot can need it. Therefore no row key may equal another row key followed by
 * a zero byte and further bytes. */
#ifndef LINERA_TXN_ROW_MOVE_H
#define LINERA_TXN_ROW_MOVE_H

#include "txn/txn.h"

/* Record that the row at `key` has moved to `to`. An empty `to` means that the row was deleted and
 * another row has its key. The caller has written `key`. */
status MAY_YIELD txn_mark_row_moved(struct txn *t, slice key, slice to) MUST_CHECK;

/* Record that the row at `key` has moved to another table. A statement that would follow it fails
 * with a concurrent update. */
status MAY_YIELD txn_mark_row_left_table(struct txn *t, slice key) MUST_CHECK;

/* The point in time at which a row was read. */
struct txn_read_point {
    hlc_ts snapshot;
    hlc_ts time; /* own markers up to this time already existed */
};
status txn_read_point_now(struct txn *t, struct txn_read_point *out) MUST_CHECK;

/* Set *key to the key under which the running statement sees the row that had *key at `seen`. A new
 * key is in `a`, and an empty one means that the row is gone. A row that the transaction has only
 * deleted keeps its key. `is_locked`: no other transaction can have moved the row. */
status MAY_YIELD txn_find_moved(struct txn *t, const struct txn_read_point *seen, bool is_locked,
                                struct arena *a, slice *key) MUST_CHECK;

/* As txn_get_for(), for the row at *key. At READ COMMITTED the statement must have read the row.
 * The call then follows it to its new key, which replaces *key and is in `a`. It does not return a
 * different row that has reused the key, and releases that lock unless a batch has taken it.
 * `was_seen` means that the statement has read the row: the call is cheaper, and returns the value
 * only if the row has `changed`. */
status MAY_YIELD txn_get_row_for(struct txn *t, slice *key, enum lock_strength strength,
                                 enum lock_wait wait, bool was_seen, struct arena *a,
                                 struct txn_row *out) MUST_CHECK;
/* txn_get_row_for() with LOCK_KEY_SHARE, for a row that the statement has read. At all levels, a
 * newer version of the same row is reported as `changed`, and the snapshot does not advance. Except
 * at READ COMMITTED, a row that has been deleted or moved fails with SERIALIZATION. */
status MAY_YIELD txn_lock_row_key(struct txn *t, slice *key, enum lock_wait wait, struct arena *a,
                                  struct txn_row *out) MUST_CHECK;

#endif

/* lib/txn/trail.h: what has become of a row whose key has changed, or was given to another row
 * (docs/design/06-transactions.md, "Rows that move").
 *
 * A transaction that moves a row, or reuses a key that it has deleted, leaves a *sign*: a tombstone at
 * `key | 00 | time u64be | new key`. No read sees a sign, and garbage collection drops it with the
 * last snapshot that could ask for it. So no key of a row may continue another with a zero byte. */
#ifndef LINERA_TXN_TRAIL_H
#define LINERA_TXN_TRAIL_H

#include "txn/txn.h"

/* The row that had `key` is at `to` from now on; with an empty `to`: it is gone, and another row has
 * its key. The caller has written `key`. */
status MAY_YIELD txn_leave_sign(struct txn *t, slice key, slice to) MUST_CHECK;

/* The row that had `key` has gone to another table. A statement that would follow it fails with a
 * concurrent update. */
status MAY_YIELD txn_leave_dead_end(struct txn *t, slice key) MUST_CHECK;

/* The moment at which a row was read. */
struct txn_sighting {
    hlc_ts snapshot;
    hlc_ts time; /* own signs up to this time had been left */
};
status txn_sighting_now(struct txn *t, struct txn_sighting *out) MUST_CHECK;

/* Make *key the key under which the running statement sees the row that had it at `seen`; a new one
 * is in `a`. Empty: the row is gone. A row that the transaction has only deleted keeps its key.
 * `is_locked`: no other transaction can have moved it. */
status MAY_YIELD txn_find_moved(struct txn *t, const struct txn_sighting *seen, bool is_locked,
                                struct arena *a, slice *key) MUST_CHECK;

/* As txn_get_for(), for the row at *key. READ COMMITTED must have read it, and follows it
 * to a new key, which replaces *key and is in `a`. It does not find a row that has only taken the key,
 * and gives that lock back unless a batch has taken it. With `was_seen` the statement has read the row:
 * the call costs less, and gives the value only if the row has `changed`. */
status MAY_YIELD txn_get_row_for(struct txn *t, slice *key, enum lock_strength strength,
                                 enum lock_wait wait, bool was_seen, struct arena *a,
                                 struct txn_row *out) MUST_CHECK;

#endif

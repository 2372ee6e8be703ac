/* lib/txn/exempt.h: what the commit of a SERIALIZABLE transaction need not prove
 * (docs/design/06-transactions.md, "Reads that need no proof"). */
#ifndef LINERA_TXN_EXEMPT_H
#define LINERA_TXN_EXEMPT_H

#include "txn/txn.h"

/* ---- loose reads ---- */

/* Loose reads come from the transaction's snapshot, but the commit does not prove them. They keep
 * the snapshot from moving over a change only while a cursor of this function is open. *out has no
 * rows and is the caller's; it is NULL at the other isolation levels, where no read is loose. */
status MAY_YIELD txn_open_loose(struct txn *t, struct txn_cursor **out) MUST_CHECK;
/* Whether the next reads without a lock are loose, if such a cursor is open. Returns the former
 * setting, for the caller to restore. */
bool             txn_set_loose(struct txn *t, bool is_loose);

/* If there is no snapshot yet, take one as TXN_ASK_CLOCKS does: a long read must not have to move. */
status MAY_YIELD txn_take_certain_snapshot(struct txn *t) MUST_CHECK;
/* Whether a read of READ COMMITTED can fail because the clocks of other nodes differ. */
bool             txn_may_miss_commits(const struct txn *t);
/* READ COMMITTED, before a query reads its first row: replace its snapshot by such a one. A query
 * that outlives its statement cannot move, because its reads are forgotten; an export cannot run again. */
status MAY_YIELD txn_take_lasting_snapshot(struct txn *t) MUST_CHECK;
/* READ COMMITTED: the snapshot, if the statement has read from it or keeps it as a view; else 0. */
hlc_ts           txn_bound_snapshot(const struct txn *t);
/* SERIALIZABLE: move a snapshot that has been used up to now, if all that was read is unchanged. */
status MAY_YIELD txn_freshen_snapshot(struct txn *t) MUST_CHECK;

/* Make the transaction read-only, although it may have written, or may write again. Its reads still
 * need their proof. */
void txn_suspend_writes(struct txn *t);

/* ---- unshared writes ---- */

/* Declare that the keys which begin with `prefix` (copied) hold nothing that other sessions read in
 * their snapshots. A transaction that writes only such keys commits without a proof of its reads,
 * and a read-only one may write them. */
status txn_mark_unshared(struct txn *t, slice prefix) MUST_CHECK;

#endif

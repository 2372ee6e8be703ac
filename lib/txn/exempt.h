/* lib/txn/exempt.h: reads and writes that are exempt from the read validation of a SERIALIZABLE
 * commit, and explicit control of the snapshot (docs/design/06-transactions.md, "Reads that are
 * exempt from validation"). */
#ifndef LINERA_TXN_EXEMPT_H
#define LINERA_TXN_EXEMPT_H

#include "txn/readset.h"
#include "txn/txn.h"

/* ---- loose reads ---- */

/* Loose reads use the transaction's snapshot, but the commit does not validate them. They prevent
 * the snapshot from advancing past a change only while a cursor from this function is open. *out
 * has no rows, and the caller owns it. It is NULL at the other isolation levels, which have no
 * loose reads. */
status MAY_YIELD txn_open_loose(struct txn *t, struct txn_cursor **out) MUST_CHECK;
/* Set whether the following non-locking reads are loose, provided that such a cursor is open.
 * Returns the previous setting, for the caller to restore. */
bool             txn_set_loose(struct txn *t, bool is_loose);

/* ---- unvalidated reads ---- */

/* Between the two calls, non-locking reads use the snapshot, but nothing ever validates them. The
 * snapshot may even advance past a change of what they have read. For data that only guides a
 * search. The calls do not nest. */
struct txn_unvalidated {
    struct readset discarded;
    bool           was_loose;
};
void txn_begin_unvalidated(struct txn *t, struct txn_unvalidated *u);
void txn_end_unvalidated(struct txn *t, struct txn_unvalidated *u);

/* ---- the snapshot ---- */

/* If there is no snapshot yet, take a certain one, as TXN_ASK_CLOCKS does, so that a long read
 * never has to advance. */
status MAY_YIELD txn_take_certain_snapshot(struct txn *t) MUST_CHECK;
/* Whether a read of READ COMMITTED can fail because the clocks of other nodes differ. */
bool             txn_may_miss_commits(const struct txn *t);
/* READ COMMITTED, before a query reads its first row: replace its snapshot with a certain one. A
 * query that outlives its statement cannot refresh, because its read set is discarded, and an
 * export cannot be retried. */
status MAY_YIELD txn_take_lasting_snapshot(struct txn *t) MUST_CHECK;
/* READ COMMITTED: the snapshot, if the statement has read from it or keeps it as a view; else 0. */
hlc_ts           txn_bound_snapshot(const struct txn *t);
/* SERIALIZABLE: advance a snapshot that has been used to now, if all reads are unchanged. */
status MAY_YIELD txn_freshen_snapshot(struct txn *t) MUST_CHECK;

/* Make the transaction read-only, although it may have written or may write again. Its reads are
 * still validated. */
void txn_suspend_writes(struct txn *t);

/* ---- unshared writes ---- */

/* Declare that other sessions never read the keys with `prefix` (copied) in their snapshots. A
 * transaction that writes only such keys commits without validating its reads, and a read-only
 * transaction may write them. */
status txn_mark_unshared(struct txn *t, slice prefix) MUST_CHECK;

#endif

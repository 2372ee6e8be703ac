/* lib/txn/delegate.h: parts of a scan that the leaseholder reads for the transaction, in order to
 * compute on the rows there (docs/design/31-distributed-queries.md).
 *
 * The transaction gives a *warrant* for a span: its time, and its own writes there. The leaseholder
 * reads under it with a *deputy*, which has no transaction. All parts of one scan use one view of
 * txn_keep_view(), so they see what one cursor would see.
 *
 * Invariants:
 * 1. A deputy never moves the time. It stops at an uncertain version, and its rows are void.
 * 2. A deputy's rows are used only after txn_accept_delegated() has said that they count.
 * 3. A warrant that is lost, or used twice, does no harm.
 *
 * The holder of a warrant may pass its time on to deputies for other keys, in which the transaction has
 * written nothing. Its answer then lists these *further reads*, and counts only together with them.
 *
 *     further reads = sized start | sized end ...        an empty end: only that key
 *     observations  = node | kv_read.observed ...        varints */
#ifndef LINERA_TXN_DELEGATE_H
#define LINERA_TXN_DELEGATE_H

#include "base/buf.h"
#include "kv/request.h"
#include "txn/txn.h"

struct warrant {
    struct kv_span span; /* has an end */
    struct kv_read read;
    slice          writes;   /* in the order of keys: sized key | is a deletion u8 | sized value */
    uint32_t       snapshot; /* stays at the transaction's node: kv_txn.snapshot */
};

/* ---- at the transaction's node ---- */

/* Whether warrants can be given at all: loose reads have none. */
bool txn_may_delegate(const struct txn *t);
/* Whether further reads may lie in the span. */
bool txn_may_delegate_further(const struct txn *t, struct kv_span span);

/* A warrant for `node`. It borrows the span; its writes are in `writes`, which is empty. False: the
 * transaction must read the span itself, because it has written too much, or owns the keys. */
bool txn_delegate(struct txn_cursor *view, uint64_t node, struct kv_span span, struct buf *writes,
                  struct warrant *out);

/* Replace *out by the observations for further reads. */
void txn_list_observations(const struct txn_cursor *view, struct buf *out);
/* The holder of the warrant has made these. */
void txn_hear_observations(struct txn_cursor *view, const struct warrant *w, slice observations);

/* The deputy has answered with the results of deputy_observed() and deputy_uncertain_ts(). For an
 * uncertain version the transaction moves, or fails with SERIALIZATION. */
status MAY_YIELD txn_hear_deputy(struct txn_cursor *view, uint64_t node, const struct warrant *w,
                                 hlc_ts observed, hlc_ts uncertain_ts) MUST_CHECK;

/* What was read under one warrant. */
struct delegated_reads {
    struct kv_span span;
    slice          further;
    hlc_ts         ts;
    uint64_t       size; /* of the entries in the span */
};

/* Count all of it as read, or nothing. *counts is false if the transaction has moved since and something
 * has changed, or the list is malformed: it must be read again. */
status MAY_YIELD txn_accept_delegated(struct txn_cursor *view, const struct delegated_reads *r,
                                      bool *counts) MUST_CHECK;

/* As txn_scan_open(), for a part that the transaction reads itself. */
status MAY_YIELD txn_scan_in_view(const struct txn_cursor *view, struct kv_span span,
                                  struct txn_cursor **out) MUST_CHECK;

/* ---- at the leaseholder ---- */

struct deputy;

/* The slices of the warrant are borrowed. On success *out belongs to the caller. */
status MAY_YIELD deputy_open(struct env *env, struct kv *kv, const struct warrant *w,
                             struct deputy **out) MUST_CHECK;
void             deputy_close(struct deputy *d); /* Accepts NULL. */

/* For further reads, at the home: begin another span, which is borrowed and may be a point. The caller
 * wants at most so many entries. */
void deputy_seek(struct deputy *d, struct kv_span span, size_t rows_max);

/* As txn_cursor_next(). NO_DATA also where the leases of this node end, and at an uncertain version. */
status MAY_YIELD deputy_next(struct deputy *d, slice *key, slice *value) MUST_CHECK;
/* The same for txn_cursor_next_stretch() of stretches.h. */
struct txn_found;
status MAY_YIELD deputy_next_stretch(struct deputy *d, bool keeps, struct txn_found *out)
    MUST_CHECK;

/* After NO_DATA: the first key that another node must read, borrowed; empty: there is none. */
slice  deputy_moved_at(const struct deputy *d);
/* Not 0: the transaction must move up to this time, and the rows so far are void. */
hlc_ts deputy_uncertain_ts(const struct deputy *d);
hlc_ts deputy_observed(const struct deputy *d);

#endif

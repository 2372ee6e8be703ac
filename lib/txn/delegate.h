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
 * 3. A warrant that is lost, or used twice, does no harm. */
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

/* Whether warrants can be given at all: reads of the past and loose reads have none. */
bool txn_may_delegate(const struct txn *t);

/* A warrant for `node`. It borrows the span; its writes are in `writes`, which is empty. False: the
 * transaction must read the span itself, because it has written too much, or owns the keys. */
bool txn_delegate(struct txn_cursor *view, uint64_t node, struct kv_span span, struct buf *writes,
                  struct warrant *out);

/* The deputy has answered with the results of deputy_observed() and deputy_uncertain_ts(). For an
 * uncertain version the transaction moves, or fails with SERIALIZATION. */
status MAY_YIELD txn_hear_deputy(struct txn_cursor *view, uint64_t node, const struct warrant *w,
                                 hlc_ts observed, hlc_ts uncertain_ts) MUST_CHECK;

/* Count the span as read, which a deputy has read at `ts` and which had `size` bytes. *counts is false
 * if the transaction has moved since and the span has changed: it must be read again. */
status MAY_YIELD txn_accept_delegated(struct txn_cursor *view, struct kv_span span, hlc_ts ts,
                                      uint64_t size, bool *counts) MUST_CHECK;

/* As txn_scan_open(), for a part that the transaction reads itself. */
status MAY_YIELD txn_scan_in_view(const struct txn_cursor *view, struct kv_span span,
                                  struct txn_cursor **out) MUST_CHECK;

/* ---- at the leaseholder ---- */

struct deputy;

/* The slices of the warrant are borrowed. On success *out belongs to the caller. */
status MAY_YIELD deputy_open(struct env *env, struct kv *kv, const struct warrant *w,
                             struct deputy **out) MUST_CHECK;
void             deputy_close(struct deputy *d); /* Accepts NULL. */

/* As txn_cursor_next(). NO_DATA also where the leases of this node end, and at an uncertain version. */
status MAY_YIELD deputy_next(struct deputy *d, slice *key, slice *value) MUST_CHECK;

/* After NO_DATA: the first key that another node must read, borrowed; empty: there is none. */
slice  deputy_moved_at(const struct deputy *d);
/* Not 0: the transaction must move up to this time, and the rows so far are void. */
hlc_ts deputy_uncertain_ts(const struct deputy *d);
hlc_ts deputy_observed(const struct deputy *d);

#endif

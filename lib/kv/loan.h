/* lib/kv/loan.h: reads at a follower (docs/design/07-gateways.md).
 *
 * A leaseholder *lends* the reads of a span to a node that has a replica, for promise_us at a time.
 * A writer of the span *warns* each borrower after it has its latch, and before it fixes its
 * timestamp. The borrower *blocks* the keys: it sends their reads to the leaseholder until its
 * replica has the write.
 *
 * Invariants:
 * 1. A borrower reads a key only if its replica has every write that was latched before the loan,
 *    and every write of that key of which it was warned.
 * 2. A write goes above all reads under a loan. Either the borrower has answered the warning, or the
 *    loan has run out and the write goes above the loan's limit.
 * 3. A new lease treats its keys as lent to a node that does not answer. */
#ifndef LINERA_KV_LOAN_H
#define LINERA_KV_LOAN_H

#include "kv/kv_internal.h"
#include "kv/loan.pb-c.h"

enum { LOAN_KEYS_MAX = 32 }; /* of a warning; a larger write blocks the whole span */

/* Serve RPC_LOAN, unless this node is alone. */
void           loans_start(struct kv *kv);
void MAY_YIELD loans_stop(struct kv *kv);

static inline bool loan_has_bug(const struct kv *kv, enum loan_bug bug)
{
    return PLANTED((kv->options.loan_bugs & bug) != 0);
}

/* ---- at a leaseholder: loan_lend.c ---- */

/* Invariant 3. Does not yield. */
void             loans_presume(struct kv *kv, slice start, slice end);
/* As eval_warn_fn, with a struct kv. */
status MAY_YIELD loans_warn(void *ctx, const struct latch *latch, hlc_ts *ts) MUST_CHECK;
/* No write may be running. */
void             loans_free(struct kv *kv);

/* ---- at a follower: loan_borrow.c ---- */

/* As kv_get() and kv_scan(), for keys whose lease is not here. False: ask the leaseholder; the
 * request counts as demand for a loan. */
bool MAY_YIELD borrowed_get(struct kv *kv, struct kv_txn *t, const struct kv_read *read, slice key,
                            uint64_t hash, struct arena *a, struct engine_value *out);
bool MAY_YIELD borrowed_scan(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                             struct kv_scan *scan);

/* The leaseholder has answered the scan: many rows count as many reads. Does not yield. */
void borrower_note_scan(struct kv *kv, const struct kv_scan *scan);

/* Answer a Warning. */
status MAY_YIELD borrower_heed(struct kv *kv, uint64_t id, const Linera__Loan__Warning *m,
                               struct arena *a, Linera__Loan__Answer *out) MUST_CHECK;
/* No background fiber may be running. */
void             borrower_free(struct kv *kv);

#endif

/* lib/kv/loan.h: reads at a follower (docs/design/07-gateways.md).
 *
 * A leaseholder *lends* the reads of a span to a node that has a replica, for promise_us at a time.
 * A writer of the span *warns* each borrower after it has its latch, and before it fixes its
 * timestamp. The borrower *blocks* the keys: it sends their reads to the leaseholder until its
 * replica has the write.
 *
 * Loans of global storage last longer: global.h.
 *
 * store/loan_lend.c     at the leaseholder
 * gateway/loan_borrow.c at the follower: which spans are borrowed, and which keys are blocked
 * store/loan_read.c     at the follower: the reads themselves
 *
 * Invariants:
 * 1. A borrower reads a key only if its replica has every write that was latched before the loan,
 *    and every write of that key of which it was warned.
 * 2. A write goes above all reads under a loan. Either the borrower has answered the warning, or the
 *    loan has run out and the write goes above the loan's limit.
 * 3. A new lease treats its keys as lent to a node that does not answer. */
#ifndef LINERA_KV_LOAN_H
#define LINERA_KV_LOAN_H

#include "kv/loan.pb-c.h"

struct kv;

/* Assert what the state of a node shows of the invariants. Does not yield. Where DASSERT is on, the
 * gateway calls it with each report, announcement, renewal and warning, so it runs in every
 * simulation. */
void loan_check(const struct kv *kv);

enum { LOAN_KEYS_MAX = 32 }; /* of a warning; a larger write blocks the whole span */

#endif

/* lib/txn/starvation.h: for a transaction that keeps losing conflicts: remember what one attempt
 * has read, and lock those rows at the start of the next. The locks only make others wait. The
 * commit validates its reads as usual. */
#ifndef LINERA_TXN_STARVATION_H
#define LINERA_TXN_STARVATION_H

#include "txn/readset.h"
#include "txn/txn.h"

/* Add the reads of `t`, which may have ended, to `out`. */
void txn_copy_reads(const struct txn *t, struct readset *out);

struct lock_budget {
    size_t   rows;
    uint64_t until_us; /* monotonic */
};

/* Lock the key of a point, or the keys that a span has now, against changes. Takes no snapshot and
 * reads nothing. LOCK_NOT_AVAILABLE: the budget is spent; the transaction can continue. */
status MAY_YIELD txn_lock_span_rows(struct txn *t, const struct kv_span *span,
                                    struct lock_budget *budget) MUST_CHECK;
/* Limit the next lock wait to the rest of the budget. LOCK_NOT_AVAILABLE: no time is left. The
 * caller of either function restores the lock timeout. */
status           txn_limit_wait(struct txn *t, const struct lock_budget *budget) MUST_CHECK;

#endif

/* lib/txn/reuse.h: records what a statement reads, so that other transactions can reuse its
 * result. These transactions must have no writes so far, and must not be historical. */
#ifndef LINERA_TXN_REUSE_H
#define LINERA_TXN_REUSE_H

#include "txn/readset.h"
#include "txn/txn.h"

struct recorded_reads {
    hlc_ts          ts; /* the snapshot */
    struct kv_span *spans;
    size_t          count;
};

/* Add all non-locking reads to `into` too, until this is called with NULL. */
void                  txn_record_reads(struct txn *t, struct readset *into);
/* What has been recorded so far, copied into `a`. Call it before the next statement begins. */
struct recorded_reads txn_recorded_reads(struct txn *t, struct arena *a);

/* *is_valid: reading the spans now would give what it gave at r->ts. They then count as read, and
 * r->ts advances to the snapshot. The snapshot itself never advances. Fibers of one thread may
 * share `r`. */
status MAY_YIELD txn_reuse_reads(struct txn *t, struct recorded_reads *r, bool *is_valid)
    MUST_CHECK;

#endif

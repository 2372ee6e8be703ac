/* lib/kv/store/fence.h: fences: latches on spans that outlive their lease.
 *
 * A large transaction fences the keys that it will write before it decides, and its writes lift the
 * fences from the front (docs/design/06-transactions.md). A fence lies in one range, which is
 * not split inside it. Its record is a meta key of that range, and a new leaseholder takes the latch
 * again before it serves:
 *
 *     01 <a key near its end> 'f' <transaction> <hash of its end>     Bulk__Fence
 *
 * The calls for one transaction must not overlap in time. */
#ifndef LINERA_KV_STORE_FENCE_H
#define LINERA_KV_STORE_FENCE_H

#include "kv/store/eval.h"

/* Whether a fence of another transaction has keys of the span. */
bool fence_is_in_the_way(const struct evaluator *e, uint64_t txn_id, struct kv_span span);

/* Fence a span of the lease, unless that was done before. *ts is the lowest timestamp that will do,
 * and becomes the lowest at which the transaction may commit. The records of the span must have
 * been read. Errors as replicator_propose(), and CANCELLED. */
status MAY_YIELD fence_raise(struct evaluator *e, const struct range_lease *lease, uint64_t txn_id,
                             struct kv_span span, hlc_ts *ts) MUST_CHECK;

/* The first fence of the transaction that has keys of `span`; *out is borrowed until the caller
 * yields. False: there is none. */
bool fence_find(const struct evaluator *e, uint64_t txn_id, struct kv_span span,
                struct kv_span *out);

/* Lift `part`, with which a fence of the transaction begins. The transaction's versions there have
 * the timestamp `ts`; 0: it has not committed. Errors as replicator_propose(). */
status MAY_YIELD fence_lift(struct evaluator *e, const struct range_lease *lease, uint64_t txn_id,
                            struct kv_span part, hlc_ts ts) MUST_CHECK;

/* ---- for the evaluator ---- */

/* Take the latch of a range's meta key if that is the record of a fence. CORRUPT. */
status fence_restore(struct evaluator *e, slice key, slice value) MUST_CHECK;
bool   fences_allow_split(const struct evaluator *e, slice key);
/* The lease of [start, end) has ended; `end` empty: no upper end. */
void   fences_drop(struct evaluator *e, slice start, slice end);

#endif

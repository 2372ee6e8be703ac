/* lib/kv/store/fence.h: fences: latches on spans that outlive their lease.
 *
 * A large transaction fences the keys that it will write before it decides, and its writes lift the
 * fences from the front (docs/design/06-transactions.md). A fence lies in one range, which is
 * not split inside it. Its record (held.h) goes with a key near its end.
 *
 * The calls for one transaction must not overlap in time. */
#ifndef LINERA_KV_STORE_FENCE_H
#define LINERA_KV_STORE_FENCE_H

#include "kv/store/eval.h"

/* Whether a fence of another transaction has keys of the span. */
bool fence_is_in_the_way(const struct evaluator *e, uint64_t txn_id, struct kv_span span);

/* Fence a span of the lease, unless that was done before. *ts is the lowest timestamp that will do,
 * and becomes the lowest at which the transaction may commit. The records of the span must have
 * been read. `secrets` are stored with the fence. Errors as replicator_propose(), and CANCELLED. */
status MAY_YIELD fence_raise(struct evaluator *e, const struct range_lease *lease, uint64_t txn_id,
                             struct kv_span span, slice secrets, hlc_ts *ts) MUST_CHECK;

/* The first fence of the transaction that has keys of `span`; *out is borrowed until the caller
 * yields. False: there is none. */
bool fence_find(const struct evaluator *e, uint64_t txn_id, struct kv_span span,
                struct kv_span *out);

/* What that fence was raised with; borrowed likewise. Empty if there is no fence. */
slice fence_secrets(const struct evaluator *e, uint64_t txn_id, struct kv_span span);

/* Lift `part`, with which a fence of the transaction begins. The transaction's versions there have
 * the timestamp `ts`; 0: it has not committed. Errors as replicator_propose(). */
status MAY_YIELD fence_lift(struct evaluator *e, const struct range_lease *lease, uint64_t txn_id,
                            struct kv_span part, hlc_ts ts) MUST_CHECK;

#endif

/* lib/kv/delegate.h: reads that a transaction leaves to a higher layer at the leaseholder
 * (docs/design/31-distributed-queries.md). txn/delegate.h is built on it. */
#ifndef LINERA_KV_DELEGATE_H
#define LINERA_KV_DELEGATE_H

#include "base/metrics.h"
#include "kv/kv.h"

/* ---- at the transaction's node ---- */

struct kv_place {
    uint64_t node; /* that holds the lease, perhaps this one; 0: not known, or it does not answer */
    slice    end;  /* of the range; empty: it has no end, or the node is not known */
};

/* Where the range of the key is. A hint. Never waits for an election. The end is in `a`. */
struct kv_place MAY_YIELD kv_locate(struct kv *kv, slice key, struct arena *a);
/* The same, but for a read of the past it is the nearest replica that will probably answer. */
struct kv_place MAY_YIELD kv_locate_read(struct kv *kv, const struct kv_read *read, slice key,
                                         struct arena *a);
/* Whether some node of the cluster is far (rpc/distance.h). */
bool                      kv_has_far_nodes(const struct kv *kv);
/* The hint for the key was wrong. */
void                      kv_forget_place(struct kv *kv, slice key);

/* kv_read.observed for a read of the transaction at that node; 0: it has not read there yet. */
hlc_ts kv_observed_at(const struct kv_txn *t, uint64_t node);
/* The node has answered a read of the current snapshot, which began at `key`, with that time. */
void   kv_note_observed(struct kv *kv, struct kv_txn *t, uint64_t node, slice key, hlc_ts observed);

/* The higher layer counts here for the whole node, from any thread. */
struct delegation_counters {
    struct metric_counter fragments, repeated_pieces;
};

struct delegation_counters *kv_delegation_counters(struct kv *kv);

/* ---- at the leaseholder ---- */

/* Before the first scan for another node's read. Sets read->observed if it is 0. PROTOCOL_VIOLATION:
 * the times make no sense. */
status MAY_YIELD kv_admit_read(struct kv *kv, struct kv_read *read) MUST_CHECK;
/* As kv_scan(), but never asks another node. *moved: the lease is not here, and nothing was read. */
status MAY_YIELD kv_scan_here(struct kv *kv, const struct kv_read *read, struct kv_scan *scan,
                              bool *moved) MUST_CHECK;
/* The same as kv_get(). Only at the home. */
status MAY_YIELD kv_get_here(struct kv *kv, const struct kv_read *read, slice key, struct arena *a,
                             struct engine_value *out, bool *moved) MUST_CHECK;

#endif

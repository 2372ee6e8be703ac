/* lib/kv/outside.h: what a node needs to have its transactions run by another node
 * (docs/design/07-gateways.md). */
#ifndef LINERA_KV_OUTSIDE_H
#define LINERA_KV_OUTSIDE_H

#include "kv/kv.h"

/* The requests that a transaction has sent to other nodes, without those that loans and leases save. */
struct kv_traffic {
    uint64_t requests, reads;
    uint64_t busiest_node, busiest_requests; /* 0: there were none */
};
struct kv_traffic kv_traffic(const struct kv_txn *t);

/* The other node that leads all keys that begin with `prefix`; 0: there is none, or it is not known
 * now. A hint. */
uint64_t MAY_YIELD kv_leader_of_prefix(struct kv *kv, slice prefix);

/* What the heartbeats of this node's store say of another node. */
enum peer_health kv_health(const struct kv *kv, uint64_t node_id);
/* Whether a bug of a higher layer is among kv_options.bugs. */
bool             kv_is_planted(const struct kv *kv, uint32_t bug);

/* What the leaseholder of `key` remembers of a transaction whose write set begins with that key.
 * The transaction must have lost a lock, so that it can no longer begin to commit. */
status MAY_YIELD kv_recall(struct kv *kv, uint64_t txn_id, slice key, struct commit_outcome *out)
    MUST_CHECK;
/* The same for one whose write set begins somewhere in the span. It asks each range there. */
status MAY_YIELD kv_recall_in_span(struct kv *kv, uint64_t txn_id, struct kv_span span,
                                   struct commit_outcome *out) MUST_CHECK;

#endif

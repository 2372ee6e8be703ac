/* lib/kv/forwarding.h: support for forwarding a transaction to another node
 * (docs/design/07-gateways.md). It shows where a transaction's requests go, and finds the outcome
 * of a forwarded commit whose response was lost. */
#ifndef LINERA_KV_FORWARDING_H
#define LINERA_KV_FORWARDING_H

#include "kv/kv.h"

/* The requests that a transaction has sent to other nodes, excluding those that read leases and
 * catalog leases would save. */
struct kv_traffic {
    uint64_t requests, reads;
    uint64_t busiest_node, busiest_requests; /* 0: there were none */
};
struct kv_traffic kv_traffic(const struct kv_txn *t);

/* The beginning of the first key that the transaction has requested from that other node. */
struct first_key {
    size_t size; /* 0: there is none */
    char   bytes[160];
};
struct first_key kv_first_key_at(const struct kv_txn *t, uint64_t node);

/* A hint: the node that holds the key's lease, which may be this one; 0: unknown. */
uint64_t MAY_YIELD kv_leaseholder_of(struct kv *kv, slice key);
/* A hint: the other node that holds the leases of all keys that begin with `prefix`. 0: there is
 * none, or it is unknown now. */
uint64_t MAY_YIELD kv_leader_of_prefix(struct kv *kv, slice prefix);

/* The health of another node, according to the local store's heartbeats. */
enum peer_health kv_health(const struct kv *kv, uint64_t node_id);
/* Whether kv_options.bugs has a planted bug of a higher layer: a deliberate fault that simulations
 * must detect. */
bool             kv_is_planted(const struct kv *kv, uint32_t bug);

/* Query the leaseholder of `key` for the outcome of a transaction whose write set begins with that
 * key. The transaction must have lost a lock, so that it can no longer begin to commit. */
status MAY_YIELD kv_find_outcome(struct kv *kv, uint64_t txn_id, slice key,
                                 struct commit_outcome *out) MUST_CHECK;
/* The same if the write set begins somewhere in the span. Queries each range of the span. */
status MAY_YIELD kv_find_outcome_in_span(struct kv *kv, uint64_t txn_id, struct kv_span span,
                                         struct commit_outcome *out) MUST_CHECK;

#endif

/* lib/kv/gateway/kv_route.h: who leads the ranges that have no replica here, and where ranges end
 * (docs/design/05-replication.md). Routes are hints: a store that does not hold the lease refuses. */
#ifndef LINERA_KV_GATEWAY_KV_ROUTE_H
#define LINERA_KV_GATEWAY_KV_ROUTE_H

#include "kv/gateway/gateway.h"
#include "range/meta_index.h"

enum { HOPS_MAX = 4 }; /* hints to other nodes that are followed without a pause */

/* The route of the key, borrowed until the caller yields. NULL: none is known, or it has failed. */
const struct route *route_at(const struct kv *kv, slice key);

/* As attempt_next(), without waiting. 0: there is none yet, or it is this store. */
uint64_t MAY_YIELD attempt_guess(struct kv *kv, slice key, struct attempts *t);

/* Find the leaseholder of a key for which route_at() has nothing. 0: not now. */
uint64_t MAY_YIELD route_look_up(struct kv *kv, slice key);
/* Ask `node` who holds the lease of the key; 0: it does not say. If it holds the lease itself, its
 * route is remembered. */
uint64_t MAY_YIELD route_ask(struct kv *kv, slice key, uint64_t node);

enum { ROUTE_FOLLOWERS_MAX = 3 };

/* The followers that are nearer than the leaseholder, and will probably answer a read of the past at
 * `ts`, the nearest first. Returns their number; 0 also if this store has a replica itself. */
size_t MAY_YIELD   route_to_followers(struct kv *kv, slice key, hlc_ts ts,
                                      uint64_t out[ROUTE_FOLLOWERS_MAX]);
/* The first of those; 0: none. */
uint64_t MAY_YIELD route_to_follower(struct kv *kv, slice key, hlc_ts ts);
/* The same for a read of storage that the transaction has marked as global; 0 for other keys. */
uint64_t MAY_YIELD route_to_borrower(struct kv *kv, const struct kv_txn *t, slice key);

#endif

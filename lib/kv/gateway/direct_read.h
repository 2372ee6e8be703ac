/* lib/kv/gateway/direct_read.h: *direct reads*, which a worker sends to a worker of the
 * leaseholder's node (rpc/worker.h). That worker serves them on its fast path (kv/fast_path.h), or
 * else calls its store thread. A direct read that fails is repeated through the gateway's store
 * thread, which follows the lease and reports errors.
 *
 * Only the store thread knows routes, and chooses the indexes that get a read lease or a place in
 * the row cache by the reads that it sees. So it grants a worker a *direct route* only for the time
 * in which it would choose neither.
 *
 * Invariants. direct_seeds() in tests/sim/test_read_leases.c checks their effect, and detects the
 * planted violation of 1.
 * 1. A read uses an observed timestamp only under the snapshot that observed it.
 * 2. A transaction's *visits*, the nodes that it has read directly, become participants of its proxy
 *    before the store thread handles its next call. */
#ifndef LINERA_KV_GATEWAY_DIRECT_READ_H
#define LINERA_KV_GATEWAY_DIRECT_READ_H

#include "kv/gateway/gateway.h"

struct route;
struct visit;

/* ---- on a worker ---- */

/* As the functions of kv/fast_path.h. */
void           direct_open(struct kv *kv);
void MAY_YIELD direct_close(struct kv *kv);
void           direct_upkeep(struct kv *kv);

/* Whether to try ask_any_replica() on this worker. */
bool direct_may_get(struct kv *kv, const struct kv_txn *t, const struct kv_read *read, slice key);
bool direct_may_scan(struct kv *kv, const struct kv_txn *t, const struct kv_read *read,
                     const struct kv_scan *scan);
/* Send the read once. q->answer is NULL unless it was served. */
void MAY_YIELD   direct_ask(struct kv *kv, struct kv_txn *t, struct ask *q);
/* As kv_try_batch(), if all items are direct reads. Moves the unserved items to the front, in
 * order, and returns their number. */
size_t MAY_YIELD direct_try_batch(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                                  struct kv_item **items, size_t count, struct arena *a);

/* Whether to ask for direct_route_for() the key. */
bool  direct_lacks_route(const struct kv *kv, slice key);
/* A key of the items for which to ask; may be empty. */
slice direct_unrouted_key(const struct kv *kv, struct kv_item *const *items, size_t count);
/* Consumes the result of direct_route_for(). */
void  direct_add_route(struct kv *kv, struct route *r);

/* ---- on the store thread; neither yields ---- */

/* NULL: the key is not to be read directly now. */
struct route *direct_route_for(struct kv *kv, slice key);
/* Invariant 2. `t` is the proxy. Consumes the visits. */
void          visits_apply(struct kv *kv, struct kv_txn *t, struct visit *visits);

/* On any thread. */
void visits_free(struct visit *visits);

#endif

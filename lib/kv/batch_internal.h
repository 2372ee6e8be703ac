/* lib/kv/batch_internal.h: what the gateway (batch.c) and the store (batch_serve.c) share. */
#ifndef LINERA_KV_BATCH_INTERNAL_H
#define LINERA_KV_BATCH_INTERNAL_H

#include "kv/batch.h"
#include "kv/kv_locks.h"

/* Serve one item at this store, in `item->stage`. *lease is that of a lock. After an error, or if
 * the outcome stays KV_ITEM_OPEN, `o` may hold the lock all the same. */
status MAY_YIELD batch_serve_item(struct kv *kv, struct lock_owner *o, const struct kv_read *read,
                                  struct kv_item *item, struct arena *a, struct lease_id *lease)
    MUST_CHECK;

/* The same for a read whose lease is elsewhere, under a loan. False: the item must be sent. */
bool MAY_YIELD batch_serve_borrowed(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                                    struct kv_item *item, struct arena *a);

/* Answer the Batch of another node. */
status MAY_YIELD batch_serve(struct kv *kv, const struct rpc_peer *from, const Kv__Request *q,
                             const struct kv_read *read, struct arena *a, Kv__Answer *answer)
    MUST_CHECK;

/* New leases were announced while the batch is under way: see struct lock_errand. */
void batch_warn(struct kv_batch *b, const Kv__Announce *m);

#endif

/* lib/kv/store/inspect.h: access to a store's internals, for tests and simulations. */
#ifndef LINERA_KV_STORE_INSPECT_H
#define LINERA_KV_STORE_INSPECT_H

#include "kv/kv.h"
#include "kv/store/eval/eval.h"

/* The evaluator of the gateway's node; borrowed. */
struct evaluator *kv_evaluator(const struct kv *kv);
/* The number of invalidations that the store has sent. */
uint64_t          kv_read_lease_invalidations(const struct kv *kv);
/* The requests of other nodes' range feeds that wait for a change. */
size_t            kv_feed_waits(const struct kv *kv);

#endif

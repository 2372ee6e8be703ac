/* lib/kv/gateway/row_cache_internal.h: what cache_list.c provides to row_cache.c. */
#ifndef LINERA_KV_GATEWAY_ROW_CACHE_INTERNAL_H
#define LINERA_KV_GATEWAY_ROW_CACHE_INTERNAL_H

#include "kv/gateway/gateway.h"
#include "kv/row_cache.h"

/* Send an RPC_LOAN request to a node, which may be this one. NULL: it has failed. */
const Linera__ReadLease__Answer *MAY_YIELD cache_call(struct kv *kv, uint64_t node,
                                                      const Linera__ReadLease__Request *q,
                                                      struct arena                     *a);
/* The same for a read. True: q->answer is from the leaseholder. */
bool MAY_YIELD                             cache_ask(struct kv *kv, uint64_t node, struct ask *q);
/* Prepare a read at the current time that waits for all writes in flight, and for which every
 * newer version is uncertain. Errors as hlc_now(). */
status MAY_YIELD cache_read_newest(struct kv *kv, Kv__ReadAt *out) MUST_CHECK;

/* Have the index put on the cache list, or its entry extended. Returns the wall time until which
 * it is listed; 0: the request has failed. */
uint64_t MAY_YIELD cache_list_add(struct kv *kv, slice index);
/* The fiber that polls the list for the store, until it is cancelled; `arg` is the gateway. */
env_fn             cache_list_main;

#endif

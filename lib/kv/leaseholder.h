/* lib/kv/leaseholder.h: for higher-layer services that run at the leaseholder of a key.
 *
 * leaseholder_call() routes a request there. The last three functions are for the handler: they
 * work only under a local lease, outside any transaction, and never call another node. They lock
 * the key briefly, so transactions may write the same key. */
#ifndef LINERA_KV_LEASEHOLDER_H
#define LINERA_KV_LEASEHOLDER_H

#include "kv/kv.h"
#include "range/route_map.h"

struct leaseholder_call {
    slice                             key;
    enum rpc_method                   method;
    const ProtobufCMessage           *request;
    const ProtobufCMessageDescriptor *answer;
    rpc_call_fn                      *serve; /* called if the lease is local */
    void                             *ctx;
    uint64_t                          extra_us; /* for each attempt of a large request */
};

/* Send the request to the leaseholder; *answer is in `a`. It is retried if the handler returns
 * SERIALIZATION or OUTCOME_UNKNOWN, or if the response is lost. So it may be served several times,
 * even after this call has returned. CONNECTION_FAILURE: no leaseholder responded in time. Other
 * errors are the handler's, or CANCELLED. */
status MAY_YIELD leaseholder_call(struct kv *kv, const struct leaseholder_call *call,
                                  struct arena *a, ProtobufCMessage **answer) MUST_CHECK;

/* Look up the leaseholders of `key` and of the following ranges, as meta_index_list() does. Only on
 * the store thread. */
size_t MAY_YIELD leaseholder_routes(struct kv *kv, slice key, size_t max, struct arena *a,
                                    struct route **out);

/* The id of the key's range if this store holds its lease; else 0. */
uint64_t leaseholder_range(struct kv *kv, slice key);

/* Read the cluster-wide newest version of the key; the value is a copy in `a`. SERIALIZATION: the
 * lease is not here. */
status MAY_YIELD leaseholder_get(struct kv *kv, slice key, struct arena *a,
                                 struct engine_value *out) MUST_CHECK;

/* Compare and swap: write the value if the key's newest version has timestamp *ts (0: no version),
 * and set *ts to that of the new version. SERIALIZATION: the key has changed, or the lease is not
 * here. OUTCOME_UNKNOWN: the write may still be applied. After other errors nothing is written. */
status MAY_YIELD leaseholder_replace(struct kv *kv, slice key, slice value, hlc_ts *ts) MUST_CHECK;

#endif

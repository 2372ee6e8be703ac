/* lib/kv/leaseholder.h: for a service of a higher layer that runs where the lease of a key is.
 *
 * leaseholder_call() brings a request there. The other functions work only under a lease of this
 * store, outside any transaction, and never ask another node. They take the key's lock for a
 * moment, so transactions may write the same key. */
#ifndef LINERA_KV_LEASEHOLDER_H
#define LINERA_KV_LEASEHOLDER_H

#include "kv/kv.h"

struct leaseholder_call {
    slice                             key;
    enum rpc_method                   method;
    const ProtobufCMessage           *request;
    const ProtobufCMessageDescriptor *answer;
    rpc_call_fn                      *serve; /* the method's handler; called if the lease is here */
    rpc_call_fn                      *stand_in; /* called if the leaseholder lacks the method */
    void                             *ctx;
};

/* Have the request served; *answer is in `a`. The request is repeated when the handler returns
 * SERIALIZATION or OUTCOME_UNKNOWN and when its answer is lost, so it may be served several times,
 * even after the call has returned. CONNECTION_FAILURE: no leaseholder has answered in time. Other
 * errors are the handler's, or CANCELLED. */
status MAY_YIELD leaseholder_call(struct kv *kv, const struct leaseholder_call *call,
                                  struct arena *a, ProtobufCMessage **answer) MUST_CHECK;

/* The id of the key's range if this store holds its lease; else 0. */
uint64_t leaseholder_range(struct kv *kv, slice key);

/* The newest version of the key in the whole cluster; the value is a copy in `a`. SERIALIZATION:
 * the lease is not here. */
status MAY_YIELD leaseholder_get(struct kv *kv, slice key, struct arena *a,
                                 struct engine_value *out) MUST_CHECK;

/* Write the value if the key's newest version has the timestamp *ts (0: it has no version), and set
 * *ts to that of the new version. SERIALIZATION: the key has changed, or the lease is not here.
 * OUTCOME_UNKNOWN: the write may still be applied. After other errors nothing is written. */
status MAY_YIELD leaseholder_replace(struct kv *kv, slice key, slice value, hlc_ts *ts) MUST_CHECK;

#endif

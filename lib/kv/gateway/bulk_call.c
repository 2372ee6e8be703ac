/* Sends the requests of large transactions. */
#include "kv/gateway/bulk_internal.h"
#include "kv/leaseholder.h"

enum { PROBE_US = 1000 * 1000, BYTE_US = 2 };

Bulk__Request bulk_request(Bulk__Request__Kind kind, uint64_t txn_id, struct kv_span span)
{
    Bulk__Request q = BULK__REQUEST__INIT;

    q.kind = kind;
    q.txn_id = txn_id;
    q.start = pb_bytes(span.start);
    q.end = pb_bytes(span.end);
    return q;
}

status bulk_call(struct bulk *b, const Bulk__Request *q, struct arena *a, const Bulk__Answer **out)
{
    struct leaseholder_call call = {.key = pb_slice(q->start),
                                    .method = RPC_KV_BULK,
                                    .request = &q->base,
                                    .answer = &bulk__answer__descriptor,
                                    .serve = local_serve_bulk,
                                    .ctx = b->kv->store,
                                    .extra_us = BYTE_US * q->batch.len};
    ProtobufCMessage       *answer;

    TRY_RETURN(env_sleep_us(b->kv->env, 1)); /* a cancellation point: local proposals have none */
    TRY_RETURN(leaseholder_call(b->kv, &call, a, &answer));
    *out = (const Bulk__Answer *)answer;
    if (slice_cmp(pb_slice((*out)->resume), call.key) <= 0)
        return status_new(ST_PROTOCOL_VIOLATION, "a leaseholder's response covers no keys");
    return STATUS_OK;
}

bool bulk_delays_reads(struct kv *kv, uint64_t node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    Bulk__Request               q = BULK__REQUEST__INIT;
    ProtobufCMessage           *answer = NULL;

    q.kind = BULK__REQUEST__KIND__PROBE;
    st_clear(rpc_call(kv_rpc(kv), node, RPC_KV_BULK, &q.base, env_deadline(kv->env, PROBE_US), a,
                      &bulk__answer__descriptor, &answer));
    return answer != NULL && ((const Bulk__Answer *)answer)->has_span_latches;
}

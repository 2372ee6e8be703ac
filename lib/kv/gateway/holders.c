#include "kv/blanket.h"
#include "kv/holders.h"

#include "kv/hash.h"
#include "kv/holders.pb-c.h"
#include "kv/kv_internal.h"
#include "kv/leaseholder.h"
#include "range/pb.h"

static status serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    struct kv                      *kv = ctx;
    const Linera__Holders__Request *q = (const Linera__Holders__Request *)request;
    Linera__Holders__Answer        *out = ARENA_NEW(a, Linera__Holders__Answer);
    struct kv_txn                   t = {.owner.id = env_rand64(kv->env) | 1};
    struct kv_lock l = {.key = pb_slice(q->key), .strength = LOCK_KEY_SHARE, .wait = LOCK_SKIP};
    bool           moved = false;
    status         st;

    (void)from;
    if (l.key.size == 0)
        return status_new(ST_PROTOCOL_VIOLATION, "a request for the holders of a lock has no key");
    /* A request for the lock waits until a new lease has collected the locks of the one before. */
    l.hash = key_hash(l.key);
    st = local_lock(kv, &t.owner, &l, &moved);
    kv_end(kv, &t, false);
    TRY_RETURN(st);
    TRY_RETURN(blankets_recall(kv, l.key, l.hash, true));
    if (moved || !replicator_holds(kv->replicator, &l.lease))
        return status_new(ST_SERIALIZATION, "the lease has moved");
    linera__holders__answer__init(out);
    out->ids = lock_holders(eval_locks(kv->evaluator), l.key, l.hash,
                            (enum lock_strength)q->strength, a, &out->n_ids);
    *answer = &out->base;
    return STATUS_OK;
}

void holders_serve(struct kv *kv)
{
    rpc_on_call(kv_rpc(kv), RPC_LOCK_HOLDERS, &linera__holders__request__descriptor, serve, kv);
}

status kv_lock_holders(struct kv *kv, slice key, enum lock_strength strength, struct arena *a,
                       uint64_t **ids, size_t *count)
{
    Linera__Holders__Request q = LINERA__HOLDERS__REQUEST__INIT;
    struct leaseholder_call  call = {.key = key,
                                     .method = RPC_LOCK_HOLDERS,
                                     .request = &q.base,
                                     .answer = &linera__holders__answer__descriptor,
                                     .serve = serve,
                                     .stand_in = serve,
                                     .ctx = kv};
    ProtobufCMessage        *answer;

    q.key = pb_bytes(key);
    q.strength = strength;
    TRY_RETURN(leaseholder_call(kv, &call, a, &answer));
    *ids = ((Linera__Holders__Answer *)answer)->ids;
    *count = ((Linera__Holders__Answer *)answer)->n_ids;
    return STATUS_OK;
}

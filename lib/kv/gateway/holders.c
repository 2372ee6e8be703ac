#include "kv/holders.h"

#include "env/store_thread.h"
#include "kv/gateway/gateway.h"
#include "kv/holders.pb-c.h"
#include "kv/leaseholder.h"

STORE_THREAD_CALL(status, kv_lock_holders, (struct kv *, kv), (slice, key),
                  (enum lock_strength, strength), (struct arena *, a), (uint64_t **, ids),
                  (size_t *, count));

status kv_lock_holders(struct kv *kv, slice key, enum lock_strength strength, struct arena *a,
                       uint64_t **ids, size_t *count)
{
    Linera__Holders__Request q = LINERA__HOLDERS__REQUEST__INIT;
    struct leaseholder_call  call = {.key = key,
                                     .method = RPC_LOCK_HOLDERS,
                                     .request = &q.base,
                                     .answer = &linera__holders__answer__descriptor,
                                     .serve = local_serve_holders,
                                     .ctx = kv->store};
    ProtobufCMessage        *answer;

    if (on_worker())
        return kv_lock_holders_on_store_thread(kv, key, strength, a, ids, count);
    q.key = pb_bytes(key);
    q.strength = strength;
    TRY_RETURN(leaseholder_call(kv, &call, a, &answer));
    *ids = ((Linera__Holders__Answer *)answer)->ids;
    *count = ((Linera__Holders__Answer *)answer)->n_ids;
    return STATUS_OK;
}

#include "kv/leaseholder.h"

#include "kv/gateway/gateway.h"
#include "kv/to_fast_path.h"
#include "kv/util/hash.h"

enum { ATTEMPT_US = 2 * 1000 * 1000 }; /* long enough for a commit */

size_t leaseholder_routes(struct kv *kv, slice key, size_t max, struct arena *a, struct route **out)
{
    return meta_index_list(local_meta_index(kv->store), key, max, a, out);
}

/* ---- calls ---- */

struct attempt {
    struct kv *kv;
    slice      key;
    uint64_t   node; /* 0: this node */
};

/* A local replica learns of a new leader long before the call times out. */
static bool has_other_leader(void *ctx)
{
    const struct attempt *t = ctx;
    struct range_lease    lease;
    uint64_t              node = 0;

    return local_find(t->kv->store, t->key, &lease, &node) == RANGE_HERE ||
           (node != 0 && node != t->node);
}

static status call_once(struct attempt *t, const struct leaseholder_call *call, struct arena *a,
                        ProtobufCMessage **answer)
{
    struct rpc_peer  self = {.node_id = kv_node_id(t->kv)};
    struct rpc_watch watch = {has_other_leader, t};
    status           st;

    if (t->node == 0)
        return call->serve(call->ctx, &self, call->request, a, answer);
    st = rpc_call_watched(kv_rpc(t->kv), t->node, call->method, call->request,
                          env_deadline(t->kv->env, ATTEMPT_US + call->extra_us), &watch, a,
                          call->answer, answer);
    if (status_code(st) != ST_FEATURE_NOT_SUPPORTED)
        return st;
    st_clear(st); /* that node is starting; a call here finds no lease, and so is repeated */
    return call->serve(call->ctx, &self, call->request, a, answer);
}

status leaseholder_call(struct kv *kv, const struct leaseholder_call *call, struct arena *a,
                        ProtobufCMessage **answer)
{
    struct attempts tries = {0};
    struct attempt  t = {.kv = kv, .key = call->key};

    for (;;) {
        status st;

        TRY_RETURN(attempt_next(kv, call->key, &tries, &t.node));
        st = call_once(&t, call, a, answer);
        if (st_ok(st))
            return STATUS_OK;
        if (status_code(st) == ST_SERIALIZATION) {
            st_clear(st);
            st = status_new(ST_CONNECTION_REFUSED, "the request was not served");
        }
        TRY_RETURN(attempt_failed(kv, &tries, &(struct ask){.key = call->key}, st));
    }
}

/* ---- under a local lease ---- */

uint64_t leaseholder_range(struct kv *kv, slice key)
{
    struct range_lease lease;
    uint64_t           node;

    return local_find(kv->store, key, &lease, &node) == RANGE_HERE ? lease.range_id : 0;
}

struct lease_token kv_lease_token(struct kv *kv)
{
    return fast_lease_token(kv->store);
}

static status lease_has_moved(void)
{
    return status_new(ST_SERIALIZATION, "the lease has moved");
}

/* The caller ends `t` with kv_end(), also after an error. */
static status lock_and_read(struct kv *kv, struct kv_txn *t, struct kv_lock *l)
{
    bool moved;

    t->owner.id = env_rand64(kv->env) | 1;
    l->hash = key_hash(l->key);
    l->strength = LOCK_UPDATE;
    l->read = true;
    TRY_RETURN(local_lock(kv->store, &t->owner, l, &moved));
    return moved ? lease_has_moved() : STATUS_OK;
}

status leaseholder_get(struct kv *kv, slice key, struct arena *a, struct engine_value *out)
{
    struct kv_txn  t = {0};
    struct kv_lock l = {.key = key, .arena = a};
    status         st = lock_and_read(kv, &t, &l);

    kv_end(kv, &t, false);
    *out = l.newest;
    return st;
}

status leaseholder_replace(struct kv *kv, slice key, slice value, hlc_ts *ts)
{
    struct kv_txn  t = {0};
    struct kv_lock l = {.key = key};
    status         st = lock_and_read(kv, &t, &l);

    if (st_ok(st))
        st = local_replace(kv->store, &l, value, ts);
    kv_end(kv, &t, false);
    return st;
}

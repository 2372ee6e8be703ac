/* The cache list (kv/row_cache.h) at a gateway, and the calls of the row cache. Each call is a
 * single attempt, since its caller is a loop that has other leases to renew. */
#include "kv/forwarding.h"
#include "kv/gateway/kv_route.h"
#include "kv/gateway/row_cache_internal.h"

enum { MS = 1000, CALL_US = 400 * MS, POLL_US = 1000 * MS, RETRY_US = 5 * MS, BUSY_US = 5000 * MS };

/* ---- calls ---- */

const Linera__ReadLease__Answer *cache_call(struct kv *kv, uint64_t node,
                                            const Linera__ReadLease__Request *q, struct arena *a)
{
    ProtobufCMessage *answer = NULL;
    status            st;

    if (node == kv->options.node_id)
        st = local_serve_read_lease(kv->store, &(struct rpc_peer){.node_id = node}, &q->base, a,
                                    &answer);
    else
        st = rpc_call(kv->options.rpc, node, RPC_LOAN, &q->base, env_deadline(kv->env, CALL_US), a,
                      &linera__read_lease__answer__descriptor, &answer);
    if (!st_ok(st))
        answer = NULL;
    st_clear(st);
    return (const Linera__ReadLease__Answer *)answer;
}

bool cache_ask(struct kv *kv, uint64_t node, struct ask *q)
{
    status st = node == kv->options.node_id
                    ? local_serve(kv->store, &q->request, q->arena, &q->answer)
                    : ask_node(kv, NULL, q, node, CALL_US);
    bool   is_served = st_ok(st) && !q->answer->moved;

    st_clear(st);
    if (!is_served)
        route_forget(kv, q->key);
    return is_served;
}

status cache_read_newest(struct kv *kv, Kv__ReadAt *out)
{
    kv__read_at__init(out);
    out->limit = out->observed = HLC_TS_MAX;
    out->untracked = true;
    return hlc_now(kv->options.clock, &out->ts);
}

/* ---- the list ---- */

uint64_t cache_list_add(struct kv *kv, slice index)
{
    SCOPED(arena) struct arena      *a = arena_new(env_heap(kv->env), NULL);
    Linera__ReadLease__Request       q = LINERA__READ_LEASE__REQUEST__INIT;
    uint64_t                         node = kv_leaseholder_of(kv, CACHE_LIST_KEY);
    const Linera__ReadLease__Answer *answer;

    q.listed_index = pb_bytes(index);
    answer = node != 0 ? cache_call(kv, node, &q, a) : NULL;
    return answer != NULL ? answer->listed_until_us : 0;
}

static bool MAY_YIELD poll_list(struct kv *kv)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    uint64_t                    node = kv_leaseholder_of(kv, CACHE_LIST_KEY);
    uint64_t                    polled_us = env_mono_us(kv->env);
    Kv__Get                     get = KV__GET__INIT;
    Kv__ReadAt                  at;
    struct ask                  q;
    status                      st = cache_read_newest(kv, &at);
    bool                        has_time = st_ok(st);

    st_clear(st);
    ask_init(&q, CACHE_LIST_KEY, a);
    get.key = pb_bytes(q.key);
    get.at = &at;
    q.request.of_case = KV__REQUEST__OF_GET;
    q.request.get = &get;
    if (node == 0 || !has_time || !cache_ask(kv, node, &q) ||
        q.answer->of_case != KV__ANSWER__OF_VERSION)
        return false;
    local_set_cache_list(kv->store, pb_slice(q.answer->version->value), polled_us);
    return true;
}

/* A follower of busy ranges keeps the list recent, so that their failover does not wait for a poll.
 * Other nodes poll only when they acquire a lease. */
void cache_list_main(struct env *env, void *arg)
{
    struct kv *kv = arg;
    uint64_t   busy_until_us = 0;

    while (!env_cancelled(env)) {
        uint64_t now_us = env_mono_us(env), pause_us = POLL_US;

        if (local_has_followed_writes(kv->store))
            busy_until_us = now_us + BUSY_US;
        if (now_us < busy_until_us || local_awaits_cache_list(kv->store))
            pause_us = poll_list(kv) ? POLL_US : POLL_US / 4;
        if (local_awaits_cache_list(kv->store))
            pause_us = RETRY_US;
        st_clear(env_wait(env, &kv->cache_list_wanted, env_deadline(env, pause_us)));
    }
}

void gateway_poll_cache_list(struct kv *kv)
{
    env_signal(kv->env, &kv->cache_list_wanted);
}

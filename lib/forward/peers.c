#include "forward/peers.h"

#include "env/store_thread.h"
#include "kv/forwarding.h"
#include "rpc/distance.h"
#include "rpc/version.h"

enum { KEPT_US = 20 * 1000 };

static struct peer_facts look_up(const struct kv *kv, uint64_t node_id)
{
    return (struct peer_facts){node_id, rpc_distance_us(kv_rpc(kv), node_id),
                               kv_health(kv, node_id) == PEER_SILENT,
                               rpc_may_be_older(kv_rpc(kv), node_id)};
}

STORE_THREAD_CALL_SYNC(struct peer_facts, look_up, (const struct kv *, kv), (uint64_t, node_id));

struct peer_facts peers_facts(struct peers *p, uint64_t node_id)
{
    struct known_peer *k = &p->known[node_id % ARRAY_LEN(p->known)];

    if (!on_worker())
        return look_up(p->kv, node_id);
    if (k->facts.node_id != node_id || env_mono_us(p->env) >= k->until_us)
        *k = (struct known_peer){look_up_on_store_thread(p->kv, node_id),
                                 env_deadline(p->env, KEPT_US)};
    return k->facts;
}

static uint64_t choose_any(const struct kv *kv)
{
    uint64_t nodes[8], chosen = 0;
    size_t   count = kv_nodes(kv, nodes, ARRAY_LEN(nodes));

    for (size_t i = 0; i < count; i++) {
        if (nodes[i] == kv_node_id(kv) || kv_health(kv, nodes[i]) == PEER_SILENT)
            continue;
        if (rpc_is_connected(kv_rpc(kv), nodes[i]))
            return nodes[i];
        chosen = nodes[i];
    }
    return chosen;
}

STORE_THREAD_CALL_SYNC(uint64_t, choose_any, (const struct kv *, kv));

uint64_t peers_any(struct peers *p)
{
    return VIA_STORE_THREAD(choose_any)(p->kv);
}

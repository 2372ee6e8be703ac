#include "rpc/reachability.h"

#include "rpc/rpc_internal.h"

bool rpc_is_gone(const struct rpc *r, const struct rpc_peer *peer, uint64_t silence_us)
{
    const struct node *n = umap_get(&r->nodes, peer->node_id);

    if (n == NULL || peer->node_id == r->self.node_id)
        return false;
    return n->incarnation > peer->incarnation || node_silence_us(n) > silence_us;
}

bool rpc_is_down(const struct rpc *r, uint64_t node_id)
{
    const struct node *n = umap_get(&r->nodes, node_id);

    if (n == NULL || node_id == r->self.node_id || n->links[RPC_CLASS_RAFT].failures == 0)
        return false;
    for (int i = 0; i < RPC_CLASS_COUNT; i++)
        if (link_channel(&n->links[i]) != NULL)
            return false;
    return !inbound_has_node(r, node_id);
}

bool rpc_is_suspected(const struct rpc *r, uint64_t node_id)
{
    enum { SILENCE_US = 2500 * 1000 };
    const struct node *n = r != NULL && r->suspects != NULL ? umap_get(&r->nodes, node_id) : NULL;

    return n != NULL && env_mono_us(r->env) - MAX(n->heard_us, r->detects_from_us) > SILENCE_US &&
           r->suspects(r->suspects_ctx, node_id);
}

void rpc_set_detector(struct rpc *r, bool (*suspects)(void *ctx, uint64_t node_id), void *ctx)
{
    r->suspects = suspects;
    r->suspects_ctx = ctx;
    r->detects_from_us = env_mono_us(r->env);
}

void rpc_expect_reports(struct rpc *r, bool expects)
{
    r->lacks_reports = !expects;
}

bool rpc_expects_reports(const struct rpc *r)
{
    return !r->lacks_reports;
}

hlc_ts rpc_clock_seen(const struct rpc *r, uint64_t node_id)
{
    const struct node *n = umap_get(&r->nodes, node_id);

    return n != NULL ? n->clock_seen : 0;
}

bool rpc_has_peers(const struct rpc *r)
{
    return r != NULL && r->has_peers;
}

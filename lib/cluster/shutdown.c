#include "cluster/shutdown.h"

#include "cluster/cluster_internal.h"
#include "rpc/reachability.h"

bool cluster_is_running(const struct cluster *c, const struct cluster_node *n)
{
    return n->id != c->node_id && n->live && !rpc_is_down(c->options.rpc, n->id);
}

struct cluster_census cluster_take_census(const struct cluster *c)
{
    struct cluster_census census = {0};

    for (struct cluster_node n = {0}; cluster_next_node(c, n.id, &n);) {
        const Cluster__Node *record = member_get(c, n.id)->record;

        if (n.state >= NODE_LOST)
            continue;
        census.members++;
        census.live += n.live;
        census.stopping += n.live && record->draining;
        census.paused += n.live && record->has_paused;
        census.is_pause_requested |= record->requests_pause && cluster_is_running(c, &n);
    }
    return census;
}

bool cluster_is_stopping(const struct cluster *c)
{
    return c->draining;
}

void cluster_request_pause(struct cluster *c)
{
    c->requests_pause = true;
    gossip_put_self(c);
}

void cluster_set_paused(struct cluster *c, bool has_paused)
{
    if (c->has_paused == has_paused)
        return;
    c->has_paused = has_paused;
    gossip_put_self(c);
}

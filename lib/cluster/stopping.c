#include "cluster/stopping.h"

#include "cluster/cluster_internal.h"

struct cluster_census cluster_take_census(const struct cluster *c)
{
    struct cluster_census census = {0};

    for (struct cluster_node n = {0}; cluster_next_node(c, n.id, &n);) {
        if (n.state >= NODE_LOST)
            continue;
        census.members++;
        census.live += n.live;
        census.stopping += n.live && member_get(c, n.id)->record->draining;
    }
    return census;
}

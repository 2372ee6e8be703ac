/* lib/cluster/stopping.h: which nodes are shutting down, according to gossip. */
#ifndef LINERA_CLUSTER_STOPPING_H
#define LINERA_CLUSTER_STOPPING_H

#include "cluster/membership.h"

struct cluster_census {
    size_t members, live;
    size_t stopping; /* live, and in an orderly shutdown; a drain by an operator does not count */
};

/* All counts include this node. */
struct cluster_census cluster_take_census(const struct cluster *c);

#endif

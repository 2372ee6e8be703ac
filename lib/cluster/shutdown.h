/* lib/cluster/shutdown.h: which nodes are shutting down, according to gossip. */
#ifndef LINERA_CLUSTER_SHUTDOWN_H
#define LINERA_CLUSTER_SHUTDOWN_H

#include "cluster/membership.h"

struct cluster_census {
    size_t members, live;
    size_t stopping;           /* live and shutting down gracefully; excludes an operator's drain */
    size_t paused;             /* live, and its sessions commit no writes */
    bool   is_pause_requested; /* by a node that is still connected */
};

/* All counts include this node. */
struct cluster_census cluster_take_census(const struct cluster *c);
bool                  cluster_is_stopping(const struct cluster *c); /* this node */

/* For a stopping node: ask all nodes to pause the writes of their sessions until it is gone. */
void cluster_request_pause(struct cluster *c);
void cluster_set_paused(struct cluster *c, bool has_paused);

struct cluster_node;
/* Whether another node is live, and has not just closed its connections. Nodes that share no range
 * may have no connection at all. */
bool cluster_is_running(const struct cluster *c, const struct cluster_node *n);

#endif

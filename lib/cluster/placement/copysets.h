/* lib/cluster/placement/copysets.h: which nodes of a large cluster should share ranges, as in
 * copyset replication (Cidon et al., 2013; docs/design/08-cluster.md, "Copysets").
 *
 * Stores that share a range exchange heartbeats. So each node has a bounded set of *neighbors*, and
 * the allocator keeps the replicas of a range on nodes that are all neighbors of each other. This
 * is a preference, which ranks below failure domains and zone rules.
 *
 * Nodes have fixed positions on a ring, as in consistent hashing. A node's neighbors are the next
 * few nodes of each region, and the nodes for which it is one of those. Every node derives the same
 * sets from gossip. A node that joins or leaves changes only the sets near its position. */
#ifndef LINERA_CLUSTER_PLACEMENT_COPYSETS_H
#define LINERA_CLUSTER_PLACEMENT_COPYSETS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/heap.h"

/* In a cluster up to this size, all nodes are neighbors. */
enum { COPYSETS_SMALL_CLUSTER = 12 };

struct copyset_node {
    uint64_t    id;
    const char *locality;
    bool        is_gone; /* dead, leaving or decommissioned: it only keeps its position unused */
    const char *machine; /* may be NULL */
};

struct copysets;

/* `nodes` lists all nodes that ever joined, in order of id. Returns NULL for a small cluster. */
struct copysets *copysets_new(struct heap *heap, const struct copyset_node *nodes, size_t count);
/* Both accept NULL. */
void             copysets_free(struct copysets *c);
bool             copysets_are_neighbors(const struct copysets *c, uint64_t x, uint64_t y);

#endif

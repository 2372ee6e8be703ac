/* lib/cluster/placement/scatter.h: plans how to spread one table's ranges over the nodes, which an
 * operator requests before load arrives. The allocator balances only the total number of ranges per
 * node, so one table's ranges may still be concentrated on a few nodes. */
#ifndef LINERA_CLUSTER_PLACEMENT_SCATTER_H
#define LINERA_CLUSTER_PLACEMENT_SCATTER_H

#include "cluster/ranges.h"

enum { SCATTER_NODES_MAX = 256 };

struct scatter_node {
    uint64_t    id;
    const char *machine; /* may be NULL */
};

/* The target node ids for a range's replicas and lease. */
struct scatter_plan {
    uint64_t range_id;
    uint64_t nodes[REPLICAS_MAX], was[REPLICAS_MAX];
    size_t   count;
    uint64_t leaseholder, was_leaseholder;
};

/* Make plans for ranges in key order, so that all nodes get the same number of their replicas and
 * leases, give or take one, with the fewest moves. No move brings replicas together on one machine.
 * Ranges that are being changed, or have more or
 * fewer replicas than the nodes allow, stay in place. This is a pure function. `plans` has space
 * for `count` plans. Returns the number of changes needed. */
size_t scatter_make_plans(const struct range_state *ranges, size_t count,
                          const struct scatter_node *nodes, size_t node_count,
                          struct scatter_plan *plans);

#endif

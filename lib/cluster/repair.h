/* lib/cluster/repair.h: keeps the ranges whose lease this node's store holds as the allocator wants
 * them: as many replicas as there should be, none on nodes that are dead or leave, all evenly
 * spread; and splits and merges them. One fiber decides. A few others carry the changes out, several
 * repairs at once, and tell each in the cluster's events with its reason. */
#ifndef LINERA_CLUSTER_REPAIR_H
#define LINERA_CLUSTER_REPAIR_H

#include "cluster/placement.h"
#include "cluster/ranges.h"
#include "txn/txn.h"

struct repair;

/* Pointers are borrowed. */
struct repair_options {
    struct placement  *placement;
    struct ranges     *ranges;
    struct txn_system *txns;
};

status repair_start(struct env *env, const struct repair_options *options, struct repair **out)
    MUST_CHECK;
/* Waits for the changes under way to end. Accepts NULL. */
void MAY_YIELD repair_stop(struct repair *r);

#endif

/* lib/cluster/repair.h: keeps the ranges whose lease this node's store holds as the allocator wants
 * them: as many replicas as there should be, none on nodes that are dead or leave, all evenly
 * spread. One fiber, one change at a time, each told in the cluster's events with its reason. */
#ifndef LINERA_CLUSTER_REPAIR_H
#define LINERA_CLUSTER_REPAIR_H

#include "cluster/membership.h"
#include "cluster/ranges.h"
#include "range/store.h"
#include "txn/txn.h"

struct repair;

/* Zeroes mean the default. Pointers are borrowed. */
struct repair_options {
    struct store      *store;
    struct cluster    *cluster;
    struct ranges     *ranges;
    struct txn_system *txns;
    uint64_t           interval_us; /* between two looks when nothing has changed (5 s) */
};

status repair_start(struct env *env, const struct repair_options *options, struct repair **out)
    MUST_CHECK;
/* Waits for a change under way to end. Accepts NULL. */
void MAY_YIELD repair_stop(struct repair *r);

#endif

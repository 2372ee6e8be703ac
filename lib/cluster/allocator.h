/* lib/cluster/allocator.h: where a range's replicas and its lease should be: one decision at a
 * time, from what is known of the nodes. Pure: no I/O, no clock, the same answer for the same
 * input.
 *
 * Rules, the first that applies (numbers are in allocator.c):
 *  1. A range that is being changed is left alone, a joint configuration, too: whoever leads leaves
 *     it. A learner that nobody is adding is taken away: who began with it has crashed or lost the
 *     lease, and the range would stay as it is for ever.
 *  2. A replica on a node that is dead or is to leave gets a substitute elsewhere, in one step:
 *     none is taken away before another is there.
 *  3. A range has as many voters as are wanted, as far as there are nodes; but an odd number, since
 *     an even one survives no more failures than one less.
 *  4. The lease is on a live node that is not about to stop, and has room, if another one has.
 *  5. Replicas, then leases, move from nodes with many to nodes with few, when that makes them more
 *     alike and is worth it. */
#ifndef LINERA_CLUSTER_ALLOCATOR_H
#define LINERA_CLUSTER_ALLOCATOR_H

#include "range/store.h"

enum { ALLOCATOR_NODES_MAX = 256 };

struct allocator_node {
    uint64_t    id;
    bool        live;     /* answers now */
    bool        dead;     /* has not for so long that its replicas are given up */
    bool        draining; /* takes no leases */
    bool        leaving;  /* is decommissioned: takes no replicas, and gives up those it has */
    uint64_t    ranges, leases;
    uint64_t    bytes_used, bytes_available;
    const char *locality; /* "region=a,zone=b"; replicas are spread over it. NULL: not known */
};

struct allocator_input {
    const struct range_desc     *range;
    uint64_t                     leaseholder; /* node */
    bool                         is_changing; /* the leaseholder is at it */
    const struct allocator_node *nodes;
    size_t                       node_count;
    size_t                       replicas_wanted; /* 0: 3 */
    bool                         balance;         /* rule 5 */
};

enum allocator_action {
    ALLOCATOR_NOTHING,
    ALLOCATOR_CHANGE_REPLICAS, /* add a replica on `to`, remove the one on `from`; 0: none */
    ALLOCATOR_MOVE_LEASE,      /* to `to` */
};

struct allocator_decision {
    enum allocator_action action;
    uint64_t              from, to;
    const char           *reason; /* for people; static */
};

struct allocator_decision allocator_decide(const struct allocator_input *in);

/* How many voters a range should have when that many nodes can have one. */
size_t allocator_voters(size_t wanted, size_t nodes);

#endif

/* lib/cluster/allocator.h: where a range's replicas and its lease should be: one decision at a
 * time, from what is known of the nodes. Pure: no I/O, no clock, the same answer for the same
 * input.
 *
 * Rules, the first that applies. These are needs (allocator.c):
 *  1. A range that is being changed is left alone, a joint configuration, too: its leader leaves
 *     it. A learner that nobody is adding is removed: the node that added it has crashed or lost
 *     the lease, and the range would stay as it is for ever.
 *  2. The lease is on a live node that is not about to stop, and has room, if another one has.
 *  3. A replica on a node that is dead or is to leave gets a substitute elsewhere, in one step:
 *     none is taken away before another is there.
 *  4. A range has as many voters as are wanted, as far as there are nodes; but an odd number, since
 *     an even one survives no more failures than one less. Beside a silent voter it gets no further
 *     one that its quorum would need.
 * For a range with a zone rule, zone_fit.h takes the place of rules 3 and 4, and no improvement may
 * take the range further from that rule.
 * These are improvements (balance.c, docs/design/08-cluster.md):
 *  5. The lease goes to the node that leases are pinned to.
 *  6. Replicas move to other failure domains.
 *  7. The lease follows its clients, or else the ranges that it is used with.
 *  8. An overloaded node gives up leases, then replicas.
 *  9. Replicas leave nodes whose disks are fuller, or that write more, than others.
 * 10. Replicas, then leases, move from nodes with many to nodes with few.
 * A rule from 9 on makes no move that would give an earlier rule a reason to act. No improvement
 * copies a range that has a replica on a silent node: the range would depend on the new one at once. */
#ifndef LINERA_CLUSTER_ALLOCATOR_H
#define LINERA_CLUSTER_ALLOCATOR_H

#include "cluster/zone_rule.h"
#include "range/descriptor.h"

enum { ALLOCATOR_NODES_MAX = 1024 };

/* Rates are by the second. */
struct allocator_node {
    uint64_t    id;
    bool        live;     /* answers now */
    bool        dead;     /* has not for so long that its replicas are given up */
    bool        draining; /* takes no leases */
    bool        leaving;  /* is decommissioned: takes no replicas, and gives up those it has */
    bool        strained; /* allocator_is_above() has been true for long enough */
    uint64_t    ranges, leases;
    uint64_t    bytes_used, bytes_available;
    uint64_t    cpu_us, lasting_cpu_us, writes;
    const char *locality; /* "region=a,zone=b"; replicas are spread over it. NULL: not known */
};

/* What holds for all ranges. */
struct allocator_policy {
    bool     balance;        /* rules 6, 9 and 10 */
    bool     balance_load;   /* rule 8, and the second part of rule 7 */
    bool     follow_clients; /* the first part of rule 7 */
    bool     keeps_ties;     /* also a saturated node: it may yet give away whole tenants */
    uint64_t pinned;         /* rule 5: a node; 0: none */
    uint64_t busy_cpu_us;    /* below this no node is overloaded */
    /* Of the nodes that take leases; see allocator_survey(). */
    uint64_t mean_cpu_us, mean_lasting_cpu_us, mean_writes, mean_ranges;
    bool     has_vacancy; /* one of them has no lease */
};

/* Set the means, and has_vacancy. */
void allocator_survey(struct allocator_policy *p, const struct allocator_node *nodes, size_t count);
/* Whether the node is busy, and clearly busier than the mean. */
bool allocator_is_above(const struct allocator_policy *p, const struct allocator_node *n);
/* Whether it has also been so for long enough. */
bool allocator_is_overloaded(const struct allocator_policy *p, const struct allocator_node *n);
/* Whether its worker has next to no time left. */
bool allocator_is_saturated(const struct allocator_node *n);

/* What a range costs the nodes that have it, and what ties it to a node. */
struct allocator_load {
    uint64_t lease_cpu_us, lasting_cpu_us;  /* at the leaseholder */
    uint64_t replica_cpu_us, writes, bytes; /* at each replica */
    uint64_t client;  /* the node whose clients have long done most of its work; 0: none */
    uint64_t partner; /* another node that leads what most of its transactions use; 0: none */
    bool     is_tied; /* many of its transactions use other ranges of its leaseholder */
};

struct allocator_input {
    const struct range_desc     *range;
    uint64_t                     leaseholder; /* node */
    bool                         is_changing; /* the leaseholder is at it */
    bool                         is_held;     /* was placed by hand: no rule from 6 on */
    bool                         is_resting;  /* has just moved: no rule from 7 on */
    const struct allocator_node *nodes;       /* in order of id */
    size_t                       node_count;
    size_t                       replicas_wanted; /* 0: 3 */
    const struct zone_rule      *rule;            /* of its first key; NULL: none */
    bool                         has_border;      /* other keys have another: it is to be split */
    unsigned                     lagging; /* a bit for each replica whose log is far behind */
    struct allocator_policy      policy;
    struct allocator_load        load;
};

enum allocator_action {
    ALLOCATOR_NOTHING,
    ALLOCATOR_CHANGE_REPLICAS, /* add a replica on `to`, remove the one on `from`; 0: none */
    ALLOCATOR_MOVE_LEASE,      /* to `to` */
};

/* The numbers are sent to other nodes. */
enum allocator_motive {
    MOTIVE_NEED = 0,
    MOTIVE_PIN = 1,
    MOTIVE_DOMAINS = 2,
    MOTIVE_CLIENTS = 3,
    MOTIVE_PARTNER = 4,
    MOTIVE_LOAD = 5,
    MOTIVE_SPACE = 6,
    MOTIVE_WRITES = 7,
    MOTIVE_COUNT = 8,
    MOTIVE_FIRST_LEASE = 9,
};

/* What a node gets by a decision. */
struct allocator_move {
    enum allocator_motive motive;
    bool                  replica, lease; /* both: the lease follows the new replica */
    uint64_t              cpu_us, lasting_cpu_us, writes, bytes;
};

struct allocator_decision {
    enum allocator_action action;
    uint64_t              from, to;
    bool                  adds_non_voter; /* else `to` votes, also if it is a non-voter now */
    struct allocator_move move;
    /* For people; static. The last two say why these move or stay, and are never NULL. */
    const char           *reason, *why_replicas, *why_lease;
};

struct allocator_decision allocator_decide(const struct allocator_input *in);

/* For leases that move together. Where this one goes, whatever ties it: by rule 8, or else from a
 * busy node to one without a lease. And how it gets to the node `to`, whatever that is worth.
 * ALLOCATOR_NOTHING: nowhere, or it cannot. */
struct allocator_decision allocator_shed_lease(const struct allocator_input *in);
struct allocator_decision allocator_send_lease(const struct allocator_input *in, uint64_t to);

/* Whether the move is an improvement. The allocator asks this of what it has heard of the two
 * nodes; each of them asks again with its own figures, which include the moves under way. */
bool allocator_is_worth(const struct allocator_policy *p, const struct allocator_move *m,
                        const struct allocator_node *from, const struct allocator_node *to);
/* Add the move to the node's figures, or take it off. */
void allocator_count(struct allocator_node *n, const struct allocator_move *m, bool gains);

/* NULL: it is not among the nodes, which are in order of id. */
const struct allocator_node *allocator_find(const struct allocator_node *nodes, size_t count,
                                            uint64_t id);

/* How many voters a range should have when that many nodes can have one. */
size_t allocator_voters(size_t wanted, size_t nodes);

#endif

/* lib/cluster/placement/allocator.h: decides where a range's replicas and lease should be, like
 * CockroachDB's allocator. It returns one decision at a time. It is a pure function of its input,
 * without I/O or a clock.
 *
 * The first rule that applies wins. Rules 1 to 4 are *needs* (allocator.c):
 * 1. A range that is being changed is left alone. So is a joint configuration, which the leader
 *    exits automatically. An orphaned learner is removed: the node that added it crashed or lost
 *    the lease, and the learner would otherwise stay forever.
 * 2. The lease must be on a live node that is not about to stop, and whose disk is not full unless
 *    the others are too.
 * 3. A replica on a dead or decommissioning node is replaced in one step, so it is never removed
 *    before its replacement exists.
 * 4. A range has the configured number of voters, as far as there are nodes. The number is odd,
 *    because an even number tolerates no more failures than one less. While a voter is
 *    unresponsive, no voter is added that the quorum would depend on. No two voters share a
 *    machine while another machine could take one.
 *
 * For a range with a zone rule, zone_fit.h replaces rules 3 and 4, and no improvement may take the
 * range further from its rule. The remaining rules are *improvements* (balance.c,
 * docs/design/08-cluster.md):
 * 5. The lease moves to the node that leases are pinned to, or else away from an outlier.
 * 6. Replicas spread over failure domains, and then gather in one copyset (copysets.h). An
 *    overloaded node first tries rules 7 and 8.
 * 7. The lease follows its clients, or else the ranges that it is used with.
 * 8. An overloaded node sheds leases, then replicas.
 * 9. Replicas leave nodes that have fuller disks or more writes than others.
 * 10. Replicas, then leases, move from nodes with many to nodes with few.
 *
 * Rules 9 and 10 make no move that would trigger an earlier rule. No improvement copies a range
 * that has a replica on an unresponsive node, because the range would immediately depend on the new
 * replica. */
#ifndef LINERA_CLUSTER_PLACEMENT_ALLOCATOR_H
#define LINERA_CLUSTER_PLACEMENT_ALLOCATOR_H

#include "cluster/placement/copysets.h"
#include "cluster/zones/zone_rule.h"
#include "range/descriptor.h"

enum { ALLOCATOR_NODES_MAX = 1024 };

/* Rates are per second. CPU times are relative to the node's capacity (load_gauge.h). */
struct allocator_node {
    uint64_t    id;
    bool        live;     /* currently responding */
    bool        dead;     /* unresponsive for so long that its replicas are replaced */
    bool        draining; /* takes no leases */
    bool        slow;     /* it is draining because of its disk */
    bool        outlier;  /* takes a lease only for a pin or a zone rule (cluster/health.h) */
    bool        leaving;  /* being decommissioned: takes no replicas, and sheds its own */
    bool        strained; /* allocator_is_above() has been true for long enough */
    uint64_t    ranges, leases;
    uint64_t    bytes_used, bytes_available;
    uint64_t    cpu_us, lasting_cpu_us, writes;
    const char *locality; /* "region=a,zone=b", for spreading replicas; NULL: unknown */
    const char *machine;  /* likewise */
};

/* Settings and statistics that apply to all ranges. */
struct allocator_policy {
    bool     balance;        /* rules 6, 9 and 10 */
    bool     balance_load;   /* rule 8, and the second part of rule 7 */
    bool     follow_clients; /* the first part of rule 7 */
    bool     is_saturated;   /* the leaseholder has almost no CPU time left */
    bool     keeps_ties;     /* even a saturated node: its splits may yet relieve it */
    bool     has_slow_disks; /* a move would stall its range for seconds: skip rules 7 and later */
    uint64_t pinned;         /* rule 5: a node; 0: none */
    uint64_t busy_cpu_us;    /* below this no node is overloaded */
    /* Statistics of the nodes that accept leases; see allocator_survey(). */
    uint64_t mean_cpu_us, mean_lasting_cpu_us, mean_writes;
    uint64_t giving_ranges; /* rule 10 takes no replica from a node with fewer */
};

/* Compute the statistics. */
void allocator_survey(struct allocator_policy *p, const struct allocator_node *nodes, size_t count);
/* Whether the average node is so busy that loads no longer show which has time to spare. */
bool allocator_is_full(const struct allocator_policy *p);
/* Whether the node is busy, and busier than the mean by a margin. */
bool allocator_is_above(const struct allocator_policy *p, const struct allocator_node *n);
/* Whether its excess is large, or lasting. */
bool allocator_is_clearly_above(const struct allocator_policy *p, const struct allocator_node *n);
/* Whether it has been above the mean for long enough. */
bool allocator_is_overloaded(const struct allocator_policy *p, const struct allocator_node *n);

/* The load that a range puts on its nodes, and its affinity to particular nodes. */
struct allocator_load {
    uint64_t lease_cpu_us, lasting_cpu_us;  /* at the leaseholder */
    uint64_t replica_cpu_us, writes, bytes; /* at each replica */
    uint64_t client;       /* the node whose clients have long caused most of its work, or 0 */
    uint64_t favourite;    /* the node whose clients cause a large part of its recent work, or 0 */
    uint64_t partner;      /* another node that leads data used by most of its transactions, or 0 */
    bool     is_family;    /* it has some values of a family, and may be in use */
    bool     is_misplaced; /* it is about to be merged into the ranges of its family */
    bool     is_dominant;  /* it has over a quarter of its node's work, and more than the mean */
    bool     is_tied;      /* many of its transactions use other ranges of its leaseholder */
};

struct allocator_input {
    const struct range_desc     *range;
    uint64_t                     leaseholder; /* node id */
    bool                         is_changing; /* the leaseholder is changing the range */
    bool                         is_manual;   /* placed manually: skip rules 6 and later */
    bool                         is_resting;  /* moved recently: skip rules 7 and later */
    const struct allocator_node *nodes;       /* in order of id */
    size_t                       node_count;
    const struct copysets       *copysets;        /* of those nodes; may be NULL */
    size_t                       replicas_wanted; /* 0: 3 */
    const struct zone_rule      *rule;            /* of its first key; NULL: none */
    bool                         has_border; /* it spans several zone rules, and must be split */
    unsigned                     lagging;    /* a bit for each replica whose log is far behind */
    struct allocator_policy      policy;
    struct allocator_load        load;
};

enum allocator_action {
    ALLOCATOR_NOTHING,
    ALLOCATOR_CHANGE_REPLICAS, /* add a replica on `to`, remove the one on `from`; 0: none */
    ALLOCATOR_MOVE_LEASE,      /* to `to` */
};

/* These values are sent to other nodes. */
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
};

/* The load that a decision moves to a node. */
struct allocator_move {
    enum allocator_motive motive;
    bool                  replica, lease; /* both: the lease follows the new replica */
    uint64_t              cpu_us, lasting_cpu_us, writes, bytes;
};

struct allocator_decision {
    enum allocator_action action;
    uint64_t              from, to;
    bool                  adds_non_voter; /* otherwise `to` votes, even if it is a non-voter now */
    struct allocator_move move;
    /* Static explanations for operators. The last two say why the replicas and the lease move or
     * stay, and are never NULL. */
    const char           *reason, *why_replicas, *why_lease;
};

struct allocator_decision allocator_decide(const struct allocator_input *in);

/* Whether the move is an improvement. The allocator evaluates this with gossiped statistics. Each
 * of the two nodes evaluates it again with its own statistics, which include the moves in
 * progress. */
bool allocator_is_beneficial(const struct allocator_policy *p, const struct allocator_move *m,
                             const struct allocator_node *from, const struct allocator_node *to);
/* Add the move to the node's statistics, or subtract it. */
void allocator_count(struct allocator_node *n, const struct allocator_move *m, bool gains);

/* Find a node in an array sorted by id. Returns NULL if it is missing. */
const struct allocator_node *allocator_find(const struct allocator_node *nodes, size_t count,
                                            uint64_t id);

/* How many voters a range should have if `nodes` nodes can hold one. */
size_t allocator_voters(size_t wanted, size_t nodes);

#endif

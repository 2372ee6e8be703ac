/* lib/cluster/placement/allocator_internal.h: definitions shared by allocator.c, balance.c and
 * zone_fit.c. */
#ifndef LINERA_CLUSTER_PLACEMENT_ALLOCATOR_INTERNAL_H
#define LINERA_CLUSTER_PLACEMENT_ALLOCATOR_INTERNAL_H

#include "base/assert.h"
#include "cluster/placement/allocator.h"

static inline const struct allocator_node *find_node(const struct allocator_input *in, uint64_t id)
{
    return allocator_find(in->nodes, in->node_count, id);
}

/* Whether the node's disk is so full that it refuses writes. */
static inline bool is_disk_full(const struct allocator_node *n)
{
    return n->bytes_used > 0 && n->bytes_available == 0;
}

static inline bool is_active(const struct allocator_node *n)
{
    return n != NULL && n->live && !n->dead && !n->draining && !n->leaving;
}

/* Whether the node has a replica that votes. */
static inline bool allocator_votes(const struct allocator_input *in, uint64_t id)
{
    const struct replica_desc *r = range_desc_on_node(in->range, id);

    return r != NULL && replica_type_votes(r->type);
}

#define ALLOCATOR_SHARED_MACHINE "another voter is on the same machine"

/* ---- allocator.c ---- */

/* Decisions with MOTIVE_NEED. */
struct allocator_decision allocator_change_replicas(const struct allocator_input *in, uint64_t from,
                                                    uint64_t to, const char *reason);
struct allocator_decision allocator_move_lease(const struct allocator_input *in, uint64_t to,
                                               const char *reason);

/* How full the node's disk would be with `more` bytes. */
uint64_t allocator_fill_percent(const struct allocator_node *n, uint64_t more);
bool     allocator_can_take(const struct allocator_input *in, const struct allocator_node *n);
/* Non-voters do not count. */
bool     allocator_has_absent_replica(const struct allocator_input *in);
/* The number of locality tiers that the node shares with the range's other replicas, ignoring the
 * one on `leaving`. A voter on the same machine outweighs all tiers. */
size_t allocator_locality_overlap(const struct allocator_input *in, const struct allocator_node *n,
                                  uint64_t leaving);
/* The number of the range's other replicas that are not the node's neighbors (copysets.h), ignoring
 * the one on `leaving`. */
size_t allocator_non_neighbors(const struct allocator_input *in, const struct allocator_node *n,
                               uint64_t leaving);
/* The sort key for choosing a node for a new replica: neighbors first, then few ranges. */
uint64_t allocator_target_rank(const struct allocator_input *in, const struct allocator_node *n,
                               uint64_t leaving);
/* A node's `figure` as a sort key for choosing the minimum. In a large cluster it gets a per-range
 * jitter; otherwise all leaseholders would choose the same node. */
uint64_t allocator_rank(const struct allocator_input *in, const struct allocator_node *n,
                        uint64_t figure);
/* The best node for a new replica when the one on `leaving` is removed, among nodes whose locality
 * overlap is below `crowd_below`. NULL if no node qualifies. */
const struct allocator_node *allocator_best_target(const struct allocator_input *in,
                                                   uint64_t leaving, size_t crowd_below);

/* ---- balance.c ---- */

/* Apply rules 5 and later to a range that needs no repair. */
void balance_decide(const struct allocator_input *in, struct allocator_decision *out);

/* Returns false if a voter is unresponsive, and with one more voter the existing live ones would
 * not form a quorum. */
bool allocator_may_add_voter(const struct allocator_input *in);

#endif

/* lib/cluster/ranges.h: the cluster's ranges, whichever nodes have them, for those who look after
 * it.
 *
 * What changes a range is done by its leaseholder; any node can be asked and passes it on. Lists
 * are put together from what all nodes know that can be reached; none of this waits for a range
 * that has no leader. */
#ifndef LINERA_CLUSTER_RANGES_H
#define LINERA_CLUSTER_RANGES_H

#include "base/arena.h"
#include "cluster/membership.h"
#include "cluster/placement.h"
#include "cluster/zone_fit.h"
#include "range/store_compare.h"

struct ranges;

/* Serve RPC_RANGE_ADMIN. The arguments are borrowed. On success *out belongs to the
 * caller. The last two are NULL for a node in memory: its one range cannot be changed or compared, and
 * its figures of Raft and of load are UINT64_MAX. */
struct ranges *ranges_open(struct env *env, struct rpc *rpc, struct cluster *cluster,
                           struct store *store, struct placement *placement);
/* Accepts NULL. */
void MAY_YIELD ranges_close(struct ranges *r);

struct range_state {
    struct range_desc desc;       /* its slices are in the arena */
    uint64_t match[REPLICAS_MAX]; /* of each replica: its log is the leader's up to there */
    uint64_t leaseholder;         /* node; 0: none is known */
    uint64_t term, commit, applied, last;
    uint64_t commit_term, last_term; /* of the entries there */
    uint64_t size;                   /* bytes, about */
    uint64_t reads_per_s, writes_per_s;
    bool     is_settling;     /* a quorum may still count by the replicas before `desc` */
    Cluster__RangeLoad *load; /* in the arena; NULL: the leaseholder has not told it */
};

/* The first `limit` ranges with keys in [start, end), in order of key. */
status MAY_YIELD ranges_list(struct ranges *r, struct arena *a, slice start, slice end,
                             size_t limit, struct range_state **out, size_t *count) MUST_CHECK;
/* UNDEFINED_OBJECT: no live node knows it. WRONG_STATE: one that may know it does not answer. */
status MAY_YIELD ranges_get(struct ranges *r, struct arena *a, uint64_t range_id,
                            struct range_state *out) MUST_CHECK;

/* What the replica here says of itself, and all other nodes of theirs that have keys in common with
 * it. UNDEFINED_OBJECT: there is none here. Errors of rpc_call(): a node that was neither given up
 * nor decommissioned does not answer. */
status MAY_YIELD ranges_ask_all(struct ranges *r, struct arena *a, uint64_t range_id,
                                struct range_state *own, struct range_state **others, size_t *count)
    MUST_CHECK;

/* Whether every range has as many voters as `nodes` nodes allow, or as those that are known if there
 * are more of them. WRONG_STATE: it has not; the message says which. */
status MAY_YIELD ranges_check_copies(struct ranges *r, size_t nodes) MUST_CHECK;

/* zone_list_violations() by this node's copy of the rules. A range with several rules lacks a split. */
size_t ranges_list_violations(struct ranges *r, struct arena *a, const struct range_state *s,
                              struct zone_violation out[ZONE_VIOLATIONS_MAX]);

/* store_compare() of the voters of the range that has `start`, up to `end`. It outlasts elections
 * and changes of the range; what still cannot be compared is among out->failures. WRONG_STATE: no
 * node that answers has the key. */
status MAY_YIELD ranges_compare(struct ranges *r, struct arena *a, slice start, slice end,
                                struct comparison *out) MUST_CHECK;

/* These return when it is done, with the errors of store.h. UNDEFINED_OBJECT: there is no such
 * range; WRONG_STATE: it has no leader now. `new_id` is a number that no range has had. */
status MAY_YIELD ranges_split(struct ranges *r, uint64_t range_id, slice key, uint64_t new_id)
    MUST_CHECK;
/* `from` or `to` may be 0: only add, or only remove. After these two the allocator leaves the range
 * alone for range.hold_ms. */
status MAY_YIELD ranges_move(struct ranges *r, uint64_t range_id, uint64_t from, uint64_t to)
    MUST_CHECK;
status MAY_YIELD ranges_transfer_lease(struct ranges *r, uint64_t range_id, uint64_t to) MUST_CHECK;

/* Let the range take over its right neighbour, which first moves to its nodes. `right_id` is the
 * neighbour that is meant; 0: whichever it is. WRONG_STATE: it has no such neighbour. */
status MAY_YIELD ranges_merge(struct ranges *r, uint64_t range_id, uint64_t right_id) MUST_CHECK;

/* Spread the ranges with keys in [start, end) over the nodes that are up and stay (scatter.h). Those
 * whose zone rule names places are left to the allocator.
 * *changes: how many that takes; they are made in the background. WRONG_STATE: others are still
 * being spread. */
status MAY_YIELD ranges_scatter(struct ranges *r, slice start, slice end, uint64_t *changes)
    MUST_CHECK;

#endif

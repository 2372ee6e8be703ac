/* lib/cluster/ranges.h: administration of the cluster's ranges: list, split, merge, move, compare
 * and scatter.
 *
 * Any node accepts a change and forwards it to the range's leaseholder. Lists come from the
 * leaseholders, or else from any replicas, and never wait for a range that has no leader. */
#ifndef LINERA_CLUSTER_RANGES_H
#define LINERA_CLUSTER_RANGES_H

#include "base/arena.h"
#include "cluster/membership.h"
#include "cluster/placement/placement.h"
#include "cluster/zones/zone_fit.h"
#include "range/replica/store_compare.h"

struct ranges;

/* Serve RPC_RANGE_ADMIN. The arguments are borrowed, and the caller owns the result. The last two
 * are NULL for an in-memory node: its single range cannot be changed or compared, and its Raft and
 * load statistics are UINT64_MAX. */
struct ranges *ranges_open(struct env *env, struct rpc *rpc, struct cluster *cluster,
                           struct store *store, struct placement *placement);
/* Accepts NULL. */
void MAY_YIELD ranges_close(struct ranges *r);

struct range_state {
    struct range_desc desc;       /* its slices are in the arena */
    struct kv_span    span;       /* in a list: the one that this entry is for; else the first */
    uint64_t match[REPLICAS_MAX]; /* per replica: its log matches the leader's up to this index */
    uint64_t leaseholder;         /* node; 0: none is known */
    uint64_t term, commit, applied, last;
    uint64_t commit_term, last_term; /* of the entries `commit` and `last` */
    uint64_t size;                   /* approximate, in bytes */
    uint64_t reads_per_s, writes_per_s;
    bool     is_settling;     /* a quorum may still use the configuration before `desc` */
    Cluster__RangeLoad *load; /* in the arena; NULL: not reported by the leaseholder */
};

/* The first `limit` spans with keys in [start, end), in order of key. A range has an entry for each
 * of its spans. */
status MAY_YIELD ranges_list(struct ranges *r, struct arena *a, slice start, slice end,
                             size_t limit, struct range_state **out, size_t *count) MUST_CHECK;
/* Whether this is the range's first entry in a list that began at `start`. */
bool             ranges_is_first_entry(const struct range_state *s, slice start);
/* UNDEFINED_OBJECT: no live node knows the range. WRONG_STATE: a node that may know it does not
 * respond. */
status MAY_YIELD ranges_get(struct ranges *r, struct arena *a, uint64_t range_id,
                            struct range_state *out) MUST_CHECK;

struct range_survivors {
    struct range_state own, *others; /* those of other nodes that overlap its keys */
    size_t             count;
    /* Nodes of own.desc whose replicas can never return: lost nodes, and those that have
     * removed the replica or left the cluster. */
    uint64_t           gone[REPLICAS_MAX];
    size_t             gone_count;
    bool               has_missed_removal; /* some of them are not lost nodes */
};

/* UNDEFINED_OBJECT: this node has no replica. Errors of rpc_call(): a node that is neither lost nor
 * decommissioned does not respond. */
status MAY_YIELD ranges_ask_all(struct ranges *r, struct arena *a, uint64_t range_id,
                                struct range_survivors *out) MUST_CHECK;

/* The ranges whose leaseholders report them as healthy: they have all their voters, on nodes that
 * are live and not leaving, obey their zone rule, are not changing, and have no advice. Set the
 * first three fields, and zero the rest. */
struct range_survey {
    struct arena   *arena;
    size_t          nodes;       /* as for ranges_check_copies() */
    bool            only_voters; /* it suffices that some replica lists enough voters */
    bool            is_taken;
    struct kv_span *healthy;
    size_t          count, at;
};
/* For a caller that pages through ranges_list() to find problems: move `from`, the end of its last
 * page, past healthy ranges. Returns false at the end of the key space, where `from` is empty. All
 * calls together ask each node at most once. Only on the store thread. */
bool MAY_YIELD ranges_skip_healthy(struct ranges *r, struct range_survey *s, struct buf *from);

/* Check that every range has as many voters as `nodes` nodes allow, or as the known nodes allow if
 * there are more of those. WRONG_STATE: the message names an under-replicated range. */
status MAY_YIELD ranges_check_copies(struct ranges *r, size_t nodes) MUST_CHECK;

/* zone_list_violations() with this node's copy of the rules. A range that spans several rules is
 * reported as needing a split. */
size_t ranges_list_violations(struct ranges *r, struct arena *a, const struct range_state *s,
                              struct zone_violation out[ZONE_VIOLATIONS_MAX]);

/* Run store_compare() on the voters of the range that contains `start`, up to `end`. Retries across
 * elections and range changes; what still cannot be compared is listed in out->failures.
 * WRONG_STATE: no responding node has the key. */
status MAY_YIELD ranges_compare(struct ranges *r, struct arena *a, slice start, slice end,
                                struct comparison *out) MUST_CHECK;

/* These functions return when the change is complete, with the errors of store.h. UNDEFINED_OBJECT:
 * there is no such range. WRONG_STATE: it has no leader now. `new_id` must be an unused range
 * id. */
status MAY_YIELD ranges_split(struct ranges *r, uint64_t range_id, slice key, uint64_t new_id)
    MUST_CHECK;
/* The same for any keys: see store_split_spans(). */
status MAY_YIELD ranges_split_spans(struct ranges *r, uint64_t range_id, struct span_list keys,
                                    uint64_t new_id) MUST_CHECK;

/* How long the allocator leaves a range alone after a move. */
enum ranges_hold {
    HOLD_MANUAL, /* for range.hold_ms */
    HOLD_BRIEF,  /* long enough for the next step of a merge */
};
/* `from` or `to` may be 0: only add, or only remove. */
status MAY_YIELD ranges_move(struct ranges *r, uint64_t range_id, uint64_t from, uint64_t to,
                             enum ranges_hold hold) MUST_CHECK;
status MAY_YIELD ranges_transfer_lease(struct ranges *r, uint64_t range_id, uint64_t to,
                                       enum ranges_hold hold) MUST_CHECK;

/* Merge two ranges, after moving the one with the higher first key to the nodes of the other, which
 * remains. `other_id` 0: a range that follows a span of `range_id`, and begins after it. WRONG_STATE:
 * there is none. */
status MAY_YIELD ranges_merge(struct ranges *r, uint64_t range_id, uint64_t other_id) MUST_CHECK;

/* Spread the ranges with keys in [start, end) over the nodes that are up and not leaving
 * (scatter.h). Ranges whose zone rule names places are left to the allocator. *changes is the
 * number of changes needed; they run in the background. WRONG_STATE: another scatter is still
 * running. */
status MAY_YIELD ranges_scatter(struct ranges *r, slice start, slice end, uint64_t *changes)
    MUST_CHECK;

#endif

/* lib/cluster/placement.h: what this node knows for deciding where ranges go: the load of the nodes,
 * the load and the past of the ranges that it leads, and the reasons of its last decisions.
 * repair.h decides and acts. docs/design/08-cluster.md has the rules.
 *
 * All of it is a hint, and in memory. Only what is marked so yields. */
#ifndef LINERA_CLUSTER_PLACEMENT_H
#define LINERA_CLUSTER_PLACEMENT_H

#include "base/arena.h"
#include "base/metrics.h"
#include "cluster/allocator.h"
#include "cluster/membership.h"
#include "cluster/ranges.pb-c.h"
#include "cluster/zone_map.h"
#include "range/store.h"

struct kv;
struct placement;
struct zones;

/* Pointers are borrowed. */
/* A planted bug, among kv_options.bugs: a node agrees to every offer. */
enum { PLACEMENT_BUG_AGREES = 1 << 11 };

struct placement_options {
    struct store   *store;
    struct cluster *cluster;
    struct rpc     *rpc;
    struct kv      *kv;
    struct engine  *engine;
    struct metrics *metrics;
    struct zones   *zones; /* NULL: there are no zone rules */
    /* The index of `key` is busy and its keys ascend. Returns what an operator should do, in `a`;
     * NULL: nothing. Called about once a minute while it lasts. */
    const char *(*MAY_YIELD on_ascending)(void *ctx, struct arena *a, slice key);
    void *ctx;
};

/* Never NULL. */
struct placement *placement_open(struct env *env, const struct placement_options *options);
/* Accepts NULL. */
void              placement_close(struct placement *p);

/* Add what the node tells others of its load. */
void placement_tell_load(const struct placement *p, struct cluster_load *out);

/* What the leaseholder knows of one range of that size, in `a`; NULL: nothing yet. The reasons are
 * left out unless it is to `explain`. */
Cluster__RangeLoad *placement_report(struct placement *p, struct arena *a, uint64_t range_id,
                                     uint64_t size, bool explain);

/* The range, whose lease is here, is being placed by hand: the allocator is to leave it alone for
 * range.hold_ms. Tells its replicas and the node `to` (0: none), which may have the lease next. */
void MAY_YIELD placement_hold(struct placement *p, uint64_t range_id, uint64_t to);

/* store_change_replicas(), after a look at the newest zone rules. INVALID_PARAMETER_VALUE: they forbid
 * a node that is to be added. OBJECT_IN_USE: the range's rule is not `rule`, unless that is NULL. */
status MAY_YIELD placement_change_replicas(struct placement *p, uint64_t range_id,
                                           const struct replica_change *change, const char *rule)
    MUST_CHECK;
/* INVALID_PARAMETER_VALUE: the keys before and behind `border` have different zone rules. */
status                  placement_check_merge(const struct placement *p, slice border) MUST_CHECK;
/* As zone_map_spans(). */
const struct zone_span *placement_spans(const struct placement *p, slice start, slice end,
                                        size_t *count);
/* The nodes, and range.replicas, as the allocator sees them now. Valid until the caller yields. */
struct allocator_input  placement_survey(struct placement *p);

/* Answer the offer of a move. The answer is in `a`. */
Cluster__OfferAnswer *placement_consider(struct placement *p, struct arena *a, uint64_t range_id,
                                         const Cluster__Offer *offer);

#endif

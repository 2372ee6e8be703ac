/* lib/cluster/placement/placement.h: the input for this node's placement decisions: the load of all
 * nodes, the load and history of the ranges that it leads, and the reasons for its latest
 * decisions. repair.h makes and executes the decisions. docs/design/08-cluster.md has the rules.
 *
 * All of this state is in memory and only advisory. Only functions marked MAY_YIELD yield. */
#ifndef LINERA_CLUSTER_PLACEMENT_PLACEMENT_H
#define LINERA_CLUSTER_PLACEMENT_PLACEMENT_H

#include "base/arena.h"
#include "base/metrics.h"
#include "cluster/placement/allocator.h"
#include "cluster/membership.h"
#include "cluster/ranges.pb-c.h"
#include "cluster/zones/zone_map.h"
#include "range/replica/store.h"

struct families;
struct kv;
struct placement;
struct txn_system;
struct zones;

/* Pointers are borrowed. */
/* A planted bug, among kv_options.bugs: a node grants every reservation. */
enum { PLACEMENT_BUG_AGREES = 1 << 11 };

struct placement_options {
    struct store   *store;
    struct cluster *cluster;
    struct rpc     *rpc;
    struct kv      *kv;
    struct engine  *engine;
    struct metrics *metrics;
    struct zones   *zones; /* NULL: there are no zone rules */
    /* Called when the index of `key` is busy and its keys ascend, about once a minute while that
     * lasts. Returns advice for an operator, in `a`, or NULL. */
    const char *(*MAY_YIELD on_ascending)(void *ctx, struct arena *a, slice key);
    void *ctx;
};

/* Never NULL. */
struct placement *placement_open(struct env *env, const struct placement_options *options);
/* Accepts NULL. */
void              placement_close(struct placement *p);

/* Fill in the load that this node gossips. */
void placement_tell_load(const struct placement *p, struct cluster_load *out);

/* Report what the leaseholder knows about a range of that size, in `a`. Returns NULL if nothing is
 * known yet. The reasons are included only with `explain`. */
Cluster__RangeLoad *placement_report(struct placement *p, struct arena *a, uint64_t range_id,
                                     uint64_t size, bool explain);

/* Mark a range whose lease is here as manually placed, so that the allocator leaves it alone for
 * range.hold_ms, or briefly: for a window. Notifies the possible next leaseholders: its replicas,
 * and the node `to` unless that is 0. */
void MAY_YIELD placement_hold(struct placement *p, uint64_t range_id, uint64_t to, bool is_brief);

/* Add the event for a move that the allocator has not decided. */
void placement_add_move_event(struct placement *p, uint64_t range_id,
                              const struct allocator_decision *d);

/* Call store_change_replicas() after checking the latest zone rules. INVALID_PARAMETER_VALUE: they
 * forbid a node that is to be added. OBJECT_IN_USE: `rule` is not NULL and differs from the range's
 * rule. */
status MAY_YIELD placement_change_replicas(struct placement *p, uint64_t range_id,
                                           const struct replica_change *change, const char *rule)
    MUST_CHECK;
/* INVALID_PARAMETER_VALUE: the keys of the two ranges have different zone rules. */
status placement_check_merge(const struct placement *p, const struct range_desc *left,
                             const struct range_desc *right) MUST_CHECK;
/* Like zone_map_spans(). */
const struct zone_span *placement_spans(const struct placement *p, slice start, slice end,
                                        size_t *count);
/* A key at which the range must be split because of its zone rules, or empty. It is the middle one
 * of a span's borders, so that both halves can continue concurrently. Valid until the caller
 * yields. */
slice                  placement_find_border(const struct placement *p, const struct range_desc *d);
/* The nodes, and range.replicas, as the allocator sees them now. Valid until the caller yields. */
struct allocator_input placement_survey(struct placement *p);

/* If the key has a value of a family, *out is all its members' keys from that value on. Otherwise
 * it is empty. */
status MAY_YIELD placement_family_from(struct placement *p, struct txn_system *txns,
                                       struct arena *a, slice key, struct span_list *out)
    MUST_CHECK;

/* For simulations: link the indexes of two random samples, as if transactions had shown it. */
void placement_link_any(struct placement *p);

/* For simulations: this node's copy of the list (families.h). Valid until the caller yields. */
const struct families *placement_families(const struct placement *p);

/* Serve a reservation request. The response is in `a`. */
Cluster__ReservationAnswer *placement_consider(struct placement *p, struct arena *a,
                                               uint64_t                    range_id,
                                               const Cluster__Reservation *reservation);

#endif

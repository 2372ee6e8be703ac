/* lib/cluster/zones/zones.h: the stored zone rules of all storages, which are rows under /system,
 * and this node's cached copy of them (docs/design/08-cluster.md).
 * lib/sql/catalog/placement/placement.h writes the rows, and repair.h enforces them.
 *
 * The copy is about a second old. */
#ifndef LINERA_CLUSTER_ZONES_ZONES_H
#define LINERA_CLUSTER_ZONES_ZONES_H

#include "cluster/membership.h"
#include "cluster/zones/zone_map.h"
#include "txn/txn.h"

struct zones;

/* The arguments are borrowed. On success *out belongs to the caller, and zones_of() finds it. */
status         zones_open(struct env *env, struct txn_system *txns, struct cluster *cluster,
                          struct zones **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD zones_close(struct zones *z);
/* NULL: the transactions belong to no node. */
struct zones  *zones_of(const struct txn_system *txns);

/* ---- the copy ---- */

/* Valid until the caller yields. */
struct zone_map *zones_map(const struct zones *z);
/* Bring the copy up to date with everything committed before the call. */
status MAY_YIELD zones_refresh(struct zones *z) MUST_CHECK;
/* The nodes, with their localities. */
struct cluster  *zones_cluster(const struct zones *z);

/* Whether the constraints let this node have a copy of all keys in [start, end). */
bool zones_allow_here(const struct zones *z, slice start, slice end);

/* A stored rule merged with the cluster's rule, in `a`. */
const char *zones_whole_rule(const struct zones *z, struct arena *a, const char *rule);
/* INVALID_PARAMETER_VALUE: together with the cluster's rule it allows none of the nodes. */
status      zones_check_rule(const struct zones *z, const char *rule) MUST_CHECK;
/* The same if the cluster had that rule. */
status zones_check_rule_under(const struct zones *z, const char *cluster_rule, const char *rule)
    MUST_CHECK;

/* Called when the copy has changed, or when a statement is waiting for a rule to be met. Must not
 * yield. Lower layers get their rules this way: a listener reads the spans and passes them down. */
typedef void zones_listener_fn(void *ctx);
void         zones_listen(struct zones *z, zones_listener_fn *fn, void *ctx);
/* Remove the listeners with this `ctx`. */
void         zones_unlisten(struct zones *z, const void *ctx);

/* ---- ids for new storage ---- */

/* Whether a table with this stored rule may use these storage ids: their keys already have that
 * rule, or a sturdy one (zone_map.h). `rule` is NULL if it is unknown. */
bool zones_suit(const struct zones *z, uint64_t first, size_t count, const char *rule);
/* The ranges in a failed region cannot follow rule changes, so the map does not show which unused
 * ids they cover. Returns true if a region has failed since the last zones_pass_failure(). */
bool zones_have_new_failure(struct zones *z);
/* Report that the ZONE_SPARE_IDS_MAX ids before `id` were allocated after that failure. From now on
 * zones_suit() rejects lower ids. */
void zones_pass_failure(struct zones *z, uint32_t id);

/* ---- changing the rows ---- */

/* Write the rows in `t`; a row without parts is removed. `completes` declares that every storage
 * then has a row. All other writers wait until `t` ends, so call this just before the commit. */
status MAY_YIELD zones_write(struct txn *t, const struct storage_zones *rows, size_t count,
                             bool completes) MUST_CHECK;
/* In a separate transaction, apply the rules of `rows` to the keys from `from` on
 * (storage_zones_take()), and refresh the copy. */
status MAY_YIELD zones_write_ahead(struct zones *z, const struct storage_zones *rows, size_t count,
                                   slice from) MUST_CHECK;

/* Wait until no replica of [start, end) violates a constraint in the copy; none ever will
 * afterwards. Until `prefs_until_us`, also wait for moves that satisfy preferences. Times are from
 * env_mono_us(), and `end` must not be empty. WRONG_STATE: no node is allowed. TIMED_OUT:
 * `until_us` has passed. */
status MAY_YIELD zones_await(struct zones *z, slice start, slice end, uint64_t until_us,
                             uint64_t prefs_until_us) MUST_CHECK;

#endif

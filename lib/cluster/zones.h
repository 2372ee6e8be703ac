/* lib/cluster/zones.h: the zone rules of all storages: their rows under /system, and this node's copy
 * (docs/design/22-placement.md). lib/sql/catalog/placement.h writes the rows, repair.h obeys them.
 *
 * The copy is about a second old. While GATE_ZONES is closed it has no rules. */
#ifndef LINERA_CLUSTER_ZONES_H
#define LINERA_CLUSTER_ZONES_H

#include "cluster/membership.h"
#include "cluster/zone_map.h"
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
/* Let the copy have all that was committed before the call. */
status MAY_YIELD zones_refresh(struct zones *z) MUST_CHECK;
/* The nodes, with their localities. */
struct cluster  *zones_cluster(const struct zones *z);

/* A stored rule with what the cluster's rule adds, in `a`. */
const char *zones_whole_rule(const struct zones *z, struct arena *a, const char *rule);
/* INVALID_PARAMETER_VALUE: together with the cluster's rule it allows none of the nodes. */
status      zones_check_rule(const struct zones *z, const char *rule) MUST_CHECK;
/* The same if the cluster had that rule. */
status zones_check_rule_under(const struct zones *z, const char *cluster_rule, const char *rule)
    MUST_CHECK;

/* Called when the copy has changed, or somebody waits for a rule to be met. Must not yield. A layer
 * below this one gets its part of the rules so: the listener reads the spans and hands them down. */
typedef void zones_listener_fn(void *ctx);
void         zones_listen(struct zones *z, zones_listener_fn *fn, void *ctx);
/* No more calls with this `ctx`. */
void         zones_unlisten(struct zones *z, const void *ctx);

/* ---- ids for new storage ---- */

/* Whether a table with this stored rule may take these storage ids: their keys have that rule already,
 * or a sturdy one. `rule` NULL: it is not known. */
bool zones_suit(const struct zones *z, uint64_t first, size_t count, const char *rule);
/* The ranges of a failed region cannot follow changes of the rules, so the map does not tell which
 * unused ids they have. True: a region has failed since the last zones_pass_failure(). */
bool zones_have_new_failure(struct zones *z);
/* ZONE_SPARE_IDS_MAX ids before `id` were drawn after that failure. No lower id suits from now on. */
void zones_pass_failure(struct zones *z, uint32_t id);

/* ---- changing the rows; GATE_ZONES must be open ---- */

/* Write the rows with `t`; one without parts is removed. `completes`: every storage has a row then.
 * All other writers wait until `t` ends, so call it just before the commit. */
status MAY_YIELD zones_write(struct txn *t, const struct storage_zones *rows, size_t count,
                             bool completes) MUST_CHECK;
/* In a transaction of its own, give the keys from `from` on (storage_zones_take()) the rules of
 * `rows`, and refresh the copy. */
status MAY_YIELD zones_write_ahead(struct zones *z, const struct storage_zones *rows, size_t count,
                                   slice from) MUST_CHECK;

/* Wait until no replica of [start, end) breaks a must of the copy; after that none ever will. Until
 * `wishes_until_us` wait for moves towards wishes too. Times are of env_mono_us(), and `end` is not
 * empty. WRONG_STATE: no node is allowed. TIMED_OUT: `until_us` has passed. */
status MAY_YIELD zones_await(struct zones *z, slice start, slice end, uint64_t until_us,
                             uint64_t wishes_until_us) MUST_CHECK;

#endif

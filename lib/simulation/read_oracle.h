/* lib/simulation/read_oracle.h: a test oracle for closed timestamps and historical reads, for
 * simulations of stores and of nodes.
 *
 * The oracle observes every version that any replica applies. For each key it keeps a *mark*: the
 * highest timestamp that any replica has known to be closed. A new version at or below that mark is
 * a violation. The oracle also performs historical reads, and at the end compares their results
 * and the intervals of range feeds with the versions. */
#ifndef LINERA_SIMULATION_READ_ORACLE_H
#define LINERA_SIMULATION_READ_ORACLE_H

#include "env/env.h"
#include "kv/versions.h"
#include "range/replica/store.h"
#include "txn/txn.h"

struct read_oracle;

enum { ORACLE_STORES_MAX = 128 };

/* Lists the stores that are open now, and returns their number. */
typedef size_t oracle_stores_fn(void *ctx, struct store *out[ORACLE_STORES_MAX]);

/* The oracle belongs to no node. */
struct read_oracle *oracle_new(oracle_stores_fn *stores, void *ctx);
void                oracle_free(struct read_oracle *p);

/* The `on_apply` callback of struct store_options. Its context is the oracle. */
void oracle_on_apply(void *oracle, const struct arrival *a);
/* Raise the marks of all keys. A store forgets its closed timestamps when it crashes, so call this
 * regularly. */
void oracle_update_marks(struct read_oracle *p);
/* A recovery from a lagging replica may commit the rest of its log, with versions up to `ts`. */
void oracle_note_recovery(struct read_oracle *p, hlc_ts ts);

/* Choose a timestamp for a historical read on that node: near the key's closed timestamp, or up to
 * 3 s ago. */
hlc_ts MAY_YIELD oracle_pick_time(struct env *env, struct txn_system *txns, struct store *store,
                                  slice key);
/* Read a few table keys at such a time: singly, in a batch or with a scan. Errors are ignored. */
void MAY_YIELD   oracle_probe(struct read_oracle *p, struct env *env, struct txn_system *txns,
                              struct store *store);

/* Choose a storage that has had keys; 0 if there is none yet. */
uint64_t         oracle_pick_storage(const struct read_oracle *p, struct env *env);
/* Read a few keys of that storage in the same ways, with a transaction that has
 * txn_options.as_of. */
status MAY_YIELD oracle_read_storage(struct read_oracle *p, struct env *env, struct txn *t,
                                     uint64_t storage_id) MUST_CHECK;

/* What a range feed delivers for the keys of `span`, which is borrowed, in (from, to]. The oracle
 * owns the interval, and ignores it unless it is ended. */
struct oracle_interval;
struct oracle_interval *oracle_begin_interval(struct read_oracle *p, struct kv_span span,
                                              hlc_ts from, hlc_ts to);
/* Its context is the interval. */
kv_version_fn           oracle_take_version;
/* The feed has resolved `to`. Adds the number of versions, and of those written in bulk. */
void oracle_end_interval(struct oracle_interval *n, uint64_t *versions, uint64_t *bulk_versions);

/* Call this when no write is in progress. Returns the first violation (borrowed), or NULL. */
const char *oracle_check(struct read_oracle *p);

#endif

/* lib/simulation/past.h: a witness of closed timestamps, for simulations of stores and of nodes.
 *
 * It hears of every version that any replica applies, and keeps for each key the highest timestamp
 * that any replica has known as closed. A new version at or below that mark is wrong. It also reads
 * the past, and in the end compares the results with the versions. */
#ifndef LINERA_SIMULATION_PAST_H
#define LINERA_SIMULATION_PAST_H

#include "env/env.h"
#include "range/store.h"
#include "txn/txn.h"

struct past;

enum { PAST_STORES_MAX = 12 };

/* Lists the stores that are open now, and returns their number. */
typedef size_t past_stores_fn(void *ctx, struct store *out[PAST_STORES_MAX]);

/* The witness belongs to no node. */
struct past *past_new(past_stores_fn *stores, void *ctx);
void         past_free(struct past *p);

/* The `on_apply` of struct store_options, with the witness. */
void past_hear(void *past, const struct arrival *a);
/* Raise the marks of all keys: what a store knows is lost when it crashes. */
void past_look(struct past *p);

/* A past time for a read at that node: near what it has closed for the key, or up to 3 s ago. */
hlc_ts MAY_YIELD past_pick_time(struct env *env, struct txn_system *txns, struct store *store,
                                slice key);
/* Read a few keys of tables at such a time: alone, in a batch or by a scan. Errors are ignored. */
void MAY_YIELD   past_probe(struct past *p, struct env *env, struct txn_system *txns,
                            struct store *store);

/* A storage that has had keys; 0: there is none yet. */
uint64_t         past_pick_storage(const struct past *p, struct env *env);
/* Read a few keys of that storage in the same ways, with a transaction that has txn_options.as_of. */
status MAY_YIELD past_read_storage(struct past *p, struct env *env, struct txn *t,
                                   uint64_t storage_id) MUST_CHECK;

/* When no write is under way. NULL: nothing is wrong. Otherwise the first thing that is, borrowed. */
const char *past_verdict(struct past *p);

#endif

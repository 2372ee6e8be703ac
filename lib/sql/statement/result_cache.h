/* lib/sql/statement/result_cache.h: query results that the sessions of one worker share
 * (docs/design/15-sessions.md). Everything here belongs to one thread, except the counters.
 *
 * Invariants. tests/programs/result-cache.bats checks their effects.
 * 1. An entry is served only after txn_reuse_reads() has validated it for the statement.
 * 2. Its writer and its readers have the same key, and see the same committed catalog.
 * 3. A run holds a reference to its entry, so eviction never frees rows that are being sent. */
#ifndef LINERA_SQL_STATEMENT_RESULT_CACHE_H
#define LINERA_SQL_STATEMENT_RESULT_CACHE_H

#include "sql/statement/runner.h"
#include "sql/statement/shared_plans.h"

struct metrics;
struct result_cache;

/* Entries of ended sessions are charged to `pool`. A worker's cache uses the counters of `root`,
 * which is NULL for the node's first cache. */
struct result_cache *result_cache_new(struct env *env, struct mem_account *pool,
                                      plan_environment_fn *environment, struct result_cache *root);
/* It must have no users. */
void                 result_cache_free(struct result_cache *cache);
/* Evict entries that are charged to `full`, until it uses at most `used_max` bytes. */
void result_cache_reclaim(struct result_cache *cache, const struct mem_account *full,
                          size_t used_max);
/* Evict the entries that have not been used for ten minutes. */
void result_cache_expire(struct result_cache *cache);

/* For the root. The metrics stay registered until result_cache_free(). */
void     result_cache_register_metrics(struct result_cache *root, struct metrics *m);
uint64_t result_cache_hits(const struct result_cache *root);
/* A planted bug: entries are served without validation. */
void     result_cache_plant_bug(struct result_cache *root);

/* For sql_context.result_cache. The entries that it stores are charged to `account`. */
struct cache_user *cache_user_new(struct result_cache *cache, struct mem_account *account);
/* Whether cheap queries are cached too. */
void               cache_user_force(struct cache_user *u, bool is_forced);
/* The running query calls a function that is not in its tree, so it must not be cached. Accepts NULL. */
void               cache_user_note_hidden_call(struct cache_user *u);
/* Its runners must have stopped. Accepts NULL. */
void               cache_user_free(struct cache_user *u);

/* The outcome of a drained run, for EXPLAIN. NULL if `run` is NULL. */
const char *cache_run_text(const struct cache_run *run);

/* ---- for runner.c ---- */

/* Set r->cached and open r->execution, which after a hit returns no rows. After an error both are
 * NULL. */
status MAY_YIELD cache_run_open(struct runner *r) MUST_CHECK;
/* As execution_next() without a limit. Returns the cached rows, or stores those of the execution. */
status MAY_YIELD cache_run_next(struct runner *r, const struct batch **out) MUST_CHECK;
void             cache_run_close(struct runner *r);

#endif

/* lib/sql/statement/plan_cache.h: an LRU cache of prepared statements, keyed by their text or
 * normalised text (shape), so that each is parsed and planned once. A cache serves one sql_context,
 * because the meaning of a text depends on search path, role and settings, and only one fiber at a
 * time may use a statement. shared_plans.h is the cache behind it. */
#ifndef LINERA_SQL_STATEMENT_PLAN_CACHE_H
#define LINERA_SQL_STATEMENT_PLAN_CACHE_H

#include "base/slice.h"

struct heap;
struct plan_cache;
struct prepared;

/* Holds at most `count_max` statements, and evicts the least recently used one. */
struct plan_cache *plan_cache_new(struct heap *heap, size_t count_max);
void               plan_cache_free(struct plan_cache *c); /* Accepts NULL. */

/* The statement cached under `key`, or NULL. Borrowed until the cache changes. A statement with a
 * literal like 'now' is never found, because each parse gives it another value. */
struct prepared *plan_cache_get(struct plan_cache *c, slice key);
/* Cache a statement. The cache takes over the caller's reference. */
void             plan_cache_add(struct plan_cache *c, slice key, struct prepared *p);
/* Drop the cache's reference to one statement, if it is cached, or to all statements. */
void             plan_cache_remove(struct plan_cache *c, const struct prepared *p);
void             plan_cache_clear(struct plan_cache *c);

#endif

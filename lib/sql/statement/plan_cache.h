/* lib/sql/statement/plan_cache.h: prepared statements by their text or shape, so that each is
 * parsed and planned once. A cache serves one sql_context: the search path, role and settings are
 * part of what a text means, and a plan belongs to one fiber at a time. */
#ifndef LINERA_SQL_STATEMENT_PLAN_CACHE_H
#define LINERA_SQL_STATEMENT_PLAN_CACHE_H

#include "base/slice.h"

struct heap;
struct plan_cache;
struct prepared;

/* At most `count_max` statements; the one that was not used for longest makes room. */
struct plan_cache *plan_cache_new(struct heap *heap, size_t count_max);
void               plan_cache_free(struct plan_cache *c); /* Accepts NULL. */

/* The statement kept under `key`; NULL when there is none. Borrowed until the cache changes. */
struct prepared *plan_cache_get(struct plan_cache *c, slice key);
/* Keep a statement; the cache takes over the caller's reference. */
void             plan_cache_add(struct plan_cache *c, slice key, struct prepared *p);
/* Give back the references to one statement, if it is kept, or to all. */
void             plan_cache_remove(struct plan_cache *c, const struct prepared *p);
void             plan_cache_clear(struct plan_cache *c);

#endif

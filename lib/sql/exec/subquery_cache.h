/* lib/sql/exec/subquery_cache.h: caches the results of a correlated subquery by the outer values
 * that it reads (subplan.keys), like PostgreSQL's Memoize. For subplan.c only.
 *
 * If a scalar aggregate or an EXISTS has run more than subplan.runs_max times, subplan.grouped
 * computes it for all keys in one pass. The cache is then *complete*: a missing key has no rows,
 * and all such keys have the same result. */
#ifndef LINERA_SQL_EXEC_SUBQUERY_CACHE_H
#define LINERA_SQL_EXEC_SUBQUERY_CACHE_H

#include "sql/exec/op.h"

struct subquery_cache;

struct subquery_result {
    uint32_t type;
    datum    value;
    bool     null;
};

/* For the subplan whose operator is `root`. NULL: its results cannot be cached. */
struct subquery_cache *subquery_cache_new(struct op *root, const struct subplan *plan);
void                   subquery_cache_free(struct subquery_cache *c); /* Accepts NULL. */

/* Look up the result for the current outer values, and copy it to `a`. The caller sets r->type. */
status MAY_YIELD subquery_cache_find(struct subquery_cache *c, struct arena *a,
                                     struct subquery_result *r, bool *is_found) MUST_CHECK;
/* Cache a copy of the result for the key that the last lookup missed. */
void             subquery_cache_keep(struct subquery_cache *c, const struct subquery_result *r);
/* Announce `count` lookups. True: they will probably need no separate runs. Accepts NULL. */
bool             subquery_cache_expect(struct subquery_cache *c, size_t count);

#endif

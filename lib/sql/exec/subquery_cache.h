/* lib/sql/exec/subquery_cache.h: the results of a correlated subquery, by the outer values that it reads
 * (subplan.keys); for subplan.c only.
 *
 * A scalar aggregate that has run more often than subplan.runs_max is computed for all keys at once, by
 * subplan.grouped. The cache is then *complete*: a key that it lacks has no rows, and all such keys have
 * one result. */
#ifndef LINERA_SQL_EXEC_SUBQUERY_CACHE_H
#define LINERA_SQL_EXEC_SUBQUERY_CACHE_H

#include "sql/exec/op.h"

struct subquery_cache;

struct subquery_result {
    uint32_t type;
    datum    value;
    bool     null;
};

/* For the subplan whose operator is `root`. NULL: its results cannot be kept. */
struct subquery_cache *subquery_cache_new(struct op *root, const struct subplan *plan);
void                   subquery_cache_free(struct subquery_cache *c); /* Accepts NULL. */

/* The result for the present outer values, copied to `a`. The caller sets r->type. */
status MAY_YIELD subquery_cache_find(struct subquery_cache *c, struct arena *a,
                                     struct subquery_result *r, bool *is_found) MUST_CHECK;
/* Keep a copy of the result that the last search has not found. */
void             subquery_cache_keep(struct subquery_cache *c, const struct subquery_result *r);
/* Accepts NULL. */
bool             subquery_cache_is_complete(const struct subquery_cache *c);

#endif

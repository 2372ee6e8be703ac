/* lib/sql/statement/cacheability.h: decides whether the result cache may keep the rows of a query,
 * and builds its key. */
#ifndef LINERA_SQL_STATEMENT_CACHEABILITY_H
#define LINERA_SQL_STATEMENT_CACHEABILITY_H

#include "base/buf.h"
#include "sql/statement/prepared.h"

/* X(name, the label of its metric, its text in EXPLAIN) */
#define CACHE_OUTCOMES(X)                                                                          \
    X(HIT, "hit", "hit")                                                                           \
    X(MISS, "miss", "miss")                                                                        \
    X(CHANGED, "changed", "miss (rows have changed)")                                              \
    X(NEWER, "newer", "miss (entry is newer than the snapshot)")                                   \
    X(CHEAP, "cheap", "not cached (query is cheap)")                                               \
    X(LARGE, "large", "not cached (result or parameters are too large)")                           \
    X(LOCKS, "locks", "not cached (statement writes or locks rows)")                               \
    X(FUNCTION, "function", "not cached (volatile, stable or user-defined function)")              \
    X(SYSTEM, "system", "not cached (sequence or system view)")                                    \
    X(NO_TABLE, "no_table", "not cached (query reads no table)")                                   \
    X(WRITTEN, "written", "not cached (transaction has written)")                                  \
    X(HISTORICAL, "historical", "not cached (historical query)")                                   \
    X(TEMPORARY, "temporary", "not cached (session has a temporary schema)")                       \
    X(SCHEMA, "schema", "not cached (concurrent schema change)")                                   \
    X(RESTRICTED, "restricted", "not cached (EXPLAIN would reveal changes of hidden rows)")

enum cache_outcome {
#define X(name, label, text) CACHE_##name,
    CACHE_OUTCOMES(X)
#undef X
        CACHE_OUTCOME_COUNT
};

struct cacheability {
    enum cache_outcome outcome;    /* CACHE_MISS: it may be cached; else the reason against */
    bool               hides_rows; /* by a policy or a security barrier */
    slice              constants;
    slice             *settings; /* the names that it passes to current_setting() */
    size_t             setting_count, setting_capacity;
};

/* For a query that is bound and authorized, but not planned yet. The result is in p->arena. */
const struct cacheability *cacheability_of(const struct planned *p);

/* Append what determines the result, other than the plan environment, the catalog and the rows.
 * Returns CACHE_MISS, or why there is no key. */
enum cache_outcome cache_key_append(struct sql_context *c, const struct prepared *p,
                                    const struct plan_values *params, struct buf *out);

#endif

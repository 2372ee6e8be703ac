/* lib/sql/ddl/refresh/internal.h: the state of one incremental refresh. All functions MAY_YIELD, and
 * return NO_DATA after give_up(). */
#ifndef LINERA_SQL_DDL_REFRESH_INTERNAL_H
#define LINERA_SQL_DDL_REFRESH_INTERNAL_H

#include "base/hmap.h"
#include "sql/bind/row_spool.h"
#include "sql/catalog/partition.h"
#include "sql/ddl/refresh/refresh.h"
#include "sql/statement/inner_query.h"

/* The time of the last refresh, and of this one. */
enum moment { BEFORE, AFTER, MOMENTS };

#define TOO_MANY_CHANGES "too many rows have changed"

/* A table in the query's FROM clause. */
struct source {
    struct table_list members; /* the table, then the descendants that it includes */
    bool             *is_read; /* by column number - 1 */
    /* The *affected* rows: changed ones, and those whose partners in an outer join have changed. A
     * key is the member's OID, and then the row's key. */
    struct hmap       affected;
};

struct increment {
    const struct ddl        *d;
    struct sql_context      *c;
    struct arena            *a;
    const struct table_desc *view;
    struct query            *query;   /* bound; only copies are planned */
    struct source           *sources; /* by position in query->tables */
    effect_set               effects; /* of the query */
    struct txn              *at[MOMENTS];
    uint32_t                *types;       /* of the view's columns */
    struct hmap              differences; /* row image -> its change in number, an intptr_t */
    size_t                   size;        /* of the maps; charged to the context's account */
    const char              *obstacle;
};

static inline status give_up(struct increment *x, const char *obstacle)
{
    x->obstacle = obstacle;
    return STATUS_NO_DATA;
}

/* Receives a row that has left a result, with a `sign` of -1, or entered it. It is borrowed. */
typedef status signed_row_fn(void *arg, int sign, const datum *values, const bool *nulls);

/* ---- shape.c ---- */

/* Bind the view's query, check that it can be maintained, and set the sources and effects. */
status shape_examine(struct increment *x) MUST_CHECK;
bool   query_groups(const struct query *q);

/* ---- deltas.c ---- */

/* Set the affected rows to the changed ones. */
status deltas_find_changes(struct increment *x) MUST_CHECK;
/* Pass on the difference between the two results of FROM and WHERE, as values of these targets. Rows
 * that did not change may come with both signs. */
status deltas_of_join(struct increment *x, struct target *targets, size_t count, signed_row_fn *fn,
                      void *arg) MUST_CHECK;
/* Run `q`, which this consumes, and pass on its rows with the sign of that moment. */
status deltas_run(struct increment *x, enum moment when, struct query *q,
                  struct inner_params params, signed_row_fn *fn, void *arg) MUST_CHECK;

/* ---- groups.c ---- */

/* Add the differences of a query with aggregates, GROUP BY or DISTINCT. */
status groups_find_differences(struct increment *x) MUST_CHECK;

/* ---- differences.c ---- */

/* Add a key to one of the maps, within the limit on their size. */
status increment_put(struct increment *x, struct hmap *map, slice key, intptr_t value) MUST_CHECK;
/* For a row of the view. Its argument is the increment. */
signed_row_fn differences_add;
/* Write them to the view. It gives up only before its first write. */
status        differences_apply(struct increment *x, uint64_t *rows) MUST_CHECK;

typedef status fetched_row_fn(void *arg, const struct table_row *row);
/* Read the rows with these keys through t's transaction, and skip missing ones. `wanted` may be
 * NULL. */
status         fetch_rows(struct increment *x, struct table *t, const slice *keys, size_t count,
                          const bool *wanted, fetched_row_fn *fn, void *arg) MUST_CHECK;

#endif

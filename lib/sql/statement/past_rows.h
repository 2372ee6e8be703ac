/* lib/sql/statement/past_rows.h: rows of a historical query, for a statement that writes in the
 * present (docs/design/19-history.md). The query runs to its end first, into a row spool. */
#ifndef LINERA_SQL_STATEMENT_PAST_ROWS_H
#define LINERA_SQL_STATEMENT_PAST_ROWS_H

#include "sql/statement/historical_read.h"
#include "sql/statement/inner_query.h"

struct own_syntax;

struct past {
    struct sql_context     *context;
    struct sql_context      present; /* a copy, for conversions */
    struct historical_read *read;
};

/* Switch the context to the time of `own`, which is in the statement `text`. `params` may be NULL.
 * Call past_leave() even after an error. FEATURE_NOT_SUPPORTED: it is not a client's statement.
 * Other errors are those of system_time_eval() and historical_read_open(). */
status MAY_YIELD past_enter(struct sql_context *c, struct arena *a, const struct own_syntax *own,
                            const char *text, const struct runner *params, struct past *out)
    MUST_CHECK;
void past_leave(struct past *p);
/* Between the two: return to the present for a while, and to the same time again. */
void past_switch(struct past *p, bool is_past);

/* Run the query, whose sink is ignored, and add its rows to `into`. Its values are converted as for
 * an assignment, and those of user-defined types through text, because the types may have changed.
 * SYNTAX_ERROR: it has another number of columns. */
status MAY_YIELD past_fill(struct past *p, struct inner_query q, struct row_spool *into) MUST_CHECK;

/* For INSERT ... SELECT ... AS OF: fill the source of the runner's plan. */
status MAY_YIELD past_fill_source(struct runner *r) MUST_CHECK;

#endif

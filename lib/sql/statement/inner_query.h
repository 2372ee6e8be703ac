/* lib/sql/statement/inner_query.h: a query that a built-in function gets as text. It is a SELECT, and runs with
 * the caller's rights within the caller's statement. For lib/sql/statement only. */
#ifndef LINERA_SQL_STATEMENT_INNER_QUERY_H
#define LINERA_SQL_STATEMENT_INNER_QUERY_H

#include "sql/statement/runner.h"

struct inner_query {
    slice        text;
    uint32_t     type;         /* of each column; 0: any */
    size_t       column_count; /* 0: any */
    const char  *fault;        /* the message for another statement, or for other columns */
    row_sink_fn *sink;
    void        *sink_arg;
    /* Gets `sink_arg` and the columns, which it borrows, before the first row. May be NULL. */
    void (*describe)(void *arg, const struct result_column *columns, size_t count);
    bool is_builtin; /* the text is LineraDB's own, so no user's function or operator may match */
};

/* INVALID_PARAMETER_VALUE with q->fault, and whatever the query or the sink gives. */
status MAY_YIELD inner_query_run(struct sql_context *c, const struct inner_query *q) MUST_CHECK;

#endif

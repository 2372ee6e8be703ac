/* lib/sql/statement/inner_query.h: runs a query within the caller's statement, with the privileges
 * of the current user. A built-in function has received it as text, or a statement has generated
 * it. */
#ifndef LINERA_SQL_STATEMENT_INNER_QUERY_H
#define LINERA_SQL_STATEMENT_INNER_QUERY_H

#include "sql/statement/runner.h"

/* $1 ..., all borrowed. */
struct inner_params {
    size_t          count;
    const uint32_t *types;
    datum          *values;
    bool           *nulls;
};

/* Those of a running statement. Accepts NULL. */
struct inner_params inner_params_of(const struct runner *r);

struct inner_query {
    slice                text;
    const PgQuery__Node *node; /* a part of the parsed `text`; NULL: parse all of it */
    struct inner_params  params;
    struct row_spool    *row_spools;   /* that it can name */
    uint32_t             type;         /* of each column; 0: any */
    size_t               column_count; /* 0: any */
    /* The error message for a write, or for wrong columns. NULL: it may write, and the caller has
     * begun a step of the transaction. */
    const char          *fault;
    row_sink_fn         *sink;
    void                *sink_arg;
    /* Called before the first row with `sink_arg` and the borrowed columns. May be NULL. */
    status (*describe)(void *arg, const struct result_column *columns, size_t count);
    /* The text is LineraDB's own: user-defined functions and operators must not match. */
    bool is_builtin;
    /* Prefer lookups to scans, so that it does not conflict with writers of other rows. */
    bool avoids_scans;
};

/* Fails with INVALID_PARAMETER_VALUE and q->fault, or with the error of the query or the sink. */
status MAY_YIELD inner_query_run(struct sql_context *c, const struct inner_query *q) MUST_CHECK;

#endif

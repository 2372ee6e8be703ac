/* lib/sql/copy/copy_internal.h: shared by the files of COPY. */
#ifndef LINERA_SQL_COPY_COPY_INTERNAL_H
#define LINERA_SQL_COPY_COPY_INTERNAL_H

#include "env/env.h"
#include "sql/copy/copy.h"
#include "sql/copy/copy_format.h"
#include "sql/statement/runner.h"
#include "sql/types/text/encoding.h"

struct copy {
    const struct copy_client  *client;
    struct sql_context        *context; /* this and `sink` are the client's */
    struct result_sink        *sink;
    struct arena              *arena; /* of the statement */
    const PgQuery__CopyStmt   *stmt;
    const struct table_desc   *table; /* NULL: COPY (query) TO */
    size_t                     column_count;
    const struct column_desc **columns;    /* in the order of the COPY's list; NULL with a query */
    size_t                     name_count; /* the names of columns, also of a query's */
    const char               **names;
    struct copy_options        options;
    struct prepared           *plan;
    size_t
        computed_count; /* columns after `column_count`, whose defaults are computed before the WHERE */
    const struct encoding *encoding; /* of the option; NULL: the client's */
    struct recoder         recoder;
};

/* First the options that do not depend on columns, then the column lists. */
status copy_set_options(struct copy *c) MUST_CHECK;
status copy_set_columns(struct copy *c) MUST_CHECK;

/* A name in double quotes, in `a`. */
const char      *copy_quoted(struct arena *a, const char *name);
const char      *copy_relation_text(struct copy *c);
enum copy_format copy_format_of(const struct copy *c);
/* Plan a generated statement or, if `text` is NULL, the query of COPY (query) TO. */
status           copy_plan(struct copy *c, const char *text, slice whole) MUST_CHECK;

/* COPY ... FROM STDIN. MAY_YIELD. */
status copy_from(struct copy *c, slice text, uint64_t *rows) MUST_CHECK;

/* The WHERE clause, in the COPY's arena. `text` is the statement's. */
struct copy_filter;
status copy_filter_new(struct copy *c, slice text, struct copy_filter **out) MUST_CHECK;
/* Whether it may read the rows that the statement has inserted. */
bool   copy_filter_sees_rows(const struct copy_filter *f);
/* Fills in the computed columns. */
status copy_filter_run(struct copy_filter *f, struct arena *a, datum *values, bool *nulls,
                       bool *passes) MUST_CHECK;

#endif

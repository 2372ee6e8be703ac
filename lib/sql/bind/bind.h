/* lib/sql/bind/bind.h: parse tree to query tree. Errors are PostgreSQL's, with position (in
 * characters, from 1) and hint. */
#ifndef LINERA_SQL_BIND_BIND_H
#define LINERA_SQL_BIND_BIND_H

#include "base/buf.h"
#include "sql/bind/query.h"
#include "sql/parse/parse.h"

/* Literals whose reading depends on settings or on the time of day, such as '10:00'::timestamptz: a
 * statement that is bound anew takes the values of the first time. They come in the order of
 * binding; where another one is asked for, the statement means something else now, and the rest is
 * forgotten. Zeroed, but for the arena. */
struct bind_literal {
    int      location;
    uint32_t type;
    datum    value;
};

struct bind_literals {
    struct arena        *arena; /* outlives the bound statements */
    size_t               count, capacity, next;
    struct bind_literal *items;
};

struct bind_params {
    uint32_t
        *types; /* grows in the binder's arena: known types in, decided types out; 0: to be found */
    size_t                 count;
    bool                   fixed;         /* more parameters than count are an error */
    bool                   are_literals;  /* an error where a literal would mean something else */
    struct bind_literals  *literals;      /* NULL: all are read */
    bool                   ignores_rules; /* the INSERT of COPY */
    struct bind_variables *variables;     /* the statement is a routine's; NULL: it is not */
};

/* Bind one SELECT, VALUES, INSERT, UPDATE or DELETE. The result lives in `a`. `text` is the whole
 * text that was parsed (locations count from its start), for positions. `params` NULL: the
 * statement may have none. MAY_YIELD (catalog). */
status bind_statement(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                      const char *text, struct bind_params *params, struct query **out) MUST_CHECK;

/* Bind the query of a new view, or the stored one, to print it or to see what it reads. Views in it
 * are relations, and their own queries stay unread: the result cannot be planned. */
status bind_view_node(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                      const char *text, struct query **out) MUST_CHECK;
status bind_view_text(struct sql_context *c, struct arena *a, const struct table_desc *view,
                      struct query **out) MUST_CHECK;

/* The stored query of a materialized view, to be planned. */
status bind_materialized(struct sql_context *c, struct arena *a, const struct table_desc *view,
                         struct query **out) MUST_CHECK;

/* Bind an expression that stands alone: a default, check, index expression or predicate. Columns
 * are those of `table` (NULL: none), as EXPR_COLUMN of entry 0. `target_type` 0: as it comes, else
 * coerced by assignment. `what` says what it is, and so what it may hold: "check constraint",
 * "DEFAULT expression", "index expression", "index predicate", "column generation expression"; else
 * (NULL) the limits of any expression. Checks and index predicates come out as bool. A node is new
 * text: the role needs EXECUTE on its functions. */
status bind_expression_text(struct sql_context *c, struct arena *a, const char *expression_text,
                            const struct table_desc *table, uint32_t target_type,
                            int32_t target_typmod, struct expr **out) MUST_CHECK;
status bind_expression_node(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                            const char *text, const struct table_desc *table, uint32_t target_type,
                            int32_t target_typmod, const char *what, struct expr **out) MUST_CHECK;

/* A type name of the grammar to OID and typmod. serial is not a type. */
status bind_type_name(struct sql_context *c, const PgQuery__Node *type_name, const char *text,
                      uint32_t *type, int32_t *typmod) MUST_CHECK;

/* Coerce as an assignment to a column of that type would: DATATYPE_MISMATCH (42804) when it cannot.
 */
status bind_coerce_assignment(struct sql_context *c, struct arena *a, struct expr *e, uint32_t type,
                              int32_t typmod, const char *column_name, struct expr **out)
    MUST_CHECK;

/* The name an expression's column gets when none is written: the function's, the column's ... or
 * "?column?". */
const char *target_name(const PgQuery__Node *n);

/* Is it printed as something that PostgreSQL's grammar takes for a function call? */
bool expr_is_function(const struct expr *e);

/* SQL text of a bound expression or query. STORED: on one line, names qualified, the same whatever
 * the settings are. PLAIN and PRETTY: as PostgreSQL's pg_get_expr() and pg_get_viewdef() print it,
 * the latter without parentheses that precedence makes needless. `a` holds what is needed
 * meanwhile. */
enum deparse_form { DEPARSE_STORED, DEPARSE_PLAIN, DEPARSE_PRETTY };

status deparse_expr(struct sql_context *c, struct arena *a, const struct expr *e,
                    const struct table_desc *table, enum deparse_form form, struct buf *out)
    MUST_CHECK;
/* The WHERE of a query over one table, as an expression of that table. */
status deparse_condition(struct sql_context *c, struct arena *a, const struct query *q,
                         enum deparse_form form, struct buf *out) MUST_CHECK;
/* Lists of columns and tables go on in a new line behind column `wrap`; -1: never. */
status deparse_query(struct sql_context *c, struct arena *a, const struct query *q,
                     enum deparse_form form, int wrap, struct buf *out) MUST_CHECK;

#endif

/* lib/sql/bind/bind.h: the binder, which PostgreSQL calls parse analysis. It turns a parse tree
 * into a query tree (query.h) by resolving names, types, functions and operators. Its errors match
 * PostgreSQL's, including hint and position (in characters, from 1). The deparser turns query trees
 * back into SQL. */
#ifndef LINERA_SQL_BIND_BIND_H
#define LINERA_SQL_BIND_BIND_H

#include "base/buf.h"
#include "sql/bind/query.h"
#include "sql/parse/parse.h"

/* Literals whose value depends on settings or on the current time, such as '10:00'::timestamptz.
 * When a statement is bound again, it reuses the values from its first binding. They are stored in
 * binding order. If a different literal is requested, the statement's meaning has changed, and the
 * remaining entries are discarded. The caller zeroes the list and sets its arena. */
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
    uint32_t *types; /* in: known types, 0 to infer; out: all types. Grows in the binder's arena */
    size_t    count;
    bool      fixed;                      /* parameters beyond `count` are an error */
    bool      are_literals;               /* fail where a literal would have another meaning */
    struct bind_literals  *literals;      /* NULL: parse all literals */
    bool                   ignores_rules; /* the INSERT of COPY */
    struct bind_variables *variables;     /* for a statement in a routine; else NULL */
    struct row_spool      *row_spools;    /* a list of those that the statement can name */
    struct row_spool      *past_rows; /* out: the source of INSERT ... AS OF, still to be filled */
};

/* Bind one SELECT, VALUES, INSERT, UPDATE or DELETE, in `a`. `text` is the whole parsed text, from
 * whose start locations count; it is used for error positions. If `params` is NULL, parameters are
 * not allowed. MAY_YIELD (catalog). */
status bind_statement(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                      const char *text, struct bind_params *params, struct query **out) MUST_CHECK;

/* Bind a view's new or stored query, to print it or find its dependencies. Views in it are not
 * expanded, so the result cannot be planned. */
status bind_view_node(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                      const char *text, struct query **out) MUST_CHECK;
status bind_view_text(struct sql_context *c, struct arena *a, const struct table_desc *view,
                      struct query **out) MUST_CHECK;

/* Bind the stored query of a materialized view for planning. */
status bind_materialized(struct sql_context *c, struct arena *a, const struct table_desc *view,
                         struct query **out) MUST_CHECK;

/* Bind a standalone expression: a default, check, index expression or predicate. Columns belong to
 * `table` (NULL: none), and become EXPR_COLUMN of entry 0. A nonzero `target_type` adds an
 * assignment cast. `what` determines what the expression may contain: "check constraint", "DEFAULT
 * expression", "index expression", "index predicate", "column generation expression", or NULL for
 * only the general limits. Checks and index predicates are coerced to bool. The node variant is for
 * new definitions, so the role needs EXECUTE on its functions. */
status bind_expression_text(struct sql_context *c, struct arena *a, const char *expression_text,
                            const struct table_desc *table, uint32_t target_type,
                            int32_t target_typmod, struct expr **out) MUST_CHECK;
status bind_expression_node(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                            const char *text, const struct table_desc *table, uint32_t target_type,
                            int32_t target_typmod, const char *what, struct expr **out) MUST_CHECK;

/* INSUFFICIENT_PRIVILEGE: the current user lacks EXECUTE on a function in `e`. */
status expr_check_execute(struct sql_context *c, struct expr *e) MUST_CHECK;

/* Resolve a type name to its OID and typmod. serial is not a type. */
status bind_type_name(struct sql_context *c, const PgQuery__Node *type_name, const char *text,
                      uint32_t *type, int32_t *typmod) MUST_CHECK;

/* Coerce like an assignment to a column of that type. DATATYPE_MISMATCH (42804): no cast exists. */
status bind_coerce_assignment(struct sql_context *c, struct arena *a, struct expr *e, uint32_t type,
                              int32_t typmod, const char *column_name, struct expr **out)
    MUST_CHECK;

/* The default name of an expression's result column: the name of the function, the column and so
 * on, or "?column?". */
const char *target_name(const PgQuery__Node *n);

/* Whether `e` prints as something that PostgreSQL's grammar parses as a function call. */
bool expr_is_function(const struct expr *e);

/* Print a bound expression or query as SQL. STORED is for *stored definitions*, the SQL text that
 * the catalog keeps for views, defaults and so on: one line, qualified names, independent of
 * settings. PLAIN and PRETTY match PostgreSQL's pg_get_expr() and pg_get_viewdef(); PRETTY omits
 * redundant parentheses. `a` is for temporary memory. */
enum deparse_form { DEPARSE_STORED, DEPARSE_PLAIN, DEPARSE_PRETTY };

status deparse_expr(struct sql_context *c, struct arena *a, const struct expr *e,
                    const struct table_desc *table, enum deparse_form form, struct buf *out)
    MUST_CHECK;
/* The WHERE of a query over one table, as an expression of that table. */
status deparse_condition(struct sql_context *c, struct arena *a, const struct query *q,
                         enum deparse_form form, struct buf *out) MUST_CHECK;
/* Lists of columns and tables wrap after column `wrap`; -1: never. */
status deparse_query(struct sql_context *c, struct arena *a, const struct query *q,
                     enum deparse_form form, int wrap, struct buf *out) MUST_CHECK;

#endif

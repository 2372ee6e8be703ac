/* lib/sql/bind/deparse/deparse.h: internals of the deparser, which prints query trees as SQL like
 * PostgreSQL's ruleutils.c. Only for lib/sql/bind and EXPLAIN; the public functions are in
 * bind.h. */
#ifndef LINERA_SQL_BIND_DEPARSE_DEPARSE_H
#define LINERA_SQL_BIND_DEPARSE_DEPARSE_H

#include "sql/bind/bind_internal.h"

/* Names already used by USING columns in the joins below. */
struct taken_name {
    const char              *name;
    const struct taken_name *next;
};

/* The printed names of a range-table entry and its columns. */
struct printed_table {
    const char              *alias;   /* NULL: it has no name */
    const char             **columns; /* by number; NULL: dropped */
    size_t                   column_count;
    /* The columns in the order in which a later parse will count them: without dropped ones, and
     * with the new columns of a join's inputs in their positions. */
    const char             **listed;
    bool                    *is_new; /* added after the definition was stored */
    size_t                   listed_count;
    bool                     has_list; /* the alias names the columns too */
    const struct taken_name *taken;
};

/* A query being printed, linked to its enclosing query, where outer references find their names. */
struct deparse_level {
    const struct query         *q;
    const struct deparse_level *parent;
    const struct printed_table *tables; /* one for each of q->tables; NULL: q is not printed */
};

/* The column names of the next query to print. */
struct deparse_names {
    const char *const *names;   /* NULL: those of its targets */
    bool               ignored; /* they are unused, so omit "?column?" */
};

struct deparse {
    struct sql_context         *c;
    struct arena               *a;
    struct buf                 *out;
    const struct deparse_level *level; /* NULL: a standalone expression ... */
    const struct table_desc    *table; /* ... over the columns of this table */
    const struct deparse_level *bare;  /* its columns need no qualifier outside subqueries */
    struct deparse_names        names;
    /* For EXPLAIN: the query is planned, so its joins differ from the written ones. The arrays give
     * the expression and the query behind each outer value (EXPR_OUTER). */
    bool                        planned;
    struct expr *const         *outer_exprs;
    const struct query *const  *outer_queries;
    const char *const          *subplan_names; /* by plan_id */
    const struct named_desc    *routine;       /* whose inputs the parameters are, or NULL */
    bool                        qualify, pretty;
    bool                        is_condition; /* a trigger's WHEN, over `old` and `new` */
    bool                        breaks;       /* each clause has a line of its own */
    int                         wrap;         /* lists wrap after this column; -1: never */
    int                         indent;
    int                         depth;
    status                      st; /* the first error; later output is discarded */
};

/* ---- deparse_expr.c ---- */

/* Print an expression. The _shown variant omits a top-level implicit cast, unless `implicit`. */
void        deparse_put(struct deparse *d, const struct expr *e);
void        deparse_put_function(struct deparse *d, const struct function *f); /* its name */
/* The name of the function that `e` calls, with its schema if that is needed. */
void        deparse_put_callee(struct deparse *d, const struct expr *e);
/* With commas between them. */
void        deparse_put_list(struct deparse *d, struct expr *const *args, size_t count);
void        deparse_put_shown(struct deparse *d, const struct expr *e, bool implicit);
/* An operand of `parent`, in parentheses where the pretty form needs them. `left`: it is the first
 * operand. */
void        deparse_put_operand(struct deparse *d, const struct expr *parent, const struct expr *e,
                                bool left, bool implicit);
/* An entry of a list in which t.* would be expanded, so a whole-row reference is marked as such. */
void        deparse_put_entry(struct deparse *d, const struct expr *e, bool implicit);
/* A key of GROUP BY, ORDER BY and similar, where a bare constant or function has a different
 * meaning. */
void        deparse_put_key(struct deparse *d, const struct expr *e);
/* The name of the column that `e` prints as; NULL: it is not a column. */
const char *deparse_column_name(const struct deparse *d, const struct expr *e);
/* The sort options after an ORDER BY expression. */
void        deparse_put_order(struct deparse *d, bool descending, bool nulls_first);
void        deparse_put_sort_order(struct deparse *d, const struct sort_key *k);

/* ---- deparse_cast.c: constants and casts ---- */

void deparse_put_type(struct deparse *d, uint32_t type, int32_t typmod);
void deparse_put_literal(struct deparse *d, slice text); /* in quotes */
/* `labelled`: print its type, even if it would be parsed as that type anyway. */
void deparse_put_constant(struct deparse *d, const struct expr *e, bool labelled);
/* `arg`, cast to the type of the cast `e`. */
void deparse_put_cast(struct deparse *d, const struct expr *e, const struct expr *arg);

/* ---- deparse_query.c ---- */

void deparse_put_query(struct deparse *d, const struct query *q);
/* Start a line with a keyword, indented by `further` extra columns. The indentation changes by
 * `before` starting with this line, and by `after` starting with the next. */
void deparse_put_keyword(struct deparse *d, const char *word, int before, int after, int further);
void deparse_put_clause(struct deparse *d, const char *word, int further);
/* A key of ORDER BY, GROUP BY or DISTINCT ON. */
void deparse_put_by_target(struct deparse *d, int target);
void deparse_put_relation(struct deparse *d, const struct table_desc *t);
void deparse_put_name(struct deparse *d, const char *name);
void deparse_begin_statement(struct deparse *d);
void deparse_put_from(struct deparse *d, const char *word);
void deparse_put_targets(struct deparse *d, const struct target *targets, size_t count,
                         struct deparse_names names);

/* ---- deparse_column.c ---- */

/* Whether `e` prints as a column or a whole row. */
bool deparse_is_column(const struct deparse *d, const struct expr *e);
void deparse_put_column(struct deparse *d, const struct expr *e);

/* ---- deparse_rule.c: these print the current query ---- */

void deparse_put_rule(struct deparse *d);
void deparse_put_modification(struct deparse *d);

/* ---- deparse_window.c ---- */

void deparse_put_aggregate(struct deparse *d, const struct expr *e);
void deparse_put_aggregate_order(struct deparse *d, const struct expr *e);
/* Close the arguments of an aggregate or a window function, and print FILTER and OVER. */
void deparse_put_call_end(struct deparse *d, const struct expr *e);
void deparse_put_window(struct deparse *d, const struct expr *e);
/* Of the current query. Prints nothing if it has no such clause. */
void deparse_put_group_clause(struct deparse *d);
void deparse_put_window_clause(struct deparse *d);

/* ---- deparse_names.c ---- */

/* Choose the names of the tables and columns of the level's query. */
void deparse_name_tables(const struct deparse *d, struct deparse_level *level);

#endif

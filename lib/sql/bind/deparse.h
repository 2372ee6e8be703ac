/* lib/sql/bind/deparse.h: what the parts of the deparser share. Only for lib/sql/bind, and for
 * EXPLAIN. */
#ifndef LINERA_SQL_BIND_DEPARSE_H
#define LINERA_SQL_BIND_DEPARSE_H

#include "sql/bind/bind_internal.h"

/* Names that columns merged by USING have taken in the joins below. */
struct taken_name {
    const char              *name;
    const struct taken_name *next;
};

/* What one entry of a query's tables and its columns are called in print. */
struct printed_table {
    const char              *alias;   /* NULL: it has none to name it by */
    const char             **columns; /* by number; NULL: dropped */
    size_t                   column_count;
    /* The columns as they are counted when the text is read: without dropped ones, new ones of a
     * join's inputs in their places. */
    const char             **listed;
    bool                    *is_new; /* came after the text was written */
    size_t                   listed_count;
    bool                     has_list; /* the alias names the columns too */
    const struct taken_name *taken;
};

/* A query being printed and the one around it: columns of outer levels find their names here. */
struct deparse_level {
    const struct query         *q;
    const struct deparse_level *parent;
    const struct printed_table *tables; /* one for each of q->tables; NULL: q is nobody's text */
};

/* What the columns of the query that is printed next are called. */
struct deparse_names {
    const char *const *names;   /* NULL: as its targets are */
    bool               ignored; /* nobody asks for them: "?column?" need not be written */
};

struct deparse {
    struct sql_context         *c;
    struct arena               *a;
    struct buf                 *out;
    const struct deparse_level *level; /* NULL: an expression of its own */
    const struct table_desc    *table; /* then: whose columns it uses */
    const struct deparse_level *bare;  /* outside of subqueries its columns need no table name */
    struct deparse_names        names;
    /* For EXPLAIN: the query is planned, so that its joins are no longer those that were written.
     * What values handed in from outer rows (EXPR_OUTER) stand for, in which query. */
    bool                        planned;
    struct expr *const         *outer_exprs;
    const struct query *const  *outer_queries;
    const char *const          *subplan_names; /* by plan_id */
    const struct named_desc    *routine;       /* whose inputs the parameters are; NULL: none */
    bool                        qualify, pretty;
    bool                        is_condition; /* a trigger's WHEN, over `old` and `new` */
    bool                        breaks;       /* each clause has a line of its own */
    int                         wrap; /* lists go on in a new line behind this column; -1: never */
    int                         indent;
    int                         depth;
    status                      st; /* the first error; printing goes on into nothing */
};

/* ---- deparse_expr.c ---- */

/* An expression; _shown: without an implicit cast at its top, unless `implicit`. */
void        deparse_put(struct deparse *d, const struct expr *e);
void        deparse_put_function(struct deparse *d, const struct function *f); /* its name */
/* With commas between them. */
void        deparse_put_list(struct deparse *d, struct expr *const *args, size_t count);
void        deparse_put_shown(struct deparse *d, const struct expr *e, bool implicit);
/* An operand of `parent`, in parentheses of its own where the pretty form needs them. `left`: the
 * first one. */
void        deparse_put_operand(struct deparse *d, const struct expr *parent, const struct expr *e,
                                bool left, bool implicit);
/* In a list where t.* would stand for the columns of t: a whole row says that it is one. */
void        deparse_put_entry(struct deparse *d, const struct expr *e, bool implicit);
/* Of GROUP BY, ORDER BY and their kin, where a bare constant or function has another meaning. */
void        deparse_put_key(struct deparse *d, const struct expr *e);
/* What the column that `e` is printed as is called; NULL: it is none. */
const char *deparse_column_name(const struct deparse *d, const struct expr *e);
/* ORDER BY's directions behind an expression. */
void        deparse_put_order(struct deparse *d, bool descending, bool nulls_first);

/* ---- deparse_cast.c: constants and casts ---- */

void deparse_put_type(struct deparse *d, uint32_t type, int32_t typmod);
/* `labelled`: with its type, even if it would be read as one of that type. */
void deparse_put_constant(struct deparse *d, const struct expr *e, bool labelled);
/* `arg`, brought to the type of the cast `e`. */
void deparse_put_cast(struct deparse *d, const struct expr *e, const struct expr *arg);

/* ---- deparse_query.c ---- */

void deparse_put_query(struct deparse *d, const struct query *q);
/* A word that begins a line, `further` columns in. Lines are `before` further in from here on, and
 * `after` more from the next one. */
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

/* ---- deparse_rule.c: the query at hand ---- */

void deparse_put_rule(struct deparse *d);
void deparse_put_modification(struct deparse *d);

/* ---- deparse_window.c ---- */

void deparse_put_aggregate(struct deparse *d, const struct expr *e);
void deparse_put_window(struct deparse *d, const struct expr *e);
/* Of the query at hand; nothing if it has no such clause. */
void deparse_put_group_clause(struct deparse *d);
void deparse_put_window_clause(struct deparse *d);

/* ---- deparse_names.c ---- */

/* Decide what the tables of the level's query are called, and their columns. */
void deparse_name_tables(const struct deparse *d, struct deparse_level *level);

#endif

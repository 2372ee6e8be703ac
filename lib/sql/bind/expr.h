/* lib/sql/bind/expr.h: bound expressions, with all names, types and functions resolved. The binder
 * creates them from the parse tree, the planner rewrites them, and the executor evaluates them.
 * They live in their plan's arena, and are immutable once planned. */
#ifndef LINERA_SQL_BIND_EXPR_H
#define LINERA_SQL_BIND_EXPR_H

#include "sql/datum.h"
#include "sql/func/function.h"

struct query;
struct plan_node;

enum expr_kind {
    EXPR_CONST,
    EXPR_PARAM,    /* $n of a prepared statement */
    EXPR_COLUMN,   /* a column of a range-table entry of this query or an outer one */
    EXPR_SLOT,     /* planner: a column of the operator's input (executor's form of EXPR_COLUMN) */
    EXPR_OUTER,    /* planner: a value from an outer row (correlation, nested loop) */
    EXPR_CALL,     /* function or operator */
    EXPR_SET_CALL, /* set-returning function in a target list */
    EXPR_CAST,     /* I/O conversion or relabelling; casts by function are EXPR_CALL with is_cast */
    EXPR_AND,
    EXPR_OR,
    EXPR_NOT,
    EXPR_CASE,
    EXPR_CASE_OPERAND, /* in a condition of CASE x WHEN ...: the value of x, computed once; in the value of an assignment that `reads_part`: that part */
    EXPR_COALESCE,
    EXPR_MINMAX, /* GREATEST, LEAST */
    EXPR_NULLIF,
    EXPR_NULL_TEST, /* IS [NOT] NULL, also of rows */
    EXPR_BOOL_TEST, /* IS [NOT] TRUE | FALSE | UNKNOWN */
    EXPR_DISTINCT,  /* IS [NOT] DISTINCT FROM */
    EXPR_ARRAY_OP,  /* x op ANY | ALL (array); IN (constants) becomes this */
    EXPR_ARRAY,     /* ARRAY[...] */
    EXPR_SUBSCRIPT, /* a[i], a[i:j][k]; with a value: the whole of `a` after an assignment to that part */
    EXPR_FIELD,       /* (f(x)).name; with a value likewise */
    EXPR_WINDOW,      /* rank() OVER (...) */
    EXPR_ROW,         /* ROW(...), (a, b) */
    EXPR_ROW_COMPARE, /* (a, b) < (c, d) */
    EXPR_AGGREGATE,
    EXPR_SUBQUERY,
    EXPR_DEFAULT, /* DEFAULT in INSERT or UPDATE, replaced before planning */
};

enum subquery_kind {
    SUBQUERY_EXISTS,
    SUBQUERY_SCALAR,
    SUBQUERY_ANY, /* x op ANY (SELECT ...), x IN (SELECT ...) */
    SUBQUERY_ALL,
    SUBQUERY_ARRAY, /* ARRAY(SELECT ...) */
    SUBQUERY_ROW,   /* (a, b) op (SELECT ...), of one row at most */
};

enum bool_test {
    TEST_TRUE,
    TEST_NOT_TRUE,
    TEST_FALSE,
    TEST_NOT_FALSE,
    TEST_UNKNOWN,
    TEST_NOT_UNKNOWN
};

struct fixed_context; /* fixed_context.h */
struct sort_key;      /* query.h */
struct window_def;    /* window.h */

struct expr {
    enum expr_kind kind;
    uint32_t       type;
    int32_t        typmod;
    uint32_t       collation;
    int            location; /* byte position in the statement's text, -1: unknown */
    /* For printing: written as column `join_column` of the join tables[join_table - 1]; 0: not.
     * Column 0 is the whole row. */
    int            join_table;
    int16_t        join_column;
    /* Planner: the security level of a condition that hides rows, as in PostgreSQL. 1: from a
     * policy; higher: from views, innermost first; 0: none. It runs before any other condition that
     * can fail, unless that has a lower level. */
    uint8_t        guard;
    bool           is_ascii : 1; /* for fn_call.is_ascii: bind/expressions/collate.h sets it */
    /* Planner: it runs a routine with side effects that is not in the tree: in the constraint of a
     * domain, as a step of an aggregate, or as a cast that a built-in function looks up. */
    bool           hides_effects : 1;
    /* The binder sets it in a call on strings, and bind/expressions/collate.h clears it. */
    bool           awaits_collation : 1;
    bool     is_implied : 1; /* a column that the statement does not name: it needs no SELECT */
    /* Its context gives it other values than the same node of a query, which it does not equal. */
    bool     matches_no_query : 1;
    /* For a routine call: the collation of its arguments if that differs from `collation`, else 0.
     * Also set for a built-in call that gets C from the type name. bind/expressions/collate.h sets
     * it. */
    uint32_t input_collation;
    const struct fixed_context *context; /* in which it is evaluated; NULL: that of its parent */
    union {
        struct {
            datum value;
            bool  is_null;
            /* For printing: it is the column tableoid of tables[oid_of - 1]; 0: no. */
            int   oid_of, levels_up;
        } constant;
        struct {
            int  number;      /* from 1 */
            bool is_variable; /* of a routine, whose call decides its collation */
            /* For a routine's record variable: its fields at binding time. Else NULL. */
            const struct record_shape *shape;
        } param;
        struct {
            int          table;     /* position in query->tables */
            int16_t      column;    /* from 1 in the entry's columns; 0: the whole row */
            int          levels_up; /* 0: this query */
            const char **names;     /* of the fields of a whole row; NULL: f1, f2 ... */
        } column;
        struct {
            int position; /* from 0 in the operator's input row */
            int side;     /* 0, or 1 for the inner input of a join */
        } slot;
        struct {
            int position; /* in the executor's array of outer values */
        } outer;
        struct {
            const struct function *fn;
            const struct operator_def
                *op; /* when written as an operator, else NULL; for printing and planning */
            struct expr **args;
            size_t        arg_count;
            bool          is_cast; /* for printing: x::type */
            bool          is_implicit;
            bool          is_constructor; /* of a user-defined range: printed as the type's name */
            bool          variadic_array; /* VARIADIC arr was written. Without it, arguments that
                                             match a variadic parameter are one EXPR_ARRAY */
            bool          sql_syntax;     /* EXTRACT(x FROM y), AT TIME ZONE ...: for printing */
            /* For printing, if some arguments were omitted or named: the written ones, in order, of
             * which the last `named` have names. NULL: all were written. */
            const int    *written;
            size_t        written_count, named;
            const char *keyword; /* CURRENT_DATE and similar, as PostgreSQL prints it; else NULL */
            const struct record_shape *shape; /* for fn_call.result_shape */
        } call;                               /* also EXPR_SET_CALL */
        struct {
            struct expr     *arg;
            enum cast_method method; /* CAST_BY_IO, CAST_RELABEL; CAST_BY_FUNCTION: an array cast
                                        element by element by `element_cast`, whose function gets
                                        the typmod of this expression as its second argument */
            bool             is_implicit;
            const struct cast_def *element_cast; /* array to array, NULL otherwise */
            bool                   collates;     /* COLLATE: the type stays */
        } cast;
        struct {
            struct expr **args;
            size_t        count;
            bool          greatest; /* EXPR_MINMAX */
            const char  **names;    /* EXPR_ROW: of its fields; NULL: f1, f2 ... */
        } list;                     /* AND, OR, COALESCE, MINMAX, ARRAY, ROW */
        struct {
            struct expr   *arg;
            bool           negated; /* NULL_TEST: IS NOT NULL */
            enum bool_test test;    /* BOOL_TEST */
        } unary;                    /* NOT, NULL_TEST, BOOL_TEST */
        struct {
            /* CASE x WHEN ...; NULL for the searched form. The binder has already expanded the
             * conditions (x = value), and keeps the operand for printing. */
            struct expr  *operand;
            struct expr **conditions, **results;
            size_t        count;
            struct expr  *otherwise;      /* never NULL: a null constant when ELSE is absent */
            bool          shares_operand; /* the conditions have EXPR_CASE_OPERAND in place of x */
        } case_when;
        struct {
            struct expr               *left, *right;
            const struct operator_def *op; /* = of the type: NULLIF, DISTINCT; any for ARRAY_OP */
            bool                       negated; /* IS NOT DISTINCT FROM */
            bool                       all;     /* ARRAY_OP: ALL instead of ANY */
        } binary; /* NULLIF, DISTINCT, ARRAY_OP (right is the array) */
        struct {
            struct expr **left, **right;
            const struct operator_def   *
                *ops; /* one per column: the equality or the strict comparison */
            size_t count;
            char   order; /* '<' 'l' 'g' '>' (= and <> become AND / OR) */
        } row_compare;
        struct {
            struct expr  *array; /* or any other subscriptable value */
            /* `count` of each. In a slice, NULL is an omitted bound. Otherwise `lower` is all
             * NULL. */
            struct expr **lower, **upper;
            size_t        count;
            struct expr  *value;
            bool          is_slice, reads_part;
        } subscript;
        struct {
            struct expr               *record;
            int                        position; /* from 0 */
            const char                *name;
            struct expr               *value;
            bool                       reads_part;
            const struct record_shape *shape; /* with a value */
        } field;
        struct {
            const struct function   *fn;
            struct expr            **keys; /* PARTITION BY, then ORDER BY */
            size_t                   key_count, partition_count;
            bool                    *descending, *nulls_first;
            struct expr             *offsets[2]; /* of the frame's start and end; NULL: none */
            struct expr            **args;
            size_t                   arg_count;
            struct expr             *filter;
            const struct window_def *def;
        } window;
        struct {
            const struct function *fn;
            struct expr          **args;
            size_t                 arg_count;
            size_t sort_arg_count; /* args[arg_count ...]: for ORDER BY only, not passed to fn */
            bool   star, distinct;
            struct sort_key *order;
            size_t           order_count;
            struct expr     *filter;
            int              levels_up; /* the query that computes it */
        } aggregate;
        struct {
            enum subquery_kind          kind;
            struct query               *query;
            struct expr               **left; /* ANY, ALL, ROW: the row on the left */
            size_t                      left_count;
            const struct operator_def **ops; /* one per column of left */
            bool              negated; /* NOT IN: for printing; the NOT is an EXPR_NOT around */
            bool              correlated;
            bool              only_true; /* an ANY derived from EXISTS: null counts as false */
            /* SET (a, b) = (SELECT ...) has one scalar subquery per column, all with the same
             * `set_list`. The planner gives them one plan: the first runs it, and the others
             * `follow`. It also turns an uncorrelated SUBQUERY_ROW into such a list, in which none
             * follows. */
            const void       *set_list;
            size_t            set_column; /* from 0 */
            bool              follows;
            /* Set by the planner: the position in plan->subplans, the subplan's arguments as
             * expressions of this level, and their slots in the executor's array of outer
             * values. */
            struct plan_node *plan;
            int               plan_id;
            size_t            arg_count;
            struct expr     **args;
            int              *arg_slots;
        } subquery;
    };
};

struct expr *expr_new(struct arena *a, enum expr_kind kind, uint32_t type, int32_t typmod,
                      int location);
struct expr *expr_const(struct arena *a, uint32_t type, datum value, int location);
struct expr *expr_null(struct arena *a, uint32_t type, int location);
struct expr *expr_copy(struct arena *a, const struct expr *e);
/* Whether two EXPR_WINDOW nodes see their rows in the same order. */
bool         expr_same_window(const struct expr *a, const struct expr *b);
/* The type of a column (from 0) of a multi-column call. It is derived from the arguments if the
 * function does not fix it. */
uint32_t     set_call_column_type(const struct expr *call, size_t column);
bool         expr_equal(const struct expr *a, const struct expr *b); /* ignores locations */

/* Call `visit` for each direct child (subqueries' queries are not entered). A visitor may replace
 * the child through the pointer. Stops and returns false when a visit returns false. */
bool expr_walk_children(struct expr *e, bool (*visit)(struct expr **child, void *ctx), void *ctx);

/* The function that the node itself calls, also as an operator; NULL: none. */
const struct function *expr_function(const struct expr *e);

static inline bool expr_is_row_of_join(const struct expr *e)
{
    return e->join_table != 0 && e->join_column == 0;
}

/* For fn_call.collation. */
static inline uint32_t expr_call_collation(const struct expr *e)
{
    return e->input_collation != 0 ? e->input_collation : e->collation;
}

/* What must remain true of an expression whose casts are removed. */
enum cast_keeps {
    KEEPS_VALUE,
    KEEPS_ORDER, /* and equality: not so from text to citext, or to character */
};

/* Remove the outer casts that only relabel a value. */
struct expr *expr_uncast(const struct expr *e, enum cast_keeps keeps);

/* The highest volatility of any function in it, by which SQL admits an expression to an index or a
 * generated column. A subquery counts as volatile. Optimizations use bind/effects.h. */
enum volatility expr_volatility(const struct expr *e);
enum volatility expr_own_volatility(const struct expr *e); /* without its children */

#endif

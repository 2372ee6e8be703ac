/* lib/sql/eval/eval.h: the expression evaluator. It compiles a bound expression into a tree that
 * can be evaluated.
 *
 * A compiled expression has two modes with the same results: one row at a time (point statements,
 * constraints, lazy evaluation), and a batch at a time. CASE, COALESCE, AND and OR short-circuit: a
 * branch that is not taken must not raise an error. So in a batch they narrow the rows that the
 * next operand sees.
 *
 * A compiled expression belongs to one execution. Its call sites keep state between rows, and a
 * node's batch result stays in that node's buffers until its next evaluation. */
#ifndef LINERA_SQL_EVAL_EVAL_H
#define LINERA_SQL_EVAL_EVAL_H

#include "sql/bind/expr.h"
#include "sql/eval/effects.h"

struct eval;
struct execution;
struct subquery_runner;
struct type;

/* The state shared by all expressions of an execution. */
struct eval_context {
    struct sql_context *c;
    struct arena       *arena; /* lives as long as the execution */
    const datum        *params;
    bool                params_vary; /* their values change between rows: see row_feed in exec.h */
    const bool         *param_nulls;
    size_t              param_count;
    datum              *outer; /* values from outer rows, by EXPR_OUTER position */
    bool               *outer_nulls;
    struct execution   *execution;            /* NULL where there can be no subqueries */
    const struct subquery_runner *subqueries; /* of that execution */
    size_t                        batch_rows; /* capacity of batches */
    size_t                        computed;   /* list elements since the last yield check */
    size_t                        batches;    /* batch numbers assigned so far */
    size_t effects;            /* compiled calls whose number and order can be observed */
    bool   is_order_sensitive; /* an effect other than nextval(), or a per-statement call */
    bool   changes_settings;   /* set_config() is among them */
    bool   reads_clock;        /* a compiled call reads the clock */
    struct statement_effects statement;
    bool                     is_reused; /* by later statements: cache only immutable results */
    struct eval *open_case; /* the innermost CASE with a shared operand that is being compiled */
};

/* The row that an expression is evaluated on: row `row` of `columns`, or a plain array if `columns`
 * is NULL. */
struct eval_row {
    const struct column *columns;
    size_t               row;
    const datum         *values;
    const bool          *nulls;
    size_t               batch; /* a number that only the rows of one batch share; 0: none */
};

/* Callbacks through which the executor, a higher layer, runs the subqueries of expressions. A site
 * is the state of one subquery expression. All but the first two MAY_YIELD. */
struct subplan_site;
struct subquery_runner {
    /* Whether the subquery reads a row of the queries around it. */
    bool (*uses_outer)(const struct eval_context *ec, const struct expr *e);
    status (*compile)(struct eval_context *ec, const struct expr *e, struct subplan_site **out);
    /* Announce that eval() will be called for these rows, so that their reads can be prefetched. */
    status (*expect)(struct subplan_site *site, const struct column *columns,
                     const uint16_t *selected, size_t count, struct arena *a);
    /* Evaluate the subquery for one row. */
    status (*eval)(struct subplan_site *site, const struct eval_row *row, struct arena *a,
                   datum *out, bool *null);
};

/* Compile `e`. Its slots refer to the columns of the batches or rows that it will be given. */
status eval_compile(struct eval_context *ec, const struct expr *e, struct eval **out) MUST_CHECK;
/* For an expression with hides_effects that is not compiled here: an aggregate. */
void   eval_note_hidden_effects(struct eval_context *ec);

/* Less than, equal to or greater than 0, for values of two types that one operator compares. */
int eval_compare(const struct eval_context *ec, const struct type *s, datum x, const struct type *t,
                 datum y);

/* Evaluate on one row; results are allocated in `a`. MAY_YIELD if there are subqueries. */
status eval_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out, bool *null)
    MUST_CHECK;

/* Compute on the rows `selected[0..count)` (0..count when NULL) of a batch's columns. The result
 * has values at these rows; it belongs to `e`, or is one of the input columns. */
status eval_batch(struct eval *e, const struct column *columns, const uint16_t *selected,
                  size_t count, struct arena *a, const struct column **out) MUST_CHECK;

/* Narrow a batch to the rows for which `e` is true. `selection` must hold b->rows positions, and
 * becomes the batch's selection. */
status eval_filter(struct eval *e, struct batch *b, uint16_t *selection, struct arena *a)
    MUST_CHECK;

/* Is the condition true on this row? Here and in eval_filter(), an AND ends at an operand that is
 * null. */
status eval_condition(struct eval *e, const struct eval_row *row, struct arena *a, bool *holds)
    MUST_CHECK;

/* The value of an expression without columns, parameters and subqueries, in `a`. */
status eval_constant(struct sql_context *c, struct arena *a, const struct expr *e, datum *out,
                     bool *null) MUST_CHECK;

/* The same with parameters, for estimates. */
status eval_for_values(struct sql_context *c, struct arena *a, const struct expr *e,
                       const datum *params, const bool *param_nulls, size_t param_count, datum *out,
                       bool *null) MUST_CHECK;

/* Count `computed` list elements, arms of an OR or subquery rows, and yield periodically. With many
 * of them, a single batch could occupy the worker for seconds. MAY_YIELD. */
status eval_yield(struct eval_context *ec, size_t computed) MUST_CHECK;

/* Is it an error of SQLSTATE class 22, which a value causes? Accepts OK. */
bool is_data_exception(status st);
/* Whether it is a *row error*, one that the values of a single row cause, also in a routine. Accepts
 * OK. Code that evaluates an expression ahead of its turn must not raise such an error. */
bool is_row_error(status st);

#endif

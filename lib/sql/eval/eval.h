/* lib/sql/eval/eval.h: bound expressions made ready to compute.
 *
 * A compiled expression works in two ways that give the same answers: on one row (point statements,
 * constraints, what must be lazy) and on a batch. CASE, COALESCE, AND and OR touch only what SQL
 * says they may: an error in a branch that is not taken must not appear, so in a batch they narrow
 * the rows that the next operand sees.
 *
 * One compiled expression belongs to one execution: call sites keep state between rows, and results
 * of a batch stand in buffers of their node until the node's next evaluation. */
#ifndef LINERA_SQL_EVAL_EVAL_H
#define LINERA_SQL_EVAL_EVAL_H

#include "sql/bind/expr.h"
#include "sql/eval/effects.h"

struct eval;
struct execution;
struct subquery_runner;
struct type;

/* What is the same for all expressions of an execution. */
struct eval_context {
    struct sql_context *c;
    struct arena       *arena; /* lives as long as the execution */
    const datum        *params;
    bool                params_vary; /* their values change between rows: see row_feed in exec.h */
    const bool         *param_nulls;
    size_t              param_count;
    datum              *outer; /* values handed in from outer rows, by EXPR_OUTER position */
    bool               *outer_nulls;
    struct execution   *execution;            /* NULL where there can be no subqueries */
    const struct subquery_runner *subqueries; /* of that execution */
    size_t                        batch_rows; /* capacity of batches */
    size_t                        computed;   /* in long lists, since others had their turn */
    size_t                        batches;    /* that have got a number */
    size_t effects;          /* compiled calls whose number and order can be observed */
    bool   needs_own_turn;   /* one is not nextval(), or a call tells statements apart */
    bool   changes_settings; /* set_config() is among them */
    bool   reads_clock;      /* a compiled call does */
    struct statement_effects statement;
    bool         is_reused; /* by later statements: only what is immutable may be kept */
    struct eval *open_case; /* the innermost CASE with a shared operand that is being compiled */
};

/* The row an expression is computed on: row `row` of columns, or, with columns NULL, a plain array.
 */
struct eval_row {
    const struct column *columns;
    size_t               row;
    const datum         *values;
    const bool          *nulls;
    size_t               batch; /* a number that only the rows of one batch share; 0: none */
};

/* How the executor, which stands above, runs the subqueries of expressions. A site keeps the state of
 * one. All but the first two MAY_YIELD. */
struct subplan_site;
struct subquery_runner {
    /* Whether the subquery reads a row of the queries around it. */
    bool (*uses_outer)(const struct eval_context *ec, const struct expr *e);
    status (*compile)(struct eval_context *ec, const struct expr *e, struct subplan_site **out);
    /* eval() of these rows will follow: the runs may ask other nodes ahead. */
    status (*expect)(struct subplan_site *site, const struct column *columns,
                     const uint16_t *selected, size_t count, struct arena *a);
    /* Its value for the row at hand. */
    status (*eval)(struct subplan_site *site, const struct eval_row *row, struct arena *a,
                   datum *out, bool *null);
};

/* Make `e` ready; slots refer to the columns of the batches or rows it will be given. */
status eval_compile(struct eval_context *ec, const struct expr *e, struct eval **out) MUST_CHECK;

/* Less than, equal to or greater than 0, for values of two types that one operator compares. */
int eval_compare(const struct eval_context *ec, const struct type *s, datum x, const struct type *t,
                 datum y);

/* Compute on one row; what needs memory goes to `a`. MAY_YIELD where there are subqueries. */
status eval_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out, bool *null)
    MUST_CHECK;

/* Compute on the rows `selected[0..count)` (0..count when NULL) of a batch's columns. The result
 * has values at these rows; it belongs to `e`, or is one of the input columns. */
status eval_batch(struct eval *e, const struct column *columns, const uint16_t *selected,
                  size_t count, struct arena *a, const struct column **out) MUST_CHECK;

/* Narrow a batch to the rows for which `e` is true. `selection` has room for b->rows positions and
 * becomes the batch's. */
status eval_filter(struct eval *e, struct batch *b, uint16_t *selection, struct arena *a)
    MUST_CHECK;

/* Is the condition true on this row? Here and in eval_filter(), an AND ends at an operand that is null. */
status eval_condition(struct eval *e, const struct eval_row *row, struct arena *a, bool *holds)
    MUST_CHECK;

/* The value of an expression without columns, parameters and subqueries, in `a`. */
status eval_constant(struct sql_context *c, struct arena *a, const struct expr *e, datum *out,
                     bool *null) MUST_CHECK;

/* The same with parameters, for estimates. */
status eval_for_values(struct sql_context *c, struct arena *a, const struct expr *e,
                       const datum *params, const bool *param_nulls, size_t param_count, datum *out,
                       bool *null) MUST_CHECK;

/* `computed` elements of a list, arms of an OR, rows of a subquery have been looked at: with many of
 * them a single batch keeps the worker for seconds. MAY_YIELD. */
status eval_breathe(struct eval_context *ec, size_t computed) MUST_CHECK;

/* Is it an error of SQLSTATE class 22, which a value causes? Accepts OK. */
bool is_data_exception(status st);

#endif

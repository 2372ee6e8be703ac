/* lib/sql/eval/vector/vector_expr.h: vectorized evaluation of compiled expressions.
 *
 * It works for every expression without side effects. Kernels handle the common types and
 * operators. Everything else, and any batch in which a kernel overflows, falls back to eval.h. So
 * values, scales and errors are the same as there. */
#ifndef LINERA_SQL_EVAL_VECTOR_VECTOR_EXPR_H
#define LINERA_SQL_EVAL_VECTOR_VECTOR_EXPR_H

#include "sql/eval/eval.h"
#include "sql/eval/vector/vector.h"

struct vector_expr;

/* It borrows `e`, and is allocated in `owner`, which must outlive it. */
struct vector_expr *vector_expr_new(struct arena *owner, struct eval *e);
/* Declare that only the nulls and the sizes of its values are read. */
void                vector_expr_want_sizes(struct vector_expr *x);

/* Both functions load lazy columns of *b and change the forms of others, for the rows that are live
 * in *b at that time. Afterwards b->live may only be narrowed. MAY_YIELD. */

/* The values at the live rows. *out is not lazy, and borrows from *b and `a`. */
status vector_eval(struct vector_expr *x, struct vector_batch *b, struct arena *a,
                   struct vector *out) MUST_CHECK;
/* Narrow b->live to the rows for which the condition is true; the selection is in `a`. */
status vector_filter(struct vector_expr *x, struct vector_batch *b, struct arena *a) MUST_CHECK;

#endif

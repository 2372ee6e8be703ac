/* lib/sql/eval/vector/memo.h: an expression of a single column, computed once for each of its values:
 * for each entry of a dictionary, or for each integer that comes again, such as a date.
 *
 * A value is computed when a live row has it, so no other value can raise an error. */
#ifndef LINERA_SQL_EVAL_VECTOR_MEMO_H
#define LINERA_SQL_EVAL_VECTOR_MEMO_H

#include "sql/eval/eval.h"
#include "sql/eval/vector/vector.h"

struct memo;

/* The EXPR_SLOT on which alone the expression depends; NULL: there is no such column. */
const struct expr *memo_slot_of(const struct eval *e);

struct memo *memo_new(struct arena *home, struct eval *e, const struct expr *slot);

/* Compute on the column's values. *is_done false: the memo declines, because the column has another
 * form or its values rarely come again. *out is valid until the next call. */
status MAY_YIELD memo_compute(struct memo *m, const struct vector *column, struct live_rows live,
                              struct arena *a, struct vector *out, bool *is_done) MUST_CHECK;

#endif

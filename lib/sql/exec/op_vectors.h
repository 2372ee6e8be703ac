/* lib/sql/exec/op_vectors.h: operators that take or give typed vectors.
 *
 * An operator takes them by calling op_next_vectors() on its input. It gives them by setting
 * op.next_vectors. Neither side knows what the other does: op.c converts in between. */
#ifndef LINERA_SQL_EXEC_OP_VECTORS_H
#define LINERA_SQL_EXEC_OP_VECTORS_H

#include "sql/eval/vector/vector_expr.h"
#include "sql/exec/op.h"

/* Should about so many rows be computed as vectors? It follows linera.vectors. The answer for a single
 * row is no, and costs nothing. */
bool execution_uses_vectors(struct execution *x, size_t rows);

/* op_next() as vectors, for any operator; the two may be mixed. Columns may be lazy. The batch lives
 * until the next call, and the caller may narrow it, load its columns and change their forms. */
status op_next_vectors(struct op *op, struct vector_batch **out) MUST_CHECK;

/* For an operator that only hands rows on: as op.next_vectors gives them, without a conversion. */
status op_next_either(struct op *op, const struct vector_batch **vectors,
                      const struct batch **datums) MUST_CHECK;

#endif

/* lib/sql/exec/parallel/parallel.h: the hooks by which an operator gets its rows from several workers, in
 * place of its input; for op.c and sort.c. As in pieces/distribute.h, the plan knows nothing of it. */
#ifndef LINERA_SQL_EXEC_PARALLEL_PARALLEL_H
#define LINERA_SQL_EXEC_PARALLEL_PARALLEL_H

#include "sql/exec/op.h"

/* False for most nodes that parallel_start() would decline. */
static inline bool plan_may_be_parallel(const struct plan_node *n)
{
    return n->kind == PLAN_SCAN ? !n->scan.unique_point
                                : n->kind == PLAN_HASH_JOIN || n->kind == PLAN_NESTED_LOOP ||
                                      n->kind == PLAN_AGGREGATE;
}

/* Decide, before the operator's first row. It may set op->parallel, and op->gets_outputs with it. */
status MAY_YIELD parallel_start(struct op *op) MUST_CHECK;
/* The same for the scan of index_fill.c, which then gives the entries of that index. */
status MAY_YIELD parallel_start_entries(struct op *scan, const struct index_layout *ix) MUST_CHECK;
/* As op.next_vectors. */
status MAY_YIELD parallel_next(struct op *op, const struct vector_batch **out) MUST_CHECK;
/* Clear both fields, before the operator or any below it is rewound or closed. It does not wait for
 * other workers. */
void             parallel_end(struct op *op);

/* ---- sorted runs in place of rows ---- */

struct run_block;

/* Decide for the input of a sort that wants all rows. */
status MAY_YIELD parallel_start_runs(struct op *op) MUST_CHECK;
/* If so, op_next() must not be called before the next rewind. */
bool             parallel_gives_runs(const struct op *op);
/* The runs come in the order of the rows that they are made of. *out lives until the next call. NO_DATA:
 * all runs have ended. */
status MAY_YIELD parallel_next_block(struct op *op, struct run_block *out) MUST_CHECK;

#endif

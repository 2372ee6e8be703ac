/* lib/sql/exec/pieces/distribute.h: the hooks by which an operator gets its rows from pieces, in place
 * of its input; for op.c only.
 *
 * The plan knows nothing of it. An operator decides when its first row is asked for, and only in its
 * first loop. If it declines, its input may still decide otherwise. */
#ifndef LINERA_SQL_EXEC_PIECES_DISTRIBUTE_H
#define LINERA_SQL_EXEC_PIECES_DISTRIBUTE_H

#include "sql/exec/op.h"

/* False for most nodes that distribute() would decline. */
static inline bool plan_may_distribute(const struct plan_node *n)
{
    return n->kind == PLAN_SCAN ? !n->scan.unique_point
                                : n->kind == PLAN_HASH_JOIN || n->kind == PLAN_AGGREGATE ||
                                      n->kind == PLAN_NESTED_LOOP || n->kind == PLAN_FAMILY_SCAN;
}

/* Decide, and clear op->may_distribute. Sets op->distributed and op->gets_outputs, or neither. */
status MAY_YIELD distribute(struct op *op) MUST_CHECK;
/* As op_class.next(). */
status MAY_YIELD distributed_next(struct op *op, const struct batch **out) MUST_CHECK;
/* Give up the pieces, and clear both fields. Does not yield. */
void             distributed_end(struct op *op);

#endif

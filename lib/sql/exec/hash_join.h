/* lib/sql/exec/hash_join.h: what other operators may ask of a hash join. All `op` are of PLAN_HASH_JOIN. */
#ifndef LINERA_SQL_EXEC_HASH_JOIN_H
#define LINERA_SQL_EXEC_HASH_JOIN_H

#include "sql/exec/op.h"

struct join_table;

/* After a rewind: make the table now, and hand its filters down. *out lies in op->arena, and others may
 * probe it until the next rewind. It is NULL if they cannot: the join has spilled, a row has failed,
 * left rows were read, or rows of the table get marks. The operator runs as usual in any case. */
status MAY_YIELD hash_join_build(struct op *op, const struct join_table **out) MUST_CHECK;
/* Before the first row is asked for: probe this table, of a join like it, in all runs. It is borrowed, and may be
 * another thread's. The right input is no longer rewound or read. */
void             hash_join_use(struct op *op, const struct join_table *t);

/* After a rewind: continue the work of a nested loop, in the order of its left rows. These are `first`,
 * and then the rest of `left`. *is_ready is false if the right rows are too many, or one of them fails;
 * `left` was not read then, and `op` is only good for closing. */
status MAY_YIELD hash_join_take_over(struct op *op, struct op *left, const struct batch *first,
                                     bool *is_ready) MUST_CHECK;

#endif

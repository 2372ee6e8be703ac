/* lib/sql/exec/join/hash_join.h: what parallel queries and adaptive nested loops need from a hash
 * join. Every `op` here is a PLAN_HASH_JOIN. */
#ifndef LINERA_SQL_EXEC_JOIN_HASH_JOIN_H
#define LINERA_SQL_EXEC_JOIN_HASH_JOIN_H

#include "sql/exec/op.h"

struct join_table;

/* After a rewind: build the hash table now, and push its filters down. *out is in op->arena, and
 * other threads may probe it until the next rewind. It is NULL if it cannot be shared: the join has
 * spilled, a row has failed, left rows were read, or the join marks rows of the table. The operator
 * can run normally in any case. */
status MAY_YIELD hash_join_build(struct op *op, const struct join_table **out) MUST_CHECK;
/* Before the first row: make all runs probe this table, which an equivalent join has built. It is
 * borrowed, and may belong to another thread. The right input is no longer rewound or read. */
void             hash_join_use(struct op *op, const struct join_table *t);

/* The inputs of a nested loop that a hash join takes over. */
struct take_over {
    const struct batch *first; /* the left rows are these, then the rest of `left` */
    struct op          *left;
    struct op          *right;     /* rewound; NULL: the join has its own right input */
    bool                may_spill; /* else the join keeps the order of the left rows */
};

/* After a rewind: take over from a nested loop. *is_ready is false if there are too many right
 * rows, or one of them fails. In that case `left` was not read, and `op` may only be closed. */
status MAY_YIELD hash_join_take_over(struct op *op, const struct take_over *t, bool *is_ready)
    MUST_CHECK;
/* After such a join has returned NO_DATA. Unless it has spilled, it ends before a left batch in
 * which a key fails, because the loop may never evaluate that key. *out is that batch, valid until
 * `op` is rewound or `left` is read. NO_DATA: all left rows were joined. */
status MAY_YIELD hash_join_give_back(struct op *op, const struct batch **out) MUST_CHECK;

#endif

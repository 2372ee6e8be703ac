/* lib/sql/exec/pieces/stand_in.h: operators that give the rows of another one, whose work was done in
 * parts: at other nodes, or on other workers. */
#ifndef LINERA_SQL_EXEC_PIECES_STAND_IN_H
#define LINERA_SQL_EXEC_PIECES_STAND_IN_H

#include "sql/exec/pieces/given.h"

/* Whether all rows of the operator will be taken, unless the statement fails. */
bool op_is_read_whole(const struct op *op);

/* A node in `a` that hands on the outputs of `n`, which the giver has. */
struct plan_node *node_of_outputs(struct arena *a, struct row_giver *g, const struct plan_node *n);
/* A node in `a` that gives the raw rows of the aggregate `n`. The giver has its groups, with partials
 * (aggregate_halves.h). It is an ordinary aggregate, so it spills as any other. */
struct plan_node *node_of_partials(struct arena *a, struct row_giver *g, const struct plan_node *n);

/* Make the operators of such a node in `a`, and rewind them. Close *out also after an error. */
status stand_in_open(struct execution *x, struct arena *a, const struct plan_node *n,
                     struct op **out) MUST_CHECK;
/* Show the memory and the files of the stand-in as those of `op`. */
void   stand_in_report(const struct op *stand_in, struct op *op);

#endif

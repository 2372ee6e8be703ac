/* lib/sql/exec/pieces/steps.h: which operators can form a fragment. Whether their expressions may leave
 * the gateway is found when they are encoded. */
#ifndef LINERA_SQL_EXEC_PIECES_STEPS_H
#define LINERA_SQL_EXEC_PIECES_STEPS_H

#include "sql/exec/pieces/fragment.h"

enum {
    SENT_ROWS_MAX = 20000
}; /* of a right side that goes with each piece, as the planner expects */

/* Fill in *f, which is zeroed. False: the operator is not the top of a fragment. */
bool fragment_find(struct op *op, struct fragment_source *f);
/* Whether pieces can read this scan: a partition of the first step. May set f->looks_up. */
bool fragment_takes_scan(struct fragment_source *f, const struct op *scan);
/* Whether the right side of this hash join may be dealt into buckets. */
bool fragment_may_deal(const struct fragment_source *f, const struct plan_node *join);
/* Whether it looks rows up, or the planner expects a right side that must be dealt. */
bool fragment_needs_probes(const struct fragment_source *f);

#endif

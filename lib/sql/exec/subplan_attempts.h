/* lib/sql/exec/subplan_attempts.h: the subqueries of an execution whose rows run in attempts
 * (docs/design/28-triggers.md, "Subqueries").
 *
 * Invariant: between begin and end, no subplan of the execution changes. A finished result is read. All else runs
 * in a *scratch* execution of the same plan, or refuses the item. */
#ifndef LINERA_SQL_EXEC_SUBPLAN_ATTEMPTS_H
#define LINERA_SQL_EXEC_SUBPLAN_ATTEMPTS_H

#include "sql/exec/op.h"

struct subplan_attempts {
    struct subquery_runner runner; /* of both executions */
    struct execution      *x;
    struct execution      *scratch; /* NULL: none is open */
    size_t                 depth;   /* subqueries that are being evaluated */
};

void subplan_attempts_begin(struct subplan_attempts *t, struct execution *x);
/* Before the rollback of an attempt. */
void subplan_attempts_undo(struct subplan_attempts *t);
void subplan_attempts_end(struct subplan_attempts *t);

#endif

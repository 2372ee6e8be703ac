/* lib/sql/plan/historical_policy.h: evaluates the policies and the views' conditions of a historical
 * query in the context of their own time (docs/design/19-history.md).
 *
 * Such a query runs with the catalog as of its timestamp, but with the current roles and clock. A
 * condition of today was written for the current enum labels, names and text search configurations.
 * A condition of then decided with the role names, memberships and clock of that time. In any other
 * context, either could let a hidden row pass. */
#ifndef LINERA_SQL_PLAN_HISTORICAL_POLICY_H
#define LINERA_SQL_PLAN_HISTORICAL_POLICY_H

#include "sql/bind/query.h"

/* Make the functions and casts in each condition of `q` that has a condition_time use that time.
 * `a` is the plan's arena. */
void conditions_use_their_time(struct arena *a, struct query *q);

#endif

/* lib/sql/plan/plan_check.h: validates a finished plan. Builds without LINERA_DEBUG check nothing.
 * rewrite/check.h does the same for the query tree.
 *
 * plan_check() checks these invariants of each node:
 * 1. Its expressions refer only to slots that its input has, with the types that the input gives
 *    them, and to outer values that the plan has.
 * 2. A join's raw columns are the outputs of its inputs. The inputs of a set operation return its
 *    columns.
 * 3. A key has the operations that the node needs: an order to sort or merge, a hash to hash. A
 *    column that is only carried needs neither.
 * 4. A node that needs ordered input has an input that declares an order.
 * 5. The bounds of a scan are a prefix of its index, and only the last is a range.
 * 6. Estimates are finite and not negative, so that paths can be compared. */
#ifndef LINERA_SQL_PLAN_PLAN_CHECK_H
#define LINERA_SQL_PLAN_PLAN_CHECK_H

#include "sql/plan/node.h"

/* INTERNAL (XX000): an invariant does not hold, and the message names it. MAY_YIELD. */
status plan_check(struct sql_context *c, const struct plan *plan) MUST_CHECK;

#endif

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
 * 6. Estimates are finite and not negative, so that paths can be compared.
 *
 * It also checks that nothing runs out of its turn:
 * 7. A volatile call occurs no more often than in the query. The other EFFECTS_ONLY_IN_TURN may
 *    be repeated, as in PostgreSQL, if a query names the column of a merged view twice.
 * 8. Nothing that may leak runs below a guard: not earlier in a filter, not in the members of a
 *    table, not in a vector search, and not inside a barrier view.
 * 9. A row lock lies above the filters and joins of the query that asks for it, unless a subquery
 *    cannot be merged or take the filter. No node relies on the order below it. */
#ifndef LINERA_SQL_PLAN_PLAN_CHECK_H
#define LINERA_SQL_PLAN_PLAN_CHECK_H

#include "sql/plan/node.h"

/* What the query contained before the planner changed it. */
struct written_query;

/* Call it before planning. The result is in `a`. */
struct written_query *plan_check_begin(struct arena *a, struct query *q);
/* INTERNAL (XX000): an invariant does not hold, and the message names it. MAY_YIELD. */
status plan_check(struct sql_context *c, const struct plan *plan, struct written_query *written)
    MUST_CHECK;

#endif

/* lib/sql/statement/custom_plan.h: specializes a bound query for the values of its parameters.
 *
 * In `$1 IS NULL OR id = $1`, the value of $1 decides whether an index can be used. Such tests of
 * parameters are replaced by their outcomes before the query is planned. Each outcome is recorded
 * as an *assumption*. The plan still has its parameters, and is correct for exactly those values
 * for which all its assumptions hold. */
#ifndef LINERA_SQL_STATEMENT_CUSTOM_PLAN_H
#define LINERA_SQL_STATEMENT_CUSTOM_PLAN_H

#include "sql/plan/plan.h"

struct assumptions {
    size_t             count, capacity;
    struct assumption *items;
};

/* Change `q` in place, before its collations are applied. `out` must be zeroed, and its items are
 * allocated in `a`. If `values` is NULL, the query stays correct for all values. Its assumptions
 * then fail for any values that would allow a custom plan. */
void MAY_YIELD customize_query(struct sql_context *c, struct arena *a, struct query *q,
                               const struct plan_values *values, struct assumptions *out);
/* `a` is scratch memory. */
bool MAY_YIELD assumptions_hold(struct sql_context *c, const struct assumptions *all,
                                const struct plan_values *values, struct arena *a);

#endif

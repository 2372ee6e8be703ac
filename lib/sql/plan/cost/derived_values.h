/* lib/sql/plan/cost/derived_values.h: the number of distinct values of the expressions that reports
 * group by, such as extract(month from day) and id % 16. */
#ifndef LINERA_SQL_PLAN_COST_DERIVED_VALUES_H
#define LINERA_SQL_PLAN_COST_DERIVED_VALUES_H

#include "sql/plan/planner_internal.h"

/* As distinct_values(), also for such an expression over one column. 0: unknown. */
double derived_values(struct level *lv, struct expr *e);

#endif

/* lib/sql/plan/trial.h: estimates for conditions that no histogram orders, such as LIKE. They are tried
 * on the values that ANALYZE has kept of their column. For lib/sql/plan only. */
#ifndef LINERA_SQL_PLAN_TRIAL_H
#define LINERA_SQL_PLAN_TRIAL_H

#include "sql/plan/planner_internal.h"

/* The part of the rows that the condition keeps. False: it reads several columns or one with too few
 * values, calls a function that may be costly, fails, or the plan hardly depends on it. */
bool tried_selectivity(struct level *lv, struct expr *e, double *out);

#endif

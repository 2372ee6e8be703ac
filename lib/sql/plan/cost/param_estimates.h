/* lib/sql/plan/cost/param_estimates.h: estimates that depend on parameter values, beyond those that
 * planner_internal.h declares. For sql/plan only. */
#ifndef LINERA_SQL_PLAN_COST_PARAM_ESTIMATES_H
#define LINERA_SQL_PLAN_COST_PARAM_ESTIMATES_H

#include "sql/plan/planner_internal.h"

/* The rows of unnest() or of generate_series() over integers, at least 1. Returns `fallback` for
 * other functions and for unknown arguments. */
double estimate_set_call(struct level *lv, struct expr *call, double fallback);

#endif

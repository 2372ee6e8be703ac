/* lib/sql/plan/dependence.h: estimates for columns whose values depend on each other, by what ANALYZE
 * has found for CREATE STATISTICS. For lib/sql/plan only. */
#ifndef LINERA_SQL_PLAN_DEPENDENCE_H
#define LINERA_SQL_PLAN_DEPENDENCE_H

#include "sql/plan/planner_internal.h"

/* How many times fewer combinations the expressions have than independent ones would; at least 1. */
double dependence_of(const struct level *lv, struct expr *const *list, size_t count);
/* The part of the rows that all conditions keep; `product` is the part if they were independent. */
double dependent_selectivity(struct level *lv, struct expr *const *list, size_t count,
                             double product);

#endif

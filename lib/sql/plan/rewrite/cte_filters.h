/* lib/sql/plan/rewrite/cte_filters.h: predicate pushdown into WITH queries that are not inlined.
 * For sql/plan only. */
#ifndef LINERA_SQL_PLAN_REWRITE_CTE_FILTERS_H
#define LINERA_SQL_PLAN_REWRITE_CTE_FILTERS_H

#include "sql/plan/planner_internal.h"

/* If every reference to one of the level's WITH queries filters its rows, add the OR of these
 * filters to the WITH query. The references keep their filters. */
status filter_ctes(struct level *lv) MUST_CHECK;

#endif

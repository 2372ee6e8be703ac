/* lib/sql/plan/rewrite/cte_inlining.h: turns WITH queries that are read once into subqueries. For
 * sql/plan only. */
#ifndef LINERA_SQL_PLAN_REWRITE_CTE_INLINING_H
#define LINERA_SQL_PLAN_REWRITE_CTE_INLINING_H

#include "sql/plan/planner_internal.h"

/* For an entry of the level's own FROM, which may be of any kind. */
void inline_cte(struct level *lv, struct table_ref *ref);
/* For the references in inner queries of any depth. Call it before any of these is planned. */
void inline_ctes_below(struct level *lv);

#endif

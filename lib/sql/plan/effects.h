/* lib/sql/plan/effects.h: finds where a plan calls functions with side effects (eval/effects.h). */
#ifndef LINERA_SQL_PLAN_EFFECTS_H
#define LINERA_SQL_PLAN_EFFECTS_H

#include "sql/plan/node.h"

/* Before planning: set p->effects and p->may_have_effects from p->query, and hides_effects in its
 * expressions. */
status MAY_YIELD plan_survey_effects(struct sql_context *c, struct plan *p) MUST_CHECK;
/* Subqueries included. `e` may be NULL. */
bool             expr_has_effects(const struct plan *p, struct expr *e);
/* Once the plan is resolved: set raw_has_effects in all its nodes. */
void             plan_mark_effects(struct plan *p);

#endif

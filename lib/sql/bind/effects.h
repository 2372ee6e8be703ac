/* lib/sql/bind/effects.h: the declared effects of expressions (sql/effect.h). An optimization that
 * evaluates an expression earlier, more often or less often than it is written asks expr_effects()
 * for the effects that it cannot tolerate. No code recognizes an effect by a function's name. */
#ifndef LINERA_SQL_BIND_EFFECTS_H
#define LINERA_SQL_BIND_EFFECTS_H

#include "sql/bind/expr.h"

/* Of a routine, only the volatility and EFFECT_NOTICE are known: EFFECT_ROUTINE stands for the
 * rest. */
effect_set function_effects(const struct function *fn);
/* Of the node with its casts and operators, but without its children. */
effect_set expr_own_effects(const struct expr *e);

/* Search the expression, including its subqueries, for effects `among` the given ones. Returns
 * those of the first node that has any, or 0. `e` may be NULL. */
effect_set expr_effects(const struct expr *e, effect_set among);
effect_set query_effects(const struct query *q, effect_set among);

/* ---- what many optimizations tolerate ---- */

/* The number of its evaluations may change the result of the statement. */
static inline bool expr_calls_volatile(const struct expr *e)
{
    return expr_effects(e, EFFECT_VOLATILE) != 0;
}

static inline bool query_calls_volatile(const struct query *q)
{
    return query_effects(q, EFFECT_VOLATILE) != 0;
}

/* It may be copied, and moved to any node that has its columns. */
static inline bool expr_is_stable(const struct expr *e)
{
    return expr_effects(e, EFFECT_VOLATILE | EFFECT_SUBQUERY) == 0;
}

/* It may run any number of times, also for rows that the statement does not ask for. */
static inline bool query_is_repeatable(const struct query *q)
{
    return query_effects(q, EFFECT_VOLATILE | EFFECT_LOCKS) == 0;
}

/* It may be computed for a row that the role may not see. */
static inline bool expr_is_leakproof(const struct expr *e)
{
    return expr_effects(e, EFFECT_LEAKS) == 0;
}

#endif

/* lib/sql/eval/effects.h: which function calls have side effects, that is, a user can observe their
 * number and order. */
#ifndef LINERA_SQL_EVAL_EFFECTS_H
#define LINERA_SQL_EVAL_EFFECTS_H

#include "sql/func/function.h"

/* What the planner has found in the whole statement. */
struct statement_effects {
    bool calls_set_config;
    bool calls_volatile_routine;
    bool orders_clock; /* clock_timestamp() can be compared with another reading or an effect */
};

/* Whether its calls must run row by row, once each, and only for rows that are consumed. */
bool function_has_effects(const struct function *fn, struct statement_effects statement);

/* Whether making a value of the type may check a domain whose constraint has side effects. */
status MAY_YIELD domain_checks_have_effects(struct sql_context *c, uint32_t type, bool *out)
    MUST_CHECK;

#endif

/* lib/sql/eval/effects.h: which effects (sql/effect.h) are side effects, whose number and order a
 * user can observe; and the check that a function has only the effects that it declares. */
#ifndef LINERA_SQL_EVAL_EFFECTS_H
#define LINERA_SQL_EVAL_EFFECTS_H

#include "sql/bind/effects.h"

/* What the planner has found in the whole statement. */
struct statement_effects {
    bool calls_set_config;
    bool calls_volatile_routine;
    bool orders_clock; /* clock_timestamp() can be compared with another reading or an effect */
};

/* Whether a node with these effects must run row by row, once each, and only for rows that are
 * consumed. */
bool effects_are_observable(effect_set effects, struct statement_effects statement);

/* Whether making a value of the type may check a domain whose constraint has side effects. */
status MAY_YIELD domain_checks_have_effects(struct sql_context *c, uint32_t type, bool *out)
    MUST_CHECK;

/* CHECKED_CALL(call, code) evaluates `code`, which calls call->fn, and yields its status. In debug
 * builds it aborts if a built-in function has had an effect that it does not declare. The calls of
 * one site do not nest. */
#ifdef LINERA_DEBUG
#define CHECKED_CALL(call, code) (call_check_begin(call), call_check_end(call, (code)))
#else
#define CHECKED_CALL(call, code) (code)
#endif
void   call_check_begin(struct fn_call *call);
status call_check_end(const struct fn_call *call, status st) MUST_CHECK;

#endif

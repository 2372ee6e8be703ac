#include "sql/eval/effects.h"

#include <stdio.h>

#include "base/assert.h"
#include "sql/eval/eval.h"

/* Nobody can tell which of two random numbers was drawn first. */
bool effects_are_observable(effect_set effects, struct statement_effects statement)
{
    enum {
        UNORDERED = EFFECT_VOLATILE | EFFECT_FAILS | EFFECT_LEAKS | EFFECT_CATALOG |
                    EFFECT_SETTINGS | EFFECT_RANDOM | EFFECT_CLOCK | EFFECT_SUBQUERY |
                    EFFECT_INPUT | EFFECT_OUTPUT
    };

    if (effects & (EFFECT_NOTICE | EFFECT_HIDDEN))
        return true;
    if (!(effects & EFFECT_VOLATILE))
        return false;
    return (effects & ~(effect_set)UNORDERED) != 0 ||
           (statement.orders_clock && (effects & (EFFECT_CLOCK | EFFECT_RANDOM)) == EFFECT_CLOCK);
}

/* ---- checking declarations ---- */

/* What the services may record during a call of a built-in function. Routines, domain checks and
 * queries may do anything. */
static effect_set allowed_in_call(const struct function *fn, effect_set recorded)
{
    effect_set declared = fn->effects;

    if ((declared & (EFFECT_ROUTINE | EFFECT_INPUT | EFFECT_TABLES)) ||
        ((declared & EFFECT_OUTPUT) && (recorded & EFFECT_ROUTINE))) /* a cast to json */
        return EFFECTS_ALL;
    return declared | (declared & (EFFECT_OUTPUT | EFFECT_ANY_SETTING) ? EFFECT_SETTINGS : 0) |
           (declared & EFFECT_OUTPUT ? EFFECT_CATALOG : 0);
}

static NORETURN void wrong_declaration(const struct function *fn, effect_set effects)
{
    char text[160];

    snprintf(text, sizeof text, "the .def line of function %s (%u) lacks the effects %#x", fn->name,
             fn->oid, effects);
    assert_failed(text, __FILE__, __LINE__);
}

void call_check_begin(struct fn_call *call)
{
    if (call->context == NULL)
        return;
    call->outer_effects = call->context->effects;
    call->context->effects = 0;
}

/* The message of an error may print a value, and so read a setting. */
status call_check_end(const struct fn_call *call, status st)
{
    const struct function *fn = call->fn;
    effect_set             recorded = call->context != NULL ? call->context->effects : 0;

    sql_record_effects(call->context, call->outer_effects);
    if (fn->user != NULL || fn->source == NULL)
        return st;
    if (fn->never_fails && is_data_exception(st))
        wrong_declaration(fn, EFFECT_FAILS);
    if ((st_ok(st) || st == STATUS_NO_DATA) && (recorded & ~allowed_in_call(fn, recorded)) != 0)
        wrong_declaration(fn, recorded & ~allowed_in_call(fn, recorded));
    return st;
}

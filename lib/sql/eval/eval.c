#include "sql/eval/eval.h"

#include <string.h>

#include "base/assert.h"
#include "sql/bind/fixed_context.h"
#include "sql/eval/deferred.h"
#include "sql/eval/eval_internal.h"
#include "sql/eval/irreversible.h"
#include "sql/routine_calls.h"
#include "sql/types/datetime/timezone.h"
#include "sql/types/order.h"
#include "sql/types/container/record.h"

enum { COMPUTED_PER_SLICE = 50000 };

status eval_yield(struct eval_context *ec, size_t computed)
{
    ec->computed += computed;
    if (ec->computed < COMPUTED_PER_SLICE)
        return STATUS_OK;
    ec->computed = 0;
    return sql_check_interrupts(ec->c);
}

/* ---- leaves ---- */

static status constant_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                           bool *null)
{
    (void)row, (void)a;
    *out = e->constant;
    *null = e->constant_null;
    return STATUS_OK;
}

static status slot_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                       bool *null)
{
    int position = e->expr->slot.position;

    (void)a;
    if (row->columns != NULL) {
        const struct column *c = &row->columns[position];

        *null = c->nulls[row->row];
        *out = c->values[row->row];
    } else {
        *null = row->nulls[position];
        *out = row->values[position];
    }
    return STATUS_OK;
}

static status outer_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                        bool *null)
{
    (void)row, (void)a;
    *out = e->context->outer[e->expr->outer.position];
    *null = e->context->outer_nulls[e->expr->outer.position];
    return STATUS_OK;
}

/* ---- calls ---- */

static status call_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                       bool *null)
{
    bool any_null = false;

    for (size_t i = 0; i < e->arg_count; i++) {
        TRY_RETURN(e->args[i]->one(e->args[i], row, a, &e->arg_values[i], &e->arg_nulls[i]));
        any_null |= e->arg_nulls[i];
    }
    if (any_null && e->call.fn->strict) {
        *null = true;
        return STATUS_OK;
    }
    *null = false;
    e->call.arena = a;
    return CHECKED_CALL(&e->call,
                        e->call.fn->scalar(&e->call, e->arg_values, e->arg_nulls, out, null));
}

status eval_call_two(struct eval *e, datum x, datum y, struct arena *a, datum *out, bool *null)
{
    datum args[2] = {x, y};
    bool  nulls[2] = {false, false};

    *null = false;
    e->call.arena = a;
    return CHECKED_CALL(&e->call, e->call.fn->scalar(&e->call, args, nulls, out, null));
}

/* ---- logic ---- */

status eval_and_or_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                       bool *null)
{
    bool decisive = e->expr->kind == EXPR_OR, seen_null = false;

    for (size_t i = 0; i < e->arg_count; i++) {
        datum v;
        bool  is_null;

        TRY_RETURN(e->args[i]->one(e->args[i], row, a, &v, &is_null));
        if (is_null) {
            seen_null = true;
        } else if (v.b == decisive) {
            out->b = decisive;
            *null = false;
            return STATUS_OK;
        }
    }
    out->b = !decisive;
    *null = seen_null;
    return eval_yield(e->context, e->arg_count);
}

static status not_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                      bool *null)
{
    TRY_RETURN(e->args[0]->one(e->args[0], row, a, out, null));
    if (!*null)
        out->b = !out->b;
    return STATUS_OK;
}

/* Of a row: IS NULL when all fields are null, IS NOT NULL when none is. */
static status null_test_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                            bool *null)
{
    bool negated = e->expr->unary.negated, holds = true;

    for (size_t i = 0; i < e->arg_count && holds; i++) {
        datum v;
        bool  is_null;

        TRY_RETURN(e->args[i]->one(e->args[i], row, a, &v, &is_null));
        holds = is_null != negated;
    }
    out->b = holds;
    *null = false;
    return STATUS_OK;
}

/* The same of a row that arrives as one packed value. */
static status record_null_test_one(struct eval *e, const struct eval_row *row, struct arena *a,
                                   datum *out, bool *null)
{
    bool               negated = e->expr->unary.negated, is_null;
    struct record_view fields;
    const struct type *type;
    datum              v;

    TRY_RETURN(e->args[0]->one(e->args[0], row, a, &v, &is_null));
    *null = false;
    out->b = !is_null || !negated;
    if (is_null)
        return STATUS_OK;
    TRY_RETURN(record_open(v.s, &fields));
    while (out->b && record_next(&fields, &type, &v, &is_null))
        out->b = is_null != negated;
    return STATUS_OK;
}

static bool bool_test_value(enum bool_test test, bool value, bool null)
{
    switch (test) {
    case TEST_TRUE:
        return !null && value;
    case TEST_NOT_TRUE:
        return null || !value;
    case TEST_FALSE:
        return !null && !value;
    case TEST_NOT_FALSE:
        return null || value;
    case TEST_UNKNOWN:
        return null;
    case TEST_NOT_UNKNOWN:
        return !null;
    }
    UNREACHABLE();
}

static status bool_test_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                            bool *null)
{
    datum v;
    bool  is_null;

    TRY_RETURN(e->args[0]->one(e->args[0], row, a, &v, &is_null));
    out->b = bool_test_value(e->expr->unary.test, !is_null && v.b, is_null);
    *null = false;
    return STATUS_OK;
}

/* ---- conditional forms ---- */

/* args: condition, result, condition, result, ..., otherwise. */
static status case_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                       bool *null)
{
    struct eval *chosen = e->args[e->arg_count - 1];

    if (e->operand != NULL)
        TRY_RETURN(eval_one(e->operand, row, a, &e->constant, &e->constant_null));
    for (size_t i = 0; i + 1 < e->arg_count; i += 2) {
        datum holds;
        bool  is_null;

        TRY_RETURN(eval_one(e->args[i], row, a, &holds, &is_null));
        if (!is_null && holds.b) {
            chosen = e->args[i + 1];
            break;
        }
    }
    return chosen->one(chosen, row, a, out, null);
}

static status case_operand_one(struct eval *e, const struct eval_row *row, struct arena *a,
                               datum *out, bool *null)
{
    return constant_one(e->owner, row, a, out, null);
}

static status coalesce_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                           bool *null)
{
    *null = true;
    for (size_t i = 0; i < e->arg_count && *null; i++)
        TRY_RETURN(e->args[i]->one(e->args[i], row, a, out, null));
    return STATUS_OK;
}

static status minmax_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                         bool *null)
{
    *null = true;
    for (size_t i = 0; i < e->arg_count; i++) {
        datum v;
        bool  is_null;

        TRY_RETURN(e->args[i]->one(e->args[i], row, a, &v, &is_null));
        if (is_null)
            continue;
        int c = *null ? 0 : value_compare(arena_account(a), e->type, v, *out);

        if (*null || (e->expr->list.greatest ? c > 0 : c < 0))
            *out = v;
        *null = false;
    }
    return STATUS_OK;
}

static status nullif_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                         bool *null)
{
    datum other, equal;
    bool  other_null, equal_null;

    TRY_RETURN(e->args[0]->one(e->args[0], row, a, out, null));
    TRY_RETURN(e->args[1]->one(e->args[1], row, a, &other, &other_null));
    if (*null || other_null)
        return STATUS_OK;
    TRY_RETURN(eval_call_two(e, *out, other, a, &equal, &equal_null));
    if (!equal_null && equal.b)
        *null = true;
    return STATUS_OK;
}

static status distinct_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                           bool *null)
{
    datum x, y, equal;
    bool  x_null, y_null, equal_null, distinct;

    TRY_RETURN(e->args[0]->one(e->args[0], row, a, &x, &x_null));
    TRY_RETURN(e->args[1]->one(e->args[1], row, a, &y, &y_null));
    if (x_null || y_null) {
        distinct = x_null != y_null;
    } else {
        TRY_RETURN(eval_call_two(e, x, y, a, &equal, &equal_null));
        distinct = equal_null || !equal.b;
    }
    out->b = distinct != e->expr->binary.negated;
    *null = false;
    return STATUS_OK;
}

static status subquery_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                           bool *null)
{
    return e->context->subqueries->eval(e->subplan, row, a, out, null);
}

/* ---- compilation ---- */

static status compile_args(struct eval *e, struct expr *const *args, size_t count)
{
    struct arena *a = e->context->arena;

    e->arg_count = count;
    e->args = ARENA_ARRAY(a, struct eval *, count);
    e->arg_values = ARENA_ARRAY(a, datum, count);
    e->arg_nulls = ARENA_ARRAY(a, bool, count);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(eval_compile(e->context, args[i], &e->args[i]));
    return STATUS_OK;
}

static void prepare_call(struct eval *e, const struct function *fn, struct expr *const *args,
                         size_t count)
{
    struct arena *a = e->context->arena;
    uint32_t     *types = ARENA_ARRAY(a, uint32_t, count);

    for (size_t i = 0; i < count; i++)
        types[i] = args[i]->type;
    e->call =
        (struct fn_call){.context = e->context->c,
                         .fn = fn,
                         .arena = a,
                         .call_arena = a,
                         .arg_count = count,
                         .arg_types = types,
                         .result_type = e->expr->kind == EXPR_NULLIF ? OID_BOOL : e->expr->type,
                         .collation = expr_call_collation(e->expr),
                         .is_ascii = e->expr->is_ascii};
}

static void note_effect(struct eval_context *ec, const struct function *fn)
{
    if (LIKELY(fn->volatility == VOLATILITY_IMMUTABLE && fn->user == NULL))
        return;
    effect_set effects = function_effects(fn);
    bool       is_clock = (effects & (EFFECT_CLOCK | EFFECT_IRREVERSIBLE)) == EFFECT_CLOCK;

    if (effects & EFFECT_STABLE)
        ec->is_order_sensitive |= (effects & (EFFECT_ROUTINE | EFFECT_STATEMENT_TIME)) != 0;
    ec->reads_clock |= is_clock;
    if (!effects_are_observable(effects, ec->statement))
        return;
    ec->effects++;
    ec->is_order_sensitive |= !is_clock && !(effects & EFFECT_NEXTVAL);
    ec->changes_settings |=
        (effects & EFFECT_VOLATILE) && (effects & (EFFECT_ROUTINE | EFFECT_SETS_SETTING));
}

void eval_note_hidden_effects(struct eval_context *ec)
{
    ec->effects++;
    ec->is_order_sensitive = ec->changes_settings = true;
}

static status compile_call(struct eval *e)
{
    const struct expr  *x = e->expr;
    struct expr *const *args;

    if (x->call.fn->scalar == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "function %s cannot be called here",
                          x->call.fn->name);
    TRY_RETURN(eval_defer_arguments(e->context, x, &args));
    prepare_call(e, guard_if_irreversible(e->context->arena, x->call.fn), args, x->call.arg_count);
    e->call.variadic_array = x->call.variadic_array;
    e->call.result_shape = x->call.shape;
    e->one = call_one;
    note_effect(e->context, x->call.fn);
    TRY_RETURN(compile_args(e, args, x->call.arg_count));
    if (args != x->call.args) /* a deferred argument only looks like a constant */
        e->args[0]->is_fixed = false;
    return STATUS_OK;
}

static status compile_binary(struct eval *e, eval_row_fn *one)
{
    struct expr *args[2] = {e->expr->binary.left, e->expr->binary.right};

    prepare_call(e, e->expr->binary.op->fn, args, 2);
    note_effect(e->context, e->call.fn);
    e->one = one;
    return compile_args(e, args, 2);
}

static status compile_array_op(struct eval *e)
{
    const struct expr *x = e->expr;
    struct expr       *right = x->binary.right;

    e->one = eval_array_op_one;
    prepare_call(e, x->binary.op->fn, (struct expr *[]){x->binary.left, right}, 2);
    if (x->binary.op->user != NULL) /* a polymorphic function must know what it gets */
        e->call.arg_types =
            memcpy(ARENA_ARRAY(e->context->arena, uint32_t, 2),
                   (uint32_t[]){x->binary.left->type, type_element_oid(type_base_oid(right->type))},
                   2 * sizeof(uint32_t));
    note_effect(e->context, e->call.fn);
    if (eval_in_is_hashed(e->context, x)) {
        e->one = eval_in_one;
        return compile_args(e, (struct expr *[]){x->binary.left, right},
                            right->kind == EXPR_ARRAY ? 1 : 2);
    }
    /* The elements written out: compared one by one, no array is built. */
    if (right->kind == EXPR_ARRAY &&
        type_by_oid(right->list.count ? right->list.args[0]->type : OID_INT4)->element_oid == 0) {
        size_t        count = right->list.count;
        struct expr **args = ARENA_ARRAY(e->context->arena, struct expr *, count + 1);

        args[0] = x->binary.left;
        memcpy(args + 1, right->list.args, count * sizeof *args);
        size_t effects = e->context->effects;

        TRY_RETURN(compile_args(e, args, count + 1));
        e->has_effects = e->context->effects > effects;
        return STATUS_OK;
    }
    return compile_args(e, (struct expr *[]){x->binary.left, right}, 2);
}

static status compile_case(struct eval *e)
{
    const struct expr *x = e->expr;
    size_t             n = x->case_when.count;
    struct expr      **args = ARENA_ARRAY(e->context->arena, struct expr *, 2 * n + 1);
    struct eval       *around = e->context->open_case;
    status             st;

    for (size_t i = 0; i < n; i++) {
        args[2 * i] = x->case_when.conditions[i];
        args[2 * i + 1] = x->case_when.results[i];
    }
    args[2 * n] = x->case_when.otherwise;
    e->one = case_one;
    if (x->case_when.shares_operand) {
        TRY_RETURN(eval_compile(e->context, x->case_when.operand, &e->operand));
        e->context->open_case = e;
    }
    st = compile_args(e, args, 2 * n + 1);
    e->context->open_case = around;
    return st;
}

static status compile_null_test(struct eval *e)
{
    struct expr *arg = e->expr->unary.arg;

    e->one = null_test_one;
    if (arg->kind == EXPR_ROW)
        return compile_args(e, arg->list.args, arg->list.count);
    if (type_is_record(arg->type))
        e->one = record_null_test_one;
    return compile_args(e, &arg, 1);
}

static status compile_row_compare(struct eval *e)
{
    const struct expr *x = e->expr;
    size_t             n = x->row_compare.count;
    struct expr      **args = ARENA_ARRAY(e->context->arena, struct expr *, 2 * n);

    memcpy(args, x->row_compare.left, n * sizeof *args);
    memcpy(args + n, x->row_compare.right, n * sizeof *args);
    e->one = eval_row_compare_one;
    return compile_args(e, args, 2 * n);
}

static status param_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                        bool *null)
{
    size_t at = (size_t)e->expr->param.number - 1;

    (void)row;
    (void)a;
    *out = e->context->params[at];
    *null = e->context->param_nulls[at];
    return STATUS_OK;
}

static status compile_param(struct eval *e)
{
    size_t number = (size_t)e->expr->param.number;

    if (number == 0 || number > e->context->param_count)
        return status_new(ST_UNDEFINED_PARAMETER, "no value found for parameter %zu", number);
    e->constant = e->context->params[number - 1];
    e->constant_null = e->context->param_nulls[number - 1];
    e->one = e->context->params_vary ? param_one : constant_one;
    return STATUS_OK;
}

static status compile_list(struct eval *e, eval_row_fn *one)
{
    e->one = one;
    return compile_args(e, e->expr->list.args, e->expr->list.count);
}

static status compile_unary(struct eval *e, eval_row_fn *one)
{
    e->one = one;
    return compile_args(e, &e->expr->unary.arg, 1);
}

static status compile_kind(struct eval *e)
{
    const struct expr *x = e->expr;

    switch (x->kind) {
    case EXPR_CONST:
        e->constant = x->constant.value;
        e->constant_null = x->constant.is_null;
        e->one = constant_one;
        return STATUS_OK;
    case EXPR_PARAM:
        return compile_param(e);
    case EXPR_SLOT:
        e->one = slot_one;
        return STATUS_OK;
    case EXPR_OUTER:
        e->one = outer_one;
        return STATUS_OK;
    case EXPR_CALL:
        return compile_call(e);
    case EXPR_CAST:
        e->source = type_by_oid(x->cast.arg->type);
        e->one = eval_cast_one;
        if (x->cast.element_cast != NULL && x->cast.element_cast->fn != NULL)
            note_effect(e->context, x->cast.element_cast->fn);
        return compile_args(e, &e->expr->cast.arg, 1);
    case EXPR_AND:
        return compile_list(e, eval_and_or_one);
    case EXPR_OR:
        TRY_RETURN(compile_list(e, eval_and_or_one));
        eval_hash_or(e);
        return STATUS_OK;
    case EXPR_NOT:
        return compile_unary(e, not_one);
    case EXPR_CASE:
        return compile_case(e);
    case EXPR_CASE_OPERAND:
        e->one = case_operand_one;
        e->owner = e->context->open_case;
        if (e->owner == NULL)
            break;
        return STATUS_OK;
    case EXPR_COALESCE:
        return compile_list(e, coalesce_one);
    case EXPR_MINMAX:
        return compile_list(e, minmax_one);
    case EXPR_NULLIF:
        return compile_binary(e, nullif_one);
    case EXPR_NULL_TEST:
        return compile_null_test(e);
    case EXPR_BOOL_TEST:
        return compile_unary(e, bool_test_one);
    case EXPR_DISTINCT:
        return compile_binary(e, distinct_one);
    case EXPR_ARRAY_OP:
        return compile_array_op(e);
    case EXPR_ARRAY:
        return compile_list(e, eval_array_one);
    case EXPR_SUBSCRIPT:
    case EXPR_FIELD:
        return eval_compile_part(e);
    case EXPR_ROW:
        return compile_list(e, eval_row_value_one);
    case EXPR_ROW_COMPARE:
        return compile_row_compare(e);
    case EXPR_SUBQUERY:
        if (e->context->subqueries == NULL)
            return status_new(ST_FEATURE_NOT_SUPPORTED, "cannot use subquery here");
        e->one = subquery_one;
        return e->context->subqueries->compile(e->context, x, &e->subplan);
    case EXPR_COLUMN:
    case EXPR_SET_CALL:
    case EXPR_WINDOW:
    case EXPR_AGGREGATE:
    case EXPR_DEFAULT:
        break;
    }
    return status_new(ST_INTERNAL, "an expression of kind %d reached the executor", (int)x->kind);
}

/* ---- what is the same for all rows ---- */

static status once_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                       bool *null)
{
    (void)a;
    if (!e->is_known) {
        TRY_RETURN(e->once(e, row, e->context->arena, &e->constant, &e->constant_null));
        e->is_known = true;
    }
    *out = e->constant;
    *null = e->constant_null;
    return STATUS_OK;
}

/* Whether a call or a cast must be evaluated again for each row. */
static bool is_unsteady(const struct eval_context *ec, const struct expr *x)
{
    const struct function *fn = x->kind == EXPR_CALL ? x->call.fn : expr_function(x);
    effect_set             effects;

    if (fn == NULL || LIKELY(fn->volatility == VOLATILITY_IMMUTABLE))
        return false;
    effects = function_effects(fn);
    return (effects & (EFFECT_VOLATILE | EFFECT_NOTICE)) || ec->changes_settings ||
           (ec->statement.calls_volatile_routine && (effects & EFFECT_ANY_SETTING));
}

/* An expression of constants, parameters and non-volatile functions is evaluated for the first row,
 * and cached. So now() - interval '1 day' costs nothing after that. */
static void keep_if_fixed(struct eval *e)
{
    if (e->context->is_reused && expr_own_volatility(e->expr) != VOLATILITY_IMMUTABLE)
        return;
    switch (e->expr->kind) {
    case EXPR_CONST:
        e->is_fixed = true;
        return;
    case EXPR_PARAM:
        e->is_fixed = !e->context->params_vary;
        return;
    case EXPR_CALL:
    case EXPR_CAST:
        if (is_unsteady(e->context, e->expr))
            return;
        break;
    case EXPR_ARRAY:
    case EXPR_CASE:
    case EXPR_COALESCE:
    case EXPR_MINMAX:
        break;
    default:
        return;
    }
    for (size_t i = 0; i < e->arg_count; i++) {
        if (!e->args[i]->is_fixed)
            return;
    }
    e->is_fixed = true;
    e->once = e->one;
    e->one = once_one;
}

/* ---- recording ---- */

static status record_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                         bool *null)
{
    sql_record_effects(e->context->c, e->call.fn->effects & EFFECTS_RECORDED_BY_CALL);
    return e->unrecorded(e, row, a, out, null);
}

/* An execution records the calls of its whole plan at once. */
static void record_if_declared(struct eval *e)
{
    if (e->context->execution != NULL || e->call.fn == NULL ||
        (e->call.fn->effects & EFFECTS_RECORDED_BY_CALL) == 0)
        return;
    e->unrecorded = e->one;
    e->one = record_one;
}

/* ---- derived data ---- */

/* Every evaluation of derived data enters its context here. A routine's frame adds the search path.
 * The result does not depend on the session's settings, so reading them is not an effect. */
static status enter_context_one(struct eval *e, const struct eval_row *row, struct arena *a,
                                datum *out, bool *null)
{
    struct sql_context         *c = e->context->c;
    const struct fixed_context *x = e->expr->context;
    struct routine_state       *routines =
        c->routine_state != NULL ? c->routine_state : &(struct routine_state){0};
    const struct fixed_context *outer = routines->fixed_context;
    const struct time_zone     *zone = x->settings.time_zone;
    struct sql_settings         before = c->settings;
    effect_set                  effects = c->effects;

    if (UNLIKELY(zone == NULL))
        TRY_RETURN(time_zone_find(c->time_zones, slice_cstr(x->zone_name), &zone));
    fixed_settings_copy(&c->settings, &x->settings);
    c->settings.time_zone = zone;
    routines->fixed_context = x;
    status st = e->in_context(e, row, a, out, null);

    routines->fixed_context = outer;
    fixed_settings_copy(&c->settings, &before);
    c->effects &= effects | ~(effect_set)EFFECT_SETTINGS;
    return st;
}

status eval_compile(struct eval_context *ec, const struct expr *x, struct eval **out)
{
    struct eval *e = ARENA_NEW(ec->arena, struct eval);

    TRY_RETURN(sql_check_stack(ec->c));
    TRY_RETURN(sql_maybe_yield(ec->c));
    DASSERT(!x->awaits_collation); /* the caller must run collate_expression() first */
    e->expr = x;
    e->context = ec;
    e->type = type_by_oid(x->type);
    TRY_RETURN(compile_kind(e));
    record_if_declared(e);
    if (UNLIKELY(x->context != NULL)) {
        e->in_context = e->one;
        e->one = enter_context_one;
    }
    if (UNLIKELY(x->hides_effects))
        eval_note_hidden_effects(ec);
    else
        keep_if_fixed(e);
    *out = e;
    return STATUS_OK;
}

/* ---- rows ---- */

status eval_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out, bool *null)
{
    return e->one(e, row, a, out, null);
}

status eval_condition(struct eval *e, const struct eval_row *row, struct arena *a, bool *holds)
{
    datum v;
    bool  null;

    if (eval_is_conjunction(e)) {
        *holds = true;
        for (size_t i = 0; *holds && i < e->arg_count; i++)
            TRY_RETURN(eval_condition(e->args[i], row, a, holds));
        return eval_yield(e->context, e->arg_count);
    }
    TRY_RETURN(e->one(e, row, a, &v, &null));
    *holds = !null && v.b;
    return STATUS_OK;
}

status eval_for_values(struct sql_context *c, struct arena *a, const struct expr *x,
                       const datum *params, const bool *param_nulls, size_t param_count, datum *out,
                       bool *null)
{
    struct eval_context *ec = ARENA_NEW(a, struct eval_context);
    struct eval_row      row = {0};
    struct eval         *e;

    *ec = (struct eval_context){.c = c,
                                .arena = a,
                                .params = params,
                                .param_nulls = param_nulls,
                                .param_count = param_count,
                                .batch_rows = 1};
    TRY_RETURN(eval_compile(ec, x, &e));
    return eval_one(e, &row, a, out, null);
}

status eval_constant(struct sql_context *c, struct arena *a, const struct expr *x, datum *out,
                     bool *null)
{
    return eval_for_values(c, a, x, NULL, NULL, 0, out, null);
}

bool is_data_exception(status st)
{
    return !st_ok(st) && strncmp(status_sqlstate(st), "22", 2) == 0;
}

/* Each level of a recursion would repeat its failed batch, which takes exponential time. */
static bool comes_from_deep_call(status st)
{
    enum { LEVELS_MAX = 4 };
    const char *line = status_fields(st)->context;

    for (int level = 0; line != NULL && level <= LEVELS_MAX; level++)
        line = strstr(line + (level > 0), "SQL function "); /* also PL/pgSQL */
    return line != NULL;
}

bool is_row_error(status st)
{
    const char *state = st_ok(st) ? "" : status_sqlstate(st);

    /* Class 42: a cast to regclass or a similar type finds no such name. Classes 20, 2F and P0 come
     * from routines, and RAISE can use any SQLSTATE. */
    return ((state[0] == '2' && strchr("0123F", state[1]) != NULL) ||
            strncmp(state, "42", 2) == 0 || strncmp(state, "P0", 2) == 0 ||
            status_code(st) == ST_RAISE_EXCEPTION) &&
           !comes_from_deep_call(st);
}

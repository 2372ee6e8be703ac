#include "sql/bind/effects.h"

#include "sql/bind/walk.h"
#include "sql/types/type.h"
#include "sql/types/user.h"

enum { MAY_FAIL = EFFECT_FAILS | EFFECT_LEAKS };

static effect_set effects_of_volatility(enum volatility v)
{
    return v == VOLATILITY_IMMUTABLE ? 0 : v == VOLATILITY_STABLE ? EFFECT_STABLE : EFFECT_VOLATILE;
}

/* Without its volatility, which the types of a call may lower. */
static effect_set declared_effects(const struct function *fn)
{
    effect_set found = fn->effects;

    if (fn->user != NULL)
        found |= EFFECT_ROUTINE;
    else if (fn->source == NULL && fn->volatility != VOLATILITY_IMMUTABLE)
        found |= EFFECT_SESSION; /* an internal function, which has no .def line */
    if (fn->never_fails)
        return found;
    return found | (fn->arg_count == 0 && fn->volatility != VOLATILITY_VOLATILE &&
                            (fn->user != NULL || fn->source != NULL)
                        ? EFFECT_FAILS
                        : MAY_FAIL);
}

effect_set function_effects(const struct function *fn)
{
    return declared_effects(fn) | effects_of_volatility(fn->volatility);
}

/* A user-defined type may contain a domain, whose constraints can call anything. */
static effect_set effects_of_cast(const struct expr *e)
{
    const struct cast_def *element = e->cast.element_cast;
    effect_set             found = effects_of_volatility(expr_own_volatility(e));
    const struct type *to = found != 0 || type_oid_is_user(e->type) ? type_by_oid(e->type) : NULL;

    if (to != NULL && type_oid_is_user(e->type))
        found |= to->kind == TYPE_ENUM ? EFFECT_CATALOG : EFFECT_INPUT;
    else if (to != NULL)
        found |= to->category == 'S' ? EFFECT_OUTPUT : EFFECT_INPUT;
    if (element != NULL && element->fn != NULL)
        found |= declared_effects(element->fn);
    if (element != NULL || (e->cast.method != CAST_RELABEL && e->cast.method != CAST_WRAPPED))
        found |= MAY_FAIL;
    return found;
}

static effect_set effects_of_operators(const struct operator_def *const *ops, size_t count)
{
    effect_set found = MAY_FAIL;

    for (size_t i = 0; ops != NULL && i < count; i++)
        found |= function_effects(ops[i]->fn);
    return found;
}

static bool stop_at_child(UNUSED struct expr **child, UNUSED void *ctx)
{
    return false;
}

static bool has_no_operands(const struct expr *e)
{
    return expr_walk_children((struct expr *)(uintptr_t)e, stop_at_child, NULL);
}

static effect_set effects_of_kind(const struct expr *e)
{
    switch (e->kind) {
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT:
    case EXPR_NULL_TEST:
    case EXPR_BOOL_TEST:
    case EXPR_COALESCE:
        return 0;
    case EXPR_CALL:
        return declared_effects(e->call.fn) | effects_of_volatility(expr_own_volatility(e));
    case EXPR_SET_CALL:
    case EXPR_AGGREGATE:
    case EXPR_WINDOW:
    case EXPR_NULLIF:
        return MAY_FAIL | (expr_function(e) != NULL ? function_effects(expr_function(e)) : 0);
    case EXPR_CAST:
        return effects_of_cast(e);
    case EXPR_DISTINCT:
    case EXPR_ARRAY_OP:
        return expr_function(e) != NULL ? function_effects(expr_function(e)) : MAY_FAIL;
    case EXPR_ROW_COMPARE:
        return effects_of_operators(e->row_compare.ops, e->row_compare.count);
    case EXPR_SUBQUERY:
        return EFFECT_SUBQUERY | effects_of_operators(e->subquery.ops, e->subquery.left_count);
    case EXPR_ARRAY: /* arrays of arrays must match in size */
        return e->list.count == 0 || e->list.args[0]->type != e->type ? 0 : MAY_FAIL;
    case EXPR_DEFAULT:
        return MAY_FAIL;
    default: /* a constant, a column or a similar node only supplies a value */
        return has_no_operands(e) ? 0 : MAY_FAIL;
    }
}

effect_set expr_own_effects(const struct expr *e)
{
    return effects_of_kind(e) | (e->hides_effects ? EFFECT_HIDDEN : 0);
}

/* ---- searching ---- */

struct effect_search {
    effect_set among, found;
};

static enum walk_step search_expr(struct expr **e, UNUSED int depth, void *ctx)
{
    struct effect_search *s = ctx;

    if ((*e)->kind == EXPR_COLUMN || (*e)->kind == EXPR_CONST || (*e)->kind == EXPR_PARAM)
        return WALK_PAST;
    s->found = expr_own_effects(*e) & s->among;
    return s->found != 0 ? WALK_STOP : WALK_INTO;
}

static enum walk_step search_query(struct query *q, UNUSED int depth, void *ctx)
{
    struct effect_search *s = ctx;

    s->found =
        ((q->lock_count > 0 ? EFFECT_LOCKS : 0) | (query_writes(q) ? EFFECT_WRITES : 0)) & s->among;
    return s->found != 0 ? WALK_STOP : WALK_INTO;
}

/* The walks pass writable pointers, but these visitors only read. */
effect_set expr_effects(const struct expr *e, effect_set among)
{
    struct effect_search s = {.among = among};
    struct expr         *root = (struct expr *)(uintptr_t)e;

    (void)walk_expr(&root, 0, &(struct walker){search_expr, search_query, &s});
    return s.found;
}

effect_set query_effects(const struct query *q, effect_set among)
{
    struct effect_search s = {.among = among};

    (void)walk_query((struct query *)(uintptr_t)q, 0,
                     &(struct walker){search_expr, search_query, &s});
    return s.found;
}

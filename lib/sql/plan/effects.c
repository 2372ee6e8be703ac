#include "sql/plan/effects.h"

#include "sql/bind/walk.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/trigger.h"
#include "sql/types/user.h"

/* ---- the statement ---- */

struct survey {
    struct sql_context *c;
    struct plan        *plan;
    size_t              timed_calls; /* they read the clock, or may do so, or take time */
    status              st;
};

static bool is_volatile_routine(const struct survey *s, uint32_t oid)
{
    const struct named_desc *n = catalog_pin_routine(s->c->catalog, oid);

    return n != NULL && n->routine->volatility == VOLATILITY_VOLATILE;
}

static bool find_user_value(struct expr **child, void *found)
{
    uint32_t type = (*child)->type;

    *(bool *)found = type_oid_is_user(type) || type == OID_RECORD || type == OID_RECORD_ARRAY;
    return !*(bool *)found;
}

/* to_json(), || and similar look for a cast of each user-defined value inside their arguments. The
 * fields of a record are unknown here, so any such cast of the database counts. */
static status find_volatile_cast(const struct survey *s, struct expr *e, bool *out)
{
    SCOPED(arena) struct arena *a = NULL;
    const struct named_desc   **casts;
    size_t                      count;
    bool                        has_user_value = false;

    (void)expr_walk_children(e, find_user_value, &has_user_value);
    if (!has_user_value || s->c->catalog == NULL)
        return STATUS_OK;
    a = arena_new(arena_heap(s->plan->query->arena), NULL);
    TRY_RETURN(catalog_list_named(s->c->catalog, a, OBJECT_CAST, &casts, &count));
    for (size_t i = 0; i < count && !*out; i++) {
        const struct cast_desc *cast = casts[i]->cast;

        *out = cast->method == CAST_BY_FUNCTION &&
               (cast->target_type == OID_JSON || cast->target_type == OID_TEXT) &&
               is_volatile_routine(s, cast->function);
    }
    return STATUS_OK;
}

/* Casts and some built-in functions check the domains in their result. */
static status find_hidden_effects(const struct survey *s, struct expr *e, bool *out)
{
    const struct function *fn = expr_function(e);

    *out = false;
    if (fn != NULL && fn->user != NULL && fn->user->routine->kind == ROUTINE_AGGREGATE)
        *out = is_volatile_routine(s, fn->user->routine->aggregate.transition) ||
               is_volatile_routine(s, fn->user->routine->aggregate.final);
    else if (e->kind == EXPR_SUBQUERY && e->subquery.correlated)
        *out = query_effects(e->subquery.query, EFFECT_LOCKS) != 0;
    else if (e->kind == EXPR_CAST || (fn != NULL && (fn->effects & EFFECT_INPUT)))
        TRY_RETURN(domain_checks_have_effects(s->c, e->type, out));
    if (!*out && fn != NULL && (fn->effects & EFFECT_OUTPUT))
        TRY_RETURN(find_volatile_cast(s, e, out));
    return STATUS_OK;
}

static void mark_hidden_effects(struct survey *s, struct expr *e)
{
    e->hides_effects = true;
    s->plan->may_have_effects = s->plan->effects.calls_volatile_routine = true;
    s->timed_calls++;
}

/* json_to_record() checks the domains of its column definition list. */
static enum walk_step survey_column_lists(struct query *q, UNUSED int depth, void *ctx)
{
    struct survey *s = ctx;

    s->plan->recorded_effects |= query_writes(q) ? EFFECT_WRITES : 0;
    for (size_t i = 0; i < q->table_count; i++) {
        const struct table_ref *ref = q->tables[i];
        bool                    found = false;

        s->plan->recorded_effects |= ref->kind == TABLE_REF_RELATION ? EFFECT_TABLES : 0;
        if (ref->kind != TABLE_REF_FUNCTION || ref->function->type != OID_RECORD)
            continue;
        for (size_t k = 0; k < ref->column_count && !found && st_ok(s->st); k++)
            s->st = domain_checks_have_effects(s->c, ref->column_types[k], &found);
        if (found)
            mark_hidden_effects(s, ref->function);
    }
    return st_ok(s->st) ? WALK_INTO : WALK_STOP;
}

static enum walk_step survey_call(struct expr **e, UNUSED int depth, void *ctx)
{
    struct survey         *s = ctx;
    const struct function *fn = expr_function(*e);
    bool                   hides_effects;

    s->st = find_hidden_effects(s, *e, &hides_effects);
    if (!st_ok(s->st))
        return WALK_STOP;
    if (hides_effects)
        mark_hidden_effects(s, *e);
    if (fn == NULL || LIKELY(fn->effects == 0 && fn->volatility == VOLATILITY_IMMUTABLE))
        return WALK_INTO;
    effect_set effects = function_effects(fn);

    s->plan->recorded_effects |= fn->effects & (EFFECTS_RECORDED_BY_CALL | EFFECT_TABLES);
    if (!effects_are_observable(effects, (struct statement_effects){.orders_clock = true}))
        return WALK_INTO;
    s->plan->may_have_effects = true;
    s->plan->effects.calls_set_config |= (effects & EFFECT_SETS_SETTING) != 0;
    s->plan->effects.calls_volatile_routine |=
        (effects & EFFECT_ROUTINE) && (effects & EFFECT_VOLATILE);
    s->timed_calls += !(effects & EFFECT_NEXTVAL);
    return WALK_INTO;
}

static bool fires_before_rows(const struct query *q)
{
    const struct table_desc *t = q->kind == QUERY_INSERT ? q->tables[q->target_table]->table : NULL;

    for (size_t i = 0; t != NULL && i < t->trigger_count; i++)
        if (trigger_is_for(&t->triggers[i], TRIGGER_BEFORE | TRIGGER_ROW | TRIGGER_INSERT))
            return true;
    return false;
}

status plan_survey_effects(struct sql_context *c, struct plan *p)
{
    struct survey s = {.c = c, .plan = p, .timed_calls = fires_before_rows(p->query)};

    (void)walk_query(p->query, 0, &(struct walker){survey_call, survey_column_lists, &s});
    p->effects.orders_clock = s.timed_calls > 1;
    return s.st;
}

/* ---- expressions ---- */

static enum walk_step stop_at_effect(struct expr **e, UNUSED int depth, void *ctx)
{
    const struct statement_effects *statement = ctx;

    return effects_are_observable(expr_own_effects(*e), *statement) ? WALK_STOP : WALK_INTO;
}

bool expr_has_effects(const struct plan *p, struct expr *e)
{
    struct statement_effects statement = p->effects;

    return p->may_have_effects &&
           !walk_expr(&e, 0, &(struct walker){.expr = stop_at_effect, .ctx = &statement});
}

static bool list_has_effects(const struct plan *p, struct expr *const *list, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (expr_has_effects(p, list[i]))
            return true;
    return false;
}

/* ---- nodes ---- */

/* The node must already be marked. */
static bool node_has_effects(const struct plan *p, const struct plan_node *n)
{
    return n->raw_has_effects || expr_has_effects(p, n->filter) ||
           (n->kind != PLAN_MODIFY && list_has_effects(p, n->outputs, n->output_count));
}

/* Without its inputs, its filter and its outputs. */
static bool operator_has_effects(const struct plan *p, const struct plan_node *n)
{
    bool found = false;

    switch (n->kind) {
    case PLAN_RESULT:
        return expr_has_effects(p, n->result.gate);
    case PLAN_FUNCTION_SCAN:
        return expr_has_effects(p, n->function.call);
    case PLAN_VALUES_SCAN:
        for (size_t i = 0; !found && i < n->values.row_count; i++)
            found = list_has_effects(p, n->values.rows[i], n->values.column_count);
        return found;
    case PLAN_CTE_SCAN:
        return !n->cte.working && node_has_effects(p, p->subplans[n->cte.subplan]->node);
    case PLAN_NESTED_LOOP:
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
        return expr_has_effects(p, n->join.condition);
    case PLAN_AGGREGATE:
        for (size_t i = 0; !found && i < n->aggregate.aggregate_count; i++)
            found = expr_has_effects(p, n->aggregate.aggregates[i].expr);
        return found || list_has_effects(p, n->aggregate.groups, n->aggregate.group_count);
    case PLAN_WINDOW:
        return list_has_effects(p, n->window.calls, n->window.count);
    case PLAN_PROJECT_SET:
        return list_has_effects(p, n->project_set.calls, n->project_set.count);
    default:
        return false;
    }
}

/* Returns node_has_effects(). Accepts NULL. */
static bool mark(const struct plan *p, struct plan_node *n)
{
    if (n == NULL)
        return false;
    n->raw_has_effects = operator_has_effects(p, n);
    n->raw_has_effects |= mark(p, n->left);
    n->raw_has_effects |= mark(p, n->right);
    for (size_t i = 0; i < n->child_count; i++)
        n->raw_has_effects |= mark(p, n->children[i]);
    return node_has_effects(p, n);
}

/* A WITH query precedes the subplans that read it. */
void plan_mark_effects(struct plan *p)
{
    if (!p->may_have_effects)
        return;
    for (size_t i = 0; i < p->subplan_count; i++)
        (void)mark(p, p->subplans[i]->node);
    (void)mark(p, p->root);
}

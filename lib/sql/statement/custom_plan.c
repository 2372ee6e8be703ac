/* Tests are only replaced by constants here. The planner's constant folding then removes the
 * branches that cannot be reached, after these have contributed their collations. */
#include "sql/statement/custom_plan.h"

#include "sql/bind/expressions/collate.h"
#include "sql/bind/walk.h"
#include "sql/eval/eval.h"
#include "sql/knobs.h"
#include "sql/types/type.h"

/* ---- assumptions ---- */

enum question {
    ASK_TRUE, /* 1 if a condition is true; 0 if it is false or null */
    ASK_NULL, /* 1 if a value is null, as COALESCE sees it; else 0 */
};

/* The values are unknown or raise an error, so the expression stays in the query. */
enum { NO_ANSWER = -1 };

struct assumption {
    enum question question;
    struct expr  *written;
    struct expr  *collated; /* NULL: its collations raise an error */
    int           answer;
};

static bool evaluate(struct sql_context *c, const struct expr *e, const struct plan_values *v,
                     struct arena *a, datum *out, bool *null)
{
    status st;

    if (e->kind == EXPR_PARAM) {
        *out = v->values[e->param.number - 1];
        *null = v->nulls[e->param.number - 1];
        return true;
    }
    st = eval_for_values(c, a, e, v->values, v->nulls, v->count, out, null);
    if (st_ok(st))
        return true;
    st_clear(st); /* the execution raises it, if it reaches the expression */
    return false;
}

static int answer_for(struct sql_context *c, const struct assumption *x,
                      const struct plan_values *v, struct arena *a)
{
    datum value;
    bool  null;

    if (v == NULL || x->collated == NULL || !evaluate(c, x->collated, v, a, &value, &null))
        return NO_ANSWER;
    return x->question == ASK_NULL ? null : !null && value.b;
}

bool assumptions_hold(struct sql_context *c, const struct assumptions *all,
                      const struct plan_values *values, struct arena *a)
{
    for (size_t i = 0; i < all->count; i++)
        if (answer_for(c, &all->items[i], values, a) != all->items[i].answer)
            return false;
    return true;
}

/* ---- questions ---- */

struct customizing {
    struct sql_context       *c;
    struct arena             *a;
    const struct plan_values *values;
    struct assumptions       *assumptions;
};

static bool is_free_of_rows(struct expr **place, UNUSED void *ctx)
{
    enum expr_kind kind = (*place)->kind;

    return kind != EXPR_COLUMN && kind != EXPR_SUBQUERY && kind != EXPR_AGGREGATE &&
           kind != EXPR_WINDOW && kind != EXPR_SET_CALL && kind != EXPR_DEFAULT &&
           expr_walk_children(*place, is_free_of_rows, NULL);
}

/* A function that is only stable may return another value by the time that the plan runs. A
 * user-defined one may be called only by a running statement. */
static bool is_immutable(struct expr **place, void *has_param)
{
    enum { UNFIXED = EFFECT_STABLE | EFFECT_VOLATILE | EFFECT_SUBQUERY | EFFECT_ROUTINE };
    struct expr *e = *place;

    *(bool *)has_param |= e->kind == EXPR_PARAM;
    return e->kind != EXPR_CASE_OPERAND && (expr_own_effects(e) & UNFIXED) == 0 &&
           expr_walk_children(e, is_immutable, has_param);
}

static bool is_over_params(struct expr *e)
{
    bool has_param = false;

    return is_free_of_rows(&e, NULL) && is_immutable(&e, &has_param) && has_param;
}

/* Equal expressions get the same answer, so parts of the query that were equal stay equal. */
static int ask(struct customizing *k, enum question question, struct expr *e)
{
    struct assumptions *all = k->assumptions;
    struct assumption   x = {.question = question};
    status              st;

    if (!is_over_params(e))
        return NO_ANSWER;
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].question == question && expr_equal(all->items[i].written, e))
            return all->items[i].answer;
    if (KNOB_REACHED(all->count, PLAN_ASSUMPTIONS_MAX))
        return NO_ANSWER;
    x.written = expr_copy_deep(k->a, e);
    x.collated = expr_copy_deep(k->a, e);
    st = collate_expression(k->c, k->a, x.collated);
    if (!st_ok(st))
        x.collated = NULL;
    st_clear(st);
    {
        SCOPED(arena) struct arena *scratch = arena_new(arena_heap(k->a), arena_account(k->a));

        x.answer = answer_for(k->c, &x, k->values, scratch);
    }
    ARENA_GROW(k->a, all->items, all->count, all->capacity);
    all->items[all->count++] = x;
    return x.answer;
}

/* The usual test needs no evaluator. A row also IS NULL when all its fields are. */
static int ask_true(struct customizing *k, struct expr *e)
{
    int is_null;

    if (e->kind != EXPR_NULL_TEST || type_is_record(e->unary.arg->type))
        return ask(k, ASK_TRUE, e);
    is_null = ask(k, ASK_NULL, e->unary.arg);
    return is_null == NO_ANSWER ? NO_ANSWER : is_null != e->unary.negated;
}

/* ---- expressions ---- */

static struct expr *bool_const(struct arena *a, bool value)
{
    return expr_const(a, OID_BOOL, (datum){.b = value}, -1);
}

static bool is_const_bool(const struct expr *e, bool value)
{
    return e->kind == EXPR_CONST && !e->constant.is_null && e->constant.value.b == value;
}

static bool customize_value(struct expr **place, void *ctx);
static void customize_condition(struct customizing *k, struct expr **place, bool is_conjunct);

static void customize_case(struct customizing *k, struct expr *e)
{
    for (size_t i = 0; i < e->case_when.count; i++) {
        customize_condition(k, &e->case_when.conditions[i], false);
        if (!is_const_bool(e->case_when.conditions[i], false))
            (void)customize_value(&e->case_when.results[i], k);
        if (is_const_bool(e->case_when.conditions[i], true))
            return;
    }
    (void)customize_value(&e->case_when.otherwise, k);
}

/* COALESCE($1, rest) becomes CASE WHEN true THEN $1 ELSE COALESCE(rest) END, or WHEN false. */
static struct expr *coalesce_as_case(struct arena *a, const struct expr *e, bool is_null)
{
    struct expr *x = expr_new(a, EXPR_CASE, e->type, e->typmod, e->location);
    struct expr *rest = ARENA_NEW(a, struct expr);

    *rest = *e;
    rest->list.args++;
    rest->list.count--;
    x->collation = e->collation;
    x->case_when.count = 1;
    x->case_when.conditions = ARENA_NEW(a, struct expr *);
    x->case_when.conditions[0] = bool_const(a, !is_null);
    x->case_when.results = e->list.args;
    x->case_when.otherwise = rest;
    return x;
}

/* A value that depends on no row is computed once, so a custom plan gains nothing from it. */
static bool customize_value(struct expr **place, void *ctx)
{
    struct customizing *k = ctx;
    struct expr        *e = *place;

    if ((e->kind == EXPR_CASE || e->kind == EXPR_COALESCE) && is_free_of_rows(place, NULL))
        return true;
    if (e->kind == EXPR_COALESCE && e->list.count > 1) {
        int is_null = ask(k, ASK_NULL, e->list.args[0]);

        if (is_null != NO_ANSWER)
            *place = e = coalesce_as_case(k->a, e, is_null);
    }
    if (e->kind != EXPR_CASE)
        return expr_walk_children(e, customize_value, k);
    customize_case(k, e);
    return true;
}

/* Subqueries become joins before the planner folds constants. So `false OR EXISTS (...)` is
 * reduced here. */
static void drop_false_arms(struct expr **place)
{
    struct expr *e = *place;
    size_t       kept = 0;

    for (size_t i = 0; i < e->list.count; i++)
        if (!is_const_bool(e->list.args[i], false) || (kept == 0 && i + 1 == e->list.count))
            e->list.args[kept++] = e->list.args[i];
    e->list.count = kept;
    if (kept == 1)
        *place = e->list.args[0];
}

/* Only whether the condition is true matters, so null counts as false. A conjunct of a whole
 * clause that depends on no row stays: the executor tests it once. */
static void customize_condition(struct customizing *k, struct expr **place, bool is_conjunct)
{
    struct expr *e = *place;
    int          is_true;

    if (e == NULL || (is_conjunct && is_free_of_rows(place, NULL)))
        return;
    is_true = ask_true(k, e);
    if (is_true != NO_ANSWER) {
        *place = bool_const(k->a, is_true);
    } else if (e->kind == EXPR_AND || e->kind == EXPR_OR) {
        for (size_t i = 0; i < e->list.count; i++) {
            customize_condition(k, &e->list.args[i], is_conjunct && e->kind == EXPR_AND);
            if (is_const_bool(e->list.args[i], e->kind == EXPR_OR))
                return;
        }
        if (e->kind == EXPR_OR)
            drop_false_arms(place);
    } else {
        (void)customize_value(place, k);
    }
}

/* ---- clauses ---- */

static void customize_joins(struct customizing *k, struct from_node *f)
{
    if (f == NULL || f->kind == FROM_TABLE)
        return;
    customize_joins(k, f->left);
    customize_joins(k, f->right);
    customize_condition(k, &f->on, true);
}

static bool is_constant_case(const struct expr *e)
{
    for (size_t i = 0; e->kind == EXPR_CASE && i < e->case_when.count; i++)
        if (!is_const_bool(e->case_when.conditions[i], false))
            return false;
    return e->kind == EXPR_CASE && e->case_when.otherwise->kind == EXPR_CONST;
}

/* ORDER BY CASE WHEN $1 = 'name' THEN name END, ...: an index can serve the key that remains. In
 * other kinds of query, the sort keys must continue to match other expressions. */
static void customize_order(struct customizing *k, struct query *q)
{
    size_t kept = 0;

    if (q->has_aggregates || q->has_group || q->having != NULL || q->has_windows ||
        q->has_set_calls || q->distinct || q->distinct_on_count > 0 || q->set_op != NULL)
        return;
    for (size_t i = 0; i < q->sort_count; i++) {
        struct target *t = &q->targets[q->sort[i].target];

        if (t->hidden)
            (void)customize_value(&t->expr, k);
        if (!is_constant_case(t->expr) || (kept == 0 && i + 1 == q->sort_count))
            q->sort[kept++] = q->sort[i];
    }
    q->sort_count = kept;
}

static bool is_own_column(const struct expr *e, int16_t column)
{
    e = expr_uncast(e, KEEPS_ORDER);
    return e->kind == EXPR_COLUMN && e->column.levels_up == 0 && e->column.column == column;
}

static bool fixes_column(struct expr *e, int16_t column)
{
    for (size_t i = 0; e->kind == EXPR_AND && i < e->list.count; i++)
        if (fixes_column(e->list.args[i], column))
            return true;
    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.op->order != '=')
        return false;
    for (int side = 0; side < 2; side++)
        if (is_own_column(e->call.args[side], column) &&
            is_free_of_rows(&e->call.args[1 - side], NULL))
            return true;
    return false;
}

/* A lookup by a unique key has one good plan, and is faster than planning. */
static bool is_point_query(const struct query *q)
{
    const struct table_desc *t = q->table_count == 1 && q->tables[0]->kind == TABLE_REF_RELATION
                                     ? q->tables[0]->table
                                     : NULL;

    for (size_t i = 0; t != NULL && q->where != NULL && i < t->index_count; i++) {
        const struct index_desc *x = &t->indexes[i];
        bool is_fixed = x->unique && x->predicate_text == NULL && x->state == INDEX_PUBLIC;

        for (size_t part = 0; is_fixed && part < x->part_count; part++)
            is_fixed = x->parts[part].column > 0 && fixes_column(q->where, x->parts[part].column);
        if (is_fixed)
            return true;
    }
    return false;
}

static enum walk_step customize_level(struct query *q, UNUSED int depth, void *ctx)
{
    if (is_point_query(q))
        return WALK_INTO;
    customize_joins(ctx, q->from);
    customize_condition(ctx, &q->where, true);
    customize_order(ctx, q);
    return WALK_INTO;
}

void customize_query(struct sql_context *c, struct arena *a, struct query *q,
                     const struct plan_values *values, struct assumptions *out)
{
    struct customizing k = {c, a, values != NULL && values->count >= q->param_count ? values : NULL,
                            out};

    if (q->param_count > 0 && !c->settings.no_rewrites)
        (void)walk_query(q, 0, &(struct walker){.query = customize_level, .ctx = &k});
}

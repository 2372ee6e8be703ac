/* Lists of conditions: their order of evaluation, common factors of an OR's arms, and the
 * single-relation conditions that an OR over several relations implies. */
#include "sql/catalog/named/routine.h"
#include "sql/knobs.h"
#include "sql/plan/planner_internal.h"

/* ---- what a condition costs ---- */

/* A correlated subquery runs for each row. Others keep their result, or are hashed. */
static double subquery_cost(const struct planner *p, const struct expr *e)
{
    const struct subplan *s;

    if (e->subquery.plan == NULL)
        return 0;
    s = p->plan->subplans[e->subquery.plan_id];
    if (s->hashed)
        return 1;
    if (s->uses_outer && s->input_count == 0)
        return s->node->total / COST_OPERATOR;
    return e->subquery.left_count == 0 ? 0 : s->node->rows;
}

struct cost_walk {
    const struct planner *p;
    double                calls, of_routines;
};

/* PostgreSQL inlines more SQL functions than bind/routines/inline.c does, and then ignores their
 * COST. So ignore it here too: in `is_number(x) AND x::int > 0` the first condition must stay
 * first. */
static double routine_cost(const struct routine_desc *d)
{
    bool is_expression = d->language == OID_LANGUAGE_SQL && !d->is_security_definer &&
                         d->setting_count == 0 && d->statement_count <= 1;

    return is_expression && !d->facts.has_query ? 1 : d->cost;
}

/* Counts calls, as PostgreSQL does with functions of the usual cost. */
static bool cost_visit(struct expr **place, void *ctx)
{
    struct cost_walk      *w = ctx;
    struct expr           *e = *place;
    const struct function *fn = expr_function(e);

    if (fn != NULL && fn->user != NULL && fn->kind == FUNCTION_SCALAR) {
        double cost = routine_cost(fn->user->routine);

        w->of_routines += cost;
        w->calls += cost - 1; /* the call itself is counted below */
    }
    switch (e->kind) {
    case EXPR_CALL:
    case EXPR_DISTINCT:
    case EXPR_NULLIF:
        w->calls++;
        break;
    case EXPR_ROW_COMPARE:
        w->calls += (double)e->row_compare.count;
        break;
    case EXPR_CAST:
        w->calls += e->cast.method == CAST_RELABEL ? 0 : 2;
        break;
    case EXPR_ARRAY_OP: /* half of the elements are compared, or all are hashed */
        w->calls += e->binary.right->kind == EXPR_ARRAY
                        ? MIN(5, 0.5 * (double)e->binary.right->list.count)
                        : 5;
        break;
    case EXPR_AGGREGATE: /* its value is ready */
        return true;
    case EXPR_SUBQUERY:
        w->calls += subquery_cost(w->p, e);
        w->of_routines += e->subquery.arg_count > 0 ? subquery_cost(w->p, e) : 0;
        break;
    default:
        break;
    }
    return plan_walk_children(e, cost_visit, ctx);
}

double expr_routine_cost(const struct planner *p, struct expr *e)
{
    struct cost_walk w = {.p = p};

    (void)cost_visit(&e, &w);
    return w.of_routines;
}

static struct expr *cheapest_first(struct planner *p, struct expr *e)
{
    struct expr **args, *sorted;
    double       *costs;
    size_t        n;

    if (e == NULL || e->kind != EXPR_AND)
        return e;
    n = e->list.count;
    args = ARENA_ARRAY(p->a, struct expr *, n);
    costs = ARENA_ARRAY(p->a, double, n);
    for (size_t i = 0; i < n; i++) {
        struct cost_walk w = {.p = p};
        size_t           k = i;

        (void)cost_visit(&e->list.args[i], &w);
        for (; k > 0 && costs[k - 1] > w.calls; k--) {
            costs[k] = costs[k - 1];
            args[k] = args[k - 1];
        }
        costs[k] = w.calls;
        args[k] = e->list.args[i];
    }
    sorted = ARENA_NEW(p->a, struct expr);
    *sorted = *e;
    sorted->list.args = args;
    return sorted;
}

static bool has_guard(const struct expr *e)
{
    for (size_t i = 0; e != NULL && e->kind == EXPR_AND && i < e->list.count; i++)
        if (e->list.args[i]->guard != 0)
            return true;
    return false;
}

/* AND continues after a null, but a guard that is null must hide its row. */
static struct expr *is_true(struct arena *a, struct expr *e)
{
    struct expr *test = expr_new(a, EXPR_BOOL_TEST, OID_BOOL, -1, -1);

    test->unary.test = TEST_TRUE;
    test->unary.arg = e;
    return test;
}

struct expr *conditions_in_order(struct planner *p, struct expr *e)
{
    struct exprs *ranks, all = {0};
    size_t        left;

    if (!has_guard(e))
        return cheapest_first(p, e);
    left = e->list.count;
    ranks = ARENA_ARRAY(p->a, struct exprs, GUARD_NONE + 1);
    for (size_t i = 0; i < e->list.count; i++) {
        struct expr *part = e->list.args[i];
        int          rank = part->guard != 0 ? part->guard : GUARD_NONE;

        exprs_add(p->a, &ranks[expr_is_leakproof(part) ? GUARD_POLICY : rank], part);
    }
    for (int rank = GUARD_POLICY; left > 0; rank++) {
        struct expr *group = cheapest_first(p, exprs_and(p->a, &ranks[rank]));

        left -= ranks[rank].count;
        exprs_add_conjuncts(p->a, &all, group != NULL && left > 0 ? is_true(p->a, group) : group);
    }
    return exprs_and(p->a, &all);
}

/* ---- common factors ---- */

static bool arm_has(const struct expr *arm, const struct expr *e)
{
    if (arm->kind != EXPR_AND)
        return expr_equal(arm, e);
    for (size_t i = 0; i < arm->list.count; i++) {
        if (expr_equal(arm->list.args[i], e))
            return true;
    }
    return false;
}

/* The conditions that appear in every arm. A filter that may fail stays behind its guards: those
 * with a literal differ from arm to arm, because each literal has become its own parameter. */
static struct exprs common_factors(struct level *lv, struct expr *e)
{
    struct arena *a = lv->p->a;
    struct exprs  first = {0}, common = {0};

    exprs_add_conjuncts(a, &first, e->list.args[0]);
    for (size_t i = 0; i < first.count; i++) {
        size_t k = 1;

        if (common.count < i && !expr_is_leakproof(first.items[i]) &&
            __builtin_popcountll(expr_rels(lv, first.items[i])) == 1)
            continue;
        while (k < e->list.count && arm_has(e->list.args[k], first.items[i]))
            k++;
        if (k == e->list.count && expr_is_stable(first.items[i]))
            exprs_add_new(a, &common, first.items[i]);
    }
    return common;
}

void take_out_common_factors(struct level *lv, struct expr **place)
{
    struct arena *a = lv->p->a;
    struct expr  *e = *place, *rest;
    struct exprs  common, arms = {0};

    if (e->kind != EXPR_OR || e->list.count < 2)
        return;
    common = common_factors(lv, e);
    if (common.count == 0)
        return;
    for (size_t i = 0; i < e->list.count; i++) {
        struct exprs all = {0}, left = {0};

        exprs_add_conjuncts(a, &all, e->list.args[i]);
        for (size_t k = 0; k < all.count; k++) {
            if (!exprs_have(&common, all.items[k]))
                exprs_add(a, &left, all.items[k]);
        }
        if (left.count == 0) { /* a or (a and b) is a */
            *place = exprs_and(a, &common);
            return;
        }
        exprs_add(a, &arms, exprs_and(a, &left));
    }
    rest = expr_new(a, EXPR_OR, OID_BOOL, -1, e->location);
    rest->list.args = arms.items;
    rest->list.count = arms.count;
    exprs_add(a, &common, rest);
    *place = exprs_and(a, &common);
}

/* ---- what an OR implies for one relation ---- */

/* From (a.x = 1 and b.y = 2) or (a.x = 3 and b.y = 4) follows a.x = 1 or a.x = 3. NULL: nothing. */
static struct expr *arms_on(struct level *lv, const struct expr *e, uint64_t rels)
{
    struct arena *a = lv->p->a;
    struct exprs  arms = {0};
    struct expr  *out;

    for (size_t i = 0; i < e->list.count; i++) {
        struct exprs all = {0}, own = {0};

        exprs_add_conjuncts(a, &all, e->list.args[i]);
        for (size_t k = 0; k < all.count; k++) {
            if (expr_rels(lv, all.items[k]) == rels && expr_is_stable(all.items[k]) &&
                !expr_has_kind(all.items[k], EXPR_SUBQUERY))
                exprs_add(a, &own, plan_copy_expr(a, all.items[k]));
        }
        if (own.count == 0)
            return NULL;
        exprs_add_new(a, &arms, exprs_and(a, &own));
    }
    if (arms.count == 1)
        return arms.items[0];
    out = expr_new(a, EXPR_OR, OID_BOOL, -1, e->location);
    out->list.args = arms.items;
    out->list.count = arms.count;
    return out;
}

void spread_ors(struct level *lv, struct exprs *quals)
{
    for (size_t i = 0, count = quals->count; i < count; i++) {
        struct expr *e = quals->items[i];
        uint64_t     rels = e->kind == EXPR_OR ? expr_rels(lv, e) : 0;

        if (__builtin_popcountll(rels) < 2)
            continue;
        for (uint64_t left = rels; left != 0; left &= left - 1) {
            struct expr *own = arms_on(lv, e, left & -left);

            if (own == NULL)
                continue;
            exprs_add_conjuncts(lv->p->a, quals, own);
            ARENA_GROW(lv->p->a, lv->implied, lv->implied_count, lv->implied_capacity);
            lv->implied[lv->implied_count++] = (struct implied){.from = e, .what = own};
        }
    }
}

double implied_selectivity(struct level *lv, const struct expr *e)
{
    double part = 1;

    for (size_t i = 0; i < lv->implied_count; i++) {
        if (lv->implied[i].from == e)
            part *= selectivity(lv, lv->implied[i].what);
    }
    return part;
}

/* ---- long ORs ---- */

enum { LISTED_COLUMNS_MAX = 8 };

/* The column that an arm equates with a value that cannot fail; NULL: it is no such equality. */
static struct expr *equated_column(const struct level *lv, struct expr *arm)
{
    struct expr *x, *y;

    return is_equality(arm, &x, &y) && expr_strip(x)->kind == EXPR_COLUMN && expr_is_fixed(lv, y) &&
                   expr_is_leakproof(arm)
               ? x
               : NULL;
}

static struct expr *or_of(struct arena *a, const struct exprs *arms)
{
    struct expr *e;

    if (arms->count == 1)
        return arms->items[0];
    e = expr_new(a, EXPR_OR, OID_BOOL, -1, -1);
    e->list.args = arms->items;
    e->list.count = arms->count;
    return e;
}

struct expr *or_by_columns(struct level *lv, struct expr *e)
{
    struct arena *a = lv->p->a;
    struct exprs  columns = {0}, lists[LISTED_COLUMNS_MAX] = {{0}}, others = {0}, arms = {0};

    if (e->kind != EXPR_OR || !KNOB_EXCEEDED(e->list.count, LONG_OR_ARMS) || e->guard != 0 ||
        !expr_is_stable(e))
        return e;
    for (size_t i = 0; i < e->list.count; i++) {
        struct expr *column = equated_column(lv, e->list.args[i]);
        size_t       at = column != NULL ? 0 : LISTED_COLUMNS_MAX;

        while (at < columns.count && !expr_equal(columns.items[at], column))
            at++;
        if (at == columns.count && at < LISTED_COLUMNS_MAX)
            exprs_add(a, &columns, column);
        exprs_add(a, at < LISTED_COLUMNS_MAX ? &lists[at] : &others, e->list.args[i]);
    }
    for (size_t i = 0; i < columns.count; i++)
        exprs_add(a, &arms, or_of(a, &lists[i]));
    exprs_add_all(a, &arms, &others);
    return columns.count > 0 ? or_of(a, &arms) : e;
}

/* Decides whether a cached plan suits new parameter values.
 *
 * A statement is planned for the current values, but the plan uses parameters. So it is correct for
 * all values, and only its speed depends on them. Each estimate that depends on a value is recorded
 * in the plan. Before the plan runs with new values, these estimates are made again. The plan is
 * kept if they are about the same. */
#include "sql/plan/cost/param_estimates.h"

#include <math.h>

#include "sql/eval/eval.h"
#include "sql/plan/cost/inverted_search.h"
#include "sql/types/container/array.h"

enum { PARAM_ESTIMATES_MAX = 64 };

/* ---- values ---- */

struct computable {
    bool has_param, possible;
};

static bool computable_visit(struct expr **place, void *ctx)
{
    struct computable *w = ctx;

    switch ((*place)->kind) {
    case EXPR_PARAM:
        w->has_param = true;
        return true;
    case EXPR_COLUMN:
    case EXPR_OUTER:
    case EXPR_SLOT:
    case EXPR_SET_CALL:
    case EXPR_WINDOW:
    case EXPR_AGGREGATE:
    case EXPR_SUBQUERY:
    case EXPR_DEFAULT:
        w->possible = false;
        return false;
    default:
        if (expr_function(*place) != NULL && expr_function(*place)->user != NULL)
            return w->possible = false; /* only a running statement may call it */
        return expr_walk_children(*place, computable_visit, ctx);
    }
}

/* False: it raises an error, which the execution will report. */
static bool compute(struct sql_context *c, struct arena *a, const struct plan_values *v,
                    struct expr *e, datum *out, bool *null)
{
    status st;

    if (e->kind == EXPR_PARAM) {
        size_t at = (size_t)e->param.number - 1;

        if (at >= v->count)
            return false;
        *out = v->values[at];
        *null = v->nulls[at];
        return true;
    }
    st = eval_for_values(c, a, e, v->values, v->nulls, v->count, out, null);
    if (st_ok(st))
        return true;
    st_clear(st);
    return false;
}

bool known_value(struct level *lv, struct expr *e, datum *out, bool *null, bool *varies)
{
    struct computable        w = {.possible = true};
    const struct plan_values none = {0}, *v = lv->p->values;

    *varies = false;
    e = expr_strip(e);
    if (e->kind == EXPR_CONST) {
        *out = e->constant.value;
        *null = e->constant.is_null;
        return true;
    }
    if (!expr_is_stable(e))
        return false;
    computable_visit(&e, &w);
    if (!w.possible)
        return false;
    *varies = w.has_param;
    if (w.has_param && v == NULL)
        return false;
    return compute(lv->p->c, lv->p->a, v != NULL ? v : &none, e, out, null);
}

/* ---- set-returning functions ---- */

enum { FN_UNNEST = 2331, FN_SERIES_FIRST = 1066, FN_SERIES_LAST = 1069 };

/* An array is not computed for an estimate, because it may be large. */
static bool is_countable(const struct expr *call)
{
    uint32_t oid = call->call.fn->oid;

    if (oid != FN_UNNEST)
        return oid >= FN_SERIES_FIRST && oid <= FN_SERIES_LAST;
    return call->call.args[0]->kind == EXPR_CONST || call->call.args[0]->kind == EXPR_PARAM;
}

/* For a countable call. False: an argument is unknown or invalid. */
static bool count_rows(struct sql_context *c, struct arena *a, const struct plan_values *v,
                       const struct expr *call, double *out)
{
    datum             args[3] = {[2].i = 1};
    bool              null = false;
    struct array_view array;
    status            st;

    *out = 1;
    for (size_t i = 0; i < call->call.arg_count && !null; i++)
        if (!compute(c, a, v, call->call.args[i], &args[i], &null))
            return false;
    if (null || args[2].i == 0)
        return true;
    if (call->call.fn->oid != FN_UNNEST) {
        *out = MAX(1, floor(((double)args[1].i - (double)args[0].i) / (double)args[2].i) + 1);
        return true;
    }
    st = array_open(args[0].s, &array);
    if (st_ok(st))
        *out = MAX(1, (double)array.count);
    st_clear(st);
    return true;
}

double estimate_set_call(struct level *lv, struct expr *call, double fallback)
{
    struct computable        w = {.possible = true};
    const struct plan_values none = {0}, *v = lv->p->values;
    double                   rows;

    if (call->call.fn->oid == FN_UNNEST && call->call.args[0]->kind == EXPR_ARRAY)
        return MAX(1, (double)call->call.args[0]->list.count);
    if (!is_countable(call) || !expr_is_stable(call) ||
        !expr_walk_children(call, computable_visit, &w))
        return fallback;
    if ((w.has_param && v == NULL) ||
        !count_rows(lv->p->c, lv->p->a, v != NULL ? v : &none, call, &rows))
        rows = fallback;
    if (w.has_param)
        note_param_estimate(lv,
                            &(struct param_estimate){.order = 'n', .value = call, .rows = rows});
    return rows;
}

/* ---- constants of indexes ---- */

enum { LEAVES_MAX = 16 };

/* Constants and parameters of an expression, in the order of a walk. */
struct value_leaves {
    size_t        count;
    struct expr **places[LEAVES_MAX];
};

static bool leaves_visit(struct expr **place, void *ctx)
{
    struct value_leaves *w = ctx;

    if ((*place)->kind != EXPR_CONST && (*place)->kind != EXPR_PARAM)
        return plan_walk_children(*place, leaves_visit, ctx);
    if (w->count == LEAVES_MAX)
        return false;
    w->places[w->count++] = place;
    return true;
}

/* Equality is not enough: '30 days' equals '1 month'. */
static bool has_value(const struct level *lv, const struct expr *param, const struct expr *constant)
{
    const struct plan_values *v = lv->p->values;
    const struct type        *t = type_by_oid(constant->type);
    size_t                    at = (size_t)param->param.number - 1;

    if (v == NULL || at >= v->count || v->nulls[at] || constant->constant.is_null)
        return false;
    return t != NULL && table_same_image(t, v->values[at], constant->constant.value);
}

static bool is_integer(const struct expr *e)
{
    return e->type == OID_INT2 || e->type == OID_INT4 || e->type == OID_INT8;
}

/* Drivers choose the width of an integer parameter by its value, and the width selects the operator. */
static void match_integer_operator(struct expr *e, const struct expr *pattern)
{
    if (e->kind != EXPR_CALL || e->call.op == NULL || pattern->call.op == NULL ||
        e->call.op->order == 0 || e->call.op->order != pattern->call.op->order ||
        e->call.op->user != NULL || pattern->call.op->user != NULL)
        return;
    for (size_t i = 0; i < 2; i++)
        if (!is_integer(e->call.args[i]) || !is_integer(pattern->call.args[i]))
            return;
    e->call.op = pattern->call.op;
    e->call.fn = pattern->call.fn;
}

/* If `e` and `pattern` differ only in that some constants are parameters, put the constants into
 * `e`, and what they replace into `params`. False: something else differs. */
static bool put_constants(struct expr **e, struct expr **pattern, struct value_leaves *own,
                          struct value_leaves *theirs, struct expr **params)
{
    if (!leaves_visit(e, own) || !leaves_visit(pattern, theirs) || own->count != theirs->count)
        return false;
    for (size_t i = 0; i < own->count; i++) {
        struct expr *x = *own->places[i], *y = *theirs->places[i];

        params[i] = x->kind == EXPR_PARAM && y->kind == EXPR_CONST &&
                            (x->type == y->type || (is_integer(x) && is_integer(y))) &&
                            type_by_oid(y->type) != NULL && type_by_oid(y->type)->compare != NULL
                        ? x
                        : NULL;
        if (params[i] != NULL)
            *own->places[i] = y;
    }
    return expr_equal(*e, *pattern);
}

bool expr_equal_for_values(struct level *lv, struct expr *e, struct expr *pattern)
{
    struct value_leaves own = {0}, theirs = {0};
    struct expr        *params[LEAVES_MAX], *copy;
    bool                equal = true;

    if (expr_equal(e, pattern))
        return true;
    if (e->kind != pattern->kind || !expr_has_kind(e, EXPR_PARAM))
        return false;
    copy = plan_copy_expr(lv->p->a, e);
    match_integer_operator(copy, pattern);
    if (!put_constants(&copy, &pattern, &own, &theirs, params))
        return false;
    for (size_t i = 0; i < own.count; i++) {
        struct expr *constant = *theirs.places[i];
        bool         same;

        if (params[i] == NULL)
            continue;
        same = has_value(lv, params[i], constant);
        note_param_estimate(lv, &(struct param_estimate){.type = constant->type,
                                                         .order = '!',
                                                         .value = params[i],
                                                         .exact = constant->constant.value,
                                                         .is_exact = same});
        equal &= same;
    }
    return equal;
}

/* ---- recording estimates ---- */

void note_param_estimate(struct level *lv, const struct param_estimate *g)
{
    struct plan *plan = lv->p->plan;

    for (size_t i = 0; i < plan->estimate_count; i++) {
        const struct param_estimate *x = &plan->estimates[i];

        if (x->table_oid == g->table_oid && x->column == g->column && x->order == g->order &&
            x->index == g->index && x->operator_name == g->operator_name &&
            expr_equal(x->value, g->value) &&
            (g->order != '!' || table_same_image(type_by_oid(g->type), x->exact, g->exact)))
            return;
    }
    /* Only the first estimates are kept. The use of a partial index is not an estimate, and is
     * always recorded. */
    if (plan->estimate_count >= PARAM_ESTIMATES_MAX && g->order != '!')
        return;
    ARENA_GROW(lv->p->a, plan->estimates, plan->estimate_count, lv->p->estimate_capacity);
    plan->estimates[plan->estimate_count] = *g;
    plan->estimates[plan->estimate_count++].value = plan_copy_expr(lv->p->a, g->value);
}

/* The number of rows below which estimates do not matter, and the factor by which they must differ
 * to matter. */
#define ROWS_FEW    50
#define ROWS_FACTOR 4

static bool about_the_same(double x, double y)
{
    x += ROWS_FEW;
    y += ROWS_FEW;
    return x <= y * ROWS_FACTOR && y <= x * ROWS_FACTOR;
}

bool plan_suits(struct sql_context *c, const struct plan *p, const struct plan_values *v,
                struct arena *a)
{
    for (size_t i = 0; i < p->estimate_count; i++) {
        const struct param_estimate *g = &p->estimates[i];
        datum                        value;
        bool                         null;
        double                       rows;

        if (g->order == 'n') {
            if (count_rows(c, a, v, g->value, &rows) && !about_the_same(rows, g->rows))
                return false;
            continue;
        }
        if (!compute(c, a, v, g->value, &value, &null))
            continue;
        if (g->order == '!') {
            bool same = !null && table_same_image(type_by_oid(g->type), value, g->exact);

            if (same != g->is_exact)
                return false;
            continue;
        }
        rows = (g->order == 't' ? param_estimate_search_rows
                                : param_estimate_rows)(c, g, null ? NULL : &value);
        if (!about_the_same(rows, g->rows))
            return false;
    }
    return true;
}

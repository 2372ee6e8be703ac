/* Constant folding, and simplification under three-valued logic.
 *
 * A call that fails on constants is not folded, because only the execution shows whether it is
 * reached. Nor is a call with a large result: the executor computes it once and frees it after the
 * run, whereas a plan may be cached. */
#include <string.h>

#include "sql/bind/fixed_context.h"
#include "sql/bind/routines/bind_routine.h"
#include "sql/eval/eval.h"
#include "sql/plan/planner_internal.h"
#include "sql/types/type.h"

static bool is_const(const struct expr *e)
{
    return e->kind == EXPR_CONST;
}

static bool is_const_null(const struct expr *e)
{
    return is_const(e) && e->constant.is_null;
}

bool is_const_bool(const struct expr *e, bool value)
{
    return is_const(e) && !e->constant.is_null && e->constant.value.b == value;
}

static struct expr *bool_const(struct arena *a, bool value)
{
    return expr_const(a, OID_BOOL, (datum){.b = value}, -1);
}

static struct expr *null_like(struct arena *a, const struct expr *e)
{
    struct expr *n = expr_null(a, e->type, e->location);

    n->typmod = e->typmod;
    n->collation = e->collation;
    return n;
}

static size_t value_size(uint32_t type, datum value, bool is_null)
{
    return !is_null && type_by_oid(type)->datum_kind == DATUM_SLICE ? value.s.size : 0;
}

static struct expr *const_like(struct arena *a, const struct expr *e, datum value)
{
    struct expr *k =
        expr_const(a, e->type, datum_copy(a, type_by_oid(e->type), value), e->location);

    k->typmod = e->typmod;
    k->collation = e->collation;
    return k;
}

static void fold(struct level *lv, struct expr **e)
{
    enum { GROWTH_MAX = 16 << 10, WORK_MAX = 1 << 20 }; /* bytes beyond those of the arguments */
    struct expr       *x = *e;
    struct mem_account account;
    struct arena      *work;
    size_t             given = 0;
    datum              value = {0};
    bool               null = false;
    status             st;

    for (size_t i = 0; i < x->call.arg_count; i++) {
        const struct expr *arg = x->call.args[i];

        given += value_size(arg->type, arg->constant.value, arg->constant.is_null);
    }
    mem_account_init(&account, arena_account(lv->p->a), "constant", WORK_MAX + 4 * given);
    work = arena_new(arena_heap(lv->p->a), &account);
    st = eval_constant(lv->p->c, work, x, &value, &null);
    if (st_ok(st))
        st = arena_check(work);
    if (st_ok(st) && value_size(x->type, value, null) <= given + GROWTH_MAX)
        *e = null ? null_like(lv->p->a, x) : const_like(lv->p->a, x, value);
    st_clear(st);
    arena_free(work);
}

static void simplify_call(struct level *lv, struct expr **e)
{
    struct expr *x = *e;
    bool         all_const = true, any_null = false;

    for (size_t i = 0; i < x->call.arg_count; i++) {
        all_const &= is_const(x->call.args[i]);
        any_null |= is_const_null(x->call.args[i]);
    }
    if (x->call.fn->returns_set)
        return;
    if (any_null && x->call.fn->strict && x->call.fn->volatility != VOLATILITY_VOLATILE) {
        *e = null_like(lv->p->a, x);
        return;
    }
    if (x->call.op != NULL && x->call.op->order == '=' && x->call.op->left_type == OID_BOOL &&
        x->call.args[0]->kind == EXPR_CALL && x->call.args[0]->call.op != NULL &&
        x->call.args[0]->call.op->order != 0 && is_const_bool(x->call.args[1], true)) {
        *e = x->call.args[0]; /* (a = b) = true would hide a key from joins and indexes */
        return;
    }
    /* A user's function may fail, wait or send notices. The executor computes it once instead. */
    if (all_const && x->call.fn->volatility == VOLATILITY_IMMUTABLE && x->call.fn->scalar != NULL &&
        x->call.fn->user == NULL)
        fold(lv, e);
    else if (x->call.op != NULL)
        *e = comparison_of_dates(lv, x);
}

/* Drop neutral constants, stop at a decisive one, and flatten nested lists. */
static void simplify_and_or(struct level *lv, struct expr **e)
{
    struct expr *x = *e;
    bool         decisive = x->kind == EXPR_OR;
    struct exprs kept = {0};

    for (size_t i = 0; i < x->list.count; i++) {
        struct expr *arg = x->list.args[i];

        if (is_const_bool(arg, !decisive))
            continue;
        if (is_const_bool(arg, decisive)) {
            /* Earlier operands might have raised an error, but they are not evaluated just for
             * that. */
            *e = bool_const(lv->p->a, decisive);
            return;
        }
        if (arg->kind != x->kind) {
            exprs_add(lv->p->a, &kept, arg);
            continue;
        }
        for (size_t k = 0; k < arg->list.count; k++)
            exprs_add(lv->p->a, &kept, arg->list.args[k]);
    }
    if (kept.count == 0) {
        *e = bool_const(lv->p->a, !decisive);
    } else if (kept.count == 1) {
        *e = kept.items[0];
    } else {
        x->list.args = kept.items;
        x->list.count = kept.count;
    }
}

static struct expr *negate(struct arena *a, struct expr *e)
{
    struct expr *n = expr_new(a, EXPR_NOT, OID_BOOL, -1, e->location);

    n->unary.arg = e;
    return n;
}

/* De Morgan holds in three-valued logic; a negated comparison is its negator (both strict). */
static void simplify_not(struct level *lv, struct expr **e)
{
    struct arena *a = lv->p->a;
    struct expr  *arg = (*e)->unary.arg, *x;

    if (is_const(arg)) {
        *e = arg->constant.is_null ? arg : bool_const(a, !arg->constant.value.b);
    } else if (arg->kind == EXPR_NOT) {
        *e = arg->unary.arg;
    } else if (arg->kind == EXPR_AND || arg->kind == EXPR_OR) {
        x = expr_new(a, arg->kind == EXPR_AND ? EXPR_OR : EXPR_AND, OID_BOOL, -1, arg->location);
        x->list.count = arg->list.count;
        x->list.args = ARENA_ARRAY(a, struct expr *, arg->list.count);
        for (size_t i = 0; i < arg->list.count; i++) {
            x->list.args[i] = negate(a, arg->list.args[i]);
            simplify_not(lv, &x->list.args[i]);
        }
        *e = x;
        simplify_and_or(lv, e);
    } else if (arg->kind == EXPR_CALL && arg->call.op != NULL && arg->call.op->negator != 0 &&
               operator_by_oid(arg->call.op->negator) != NULL) {
        const struct operator_def *op = operator_by_oid(arg->call.op->negator);

        x = expr_copy(a, arg);
        x->call.op = op;
        x->call.fn = op->fn;
        *e = x;
    } else if (arg->kind == EXPR_NULL_TEST && arg->unary.arg->kind != EXPR_ROW &&
               !type_is_record(arg->unary.arg->type)) {
        x = expr_copy(a, arg);
        x->unary.negated = !x->unary.negated;
        *e = x;
    }
}

static void simplify_case(struct expr **e)
{
    struct expr *x = *e;
    size_t       kept = 0;

    for (size_t i = 0; i < x->case_when.count; i++) {
        struct expr *condition = x->case_when.conditions[i];

        if (is_const_null(condition) || is_const_bool(condition, false))
            continue;
        if (is_const_bool(condition, true)) {
            x->case_when.otherwise = x->case_when.results[i];
            break;
        }
        x->case_when.conditions[kept] = condition;
        x->case_when.results[kept++] = x->case_when.results[i];
    }
    if (kept != x->case_when.count && !x->case_when.shares_operand)
        x->case_when.operand = NULL; /* its printed form no longer fits */
    x->case_when.count = kept;
    if (kept == 0)
        *e = x->case_when.otherwise;
}

static void simplify_coalesce(struct level *lv, struct expr **e)
{
    struct expr *x = *e;
    size_t       kept = 0;

    for (size_t i = 0; i < x->list.count; i++) {
        if (is_const_null(x->list.args[i]))
            continue;
        x->list.args[kept++] = x->list.args[i];
        if (is_const(x->list.args[kept - 1]))
            break;
    }
    x->list.count = kept;
    if (kept == 0)
        *e = null_like(lv->p->a, x);
    else if (kept == 1)
        *e = x->list.args[0];
}

static void simplify_cast(struct level *lv, struct expr **e)
{
    struct expr *x = *e, *arg = x->cast.arg, *c;

    if (!is_const(arg) || x->cast.method != CAST_RELABEL || x->cast.element_cast != NULL)
        return;
    c = expr_copy(lv->p->a, arg);
    c->type = x->type;
    c->typmod = x->typmod;
    c->collation = x->collation;
    *e = c;
}

static void simplify_null_test(struct level *lv, struct expr **e)
{
    struct expr *x = *e;

    if (is_const(x->unary.arg) && !type_is_record(x->unary.arg->type))
        *e = bool_const(lv->p->a, x->unary.arg->constant.is_null != x->unary.negated);
}

static bool is_column_or_const(const struct expr *e)
{
    return e->kind == EXPR_COLUMN || e->kind == EXPR_OUTER || is_const(e);
}

/* Its groups provide the whole row, and not the columns. */
static bool groups_by_row(const struct query *q)
{
    for (size_t i = 0; i < q->group_count; i++)
        if (type_is_record(q->targets[q->group[i]].expr->type))
            return true;
    return false;
}

/* An inlined function that takes a table's row has (ROW(t.a, t.b)).a, which no index serves. */
static void simplify_field(const struct level *lv, struct expr **e)
{
    const struct expr *x = *e, *row = x->field.record;

    if (x->field.value != NULL || row->kind != EXPR_ROW || groups_by_row(lv->q) ||
        (size_t)x->field.position >= row->list.count)
        return;
    for (size_t i = 0; i < row->list.count; i++)
        if (!is_column_or_const(row->list.args[i]))
            return;
    if (row->list.args[x->field.position]->type == x->type &&
        row->list.args[x->field.position]->collation == x->collation)
        *e = row->list.args[x->field.position];
}

struct simplify_walk {
    struct level *lv;
    status        st;
};

static bool find_column(struct expr **e, void *column)
{
    if ((*e)->kind != EXPR_COLUMN)
        return expr_walk_children(*e, find_column, column);
    *(struct expr **)column = *e;
    return false;
}

/* A call without columns is likely to be compared with one that has some. */
static status follow_contexts(const struct level *lv, struct expr *call)
{
    struct expr *column = NULL;

    (void)find_column(&call, &column);
    for (int up = 0; lv != NULL; lv = lv->parent, up++)
        for (size_t i = 0; i < lv->q->table_count; i++)
            if (lv->q->tables[i]->table != NULL &&
                (column == NULL ||
                 (column->column.levels_up == up && column->column.table == (int)i)))
                TRY_RETURN(fixed_context_follow(lv->p->c, lv->p->a, lv->q->tables[i]->table, call));
    return STATUS_OK;
}

/* A body that cannot be bound raises its error when it is called. */
static bool inline_function(struct simplify_walk *w, struct expr **e)
{
    const struct expr *call = *e;

    w->st = follow_contexts(w->lv, *e);
    if (!st_ok(w->st) || w->lv->p->c->settings.no_rewrites)
        return false;
    w->st = inline_call(w->lv->p->c, w->lv->p->a, e);
    if (inlining_may_ignore(w->st)) {
        st_clear(w->st);
        w->st = STATUS_OK;
    }
    return *e != call;
}

static bool simplify_visit(struct expr **e, void *ctx)
{
    struct simplify_walk *w = ctx;

    if ((*e)->kind == EXPR_CONST)
        return true; /* lists may have very many of them */
    if (!plan_walk_children(*e, simplify_visit, ctx))
        return false;
    w->st = plan_yield(w->lv->p);
    if (!st_ok(w->st))
        return false;
    switch ((*e)->kind) {
    case EXPR_CALL:
        if ((*e)->call.fn->user != NULL && inline_function(w, e))
            return simplify_visit(e, ctx);
        simplify_call(w->lv, e);
        break;
    case EXPR_AND:
    case EXPR_OR:
        simplify_and_or(w->lv, e);
        take_out_common_factors(w->lv, e);
        break;
    case EXPR_NOT:
        simplify_not(w->lv, e);
        break;
    case EXPR_CASE:
        simplify_case(e);
        break;
    case EXPR_COALESCE:
        simplify_coalesce(w->lv, e);
        break;
    case EXPR_CAST:
        simplify_cast(w->lv, e);
        break;
    case EXPR_FIELD:
        simplify_field(w->lv, e);
        break;
    case EXPR_NULL_TEST:
        simplify_null_test(w->lv, e);
        break;
    default:
        break;
    }
    return st_ok(w->st);
}

status simplify(struct level *lv, struct expr **e)
{
    struct simplify_walk w = {.lv = lv};

    if (!lv->keeps_expressions)
        simplify_visit(e, &w);
    return w.st;
}

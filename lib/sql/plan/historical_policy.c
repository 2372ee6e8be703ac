/* Each function that can read the catalog or the clock gets a proxy, which switches the context for
 * the call. A cast that is not a function becomes the call of a proxy. */
#include "sql/plan/historical_policy.h"

#include <string.h>

#include "sql/bind/rewrite/authorize.h"
#include "sql/bind/walk.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/eval/eval.h"
#include "sql/search/objects.h"
#include "sql/types/datetime/hlc_value.h"
#include "sql/types/user.h"
#include "txn/historical.h"

struct proxy {
    struct function        fn;
    struct aggregate       aggregate;
    struct operator_def    op;
    const struct function *real; /* NULL: it stands for `cast` */
    struct expr           *cast; /* of the first parameter */
    enum condition_time    time;
    struct proxy          *next;
};

/* Equal expressions must stay equal, so they share a proxy. */
struct proxies {
    struct arena       *a;
    enum condition_time time;
    struct proxy       *first;
};

/* ---- calls ---- */

struct visit {
    const struct proxy  *proxy;
    struct catalog_view *past;
    const char          *user, *session_user;
    int64_t              txn_start_us, statement_start_us, clock_offset_us;
    bool                 ignored_present;
};

static const struct proxy *proxy_of(const struct function *fn)
{
    return (const struct proxy *)fn;
}

static const char *name_then(const struct catalog_view *past, uint32_t role, const char *today)
{
    const struct role_desc *r = catalog_peek_role(past, role);

    return r != NULL ? r->name : today;
}

static struct visit enter_time(struct fn_call *call)
{
    struct sql_context *c = call->context;
    struct visit        v = {.proxy = proxy_of(call->fn),
                             .past = c->catalog,
                             .user = c->user,
                             .session_user = c->session_user,
                             .txn_start_us = c->txn_start_us,
                             .statement_start_us = c->statement_start_us,
                             .clock_offset_us = c->clock_offset_us};

    if (v.proxy->real != NULL)
        call->fn = v.proxy->real;
    if (v.proxy->time == CONDITION_TODAY) {
        c->catalog = catalog_view_present(v.past);
        return v;
    }
    v.ignored_present = catalog_view_ignore_present(v.past, true);
    c->user = name_then(v.past, c->user_oid, c->user);
    c->session_user = name_then(v.past, c->session_user_oid, c->session_user);
    c->txn_start_us = c->statement_start_us =
        hlc_to_timestamptz(txn_as_of(catalog_view_txn(v.past)));
    c->clock_offset_us = c->txn_start_us - sql_now_us(c->env);
    return v;
}

static status leave_time(struct fn_call *call, struct visit v, status st)
{
    struct sql_context *c = call->context;

    if (v.proxy->time == CONDITION_THEN)
        (void)catalog_view_ignore_present(v.past, v.ignored_present);
    c->catalog = v.past;
    c->user = v.user;
    c->session_user = v.session_user;
    c->txn_start_us = v.txn_start_us;
    c->statement_start_us = v.statement_start_us;
    c->clock_offset_us = v.clock_offset_us;
    call->fn = &v.proxy->fn;
    return st;
}

static status call_scalar(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                          bool *null)
{
    struct visit v = enter_time(call);

    return leave_time(call, v, call->fn->scalar(call, args, nulls, out, null));
}

static status call_set(struct fn_call *call, void **cursor, const datum *args, const bool *nulls,
                       datum *out, bool *out_nulls)
{
    struct visit v = enter_time(call);

    return leave_time(call, v, call->fn->set(call, cursor, args, nulls, out, out_nulls));
}

static status call_update(struct fn_call *call, void *state, const datum *args, const bool *nulls)
{
    struct visit v = enter_time(call);

    return leave_time(call, v, call->fn->aggregate->update(call, state, args, nulls));
}

static status call_cast(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                        bool *null)
{
    struct visit v = enter_time(call);

    return leave_time(
        call, v,
        eval_for_values(call->context, call->arena, v.proxy->cast, args, nulls, 1, out, null));
}

/* ---- what gets a proxy ---- */

/* Whether the text of such a value depends on the catalog. */
static bool has_names(uint32_t oid)
{
    static const uint32_t types[] = {OID_RECORD,       OID_ACLITEM,   OID_REGCLASS,
                                     OID_REGTYPE,      OID_REGROLE,   OID_REGNAMESPACE,
                                     OID_REGCOLLATION, OID_REGCONFIG, OID_REGDICTIONARY};
    uint32_t              element = type_element_oid(oid);

    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        if (oid == types[i] || element == types[i])
            return true;
    return type_oid_is_user(oid);
}

static bool is_proxy(const struct function *fn)
{
    return fn->scalar == call_scalar || fn->scalar == call_cast || fn->set == call_set ||
           (fn->aggregate != NULL && fn->aggregate->update == call_update);
}

/* Some immutable functions print their arguments, or look them up. A volatile function may write,
 * so it must know that it runs in a historical query. */
static bool reads_catalog(const struct function *fn, struct expr *const *args, size_t count)
{
    bool reads = fn->volatility == VOLATILITY_STABLE;

    for (size_t i = 0; i < count; i++)
        reads |= has_names(args[i]->type);
    return ((reads && fn->volatility != VOLATILITY_VOLATILE) ||
            (fn->effects & EFFECT_CLOCK) != 0) &&
           !is_proxy(fn);
}

static struct proxy *add_proxy(struct proxies *l)
{
    struct proxy *p = ARENA_NEW(l->a, struct proxy);

    p->time = l->time;
    p->next = l->first;
    return l->first = p;
}

static void replace_function(struct proxies *l, const struct function **fn,
                             struct expr *const *args, size_t count)
{
    const struct function *real = *fn;
    struct proxy          *p = l->first;

    if (!reads_catalog(real, args, count))
        return;
    while (p != NULL && p->real != real)
        p = p->next;
    if (p == NULL) {
        p = add_proxy(l);
        p->real = real;
        p->fn = *real;
        p->fn.scalar = real->scalar != NULL ? call_scalar : NULL;
        p->fn.set = real->set != NULL ? call_set : NULL;
        p->fn.batch = NULL;
        if (real->aggregate != NULL) {
            p->aggregate = *real->aggregate;
            p->aggregate.update = call_update;
            p->fn.aggregate = &p->aggregate;
        }
    }
    *fn = &p->fn;
}

/* For ANY and ALL, which have only the operator. */
static void replace_operator(struct proxies *l, const struct operator_def **op)
{
    const struct function *fn = (*op)->fn;
    struct proxy          *p;

    if ((*op)->order != 0 || !reads_catalog(fn, NULL, 0))
        return;
    replace_function(l, &fn, NULL, 0);
    for (p = l->first; &p->fn != fn;)
        p = p->next;
    p->op = **op;
    p->op.fn = fn;
    *op = &p->op;
}

/* Of the aggregates, only those of JSON print their arguments. */
static bool makes_json(const struct function *fn)
{
    return fn->result_type == OID_JSON || fn->result_type == OID_JSONB;
}

static void replace_cast(struct proxies *l, struct expr *e)
{
    struct expr  *arg = e->cast.arg, *cast;
    struct proxy *p = l->first;

    if ((e->cast.method == CAST_RELABEL && e->cast.element_cast == NULL) ||
        (!has_names(arg->type) && !has_names(e->type)))
        return;
    cast = ARENA_NEW(l->a, struct expr);
    *cast = *e;
    cast->cast.arg = expr_new(l->a, EXPR_PARAM, arg->type, arg->typmod, -1);
    cast->cast.arg->param.number = 1;
    while (p != NULL && (p->cast == NULL || !expr_equal(p->cast, cast)))
        p = p->next;
    if (p == NULL) {
        p = add_proxy(l);
        p->cast = cast;
        p->fn = (struct function){.name = "cast",
                                  .kind = FUNCTION_SCALAR,
                                  .volatility = VOLATILITY_STABLE,
                                  .strict = cast->cast.method != CAST_CHECKED,
                                  .result_type = e->type,
                                  .arg_count = 1,
                                  .arg_types = &cast->cast.arg->type,
                                  .scalar = call_cast};
    }
    e->kind = EXPR_CALL;
    memset(&e->call, 0, sizeof e->call);
    e->call.fn = &p->fn;
    e->call.args = ARENA_NEW(l->a, struct expr *);
    e->call.args[e->call.arg_count++] = arg;
    e->call.is_cast = true;
    e->call.is_implicit = cast->cast.is_implicit;
}

static enum walk_step visit_expr(struct expr **place, UNUSED int depth, void *ctx)
{
    struct expr *e = *place;

    if (e->kind == EXPR_CAST)
        replace_cast(ctx, e);
    else if ((e->kind == EXPR_CALL || e->kind == EXPR_SET_CALL) &&
             (e->call.op == NULL || e->call.op->order == 0))
        replace_function(ctx, &e->call.fn, e->call.args, e->call.arg_count);
    else if (e->kind == EXPR_AGGREGATE && makes_json(e->aggregate.fn))
        replace_function(ctx, &e->aggregate.fn, e->aggregate.args, e->aggregate.arg_count);
    else if (e->kind == EXPR_WINDOW && makes_json(e->window.fn))
        replace_function(ctx, &e->window.fn, e->window.args, e->window.arg_count);
    else if (e->kind == EXPR_ARRAY_OP)
        replace_operator(ctx, &e->binary.op);
    for (size_t i = 0; e->kind == EXPR_SUBQUERY && i < e->subquery.left_count; i++)
        replace_operator(ctx, &e->subquery.ops[i]);
    return WALK_INTO;
}

/* `ctx` has the proxies of then, and those of today. */
static enum walk_step visit_condition(struct expr **e, UNUSED int depth, void *ctx)
{
    struct proxies *lists = ctx;
    bool            is_today = (*e)->location == CONDITION_TODAY;

    if ((*e)->kind != EXPR_AND || (!is_today && (*e)->location != CONDITION_THEN))
        return WALK_INTO;
    (void)walk_expr(e, 0, &(struct walker){.expr = visit_expr, .ctx = &lists[is_today]});
    return WALK_PAST;
}

void conditions_use_their_time(struct arena *a, struct query *q)
{
    struct proxies lists[] = {{.a = a, .time = CONDITION_THEN}, {.a = a, .time = CONDITION_TODAY}};

    (void)walk_query(q, 0, &(struct walker){.expr = visit_condition, .ctx = lists});
}

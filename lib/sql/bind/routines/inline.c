/* Inlines simple SQL functions, so that index matching and estimates see their expressions. In any
 * doubtful case the call stays, and gives the same values and errors. */
#include "sql/bind/expressions/collate.h"
#include "sql/bind/routines/routine_internal.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/search.h"
#include "sql/catalog/uses.h"

enum { BODY_SIZE_MAX = 4096, INLINED_NODES_MAX = 500 };

struct survey {
    size_t nodes;
    size_t uses[FUNCTION_ARGS_MAX];
    bool   may_hide_null; /* a null argument may give a result that is not null */
    bool   calls_sql;     /* a user-defined SQL function, which may be inlinable too */
};

static bool survey_node(struct expr **place, void *ctx)
{
    struct survey         *s = ctx;
    struct expr           *e = *place;
    const struct function *f = expr_function(e);

    e->location = -1;
    if (e->kind == EXPR_PARAM)
        s->uses[e->param.number - 1]++;
    s->calls_sql |= f != NULL && f->user != NULL && f->user->routine->language == OID_LANGUAGE_SQL;
    s->may_hide_null |= e->kind == EXPR_CALL ? !f->strict
                                             : e->kind != EXPR_PARAM && e->kind != EXPR_CONST &&
                                                   e->kind != EXPR_CAST && e->kind != EXPR_NOT;
    return ++s->nodes <= INLINED_NODES_MAX && expr_walk_children(e, survey_node, s);
}

static bool is_plain_value(const struct expr *e)
{
    while (e->kind == EXPR_CAST && e->cast.method == CAST_RELABEL)
        e = e->cast.arg;
    return e->kind == EXPR_CONST || e->kind == EXPR_PARAM || e->kind == EXPR_COLUMN;
}

/* An index expression keeps the call, so queries must keep it to match the index. */
static bool is_in_index(struct sql_context *c, struct arena *a, uint32_t oid)
{
    struct descriptors users = catalog_users_of(c->catalog, a, oid);

    for (size_t i = 0; i < users.table_count; i++) {
        struct uses uses = table_uses(c->catalog, a, users.tables[i]);

        for (size_t k = 0; k < uses.count; k++)
            if (uses.items[k].used == oid && uses.items[k].part == USE_INDEX)
                return true;
    }
    return false;
}

static bool is_candidate(const struct expr *e)
{
    const struct routine_desc *d = e->call.fn->user->routine;

    for (size_t i = 0; i < e->call.arg_count; i++)
        if (e->call.args[i]->collation != 0 && e->call.args[i]->collation != OID_COLLATION_DEFAULT)
            return false;
    return e->input_collation <= OID_COLLATION_DEFAULT && d->language == OID_LANGUAGE_SQL &&
           !d->is_security_definer && d->setting_count == 0 && !type_is_record(e->type) &&
           e->type != OID_VOID && strlen(d->body) <= BODY_SIZE_MAX &&
           (d->body_form == BODY_STRING || d->statement_count == 1);
}

/* *out stays NULL if the body is more than an expression. */
static status bind_body(struct sql_context *c, struct arena *a, const struct expr *call,
                        struct expr **out)
{
    const struct routine_desc *d = call->call.fn->user->routine;
    const char                *text = d->body_form == BODY_STRING ? d->body : d->statements[0].text;
    uint32_t                   actual[FUNCTION_ARGS_MAX], result;
    uint32_t                  *types = ARENA_ARRAY(a, uint32_t, d->arg_count + 1);
    struct routine_inputs      inputs = {call->call.fn->user->name, d, types, 0};
    struct bind_variables      variables = {.finder = &input_finder,
                                            .scope = &inputs,
                                            .conflict = VARIABLE_COLUMN_WINS,
                                            .stored =
                                           d->body_form == BODY_STRING ? NULL : d->statements};
    struct parse_result        parsed;
    const PgQuery__Node       *node;
    struct query              *q;

    for (size_t i = 0; i < call->call.arg_count; i++)
        actual[i] = call->call.args[i]->type;
    TRY_RETURN(resolve_routine_types(c, a, d, actual, types, &result));
    TRY_RETURN(parse_statements_as(c, routine_grammar(d), a, slice_cstr(text), &parsed));
    node = parsed.count == 1 ? parsed.statements[0].node : NULL;
    if (node == NULL || node->node_case != NODE(SELECT_STMT) ||
        node->select_stmt->n_from_clause > 0 || node->select_stmt->into_clause != NULL ||
        node->select_stmt->with_clause != NULL ||
        d->facts.has_query) /* binding it would lock tables */
        return STATUS_OK;
    TRY_RETURN(bind_atomic_statement(c, a, node, text, &variables, &q));
    if (!query_is_one_expression(q) || q->targets[0].expr->type != call->type)
        return STATUS_OK;
    TRY_RETURN(expr_check_execute(c, q->targets[0].expr));
    TRY_RETURN(collate_expression(c, a, q->targets[0].expr));
    *out = q->targets[0].expr;
    return STATUS_OK;
}

static int rank_of(enum volatility v)
{
    return v == VOLATILITY_IMMUTABLE ? 0 : v == VOLATILITY_STABLE ? 1 : 2;
}

/* A body that calls other SQL functions is not inlined, so neither recursion nor growth needs a
 * limit. */
static bool may_replace(const struct expr *call, struct expr *body)
{
    const struct function *f = call->call.fn;
    struct survey          s = {0};

    if (!survey_node(&body, &s) || s.calls_sql || (f->strict && s.may_hide_null) ||
        rank_of(expr_volatility(body)) > rank_of(f->volatility))
        return false;
    for (size_t i = 0; i < call->call.arg_count; i++) {
        struct expr *arg = call->call.args[i];

        if ((s.uses[i] == 0 && f->strict) || (s.uses[i] != 1 && !is_plain_value(arg)) ||
            expr_volatility(arg) == VOLATILITY_VOLATILE || expr_contains(arg, EXPR_CASE_OPERAND))
            return false;
    }
    return true;
}

struct substitution {
    struct arena      *a;
    const struct expr *call;
};

static bool substitute(struct expr **e, void *ctx)
{
    const struct substitution *s = ctx;

    if ((*e)->kind != EXPR_PARAM)
        return expr_walk_children(*e, substitute, ctx);
    *e = expr_copy(s->a, s->call->call.args[(*e)->param.number - 1]);
    return true;
}

bool inlining_may_ignore(status st)
{
    return !st_ok(st) && strchr("0234", status_sqlstate(st)[0]) != NULL &&
           strncmp(status_sqlstate(st), "40", 2) != 0 && strncmp(status_sqlstate(st), "08", 2) != 0;
}

/* PostgreSQL checks an index expression after inlining, so existing schemas have indexes on
 * functions that are not declared IMMUTABLE. Here the call stays, and gets the volatility of its
 * body. */
static status adopt_immutable(struct sql_context *c, struct arena *a, struct expr **e)
{
    struct expr     *body = NULL;
    struct function *f;

    if ((*e)->call.fn->volatility == VOLATILITY_IMMUTABLE)
        return STATUS_OK;
    TRY_RETURN(bind_body(c, a, *e, &body));
    if (body == NULL || !may_replace(*e, body) || expr_volatility(body) != VOLATILITY_IMMUTABLE)
        return STATUS_OK;
    f = ARENA_NEW(a, struct function);
    *f = *(*e)->call.fn;
    f->volatility = VOLATILITY_IMMUTABLE;
    *e = expr_copy(a, *e);
    (*e)->call.fn = f;
    return STATUS_OK;
}

struct judging {
    struct sql_context *c;
    struct arena       *a;
    status              st;
};

static bool judge_calls(struct expr **e, void *ctx)
{
    struct judging *w = ctx;

    if (!expr_walk_children(*e, judge_calls, w))
        return false;
    if ((*e)->kind == EXPR_CALL && (*e)->call.fn->user != NULL && is_candidate(*e))
        w->st = adopt_immutable(w->c, w->a, e);
    return st_ok(w->st);
}

status inline_is_immutable(struct sql_context *c, struct arena *a, const struct expr *e, bool *out)
{
    struct judging w = {c, a, STATUS_OK};
    struct expr   *copy = expr_copy(a, e);

    (void)judge_calls(&copy, &w);
    *out = expr_volatility(copy) == VOLATILITY_IMMUTABLE;
    if (!inlining_may_ignore(w.st))
        return w.st;
    st_clear(w.st);
    return STATUS_OK;
}

status inline_call(struct sql_context *c, struct arena *a, struct expr **e)
{
    const struct expr *call = *e;
    struct expr       *body = NULL;

    if (!is_candidate(call) || catalog_view_is_historical(c->catalog))
        return STATUS_OK;
    if (call->context != NULL || is_in_index(c, a, call->call.fn->oid))
        return adopt_immutable(c, a, e);
    TRY_RETURN(bind_body(c, a, call, &body));
    if (body == NULL || !may_replace(call, body))
        return STATUS_OK;
    (void)substitute(&body, &(struct substitution){a, call});
    body->guard = call->guard;
    *e = body;
    return STATUS_OK;
}

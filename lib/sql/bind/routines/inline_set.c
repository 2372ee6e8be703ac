/* Inlines set-returning SQL functions in FROM, so that conditions, joins and LIMIT can be pushed
 * into their queries. This happens after binding and before authorization, so the body's tables are
 * locked, checked and filtered by policies like the statement's own. In any doubtful case the call
 * stays, and gives the same rows and errors. */
#include "sql/access/access.h"
#include "sql/bind/routines/routine_internal.h"
#include "sql/bind/walk.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/parse/own_syntax.h"

enum { CALLS_MAX = 16 }; /* per statement; this also stops recursion */

struct inlining {
    struct sql_context  *c;
    struct arena        *a;
    size_t               calls;
    const struct query **views; /* they read their tables with other privileges than a function */
    size_t               view_count, view_capacity;
    status               st;
};

/* An expression such as COALESCE may not show the collation that its operands give it. */
static bool has_default_collation(struct expr **e, void *unused)
{
    return (*e)->collation == 0 || ((*e)->collation == OID_COLLATION_DEFAULT &&
                                    expr_walk_children(*e, has_default_collation, unused));
}

static bool is_plain_argument(struct expr *e)
{
    return has_default_collation(&e, NULL) && expr_volatility(e) != VOLATILITY_VOLATILE &&
           !expr_contains(e, EXPR_SUBQUERY) && !expr_contains(e, EXPR_AGGREGATE) &&
           !expr_contains(e, EXPR_CASE_OPERAND);
}

static bool is_candidate(const struct sql_context *c, const struct table_ref *t)
{
    const struct expr         *call = t->function;
    const struct routine_desc *d;

    if (t->kind != TABLE_REF_FUNCTION || t->with_ordinality || call->kind != EXPR_SET_CALL ||
        call->call.fn->user == NULL || type_base_oid(call->type) != call->type)
        return false;
    for (size_t i = 0; i < call->call.arg_count; i++)
        if (!is_plain_argument(call->call.args[i]))
            return false;
    d = call->call.fn->user->routine;
    return d->language == OID_LANGUAGE_SQL && d->volatility != VOLATILITY_VOLATILE &&
           !d->is_strict && !d->is_security_definer && d->setting_count == 0 &&
           (d->body_form == BODY_STRING || d->statement_count == 1) &&
           access_has(c->catalog, c->user_oid, ACL_ON_FUNCTION, call->call.fn->oid, ACL_EXECUTE);
}

/* *out stays NULL if the body is not one SELECT. */
static status bind_body(const struct inlining *w, const struct expr *call, struct query **out)
{
    const struct routine_desc *d = call->call.fn->user->routine;
    const char                *text = d->body_form == BODY_STRING ? d->body : d->statements[0].text;
    uint32_t                   actual[FUNCTION_ARGS_MAX], result;
    uint32_t                  *types = ARENA_ARRAY(w->a, uint32_t, d->arg_count + 1);
    struct routine_inputs      inputs = {call->call.fn->user->name, d, types, 0};
    struct bind_variables      variables = {.finder = &input_finder,
                                            .scope = &inputs,
                                            .conflict = VARIABLE_COLUMN_WINS,
                                            .keeps_numbers = true,
                                            .stored =
                                           d->body_form == BODY_STRING ? NULL : d->statements};
    struct parse_result        parsed;
    const PgQuery__Node       *node;

    for (size_t i = 0; i < call->call.arg_count; i++)
        actual[i] = call->call.args[i]->type;
    TRY_RETURN(resolve_routine_types(w->c, w->a, d, actual, types, &result));
    TRY_RETURN(parse_statements_as(w->c, routine_grammar(d), w->a, slice_cstr(text), &parsed));
    node = parsed.count == 1 ? parsed.statements[0].node : NULL;
    if (node == NULL || node->node_case != NODE(SELECT_STMT) || own_syntax_of(node) != NULL ||
        node->select_stmt->into_clause != NULL)
        return STATUS_OK;
    return bind_statement(w->c, w->a, node, text, &(struct bind_params){.variables = &variables},
                          out);
}

static enum walk_step stop_at_effect(struct query *q, int depth, void *unused)
{
    (void)depth, (void)unused;
    return query_writes(q) || q->lock_count > 0 ? WALK_STOP : WALK_INTO;
}

static bool gives_columns(const struct query *q, const struct table_ref *t)
{
    for (size_t i = 0; i < q->target_count; i++) {
        const struct expr *e = q->targets[i].expr;

        if (q->targets[i].hidden != (i >= t->column_count))
            return false;
        if (i < t->column_count &&
            (e->type != t->column_types[i] || e->collation != t->column_collations[i] ||
             (t->column_typmods[i] >= 0 && e->typmod != t->column_typmods[i])))
            return false;
    }
    return q->target_count >= t->column_count;
}

struct substitution {
    struct arena      *a;
    const struct expr *call;
};

static enum walk_step substitute(struct expr **place, int depth, void *ctx)
{
    const struct substitution *s = ctx;

    (*place)->location = -1; /* it would refer to the statement's text */
    if ((*place)->kind != EXPR_PARAM)
        return WALK_INTO;
    *place = expr_copy(s->a, s->call->call.args[(*place)->param.number - 1]);
    expr_shift(*place, 0, depth + 1);
    return WALK_PAST;
}

static status inline_set(struct inlining *w, struct table_ref *t)
{
    struct query *q = NULL;
    status        st = bind_body(w, t->function, &q);

    if (inlining_may_ignore(st)) {
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    if (q == NULL || !walk_query(q, 0, &(struct walker){.query = stop_at_effect}) ||
        !gives_columns(q, t))
        return STATUS_OK;
    (void)walk_query(q, 0,
                     &(struct walker){substitute, NULL, &(struct substitution){w->a, t->function}});
    t->kind = TABLE_REF_SUBQUERY;
    t->query = q;
    t->function = NULL;
    t->function_items = NULL;
    return STATUS_OK;
}

static enum walk_step visit_query(struct query *q, int depth, void *inlining)
{
    struct inlining *w = inlining;

    (void)depth;
    for (size_t i = 0; i < w->view_count; i++)
        if (w->views[i] == q)
            return WALK_PAST;
    if (query_writes(q)) /* it may contain parts of a view */
        return WALK_PAST;
    for (size_t i = 0; i < q->table_count && st_ok(w->st); i++) {
        struct table_ref *t = q->tables[i];

        if (t->table != NULL && t->query != NULL) {
            ARENA_GROW(w->a, w->views, w->view_count, w->view_capacity);
            w->views[w->view_count++] = t->query;
        } else if (is_candidate(w->c, t) && w->calls++ < CALLS_MAX) {
            w->st = inline_set(w, t);
        }
    }
    return st_ok(w->st) ? WALK_INTO : WALK_STOP;
}

/* The body must not see the transition tables of a trigger. */
status inline_sets(struct sql_context *c, struct arena *a, struct query *q)
{
    struct inlining w = {.c = c, .a = a};

    if (c->settings.no_rewrites || c->trigger != NULL || catalog_view_is_historical(c->catalog))
        return STATUS_OK;
    (void)walk_query(q, 0, &(struct walker){.query = visit_query, .ctx = &w});
    return w.st;
}

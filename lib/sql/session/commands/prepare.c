/* PREPARE, EXECUTE and DEALLOCATE. statements.c keeps the statements. */
#include "base/assert.h"
#include "sql/bind/bind.h"
#include "sql/bind/expressions/collate.h"
#include "sql/eval/eval.h"
#include "sql/parse/own_syntax.h"
#include "sql/session/commands/utility.h"

/* The inner statement is parsed again from its own text, so that it owns its tree. */
status utility_prepare(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__PrepareStmt *stmt = u->node->prepare_stmt;
    struct prepared            *p = prepared_new(&s->context, stmt->name);
    status                      st = STATUS_OK;

    p->from_sql = true;
    p->message = arena_copy(p->arena, s->message);
    p->literals.arena = p->arena;
    p->param_count = stmt->n_argtypes;
    p->param_types = ARENA_ARRAY(p->arena, uint32_t, p->param_count + 1);
    for (size_t i = 0; i < stmt->n_argtypes && st_ok(st); i++) {
        int32_t typmod;

        st = bind_type_name(&s->context, stmt->argtypes[i], u->text.data, &p->param_types[i],
                            &typmod);
    }
    if (st_ok(st))
        st = prepared_parse(&s->context, p, u->text);
    if (!st_ok(st))
        goto fail;
    ASSERT(p->node->node_case == PG_QUERY__NODE__NODE_PREPARE_STMT);
    p->node = p->node->prepare_stmt->query;
    if (!statement_is_plannable(p->node)) {
        st = status_new(ST_FEATURE_NOT_SUPPORTED,
                        "PREPARE supports only SELECT, VALUES, INSERT, UPDATE, DELETE and MERGE");
        goto fail;
    }
    TRY(st, prepared_analyse(s, p), fail);
    TRY(st, prepared_add(s, p), fail);
    return STATUS_OK;

fail:
    prepared_unref(p);
    return st;
}

static status check_param_count(const PgQuery__ExecuteStmt *stmt, const struct prepared *p)
{
    if (stmt->n_params == p->param_count)
        return STATUS_OK;
    return status_detail(status_new(ST_SYNTAX_ERROR,
                                    "wrong number of parameters for prepared statement \"%s\"",
                                    p->name),
                         "Expected %zu parameters but got %zu.", p->param_count, stmt->n_params);
}

static status eval_param(struct sql_session *s, const PgQuery__ExecuteStmt *stmt, slice text,
                         struct runner *r, size_t i)
{
    struct expr *e;

    TRY_RETURN(bind_expression_node(&s->context, r->arena, stmt->params[i], text.data, NULL,
                                    r->statement->param_types[i], -1, "EXECUTE parameters", &e));
    TRY_RETURN(collate_expression(&s->context, r->arena, e));
    return eval_constant(&s->context, r->arena, e, &r->params[i], &r->param_nulls[i]);
}

static status enter_time(struct sql_session *s, const PgQuery__ExecuteStmt *stmt, slice text,
                         struct prepared *p)
{
    const struct own_syntax *own = own_syntax_of(p->node);
    struct runner            r;
    status                   st = STATUS_OK;

    if (LIKELY(!historical_has_params(p->node)))
        return historical_enter(s, p->node, p->text, NULL);
    TRY_RETURN(check_param_count(stmt, p));
    runner_init(&r, &s->context, p, &s->account);
    runner_alloc_params(&r, p->param_count);
    for (size_t i = 0; i < own->time_param_count && st_ok(st); i++)
        st = eval_param(s, stmt, text, &r, own->time_params[i] - 1);
    if (st_ok(st))
        st = historical_enter(s, p->node, p->text, &r);
    runner_deinit(&r);
    /* A simple query describes its rows each time. */
    p->is_undescribed = p->given_types != NULL && s->utility == NULL;
    return st_ok(st) ? historical_fix_columns(s, p) : st;
}

status execute_find(struct sql_session *s, const PgQuery__ExecuteStmt *stmt, slice text,
                    struct prepared **out)
{
    struct prepared *p;

    TRY_RETURN(prepared_find(s, stmt->name, &p));
    if (p == NULL)
        return statement_missing(s, stmt->name);
    if (p->node == NULL ||
        !statement_is_plannable(p->node)) /* a Parse message can prepare other kinds */
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "EXECUTE supports only SELECT, VALUES, INSERT, UPDATE, DELETE and MERGE");
    *out = p;
    TRY_RETURN(statement_admit(s, p->text));
    return enter_time(s, stmt, text, p);
}

status execute_params(struct sql_session *s, const PgQuery__ExecuteStmt *stmt, slice text,
                      struct runner *r)
{
    const struct prepared *p = r->statement;

    if (p->param_count == 0) /* PostgreSQL then ignores the arguments */
        return STATUS_OK;
    TRY_RETURN(check_param_count(stmt, p));
    runner_alloc_params(r, p->param_count);
    for (size_t i = 0; i < p->param_count; i++)
        TRY_RETURN(eval_param(s, stmt, text, r, i));
    return STATUS_OK;
}

static status run_executed(struct sql_session *s, struct portal *x, uint32_t rows_max,
                           bool *suspended)
{
    (void)s;
    x->run.may_cache = true;
    TRY_RETURN(runner_open(&x->run));
    return portal_send_rows(x, rows_max, suspended);
}

status utility_execute(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__ExecuteStmt *stmt = u->node->execute_stmt;
    struct prepared            *p;
    struct portal              *x;
    const struct result_column *columns;
    size_t                      count;
    bool                        suspended;
    status                      st;

    TRY_RETURN(execute_find(s, stmt, u->text, &p));
    x = portal_new(s, "", p);
    x->silent = s->utility != NULL && !s->utility->has_rows; /* it did not exist at Bind */
    TRY(st, prepared_revalidate(&s->context, p), out);
    if (UNLIKELY(s->audit.classes != 0))
        audited_note_prepared(s, p);
    TRY(st, execute_params(s, stmt, u->text, &x->run), out);
    columns = prepared_columns(p, &count);
    x->formats = utility_formats(s, count);
    if (u->describe && p->has_rows)
        TRY(st, s->sink->describe(s->sink, columns, count, NULL), out);
    TRY(st, statement_retry_run(s, x, run_executed, 0, &suspended), out);
    u->tag = command_tag(s->scratch, p->node, execution_row_count(x->run.execution));

out:
    portal_free(s, x);
    return st;
}

status columns_of_execute(struct sql_session *s, struct arena *a, const PgQuery__Node *node,
                          struct utility_rows *out)
{
    const struct result_column *columns;
    struct prepared            *p;

    TRY_RETURN(prepared_find(s, node->execute_stmt->name, &p));
    if (p == NULL)
        return STATUS_OK; /* it may exist by execution time */
    if (p->has_rows && prepared_lacks_plan(p))
        TRY_RETURN(prepared_describe(s, p));
    out->has_rows = p->has_rows;
    columns = prepared_columns(p, &out->count);
    out->columns = result_columns_copy(a, columns, out->count);
    return STATUS_OK;
}

status utility_deallocate(struct sql_session *s, struct utility_call *u)
{
    const char *name = u->node->deallocate_stmt->name;

    if (hmap_get(&s->statements, slice_cstr(name)) == NULL)
        return statement_missing(s, name);
    session_close_statement(s, name);
    return STATUS_OK;
}

status utility_deallocate_all(struct sql_session *s, struct utility_call *u)
{
    (void)u;
    session_close_named_statements(s);
    return STATUS_OK;
}

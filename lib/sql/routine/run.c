/* Runs one statement of a routine to completion, and gives routines access to the session's
 * cursors. */
#include "sql/catalog/history/historical_view.h"
#include "sql/exec/running.h"
#include "sql/routine/internal.h"
#include "txn/speculate.h"

/* ---- rows ---- */

struct taking {
    struct nested_run *run;
    uint64_t           taken;
};

static void keep_first(struct nested_run *run, const struct batch *b)
{
    size_t at = batch_live_row(b, 0);

    run->first = ARENA_ARRAY(run->arena, struct value, run->column_count + 1);
    for (size_t i = 0; i < run->column_count; i++) {
        struct value *v = &run->first[i];

        *v = (struct value){.null = b->columns[i].nulls[at],
                            .type = run->columns[i].type,
                            .typmod = run->columns[i].typmod};
        if (!v->null)
            v->datum = datum_copy(run->arena, type_by_oid(v->type), b->columns[i].values[at]);
    }
}

static status take_rows(void *arg, const struct batch *b)
{
    struct taking     *t = arg;
    struct nested_run *run = t->run;

    if (batch_live_count(b) == 0 || (run->rows_max != 0 && t->taken >= run->rows_max))
        return STATUS_OK;
    if (t->taken == 0 && run->arena != NULL)
        keep_first(run, b);
    t->taken += batch_live_count(b);
    return run->sink != NULL ? run->sink(run->sink_arg, b) : STATUS_OK;
}

static void reset_results(struct nested_run *run)
{
    *run = (struct nested_run){.sink = run->sink,
                               .sink_arg = run->sink_arg,
                               .rows_max = run->rows_max,
                               .arena = run->arena};
}

/* ---- queries and writes ---- */

/* Unlike runner_drain(), this needs no statement view to stop early, because the statement is never
 * resumed. */
static status drain(struct runner *r, struct nested_run *run)
{
    struct taking t = {.run = run};
    uint64_t      limit = r->planned->query->kind == QUERY_SELECT ? run->rows_max : 0;

    while (limit == 0 || t.taken < limit) {
        const struct batch *b;
        status              st = execution_next(r->execution, limit - MIN(limit, t.taken), &b);

        if (st == STATUS_NO_DATA)
            break;
        TRY_RETURN(st);
        TRY_RETURN(take_rows(&t, b));
    }
    run->row_count = execution_row_count(r->execution);
    return STATUS_OK;
}

static status run_planned(struct frame *f, struct nested *n, struct nested_run *run)
{
    struct runner r;
    status        st = nested_open(f, n, false, &r);

    if (st_ok(st)) {
        run->has_rows = n->prepared->has_rows;
        run->columns = planned_columns(r.planned, &run->column_count);
        if (run->arena != NULL)
            run->columns = result_columns_copy(run->arena, run->columns, run->column_count);
        st = drain(&r, run);
    }
    runner_deinit(&r);
    return st;
}

/* ---- what a frame may run ---- */

/* The expressions and queries of the statement record their own effects. */
static effect_set effects_of_utility(const PgQuery__Node *node)
{
    if (statement_is(node, STATEMENT_CALL) || statement_is(node, STATEMENT_DO))
        return 0;
    if (statement_is(node, STATEMENT_SET) || statement_is(node, STATEMENT_RESET))
        return EFFECT_SETS_SETTING;
    return statement_is(node, STATEMENT_SHOW) ? EFFECT_ANY_SETTING : EFFECT_WRITES;
}

static bool is_harmless(const struct statement_kind *k)
{
    switch (k->id) {
    case STATEMENT_SET:
    case STATEMENT_RESET:
    case STATEMENT_SHOW:
    case STATEMENT_CALL:
    case STATEMENT_DO:
    case STATEMENT_FETCH:
    case STATEMENT_MOVE:
    case STATEMENT_CLOSE:
        return true;
    default:
        return false;
    }
}

status frame_admit(const struct frame *f, const PgQuery__Node *node)
{
    const struct statement_kind *k = statement_kind(node);
    const char                  *name = k->tag != NULL ? k->tag : "this statement";

    if (node->node_case == PG_QUERY__NODE__NODE_TRANSACTION_STMT)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "%s is not allowed in a function", name);
    if (node->node_case == PG_QUERY__NODE__NODE_COPY_STMT)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "cannot COPY to/from client in a function");
    if (f->private->is_read_only)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "%s is not allowed in a non-volatile function",
                          name);
    if (f->private->is_restricted && !is_harmless(k) && k->id != STATEMENT_NOTIFY &&
        k->id != STATEMENT_LOCK)
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "cannot execute %s within security-restricted operation", name);
    if (catalog_view_is_historical(f->c->catalog) && !is_harmless(k))
        return status_new(ST_READ_ONLY_TRANSACTION, "cannot execute %s in a historical read", name);
    return STATUS_OK;
}

/* ---- tables in use by enclosing statements ---- */

struct table_in_use {
    const struct relation_access *relation;
    uint64_t                      storage_id;
    size_t                        column_count, index_count, constraint_count;
    uint64_t                      types; /* a digest of the columns */
};

struct tables_in_use {
    size_t               count, capacity;
    struct table_in_use *items;
};

static struct table_in_use outline(struct sql_context *c, const struct relation_access *r)
{
    const struct table_desc *t = catalog_peek_table(c->catalog, r->oid);
    struct table_in_use      u = {.relation = r};

    if (t == NULL)
        return u;
    u = (struct table_in_use){
        r, t->storage_id, t->column_count, t->index_count, t->constraint_count, 1};
    for (size_t i = 0; i < t->column_count; i++)
        u.types = hash_u64(u.types + (t->columns[i].dropped ? 0 : t->columns[i].type) * 2ULL +
                           t->columns[i].not_null);
    for (size_t i = 0; i < t->index_count; i++)
        u.types = hash_u64(u.types + t->indexes[i].key_id);
    return u;
}

static void note_tables(struct sql_context *c, struct arena *a, const struct query_access *access,
                        struct tables_in_use *list)
{
    for (size_t i = 0; access != NULL && i < access->count; i++) {
        if (access->relations[i].kind != RELATION_TABLE)
            continue;
        ARENA_GROW(a, list->items, list->count, list->capacity);
        list->items[list->count++] = outline(c, &access->relations[i]);
    }
}

static struct tables_in_use tables_around(struct frame *f, struct arena *a)
{
    struct tables_in_use       list = {0};
    const struct query_access *access;

    for (const struct execution *x = f->c->executions; x != NULL; x = execution_outer(x))
        note_tables(f->c, a, execution_access(x), &list);
    for (const struct paused_set *p = f->c->routine_state->paused_sets; p != NULL; p = p->next)
        note_tables(f->c, a, p->runner.planned->query->access, &list);
    for (const struct frame *each = f; each != NULL; each = each->outer)
        for (const struct nested_loop *at = NULL; loops_next_access(each, &at, &access);)
            note_tables(f->c, a, access, &list);
    return list;
}

/* Checked after the statement, to catch any way of changing them, including CASCADE. The error
 * rolls its work back. */
static status check_unchanged(struct sql_context *c, const struct tables_in_use *list)
{
    for (const struct table_in_use *u = list->items; u < list->items + list->count; u++) {
        struct table_in_use now = outline(c, u->relation);

        if (now.storage_id != u->storage_id || now.types != u->types ||
            now.constraint_count != u->constraint_count)
            return status_new(ST_OBJECT_IN_USE,
                              "cannot change \"%s\" because it is being used by active queries in "
                              "this session",
                              u->relation->name);
    }
    return STATUS_OK;
}

/* ---- other statements ---- */

static status need_host(const struct frame *f)
{
    if (f->private->recording != NULL)
        return recording_give_up(f->private->recording);
    return f->c->host != NULL
               ? STATUS_OK
               : status_new(ST_FEATURE_NOT_SUPPORTED,
                            "a function that a job calls can run only queries and writes");
}

/* True for statements whose query is bound at execution. A prepared statement or a view would keep
 * the variables' values. */
static bool takes_variables(const PgQuery__Node *node)
{
    const struct statement_kind *k = statement_kind(node);
    const PgQuery__Node         *query = k->query != NULL ? k->query(node) : NULL;

    if (k->id == STATEMENT_SELECT_INTO)
        return true;
    return query != NULL && k->id != STATEMENT_CREATE_MATERIALIZED_VIEW &&
           (statement_is_plannable(query) || statement_is(query, STATEMENT_SELECT_INTO)) &&
           !(k->id == STATEMENT_EXPLAIN &&
             statement_is(node->explain_stmt->query, STATEMENT_CREATE_MATERIALIZED_VIEW));
}

static status run_by_host(struct frame *f, struct nested *n, struct arena *a,
                          struct nested_run *run)
{
    struct sql_context   *c = f->c;
    struct bind_variables constants = nested_constants(f, n);
    struct tables_in_use  tables = tables_around(f, a);
    status                st;

    if (c->routine_state->job_notify != NULL && f->private->recording == NULL &&
        statement_is(nested_node(n), STATEMENT_NOTIFY))
        return c->routine_state->job_notify(c,
                                            slice_cstr(nested_node(n)->notify_stmt->conditionname),
                                            slice_cstr(nested_node(n)->notify_stmt->payload));
    TRY_RETURN(need_host(f));
    if (!statement_is(nested_node(n), STATEMENT_NOTIFY))
        TRY_RETURN(txn_refuse_attempt(c->txn));
    c->variables = takes_variables(nested_node(n)) ? &constants : NULL;
    sql_record_effects(c, effects_of_utility(nested_node(n)));
    st = c->host->run(c, nested_node(n), n->prepared->text, run->arena != NULL ? run->arena : a,
                      run, take_rows, &(struct taking){.run = run});
    c->variables = NULL;
    return st_ok(st) && statement_kind(nested_node(n))->category == CATEGORY_DDL
               ? check_unchanged(c, &tables)
               : st;
}

static status bind_call(struct frame *f, struct nested *n, struct arena *a, bool keeps_variables,
                        struct bind_variables *variables, struct expr **out)
{
    *variables = nested_constants(f, n);
    if (keeps_variables)
        variables->read = NULL;
    frame_follow_settings(f);
    return bind_procedure_call(f->c, a, nested_node(n)->call_stmt, n->prepared->text.data,
                               &(struct bind_params){.variables = variables}, out);
}

static status run_call(struct frame *f, struct nested *n, struct arena *a, struct nested_run *run)
{
    struct bind_variables constants;
    struct call_result    result;
    struct expr          *call;

    TRY_RETURN(bind_call(f, n, a, false, &constants, &call));
    TRY_RETURN(procedure_run(f->c, a, call, &(struct plan_values){0},
                             f->private->may_commit && !n->is_dynamic, &result));
    if (result.count == 0)
        return STATUS_OK;
    run->has_rows = true;
    run->column_count = result.count;
    run->columns =
        result_columns_copy(run->arena != NULL ? run->arena : a, result.columns, result.count);
    run->row_count = 1;
    return take_rows(&(struct taking){.run = run}, &result.row);
}

static status run_utility(struct frame *f, struct nested *n, struct nested_run *run)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(f->arena), f->c->account);
    const PgQuery__Node        *node = nested_node(n);

    TRY_RETURN(frame_admit(f, node));
    if (!is_harmless(statement_kind(node)))
        TRY_RETURN(frame_check_time(f));
    TRY_RETURN(frame_step(f));
    if (statement_is(node, STATEMENT_CALL))
        return run_call(f, n, a, run);
    if (statement_is(node, STATEMENT_DO))
        return block_run(f->c, node->do_stmt, f->private->may_commit && !n->is_dynamic);
    return run_by_host(f, n, a, run);
}

static status run_one(struct frame *f, struct nested *n, struct nested_run *run)
{
    const struct nested *around = f->private->running;
    status               st;

    reset_results(run);
    if (nested_node(n) == NULL)
        return STATUS_OK;
    f->private->running = n;
    st = UNLIKELY(f->private->recording != NULL)  ? recording_add(f, n, run)
         : statement_is_plannable(nested_node(n)) ? run_planned(f, n, run)
                                                  : run_utility(f, n, run);
    f->private->running = around;
    return nested_blame(n, st);
}

static status run_earlier(struct frame *f, struct nested *last)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(f->arena), f->c->account);
    struct nested             **all = NULL;
    size_t                      count = 0, capacity = 0;

    for (struct nested *n = last->before; n != NULL; n = n->before) {
        ARENA_GROW(a, all, count, capacity);
        all[count++] = n;
    }
    while (count > 0)
        TRY_RETURN(run_one(f, all[--count], &(struct nested_run){0}));
    return STATUS_OK;
}

status nested_run(struct frame *f, struct nested *n, struct nested_run *run)
{
    if (n->before != NULL)
        TRY_RETURN(run_earlier(f, n));
    return run_one(f, n, run);
}

status nested_call_targets(struct frame *f, struct nested *n, struct arena *a, int **slots,
                           const char ***names, size_t *count)
{
    const struct routine_desc *d;
    struct bind_variables      variables;
    struct expr               *call;

    TRY_RETURN(nested_blame(n, bind_call(f, n, a, true, &variables, &call)));
    d = call->call.fn->user->routine;
    *slots = ARENA_ARRAY(a, int, d->arg_count + 1);
    *names = ARENA_ARRAY(a, const char *, d->arg_count + 1);
    *count = 0;
    for (size_t i = 0; i < d->arg_count; i++) {
        const struct expr *arg = call->call.args[i];

        if (!arg_is_output(&d->args[i]))
            continue;
        (*names)[*count] = d->args[i].name;
        (*slots)[(*count)++] =
            arg->kind == EXPR_PARAM ? variables.used[arg->param.number - 1].slot : -1;
    }
    return STATUS_OK;
}

/* ---- cursors ---- */

static status open_cursor(struct frame *f, struct nested *n, unsigned options, const char *name)
{
    struct sql_context   *c = f->c;
    struct bind_variables constants = nested_constants(f, n);
    status                st;

    if (n->before != NULL)
        return status_new(ST_INVALID_CURSOR_DEFINITION, "cannot open multi-query plan as cursor");
    if (!statement_is(nested_node(n), STATEMENT_SELECT) &&
        !statement_is(nested_node(n), STATEMENT_EXECUTE))
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "a cursor for anything but a query is not supported");
    TRY_RETURN(frame_check_time(f));
    TRY_RETURN(frame_step(f));
    c->variables = &constants;
    st = c->host->open_cursor(c, name, nested_node(n), n->prepared->text, options);
    c->variables = NULL;
    return nested_blame(n, st);
}

status nested_cursor_open(struct frame *f, struct nested *n, unsigned options, struct arena *a,
                          const char **name)
{
    struct sql_context *c = f->c;

    TRY_RETURN(need_host(f));
    TRY_RETURN(txn_refuse_attempt(c->txn));
    if (*name != NULL && c->host->has_cursor(c, *name))
        return status_new(ST_DUPLICATE_CURSOR, "cursor \"%s\" already in use", *name);
    while (*name == NULL || c->host->has_cursor(c, *name))
        *name = arena_printf(a, "<unnamed portal %llu>",
                             (unsigned long long)++c->routine_state->unnamed_cursors);
    return open_cursor(f, n, options, *name);
}

static status run_on_cursor(struct frame *f, const char *name, const PgQuery__Node *node,
                            struct nested_run *run)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(f->arena), f->c->account);

    reset_results(run);
    TRY_RETURN(need_host(f));
    TRY_RETURN(txn_refuse_attempt(f->c->txn));
    if (name[0] == '\0' || !f->c->host->has_cursor(f->c, name))
        return status_new(ST_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist", name);
    TRY_RETURN(frame_step(f));
    sql_record_effects(f->c, EFFECT_SESSION); /* the cursor may be older than the routine */
    return f->c->host->run(f->c, node, SLICE_LIT(""), run->arena != NULL ? run->arena : a, run,
                           take_rows, &(struct taking){.run = run});
}

status nested_cursor_fetch(struct frame *f, const char *name, PgQuery__FetchDirection direction,
                           int64_t count, bool is_move, struct nested_run *run)
{
    PgQuery__FetchStmt stmt = PG_QUERY__FETCH_STMT__INIT;
    PgQuery__Node      node = PG_QUERY__NODE__INIT;

    stmt.portalname = (char *)(uintptr_t)name;
    stmt.direction = direction;
    stmt.how_many = count;
    stmt.ismove = is_move;
    node.node_case = PG_QUERY__NODE__NODE_FETCH_STMT;
    node.fetch_stmt = &stmt;
    return run_on_cursor(f, name, &node, run);
}

status nested_cursor_close(struct frame *f, const char *name)
{
    PgQuery__ClosePortalStmt stmt = PG_QUERY__CLOSE_PORTAL_STMT__INIT;
    PgQuery__Node            node = PG_QUERY__NODE__INIT;

    for (const struct frame *each = f; each != NULL; each = each->outer)
        for (const struct pinned_cursor *p = each->private->pinned; p != NULL; p = p->outer)
            if (strcmp(p->name, name) == 0)
                return status_new(ST_INVALID_CURSOR_STATE, "cannot drop pinned portal \"%s\"",
                                  name);
    stmt.portalname = (char *)(uintptr_t)name;
    node.node_case = PG_QUERY__NODE__NODE_CLOSE_PORTAL_STMT;
    node.close_portal_stmt = &stmt;
    return run_on_cursor(f, name, &node, &(struct nested_run){0});
}

void nested_cursor_pin(struct frame *f, struct pinned_cursor *p)
{
    p->outer = f->private->pinned;
    f->private->pinned = p;
}

void nested_cursor_unpin(struct frame *f)
{
    const struct pinned_cursor *p = f->private->pinned;

    f->private->pinned = p->outer;
    f->c->host->drop_cursor(f->c, p->name);
}

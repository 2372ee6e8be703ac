/* Statements that are not planned: transactions, settings, PREPARE and cursors, EXPLAIN,
 * maintenance; DDL is handed on to lib/sql/ddl. */
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "env/env.h"
#include "sql/bind/bind.h"
#include "sql/catalog/change.h"
#include "sql/sequence/sequence.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/temporary.h"
#include "sql/eval/eval.h"
#include "sql/session/session_internal.h"
#include "sql/session/set_constraints.h"
#include "sql/types/type.h"

/* ---- rows made here ---- */

const struct result_column *session_text_columns(struct arena *a, const char *const *names,
                                                 size_t count)
{
    struct result_column *columns = ARENA_ARRAY(a, struct result_column, count);

    for (size_t i = 0; i < count; i++)
        columns[i] = (struct result_column){.name = names[i], .type = OID_TEXT, .typmod = -1};
    return columns;
}

status send_text_rows(struct sql_session *s, const char *const *names, size_t columns,
                      const char *const *cells, size_t rows, bool describe)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, &s->account);
    struct batch                b = {.rows = rows, .column_count = columns};

    if (describe)
        TRY_RETURN(
            s->sink->describe(s->sink, session_text_columns(a, names, columns), columns, NULL));
    b.columns = ARENA_ARRAY(a, struct column, columns);
    for (size_t i = 0; i < columns; i++) {
        column_init(&b.columns[i], a, OID_TEXT, rows);
        for (size_t r = 0; r < rows; r++)
            b.columns[i].values[r].s = slice_cstr(cells[r * columns + i]);
    }
    return session_send_rows(s, &b, utility_formats(s, columns));
}

/* ---- settings ---- */

static const char *constant_text(struct arena *a, const PgQuery__Node *arg)
{
    const PgQuery__AConst *k;

    if (arg->node_case == PG_QUERY__NODE__NODE_TYPE_CAST) /* SET TIME ZONE INTERVAL '...' */
        return arena_printf(a, "INTERVAL '%s'", constant_text(a, arg->type_cast->arg));
    if (arg->node_case != PG_QUERY__NODE__NODE_A_CONST)
        return "";
    k = arg->a_const;
    switch (k->val_case) {
    case PG_QUERY__A__CONST__VAL_IVAL:
        return arena_printf(a, "%d", k->ival->ival);
    case PG_QUERY__A__CONST__VAL_FVAL:
        return k->fval->fval;
    case PG_QUERY__A__CONST__VAL_BOOLVAL:
        return k->boolval->boolval ? "true" : "false";
    case PG_QUERY__A__CONST__VAL_SVAL:
        return k->sval->sval;
    default:
        return "";
    }
}

/* The elements of a list setting are identifiers: quoted again, so that splitting the text gives
 * them back. */
static const char *list_text(struct arena *a, const PgQuery__VariableSetStmt *stmt)
{
    const char *text = "";

    for (size_t i = 0; i < stmt->n_args; i++) {
        const char *word = constant_text(a, stmt->args[i]);
        bool        plain = word[0] != '\0' &&
                     strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789_") == strlen(word);

        text = arena_printf(a, plain ? "%s%s%s" : "%s%s\"%s\"", text, i > 0 ? ", " : "", word);
    }
    return text;
}

status set_statement_value(struct sql_session *s, struct arena *a,
                           const PgQuery__VariableSetStmt *stmt, const char **value)
{
    int  id = setting_find(slice_cstr(stmt->name));
    bool is_list = id >= 0 && (setting_def_at((size_t)id)->flags & SETTING_LIST) != 0;

    *value = NULL;
    if (stmt->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_SET_CURRENT)
        return s->context.setting_get(&s->context, slice_cstr(stmt->name), a, value);
    if (stmt->kind != PG_QUERY__VARIABLE_SET_KIND__VAR_SET_VALUE)
        return STATUS_OK;
    if (!is_list && stmt->n_args > 1)
        return status_new(ST_INVALID_PARAMETER_VALUE, "SET %s takes only one argument", stmt->name);
    if (!is_list || (id == SETTING_DATE_STYLE && stmt->n_args == 1))
        *value = constant_text(a, stmt->args[0]);
    else
        *value = list_text(a, stmt);
    return STATUS_OK;
}

static status set_variable(struct sql_session *s, const PgQuery__VariableSetStmt *stmt,
                           const char **tag)
{
    enum setting_scope scope = stmt->is_local ? SETTING_FOR_TRANSACTION : SETTING_FOR_SESSION;
    int                id = setting_find(slice_cstr(stmt->name));
    const char        *value;

    *tag = stmt->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_RESET ? "RESET" : "SET";
    if (stmt->is_local && stmt->kind != PG_QUERY__VARIABLE_SET_KIND__VAR_SET_MULTI)
        transaction_warn_no_block(s, "SET LOCAL");
    else if (id == SETTING_TRANSACTION_ISOLATION &&
             stmt->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_RESET)
        transaction_warn_no_block(s, "RESET TRANSACTION");
    switch (stmt->kind) {
    case PG_QUERY__VARIABLE_SET_KIND__VAR_SET_VALUE:
    case PG_QUERY__VARIABLE_SET_KIND__VAR_SET_DEFAULT:
    case PG_QUERY__VARIABLE_SET_KIND__VAR_RESET:
    case PG_QUERY__VARIABLE_SET_KIND__VAR_SET_CURRENT: /* makes a SET LOCAL last */
        TRY_RETURN(set_statement_value(s, s->scratch, stmt, &value));
        return session_set(s, slice_cstr(stmt->name), value, scope);
    case PG_QUERY__VARIABLE_SET_KIND__VAR_SET_MULTI:
        if (strcmp(stmt->name, "SESSION CHARACTERISTICS") == 0)
            return transaction_set_options(s, stmt->args, stmt->n_args, true);
        transaction_warn_no_block(s, "SET TRANSACTION");
        return strcmp(stmt->name, "TRANSACTION") == 0
                   ? transaction_set_options(s, stmt->args, stmt->n_args, false)
                   : snapshot_import(s, constant_text(s->scratch, stmt->args[0]));
    case PG_QUERY__VARIABLE_SET_KIND__VAR_RESET_ALL:
        *tag = "RESET";
        settings_reset_all(s->settings);
        return STATUS_OK;
    default:
        return status_new(ST_FEATURE_NOT_SUPPORTED, "this form of SET is not supported");
    }
}

/* "SHOW session_authorization" and its kin come from the grammar in upper case at times. */
static status show_name(struct sql_session *s, const char *name, const char **column,
                        const char **value)
{
    int id = setting_find(slice_cstr(name));

    if (id >= 0) {
        TRY_RETURN(setting_check_visible(s, (enum setting_id)id));
        *column = setting_def_at((size_t)id)->name;
        *value = setting_with_unit(s->scratch, (enum setting_id)id,
                                   session_setting_text(s, (enum setting_id)id));
        return STATUS_OK;
    }
    *column = name;
    *value = settings_get_custom(s->settings, slice_cstr(name));
    if (*value == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"", name);
    return STATUS_OK;
}

static const char *const show_all_names[] = {"name", "setting", "description"};

static status show_all(struct sql_session *s, bool describe)
{
    size_t                     count;
    const struct setting_info *all = session_facts.settings(&s->context, s->scratch, &count);
    const char               **cells = ARENA_ARRAY(s->scratch, const char *, count * 3);

    for (size_t i = 0; i < count; i++) {
        const char **row = &cells[i * 3];

        TRY_RETURN(show_name(s, all[i].name, &row[0], &row[1]));
        row[2] = all[i].text;
    }
    return send_text_rows(s, show_all_names, 3, cells, count, describe);
}

static status show_variable(struct sql_session *s, const PgQuery__VariableShowStmt *stmt,
                            bool describe)
{
    const char *column, *value;

    if (strcmp(stmt->name, "all") == 0)
        return show_all(s, describe);
    TRY_RETURN(show_name(s, stmt->name, &column, &value));
    return send_text_rows(s, &column, 1, &value, 1, describe);
}

/* ---- PREPARE, EXECUTE, DEALLOCATE ---- */

/* The statement to prepare is parsed anew from its own text, so that its tree lives as long as it
 * does. */
static status prepare(struct sql_session *s, const PgQuery__PrepareStmt *stmt, slice text)
{
    struct prepared *p = prepared_new(&s->context, stmt->name);
    status           st = STATUS_OK;

    p->from_sql = true;
    p->message = arena_copy(p->arena, s->message);
    p->literals.arena = p->arena;
    p->param_count = stmt->n_argtypes;
    p->param_types = ARENA_ARRAY(p->arena, uint32_t, p->param_count + 1);
    for (size_t i = 0; i < stmt->n_argtypes && st_ok(st); i++) {
        int32_t typmod;

        st = bind_type_name(&s->context, stmt->argtypes[i], text.data, &p->param_types[i], &typmod);
    }
    if (st_ok(st))
        st = prepared_parse(&s->context, p, text);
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

static status execute_params(struct sql_session *s, const PgQuery__ExecuteStmt *stmt, slice text,
                             struct portal *x)
{
    const struct prepared *p = x->run.statement;

    if (p->param_count == 0) /* then PostgreSQL does not look at what is given */
        return STATUS_OK;
    if (stmt->n_params != p->param_count)
        return status_detail(
            status_new(ST_SYNTAX_ERROR, "wrong number of parameters for prepared statement \"%s\"",
                       p->name),
            "Expected %zu parameters but got %zu.", p->param_count, stmt->n_params);
    runner_alloc_params(&x->run, p->param_count);
    for (size_t i = 0; i < p->param_count; i++) {
        struct expr *e;

        TRY_RETURN(bind_expression_node(&s->context, x->run.arena, stmt->params[i], text.data, NULL,
                                        p->param_types[i], -1, "EXECUTE parameters", &e));
        TRY_RETURN(
            eval_constant(&s->context, x->run.arena, e, &x->run.params[i], &x->run.param_nulls[i]));
    }
    return STATUS_OK;
}

static status run_executed(struct sql_session *s, struct portal *x, uint32_t rows_max,
                           bool *suspended)
{
    (void)s;
    TRY_RETURN(runner_open(&x->run));
    return portal_send_rows(x, rows_max, suspended);
}

static status execute(struct sql_session *s, const PgQuery__ExecuteStmt *stmt, slice text,
                      bool describe, const char **tag)
{
    struct prepared            *p;
    struct portal              *x;
    const struct result_column *columns;
    size_t                      count;
    bool                        suspended;
    status                      st;

    TRY_RETURN(prepared_find(s, stmt->name, &p));
    if (p == NULL)
        return statement_missing(s, stmt->name);
    if (p->node == NULL || !statement_is_plannable(p->node)) /* a Parse message may prepare more */
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "EXECUTE supports only SELECT, VALUES, INSERT, UPDATE, DELETE and MERGE");
    TRY_RETURN(statement_admit(s, p->text));
    x = portal_new(s, "", p);
    x->silent = s->utility != NULL && !s->utility->has_rows; /* it did not exist at Bind */
    TRY(st, prepared_revalidate(&s->context, p), out);
    if (UNLIKELY(s->audit.classes != 0))
        audited_note_prepared(s, p);
    TRY(st, execute_params(s, stmt, text, x), out);
    columns = prepared_columns(p, &count);
    x->formats = utility_formats(s, count);
    if (describe && p->has_rows)
        TRY(st, s->sink->describe(s->sink, columns, count, NULL), out);
    TRY(st, repeat_run(s, x, run_executed, 0, &suspended), out);
    *tag = command_tag(s->scratch, p->node, execution_row_count(x->run.execution));

out:
    portal_free(s, x);
    return st;
}

static status deallocate(struct sql_session *s, const PgQuery__DeallocateStmt *stmt,
                         const char **tag)
{
    bool all = stmt->name == NULL || stmt->name[0] == '\0';

    *tag = all ? "DEALLOCATE ALL" : "DEALLOCATE";
    if (all) {
        session_close_named_statements(s);
        return STATUS_OK;
    }
    if (hmap_get(&s->statements, slice_cstr(stmt->name)) == NULL)
        return statement_missing(s, stmt->name);
    session_close_statement(s, stmt->name);
    return STATUS_OK;
}

/* ---- the rest ---- */

status need_no_block(struct sql_session *s, const char *command)
{
    if (transaction_is_block(s))
        return status_new(ST_ACTIVE_TRANSACTION, "%s cannot run inside a transaction block",
                          command);
    if (s->pipelined)
        return status_new(ST_ACTIVE_TRANSACTION, "%s cannot be executed within a pipeline",
                          command);
    s->commit_now = true;
    return STATUS_OK;
}

static status discard(struct sql_session *s, const PgQuery__DiscardStmt *stmt, const char **tag)
{
    switch (stmt->target) {
    case PG_QUERY__DISCARD_MODE__DISCARD_ALL:
        *tag = "DISCARD ALL";
        TRY_RETURN(need_no_block(s, "DISCARD ALL"));
        session_close_named_statements(s);
        portals_close_others(s);
        TRY_RETURN(ddl_discard_temp(&s->context));
        settings_reset_all(s->settings);
        sequence_session_reset(s->context.sequences);
        advisory_unlock_all(s);
        TRY_RETURN(notify_unlisten(s, SLICE_EMPTY));
        return identity_set(s, SETTING_SESSION_AUTHORIZATION, NULL, SETTING_FOR_SESSION);
    case PG_QUERY__DISCARD_MODE__DISCARD_PLANS:
        *tag = "DISCARD PLANS";
        s->context.settings.generation++;
        return STATUS_OK;
    case PG_QUERY__DISCARD_MODE__DISCARD_SEQUENCES:
        *tag = "DISCARD SEQUENCES";
        sequence_session_reset(s->context.sequences);
        return STATUS_OK;
    default:
        *tag = "DISCARD TEMP";
        return ddl_discard_temp(&s->context);
    }
}

/* Whether a portal of this session reads the table: it needs the rows that it began with. */
static bool is_in_use(const struct sql_session *s, uint32_t oid)
{
    size_t at = 0;
    slice  name;
    void  *value;

    while (hmap_next(&s->portals, &at, &name, &value)) {
        const struct portal *x = value;

        for (size_t i = 0; x->run.planned != NULL && !x->failed && i < x->run.planned->table_count;
             i++) {
            if (x->run.planned->table_oids[i] == oid &&
                x->run.statement->node->node_case == PG_QUERY__NODE__NODE_SELECT_STMT)
                return true;
        }
    }
    return false;
}

static status check_not_in_use(struct sql_session *s, const PgQuery__RangeVar *r,
                               const char *command)
{
    const char *schema = r->schemaname[0] != '\0' ? r->schemaname : NULL;

    /* Without a hold: two commands that each began with a weak one would deadlock. */
    if (!is_in_use(s, catalog_relation_oid(s->view, schema, r->relname)))
        return STATUS_OK; /* one that is missing is an error of the command itself, perhaps */
    return status_new(ST_OBJECT_IN_USE,
                      "cannot %s \"%s\" because it is being used by active queries in this session",
                      command, r->relname);
}

static status check_dropped(struct sql_session *s, const PgQuery__DropStmt *stmt)
{
    for (size_t i = 0; i < stmt->n_objects; i++) {
        const PgQuery__List *names = stmt->objects[i]->list;
        PgQuery__RangeVar    r = PG_QUERY__RANGE_VAR__INIT;

        r.relname = names->items[names->n_items - 1]->string->sval;
        if (names->n_items > 1)
            r.schemaname = names->items[names->n_items - 2]->string->sval;
        TRY_RETURN(check_not_in_use(s, &r, "DROP TABLE"));
    }
    return STATUS_OK;
}

/* Commands that change a table need it for themselves, within their session too. */
static status check_open_portals(struct sql_session *s, const PgQuery__Node *node)
{
    if (hmap_count(&s->portals) == 0)
        return STATUS_OK;
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_TRUNCATE_STMT:
        for (size_t i = 0; i < node->truncate_stmt->n_relations; i++)
            TRY_RETURN(
                check_not_in_use(s, node->truncate_stmt->relations[i]->range_var, "TRUNCATE"));
        return STATUS_OK;
    case PG_QUERY__NODE__NODE_ALTER_TABLE_STMT:
        return check_not_in_use(s, node->alter_table_stmt->relation, "ALTER TABLE");
    case PG_QUERY__NODE__NODE_INDEX_STMT:
        return check_not_in_use(s, node->index_stmt->relation, "CREATE INDEX");
    case PG_QUERY__NODE__NODE_DROP_STMT:
        return node->drop_stmt->remove_type == PG_QUERY__OBJECT_TYPE__OBJECT_TABLE
                   ? check_dropped(s, node->drop_stmt)
                   : STATUS_OK;
    default:
        return STATUS_OK;
    }
}

static status run_ddl(struct sql_session *s, const PgQuery__Node *node, slice text,
                      const char **tag)
{
    const char *alone = ddl_block_name(node);

    if (alone != NULL)
        TRY_RETURN(need_no_block(s, alone));
    TRY_RETURN(check_open_portals(s, node));
    return schema_change_run(s, node, text, tag);
}

/* What may come before SET TRANSACTION. */
static bool needs_snapshot(const PgQuery__Node *node)
{
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_TRANSACTION_STMT:
    case PG_QUERY__NODE__NODE_LOCK_STMT:
    case PG_QUERY__NODE__NODE_VARIABLE_SET_STMT:
    case PG_QUERY__NODE__NODE_VARIABLE_SHOW_STMT:
    case PG_QUERY__NODE__NODE_CONSTRAINTS_SET_STMT:
    case PG_QUERY__NODE__NODE_FETCH_STMT:
    case PG_QUERY__NODE__NODE_LISTEN_STMT:
    case PG_QUERY__NODE__NODE_NOTIFY_STMT:
    case PG_QUERY__NODE__NODE_UNLISTEN_STMT:
        return false;
    default:
        return true;
    }
}

status utility_run(struct sql_session *s, const PgQuery__Node *node, slice text, bool describe,
                   const char **tag)
{
    uint64_t rows = 0;

    if (needs_snapshot(node)) {
        TRY_RETURN(txn_begin_queries(s->txn));
        s->context.queried = true;
    }
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_TRANSACTION_STMT:
        return transaction_command(s, node->transaction_stmt, tag);
    case PG_QUERY__NODE__NODE_VARIABLE_SET_STMT:
        return set_variable(s, node->variable_set_stmt, tag);
    case PG_QUERY__NODE__NODE_VARIABLE_SHOW_STMT:
        *tag = "SHOW";
        return show_variable(s, node->variable_show_stmt, describe);
    case PG_QUERY__NODE__NODE_PREPARE_STMT:
        *tag = "PREPARE";
        return prepare(s, node->prepare_stmt, text);
    case PG_QUERY__NODE__NODE_EXECUTE_STMT:
        return execute(s, node->execute_stmt, text, describe, tag);
    case PG_QUERY__NODE__NODE_DEALLOCATE_STMT:
        return deallocate(s, node->deallocate_stmt, tag);
    case PG_QUERY__NODE__NODE_DECLARE_CURSOR_STMT:
        *tag = "DECLARE CURSOR";
        return cursor_declare(s, node->declare_cursor_stmt, text);
    case PG_QUERY__NODE__NODE_FETCH_STMT:
        return cursor_fetch(s, node->fetch_stmt, describe, tag);
    case PG_QUERY__NODE__NODE_CLOSE_PORTAL_STMT:
        return cursor_close(s, node->close_portal_stmt, tag);
    case PG_QUERY__NODE__NODE_EXPLAIN_STMT:
        *tag = "EXPLAIN";
        return session_explain(s, node->explain_stmt, text, describe);
    case PG_QUERY__NODE__NODE_COPY_STMT:
        TRY_RETURN(copy_run(s, node->copy_stmt, text, &rows));
        s->statement_rows = rows;
        *tag = arena_printf(s->scratch, "COPY %llu", (unsigned long long)rows);
        return STATUS_OK;
    case PG_QUERY__NODE__NODE_DISCARD_STMT:
        return discard(s, node->discard_stmt, tag);
    case PG_QUERY__NODE__NODE_CONSTRAINTS_SET_STMT:
        *tag = "SET CONSTRAINTS";
        return set_constraints(s, node->constraints_set_stmt);
    case PG_QUERY__NODE__NODE_VACUUM_STMT:
        return maintenance_vacuum(s, node->vacuum_stmt, tag);
    case PG_QUERY__NODE__NODE_LOCK_STMT:
        *tag = "LOCK TABLE";
        return maintenance_lock(s, node->lock_stmt);
    case PG_QUERY__NODE__NODE_UNLISTEN_STMT:
        *tag = "UNLISTEN";
        return notify_unlisten(s, slice_cstr(node->unlisten_stmt->conditionname));
    case PG_QUERY__NODE__NODE_LISTEN_STMT:
        *tag = "LISTEN";
        return notify_listen(s, slice_cstr(node->listen_stmt->conditionname));
    case PG_QUERY__NODE__NODE_NOTIFY_STMT:
        *tag = "NOTIFY";
        return notify_send(s, slice_cstr(node->notify_stmt->conditionname),
                           slice_cstr(node->notify_stmt->payload));
    default:
        if (ddl_handles(node))
            return run_ddl(s, node, text, tag);
        return ddl_missing_statement(node);
    }
}

/* The cursor or statement that they belong to may end before the one that names it. */
const struct result_column *result_columns_copy(struct arena *a, const struct result_column *from,
                                                size_t count)
{
    struct result_column *copy = ARENA_ARRAY(a, struct result_column, count + 1);

    for (size_t i = 0; i < count; i++) {
        copy[i] = from[i];
        copy[i].name = arena_strdup(a, from[i].name);
    }
    return copy;
}

status utility_columns(struct sql_session *s, struct arena *a, const PgQuery__Node *node,
                       const struct result_column **columns, size_t *count, bool *has_rows)
{
    const char          *name, *value;
    struct prepared     *p;
    const struct portal *x;

    *has_rows = false;
    *count = 0;
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_VARIABLE_SHOW_STMT:
        *has_rows = true;
        if (strcmp(node->variable_show_stmt->name, "all") == 0) {
            *count = 3;
            *columns = session_text_columns(a, show_all_names, 3);
            return STATUS_OK;
        }
        TRY_RETURN(show_name(s, node->variable_show_stmt->name, &name, &value));
        *count = 1;
        name = arena_strdup(a, name);
        *columns = session_text_columns(a, &name, 1);
        return STATUS_OK;
    case PG_QUERY__NODE__NODE_EXPLAIN_STMT:
        *has_rows = true;
        *count = 1;
        *columns = explain_columns(a, node->explain_stmt);
        return STATUS_OK;
    case PG_QUERY__NODE__NODE_EXECUTE_STMT:
        TRY_RETURN(prepared_find(s, node->execute_stmt->name, &p));
        if (p == NULL)
            return STATUS_OK; /* it may be there when it is needed */
        if (p->has_rows && prepared_lacks_plan(p)) {
            TRY_RETURN(transaction_begin_statement(s));
            TRY_RETURN(prepared_revalidate(&s->context, p));
        }
        *has_rows = p->has_rows;
        *columns = prepared_columns(p, count);
        *columns = result_columns_copy(a, *columns, *count);
        return STATUS_OK;
    case PG_QUERY__NODE__NODE_FETCH_STMT:
        x = portal_find(s, node->fetch_stmt->portalname);
        if (x == NULL || node->fetch_stmt->ismove)
            return STATUS_OK;
        *has_rows = x->has_rows;
        *columns = portal_columns(x, count);
        *columns = result_columns_copy(a, *columns, *count);
        return STATUS_OK;
    default:
        return STATUS_OK;
    }
}

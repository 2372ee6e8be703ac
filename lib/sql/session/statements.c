/* A session's prepared statements by name: Parse, Describe, Close (PostgreSQL 15, chapter
 * 55.2.3). */
#include "sql/parse/own_syntax.h"
#include "sql/parse/respell.h"
#include "sql/session/routines.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/commands/utility.h"
#include "sql/ddl/history/restore_rows.h"
#include "sql/types/type.h"
#include "sql/session/monitor/conflicts.h"

/* ---- statements ---- */

status statement_missing(const struct sql_session *s, const char *name)
{
    if (s->place.is_lost) /* it may have been prepared on the lost node */
        return session_lost_error();
    if (name[0] == '\0')
        return status_new(ST_INVALID_STATEMENT_NAME, "unnamed prepared statement does not exist");
    return status_new(ST_INVALID_STATEMENT_NAME, "prepared statement \"%s\" does not exist", name);
}

static status parse_late(struct sql_session *s, struct prepared *p)
{
    TRY_RETURN(prepared_parse(&s->context, p, p->text));
    p->is_unparsed = false;
    if (p->node == NULL)
        return STATUS_OK;
    if (p->from_sql && p->node->node_case == PG_QUERY__NODE__NODE_PREPARE_STMT)
        p->node = p->node->prepare_stmt->query;
    if (statement_is_plannable(p->node))
        return STATUS_OK;
    TRY_RETURN(sql_check_stack(&s->context)); /* an EXECUTE may name another one */
    return utility_columns(s, p->arena, p->node, &p->columns, &p->column_count, &p->has_rows);
}

status prepared_find(struct sql_session *s, const char *name, struct prepared **out)
{
    struct prepared *p = *out = hmap_get(&s->statements, slice_cstr(name));

    return p != NULL && UNLIKELY(p->is_unparsed) ? parse_late(s, p) : STATUS_OK;
}

/* The statement with that name was created or removed. */
static uint64_t note_change(struct sql_session *s, const char *name)
{
    return name[0] == '\0' ? ++s->unnamed_version : ++s->statements_version;
}

status prepared_add(struct sql_session *s, struct prepared *p)
{
    struct prepared *old = hmap_get(&s->statements, slice_cstr(p->name));

    if (old != NULL && p->name[0] != '\0')
        return status_new(ST_DUPLICATE_PSTATEMENT, "prepared statement \"%s\" already exists",
                          p->name);
    if (old != NULL)
        session_close_statement(s, p->name);
    hmap_put(&s->statements, slice_cstr(p->name), p);
    p->version = note_change(s, p->name);
    return STATUS_OK;
}

const PgQuery__Node *select_without_into(struct arena *a, const PgQuery__Node *node)
{
    PgQuery__Node *query = ARENA_NEW(a, PgQuery__Node);

    *query = *node;
    query->select_stmt = ARENA_NEW(a, PgQuery__SelectStmt);
    *query->select_stmt = *node->select_stmt;
    query->select_stmt->into_clause = NULL;
    return query;
}

/* The query embedded in a utility statement, at any depth; else `node` itself. */
static const PgQuery__Node *inner_query(const PgQuery__Node *node)
{
    while (statement_kind(node)->query != NULL)
        node = statement_kind(node)->query(node);
    return node;
}

static status find_param_types(struct sql_session *s, struct prepared *p)
{
    const PgQuery__Node *query = inner_query(p->node);
    struct prepared     *inner;
    status               st;

    if (statement_is(query, STATEMENT_RESTORE_ROWS) && own_syntax_of(query)->param_count > 0) {
        TRY_RETURN(transaction_begin_statement(s));
        return restore_rows_find_params(&s->context, p);
    }
    if (statement_is(query, STATEMENT_SELECT_INTO))
        query = select_without_into(p->arena, query);
    if (!statement_is_plannable(query))
        return STATUS_OK;
    TRY_RETURN(transaction_begin_statement(s));
    TRY_RETURN(historical_enter_unbound(s, query, p->text));
    inner = prepared_new(&s->context, "");
    inner->text = p->text;
    inner->node = query;
    prepared_set_param_types(inner, p->param_types, p->param_count);
    st = prepared_plan(&s->context, inner, NULL);
    if (st_ok(st))
        prepared_set_param_types(p, inner->param_types, inner->param_count);
    prepared_unref(inner);
    return st;
}

void prepared_inherit_params(struct sql_session *s, struct prepared *p)
{
    const struct portal *outer = s->utility;

    if (outer != NULL)
        prepared_set_param_types(p, outer->run.statement->param_types,
                                 outer->run.statement->param_count);
}

/* Utility statements that return rows (SHOW, EXPLAIN ...) determine their columns without a
 * plan. */
status prepared_analyse(struct sql_session *s, struct prepared *p)
{
    if (p->node == NULL)
        return STATUS_OK;
    if (UNLIKELY(historical_has_params(p->node))) {
        TRY_RETURN(transaction_begin_statement(s));
        TRY_RETURN(historical_find_params(s, p));
    }
    if (statement_is(p->node, STATEMENT_CALL))
        return call_analyse(s, p);
    if (!statement_is_plannable(p->node)) {
        TRY_RETURN(find_param_types(s, p));
        return utility_columns(s, p->arena, p->node, &p->columns, &p->column_count, &p->has_rows);
    }
    TRY_RETURN(transaction_begin_statement(s));
    TRY_RETURN(historical_enter_unbound(s, p->node, p->text));
    return LIKELY(!historical_has_params(p->node)) ? prepared_plan(&s->context, p, NULL)
                                                   : historical_plan_tentatively(s, p);
}

const struct result_column *prepared_columns(const struct prepared *p, size_t *count)
{
    if (p->planned != NULL)
        return planned_columns(p->planned, count);
    *count = p->column_count;
    return p->columns;
}

status in_failed_transaction(void)
{
    return status_new(
        ST_IN_FAILED_TRANSACTION,
        "current transaction is aborted, commands ignored until end of transaction block");
}

/* ---- Parse: statements often repeat, so they are cached by text ---- */

/* The catalog version does not tell whether temporary objects hide others. Routines run with their
 * own search path and variables, and an expiry without forced policies. */
bool session_plan_environment(const struct sql_context *c, struct buf *out)
{
    const struct sql_session *s = c->session;

    if (s->temp.schema_oid != 0 || c->frame != NULL || c->variables != NULL || s->is_upkeep)
        return false;
    buf_put_u32le(out, c->database_oid);
    buf_put_u32le(out, c->user_oid);
    buf_put_u32le(out, c->session_user_oid);
    buf_put_sized(out, slice_cstr(c->database));
    buf_put_sized(out, slice_cstr(c->user));
    buf_put_sized(out, slice_cstr(c->session_user));
    settings_put_for_plans(s->settings, out);
    return true;
}

/* The key differs from the shapes of simple queries in its first byte, which no statement starts
 * with. */
static slice text_key(struct sql_session *s, slice text, const uint32_t *param_types,
                      size_t param_count)
{
    size_t size = 1 + text.size + param_count * sizeof *param_types + sizeof(uint32_t);
    char  *key = arena_alloc(s->scratch, size);

    key[0] = '\1';
    memcpy(key + 1, text.data, text.size);
    if (param_count > 0)
        memcpy(key + 1 + text.size, param_types, param_count * sizeof *param_types);
    put_u32le(key + size - sizeof(uint32_t), s->context.user_oid);
    return slice_make(key, size);
}

static bool is_worth_keeping(const struct prepared *p)
{
    enum { TEXT_MAX = 256 << 10 }; /* planning a longer text is faster than receiving it */

    return p->node != NULL && p->text.size <= TEXT_MAX &&
           (statement_is_plannable(p->node) ||
            p->node->node_case == PG_QUERY__NODE__NODE_TRANSACTION_STMT);
}

static status parse_anew(struct sql_session *s, struct prepared *p, slice text,
                         const uint32_t *param_types, size_t param_count)
{
    slice  other;
    status st;

    for (size_t i = 0; i < param_count; i++) {
        if (param_types[i] != 0 && type_by_oid(param_types[i]) == NULL)
            return status_new(ST_UNDEFINED_OBJECT, "type with OID %u does not exist",
                              param_types[i]);
    }
    prepared_set_param_types(p, param_types, param_count);
    st = prepared_parse(&s->context, p, text);
    if (status_code(st) != ST_SYNTAX_ERROR || !respell_snapshot(s->scratch, text, &other))
        return st;
    st_clear(st);
    return prepared_parse(&s->context, p, other);
}

static status check_block(struct sql_session *s, const struct prepared *p)
{
    if (s->block == BLOCK_FAILED && p->node != NULL && !statement_ends_transaction(p->node))
        return in_failed_transaction();
    return STATUS_OK;
}

/* A cached statement is of no use if its plan is stale: its parameter and column types may then
 * differ too. */
static status check_cached(struct sql_session *s, struct prepared *p, bool *current)
{
    TRY_RETURN(check_block(s, p));
    p->is_undescribed = p->given_types != NULL;
    *current = !statement_is_plannable(p->node) || p->is_undescribed;
    if (*current)
        return STATUS_OK;
    TRY_RETURN(transaction_begin_statement(s));
    TRY_RETURN(historical_enter_unbound(s, p->node, p->text));
    return prepared_lock_tables(&s->context, p, current);
}

static status add_and_keep(struct sql_session *s, struct prepared *p, slice key)
{
    TRY_RETURN(prepared_add(s, p));
    if (p->name[0] == '\0' && is_worth_keeping(p)) {
        p->references++;
        plan_cache_add(s->plans, key, p);
    }
    return STATUS_OK;
}

/* After an error, *out is the caller's reference to the statement that failed, or NULL. */
static status find_or_parse(struct sql_session *s, const char *name, slice text,
                            const uint32_t *param_types, size_t param_count, struct prepared **out)
{
    slice            key = text_key(s, text, param_types, param_count);
    struct prepared *p = *out = name[0] == '\0' ? plan_cache_get(s->plans, key) : NULL;
    bool             current;

    if (p != NULL) {
        p->references++;
        TRY_RETURN(check_cached(s, p, &current));
        if (current)
            return prepared_add(s, p);
        prepared_unref(p);
    }
    p = *out = shared_plans_open(s->server->plans, &s->context, key, name);
    if (p != NULL) {
        TRY_RETURN(mem_account_check(&s->account));
        TRY_RETURN(check_cached(s, p, &current));
        if (current) {
            TRY_RETURN(session_note_long_names(s, p->text));
            return add_and_keep(s, p, key);
        }
        prepared_unref(p);
    }
    p = *out = prepared_new(&s->context, name);
    p->literals.arena = p->arena;
    TRY_RETURN(parse_anew(s, p, text, param_types, param_count));
    TRY_RETURN(session_note_long_names(s, p->text));
    TRY_RETURN(check_block(s, p));
    TRY_RETURN(prepared_analyse(s, p));
    if (is_worth_keeping(p))
        shared_plans_add(s->server->plans, &s->context, key, p);
    return add_and_keep(s, p, key);
}

status session_parse(struct sql_session *s, const char *name, slice given,
                     const uint32_t *param_types, size_t param_count)
{
    struct prepared *p = NULL;
    slice            text = given;
    status           st = STATUS_OK;

    interruptible_begin(s);
    if (name[0] == '\0')
        session_close_statement(s,
                                name); /* even if this one fails: Bind must not find the old one */
    st = text_respell(s, given, &text);
    if (st_ok(st))
        st = text_admit(s, text);
    if (st_ok(st))
        st = find_or_parse(s, name, text, param_types, param_count, &p);
    if (!st_ok(st)) {
        timing_refuse(s, text, p != NULL ? p->node : NULL, st);
        statement_log_refusal(s, p != NULL ? p->node : NULL, text, st);
        prepared_unref(p);
        st = text.data != given.data ? respell_position(st, given) : st;
        audited_record_error(s, NULL, text, st);
    }
    arena_reset(s->scratch);
    return interruptible_end(s, conflict_explain(s, s->context.user_oid, st));
}

/* ---- simple queries: most drivers send BEGIN and COMMIT that way, so these are cached too ---- */

/* Savepoints often have unique names, which would evict the plans. */
static bool is_block_command(const PgQuery__Node *node)
{
    return node != NULL && node->node_case == PG_QUERY__NODE__NODE_TRANSACTION_STMT &&
           node->transaction_stmt->savepoint_name[0] == '\0' &&
           node->transaction_stmt->gid[0] == '\0' && own_syntax_of(node) == NULL;
}

static struct prepared *find_block_command(struct sql_session *s, slice key)
{
    struct prepared *p = plan_cache_get(s->plans, key);

    if (p == NULL && (p = shared_plans_open(s->server->plans, &s->context, key, "")) != NULL)
        plan_cache_add(s->plans, key, p);
    return p != NULL && is_block_command(p->node) ? p : NULL;
}

static status keep_block_command(struct sql_session *s, slice key, slice text)
{
    struct prepared *p = prepared_new(&s->context, "");
    status           st = prepared_parse(&s->context, p, text);

    if (!st_ok(st)) {
        prepared_unref(p);
        return st;
    }
    shared_plans_add(s->server->plans, &s->context, key, p);
    plan_cache_add(s->plans, key, p);
    return STATUS_OK;
}

status session_parse_query(struct sql_session *s, slice text, struct parse_result *out,
                           struct prepared **cached)
{
    enum { TEXT_MAX = 100 };
    slice bare =
        slice_make(text.data, text.size - (text.size > 0 && text.data[text.size - 1] == ';'));
    slice key = bare.size > 0 && bare.size <= TEXT_MAX ? text_key(s, bare, NULL, 0) : SLICE_EMPTY;

    *cached = key.size > 0 ? find_block_command(s, key) : NULL;
    if (*cached != NULL) {
        (*cached)->references++;
        *out = (struct parse_result){1, ARENA_NEW(s->scratch, struct parse_statement)};
        *out->statements = (struct parse_statement){.node = (*cached)->node, .text = bare};
        return STATUS_OK;
    }
    TRY_RETURN(parse_query_in(&s->context, s->scratch, text, out));
    if (key.size > 0 && out->count == 1 && is_block_command(out->statements->node) &&
        slice_eq(out->statements->text, bare))
        return keep_block_command(s, key, bare);
    return STATUS_OK;
}

/* ---- Close and Describe ---- */

void session_close_statement(struct sql_session *s, const char *name)
{
    struct prepared *p = hmap_remove(&s->statements, slice_cstr(name));

    if (p != NULL)
        (void)note_change(s, name);
    prepared_unref(p);
}

void session_close_named_statements(struct sql_session *s)
{
    size_t at = 0;
    slice  name;
    void  *p;

    while (hmap_next(&s->statements, &at, &name, &p)) {
        if (name.size == 0)
            continue;
        hmap_remove(&s->statements, name);
        prepared_unref(p);
    }
    s->statements_version++;
}

void session_close_all_statements(struct sql_session *s)
{
    size_t at = 0;
    slice  name;
    void  *p;

    while (hmap_next(&s->statements, &at, &name, &p))
        prepared_unref(p);
    hmap_reset(&s->statements);
    s->statements_version++;
    s->unnamed_version++;
}

status prepared_describe(struct sql_session *s, struct prepared *p)
{
    TRY_RETURN(transaction_begin_statement(s));
    if (historical_has_params(p->node) && !p->is_undescribed && p->planned != NULL)
        return STATUS_OK; /* only the next Bind knows which schema applies */
    TRY_RETURN(historical_enter_unbound(s, p->node, p->text));
    TRY_RETURN(historical_fix_columns(s, p));
    return prepared_revalidate(&s->context, p);
}

status session_describe_statement(struct sql_session *s, const char *name,
                                  struct statement_description *out)
{
    struct prepared *p;

    TRY_RETURN(prepared_find(s, name, &p));
    if (p == NULL)
        return statement_missing(s, name);
    if (s->block == BLOCK_FAILED && p->has_rows)
        return in_failed_transaction();
    *out = (struct statement_description){.has_rows = p->has_rows};
    /* Its tables may have changed: 0A000. */
    if (p->has_rows && (p->planned != NULL || prepared_lacks_plan(p))) {
        interruptible_begin(s);
        out->columns_status = interruptible_end(s, prepared_describe(s, p));
    }
    out->param_types = p->param_types;
    out->param_count = p->param_count;
    out->columns = prepared_columns(p, &out->column_count);
    return STATUS_OK;
}

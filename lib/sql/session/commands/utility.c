/* Utility statements: dispatch to their handlers, and the handlers that are too small for a file of
 * their own. */
#include "base/assert.h"
#include "sql/copy/copy.h"
#include "sql/parse/own_syntax.h"
#include "sql/session/server/workers.h"
#include "sql/sequence/sequence.h"
#include "sql/ddl/temporary.h"
#include "sql/session/commands/utility.h"
#include "sql/session/copy_input.h"
#include "sql/ddl/history/restore_rows.h"
#include "sql/types/type.h"

/* ---- generated rows ---- */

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

/* ---- handlers ---- */

static void note_copy_plan(struct sql_context *c, const struct prepared *p)
{
    audit_plan(c->session, p);
}

status utility_copy(struct sql_session *s, struct utility_call *u)
{
    struct copy_client client = {&s->context, s->sink, s->recoder.encoding, note_copy_plan};

    if (s->copy_input != NULL && u->node->copy_stmt->is_from)
        client.sink = copy_input_sink(s->copy_input);
    TRY_RETURN(copy_run(&client, u->node->copy_stmt, u->text, &u->rows));
    s->statement_rows = u->rows;
    return STATUS_OK;
}

status utility_restore_rows(struct sql_session *s, struct utility_call *u)
{
    TRY_RETURN(restore_rows(&s->context, own_syntax_of(u->node), u->text.data,
                            s->utility != NULL ? &s->utility->run : NULL, &u->rows));
    s->statement_rows = u->rows;
    return STATUS_OK;
}

status utility_subscription(struct sql_session *s, struct utility_call *u)
{
    const struct subscription_host *h = sql_server_of_node(s->server)->subscriptions;

    return h != NULL ? h->run(h, s, u->node) : statement_kind_missing(statement_kind(u->node));
}

status utility_notify(struct sql_session *s, struct utility_call *u)
{
    return session_notify(s, slice_cstr(u->node->notify_stmt->conditionname),
                          slice_cstr(u->node->notify_stmt->payload));
}

status utility_listen(struct sql_session *s, struct utility_call *u)
{
    return session_listen(s, slice_cstr(u->node->listen_stmt->conditionname));
}

status utility_unlisten(struct sql_session *s, struct utility_call *u)
{
    return session_unlisten(s, slice_cstr(u->node->unlisten_stmt->conditionname));
}

status utility_discard_all(struct sql_session *s, struct utility_call *u)
{
    (void)u;
    session_close_named_statements(s);
    portals_close_others(s);
    TRY_RETURN(ddl_discard_temp(&s->context));
    settings_reset_all(s->settings);
    s->historical.last_commit_ts = 0;
    sequence_session_reset(s->context.sequences);
    advisory_unlock_all(s);
    TRY_RETURN(session_unlisten(s, SLICE_EMPTY));
    return identity_set(s, SETTING_SESSION_AUTHORIZATION, NULL, SETTING_FOR_SESSION);
}

status utility_discard_plans(struct sql_session *s, struct utility_call *u)
{
    (void)u;
    s->context.settings.generation++;
    return STATUS_OK;
}

status utility_discard_sequences(struct sql_session *s, struct utility_call *u)
{
    (void)u;
    sequence_session_reset(s->context.sequences);
    return STATUS_OK;
}

status utility_discard_temp(struct sql_session *s, struct utility_call *u)
{
    (void)u;
    return ddl_discard_temp(&s->context);
}

/* ---- dispatch ---- */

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

static const struct {
    utility_fn         *run;
    utility_columns_fn *find_columns;
} handlers[STATEMENT_UNKNOWN + 1] = {
#define UTILITY(name, when, handler, ...)               [STATEMENT_##name] = {handler, NULL},
#define UTILITY_ROWS(name, when, handler, columns, ...) [STATEMENT_##name] = {handler, columns},
#include "sql/statement/statements.def"
};

status utility_run(struct sql_session *s, const PgQuery__Node *node, slice text, bool describe,
                   const char **tag)
{
    const struct statement_kind *k = statement_kind(node);
    struct utility_call u = {.node = node, .text = text, .describe = describe, .tag = k->tag};

    ASSERT(k->category != CATEGORY_PLANNED);
    TRY_RETURN(historical_enter_utility(s, k, node, text));
    if (!(k->flags & KIND_NO_SNAPSHOT)) {
        if (LIKELY(s->historical.entered == NULL && !historical_is_default(&s->historical)))
            TRY_RETURN(txn_begin_queries(s->txn));
        s->context.queried = true;
    }
    if (k->not_in_block != NULL)
        TRY_RETURN(need_no_block(s, k->not_in_block));
    if (k->category == CATEGORY_MISSING)
        return statement_kind_missing(k);
    if (k->category == CATEGORY_DDL)
        return schema_change_run(s, node, text, tag);
    TRY_RETURN(handlers[k->id].run(s, &u));
    *tag = k->flags & KIND_COUNTS ? counted_tag(s->scratch, u.tag, u.rows) : u.tag;
    return STATUS_OK;
}

status utility_columns(struct sql_session *s, struct arena *a, const PgQuery__Node *node,
                       const struct result_column **columns, size_t *count, bool *has_rows)
{
    utility_columns_fn *find = handlers[statement_kind(node)->id].find_columns;
    struct utility_rows rows = {0};
    status              st = find != NULL ? find(s, a, node, &rows) : STATUS_OK;

    *has_rows = rows.has_rows;
    *columns = rows.columns;
    *count = rows.count;
    return st;
}

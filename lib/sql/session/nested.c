/* Utility statements inside routines. Their handlers expect a client, so while one runs, the
 * session looks like a transaction block whose client is the routine. */
#include "sql/routine/nested.h"

#include <stdlib.h>

#include "base/ascii.h"
#include "sql/session/routines.h"
#include "sql/session/commands/utility.h"

/* A sink that sends rows to the routine, and passes notices and connection queries on to the
 * client. */
struct capture {
    struct result_sink  sink;
    struct result_sink *client;
    struct arena       *arena;
    struct nested_run  *run;
    row_sink_fn        *rows;
    void               *rows_arg;
};

static struct capture *capture_of(struct result_sink *k)
{
    return CONTAINER_OF(k, struct capture, sink);
}

static status describe(struct result_sink *k, const struct result_column *columns, size_t count,
                       const int16_t *formats)
{
    struct capture *x = capture_of(k);

    (void)formats;
    x->run->has_rows = true;
    x->run->columns = result_columns_copy(x->arena, columns, count);
    x->run->column_count = count;
    return STATUS_OK;
}

static status rows(struct result_sink *k, struct sql_context *c, const struct batch *b,
                   const int16_t *formats)
{
    struct capture *x = capture_of(k);

    (void)c, (void)formats;
    x->run->row_count += batch_live_count(b);
    return x->rows(x->rows_arg, b);
}

static status complete(struct result_sink *k, const char *tag)
{
    (void)k, (void)tag;
    return STATUS_OK;
}

static status notice(struct result_sink *k, const char *severity, status st)
{
    return capture_of(k)->client->notice(capture_of(k)->client, severity, st);
}

static status parameter_status(struct result_sink *k, const char *name, const char *value)
{
    return capture_of(k)->client->parameter_status(capture_of(k)->client, name, value);
}

static size_t mark(struct result_sink *k)
{
    return capture_of(k)->client->mark(capture_of(k)->client);
}

/* Notices can still be discarded, but rows cannot. */
static bool rewind_to(struct result_sink *k, size_t to)
{
    const struct capture *x = capture_of(k);

    return !x->run->has_rows && x->client->rewind(x->client, to);
}

static bool is_gone(struct result_sink *k)
{
    struct result_sink *client = capture_of(k)->client;

    return client->is_gone != NULL && client->is_gone(client);
}

static void keep_alive(struct result_sink *k, int idle_s, int interval_s, int count, int unsent_ms)
{
    struct result_sink *client = capture_of(k)->client;

    if (client->keep_alive != NULL)
        client->keep_alive(client, idle_s, interval_s, count, unsent_ms);
}

/* ---- the session around the statement ---- */

status session_diverged(void)
{
    return status_new(ST_SERIALIZATION, "could not serialize access: a function behaved "
                                        "differently when the transaction was retried");
}

/* A routine runs this utility statement: restrict how the client's statement may be retried. */
static status note_effects(struct sql_session *s, const struct statement_kind *k)
{
    if (k->flags & KIND_REPEATABLE)
        return STATUS_OK;
    if (replay_is_running(s))
        return session_diverged();
    s->context.touched_outside = true;
    if (k->category == CATEGORY_DDL)
        return STATUS_OK;
    replay_off(s); /* a replay keeps portals, but a rollback closes them */
    s->is_final |= k->id != STATEMENT_FETCH && k->id != STATEMENT_MOVE &&
                   k->id != STATEMENT_CLOSE && k->id != STATEMENT_EXPLAIN &&
                   k->id != STATEMENT_EXECUTE && k->id != STATEMENT_ANALYZE;
    return STATUS_OK;
}

static status admit(struct sql_session *s, const struct statement_kind *k,
                    const PgQuery__Node *node)
{
    const struct portal *cursor = k->id == STATEMENT_FETCH || k->id == STATEMENT_MOVE
                                      ? portal_find(s, node->fetch_stmt->portalname)
                                  : k->id == STATEMENT_CLOSE
                                      ? portal_find(s, node->close_portal_stmt->portalname)
                                      : NULL;

    if (k->not_in_block != NULL || k->id == STATEMENT_VACUUM)
        return status_new(ST_ACTIVE_TRANSACTION, "%s cannot be executed from a function",
                          k->not_in_block != NULL ? k->not_in_block : "VACUUM");
    if (k->category == CATEGORY_DDL && s->is_changing_schema)
        return status_new(ST_OBJECT_IN_USE,
                          "cannot change the schema from a function that a schema change calls");
    if (cursor != NULL && portal_is_active(s, cursor))
        return k->id == STATEMENT_CLOSE
                   ? status_new(ST_INVALID_CURSOR_STATE, "cannot drop active portal \"%s\"",
                                cursor->name)
                   : portal_cannot_run(cursor);
    s->is_final |= cursor != NULL && cursor->is_held; /* a rollback does not restore its position */
    audited_note_nested(s, node);
    return note_effects(s, k);
}

/* The number at the end of "MOVE 3" or "SELECT 12". */
static uint64_t count_in(const char *tag)
{
    const char *last = tag != NULL ? strrchr(tag, ' ') : NULL;

    return last != NULL && ascii_is_digit(last[1]) ? strtoull(last + 1, NULL, 10) : 0;
}

static status run_captured(struct sql_session *s, const PgQuery__Node *node, slice text,
                           struct capture *x)
{
    const struct portal    *utility = s->utility;
    struct buffered_rows   *buffered = s->buffered;
    struct arena           *scratch = s->scratch;
    struct historical_read *historical = historical_read_ref(s->historical.entered);
    slice                   message = s->message;
    bool                    is_multi = s->is_multi;
    const char             *tag = NULL;
    status                  st;

    s->sink = &x->sink;
    s->scratch = arena_new(s->heap, &s->account);
    s->utility = NULL;
    s->buffered = NULL;
    s->message = SLICE_EMPTY;
    s->is_multi = true;
    if (utility != NULL)
        s->calling_portal = utility;
    st = utility_run(s, node, text, true, &tag);
    if (st_ok(st) && !x->run->has_rows)
        x->run->row_count = count_in(tag);
    if (utility != NULL)
        s->calling_portal = NULL;
    arena_free(s->scratch);
    s->sink = x->client;
    s->scratch = scratch;
    s->utility = utility;
    s->buffered = buffered;
    s->message = message;
    s->is_multi = is_multi;
    historical_switch(s, historical);
    historical_read_unref(historical);
    return st;
}

status nested_utility_run(struct sql_context *c, const PgQuery__Node *node, slice text,
                          struct arena *a, struct nested_run *run, row_sink_fn *sink,
                          void *sink_arg)
{
    struct sql_session *s = c->session;
    struct capture      x = {.sink = {.describe = describe,
                                      .rows = rows,
                                      .complete = complete,
                                      .notice = notice,
                                      .parameter_status = parameter_status,
                                      .mark = mark,
                                      .rewind = rewind_to,
                                      .is_gone = is_gone,
                                      .keep_alive = keep_alive},
                             .client = s->sink,
                             .arena = a,
                             .run = run,
                             .rows = sink,
                             .rows_arg = sink_arg};

    if (c != &s->context)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "this function can run only queries and writes here");
    TRY_RETURN(admit(s, statement_kind(node), node));
    return run_captured(s, node, text, &x);
}

/* ---- cursors ---- */

bool nested_cursor_exists(struct sql_context *c, const char *name)
{
    return portal_find(c->session, name) != NULL;
}

status nested_cursor_hold(struct sql_context *c, const char *name)
{
    struct portal *x = portal_find(c->session, name);

    if (x == NULL || x->failed)
        return STATUS_OK;
    if (x->run.planned != NULL)
        TRY_RETURN(cursor_hold(x));
    x->is_held = true;
    return STATUS_OK;
}

void nested_cursor_drop(struct sql_context *c, const char *name)
{
    struct portal *x = portal_find(c->session, name);

    if (x != NULL)
        hmap_remove(&c->session->portals, slice_cstr(name));
    portal_free(c->session, x);
}

static status declare_query(struct sql_session *s, const char *name, slice text, unsigned options)
{
    struct prepared *p = prepared_new(&s->context, "");
    status           st = prepared_parse(&s->context, p, text);

    p->wants_keys = true;
    prepared_inherit_params(s, p);
    if (st_ok(st) && statement_is(p->node, STATEMENT_PREPARE))
        p->node = p->node->prepare_stmt->query;
    if (st_ok(st))
        st = cursor_bind(s, p, (int)options);
    if (st_ok(st))
        st = cursor_declare(s, p, name, (int)options);
    prepared_unref(p);
    return st;
}

/* The cursor gets its own statement, and inherits the parameters as DECLARE inherits those of its
 * portal. */
static status declare_executed(struct sql_session *s, const char *name, const PgQuery__Node *node,
                               slice text, unsigned options)
{
    struct prepared *p;
    status           st;

    TRY_RETURN(prepared_find(s, node->execute_stmt->name, &p));
    if (p == NULL)
        return statement_missing(s, node->execute_stmt->name);
    if (!statement_is(p->node, STATEMENT_SELECT))
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "a cursor for anything but a query is not supported");
    struct portal *values = portal_new(s, "", p);

    st = execute_params(s, node->execute_stmt, text, &values->run);
    s->context.variables = NULL;
    s->utility = values;
    if (st_ok(st))
        st = declare_query(s, name, p->text, options);
    s->utility = NULL;
    portal_free(s, values);
    return st;
}

status nested_cursor_declare(struct sql_context *c, const char *name, const PgQuery__Node *node,
                             slice text, unsigned options)
{
    struct sql_session  *s = c->session;
    const struct portal *utility = s->utility;
    status               st;

    if (replay_is_running(s))
        return session_diverged();
    if (name[0] == '\0')
        return status_new(ST_INVALID_CURSOR_NAME, "invalid cursor name: must not be empty");
    replay_off(s);
    c->touched_outside = true;
    s->utility = NULL; /* the parameters of the client's statement are not the cursor's */
    st = statement_is(node, STATEMENT_EXECUTE) ? declare_executed(s, name, node, text, options)
                                               : declare_query(s, name, text, options);
    s->utility = utility;
    return st;
}

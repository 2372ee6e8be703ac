/* The message loop (PostgreSQL 15, section 55.2). Simple queries run immediately. Extended messages
 * run one by one, and after an error everything up to Sync is discarded. Output is buffered, and is
 * sent at ReadyForQuery, at Flush, or when the buffer has grown large. */
#include "pgwire/connection.h"

#include "base/assert.h"
#include "env/env.h"
#include "env/net.h"
#include "pgwire/bind.h"
#include "sql/types/text/encoding.h"
#include "sql/types/text/string.h"

void connection_fatal(struct connection *c, status st)
{
    status sent;

    if (c->session != NULL && c->wire.port == NULL) /* login_end() counts refused logins */
        session_count_error(c->session, "session", st);
    wire_abandon(&c->wire);
    wire_put_error(&c->wire, 'E', "FATAL", st);
    sent = wire_flush(&c->wire);
    st_clear(sent); /* the client may be gone */
    st_clear(st);
}

static status put_notifications(struct connection *c)
{
    struct session_notification n;

    while (session_take_notification(c->session, &n)) {
        wire_begin(&c->wire, 'A');
        wire_put_i32(&c->wire, n.process_id);
        wire_put_text(&c->wire, n.channel);
        wire_put_text(&c->wire, n.payload);
        wire_end(&c->wire);
        TRY_RETURN(wire_flush_if_full(&c->wire));
    }
    return STATUS_OK;
}

status connection_notify(struct connection *c)
{
    TRY_RETURN(put_notifications(c));
    return wire_flush(&c->wire);
}

status connection_ready(struct connection *c)
{
    session_get_ready(c->session);
    TRY_RETURN(put_notifications(c));
    if (c->wire.port == NULL) { /* for a remote session, the gateway does it */
        wire_begin(&c->wire, 'Z');
        buf_put_u8(&c->wire.out, (uint8_t)session_transaction_state(c->session));
        wire_end(&c->wire);
    }
    TRY_RETURN(wire_flush(&c->wire));
    c->at_rest = true;
    return STATUS_OK;
}

/* An error of a statement, or of a message's contents, is sent to the client, and the connection
 * continues. An error of the connection itself recurs as soon as the next message is sent or read.
 * The error code cannot distinguish them, because connections between nodes break too. */
status connection_report(struct connection *c, status st)
{
    if (c->sink.broken && !st_ok(st))
        return st;
    switch (status_code(st)) {
    case ST_SUCCESS:
        return STATUS_OK;
    case ST_ADMIN_SHUTDOWN:
        return st;
    default:
        session_count_error(c->session, "statement", st);
        st = session_explain_isolation(c->session, st);
        wire_abandon(&c->wire);
        wire_put_error(&c->wire, 'E', "ERROR", st);
        st_clear(st);
        return STATUS_OK;
    }
}

/* ---- extended messages ---- */

/* Converts to UTF-8 if the client uses another encoding; the result is then valid until the next
 * message. */
static status take_converted(struct connection *c, slice *body, const char **out)
{
    SCOPED(buf) struct buf text = {.heap = env_heap(c->env)};

    TRY_RETURN(wire_take_cstr(body, out));
    if (LIKELY(!recoder_is_on(c->wire.recoder)))
        return STATUS_OK;
    buf_charge_to(&text, c->wire.account);
    TRY_RETURN(recode(c->wire.recoder, RECODE_IN, slice_cstr(*out), &text));
    TRY_RETURN(mem_account_check_more(c->wire.account, text.size));
    if (c->texts == NULL)
        c->texts = arena_new(text.heap, c->wire.account);
    *out = arena_cstr(c->texts, buf_slice(&text));
    return STATUS_OK;
}

static status take_text(struct connection *c, slice *body, const char **out)
{
    TRY_RETURN(take_converted(c, body, out));
    return string_check_offloaded(c->env, slice_cstr(*out));
}

static status on_parse(struct connection *c, slice body)
{
    const char *name, *text;
    int16_t     count;
    uint32_t   *types;

    TRY_RETURN(take_text(c, &body, &name));
    TRY_RETURN(take_text(c, &body, &text));
    TRY_RETURN(wire_take_i16(&body, &count));
    types = ARENA_ARRAY(c->scratch, uint32_t, (uint16_t)count);
    for (int i = 0; i < (uint16_t)count; i++) {
        int32_t oid;

        TRY_RETURN(wire_take_i32(&body, &oid));
        types[i] = (uint32_t)oid;
    }
    TRY_RETURN(wire_take_end(body));
    TRY_RETURN(session_parse(c->session, name, slice_cstr(text), types, (uint16_t)count));
    wire_begin(&c->wire, '1');
    wire_end(&c->wire);
    return STATUS_OK;
}

static status on_bind(struct connection *c, slice body)
{
    const char        *portal, *statement;
    struct bind_values v;
    bool               is_ahead = !bind_execute_follows(&c->wire, body);

    TRY_RETURN(take_text(c, &body, &portal));
    TRY_RETURN(take_text(c, &body, &statement));
    TRY_RETURN(bind_take_values(c->scratch, body, &v));
    v.is_ahead = is_ahead;
    TRY_RETURN(session_bind(c->session, portal, statement, &v));
    wire_begin(&c->wire, '2');
    wire_end(&c->wire);
    return STATUS_OK;
}

static status put_description(struct wire *w, const struct statement_description *d,
                              bool with_parameters)
{
    if (with_parameters) {
        wire_begin(w, 't');
        wire_put_i16(w, (int)d->param_count);
        for (size_t i = 0; i < d->param_count; i++)
            wire_put_i32(w, d->param_types[i]);
        wire_end(w);
    }
    if (!st_ok(d->columns_status))
        return d->columns_status;
    if (d->has_rows) {
        wire_put_row_description(w, d->columns, d->column_count, d->formats);
    } else {
        wire_begin(w, 'n');
        wire_end(w);
    }
    return STATUS_OK;
}

static status take_target(struct connection *c, slice *body, char *kind, const char **name)
{
    uint8_t k;

    TRY_RETURN(wire_take_u8(body, &k));
    TRY_RETURN(take_text(c, body, name));
    TRY_RETURN(wire_take_end(*body));
    *kind = (char)k;
    return STATUS_OK;
}

static status on_describe(struct connection *c, slice body)
{
    char                         kind;
    const char                  *name;
    struct statement_description d = {0};

    TRY_RETURN(take_target(c, &body, &kind, &name));
    if (kind == 'S')
        TRY_RETURN(session_describe_statement(c->session, name, &d));
    else if (kind == 'P')
        TRY_RETURN(session_describe_portal(c->session, name, &d));
    else
        return status_new(ST_PROTOCOL_VIOLATION, "invalid DESCRIBE message subtype %d",
                          (unsigned char)kind);
    return put_description(&c->wire, &d, kind == 'S');
}

static status on_execute(struct connection *c, slice body)
{
    const char *portal;
    int32_t     rows_max;
    bool        suspended = false;

    TRY_RETURN(take_text(c, &body, &portal));
    TRY_RETURN(wire_take_i32(&body, &rows_max));
    TRY_RETURN(wire_take_end(body));
    TRY_RETURN(
        session_execute(c->session, portal, rows_max > 0 ? (uint32_t)rows_max : 0, &suspended));
    if (suspended) { /* otherwise the session has completed through the sink: one terminator each
                        */
        wire_begin(&c->wire, 's');
        wire_end(&c->wire);
    }
    return STATUS_OK;
}

static status on_close(struct connection *c, slice body)
{
    char        kind;
    const char *name;

    TRY_RETURN(take_target(c, &body, &kind, &name));
    if (kind == 'S')
        session_close_statement(c->session, name);
    else if (kind == 'P')
        session_close_portal(c->session, name);
    else
        return status_new(ST_PROTOCOL_VIOLATION, "invalid CLOSE message subtype %d",
                          (unsigned char)kind);
    wire_begin(&c->wire, '3');
    wire_end(&c->wire);
    return STATUS_OK;
}

static status run_extended(struct connection *c, char type, slice body)
{
    switch (type) {
    case 'P':
        return on_parse(c, body);
    case 'B':
        return on_bind(c, body);
    case 'D':
        return on_describe(c, body);
    case 'E':
        return on_execute(c, body);
    default:
        ASSERT(type == 'C');
        return on_close(c, body);
    }
}

static status on_extended(struct connection *c, char type, slice body)
{
    status st;

    if (c->skip_to_sync)
        return STATUS_OK;
    st = run_extended(c, type, body);
    arena_reset(c->scratch);
    if (!st_ok(st)) {
        c->skip_to_sync = true;
        session_note_error(c->session);
        return connection_report(c, st);
    }
    return wire_flush_if_full(&c->wire);
}

static status on_sync(struct connection *c, slice body)
{
    status st = wire_take_end(body);

    if (st_ok(st))
        st = session_sync(c->session, c->skip_to_sync);
    else
        session_note_error(c->session);
    c->skip_to_sync = false; /* even if the commit failed: nothing is skipped after a Sync */
    TRY_RETURN(connection_report(c, st));
    return connection_ready(c);
}

/* ---- the loop ---- */

static status on_query(struct connection *c, slice body)
{
    const char *text;
    status      st;

    if (c->skip_to_sync)
        return STATUS_OK;
    st = take_converted(c, &body, &text);
    if (st_ok(st))
        st = wire_take_end(body);
    if (st_ok(st))
        st = UNLIKELY(c->is_walsender) ? connection_run_replication(c, slice_cstr(text))
                                       : session_simple_query(c->session, slice_cstr(text));
    else
        session_note_error(c->session);
    TRY_RETURN(connection_report(c, st));
    return connection_ready(c);
}

static status on_call(struct connection *c, slice body)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    struct bind_values          v;
    uint32_t                    function;

    if (c->skip_to_sync)
        return STATUS_OK;
    status st =
        c->is_walsender
            ? status_new(ST_PROTOCOL_VIOLATION,
                         "fastpath function calls not supported in a replication connection")
            : bind_take_call(a, body, &function, &v);

    if (st_ok(st))
        st = session_call_function(c->session, function, &v);
    else
        session_note_error(c->session);
    c->sink.has_answered_call = false;
    TRY_RETURN(connection_report(c, st));
    return connection_ready(c);
}

static status on_message(struct connection *c, char type, slice body)
{
    switch (type) {
    case 'Q':
        return on_query(c, body);
    case 'P':
    case 'B':
    case 'D':
    case 'E':
    case 'C':
        return on_extended(c, type, body);
    case 'S':
        return on_sync(c, body);
    case 'H':
        return wire_flush(&c->wire);
    case 'X':
        return STATUS_NO_DATA;
    case 'd': /* the rest of a failed COPY: discarded until the client notices */
    case 'c':
    case 'f':
        return STATUS_OK;
    case 'F':
        return on_call(c, body);
    default:
        return status_new(ST_PROTOCOL_VIOLATION, "invalid frontend message type %d",
                          (unsigned char)type);
    }
}

status connection_stopped(void)
{
    return status_new(ST_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
}

struct input_wait {
    struct conn *conn;
    uint64_t     deadline_us;
};

static status await_input(void *arg)
{
    const struct input_wait *w = arg;

    return conn_readable_wait(w->conn, w->deadline_us);
}

/* Send notifications as they arrive, until the client sends a message. */
static status notify_while_idle(struct connection *c, uint64_t deadline_us)
{
    struct input_wait w = {c->conn, deadline_us};

    while (c->idle && session_is_listening(c->session)) {
        status st = session_await_notifications(c->session, await_input, &w);

        if (st != STATUS_NO_DATA)
            return st;
        TRY_RETURN(connection_notify(c));
        if (c->stopping != STOP_NOT)
            return connection_stopped();
    }
    return STATUS_OK;
}

/* Read the next message, subject to the session's idle timeout. As in PostgreSQL, there is no
 * timeout in the middle of a pipeline or a COPY. */
static status next_message(struct connection *c, char *type, slice *body)
{
    status   st = c->forwarding != NULL ? c->router->watch_statement(c) : STATUS_OK;
    uint64_t deadline_us = c->at_rest ? session_idle_deadline_us(c->session) : 0;

    c->idle =
        c->at_rest && session_transaction_state(c->session) == 'I' && !wire_has_input(&c->wire);
    if (c->stopping == STOP_NOW || (c->stopping == STOP_WHEN_IDLE && c->idle)) {
        st_clear(st);
        return connection_stopped();
    }
    if (st_ok(st) && c->forwarding != NULL)
        st = c->router->watch_idle(c, deadline_us);
    if (st_ok(st))
        st = notify_while_idle(c, deadline_us);
    if (st_ok(st))
        st = wire_read_message(&c->wire, deadline_us, type, body);
    c->idle = false;
    if (status_code(st) ==
        ST_CANCELLED) { /* the server is stopping, or this session is being terminated */
        st_clear(st);
        return connection_stopped();
    }
    if (status_code(st) == ST_TIMED_OUT) {
        st_clear(st);
        return session_idle_error(c->session);
    }
    c->at_rest = false;
    return st;
}

/* A message was dropped for lack of memory: the statement that it belongs to fails. */
static status on_dropped(struct connection *c, char type, status st)
{
    if (c->skip_to_sync || type == 'd') { /* 'd': the rest of a COPY that failed */
        st_clear(st);
        return STATUS_OK;
    }
    session_note_error(c->session);
    TRY_RETURN(connection_report(c, st));
    if (type == 'Q' || type == 'F')
        return connection_ready(c);
    c->skip_to_sync = true;
    return STATUS_OK;
}

status connection_run(struct connection *c, char type, slice body, status read)
{
    status st = read;

    if (status_code(st) == ST_OUT_OF_MEMORY)
        st = on_dropped(c, type, st);
    else if (st_ok(st))
        st = on_message(c, type, body);
    arena_free(c->texts);
    c->texts = NULL;
    return st;
}

status connection_serve(struct connection *c)
{
    c->at_rest = true; /* the start-up has ended with ReadyForQuery */
    for (;;) {
        char   type = 0;
        slice  body = SLICE_EMPTY;
        status st = next_message(c, &type, &body);

        st = c->router != NULL ? c->router->run(c, type, body, st)
                               : connection_run(c, type, body, st);
        if (status_code(st) == ST_NO_DATA)
            return STATUS_OK;
        if (!st_ok(st))
            return session_explain_end(c->session, st);
    }
}

/* The startup phase (PostgreSQL 15, sections 55.2.1, 55.2.7, 55.2.10). Its packets have no type
 * byte, and are distinguished by their first word. */
#include "pgwire/connection.h"

#include "auth/throttle.h"
#include "base/assert.h"
#include "env/store_thread.h"
#include "env/tls/tls.h"
#include "login/login.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/monitor/wait_history.h"
#include "sql/session/server/workers.h"
#include "sql/types/text/string.h"

enum {
    CODE_CANCEL = 80877102,
    CODE_SSL = 80877103,
    CODE_GSSENC = 80877104,
    PROTOCOL_MAJOR = 3,
    SETTINGS_MAX = 64,
};

struct startup {
    struct session_start   start;
    struct session_setting settings[SETTINGS_MAX];
    const char            *unknown_options[SETTINGS_MAX]; /* _pq_.* names */
    size_t                 unknown_count;
    int                    minor;
};

/* The response is a single byte. Bytes after the request may come from a man in the middle, and
 * must not be mistaken for part of the encrypted stream (CVE-2021-23214). Those that arrive later
 * fail the handshake. */
static status answer_encryption(struct connection *c, bool accepts, uint64_t deadline_us)
{
    status st;

    if (wire_has_input(&c->wire))
        return status_new(ST_PROTOCOL_VIOLATION,
                          "received unencrypted data after an encryption request");
    buf_put_u8(&c->wire.out, accepts ? 'S' : 'N');
    TRY_RETURN(wire_flush(&c->wire));
    st = accepts ? tls_accept(c->tls, c->conn, TLS_FOR_CLIENTS, SLICE_EMPTY, deadline_us)
                 : STATUS_OK;
    if (st_ok(st))
        return st;
    st_clear(login_end(
        c->login, &(struct login_attempt){.client.peer = conn_peer(c->conn), .database = ""}, st));
    return STATUS_NO_DATA; /* TLS has alerted the client */
}

/* Wrong keys throttle only the session that they target. */
static void try_cancel(const struct connection *c, int32_t process_id, int32_t secret)
{
    struct throttle *throttle = login_throttle(c->login);
    uint64_t         pair =
        throttle_pair(throttle, conn_peer(c->conn), slice_make(&process_id, sizeof process_id));
    struct throttle_slot slot;
    /* Without a free slot the request is dropped: a delayed one could cancel the next statement. */
    status               st = throttle_acquire(throttle, pair, env_mono_us(c->env), &slot);

    if (st_ok(st) &&
        sql_server_cancel(sql_server_of_node(c->sql), (uint32_t)process_id, (uint32_t)secret))
        throttle_note_success(throttle, &slot);
    else if (st_ok(st))
        throttle_note_failure(throttle, &slot);
    st_clear(st);
}

STORE_THREAD_CALL_VOID(try_cancel, (const struct connection *, c), (int32_t, process_id),
                       (int32_t, secret));

/* A cancel request gets no response, whatever its outcome. */
static status cancel_request(struct connection *c, slice body)
{
    int32_t process_id, secret;

    TRY_RETURN(wire_take_i32(&body, &process_id));
    TRY_RETURN(wire_take_i32(&body, &secret));
    VIA_STORE_THREAD(try_cancel)(c, process_id, secret);
    return STATUS_NO_DATA;
}

static status add_setting(struct startup *s, const char *name, const char *value)
{
    if (strcmp(name, "user") == 0) {
        s->start.user = value;
    } else if (strcmp(name, "database") == 0) {
        s->start.database = value;
    } else if (strncmp(name, "_pq_.", 5) == 0) {
        if (s->unknown_count == SETTINGS_MAX)
            return status_new(ST_PROTOCOL_VIOLATION, "too many protocol options");
        s->unknown_options[s->unknown_count++] = name;
    } else if (strcmp(name, "replication") == 0) {
        s->start.is_walsender = strcmp(value, "database") == 0;
        if (!s->start.is_walsender && strcmp(value, "false") != 0 && strcmp(value, "off") != 0 &&
            strcmp(value, "0") != 0)
            return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                          "physical replication connections are not supported"),
                               "For logical replication, connect with replication=database.");
    } else {
        if (s->start.setting_count == SETTINGS_MAX)
            return status_new(ST_PROTOCOL_VIOLATION, "too many startup parameters");
        s->settings[s->start.setting_count++] = (struct session_setting){name, value};
    }
    return STATUS_OK;
}

/* A string of the packet. It must be UTF-8, because it appears in messages and views. */
static status take_text(slice *body, const char **out)
{
    status st = wire_take_cstr(body, out);

    if (st_ok(st))
        return string_check(slice_cstr(*out));
    st_clear(st);
    return status_new(ST_PROTOCOL_VIOLATION,
                      "invalid startup packet layout: expected terminator as last byte");
}

static status parse_startup(slice body, int32_t version, struct startup *s)
{
    *s = (struct startup){.minor = version & 0xffff};
    s->start.settings = s->settings;
    for (;;) {
        const char *name, *value;

        TRY_RETURN(take_text(&body, &name));
        if (name[0] == '\0')
            break;
        TRY_RETURN(take_text(&body, &value));
        TRY_RETURN(add_setting(s, name, value));
    }
    if (body.size > 0)
        return status_new(ST_PROTOCOL_VIOLATION,
                          "invalid startup packet layout: expected terminator as last byte");
    if (s->start.user == NULL || s->start.user[0] == '\0')
        return status_new(ST_INVALID_AUTHORIZATION,
                          "no PostgreSQL user name specified in startup packet");
    if (s->start.database == NULL || s->start.database[0] == '\0')
        s->start.database = s->start.user;
    return STATUS_OK;
}

/* A newer minor version or an unknown option is negotiated down, not refused. */
static void negotiate(struct connection *c, const struct startup *s)
{
    struct wire *w = &c->wire;

    if (s->minor == 0 && s->unknown_count == 0)
        return;
    wire_begin(w, 'v');
    wire_put_i32(w, PROTOCOL_MAJOR << 16);
    wire_put_i32(w, (int64_t)s->unknown_count);
    for (size_t i = 0; i < s->unknown_count; i++)
        wire_put_cstr(w, s->unknown_options[i]);
    wire_end(w);
}

static status open_timed(struct connection *c, const struct startup *s)
{
    struct work_timer timer = timing_begin_work(c->sql);
    status            st = session_open(c->sql, &s->start, &c->sink.base, &c->session);
    struct wait_owner owner = st_ok(st) ? wait_owner_of(c->session) : (struct wait_owner){0};

    timing_end_work(c->sql, timer, st_ok(st) ? &owner : NULL, SPAN_LOGIN);
    return st;
}

static status let_in(struct connection *c, struct startup *s, struct login_attempt *t)
{
    TRY_RETURN(connection_check_limit(c));
    negotiate(c, s);
    TRY_RETURN(connection_authenticate(c, t));
    s->start.is_reserved = !connection_admit(c);
    s->start.client_address = conn_peer(c->conn);
    if (conn_peer_port(c->conn) != 0)
        s->start.socket = (struct session_socket){conn_local(c->conn), conn_peer_port(c->conn),
                                                  conn_local_port(c->conn)};
    s->start.tls = conn_tls(c->conn);
    s->start.auth_method = t->method != NULL && strcmp(t->method, "trust") != 0 ? t->method : NULL;
    TRY_RETURN(open_timed(c, s));
    if (s->start.is_reserved)
        TRY_RETURN(connection_admit_superuser(c));
    t->process_id = session_process_id(c->session);
    t->audit_classes = session_audit_classes(c->session);
    return STATUS_OK;
}

static status open_session(struct connection *c, slice body, int32_t version, uint64_t deadline_us)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    struct login_attempt        t = {.arena = a,
                                     .client = login_client_of(conn_peer(c->conn), conn_tls(c->conn)),
                                     .deadline_us = deadline_us};
    struct startup              s;

    TRY_RETURN(
        parse_startup(arena_copy(a, body), version, &s)); /* further reads reuse the buffer */
    t.user = s.start.user;
    t.database = s.start.database;
    TRY_RETURN(login_end(c->login, &t, let_in(c, &s, &t)));
    wire_charge_to(&c->wire, session_account(c->session));
    c->is_walsender = s.start.is_walsender;
    if (c->is_walsender) /* its snapshots and slots belong to this node's session */
        c->router = NULL;
    c->wire.recoder = session_recoder(c->session);
    wire_begin(&c->wire, 'K');
    wire_put_i32(&c->wire, session_process_id(c->session));
    wire_put_i32(&c->wire, session_secret(c->session));
    wire_end(&c->wire);
    wire_begin(&c->wire, 'Z');
    buf_put_u8(&c->wire.out, (uint8_t)session_transaction_state(c->session));
    wire_end(&c->wire);
    return wire_flush(&c->wire);
}

status connection_start(struct connection *c, uint64_t deadline_us)
{
    bool asked_ssl = false, asked_gss = false;

    for (;;) {
        slice   body;
        int32_t code;

        TRY_RETURN(wire_read_startup(&c->wire, deadline_us, &body));
        TRY_RETURN(wire_take_i32(&body, &code));
        if (code == CODE_CANCEL)
            return cancel_request(c, body);
        if ((code == CODE_SSL && !asked_ssl) || (code == CODE_GSSENC && !asked_gss)) {
            asked_ssl |= code == CODE_SSL;
            asked_gss |= code == CODE_GSSENC;
            TRY_RETURN(answer_encryption(c, code == CODE_SSL && c->tls != NULL, deadline_us));
            continue;
        }
        if (code >> 16 != PROTOCOL_MAJOR)
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "unsupported frontend protocol %d.%d: server supports 3.0 to 3.0",
                              (int)((uint32_t)code >> 16), (int)(code & 0xffff));
        return open_session(c, body, code, deadline_us);
    }
}

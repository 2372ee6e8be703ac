#include "subscriber/source.h"

#include <stdlib.h>

#include "env/tls/tls.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/text/string.h"
#include "env/spans.h"

enum {
    WRITE_US = 60 * 1000 * 1000,
    VERSION_MIN = 10,
    SENDER_TIMEOUT_VERSION_MIN = 12,
    SQLSTATE_SIZE = 5,
    RESULT_SIZE_MAX = 64 << 20
};

/* The first four make text values exact. With row_security off, a policy causes an error instead
 * of an incomplete copy. If this machine fails, the keepalives release its snapshots and slots. */
#define SETTINGS                                                                                   \
    "('datestyle', 'ISO'), ('intervalstyle', 'postgres'), ('extra_float_digits', '3'), "           \
    "('lc_monetary', 'C'), ('search_path', ''), ('standard_conforming_strings', 'on'), "           \
    "('quote_all_identifiers', 'off'), ('row_security', 'off'), ('statement_timeout', '0'), "      \
    "('lock_timeout', '0'), ('idle_in_transaction_session_timeout', '0'), "                        \
    "('idle_session_timeout', '0'), ('transaction_timeout', '0'), ('tcp_keepalives_idle', '15'), " \
    "('tcp_keepalives_interval', '5'), ('tcp_keepalives_count', '5')"

/* ---- texts ---- */

status source_text(struct arena *a, bool is_sql_ascii, slice bytes, char **out)
{
    SCOPED(buf) struct buf wide = {.heap = arena_heap(a)};

    if (is_sql_ascii) {
        sql_ascii_widen(bytes, &wide);
        bytes = buf_slice(&wide);
    }
    *out = arena_cstr(a, bytes);
    return string_check(bytes);
}

/* The inverse. The result may be in `b`. */
static const char *bytes_of(bool is_sql_ascii, const char *text, struct buf *b)
{
    if (!is_sql_ascii)
        return text;
    sql_ascii_narrow(slice_cstr(text), b);
    return buf_cstr(b);
}

/* ---- connecting ---- */

void source_close(struct source *s)
{
    if (s == NULL)
        return;
    wire_deinit(&s->wire);
    conn_close(s->conn);
    tls_free(s->tls);
    env_mutex_deinit(&s->writing);
    heap_free(s);
}

/* A pooler refuses settings in the startup packet. Those that the source lacks are skipped. */
static const char *settings_query(struct arena *a, const char *more, bool is_local)
{
    return arena_printf(
        a,
        "SELECT pg_catalog.set_config(name, value, %s) FROM (VALUES " SETTINGS
        "%s) s (name, value) WHERE pg_catalog.current_setting(name, true) IS NOT NULL",
        is_local ? "true" : "false", more);
}

/* While PostgreSQL skips unpublished changes, it responds only after half of wal_sender_timeout. */
static status set_up_replication(struct source *s, struct arena *a)
{
    const char *timeout = "";

    if (s->silence_us != 0 && s->version >= SENDER_TIMEOUT_VERSION_MIN)
        timeout = arena_printf(a, ", ('wal_sender_timeout', '%llu')",
                               (unsigned long long)s->silence_us / 1000);
    return source_query(s, a, settings_query(a, timeout, false), NULL);
}

status source_begin_transaction(struct source *s, struct arena *a, const char *snapshot)
{
    const char *import = "";

    if (snapshot != NULL)
        import = arena_printf(a, "SET TRANSACTION SNAPSHOT %s; ", source_quote(a, '\'', snapshot));
    status st =
        source_query(s, a,
                     arena_printf(a, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; %s%s",
                                  import, settings_query(a, "", true)),
                     NULL);

    /* A snapshot ends with the session that exported it. The publisher then reports a bad value or
     * an unknown object, but another attempt can succeed. */
    if (!st_ok(st) && snapshot != NULL &&
        (strcmp(status_sqlstate(st), "22023") == 0 || strcmp(status_sqlstate(st), "42704") == 0))
        return status_show_as(st, "08006");
    return st;
}

static status check_kind(struct source *s, struct arena *a, enum server_kind wanted)
{
    struct source_rows rows = {.width = 2};
    bool               is_standby, is_read_only;

    if (wanted == SERVER_ANY)
        return STATUS_OK;
    TRY_RETURN(source_query(s, a,
                            "SELECT pg_catalog.pg_is_in_recovery(), "
                            "pg_catalog.current_setting('transaction_read_only')",
                            &rows));
    if (rows.count != 1)
        return source_unexpected('D');
    is_standby = rows.cells[0][0] == 't';
    is_read_only = strcmp(rows.cells[1], "on") == 0;
    if (wanted == (is_standby ? SERVER_STANDBY : SERVER_PRIMARY) ||
        wanted == (is_read_only ? SERVER_READ_ONLY : SERVER_READ_WRITE))
        return STATUS_OK;
    return status_new(ST_CONNECTION_FAILURE, "the server does not match target_session_attrs");
}

static status connect_to(struct source *s, struct arena *a, const struct conninfo *c,
                         const struct source_host *host, const char *const *parameters)
{
    uint64_t deadline_us = env_deadline(s->env, c->timeout_us);

    TRY_RETURN(env_connect(s->env, host->address, host->port, deadline_us, &s->conn));
    conn_set_keep_alive(s->conn,
                        &(struct conn_keep_alive){.idle_s = 30, .interval_s = 10, .count = 3});
    s->wire.conn = s->conn;
    TRY_RETURN(source_log_in(s, a, c, host, parameters, deadline_us));
    if (s->version < VERSION_MIN)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "it is older than PostgreSQL %d", VERSION_MIN);
    return check_kind(s, a, c->server_kind);
}

status source_open(struct env *env, const struct source_options *o, bool is_replication,
                   struct source **out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    SCOPED(buf) struct buf      causes = {.heap = env_heap(env)};
    SCOPED(buf) struct buf      bytes = {.heap = env_heap(env)};
    struct conninfo             c;

    TRY_RETURN(conninfo_parse(a, bytes_of(o->is_sql_ascii, o->conninfo, &bytes), &c));
    TRY_RETURN(conninfo_check_allowed(&c, o->allowed));
    c.user = c.user != NULL ? c.user : o->user;
    /* clang-format off */
    const char *parameters[] = {
        "user", c.user,
        "database", c.database != NULL ? c.database : c.user,
        "application_name", c.application != NULL ? c.application : o->application,
        "client_encoding", o->is_sql_ascii ? "SQL_ASCII" : "UTF8",
        "options", c.options,
        "replication", is_replication ? "database" : NULL, NULL};
    /* clang-format on */

    for (size_t i = 0; i < c.host_count; i++) {
        struct source    *s = heap_must_alloc(env_heap(env), 1, sizeof *s);
        struct span_timer timer;
        status            st;

        *s = (struct source){env, .opened_us = env_mono_us(env), .silence_us = o->silence_us,
                             .is_sql_ascii = o->is_sql_ascii};
        env_mutex_init(&s->writing);
        wire_init(&s->wire, NULL, env_heap(env));
        s->wire.is_client = true;
        span_begin_for(env, &timer, SPAN_RECEIVE, SUBJECT_SOURCE);
        st = span_end_with(env, &timer, connect_to(s, a, &c, &c.hosts[i], parameters));
        if (st_ok(st) && is_replication)
            st = set_up_replication(s, a);
        if (st_ok(st)) {
            *out = s;
            return st;
        }
        source_close(s);
        if (env_cancelled(env))
            return st;
        buf_printf(&causes, "%s%s", i > 0 ? "; " : "", status_message(st));
        st_clear(st);
    }
    return status_new(ST_CONNECTION_FAILURE, "could not connect to the publisher: %s",
                      buf_cstr(&causes));
}

/* ---- messages ---- */

status source_send(struct source *s, char type, slice body)
{
    char   head[5] = {type};
    slice  parts[] = {slice_from(slice_make(head, sizeof head), type == 0), body};
    status st;

    put_u32be(head + 1, (uint32_t)body.size + 4);
    TRY_RETURN(env_mutex_lock(s->env, &s->writing, 0));
    st = conn_write(s->conn, parts, body.size > 0 ? 2 : 1, env_deadline(s->env, WRITE_US));
    env_mutex_unlock(s->env, &s->writing);
    return st;
}

static bool is_text(const char *text)
{
    status st = string_check(slice_cstr(text));
    bool   is_valid = st_ok(st);

    st_clear(st);
    return is_valid;
}

/* Its code has no meaning on this side, so it is only shown. */
static status parse_error(slice body)
{
    const char *message = "unreadable error", *sqlstate = "", *detail = NULL, *hint = NULL, *text;
    uint8_t     field;
    status      st;

    while (body.size > 1) {
        TRY_RETURN(wire_take_u8(&body, &field));
        TRY_RETURN(wire_take_cstr(&body, &text));
        if (!is_text(text))
            continue;
        message = field == 'M' ? text : message;
        sqlstate = field == 'C' ? text : sqlstate;
        detail = field == 'D' ? text : detail;
        hint = field == 'H' ? text : hint;
    }
    st = status_new(ST_CONNECTION_FAILURE, "the publisher reports: %s", message);
    if (strlen(sqlstate) == SQLSTATE_SIZE && sqlstate[0] > '0' && sqlstate[0] <= 'Z')
        st = status_show_as(st, sqlstate);
    if (detail != NULL)
        st = status_detail(st, "%s", detail);
    return hint != NULL ? status_hint(st, "%s", hint) : st;
}

static status note_parameter(struct source *s, slice body)
{
    const char *name, *value;

    TRY_RETURN(wire_take_cstr(&body, &name));
    TRY_RETURN(wire_take_cstr(&body, &value));
    if (strcmp(name, "server_version") == 0)
        s->version = (int)MIN(strtoul(value, NULL, 10), (unsigned long)INT16_MAX);
    return STATUS_OK;
}

static status connection_lost(status cause)
{
    status st = status_new(ST_CONNECTION_FAILURE, "the connection to the publisher has ended");

    if (cause != STATUS_NO_DATA)
        st = status_detail(st, "%s", status_message(cause));
    st_clear(cause);
    return st;
}

status source_read(struct source *s, uint64_t deadline_us, char *type, slice *body)
{
    if (deadline_us == 0 && s->silence_us != 0)
        deadline_us = env_deadline(s->env, MAX(s->silence_us, env_mono_us(s->env) - s->opened_us));
    do {
        status st = wire_read_message(&s->wire, deadline_us, type, body);

        if (status_code(st) == ST_TIMED_OUT || status_code(st) == ST_CANCELLED)
            return st;
        if (!st_ok(st))
            return connection_lost(st);
        if (*type == 'E')
            return parse_error(*body);
        if (*type == 'S')
            TRY_RETURN(note_parameter(s, *body));
        if (env_yield_due(s->env))
            env_yield(s->env);
    } while (*type == 'N' || *type == 'S');
    return STATUS_OK;
}

status source_unexpected(char type)
{
    return status_new(ST_CONNECTION_FAILURE, "unexpected message type 0x%02X from the publisher",
                      (uint8_t)type);
}

/* ---- queries ---- */

static status send_query(struct source *s, const char *sql)
{
    SCOPED(buf) struct buf bytes = {.heap = env_heap(s->env)};

    sql = bytes_of(s->is_sql_ascii, sql, &bytes);
    return source_send(s, 'Q', slice_make(sql, strlen(sql) + 1));
}

status source_begin(struct source *s, const char *sql, char expected)
{
    char  type;
    slice body;

    TRY_RETURN(send_query(s, sql));
    TRY_RETURN(source_read(s, 0, &type, &body));
    return type == expected ? STATUS_OK : source_unexpected(type);
}

status source_take_field(slice *row, slice *out)
{
    int32_t size;

    *out = SLICE_EMPTY;
    TRY_RETURN(wire_take_i32(row, &size));
    return size >= 0 ? wire_take_bytes(row, (size_t)size, out) : STATUS_OK;
}

static status keep_row(const struct source *s, struct arena *a, slice row, struct source_rows *out,
                       size_t *capacity)
{
    slice field;

    ASSERT(out->width > 0);
    TRY_RETURN(wire_take_i16(&row, &(int16_t){0}));
    for (size_t at = out->count * out->width; at < (out->count + 1) * out->width; at++) {
        TRY_RETURN(source_take_field(&row, &field));
        ARENA_GROW(a, out->cells, at, *capacity);
        TRY_RETURN(source_text(a, s->is_sql_ascii, field, &out->cells[at]));
    }
    out->count++;
    return arena_size(a) <= RESULT_SIZE_MAX
               ? STATUS_OK
               : status_too_large("the publisher's catalog", arena_size(a), RESULT_SIZE_MAX);
}

static status read_result(struct source *s, struct arena *a, struct source_rows *out)
{
    size_t capacity = 0;
    char   type = 0;
    slice  body;

    while (type != 'Z') {
        TRY_RETURN(source_read(s, 0, &type, &body));
        if (type == 'D' && out != NULL)
            TRY_RETURN(keep_row(s, a, body, out, &capacity));
    }
    return STATUS_OK;
}

status source_finish(struct source *s)
{
    return read_result(s, NULL, NULL);
}

status source_query(struct source *s, struct arena *a, const char *sql, struct source_rows *out)
{
    TRY_RETURN(send_query(s, sql));
    return read_result(s, a, out);
}

const char *source_quote_list(struct arena *a, char quote, char *const *texts, size_t count)
{
    SCOPED(buf) struct buf list = {.heap = arena_heap(a)};

    for (size_t i = 0; i < count; i++)
        buf_printf(&list, "%s%s", i > 0 ? "," : "", source_quote(a, quote, texts[i]));
    return arena_cstr(a, buf_slice(&list));
}

const char *source_quote(struct arena *a, char quote, const char *text)
{
    char *quoted = ARENA_ARRAY(a, char, 2 * strlen(text) + 3), *at = quoted;

    for (*at++ = quote; *text != '\0'; *at++ = *text++)
        if (*text == quote)
            *at++ = quote;
    *at = quote;
    return quoted;
}

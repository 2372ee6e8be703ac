/* The connection to one database, and the steps of steps.sql. */
#include <poll.h>

#include "base/ascii.h"
#include "client/connect.h"
#include "migrate/migrate_internal.h"

enum { POLL_MS = 50, RETRY_MS = 100, LOCK_ATTEMPTS = 100, UNDO_US = 30 * 1000 * 1000 };

extern const char migrate_steps_sql[];

status migration_sleep(const struct migration *m, int ms)
{
    if (m->is_interrupted() && !m->is_undoing)
        return status_new(ST_CANCELLED, "interrupted");
    if (m->now_us() > m->deadline_us)
        return status_new(ST_TIMED_OUT, "timed out");
    poll(NULL, 0, ms);
    return STATUS_OK;
}

void migration_begin_undo(struct migration *m)
{
    m->is_undoing = true;
    m->deadline_us = m->now_us() + UNDO_US;
}

/* ---- queries ---- */

/* A server that stops responding must not prolong the write pause, so this cannot use PQexec(). */
static status query_once(struct migration_side *s, const char *sql)
{
    status st = STATUS_OK;

    if (!PQsendQuery(s->conn, sql))
        return status_new(ST_CONNECTION_FAILURE, "the connection was lost");
    for (;;) {
        while (PQconsumeInput(s->conn) && PQisBusy(s->conn)) {
            status late = migration_sleep(s->migration, 0);

            if (!st_ok(late)) {
                st_clear(st);
                side_close(s);
                return late;
            }
            poll(&(struct pollfd){.fd = PQsocket(s->conn), .events = POLLIN}, 1, POLL_MS);
        }
        PGresult *result = PQgetResult(s->conn);

        if (result == NULL)
            return st;
        PQclear(s->result);
        s->result = result;
        if (st_ok(st))
            st = connect_result(s->conn, result);
    }
}

status side_query(struct migration_side *s, const char *sql)
{
    bool may_retry = PQtransactionStatus(s->conn) == PQTRANS_IDLE;

    for (;;) {
        status           st = query_once(s, sql);
        enum status_code code = status_code(st);

        if (!may_retry || (code != ST_SERIALIZATION && code != ST_DEADLOCK &&
                           code != ST_LOCK_NOT_AVAILABLE && code != ST_OBJECT_IN_USE))
            return status_wrap(st, "at the %s", s->name);
        st_clear(st);
        TRY_RETURN(query_once(s, "ROLLBACK"));
        TRY_RETURN(status_wrap(migration_sleep(s->migration, RETRY_MS),
                               "could not get a lock at the %s", s->name));
    }
}

/* Connection strings and SQL's escape strings have the same syntax. */
static void put_quoted(struct buf *out, const char *text)
{
    buf_put_u8(out, '\'');
    for (; *text != '\0'; text++)
        buf_printf(out, "%s%c", *text == '\'' || *text == '\\' ? "\\" : "", *text);
    buf_put_u8(out, '\'');
}

static void expand(slice name, const char *const *arguments, struct buf *out)
{
    SCOPED(buf) struct buf heading = {0};

    buf_printf(&heading, "\n--@ %.*s:", SLICE_FMT(name));
    const char *at = strstr(migrate_steps_sql, buf_cstr(&heading));

    ASSERT(at != NULL);
    for (at = strchr(at + 1, '\n'); *at != '\0' && strncmp(at, "\n\n", 2) != 0; at++) {
        if (*at != '{') {
            buf_append(out, at, 1);
            continue;
        }
        slice word = slice_make(at + 1, strcspn(at + 1, "}"));

        if (ascii_is_digit(at[1])) {
            buf_put_u8(out, 'E');
            put_quoted(out, arguments[at[1] - '1']);
        } else {
            expand(word, arguments, out);
        }
        at += word.size + 1;
    }
}

status side_run(struct migration_side *s, const char *const *step)
{
    SCOPED(buf) struct buf sql = {0};

    expand(slice_cstr(step[0]), step + 1, &sql);
    return side_query(s, buf_cstr(&sql));
}

static void clear_result(void *result)
{
    PQclear(result);
}

const PGresult *side_keep_result(struct migration_side *s)
{
    PGresult *result = s->result;

    s->result = NULL;
    arena_on_end(s->migration->arena, clear_result, result);
    return result;
}

status side_execute_result(struct migration_side *from, struct migration_side *to)
{
    const PGresult *statements = side_keep_result(from);

    for (int i = 0; i < PQntuples(statements); i++)
        TRY_RETURN(side_query(to, PQgetvalue(statements, i, 0)));
    return STATUS_OK;
}

status side_generate(struct migration_side *from, struct migration_side *to,
                     const char *const *step)
{
    TRY_RETURN(side_run(from, step));
    return side_execute_result(from, to);
}

const char *side_cell(const struct migration_side *s, int column)
{
    return PQntuples(s->result) > 0 ? PQgetvalue(s->result, 0, column) : "";
}

const char *side_copy_cell(const struct migration_side *s, int column)
{
    return arena_strdup(s->migration->arena, side_cell(s, column));
}

bool side_is_true(const struct migration_side *s, int column)
{
    return side_cell(s, column)[0] == 't';
}

/* ---- connections ---- */

static const char *option_value(const PQconninfoOption *o, const char *keyword)
{
    for (; o != NULL && o->keyword != NULL; o++)
        if (strcmp(o->keyword, keyword) == 0)
            return o->val;
    return NULL;
}

status side_database(const struct migration_side *s, const char **out)
{
    PQconninfoOption *options =
        PQconninfoParse(s->url, NULL); /* its message may quote a password */

    *out = arena_strdup(s->migration->arena, option_value(options, "dbname"));
    PQconninfoFree(options);
    if (*out == NULL)
        return status_new(ST_SYNTAX_ERROR, "--%s must be a URL that names a database", s->name);
    return STATUS_OK;
}

const char *side_conninfo(const struct migration_side *s, const char *more)
{
    static const char *const keywords[] = {"host",     "hostaddr", "port",    "user",
                                           "password", "dbname",   "sslmode", "sslrootcert",
                                           "sslcert",  "sslkey"};
    PQconninfoOption        *options = PQconninfo(s->conn);
    SCOPED(buf) struct buf   text = {0};

    for (size_t i = 0; i < ARRAY_LEN(keywords); i++) {
        const char *value = strcmp(keywords[i], "password") == 0
                                ? PQpass(s->conn) /* also knows ~/.pgpass */
                                : option_value(options, keywords[i]);

        if (value != NULL && value[0] != '\0') {
            buf_printf(&text, " %s=", keywords[i]);
            put_quoted(&text, value);
        }
    }
    PQconninfoFree(options);
    return arena_printf(s->migration->arena, "%s %s", buf_cstr(&text), more != NULL ? more : "");
}

status side_open(struct migration_side *s, const char *database)
{
    if (database == NULL)
        TRY_RETURN(side_database(s, &database));
    side_close(s);
    s->conn = connect_attempt(&(struct connect_target){
        .program = "linera-admin migrate", .url = s->url, .database = database});
    if (PQstatus(s->conn) != CONNECTION_OK)
        return status_hint(connect_failure(s->conn), "check --%s", s->name);
    TRY_RETURN(RUN(s, "session"));
    s->is_linera = side_is_true(s, 0);
    if (!side_is_true(s, 1))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "role \"%s\" must be a superuser at the %s",
                          PQuser(s->conn), s->name);
    return s->is_linera ? STATUS_OK : RUN(s, "postgresql_session");
}

status side_open_extra(struct migration_side *s, const char *database)
{
    struct migration *m = s->migration;

    side_close(&m->extra);
    m->extra = (struct migration_side){.migration = m, .name = s->name, .url = s->url};
    return side_open(&m->extra, database);
}

void side_close(struct migration_side *s)
{
    PQclear(s->result);
    PQfinish(s->conn);
    s->result = NULL;
    s->conn = NULL;
}

void migration_close(struct migration *m)
{
    side_close(&m->extra);
    side_close(&m->source);
    side_close(&m->target);
}

/* The session of a killed command may take a moment to end. */
static status lock(struct migration_side *s)
{
    for (int i = 0; i < LOCK_ATTEMPTS; i++) {
        TRY_RETURN(RUN(s, "lock"));
        if (side_is_true(s, 0))
            return STATUS_OK;
        TRY_RETURN(migration_sleep(s->migration, RETRY_MS));
    }
    return status_new(ST_OBJECT_IN_USE, "another migrate command is using the %s", s->name);
}

status side_load(struct migration_side *s, bool locks)
{
    if (PQstatus(s->conn) != CONNECTION_OK)
        TRY_RETURN(side_open(s, NULL));
    if (locks)
        TRY_RETURN(lock(s));
    TRY_RETURN(RUN(s, "is_installed"));
    if (!side_is_true(s, 0))
        return STATUS_OK;
    TRY_RETURN(RUN(s, "state"));
    if (strcmp(side_cell(s, 1), s->name) != 0)
        return status_new(ST_WRONG_STATE, "--%s names the %s of a migration", s->name,
                          side_cell(s, 1));
    s->id = side_copy_cell(s, 0);
    s->slot = arena_printf(s->migration->arena, "linera_migrate_%s_%s", s->id, s->name);
    s->epoch = strtol(side_cell(s, 2), NULL, 10);
    s->is_finishing = side_is_true(s, 3);
    s->is_fenced = side_is_true(s, 4);
    return STATUS_OK;
}

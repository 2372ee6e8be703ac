/* Runs queries, and the steps of the SQL files. */
#include <poll.h>

#include "base/ascii.h"
#include "client/connect.h"
#include "migrate/migrate_internal.h"

enum { POLL_MS = 50, RETRY_MS = 100, UNDO_US = 30 * 1000 * 1000 };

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

/* The literal may stand between dollar quotes. */
void put_quoted(struct buf *out, const char *text)
{
    buf_put_u8(out, '\'');
    for (; *text != '\0'; text++)
        buf_printf(out, "%s%c", strchr("'\\$", *text) != NULL ? "\\" : "", *text);
    buf_put_u8(out, '\'');
}

const char *json_take_text(struct arena *a, cJSON *json)
{
    char       *text = cJSON_PrintUnformatted(json);
    const char *copy = arena_strdup(a, text != NULL ? text : "[]");

    cJSON_free(text);
    cJSON_Delete(json);
    return copy;
}

static const char *find_step(const char *prefix, slice name)
{
    SCOPED(buf) struct buf heading = {0};

    buf_printf(&heading, "\n--@ %s%.*s:", prefix, SLICE_FMT(name));
    return strstr(migrate_steps_sql, buf_cstr(&heading));
}

static void expand(const struct migration *m, slice name, const char *const *arguments,
                   struct buf *out)
{
    const char *at = m->follows_schema ? find_step("standby ", name) : NULL;

    at = at != NULL ? at : find_step("", name);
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
        } else if (slice_eq_cstr(word, "choice")) {
            buf_put_u8(out, 'E');
            put_quoted(out, migration_choice(m));
            buf_append_cstr(out, "::pg_catalog.text[]");
        } else {
            expand(m, word, arguments, out);
        }
        at += word.size + 1;
    }
}

status side_run(struct migration_side *s, const char *const *step)
{
    SCOPED(buf) struct buf sql = {0};

    expand(s->migration, slice_cstr(step[0]), step + 1, &sql);
    return side_query(s, buf_cstr(&sql));
}

status migration_run_both(struct migration *m, const char *const *step)
{
    TRY_RETURN(side_run(&m->source, step));
    return side_run(&m->target, step);
}

void side_roll_back(struct migration_side *s)
{
    if (side_is_open(s) && PQtransactionStatus(s->conn) != PQTRANS_IDLE)
        st_clear(side_query(s, "ROLLBACK"));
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

status side_read_texts(struct migration_side *s, const char *const *step, struct named_texts *out)
{
    TRY_RETURN(side_run(s, step));
    const PGresult *rows = side_keep_result(s);
    size_t          count = (size_t)PQntuples(rows);

    *out = (struct named_texts){ARENA_ARRAY(s->migration->arena, struct named_text, count), count,
                                count};
    for (int i = 0; i < PQntuples(rows); i++)
        out->items[i] = (struct named_text){PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1)};
    return STATUS_OK;
}

status side_execute_result(struct migration_side *from, struct migration_side *to)
{
    const PGresult *statements = side_keep_result(from);

    for (int i = 0; i < PQntuples(statements); i++)
        TRY_RETURN(side_query(to, PQgetvalue(statements, i, 0)));
    return STATUS_OK;
}

status side_find_filled(struct migration_side *s, struct difference **tables)
{
    const PGresult *queries = side_keep_result(s);

    *tables = NULL;
    for (int i = PQntuples(queries) - 1; i >= 0; i--) {
        TRY_RETURN(side_query(s, PQgetvalue(queries, i, 0)));
        if (PQntuples(s->result) > 0)
            *tables = difference_push(s->migration->arena, *tables, side_cell(s, 0));
    }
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

bool side_is_open(const struct migration_side *s)
{
    return PQstatus(s->conn) == CONNECTION_OK;
}

status side_print_warnings(struct migration_side *s, const char *const *step)
{
    TRY_RETURN(side_run(s, step));
    for (int i = 0; i < PQntuples(s->result); i++)
        fprintf(stderr, "warning: %s\n", PQgetvalue(s->result, i, 0));
    return STATUS_OK;
}

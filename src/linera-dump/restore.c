/* linera-dump restore: a resumable restore of an SQL dump. The dump runs in steps, each at most
 * once.
 *
 * A step is a group of statements, or a chunk of a COPY. Step boundaries depend only on the input.
 * Each step is one transaction, which first inserts the step's number and digest into a table in
 * the target database. If that row exists, the step is already done. If a transaction of a killed
 * run still holds the row, the insert waits for its outcome.
 *
 * Jobs take turns reading the next step. Consecutive COPY chunks run in parallel, and so do
 * consecutive index builds. Any other step runs alone. */
#include "transfer.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>
#include <xxhash.h>

#include "dump/schema/script.h"
#include "dump/tabular/unpack.h"

#define STEPS "linera_restore.steps"
#define BEGIN "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE"
/* For the program's own DDL, which the dump's event triggers must not see. */
#define BEGIN_UNSEEN                                                                               \
    BEGIN "; SELECT pg_catalog.set_config(name, 'off', true) FROM pg_catalog.pg_settings "         \
          "WHERE name = 'event_triggers' AND pg_catalog.current_setting('is_superuser')::boolean"

/* A run can resume another only if both use the same step boundaries. */
enum { STEP_SIZE = 4 << 20, STEP_STATEMENTS = 100 };
enum { ATTEMPTS = 20, BACKOFF_US = 10000, SEND_SIZE = 128 << 10 };

struct step {
    uint64_t          number, digest;
    struct arena     *arena;
    struct statement *statements; /* the first one determines how the step runs */
    size_t            count, capacity;
    struct buf        rows;
};

/* The dump as a stream, whether it is plain, gzip or zstd. */
struct packed {
    struct byte_source bytes;
    FILE              *file;
    struct unpacker   *unpacker;
    status             failure; /* which the stream can report only as EIO */
};

struct restore {
    struct jobs   jobs;
    /* Statistics only. */
    atomic_ullong rows, skipped;

    /* Steps that run in parallel hold it for reading. */
    pthread_rwlock_t running;

    pthread_mutex_t  mutex; /* guards the members below, and all connections while no step runs */
    struct script    script;
    struct statement next; /* read ahead; a COPY stays here until its last row */
    enum statement_kind previous;
    uint64_t            step_count;
    bool                has_rows;
    bool                has_set_isolation;
};

/* ---- reading ---- */

static status read_packed(struct byte_source *bytes, void *to, size_t size, size_t *got)
{
    FILE *file = CONTAINER_OF(bytes, struct packed, bytes)->file;

    *got = fread(to, 1, size, file);
    if (!ferror(file))
        return STATUS_OK;
    bool   is_directory = errno == EISDIR;
    status st = status_new(ST_IO_ERROR, "could not read the dump: %s", strerror(errno));
    return is_directory ? status_hint(st, "use pg_restore for a pg_dump directory, and "
                                          "\"linera-admin restore\" for a backup")
                        : st;
}

static ssize_t read_unpacked(void *cookie, char *to, size_t size)
{
    struct packed *p = cookie;
    size_t         got = 0;

    if (st_ok(p->failure))
        p->failure = unpacker_read(p->unpacker, to, size, &got);
    errno = EIO;
    return st_ok(p->failure) ? (ssize_t)got : -1;
}

static status open_unpacked(struct packed *p, FILE **out)
{
    TRY_RETURN(unpacker_open(&p->bytes, &p->unpacker));
    *out = fopencookie(p, "r", (cookie_io_functions_t){.read = read_unpacked});
    return *out != NULL ? STATUS_OK : STATUS_OOM;
}

static bool runs_in_parallel(enum statement_kind kind)
{
    return kind == STATEMENT_COPY || kind == STATEMENT_INDEX;
}

/* Before any rows are loaded, a table scan is as fast as any other statement. */
static bool is_own_step(const struct restore *r, enum statement_kind kind)
{
    return runs_in_parallel(kind) || kind == STATEMENT_SETTING || kind == STATEMENT_END ||
           (kind == STATEMENT_SCAN && r->has_rows);
}

static size_t take_statement(struct restore *r, struct step *s)
{
    size_t size = strlen(r->next.text) + 1;

    ARENA_GROW(s->arena, s->statements, s->count, s->capacity);
    s->statements[s->count++] =
        (struct statement){r->next.kind, arena_strdup(s->arena, r->next.text), r->next.line};
    s->digest = XXH3_64bits_withSeed(r->next.text, size, s->digest);
    return size;
}

static status read_rows(struct restore *r, struct step *s)
{
    take_statement(r, s);
    s->statements[0].line = r->script.line; /* the line before the first row */
    TRY_RETURN(script_rows(&r->script, STEP_SIZE, &s->rows));
    s->digest = XXH3_64bits_withSeed(s->rows.data, s->rows.size, s->digest);
    r->has_rows = true;
    return r->script.has_rows ? STATUS_OK : script_next(&r->script, &r->next);
}

/* A step must end under the role that began it, because only that role may write the steps
 * table. */
static status read_step(struct restore *r, struct step *s)
{
    bool   is_alone = is_own_step(r, r->next.kind), is_other_role = false;
    size_t size = 0;

    arena_reset(s->arena);
    buf_reset(&s->rows);
    *s = (struct step){++r->step_count, r->script.identity, s->arena, .rows = s->rows};
    if (r->next.kind == STATEMENT_COPY)
        return read_rows(r, s);
    do {
        if (is_other_role && is_own_step(r, r->next.kind))
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "line %" PRIu64 ": the dump does not reset its role", r->next.line);
        is_other_role = r->next.kind == STATEMENT_SET_ROLE ||
                        (is_other_role && r->next.kind != STATEMENT_RESET_ROLE);
        size += take_statement(r, s);
        TRY_RETURN(script_next(&r->script, &r->next));
    } while (is_other_role || (!is_alone && !is_own_step(r, r->next.kind) &&
                               s->count < STEP_STATEMENTS && size < STEP_SIZE));
    return STATUS_OK;
}

/* ---- one step ---- */

static status at_line(status st, uint64_t line)
{
    return status_wrap(st, "line %" PRIu64, line);
}

/* Adds the rows of an INSERT to *rows. */
static status run_statement(PGconn *conn, const struct statement *x, uint64_t *rows)
{
    PGresult *result;
    status    st = STATUS_OK;

    TRY_RETURN(at_line(server_query(conn, x->text, NULL, &result), x->line));
    if (slice_starts_with(slice_cstr(PQcmdStatus(result)), SLICE_LIT("INSERT ")))
        *rows += strtoull(PQcmdTuples(result), NULL, 10);
    for (int i = 0; x->kind == STATEMENT_GENERATOR && st_ok(st) && i < PQntuples(result); i++)
        st = at_line(
            server_query(conn, PQnfields(result) > 0 ? PQgetvalue(result, i, 0) : "", NULL, NULL),
            x->line);
    PQclear(result);
    return st;
}

static status run_copy(PGconn *conn, const struct step *s, uint64_t *rows)
{
    const struct statement *x = s->statements;

    TRY_RETURN(run_statement(conn, x, rows));
    for (slice rest = buf_slice(&s->rows); rest.size > 0; rest = slice_from(rest, SEND_SIZE))
        if (PQputCopyData(conn, rest.data, (int)MIN(rest.size, (size_t)SEND_SIZE)) != 1)
            break; /* the result has the reason */
    PQputCopyEnd(conn, NULL);

    PGresult   *result = PQgetResult(conn);
    const char *context = PQresultErrorField(result, PG_DIAG_CONTEXT);
    const char *place = context != NULL ? strstr(context, ", line ") : NULL;
    status      st = connect_result(conn, result);

    if (st_ok(st))
        *rows = strtoull(PQcmdTuples(result), NULL, 10);
    else if (place != NULL)
        st = at_line(st, x->line + strtoull(place + strlen(", line "), NULL, 10));
    else
        st = status_wrap(st, "rows after line %" PRIu64, x->line);
    for (; result != NULL; result = PQstatus(conn) == CONNECTION_OK ? PQgetResult(conn) : NULL)
        PQclear(result);
    return st;
}

/* Begin the step's transaction. */
static status record_step(PGconn *conn, const struct step *s, bool *is_done)
{
    SCOPED(buf) struct buf sql = {0};
    PGresult              *result;

    buf_printf(&sql,
               BEGIN "; INSERT INTO " STEPS " VALUES (%" PRIu64 ", '%016" PRIx64
                     "') ON CONFLICT DO NOTHING",
               s->number, s->digest);
    TRY_RETURN(connect_query(conn, buf_cstr(&sql), &result));
    *is_done = strcmp(PQcmdTuples(result), "0") == 0;
    PQclear(result);
    if (!*is_done)
        return STATUS_OK;
    buf_reset(&sql);
    buf_printf(&sql,
               "SELECT FROM " STEPS " WHERE number = %" PRIu64 " AND digest = '%016" PRIx64 "'",
               s->number, s->digest);
    TRY_RETURN(connect_query(conn, buf_cstr(&sql), &result));
    bool is_same = PQntuples(result) == 1;
    PQclear(result);
    if (is_same)
        return STATUS_OK;
    return status_hint(status_new(ST_OBJECT_IN_USE,
                                  "line %" PRIu64
                                  ": the database has an unfinished restore of another dump",
                                  s->statements[0].line),
                       "finish that restore, or restore into a new database");
}

static status try_step(struct restore *r, PGconn *conn, const struct step *s)
{
    bool     is_done, is_copy = s->statements[0].kind == STATEMENT_COPY;
    uint64_t rows = 0;

    TRY_RETURN(record_step(conn, s, &is_done));
    for (size_t i = 0; i < s->count && !is_done; i++)
        TRY_RETURN(is_copy ? run_copy(conn, s, &rows)
                           : run_statement(conn, &s->statements[i], &rows));
    TRY_RETURN(at_line(connect_query(conn, "COMMIT", NULL), s->statements[0].line));
    r->rows += rows;
    r->skipped += is_done;
    return STATUS_OK;
}

static status run_step(struct restore *r, PGconn *conn, const struct step *s)
{
    for (unsigned attempt = 1;; attempt++) {
        status st = try_step(r, conn, s);

        if (st_ok(st))
            return st;
        PQclear(PQexec(conn, "ROLLBACK"));
        /* Class 40: a conflict or a deadlock. 08007: the commit's outcome is unknown. */
        if (attempt == ATTEMPTS || PQstatus(conn) != CONNECTION_OK ||
            (strncmp(status_sqlstate(st), "40", 2) != 0 &&
             strcmp(status_sqlstate(st), "08007") != 0)) {
            r->jobs.has_failed = true; /* before a later step can begin */
            return st;
        }
        st_clear(st);
        usleep(attempt * BACKOFF_US);
    }
}

/* Settings are per session, so every run repeats them on every connection. */
static status run_setting(struct restore *r, const struct statement *x)
{
    for (size_t i = 0; i < r->jobs.count; i++) {
        TRY_RETURN(run_statement(r->jobs.conns[i], x, &(uint64_t){0}));
        const char *value = PQparameterStatus(r->jobs.conns[i], "standard_conforming_strings");
        if (value != NULL && strcmp(value, "on") != 0)
            return at_line(
                status_new(ST_FEATURE_NOT_SUPPORTED, "standard_conforming_strings must be on"),
                x->line);
    }
    return STATUS_OK;
}

/* ---- jobs ---- */

/* Read the next step, and run it if it must run alone. *is_left: the caller must run it, and holds
 * r->running. */
static status claim_step(struct restore *r, PGconn *conn, struct step *s, bool *is_left)
{
    enum statement_kind kind = r->next.kind;

    if (kind == STATEMENT_INDEX && strstr(r->next.text, "::regclass") != NULL)
        kind = STATEMENT_SCAN; /* it may refer to an earlier index, so it runs alone */
    TRY_RETURN(read_step(r, s));
    if (kind != r->previous) {
        pthread_rwlock_wrlock(&r->running);
        pthread_rwlock_unlock(&r->running);
    }
    r->previous = kind;
    if (r->jobs.has_failed)
        return STATUS_OK;
    if (kind == STATEMENT_SETTING)
        return run_setting(r, s->statements);
    if (!runs_in_parallel(kind))
        return run_step(r, conn, s);
    pthread_rwlock_rdlock(&r->running);
    *is_left = true;
    return STATUS_OK;
}

static status run_job(void *arg, PGconn *conn)
{
    struct restore *r = arg;
    struct step     s = {.arena = arena_new(NULL, NULL)};
    status          st = STATUS_OK;

    for (bool is_over = false; !is_over && st_ok(st);) {
        bool is_left = false;

        pthread_mutex_lock(&r->mutex);
        is_over = r->jobs.has_failed || r->next.kind == STATEMENT_END;
        if (!is_over && !st_ok(st = claim_step(r, conn, &s, &is_left)))
            r->jobs.has_failed = true;
        pthread_mutex_unlock(&r->mutex);
        if (is_left) {
            st = run_step(r, conn, &s);
            pthread_rwlock_unlock(&r->running);
        }
    }
    buf_deinit(&s.rows);
    arena_free(s.arena);
    return st;
}

/* ---- the run ---- */

static status drop_steps(PGconn *conn)
{
    return connect_query(
        conn, BEGIN_UNSEEN "; DROP TABLE " STEPS "; DROP SCHEMA linera_restore; COMMIT", NULL);
}

static status alter_database(PGconn *conn, const char *clause)
{
    char                  *name = PQescapeIdentifier(conn, PQdb(conn), strlen(PQdb(conn)));
    SCOPED(buf) struct buf sql = {0};

    if (name == NULL)
        return STATUS_OOM;
    buf_printf(&sql, BEGIN "; ALTER DATABASE %s %s; COMMIT", name, clause);
    PQfreemem(name);
    return connect_query(conn, buf_cstr(&sql), NULL);
}

/* An application of PostgreSQL expects READ COMMITTED, which a dump does not say. A database that is
 * in use, or has a level of its own, keeps that. */
static status keep_isolation(struct restore *r, PGconn *conn)
{
    static const char needs_level[] =
        "SELECT FROM pg_catalog.pg_database d WHERE datname = pg_catalog.current_database() "
        "AND pg_catalog.to_regclass('linera_catalog.placement') IS NOT NULL "
        "AND NOT EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid >= 16384 "
        "AND relkind IN ('r', 'p') AND relpersistence <> 't') "
        "AND NOT EXISTS (SELECT FROM pg_catalog.pg_db_role_setting, pg_catalog.unnest(setconfig) o "
        "WHERE setrole = 0 AND (setdatabase = d.oid AND o LIKE 'default_transaction_isolation=%' "
        "OR setdatabase = 0 AND o = 'default_transaction_isolation=read committed'))";
    PGresult *result;

    TRY_RETURN(connect_query(conn, needs_level, &result));
    r->has_set_isolation = PQntuples(result) > 0;
    PQclear(result);
    if (!r->has_set_isolation)
        return STATUS_OK;
    status st = alter_database(conn, "SET default_transaction_isolation = 'read committed'");

    if (!st_ok(st))
        return status_hint(status_wrap(st, "could not keep PostgreSQL's isolation level"),
                           "let the database's owner run ALTER DATABASE ... SET "
                           "default_transaction_isolation = 'read committed', or 'serializable'");
    fprintf(stderr, PROGRAM ": the database's default isolation level is READ COMMITTED, as in "
                            "PostgreSQL\n");
    return STATUS_OK;
}

/* A run that has completed no step leaves nothing behind. */
static status give_up(const struct restore *r, PGconn *conn, status st)
{
    PGresult *result = PQexec(conn, "SELECT FROM " STEPS " LIMIT 1");
    bool      is_empty = PQresultStatus(result) == PGRES_TUPLES_OK && PQntuples(result) == 0;

    PQclear(result);
    if (is_empty)
        st_clear(drop_steps(conn));
    if (is_empty && r->has_set_isolation)
        st_clear(alter_database(conn, "RESET default_transaction_isolation"));
    if (status_code(st) == ST_UNDEFINED_OBJECT && strstr(status_message(st), ": role \"") != NULL)
        return status_hint(st,
                           "create the role and run the same command again, or dump with --roles");
    if (status_code(st) == ST_FEATURE_NOT_SUPPORTED && status_fields(st)->hint == NULL)
        return status_hint(st, "remove that statement from the dump or its source, and restore "
                               "into an empty database");
    return is_empty || status_fields(st)->hint != NULL
               ? st
               : status_hint(st, "run the same command with the same dump to resume the restore");
}

static status restore(struct restore *r, const struct transfer_options *o)
{
    PGconn *const *conns = r->jobs.conns;

    TRY_RETURN(script_next(&r->script, &r->next));
    for (size_t i = 0; i < r->jobs.count; i++) {
        TRY_RETURN(server_connect(o, &r->jobs.conns[i]));
        TRY_RETURN(connect_query(
            conns[i],
            "SET standard_conforming_strings = on; SET client_min_messages = warning; "
            "SET check_function_bodies = off",
            NULL));
    }
    if (r->script.is_of_postgresql)
        TRY_RETURN(keep_isolation(r, conns[0]));
    TRY_RETURN(connect_query(
        conns[0],
        BEGIN_UNSEEN
        "; CREATE SCHEMA IF NOT EXISTS linera_restore; CREATE TABLE IF NOT EXISTS " STEPS
        " (number bigint PRIMARY KEY, digest text NOT NULL); COMMIT",
        NULL));
    status st = jobs_run(&r->jobs, run_job, r);
    if (!st_ok(st))
        return give_up(r, conns[0], st);
    TRY_RETURN(drop_steps(conns[0]));
    fprintf(stderr, PROGRAM ": restored %llu row%s into \"%s\"%s\n", (unsigned long long)r->rows,
            r->rows == 1 ? "" : "s", PQdb(conns[0]),
            r->skipped > 0 ? ", and kept the work of an earlier run" : "");
    return STATUS_OK;
}

int transfer_restore(const struct transfer_options *o, const char *path)
{
    struct restore r = {.running = PTHREAD_RWLOCK_INITIALIZER, .mutex = PTHREAD_MUTEX_INITIALIZER};

    if (!jobs_init(&r.jobs, o))
        return CLI_USAGE;
    struct packed in = {.bytes.read = read_packed,
                        .file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re")};
    if (in.file == NULL)
        return cli_fail(PROGRAM,
                        status_new(errno == EACCES ? ST_INSUFFICIENT_PRIVILEGE : ST_IO_ERROR,
                                   "could not open \"%s\": %s", path, strerror(errno)));
    if (isatty(fileno(in.file)))
        return cli_usage_error(PROGRAM, "restore requires a file (\"-\" for standard input)");
    status st = open_unpacked(&in, &r.script.file);
    if (st_ok(st)) {
        st = restore(&r, o);
        fclose(r.script.file);
    }
    if (!st_ok(in.failure)) {
        st_clear(st);
        st = in.failure;
    }
    jobs_deinit(&r.jobs);
    script_deinit(&r.script);
    unpacker_close(in.unpacker);
    fclose(in.file);
    return st_ok(st) ? CLI_DONE : cli_fail(PROGRAM, st);
}

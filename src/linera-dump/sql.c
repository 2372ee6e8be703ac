/* linera-dump sql and schema: dumps a database as one SQL script.
 *
 * Jobs write chunks of whole rows to the same stream. A chunk from a different table than the
 * previous one ends the open COPY and begins its own. So no job waits for a table to finish, and
 * nothing is spooled. Comments and psql commands never contain text from the database. */
#include "transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dump/schema/catalog.h"
#include "dump/schema/diff.h"
#include "dump/schema/script.h"

enum { CHUNK_SIZE = 1 << 20, LARGE_OBJECT_CHUNK_SIZE = 256 << 10 };

/* With an empty search path, the server schema-qualifies all user object names. A restore uses the
 * same path. */
#define EMPTY_PATH "SELECT pg_catalog.set_config('search_path', '', false)"

static const char settings[] = "SET standard_conforming_strings = on;\n"
                               "SET array_nulls = on;\n"
                               "SET IntervalStyle = 'postgres';\n"
                               "SET statement_timeout = 0;\n"
                               "SET lock_timeout = 0;\n"
                               "SET idle_in_transaction_session_timeout = 0;\n"
                               "SET client_min_messages = warning;\n"
                               "SET lc_monetary = 'C';\n" EMPTY_PATH ";\n\n";

struct sql_run {
    struct snapshot snapshot;
    struct jobs     jobs;
    struct schema   schema;
    bool            has_large_objects;
    const char     *row_path;   /* the statement that sets the search path for rows */
    atomic_size_t   next_table; /* needs no memory ordering */

    pthread_mutex_t               mutex; /* guards the members below while jobs run */
    FILE                         *out;
    const struct schema_relation *open_table; /* the table whose COPY is open */
};

static status write_failure(void)
{
    return status_new(ST_IO_ERROR, "could not write the dump: %s", strerror(errno));
}

static status put(struct sql_run *r, slice text)
{
    return text.size == 0 || fwrite(text.data, text.size, 1, r->out) == 1 ? STATUS_OK
                                                                          : write_failure();
}

/* ---- the schema ---- */

static const char *chosen_tables(const struct snapshot *s)
{
    SCOPED(buf) struct buf list = {0};

    if (s->options->tables.count == 0)
        return NULL;
    for (size_t i = 0; i < s->table_count; i++)
        buf_printf(&list, "%s%s", i > 0 ? "," : "", s->tables[i].oid);
    return arena_printf(s->arena, "{%s}", buf_cstr(&list));
}

/* --table omits these although the user may expect them. A restore fails without them. */
static status note_trigger_functions(PGconn *conn, const char *tables, struct buf *notes)
{
    PGresult *result;

    TRY_RETURN(
        server_query(conn,
                     "SELECT string_agg(DISTINCT translate(tgfoid::regprocedure::text, chr(10), "
                     "'?'), ', ') FROM pg_trigger "
                     "WHERE tgrelid = ANY ($1::oid[]) AND tgfoid >= 16384 AND NOT tgisinternal",
                     tables, &result));
    if (!PQgetisnull(result, 0, 0))
        buf_printf(notes,
                   "these trigger functions are omitted: %s; the target needs them, and the "
                   "functions that they call\n",
                   PQgetvalue(result, 0, 0));
    PQclear(result);
    return STATUS_OK;
}

/* Extend the array of OIDs with the descendants of its tables. */
static status add_children(struct snapshot *s, PGconn *conn, const char **tables)
{
    PGresult *result;

    TRY_RETURN(server_query(
        conn,
        "WITH RECURSIVE family (oid) AS (SELECT unnest($1::oid[]) UNION SELECT inhrelid FROM "
        "pg_inherits JOIN family ON oid = inhparent) SELECT array_agg(oid) FROM family",
        *tables, &result));
    *tables = arena_strdup(s->arena, PQgetvalue(result, 0, 0));
    PQclear(result);
    return STATUS_OK;
}

static status read_catalog(struct snapshot *s, PGconn *conn, bool *is_same)
{
    struct sql_run                *r = CONTAINER_OF(s, struct sql_run, snapshot);
    const struct transfer_options *o = s->options;
    struct schema                  old = r->schema;
    struct schema_request          request = {.tables = chosen_tables(s),
                                              .with_roles = o->roles,
                                              .needs_all_memberships = true,
                                              .with_large_objects = r->has_large_objects,
                                              .for_postgresql =
                                                  o->target != NULL && strcmp(o->target, "postgresql") == 0};

    /* Names and times in the options are parsed under the user's own settings. */
    TRY_RETURN(connect_query(conn, "SET TimeZone = 'UTC'; " EMPTY_PATH, NULL));
    if (request.tables != NULL)
        TRY_RETURN(add_children(s, conn, &request.tables));
    status st = schema_read(conn, s->arena, &request, &r->schema);
    *is_same = slice_eq(buf_slice(&old.before), buf_slice(&r->schema.before)) &&
               slice_eq(buf_slice(&old.after), buf_slice(&r->schema.after));
    schema_deinit(&old);
    TRY_RETURN(st);
    if (request.tables != NULL)
        TRY_RETURN(note_trigger_functions(conn, request.tables, &r->schema.notes));
    return connect_query(conn, "RESET TimeZone; RESET search_path", NULL);
}

/* Equal schemas would compare as different, because PostgreSQL has its own built-in privileges and
 * comments. */
static status refuse_other_server(PGconn *conn)
{
    PGresult *result;

    TRY_RETURN(server_query(conn, "SELECT pg_catalog.version()", NULL, &result));
    bool is_ours = PQntuples(result) == 1 && strstr(PQgetvalue(result, 0, 0), "LineraDB") != NULL;
    PQclear(result);
    if (is_ours)
        return STATUS_OK;
    return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "cannot compare database \"%s\": its server is not LineraDB",
                                  PQdb(conn)),
                       "restore the output of pg_dump --schema-only into a new LineraDB database, "
                       "and compare with that");
}

/* The script has the encoding of the database if that is SQL_ASCII, whose text may be any bytes. */
static status keep_bytes(PGconn *conn)
{
    const char *encoding = PQparameterStatus(conn, "server_encoding");

    if (encoding == NULL || strcmp(encoding, "SQL_ASCII") != 0)
        return STATUS_OK;
    return connect_query(conn, "SET client_encoding = 'SQL_ASCII'", NULL);
}

/* Large objects come and go as rows do, so they are listed only once there is a snapshot. */
static status add_large_objects(struct sql_run *r)
{
    PGconn   *conn = r->jobs.conns[0];
    PGresult *result;

    if (r->snapshot.needs_no_rows || chosen_tables(&r->snapshot) != NULL)
        return STATUS_OK;
    TRY_RETURN(server_query(conn, "SELECT FROM pg_catalog.pg_largeobject_metadata LIMIT 1", NULL,
                            &result));
    r->has_large_objects = PQntuples(result) > 0;
    PQclear(result);
    return r->has_large_objects ? read_catalog(&r->snapshot, conn, &(bool){false}) : STATUS_OK;
}

static status begin(struct sql_run *r)
{
    TRY_RETURN(server_connect(r->snapshot.options, &r->jobs.conns[0]));
    TRY_RETURN(keep_bytes(r->jobs.conns[0]));
    if (r->snapshot.options->diff)
        TRY_RETURN(refuse_other_server(r->jobs.conns[0]));
    if (r->snapshot.options->prelude != NULL)
        TRY_RETURN(connect_query(r->jobs.conns[0], r->snapshot.options->prelude, NULL));
    TRY_RETURN(connect_query(
        r->jobs.conns[0], "SET standard_conforming_strings = on; SET quote_all_identifiers = off",
        NULL));
    TRY_RETURN(snapshot_begin(&r->snapshot, r->jobs.conns[0]));
    TRY_RETURN(add_large_objects(r));
    for (const char *line = buf_cstr(&r->schema.notes); *line != '\0';
         line = strchr(line, '\n') + 1)
        fprintf(stderr, PROGRAM ": %.*s\n", (int)strcspn(line, "\n"), line);
    return STATUS_OK;
}

/* ---- rows ---- */

/* NULL ends the last COPY. */
static status put_rows(struct sql_run *r, const struct schema_relation *table, struct buf *rows)
{
    SCOPED(buf) struct buf head = {0};

    pthread_mutex_lock(&r->mutex);
    if (r->open_table != table && r->open_table != NULL)
        buf_append_cstr(&head, "\\.\n\n");
    if (r->open_table != table && table != NULL)
        buf_printf(&head,
                   table->sql[0] != '\0' ? "COPY %s (%s) FROM stdin;\n" : "COPY %s%s FROM stdin;\n",
                   table->name, table->sql);
    r->open_table = table;
    status st = put(r, buf_slice(&head));
    if (st_ok(st))
        st = put(r, buf_slice(rows));
    pthread_mutex_unlock(&r->mutex);
    buf_reset(rows);
    return st;
}

static status copy_table(struct sql_run *r, PGconn *conn, const struct schema_relation *table)
{
    const char            *where = r->snapshot.options->where;
    SCOPED(buf) struct buf query = {0}, rows = {0};
    char                  *line;

    buf_printf(&query, "COPY (SELECT %s FROM ONLY %s", table->sql, table->name);
    if (where != NULL)
        buf_printf(&query, " WHERE (%s\n)", where); /* the condition may end in a comment */
    buf_append_cstr(&query, ") TO STDOUT");
    TRY_RETURN(server_query(conn, buf_cstr(&query), NULL, NULL));
    for (int size; (size = PQgetCopyData(conn, &line, 0)) >= 0;) {
        buf_append(&rows, line, (size_t)size);
        PQfreemem(line);
        if (rows.size >= CHUNK_SIZE)
            TRY_RETURN(put_rows(r, table, &rows));
        if (r->jobs.has_failed)
            return STATUS_OK; /* another job reports the error */
    }
    TRY_RETURN(server_end_copy(conn));
    return rows.size > 0 ? put_rows(r, table, &rows) : STATUS_OK;
}

static status run_job(void *arg, PGconn *conn)
{
    struct sql_run                *r = arg;
    const struct schema_relations *tables = &r->schema.tables;

    TRY_RETURN(keep_bytes(conn));
    /* This makes a policy that would hide rows raise an error. */
    TRY_RETURN(connect_query(conn, "SET row_security = off", NULL));
    TRY_RETURN(connect_query(conn, r->row_path, NULL));
    for (size_t i; !r->jobs.has_failed && (i = r->next_table++) < tables->count;)
        TRY_RETURN(status_wrap(copy_table(r, conn, &tables->items[i]), "could not dump %s",
                               tables->items[i].name));
    return STATUS_OK;
}

/* Write the single value that a query returns. `out` may be NULL. */
static status put_value(struct sql_run *r, const char *query, const char **out)
{
    PGresult *result;

    TRY_RETURN(server_query(r->jobs.conns[0], query, NULL, &result));
    const char *value = arena_strdup(r->snapshot.arena, PQgetvalue(result, 0, 0));
    PQclear(result);
    if (out != NULL)
        *out = value;
    return put(r, slice_cstr(value));
}

/* One statement for each chunk, so that a restore can commit after any of them. */
static status put_large_object(struct sql_run *r, const char *oid)
{
    SCOPED(buf) struct buf text = {0};
    status                 st = STATUS_OK;

    for (uint64_t at = 0, size = LARGE_OBJECT_CHUNK_SIZE;
         st_ok(st) && size == LARGE_OBJECT_CHUNK_SIZE; at += size) {
        PGresult *result;

        buf_reset(&text);
        buf_printf(&text,
                   "SELECT pg_catalog.encode(pg_catalog.lo_get('%s', %" PRIu64 ", %d), 'hex')", oid,
                   at, LARGE_OBJECT_CHUNK_SIZE);
        TRY_RETURN(server_query(r->jobs.conns[0], buf_cstr(&text), NULL, &result));
        size = (uint64_t)PQgetlength(result, 0, 0) / 2;
        buf_reset(&text);
        if (size > 0)
            buf_printf(&text, SCRIPT_LO_PUT "('%s', %" PRIu64 ", '\\x%s');\n\n", oid, at,
                       PQgetvalue(result, 0, 0));
        PQclear(result);
        st = put(r, buf_slice(&text));
    }
    return st;
}

static status put_data(struct sql_run *r)
{
    const struct schema_relations *sequences = &r->schema.sequences;
    bool                           has_condition = r->snapshot.options->where != NULL;

    /* A --where condition needs the user's search path, for example for the operators of citext.
     * Values of regclass and similar types are then printed relative to that path, and must be
     * loaded with it. */
    r->row_path = EMPTY_PATH;
    if (has_condition)
        TRY_RETURN(put_value(
            r,
            "SELECT format(E'SELECT pg_catalog.set_config(''search_path'', %L, false);\\n\\n', "
            "coalesce(string_agg(quote_ident(s), ', '), '')) FROM unnest(current_schemas(false)) s",
            &r->row_path));
    TRY_RETURN(snapshot_share(&r->snapshot, &r->jobs, r->schema.tables.count));
    TRY_RETURN(jobs_run(&r->jobs, run_job, r));
    TRY_RETURN(put_rows(r, NULL, &(struct buf){0}));
    if (has_condition)
        TRY_RETURN(put(r, SLICE_LIT(EMPTY_PATH ";\n\n")));
    for (size_t i = 0; i < r->schema.large_objects.count; i++) {
        const char *oid = r->schema.large_objects.items[i].oid;

        TRY_RETURN(status_wrap(put_large_object(r, oid), "could not dump large object %s", oid));
    }
    for (const struct schema_relation *s = sequences->items;
         s < sequences->items + sequences->count; s++)
        TRY_RETURN(put_value(
            r,
            arena_printf(
                r->snapshot.arena,
                "SELECT pg_catalog.format(E'SELECT pg_catalog.setval(%%L, %%s, %%s);\\n\\n', "
                "%s::pg_catalog.text, last_value, is_called::pg_catalog.text) FROM %s",
                s->sql, s->name),
            NULL));
    return STATUS_OK;
}

/* ---- the script ---- */

/* A restore uses this line to distinguish dumps. */
static status put_time(struct sql_run *r)
{
    const struct transfer_options *o = r->snapshot.options;

    TRY_RETURN(put_value(r, "SELECT '-- Written at ' || pg_catalog.clock_timestamp()", NULL));
    if (o->backup_time != NULL)
        TRY_RETURN(put(r, slice_cstr(arena_printf(r->snapshot.arena, ", from a backup of %s",
                                                  o->backup_time))));
    else if (o->as_of != NULL && strpbrk(o->as_of, "\r\n") == NULL)
        TRY_RETURN(put(r, slice_cstr(arena_printf(r->snapshot.arena, ", as of %s", o->as_of))));
    return put(r, SLICE_LIT("\n"));
}

static status put_script(struct sql_run *r)
{
    bool with_rows = !r->snapshot.needs_no_rows;

    TRY_RETURN(put(r, SLICE_LIT(SCRIPT_HEADER "\n")));
    if (with_rows) /* the same schema always yields the same script */
        TRY_RETURN(put_time(r));
    /* After a failed COPY, psql would run the rows as SQL. */
    TRY_RETURN(put(r, SLICE_LIT(SCRIPT_GUARD "\n")));
    TRY_RETURN(put(r, SLICE_LIT("SET client_encoding = '")));
    TRY_RETURN(put(r, slice_cstr(PQparameterStatus(r->jobs.conns[0], "client_encoding"))));
    TRY_RETURN(put(r, SLICE_LIT("';\n")));
    TRY_RETURN(put(r, SLICE_LIT(settings)));
    TRY_RETURN(put(r, buf_slice(&r->schema.before)));
    if (with_rows)
        TRY_RETURN(put_data(r));
    TRY_RETURN(put(r, buf_slice(&r->schema.after)));
    TRY_RETURN(put(r, SLICE_LIT(SCRIPT_TRAILER "\n")));
    return fflush(r->out) == 0 ? STATUS_OK : write_failure();
}

/* The file is renamed to its final name when it is complete. If it has passwords, only its owner
 * may read it. */
static status put_file(struct sql_run *r, const char *path)
{
    const char *partial = arena_printf(r->snapshot.arena, "%s.partial", path);
    struct stat old;

    if (lstat(path, &old) == 0 && !S_ISREG(old.st_mode))
        return status_hint(
            status_new(ST_IO_ERROR, "cannot replace \"%s\": it is not a regular file", path),
            "omit --output to write the dump to standard output");
    unlink(partial);
    int fd = open(partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                  r->snapshot.options->roles ? 0600 : 0666);
    if (fd < 0 || (r->out = fdopen(fd, "w")) == NULL)
        return status_new(ST_IO_ERROR, "could not create \"%s\": %s", partial, strerror(errno));
    status st = put_script(r);
    if (st_ok(st) && (fsync(fd) != 0 || rename(partial, path) != 0))
        st = write_failure();
    if (!st_ok(st))
        unlink(partial);
    fclose(r->out);
    return st;
}

/* Write to `out`, or else to the --output file. */
static status dump(const struct transfer_options *o, size_t job_count, bool with_rows, FILE *out)
{
    SCOPED(arena) struct arena *arena = arena_new(NULL, NULL);
    struct sql_run              r = {.snapshot = {o, arena, read_catalog, !with_rows},
                                     .jobs = {.count = job_count},
                                     .mutex = PTHREAD_MUTEX_INITIALIZER,
                                     .out = out};
    status                      st = begin(&r);

    if (st_ok(st))
        st = out != NULL ? put_script(&r) : put_file(&r, o->output);
    jobs_deinit(&r.jobs);
    schema_deinit(&r.schema);
    return st;
}

int transfer_sql(const struct transfer_options *o, bool with_rows)
{
    struct jobs  jobs;
    struct stage stage;

    if (!jobs_init(&jobs, o))
        return CLI_USAGE;
    if (o->roles && o->as_of != NULL)
        return cli_usage_error(
            PROGRAM, "--roles cannot be used with --as-of: historical passwords are not readable");
    if (o->output != NULL && (has_extension(o->output, ".gz") || has_extension(o->output, ".zst")))
        return cli_usage_error(PROGRAM,
                               "--output does not compress; pipe the dump through gzip or zstd");
    setbuf(stdout, NULL); /* chunks are large */
    status st = stage_begin(&stage, o, with_rows, &jobs.count);
    if (st_ok(st))
        st = dump(&stage.options, jobs.count, with_rows, o->output == NULL ? stdout : NULL);
    stage_end(&stage);
    clearerr(stdout); /* a failed write is in `st` */
    return st_ok(st) ? CLI_DONE : cli_fail(PROGRAM, st);
}

/* ---- schema --diff ---- */

static bool is_file(const char *name)
{
    return !connect_is_url(name) &&
           (strcmp(name, "-") == 0 || strchr(name, '/') != NULL || has_extension(name, ".sql"));
}

static status read_side(struct arena *a, struct transfer_options *o, const char *name,
                        struct definitions *out)
{
    char  *text = NULL;
    size_t size = 0;
    FILE  *file = !is_file(name)           ? open_memstream(&text, &size)
                  : strcmp(name, "-") == 0 ? stdin
                                           : fopen(name, "re");
    status st = STATUS_OK;

    if (file == NULL)
        return status_new(ST_IO_ERROR, "could not open \"%s\": %s", name, strerror(errno));
    if (!is_file(name)) {
        o->database = name;
        st = dump(o, 1, false, file);
        fclose(file);
        if (!st_ok(st) && !connect_is_url(name) && access(name, F_OK) == 0)
            st = status_hint(st, "write ./%s to refer to the file", name);
        if (!st_ok(st))
            goto done;
        file = fmemopen(text, size, "r");
        TRY(st, file != NULL ? STATUS_OK : STATUS_OOM, done);
    }
    st = definitions_read(a, file, out);
    if (is_file(name)) /* a URL may contain a password */
        st = status_wrap(st, "could not read \"%s\"", name);
    if (file != stdin)
        fclose(file);
done:
    free(text);
    return st;
}

int transfer_diff(const struct transfer_options *o, const char *from, const char *to)
{
    SCOPED(arena) struct arena *arena = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      text = {0};
    struct transfer_options     side = *o;
    struct definitions          a, b;

    if (o->database != NULL || o->output != NULL || o->roles)
        return cli_usage_error(PROGRAM,
                               "--database, --output and --roles cannot be used with --diff");
    if (o->tables.count > 0 && (is_file(from) || is_file(to)))
        return cli_usage_error(PROGRAM, "--table requires two databases");
    if (o->as_of != NULL && is_file(from))
        return cli_usage_error(PROGRAM, "--as-of requires the first argument to be a database");
    status st = read_side(arena, &side, from, &a);
    side.as_of = NULL;
    if (st_ok(st))
        st = read_side(arena, &side, to, &b);
    if (!st_ok(st))
        return cli_fail(PROGRAM, st);
    definitions_diff(&a, &b, &text);
    fputs(buf_cstr(&text), stdout);
    return text.size > 0 ? CLI_VIOLATION : CLI_DONE;
}

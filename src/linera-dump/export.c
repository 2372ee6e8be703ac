/* linera-dump csv and ndjson: exports tables from one snapshot.
 *
 * Each job claims the next unclaimed table. Files are renamed to their final names when all are
 * complete, so the directory never holds a partial table. */
#include "transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CHUNK_SIZE = 64 << 10 };

struct task {
    const char   *table; /* for messages */
    const char   *query;
    const char   *path, *partial; /* NULL: standard output */
    struct writer writer;
    uint64_t      rows;
    bool          has_file;
};

struct export_run {
    const struct transfer_options *options;
    enum file_format               format;
    struct arena                  *arena;
    struct snapshot                snapshot;
    struct jobs                    jobs;
    struct task                   *tasks;
    size_t                         task_count;
    /* Needs no memory ordering: tasks are created before the threads start, and read after a
     * join. */
    atomic_size_t                  next_task;
};

/* ---- one table ---- */

static status write_failure(const struct task *t)
{
    return status_new(ST_IO_ERROR, "could not write %s: %s",
                      t->partial != NULL ? t->partial : "to standard output", strerror(errno));
}

/* Without stdio, which would only add a second buffer, unless it has to guard a terminal. */
static status flush(const struct task *t, struct buf *text, int fd)
{
    if (fd == STDOUT_FILENO && isatty(fd))
        fwrite(buf_cstr(text), 1, text->size, stdout);
    else if (!write_fully(fd, buf_slice(text)))
        return write_failure(t);
    buf_reset(text);
    return STATUS_OK;
}

static status put_row(const struct export_run *e, struct task *t, slice line, struct arena *cells,
                      struct record *row, struct buf *text)
{
    static const struct csv_dialect copy = {.separator = '\t', .quoting = QUOTING_COPY};

    arena_reset(cells);
    if (csv_split(&copy, line, true, cells, row) != SPLIT_DONE || row->fault != NULL ||
        row->count != t->writer.count)
        return status_new(ST_PROTOCOL_VIOLATION, "a row does not match the table's columns");
    (e->format == FILE_CSV ? writer_csv_row : writer_json_row)(&t->writer, row->cells, text);
    t->rows++;
    return STATUS_OK;
}

static status copy_rows(const struct export_run *e, PGconn *conn, struct task *t, int fd)
{
    SCOPED(arena) struct arena *memory = arena_new(NULL, NULL), *cells = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      text = {0};
    struct record              *row = ARENA_NEW(memory, struct record);
    char                       *line;

    TRY_RETURN(server_query(conn, t->query, NULL, NULL));
    if (e->format == FILE_CSV && !e->options->no_header)
        writer_csv_header(&t->writer, &text);
    for (int size; (size = PQgetCopyData(conn, &line, 0)) >= 0;) {
        status st = put_row(e, t, slice_make(line, (size_t)size), cells, row, &text);

        PQfreemem(line);
        TRY_RETURN(st);
        if (text.size < CHUNK_SIZE)
            continue;
        TRY_RETURN(flush(t, &text, fd));
        if (e->jobs.has_failed)
            return STATUS_OK; /* another job reports the error */
    }
    TRY_RETURN(server_end_copy(conn));
    return flush(t, &text, fd);
}

static status run_task(const struct export_run *e, PGconn *conn, struct task *t)
{
    if (t->path == NULL)
        return copy_rows(e, conn, t, STDOUT_FILENO);
    int fd = open(t->partial, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0666);
    if (fd < 0)
        return write_failure(t);
    t->has_file = true;
    status st = copy_rows(e, conn, t, fd);
    if (st_ok(st) && fsync(fd) != 0)
        st = write_failure(t);
    close(fd);
    return st;
}

static status run_job(void *arg, PGconn *conn)
{
    struct export_run *e = arg;

    for (size_t i; !e->jobs.has_failed && (i = e->next_task++) < e->task_count;)
        TRY_RETURN(
            status_wrap(run_task(e, conn, &e->tasks[i]), "could not export %s", e->tasks[i].table));
    return STATUS_OK;
}

/* ---- what is exported ---- */

/* The encoding keeps any name within the directory, and gives each table its own file. */
static void put_file_name(const char *name, struct buf *out)
{
    for (; *name != '\0'; name++) {
        if ((uint8_t)*name < ' ' || strchr("/.%", *name) != NULL)
            buf_printf(out, "%%%02X", (uint8_t)*name);
        else
            buf_put_u8(out, (uint8_t)*name);
    }
}

static const char *path_of(const struct export_run *e, const struct relation *r)
{
    SCOPED(buf) struct buf name = {0};

    if (!r->is_visible) {
        put_file_name(r->schema, &name);
        buf_put_u8(&name, '.');
    }
    put_file_name(r->name, &name);
    return arena_printf(e->arena, "%s/%s.%s", e->options->output, buf_cstr(&name),
                        e->format == FILE_CSV ? "csv" : "ndjson");
}

static status refuse_policies(PGconn *conn, const struct relation *r, const char *name)
{
    PGresult *result;

    TRY_RETURN(server_query(conn, "SELECT WHERE pg_catalog.row_security_active($1::pg_catalog.oid)",
                            r->oid, &result));
    bool applies = PQntuples(result) > 0;
    PQclear(result);
    if (!applies)
        return STATUS_OK;
    return status_hint(
        status_new(ST_INSUFFICIENT_PRIVILEGE,
                   "cannot export all rows of %s: row-level security applies to this role", name),
        "use a role that bypasses it, or export the visible rows with linera-sql --format csv");
}

static status add_task(struct export_run *e, PGconn *conn, const struct relation *r)
{
    const struct transfer_options *o = e->options;
    struct task                    t = {.table = relation_sql(e->arena, r)};
    struct table_columns           columns;
    SCOPED(buf) struct buf         query = {0};

    for (size_t i = 0; o->tables.count > 0 && i < e->task_count; i++)
        if (strcmp(e->tasks[i].table, t.table) == 0)
            return STATUS_OK;
    TRY_RETURN(relation_columns(conn, e->arena, r, &columns));
    if (columns.count == 0 && o->tables.count == 0) {
        fprintf(stderr, PROGRAM ": %s is skipped: it has no columns\n", t.table);
        return STATUS_OK;
    }
    if (columns.count == 0)
        return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED, "%s has no columns", t.table),
                           "use --table to select other tables");
    for (size_t i = 0; i < columns.count; i++)
        buf_printf(&query, "%s%s", i > 0 ? ", " : "COPY (SELECT ",
                   quote_name(e->arena, columns.written[i].name));
    /* When all tables are exported, child tables get their own files. */
    buf_printf(&query, " FROM %s%s", o->tables.count == 0 ? "ONLY " : "", t.table);
    if (o->where != NULL)
        buf_printf(&query, " WHERE (%s\n)", o->where); /* the condition may end in a comment */
    t.query = arena_printf(e->arena, "%s) TO STDOUT", buf_cstr(&query));
    t.writer = (struct writer){columns.written, columns.count, o->guard};
    if (o->output != NULL) {
        t.path = path_of(e, r);
        t.partial = arena_printf(e->arena, "%s.partial", t.path);
    }
    e->tasks[e->task_count++] = t;
    return refuse_policies(conn, r, t.table);
}

static status make_tasks(struct export_run *e, PGconn *conn)
{
    e->tasks = ARENA_ARRAY(e->arena, struct task, e->snapshot.table_count);
    for (size_t i = 0; i < e->snapshot.table_count; i++)
        TRY_RETURN(add_task(e, conn, &e->snapshot.tables[i]));
    return STATUS_OK;
}

/* ---- the run ---- */

static status name_files(struct export_run *e)
{
    uint64_t rows = 0;

    for (struct task *t = e->tasks; t < e->tasks + e->task_count; t++) {
        if (rename(t->partial, t->path) != 0)
            return status_new(ST_IO_ERROR, "could not rename %s: %s", t->partial, strerror(errno));
        t->has_file = false;
        rows += t->rows;
    }
    fprintf(stderr, PROGRAM ": exported %" PRIu64 " row%s of %zu table%s to \"%s\"\n", rows,
            rows == 1 ? "" : "s", e->task_count, e->task_count == 1 ? "" : "s", e->options->output);
    return STATUS_OK;
}

static status run(struct export_run *e)
{
    const char *directory = e->options->output;

    TRY_RETURN(server_connect(e->options, &e->jobs.conns[0]));
    TRY_RETURN(snapshot_begin(&e->snapshot, e->jobs.conns[0]));
    TRY_RETURN(make_tasks(e, e->jobs.conns[0]));
    TRY_RETURN(snapshot_share(&e->snapshot, &e->jobs, e->task_count));
    if (directory != NULL && mkdir(directory, 0777) != 0 && errno != EEXIST)
        return status_new(ST_IO_ERROR, "could not create \"%s\": %s", directory, strerror(errno));
    TRY_RETURN(jobs_run(&e->jobs, run_job, e));
    return directory != NULL ? name_files(e) : STATUS_OK;
}

int transfer_export(const struct transfer_options *o, enum file_format format)
{
    SCOPED(arena) struct arena *arena = arena_new(NULL, NULL);
    struct stage                stage;
    struct export_run           e = {.options = &stage.options,
                                     .format = format,
                                     .arena = arena,
                                     .snapshot = {.options = &stage.options, .arena = arena}};

    if (!jobs_init(&e.jobs, o))
        return CLI_USAGE;
    if (o->output == NULL && o->tables.count != 1)
        return cli_usage_error(
            PROGRAM,
            "specify one table with --table, or a directory for several tables with --output");
    if (o->output != NULL && access(o->output, F_OK) != 0 &&
        (has_extension(o->output, ".csv") || has_extension(o->output, ".ndjson") ||
         has_extension(o->output, ".jsonl") || has_extension(o->output, ".json")))
        return cli_usage_error(
            PROGRAM,
            "--output must be a directory; omit it to write a single table to standard output");
    status st = stage_begin(&stage, o, true, &e.jobs.count);
    if (st_ok(st))
        st = run(&e);
    jobs_deinit(&e.jobs);
    stage_end(&stage);
    for (size_t i = 0; i < e.task_count; i++)
        if (e.tasks[i].has_file)
            unlink(e.tasks[i].partial);
    return st_ok(st) ? CLI_DONE : cli_fail(PROGRAM, st);
}

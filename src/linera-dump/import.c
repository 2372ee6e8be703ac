/* linera-dump import: options, the table, the commit and the report. lib/dump/tabular reads the
 * file. */
#include "transfer.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/ascii.h"

enum { ROW_SIZE_MAX = 1 << 30 };

struct import {
    const struct transfer_options *given;
    const char                    *path;
    struct import_options          options;
    struct arena                  *arena;
    struct byte_source            *source;
    struct relation                table;
    int                            rejects; /* the user's file; -1: none */
    struct load                    load;
    struct buf                     notes;
    bool                           may_have_committed;
};

/* ---- the command line ---- */

/* The position of `word`, which is among `choices`: "a|b|c". */
static int choice_of(const char *choices, const char *word)
{
    int position = 0;

    for (const char *p = choices, *found = strstr(choices, word); p < found; p++)
        position += *p == '|';
    return position;
}

/* The file name without its directory, and without compression and format extensions. */
static slice stem_of(const char *path, enum file_format *format)
{
    static const struct {
        const char      *extension;
        enum file_format format;
    } known[] = {{".gz", FILE_UNKNOWN}, {".zst", FILE_UNKNOWN},  {".txt", FILE_UNKNOWN},
                 {".csv", FILE_CSV},    {".tsv", FILE_CSV},      {".tab", FILE_CSV},
                 {".json", FILE_JSON},  {".jsonl", FILE_NDJSON}, {".ndjson", FILE_NDJSON}};
    const char *slash = strrchr(path, '/');
    slice       name = slice_cstr(slash != NULL ? slash + 1 : path);

    *format = FILE_UNKNOWN;
    for (size_t i = 0; i < ARRAY_LEN(known) && *format == FILE_UNKNOWN; i++) {
        size_t size = strlen(known[i].extension);

        if (name.size > size &&
            ascii_eq_any_case(slice_from(name, name.size - size), known[i].extension)) {
            name.size -= size;
            *format = known[i].format;
        }
    }
    return name;
}

/* These return an error message, or NULL. */

static const char *take_format(const char *format, struct import_options *o)
{
    if (strcmp(format, "tsv") == 0)
        o->separator = '\t';
    o->format = strcmp(format, "csv") == 0 || strcmp(format, "tsv") == 0 ? FILE_CSV
                : strcmp(format, "json") == 0                            ? FILE_JSON
                : strcmp(format, "ndjson") == 0                          ? FILE_NDJSON
                                                                         : FILE_UNKNOWN;
    return o->format == FILE_UNKNOWN ? "import supports the formats csv, tsv, json and ndjson"
                                     : NULL;
}

static const char *take_separator(const char *text, struct import_options *o)
{
    if (strcmp(text, "tab") == 0 || strcmp(text, "\\t") == 0)
        o->separator = '\t';
    else if (strcmp(text, "none") == 0)
        o->separator = CSV_NO_SEPARATOR;
    else if (strlen(text) == 1 && (uint8_t)text[0] < 0x80 && strchr("\"\\\r\n", text[0]) == NULL)
        o->separator = text[0];
    else
        return "--separator must be tab, none, or one ASCII character other than a quote or "
               "backslash";
    if (o->format == FILE_UNKNOWN)
        o->format = FILE_CSV;
    return NULL;
}

static const char *check_choices(const struct transfer_options *g, const char *path)
{
    if (g->tables.count > 1)
        return "import accepts only one --table";
    if (g->tables.count == 0 && (strcmp(path, "-") == 0 || strncmp(path, "/dev/", 5) == 0))
        return "--table is required when importing from standard input";
    if (g->header && g->no_header)
        return "--header and --no-header cannot be used together";
    if (g->encoding != NULL && !input_knows_encoding(g->encoding))
        return "--encoding must be a name listed by \"iconv -l\", such as windows-1252";
    if (g->max_row > ROW_SIZE_MAX)
        return "--max-row must be at most 1GiB";
    if (g->skip != NULL && (*g->skip == '\0' || g->skip[strspn(g->skip, "0123456789")] != '\0'))
        return "--skip must be a number of lines";
    for (size_t i = 0; i < g->types.count; i++)
        if (strchr(g->types.items[i], '=') == NULL)
            return "--type must have the form COLUMN=TYPE";
    return NULL;
}

static const char *take_options(const struct transfer_options *g, const char *path,
                                struct import_options *o)
{
    const char *wrong = check_choices(g, path);

    *o = (struct import_options){
        .encoding = g->encoding,
        .has_quoting = g->quoting != NULL,
        .quoting = g->quoting != NULL ? choice_of(CSV_QUOTINGS, g->quoting) : QUOTING_DOUBLE,
        .header = g->header      ? HEADER_PRESENT
                  : g->no_header ? HEADER_ABSENT
                                 : HEADER_FIND,
        .has_skip = g->skip != NULL,
        .skip = g->skip != NULL ? strtoull(g->skip, NULL, 10) : 0,
        .last_line = g->last_line,
        .row_size_max = g->max_row,
        .pads_rows = g->pad_rows,
        .keeps_empty_rows = g->keep_empty_rows,
        .guard = g->guard,
        .rounds = g->round,
        .rows_in = g->rows_in,
        .decimal_mark = g->decimal == NULL                 ? 0
                        : strcmp(g->decimal, "point") == 0 ? '.'
                                                           : ',',
        .date_order = g->date_order != NULL ? ORDER_DMY + choice_of(DATE_ORDERS, g->date_order)
                                            : ORDER_UNKNOWN,
        .nulls = {g->nulls.items, g->nulls.count},
        .ignored = {g->ignored.items, g->ignored.count},
    };
    stem_of(path, &o->format);
    if (wrong == NULL && g->format != NULL)
        wrong = take_format(g->format, o);
    if (wrong == NULL && g->separator != NULL)
        wrong = take_separator(g->separator, o);
    return wrong;
}

/* ---- the table ---- */

static status take_types(struct import *im)
{
    const struct cli_list *types = &im->given->types;
    struct target         *targets = ARENA_ARRAY(im->arena, struct target, types->count);

    for (size_t i = 0; i < types->count; i++) {
        const char *text = types->items[i], *equals = strrchr(text, '=');

        TRY_RETURN(
            status_wrap(type_describe(im->load.conn, equals + 1, &targets[i]), "--type %s", text));
        targets[i].name = arena_cstr(im->arena, slice_make(text, (size_t)(equals - text)));
    }
    im->options.targets = targets;
    im->options.target_count = types->count;
    return STATUS_OK;
}

/* The dot in a file name such as sales.2024.csv is part of the table name, unless a schema has that
 * name. */
static status keep_dot_in_name(struct import *im, const char *stem)
{
    PGresult *result;

    TRY_RETURN(server_query(im->load.conn, "SELECT FROM pg_catalog.pg_namespace WHERE nspname = $1",
                            im->table.schema, &result));
    status st = PQntuples(result) > 0 ? STATUS_OK
                                      : relation_find(im->load.conn, im->arena,
                                                      quote_name(im->arena, stem), &im->table);
    PQclear(result);
    return st;
}

/* An export writes the table "a.b" to a%2Eb.csv. The decoded name is used only if that table
 * exists. */
static status find_exported(struct import *im, const char *stem)
{
    SCOPED(buf) struct buf name = {0};
    struct relation        table;

    for (const char *p = stem; *p != '\0'; p++) {
        if (*p == '%' && isxdigit((uint8_t)p[1]) && isxdigit((uint8_t)p[2])) {
            buf_put_u8(&name, (uint8_t)strtol((char[]){p[1], p[2], '\0'}, NULL, 16));
            if ((uint8_t)name.data[name.size - 1] >= 0x80 || name.data[name.size - 1] == '"' ||
                name.data[name.size - 1] == '\0')
                return STATUS_OK; /* no export writes that */
            p += 2;
        } else if (*p == '.' || *p == '"') {
            buf_append_cstr(&name, *p == '.' ? "\".\"" : "\"\"");
        } else {
            buf_put_u8(&name, (uint8_t)*p);
        }
    }
    TRY_RETURN(relation_find(im->load.conn, im->arena,
                             arena_printf(im->arena, "\"%s\"", buf_cstr(&name)), &table));
    if (table.oid != NULL)
        im->table = table;
    return STATUS_OK;
}

static status find_table(struct import *im)
{
    const struct cli_list *tables = &im->given->tables;
    struct table_columns   columns;
    enum file_format       format;
    const char            *name =
        tables->count > 0 ? tables->items[0] : arena_cstr(im->arena, stem_of(im->path, &format));

    if (*name == '\0')
        return status_hint(status_new(ST_INVALID_NAME, "the table name is empty"),
                           "specify it with --table");
    TRY_RETURN(relation_find(im->load.conn, im->arena, name, &im->table));
    if (tables->count == 0 && im->table.oid == NULL && strchr(name, '%') != NULL)
        TRY_RETURN(find_exported(im, name));
    if (tables->count == 0 && im->table.oid == NULL && im->table.schema != NULL)
        TRY_RETURN(keep_dot_in_name(im, name));
    im->options.time_zone = arena_strdup(im->arena, PQparameterStatus(im->load.conn, "TimeZone"));
    im->options.table_exists = im->table.oid != NULL;
    if (!im->options.table_exists)
        return take_types(im);
    if (im->given->types.count > 0)
        return status_new(ST_DUPLICATE_TABLE,
                          "--type applies only to a new table, but %s already exists",
                          relation_sql(im->arena, &im->table));
    TRY_RETURN(relation_columns(im->load.conn, im->arena, &im->table, &columns));
    im->options.targets = columns.targets;
    im->options.target_count = columns.count;
    return STATUS_OK;
}

/* ---- rejected rows ---- */

static status rejects_failure(const struct import *im)
{
    return status_new(ST_IO_ERROR, "could not write \"%s\": %s", im->given->rejects,
                      strerror(errno));
}

/* Rejected rows are buffered in a temporary file, because the load may restart and the user's file
 * may be a pipe. */
static status open_rejects(struct import *im)
{
    const char *path = im->given->rejects;

    im->rejects = strcmp(path, "-") == 0 ? dup(STDOUT_FILENO)
                                         : open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    if (im->rejects < 0)
        return rejects_failure(im);
    if (byte_source_is_file(im->source, im->rejects))
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "--rejects must not be the file being imported");
    int fd = open_temporary();
    im->load.rejects = fd >= 0 ? fdopen(fd, "w+") : NULL;
    if (im->load.rejects != NULL)
        return STATUS_OK;
    return status_hint(
        status_new(ST_IO_ERROR, "could not create a temporary file: %s", strerror(errno)),
        "set TMPDIR to use another directory");
}

/* Call before the commit: a row must never be missing from both the table and the rejects file. */
static status save_rejects(struct import *im)
{
    FILE       *from = im->load.rejects;
    struct stat file;
    char        chunk[1 << 16];
    bool is_regular = strcmp(im->given->rejects, "-") != 0 && fstat(im->rejects, &file) == 0 &&
                      S_ISREG(file.st_mode);

    if (fflush(from) != 0 || ferror(from) || fseek(from, 0, SEEK_SET) != 0 ||
        (is_regular && ftruncate(im->rejects, 0) != 0))
        return rejects_failure(im);
    for (size_t size; (size = fread(chunk, 1, sizeof chunk, from)) > 0;)
        if (!write_fully(im->rejects, slice_make(chunk, size)))
            return rejects_failure(im);
    if (ferror(from) || (is_regular && fsync(im->rejects) != 0))
        return rejects_failure(im);
    if (im->load.rows == 0 && im->load.rejected > 0)
        return status_hint(status_new(ST_BAD_COPY_FILE, "all rows were rejected"),
                           "see \"%s\" for the reasons", im->given->rejects);
    return STATUS_OK;
}

/* ---- the run ---- */

static status commit(struct import *im)
{
    PGresult   *result = PQexec(im->load.conn, "COMMIT");
    status      st = connect_result(im->load.conn, result);
    const char *detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);

    im->may_have_committed = PQstatus(im->load.conn) != CONNECTION_OK ||
                             status_code(st) == ST_OUTCOME_UNKNOWN ||
                             status_code(st) == ST_COMPLETION_UNKNOWN;
    if (!st_ok(st) && im->may_have_committed)
        st = status_hint(st,
                         "either all rows or none were imported; check the table before retrying");
    else if (detail != NULL)
        st = status_hint(st, "%s", detail);
    PQclear(result);
    return st;
}

static status run(struct import *im)
{
    TRY_RETURN(byte_source_open(im->path, &im->source));
    TRY_RETURN(server_connect(im->given, &im->load.conn));
    TRY_RETURN(find_table(im));
    if (im->given->rejects != NULL)
        TRY_RETURN(open_rejects(im));
    load_init(&im->load);
    TRY_RETURN(import_run(im->source, &im->options, &im->load.sink, &im->notes));
    TRY_RETURN(load_finish(&im->load));
    if (im->given->rejects != NULL)
        TRY_RETURN(save_rejects(im));
    return im->load.is_dry ? STATUS_OK : commit(im);
}

static void report(struct import *im)
{
    const struct load *l = &im->load;

    for (const char *line = buf_cstr(&im->notes); *line != '\0'; line += strcspn(line, "\n") + 1)
        fprintf(stderr, PROGRAM ": %.*s\n", (int)strcspn(line, "\n"), line);
    if (l->create != NULL)
        fprintf(l->is_dry ? stdout : stderr, "%s;\n", l->create);
    fflush(stdout);
    fprintf(stderr, PROGRAM ": %s %" PRIu64 " row%s into %s",
            l->is_dry ? "would import" : "imported", l->rows, l->rows == 1 ? "" : "s",
            relation_sql(im->arena, &im->table));
    if (l->rejected > 0)
        fprintf(stderr, "; %" PRIu64 " set aside in \"%s\"", l->rejected, im->given->rejects);
    fputc('\n', stderr);
}

int transfer_import(const struct transfer_options *o, const char *path)
{
    SCOPED(arena) struct arena *arena = arena_new(NULL, NULL);
    struct import               im = {.given = o, .path = path, .arena = arena, .rejects = -1};
    const char                 *wrong = take_options(o, path, &im.options);
    int                         code = CLI_DONE;

    if (wrong != NULL)
        return cli_usage_error(PROGRAM, "%s", wrong);
    im.load = (struct load){.arena = arena,
                            .table = &im.table,
                            .guard = MIN(o->guard, GUARD_FORMULAS),
                            .is_dry = o->dry_run};
    status st = run(&im);
    load_deinit(&im.load);
    if (st_ok(st))
        report(&im);
    else
        code = cli_fail(PROGRAM,
                        status_wrap(st,
                                    im.may_have_committed
                                        ? "the outcome of the commit of %s is unknown"
                                        : "nothing imported from %s",
                                    strcmp(path, "-") == 0 ? "standard input"
                                                           : arena_printf(arena, "\"%s\"", path)));
    PQfinish(im.load.conn); /* rolls back any uncommitted work */
    byte_source_close(im.source);
    if (im.load.rejects != NULL)
        fclose(im.load.rejects);
    if (im.rejects >= 0)
        close(im.rejects);
    buf_deinit(&im.notes);
    return code;
}

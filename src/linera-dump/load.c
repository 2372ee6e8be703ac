/* Loads rows into a table with COPY, in one transaction.
 *
 * Without --rejects, rows are streamed. libpq reports an error only at the end of a COPY, so the
 * statement is ended periodically. With --rejects, rows are collected in a batch. The batch is sent
 * after a savepoint, and resent in smaller parts after an error. A row is rejected only after it
 * has failed on its own. */
#include "transfer.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { CHUNK_SIZE = 64 << 10, STATEMENT_SIZE = 64 << 20, STATEMENT_ROWS = 1 << 17 };
enum { BATCH_SIZE = 2 << 20, BATCH_ROWS = 1 << 14, WINDOW_MIN = 16, PROGRESS_ROWS = 1 << 16 };

/* A row of the statement or batch. It records the end offsets in `data` and `raw`; the start
 * offsets are those of the previous entry. An entry without data is a bad row, and holds its line
 * for the rejects file. */
struct entry {
    uint64_t line;
    size_t   data_end, raw_end;
};

/* Why the server rejected a COPY. */
struct refusal {
    const char *reason; /* NULL: no row is to blame */
    uint64_t    row;    /* of the statement, from 1; 0: not known */
};

static struct load *load_of(struct import_sink *sink)
{
    return CONTAINER_OF(sink, struct load, sink);
}

/* ---- COPY ---- */

/* Whether a trigger or function raised the error on purpose. Error classes that indicate a server
 * problem are excluded. */
static bool is_raised(const char *sqlstate, const char *context)
{
    return strncmp(sqlstate, "P0", 2) == 0 ||
           (context != NULL && memmem(context, strcspn(context, "\n"), " at RAISE", 9) != NULL &&
            strstr("08 40 53 57 58 XX", (char[]){sqlstate[0], sqlstate[1], '\0'}) == NULL);
}

/* The context is: COPY table, line 7, column price: "text". */
static struct refusal read_refusal(struct load *l, const PGresult *result, struct buf *text)
{
    const char    *sqlstate = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char    *context = PQresultErrorField(result, PG_DIAG_CONTEXT);
    const char    *detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);
    struct refusal r = {0};
    char          *rest = NULL;

    if (sqlstate == NULL)
        return r;
    bool is_refused_by_routine = is_raised(sqlstate, context);
    buf_printf(text, "COPY %s, line ", l->table->name);
    if (context != NULL && (context = strstr(context, buf_cstr(text))) != NULL)
        r.row = strtoull(context + text->size, &rest, 10);
    bool is_in_value = rest != NULL && strncmp(rest, ", column ", 9) == 0;
    /* Bad data and constraints; limits of a key or row; the syntax of types like tsquery. */
    if (!is_refused_by_routine && strncmp(sqlstate, "22", 2) != 0 &&
        strncmp(sqlstate, "23", 2) != 0 && !(r.row > 0 && strncmp(sqlstate, "54", 2) == 0) &&
        !(is_in_value && strncmp(sqlstate, "42", 2) == 0))
        return r;
    buf_reset(text);
    if (is_in_value)
        buf_printf(text, "column \"%.*s\": ", (int)strcspn(rest + 9, ":"), rest + 9);
    buf_printf(text, "%.400s%s%.400s", PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY),
               detail != NULL ? ": " : "", detail != NULL ? detail : "");
    for (size_t i = 0; i < text->size; i++)
        if ((uint8_t)text->data[i] < ' ')
            text->data[i] = ' ';
    text->size -= text->data[text->size - 1] == '.';
    r.reason = buf_cstr(text);
    return r;
}

static status copy_begin(struct load *l)
{
    TRY_RETURN(connect_query(l->conn, l->copy, NULL));
    l->is_copying = true;
    l->statement_size = 0;
    return STATUS_OK;
}

static status copy_send(struct load *l, slice data)
{
    l->statement_size += data.size;
    for (; data.size > 0; data = slice_from(data, 2 * CHUNK_SIZE))
        if (PQputCopyData(l->conn, data.data, (int)MIN(data.size, (size_t)2 * CHUNK_SIZE)) != 1)
            return status_new(ST_CONNECTION_FAILURE, "connection lost: %.*s",
                              (int)strcspn(PQerrorMessage(l->conn), "\n"), PQerrorMessage(l->conn));
    return STATUS_OK;
}

/* A rejected row is not an error; its reason is stored in `text`. A non-NULL `cause` cancels the
 * COPY. */
static status copy_end(struct load *l, const char *cause, struct buf *text, struct refusal *out)
{
    l->is_copying = false;
    PQputCopyEnd(l->conn, cause);
    PGresult *result = PQgetResult(l->conn);
    l->stored += strtoull(PQcmdTuples(result), NULL, 10);
    *out = read_refusal(l, result, text);
    status st = out->reason != NULL ? STATUS_OK : connect_result(l->conn, result);
    for (; result != NULL;
         result = PQstatus(l->conn) == CONNECTION_OK ? PQgetResult(l->conn) : NULL)
        PQclear(result);
    return st;
}

static void add_entry(struct load *l, uint64_t line)
{
    HEAP_GROW(NULL, l->entries, l->entry_count, l->entry_capacity);
    l->entries[l->entry_count++] = (struct entry){line, l->data.size, l->raw.size};
}

static void forget_entries(struct load *l)
{
    l->entry_count = 0;
    buf_reset(&l->data);
    buf_reset(&l->raw);
}

static void count_rows(struct load *l, uint64_t count)
{
    if (l->shows_progress && l->rows / PROGRESS_ROWS != (l->rows + count) / PROGRESS_ROWS) {
        fprintf(stderr, "%" PRIu64 " rows", l->rows + count);
        terminal_control(stderr, "\033[K\r");
    }
    l->rows += count;
}

/* ---- streaming ---- */

static status end_statement(struct load *l)
{
    SCOPED(buf) struct buf text = {0};
    struct refusal         r;

    if (!l->is_copying)
        return STATUS_OK;
    TRY_RETURN(copy_send(l, buf_slice(&l->data)));
    TRY_RETURN(copy_end(l, NULL, &text, &r));
    if (r.reason != NULL && r.row > 0 && r.row <= l->entry_count)
        return import_bad_row(l->entries[r.row - 1].line, r.reason);
    if (r.reason != NULL)
        return status_hint(
            status_new(ST_BAD_COPY_FILE, "%s", r.reason),
            "use --rejects FILE to skip bad rows and save them with their line numbers");
    forget_entries(l);
    return STATUS_OK;
}

static status stream_row(struct import_sink *sink, uint64_t line, slice data, slice raw)
{
    struct load *l = load_of(sink);

    (void)raw;
    count_rows(l, 1);
    if (l->is_dry)
        return STATUS_OK;
    if (!l->is_copying)
        TRY_RETURN(copy_begin(l));
    if (l->entry_count < STATEMENT_ROWS)
        add_entry(l, line);
    buf_append_slice(&l->data, data);
    /* A foreign key is checked at the end of a statement, and may point to a later row. */
    if (!l->table->references_itself &&
        (l->entry_count == STATEMENT_ROWS || l->statement_size >= STATEMENT_SIZE))
        return end_statement(l);
    if (l->data.size >= CHUNK_SIZE) {
        TRY_RETURN(copy_send(l, buf_slice(&l->data)));
        buf_reset(&l->data);
    }
    return STATUS_OK;
}

/* ---- batches ---- */

static slice data_of(const struct load *l, size_t from, size_t to)
{
    size_t start = from > 0 ? l->entries[from - 1].data_end : 0;

    return slice_from(slice_make(l->data.data, l->entries[to - 1].data_end), start);
}

static slice raw_of(const struct load *l, size_t position)
{
    size_t start = position > 0 ? l->entries[position - 1].raw_end : 0;

    return slice_from(slice_make(l->raw.data, l->entries[position].raw_end), start);
}

static void put_reject(const struct load *l, uint64_t line, const char *reason, slice raw,
                       struct buf *out)
{
    buf_printf(out, "%" PRIu64 ",", line);
    writer_csv_cell(slice_cstr(reason), l->guard, out);
    buf_put_u8(out, ',');
    writer_csv_cell(raw, l->guard, out);
    buf_put_u8(out, '\n');
}

static void write_reject(struct load *l, slice text)
{
    fwrite(text.data, 1, text.size, l->rejects); /* the caller checks the stream at the end */
    l->rejected++;
}

static status try_entries(struct load *l, size_t from, size_t to, struct buf *text,
                          struct refusal *out)
{
    *out = (struct refusal){0};
    if (l->is_dry || data_of(l, from, to).size == 0)
        return STATUS_OK;
    TRY_RETURN(copy_begin(l));
    TRY_RETURN(copy_send(l, data_of(l, from, to)));
    TRY_RETURN(copy_end(l, NULL, text, out));
    return connect_query(
        l->conn, out->reason != NULL ? "ROLLBACK TO batch" : "RELEASE batch; SAVEPOINT batch",
        NULL);
}

static void accept_entries(struct load *l, size_t from, size_t to)
{
    for (size_t i = from; i < to; i++) {
        if (data_of(l, i, i + 1).size > 0)
            count_rows(l, 1);
        else
            write_reject(l, raw_of(l, i));
    }
}

/* The entry for a row of the statement, or `to` if there is none. */
static size_t find_row(const struct load *l, size_t from, size_t to, uint64_t row)
{
    while (from < to && (data_of(l, from, from + 1).size == 0 || --row != 0))
        from++;
    return from;
}

/* The window adapts to the distance between bad rows, so that few rows are sent twice. */
static status send_batch(struct load *l)
{
    SCOPED(buf) struct buf text = {0}, reject = {0};
    size_t                 suspect = SIZE_MAX;
    struct refusal         r;

    for (size_t from = 0, to; from < l->entry_count;) {
        to = from == suspect ? from + 1 : MIN(l->entry_count, from + l->window);
        to = from < suspect ? MIN(to, suspect) : to;
        buf_reset(&text);
        TRY_RETURN(try_entries(l, from, to, &text, &r));
        if (r.reason == NULL) {
            accept_entries(l, from, to);
            l->window = MIN(MAX(l->window, 2 * (to - from)), (size_t)BATCH_ROWS);
            from = to;
        } else if (to - from == 1) {
            buf_reset(&reject);
            put_reject(l, l->entries[from].line, r.reason, raw_of(l, from), &reject);
            write_reject(l, buf_slice(&reject));
            from = to;
        } else if ((suspect = find_row(l, from, to, r.row)) < to) {
            l->window = MAX(2 * (suspect - from), (size_t)WINDOW_MIN);
        } else {
            suspect = SIZE_MAX;
            l->window = (to - from) / 2;
        }
    }
    forget_entries(l);
    return STATUS_OK;
}

static status add_to_batch(struct load *l, uint64_t line)
{
    add_entry(l, line);
    return l->entry_count == BATCH_ROWS || l->data.size + l->raw.size >= BATCH_SIZE ? send_batch(l)
                                                                                    : STATUS_OK;
}

static status batch_row(struct import_sink *sink, uint64_t line, slice data, slice raw)
{
    struct load *l = load_of(sink);

    buf_append_slice(&l->data, data);
    buf_append_slice(&l->raw, raw);
    return add_to_batch(l, line);
}

static status batch_reject(struct import_sink *sink, uint64_t line, const char *reason, slice raw)
{
    struct load *l = load_of(sink);

    put_reject(l, line, reason, raw, &l->raw);
    return add_to_batch(l, line);
}

/* ---- the transaction ---- */

static void make_statements(struct load *l, const struct target *columns, size_t count)
{
    SCOPED(buf) struct buf names = {0}, definitions = {0};
    const char            *table = relation_sql(l->arena, l->table);

    for (size_t i = 0; i < count; i++) {
        const char *name = quote_name(l->arena, columns[i].name);

        buf_printf(&names, "%s%s", i > 0 ? ", " : "", name);
        buf_printf(&definitions, "%s\n    %s %s", i > 0 ? "," : "", name, columns[i].type);
    }
    l->copy = arena_printf(l->arena, "COPY %s (%s) FROM STDIN", table, buf_cstr(&names));
    if (l->table->oid == NULL)
        l->create = arena_printf(l->arena, "CREATE TABLE %s (%s\n)", table, buf_cstr(&definitions));
}

static status begin(struct import_sink *sink, const struct target *columns, size_t count)
{
    struct load *l = load_of(sink);

    make_statements(l, columns, count);
    l->rows = l->rejected = l->stored = 0;
    l->window = BATCH_ROWS;
    if (l->rejects != NULL) {
        rewind(l->rejects);
        if (ftruncate(fileno(l->rejects), 0) != 0)
            return status_new(ST_IO_ERROR, "could not truncate a temporary file: %s",
                              strerror(errno));
        fputs("line,reason,row\n", l->rejects);
    }
    if (l->is_dry)
        return STATUS_OK;
    TRY_RETURN(connect_query(l->conn, "BEGIN", NULL));
    if (l->create != NULL)
        TRY_RETURN(server_query(l->conn, l->create, NULL, NULL));
    /* A constraint that is checked at commit could not reject an individual row. */
    return l->rejects != NULL
               ? connect_query(l->conn, "SET CONSTRAINTS ALL IMMEDIATE; SAVEPOINT batch", NULL)
               : STATUS_OK;
}

static status abandon(struct import_sink *sink)
{
    SCOPED(buf) struct buf text = {0};
    struct load           *l = load_of(sink);
    struct refusal         r;

    forget_entries(l);
    if (l->is_copying)
        st_clear(copy_end(l, "restarting the import with different columns", &text, &r));
    return l->is_dry ? STATUS_OK : connect_query(l->conn, "ROLLBACK", NULL);
}

void load_init(struct load *l)
{
    l->sink = (struct import_sink){.begin = begin, .row = stream_row, .abandon = abandon};
    if (l->rejects != NULL) {
        l->sink.row = batch_row;
        l->sink.reject = batch_reject;
    }
    l->shows_progress = isatty(STDERR_FILENO);
}

void load_deinit(struct load *l)
{
    if (l->shows_progress)
        terminal_control(stderr, "\033[K");
    buf_deinit(&l->data);
    buf_deinit(&l->raw);
    heap_free(l->entries);
}

status load_finish(struct load *l)
{
    TRY_RETURN(l->rejects != NULL ? send_batch(l) : end_statement(l));
    if (!l->is_dry && l->stored < l->rows)
        fprintf(stderr, PROGRAM ": rows that a trigger skipped or redirected: %" PRIu64 "\n",
                l->rows - l->stored);
    return STATUS_OK;
}

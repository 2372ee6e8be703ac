/* Runs statements: sends them, prints their results or processes them for \g and similar commands,
 * and handles COPY and lost connections. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/text_file.h"
#include "client/cli.h"
#include "shell.h"

double now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

void print_time(struct shell *s, double since_ms)
{
    double ms = now_ms() - since_ms;

    if (!s->timing)
        return;
    if (ms < 1000)
        fprintf(s->out, "Time: %.3f ms\n", ms);
    else
        fprintf(s->out, "Time: %.3f ms (%02d:%06.3f)\n", ms, (int)(ms / 60000),
                ms / 1000 - 60.0 * (double)(int)(ms / 60000));
}

void go_reset(struct shell *s)
{
    free(s->go.target);
    free(s->go.prefix);
    for (int i = 0; i < s->go.value_count; i++)
        free(s->go.values[i]);
    free(s->go.values);
    s->go = (struct go_options){0};
}

FILE *target_open(struct shell *s, const char *target, bool *pipe)
{
    FILE *f;

    *pipe = target[0] == '|';
    fflush(s->out);
    f = *pipe ? popen(target + 1, "w") : fopen(target, "w");
    if (f == NULL)
        shell_error(s, "could not write to \"%s\": %s", target, strerror(errno));
    else if (*pipe)
        signal(SIGPIPE, SIG_IGN);
    return f;
}

void target_close(struct shell *s, FILE *f, bool pipe)
{
    int error = s->out_errno;

    s->out_errno = 0;
    if (!pipe) {
        if (fclose(f) != 0 && error == 0)
            error = errno;
        if (error != 0)
            (void)shell_failed(s, "could not write all of the output: %s", strerror(error));
        return;
    }
    pclose(f);
    signal(SIGPIPE, SIG_DFL);
}

/* ---- COPY ---- */

void copy_receive(struct shell *s, FILE *out)
{
    char *row;
    int   n;

    while ((n = PQgetCopyData(s->conn, &row, 0)) > 0) {
        fwrite(row, 1, (size_t)n, out);
        PQfreemem(row);
    }
}

static bool is_end_mark(const char *line)
{
    return line[0] == '\\' && line[1] == '.' && line[2 + strspn(line + 2, "\r\n")] == '\0';
}

/* Within a script, the rows are the lines that follow, up to "\.". A separate file is sent to its
 * end. */
bool copy_send(struct shell *s, FILE *in, bool until_mark)
{
    char   *line = NULL;
    size_t  capacity = 0;
    ssize_t n;
    bool    prompts = s->interactive && in == stdin;
    bool    is_start = s->input == NULL || in != s->input->file;

    if (prompts)
        printf("Enter data to be copied followed by a newline.\n"
               "End with a backslash and a period on a line by itself, or an EOF signal.\n>> ");
    fflush(stdout);
    while ((n = getline(&line, &capacity, in)) > 0) {
        slice row = slice_make(line, (size_t)n);

        if (is_start) /* a byte-order mark would become part of the first value */
            row = text_file_body(row);
        is_start = false;
        if (s->input != NULL && in == s->input->file)
            s->input->line++;
        if ((until_mark && is_end_mark(line)) ||
            PQputCopyData(s->conn, row.data, (int)row.size) < 0)
            break;
        if (prompts) {
            printf(">> ");
            fflush(stdout);
        }
    }
    free(line);
    if (prompts && feof(in))
        clearerr(in);
    return PQputCopyEnd(s->conn, ferror(in) ? "could not read the file" : NULL) >= 0;
}

void copy_skip(struct shell *s)
{
    char  *line = NULL;
    size_t capacity = 0;

    if (s->input == NULL || s->input->file == NULL)
        return;
    while (getline(&line, &capacity, s->input->file) > 0) {
        s->input->line++;
        if (is_end_mark(line))
            break;
    }
    free(line);
}

/* How many statements of `sql` are COPY ... FROM STDIN. */
static int count_copies_in(const char *sql)
{
    struct token t;
    slice        before = SLICE_LIT(";");
    bool         in_copy = false;
    int          count = 0, depth = 0;

    while (lexer_token(&sql, &t)) {
        if (t.kind == TOKEN_SPACE || t.kind == TOKEN_COMMENT)
            continue;
        depth += (t.text.data[0] == '(') - (t.text.data[0] == ')');
        if (before.data[0] == ';')
            in_copy = word_is_among(t.text, "copy");
        count += in_copy && depth == 0 && word_is_among(before, "from") &&
                 word_is_among(t.text, "stdin");
        before = t.text;
    }
    return count;
}

/* ---- results ---- */

static void note_outcome(struct shell *s, const PGresult *r, bool good)
{
    const char *state = PQresultErrorField(r, PG_DIAG_SQLSTATE),
               *message = PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY);
    const char *rows = PQcmdTuples((PGresult *)(uintptr_t)r);

    variable_set(s, "ERROR", good ? "false" : "true");
    variable_set(s, "SQLSTATE", good ? "00000" : state != NULL ? state : "");
    variable_set(s, "ROW_COUNT", good && rows[0] != '\0' ? rows : "0");
    if (good)
        return;
    s->failed = true;
    variable_set(s, "LAST_ERROR_SQLSTATE", state != NULL ? state : "");
    variable_set(s, "LAST_ERROR_MESSAGE", message != NULL ? message : PQresultErrorMessage(r));
}

/* \gset: store each column of the single row in a variable. A null unsets the variable. */
static bool keep_row(struct shell *s, const PGresult *r)
{
    if (PQntuples(r) != 1)
        return shell_failed(s, PQntuples(r) == 0 ? "no rows returned for \\gset"
                                                 : "more than one row returned for \\gset");
    for (int c = 0; c < PQnfields(r); c++) {
        struct buf name;

        buf_init(&name, NULL);
        buf_printf(&name, "%s%s", s->go.prefix != NULL ? s->go.prefix : "", PQfname(r, c));
        variable_assign(s, buf_cstr(&name), PQgetisnull(r, 0, c) ? NULL : PQgetvalue(r, 0, c));
        buf_deinit(&name);
    }
    return true;
}

/* Print the command tag after the rows of INSERT ... RETURNING and similar statements. */
static bool confirm_rows(struct shell *s, PGresult *r)
{
    if (shell_confirms(s) && strncmp(PQcmdStatus(r), "SELECT", 6) != 0 &&
        strncmp(PQcmdStatus(r), "SHOW", 4) != 0 && !s->print.style.bare)
        fprintf(s->out, "%s\n", PQcmdStatus(r));
    return true;
}

/* A missing table, schema, function or type may be in psql's default database. */
static void suggest_other_database(struct shell *s, const PGresult *error)
{
    const char *state = PQresultErrorField(error, PG_DIAG_SQLSTATE);

    if (!s->differs_from_psql || s->has_json_errors || state == NULL ||
        strstr("42P01 3F000 42883 42704", state) == NULL)
        return;
    connect_explain_default(PROGRAM, s->conn);
    s->differs_from_psql = false;
}

static bool show(struct shell *s, PGresult *r)
{
    switch (PQresultStatus(r)) {
    case PGRES_TUPLES_OK:
        if (s->go.what == GO_SET)
            return keep_row(s, r);
        print_result(s, r);
        return confirm_rows(s, r);
    case PGRES_COMMAND_OK:
        if (shell_confirms(s) && !s->print.style.bare)
            fprintf(s->out, "%s\n", PQcmdStatus(r));
        return true;
    case PGRES_EMPTY_QUERY:
        return true;
    case PGRES_COPY_OUT:
        copy_receive(s, s->out);
        return true;
    case PGRES_COPY_IN:
        return copy_send(s, s->input != NULL ? s->input->file : stdin, true);
    default:
        shell_report(s, r);
        history_explain_error(s, r);
        suggest_other_database(s, r);
        return false;
    }
}

/* \gexec: every cell is a statement, row by row. */
static bool run_cells(struct shell *s, const PGresult *r)
{
    bool keep_going = true;

    go_reset(s);
    for (int i = 0; i < PQntuples(r) && keep_going; i++) {
        for (int c = 0; c < PQnfields(r) && keep_going; c++) {
            if (!PQgetisnull(r, i, c))
                keep_going = shell_run(s, PQgetvalue(r, i, c));
        }
    }
    return keep_going;
}

/* \gdesc: the names and types of the columns, without running the statement. */
static bool describe(struct shell *s, const char *sql)
{
    PGresult  *r = PQprepare(s->conn, "", sql, 0, NULL);
    struct buf query;
    bool       good = PQresultStatus(r) == PGRES_COMMAND_OK;

    if (good) {
        PQclear(r);
        r = PQdescribePrepared(s->conn, "");
        good = PQresultStatus(r) == PGRES_COMMAND_OK;
    }
    note_outcome(s, r, good);
    s->go.what = GO_PRINT;
    if (!good) {
        show(s, r);
        PQclear(r);
        return !s->stop_on_error;
    }
    buf_init(&query, NULL);
    for (int c = 0; c < PQnfields(r); c++) {
        char *name = PQescapeLiteral(s->conn, PQfname(r, c), strlen(PQfname(r, c)));

        buf_printf(&query, "%s SELECT %s AS \"Column\", pg_catalog.format_type(%u, %d) AS \"Type\"",
                   c > 0 ? " UNION ALL" : "", name, PQftype(r, c), PQfmod(r, c));
        PQfreemem(name);
    }
    PQclear(r);
    if (query.size == 0)
        fprintf(s->out, "The command has no result, or the result has no columns.\n");
    else
        good = shell_run(s, buf_cstr(&query));
    buf_deinit(&query);
    return good;
}

/* ---- running ---- */

/* Check whether the connection was lost while idle, because then the outcome is known. */
static bool ensure_connection(struct shell *s)
{
    if (s->quit)
        return false;
    if (PQstatus(s->conn) == CONNECTION_OK && PQconsumeInput(s->conn) != 0 &&
        PQstatus(s->conn) == CONNECTION_OK)
        return true;
    shell_lose_connection(s, false);
    return false;
}

static bool send_statement(struct shell *s, const char *sql)
{
    if (!s->go.bound)
        return PQsendQuery(s->conn, sql) != 0;
    return PQsendQueryParams(s->conn, sql, s->go.value_count, NULL,
                             (const char *const *)s->go.values, NULL, NULL, 0) != 0;
}

/* The last error is kept for \errverbose. */
static void keep_or_clear(struct shell *s, PGresult *r)
{
    if (PQresultStatus(r) == PGRES_FATAL_ERROR) {
        PQclear(s->last_error);
        s->last_error = r;
    } else {
        PQclear(r);
    }
}

/* Results that wait for --nested conversion, in order. */
struct pending_results {
    PGresult **list;
    size_t     count, capacity;
};

static void show_deferred(struct shell *s, struct pending_results *h)
{
    for (size_t i = 0; i < h->count; i++) {
        (void)show(s, h->list[i]);
        PQclear(h->list[i]);
    }
    heap_free(h->list);
    *h = (struct pending_results){0};
}

/* Process all results. For \gexec, the first is kept until the connection is free again. */
static bool take_results(struct shell *s, const char *sql, PGresult **cells)
{
    PGresult              *r;
    struct pending_results deferred = {0};
    int                    copies = 0;
    bool                   good = true;
    struct stream         *stream = NULL;

    if (stream_is_wanted(s))
        (void)PQsetSingleRowMode(s->conn);
    while ((r = PQgetResult(s->conn)) != NULL) {
        ExecStatusType code = PQresultStatus(r);
        bool           shown, ends_stream = stream != NULL && code == PGRES_TUPLES_OK;

        if (code == PGRES_SINGLE_TUPLE) {
            stream_add(s, &stream, r);
            continue;
        }
        if (stream != NULL)
            stream_end(s, &stream, ends_stream);
        if (s->go.what == GO_EXEC && code == PGRES_TUPLES_OK && *cells == NULL) {
            *cells = r;
            continue;
        }
        if (s->go.what == GO_PRINT && code == PGRES_TUPLES_OK && nested_is_wanted(s)) {
            note_outcome(s, r, true);
            HEAP_GROW(NULL, deferred.list, deferred.count, deferred.capacity);
            deferred.list[deferred.count++] = r;
            continue;
        }
        if (code == PGRES_COPY_OUT)
            show_deferred(s, &deferred);
        copies += code == PGRES_COPY_IN;
        shown = ends_stream ? confirm_rows(s, r) : show(s, r);
        note_outcome(s, r, code != PGRES_FATAL_ERROR && code != PGRES_BAD_RESPONSE);
        good = good && shown;
        keep_or_clear(s, r);
        if (PQstatus(s->conn) == CONNECTION_BAD)
            break;
    }
    if (stream != NULL)
        stream_end(s, &stream, false);
    show_deferred(s, &deferred);
    if (PQstatus(s->conn) == CONNECTION_BAD)
        return false;
    for (int left = good ? 0 : count_copies_in(sql) - copies; left > 0; left--)
        copy_skip(s);
    return good;
}

static bool run_text(struct shell *s, const char *sql)
{
    const char *echo = variable_get(s, "ECHO");
    PGresult   *cells = NULL;
    double      start;
    bool        good, is_guarded;

    if (echo != NULL && strcmp(echo, "queries") == 0)
        fprintf(s->out, "%s\n", sql);
    if (!ensure_connection(s))
        return false;
    if (s->go.what == GO_DESCRIBE)
        return describe(s, sql);
    start = now_ms();
    good = transaction_prepare(s, sql, &is_guarded) && send_statement(s, sql) &&
           take_results(s, sql, &cells);
    if (is_guarded)
        transaction_finish(s, sql);
    print_time(s, start);
    if (s->out_errno == 0)
        s->out_errno = cli_flush(s->out);
    if (PQstatus(s->conn) == CONNECTION_BAD) {
        PQclear(cells);
        shell_lose_connection(s, true);
        return false;
    }
    if (good && cells != NULL)
        good = run_cells(s, cells);
    PQclear(cells);
    if (!good && s->stop_on_error && s->exit == CLI_DONE)
        s->exit = CLI_FAILED;
    return good || !s->stop_on_error;
}

bool shell_run(struct shell *s, const char *sql)
{
    struct buf text;
    FILE      *before = s->out;
    bool       pipe = false, keep_going;

    if (s->go.target != NULL) {
        s->out = target_open(s, s->go.target, &pipe);
        if (s->out == NULL) {
            s->out = before;
            return shell_failed(s, "the statement was not run");
        }
    }
    buf_init(&text, NULL);
    substitute_variables(s, sql, &text);
    keep_going = run_text(s, buf_cstr(&text));
    buf_deinit(&text);
    if (s->out != before)
        target_close(s, s->out, pipe);
    s->out = before;
    return keep_going;
}

PGresult *shell_query(struct shell *s, const char *sql)
{
    const char *echo = variable_get(s, "ECHO_HIDDEN");
    PGresult   *r;

    if (echo != NULL)
        fprintf(s->out, "%s\n", sql);
    if (!ensure_connection(s))
        return NULL;
    r = PQexec(s->conn, sql);
    if (PQresultStatus(r) == PGRES_TUPLES_OK || PQresultStatus(r) == PGRES_COMMAND_OK)
        return r;
    show(s, r);
    PQclear(r);
    if (PQstatus(s->conn) == CONNECTION_BAD)
        shell_lose_connection(s, true);
    return NULL;
}

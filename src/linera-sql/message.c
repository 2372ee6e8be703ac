/* Errors and notices on standard error: as text, or as one JSON object per line. */
#include <cjson/cJSON.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/format.h"
#include "base/utf8.h"
#include "shell.h"

/* The members of a JSON message, in order. Those up to the hint are always present. */
static const struct {
    const char *name;
    int         field;
} members[] = {
    {"severity", PG_DIAG_SEVERITY_NONLOCALIZED},
    {"sqlstate", PG_DIAG_SQLSTATE},
    {"message", PG_DIAG_MESSAGE_PRIMARY},
    {"detail", PG_DIAG_MESSAGE_DETAIL},
    {"hint", PG_DIAG_MESSAGE_HINT},
    {"position", PG_DIAG_STATEMENT_POSITION},
    {"context", PG_DIAG_CONTEXT},
    {"schema", PG_DIAG_SCHEMA_NAME},
    {"table", PG_DIAG_TABLE_NAME},
    {"column", PG_DIAG_COLUMN_NAME},
    {"data_type", PG_DIAG_DATATYPE_NAME},
    {"constraint", PG_DIAG_CONSTRAINT_NAME},
};

enum { MEMBERS_ALWAYS = 5 };

static bool is_in_file(const struct shell *s)
{
    return s->input != NULL && s->input->name != NULL;
}

static void put_json(const struct shell *s, const char *const values[ARRAY_LEN(members)])
{
    SCOPED(buf) struct buf line = {0};

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        if (values[i] == NULL && i >= MEMBERS_ALWAYS)
            continue;
        buf_printf(&line, "%c\"%s\":", i == 0 ? '{' : ',', members[i].name);
        if (values[i] == NULL)
            buf_append_cstr(&line, "null");
        else if (members[i].field == PG_DIAG_STATEMENT_POSITION)
            buf_printf(&line, "%ld", strtol(values[i], NULL, 10));
        else
            json_quote_printable(slice_cstr(values[i]), &line);
    }
    if (is_in_file(s)) {
        buf_append_cstr(&line, ",\"file\":");
        json_quote_printable(slice_cstr(s->input->name), &line);
    }
    if (s->input != NULL)
        buf_printf(&line, ",\"line\":%ld", (long)s->input->line);
    fprintf(stderr, "%s}\n", buf_cstr(&line));
}

PRINTF(4, 0)
static void say(struct shell *s, const char *severity, const char *sqlstate, const char *fmt,
                va_list args)
{
    char *text;

    (void)cli_flush(s->out);
    if (vasprintf(&text, fmt, args) < 0)
        abort();
    if (s->has_json_errors) {
        size_t prefix = strlen(PROGRAM ": ");

        put_json(s, (const char * [ARRAY_LEN(members)]){
                        severity, sqlstate,
                        strncmp(text, PROGRAM ": ", prefix) == 0 ? text + prefix : text});
    } else {
        if (is_in_file(s))
            fprintf(stderr, "%s:%d: ", s->input->name, s->input->line);
        fprintf(stderr, "%s\n", text);
    }
    free(text);
}

void shell_message(struct shell *s, const char *severity, const char *sqlstate, const char *fmt,
                   ...)
{
    va_list args;

    va_start(args, fmt);
    say(s, severity, sqlstate, fmt, args);
    va_end(args);
}

void shell_error(struct shell *s, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    say(s, "ERROR", NULL, fmt, args);
    va_end(args);
}

bool shell_failed(struct shell *s, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    say(s, "ERROR", NULL, fmt, args);
    va_end(args);
    return shell_note_failure(s);
}

bool shell_note_failure(struct shell *s)
{
    s->failed = true;
    if (s->stop_on_error && s->exit == CLI_DONE)
        s->exit = CLI_FAILED;
    return !s->stop_on_error;
}

void shell_report(struct shell *s, const PGresult *r)
{
    const char *values[ARRAY_LEN(members)], *text = PQresultErrorMessage(r);

    (void)cli_flush(s->out);
    if (!s->has_json_errors) {
        if (is_in_file(s) && PQresultStatus(r) != PGRES_NONFATAL_ERROR)
            fprintf(stderr, "%s:%d: ", s->input->name, s->input->line);
        fputs(text, stderr);
    } else if (PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY) == NULL) { /* libpq's own error */
        shell_message(s, "ERROR", PQstatus(s->conn) == CONNECTION_BAD ? "08006" : NULL, "%.*s",
                      (int)strcspn(text, "\n"), text);
    } else {
        for (size_t i = 0; i < ARRAY_LEN(members); i++)
            values[i] = PQresultErrorField(r, members[i].field);
        put_json(s, values);
    }
}

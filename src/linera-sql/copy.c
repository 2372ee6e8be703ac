/* \copy: COPY with client-side files. The statement is sent with STDIN or STDOUT instead of the
 * file name. The syntax is psql's:
 *
 *     \copy table [(columns)] | (query)  from|to  'file' | program 'command' | stdin | stdout |
 *           pstdin | pstdout  [options] */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli.h"
#include "shell.h"

struct copy {
    char *before, *after; /* the statement text around the file name */
    char *file;           /* NULL: standard input or output */
    bool  from, program;
    bool  own_stream; /* pstdin, pstdout: the program's stream, not the script's */
};

static void copy_deinit(struct copy *c)
{
    free(c->before);
    free(c->after);
    free(c->file);
}

static const char *skip_blanks(const char *p)
{
    while (isspace((unsigned char)*p))
        p++;
    return p;
}

/* If *at begins with one of these keywords, advance past it. "stdin.csv" is not a keyword. */
static bool take_keyword(const char **at, const char *choices)
{
    const char *p = skip_blanks(*at);
    slice       word = slice_make(p, strcspn(p, " \t\r\n;('"));

    if (!word_is_among(word, choices))
        return false;
    *at = p + word.size;
    return true;
}

/* Parse a file name, 'with ''quotes''' or up to a space or semicolon, and advance *at past it. The
 * name is empty if its quote is unterminated. */
static char *file_name(const char **at)
{
    const char *p = skip_blanks(*at);
    char       *name = calloc(1, strlen(p) + 1), *to = name;

    if (name == NULL)
        abort();
    if (*p == '\'') {
        for (p++; *p != '\0' && (*p != '\'' || p[1] == '\''); p++) {
            p += *p == '\'';
            *to++ = *p;
        }
        if (*p == '\'')
            p++;
        else
            name[0] = '\0';
    } else {
        while (*p != '\0' && *p != ';' && !isspace((unsigned char)*p))
            *to++ = *p++;
    }
    *at = p;
    return name;
}

/* Parse the part after FROM or TO. */
static bool parse_file(struct copy *c, const char *p)
{
    c->own_stream = take_keyword(&p, "pstdin|pstdout");
    if (!c->own_stream && !take_keyword(&p, "stdin|stdout")) {
        c->program = take_keyword(&p, "program");
        if (c->program && *skip_blanks(p) != '\'')
            return false;
        c->file = file_name(&p);
    }
    c->after = strdup(p);
    return c->file == NULL || c->file[0] != '\0';
}

static bool parse(struct copy *c, const char *args)
{
    struct token t;
    int          brackets = 0;
    bool         follows_dot = false; /* after a dot, any word is a name */

    for (const char *p = args; lexer_token(&p, &t); follows_dot = t.text.data[0] == '.') {
        brackets += t.text.data[0] == '(';
        brackets -= t.text.data[0] == ')';
        if (brackets == 0 && !follows_dot && word_is_among(t.text, "from|to")) {
            c->from = word_is_among(t.text, "from");
            c->before = strndup(args, (size_t)(t.text.data - args));
            return parse_file(c, p);
        }
    }
    return false;
}

static FILE *open_file(struct shell *s, const struct copy *c)
{
    FILE *f;

    if (c->file == NULL && c->from)
        return c->own_stream || s->input == NULL ? stdin : s->input->file;
    if (c->file == NULL)
        return c->own_stream ? stdout : s->out;
    fflush(s->out);
    f = c->program ? popen(c->file, c->from ? "r" : "w") : fopen(c->file, c->from ? "r" : "w");
    if (f == NULL)
        shell_error(s, "%s: %s", c->file, strerror(errno));
    return f;
}

/* Returns 0 if all writes to the file succeeded, or the program exited successfully. */
static int close_file(struct shell *s, const struct copy *c, FILE *f)
{
    int failed = c->from ? 0 : fflush(f);

    if (c->file == NULL)
        return failed;
    if (c->program) {
        int code = pclose(f);

        if (code != 0)
            shell_error(s, "%s: the program failed", c->file);
        return code;
    }
    if ((fclose(f) | failed) != 0) {
        shell_error(s, "%s: %s", c->file, strerror(errno));
        return 1;
    }
    return 0;
}

/* Run the COPY protocol exchange and print its results. The data go to, or come from, `f`. */
static bool converse(struct shell *s, const struct copy *c, FILE *f, const char *sql)
{
    bool      good = PQsendQuery(s->conn, sql) != 0;
    bool      rows_follow = c->from && c->file == NULL && !c->own_stream;
    PGresult *r;

    while ((r = PQgetResult(s->conn)) != NULL) {
        switch (PQresultStatus(r)) {
        case PGRES_COPY_IN:
            good = copy_send(s, f, c->file == NULL) && good;
            rows_follow = false;
            break;
        case PGRES_COPY_OUT:
            copy_receive(s, f);
            break;
        case PGRES_COMMAND_OK:
            if (shell_confirms(s) && !(f == stdout && !c->from))
                fprintf(s->out, "%s\n", PQcmdStatus(r));
            variable_set(s, "ROW_COUNT", PQcmdTuples(r));
            break;
        default:
            shell_report(s, r);
            history_explain_error(s, r);
            good = false;
            break;
        }
        PQclear(r);
        if (PQstatus(s->conn) == CONNECTION_BAD)
            break;
    }
    if (PQstatus(s->conn) == CONNECTION_BAD) {
        shell_lose_connection(s, true);
        return false;
    }
    if (rows_follow)
        copy_skip(s);
    return good;
}

bool do_copy(struct shell *s, const char *name, const char **args)
{
    char       *text = word_rest(args);
    struct copy c = {0};
    struct buf  sql;
    FILE       *f;
    double      start = now_ms();
    bool        good = false, is_guarded;

    (void)name;
    if (!parse(&c, text)) {
        free(text);
        copy_deinit(&c);
        return shell_failed(s,
                            "\\copy: expected TABLE [(COLUMNS)] or (QUERY), then from or to, then "
                            "a file, program 'COMMAND', stdin or stdout, then COPY options");
    }
    f = open_file(s, &c);
    if (f != NULL) {
        buf_init(&sql, NULL);
        buf_printf(&sql, "COPY %s %s %s", c.before, c.from ? "FROM STDIN" : "TO STDOUT",
                   skip_blanks(c.after));
        good = transaction_prepare(s, buf_cstr(&sql), &is_guarded) &&
               converse(s, &c, f, buf_cstr(&sql));
        if (is_guarded)
            transaction_finish(s, buf_cstr(&sql));
        buf_deinit(&sql);
        good = close_file(s, &c, f) == 0 && good;
        print_time(s, start);
    }
    variable_set(s, "ERROR", good ? "false" : "true");
    free(text);
    copy_deinit(&c);
    return good || shell_note_failure(s);
}

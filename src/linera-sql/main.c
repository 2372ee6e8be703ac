/* linera-sql: the SQL shell, modeled on psql. man/linera-sql.1 documents its options, output and
 * exit codes. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/connection_flags.h"
#include "shell.h"

struct arguments {
    struct connection_flags connection;
    struct cli_list         actions; /* -c and -f, in their order */
    struct cli_list         variables;
    const char             *format, *on_error, *error_format;
    bool                    no_header, no_align, no_rc, expanded, quiet, list, raw, escape_formulas;
};

/* A bare name is a database on the LINERA_URL server, unless the PG* variables specify a server. */
static void take_url_or_database(struct connection_flags *t, const char *word)
{
    bool is_url = connect_is_url(word) || getenv("PGHOST") != NULL || getenv("PGPORT") != NULL;

    if (is_url && t->url == NULL)
        t->url = word;
    else if (!is_url && t->database == NULL)
        t->database = word;
}

/* Returns false if the program should exit with s->exit. */
static bool parse(int argc, char **argv, struct arguments *a, struct shell *s)
{
    struct connection_flags *t = &a->connection;
    const struct cli_option  options[] = {
         {"command", 'c', CLI_LIST, "SQL", "run this command, then exit; can be repeated", NULL,
          &a->actions},
         {"file", 'f', CLI_LIST, "FILE",
          "run commands from this file (\"-\" for standard input), then exit", NULL, &a->actions},
         {"list", 'l', CLI_FLAG, NULL, "list the databases, then exit", NULL, &a->list},
         {"single-transaction", '1', CLI_FLAG, NULL, "run all input as a single transaction", NULL,
          &s->single_transaction},
         {"on-error", 0, CLI_CHOICE, "WHAT",
          "action after an error; default: stop, or continue on a terminal", "stop|continue",
          &a->on_error},
         {"variable", 'v', CLI_LIST, "NAME=VALUE", "set a variable, which :NAME expands to", NULL,
          &a->variables},
         {"no-rc", 'X', CLI_FLAG, NULL, "do not read the startup file (~/.linerarc)", NULL,
          &a->no_rc},
         CONNECTION_OPTIONS(t, true),
         {"username", 0, CLI_TEXT, "ROLE", "same as --user", NULL, &t->user},
         {"password", 0, CLI_FLAG, NULL, "same as --prompt", NULL, &t->prompts},
         {"no-password", 'w', CLI_FLAG, NULL, "never prompt for a password", NULL, &s->never_asks},
         {"format", 'F', CLI_CHOICE, "FORMAT", "output format; default: table, or tsv in a pipe",
          TABLE_FORMATS, &a->format},
         {"error-format", 0, CLI_CHOICE, "FORMAT", "format of errors and notices; default: text",
          "text|json", &a->error_format},
         {"no-align", 'A', CLI_FLAG, NULL, "use the unaligned output format", NULL, &a->no_align},
         {"no-header", 0, CLI_FLAG, NULL, "omit the column headers", NULL, &a->no_header},
         {"tuples-only", 't', CLI_FLAG, NULL, "print rows only", NULL, &s->print.style.bare},
         {"expanded", 'x', CLI_FLAG, NULL, "expanded output: one column per line", NULL,
          &a->expanded},
         {"wide", 0, CLI_FLAG, NULL, "allow tables to be wider than the terminal", NULL,
          &s->print.wide},
         {"nested", 0, CLI_FLAG, NULL,
          "json, ndjson: print json, array and composite values as nested JSON", NULL,
          &s->print.nested},
         {"escape-formulas", 0, CLI_FLAG, NULL,
          "guard formulas in a pipe's default format too; csv: quote text that looks like a number "
           "or date",
          NULL, &a->escape_formulas},
         {"raw", 0, CLI_FLAG, NULL, "csv, tsv: do not prefix spreadsheet formulas with '", NULL,
          &a->raw},
         {"quiet", 'q', CLI_FLAG, NULL, "do not print the welcome message or confirmations", NULL,
          &a->quiet},
         {0},
    };
    const struct cli cli = {PROGRAM, "[URL|DATABASE] [options]",
                            "The interactive SQL shell for LineraDB.", options, 1};
    const char     **positional;
    size_t           count;

    if (!cli_parse(&cli, argc, argv, &positional, &count, &s->exit))
        return false;
    if (t->url == NULL && t->database != NULL && connect_is_url(t->database)) {
        t->url = t->database;
        t->database = NULL;
    }
    if (count > 0)
        take_url_or_database(t, positional[0]);
    s->interactive =
        isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && a->actions.count == 0 && !a->list;
    if (s->interactive && s->single_transaction) {
        s->exit = cli_usage_error(PROGRAM, "--single-transaction requires -c, -f or piped input");
        return false;
    }
    return true;
}

static void set_variables(struct shell *s, const struct cli_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        char *name = strdup(list->items[i]), *eq = strchr(name, '=');

        if (eq != NULL)
            *eq = '\0';
        variable_assign(s, name, eq != NULL ? eq + 1 : "");
        free(name);
    }
}

static void set_up(struct shell *s, const struct arguments *a)
{
    const char *format = a->format == NULL && a->no_align ? "unaligned" : a->format;

    s->stop_on_error = a->on_error != NULL ? strcmp(a->on_error, "stop") == 0 : !s->interactive;
    s->print.style.format = isatty(STDOUT_FILENO) ? TABLE_FORMAT_TABLE : TABLE_FORMAT_TSV;
    if (format != NULL)
        table_format_parse(format, &s->print.style.format);
    s->print.style.header = !a->no_header && (format != NULL || isatty(STDOUT_FILENO));
    s->print.named_guard = a->raw               ? GUARD_NONE
                           : a->escape_formulas ? GUARD_CONVERSIONS
                                                : GUARD_FORMULAS;
    s->print.style.guard = format != NULL || a->escape_formulas ? s->print.named_guard : GUARD_NONE;
    s->has_json_errors = a->error_format != NULL && strcmp(a->error_format, "json") == 0;
    s->print.expanded = a->expanded ? TOGGLE_ON : TOGGLE_OFF;
    buf_init(&s->buffer, NULL);
    buf_init(&s->previous, NULL);
    if (a->quiet)
        variable_set(s, "QUIET", "on");
    set_variables(s, &a->variables);
}

static enum cli_exit connect_first(struct shell *s, struct connection_flags *f)
{
    bool          asks = f->prompts && f->http == NULL;
    char         *password;
    enum cli_exit code;

    f->prompts &=
        !asks; /* keeps the password out of the environment of the programs that \! runs */
    code = connection_flags_apply(f, PROGRAM, CONNECTION_SQL);
    if (code != CLI_DONE)
        return code;
    password = asks ? password_ask("Password: ") : NULL;
    code = shell_connect(s, &(struct connect_target){.program = PROGRAM,
                                                     .url = f->url,
                                                     .host = f->host,
                                                     .port = f->port,
                                                     .user = f->user,
                                                     .database = f->database,
                                                     .password = password,
                                                     .nearest = true});
    password_free(password);
    return code;
}

static void read_rc(struct shell *s)
{
    const char *home = getenv("HOME");
    char        path[4096];

    if (home != NULL && (size_t)snprintf(path, sizeof path, "%s/.linerarc", home) < sizeof path &&
        access(path, R_OK) == 0)
        shell_file(s, path);
}

static void run(struct shell *s, const struct arguments *a)
{
    bool keep_going = !a->list || shell_text(s, "\\l");

    for (size_t i = 0; i < a->actions.count && keep_going && !s->quit; i++)
        keep_going = a->actions.letters[i] == 'c' ? shell_text(s, a->actions.items[i])
                                                  : shell_file(s, a->actions.items[i]);
    if (a->list || a->actions.count > 0)
        return;
    if (!s->interactive) {
        shell_file(s, "-");
        return;
    }
    if (!a->no_rc)
        read_rc(s);
    interactive_loop(s);
}

static bool run_hidden(struct shell *s, const char *sql)
{
    PGresult *r = shell_query(s, sql);

    PQclear(r);
    s->failed |= r == NULL;
    return r != NULL;
}

/* Without COMMIT, the transaction is rolled back when the connection closes. */
static void run_in_transaction(struct shell *s, const struct arguments *a)
{
    if (!run_hidden(s, "BEGIN"))
        return;
    run(s, a);
    if (s->exit == CLI_DONE)
        run_hidden(s, "COMMIT");
}

static void tear_down(struct shell *s)
{
    PQfreeCancel(s->cancel);
    PQclear(s->last_error);
    PQfinish(s->conn);
    buf_deinit(&s->buffer);
    buf_deinit(&s->previous);
    variables_free(s);
    printing_free(&s->print);
    free(s->restricted);
    if (s->out != stdout)
        target_close(s, s->out, s->out_pipe);
}

int main(int argc, char **argv)
{
    struct shell     s = {.print = {.pager = TOGGLE_ON}};
    struct arguments a = {0};

    cli_start();
    cli_start_output();
    s.out = stdout;
    if (!parse(argc, argv, &a, &s))
        return s.exit;
    set_up(&s, &a);
    s.exit = connect_first(&s, &a.connection);
    if (s.exit == CLI_DONE && s.single_transaction)
        run_in_transaction(&s, &a);
    else if (s.exit == CLI_DONE)
        run(&s, &a);
    tear_down(&s);
    if (s.failed && !s.interactive && s.exit == CLI_DONE)
        s.exit = CLI_FAILED; /* --on-error continue */
    return cli_finish(PROGRAM, s.exit);
}

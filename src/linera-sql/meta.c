/* Backslash commands (meta-commands): the table of all of them, and the implementations of the
 * small ones. They follow psql wherever it makes sense. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli.h"
#include "shell.h"

/* ---- files and programs ---- */

static bool do_cd(struct shell *s, const char *name, const char **args)
{
    char       *path = word_next(s, args);
    const char *to = path != NULL ? path : getenv("HOME");
    bool        good = to != NULL && chdir(to) == 0;

    (void)name;
    if (!good)
        good = shell_failed(s, "\\cd: could not change directory to \"%s\": %s",
                            to != NULL ? to : "", strerror(errno));
    free(path);
    return good;
}

static bool do_include(struct shell *s, const char *name, const char **args)
{
    char       *path = word_next(s, args);
    const char *slash =
        s->input != NULL && s->input->name != NULL ? strrchr(s->input->name, '/') : NULL;
    struct buf full;
    bool       keep_going;

    if (path == NULL)
        return shell_failed(s, "\\%s: missing required argument", name);
    buf_init(&full, NULL);
    if (strncmp(name, "ir", 2) == 0 && path[0] != '/' &&
        slash != NULL) /* relative to the current script */
        buf_append(&full, s->input->name, (size_t)(slash - s->input->name) + 1);
    buf_append_cstr(&full, path);
    keep_going = shell_file(s, buf_cstr(&full));
    buf_deinit(&full);
    free(path);
    return keep_going;
}

static bool do_output(struct shell *s, const char *name, const char **args)
{
    char *target;
    FILE *out = stdout;
    bool  pipe = false;

    (void)name;
    while (isspace((unsigned char)**args))
        ++*args;
    target = **args == '|' ? word_rest(args) : word_next(s, args);
    if (target != NULL)
        out = target_open(s, target, &pipe);
    free(target);
    if (out == NULL)
        return shell_failed(s, "\\o: the output destination is unchanged");
    if (s->out != stdout)
        target_close(s, s->out, s->out_pipe);
    s->out = out;
    s->out_pipe = pipe;
    return true;
}

static bool do_program(struct shell *s, const char *name, const char **args)
{
    char *command = word_rest(args);
    int   code;
    char  text[16];

    (void)name;
    fflush(s->out);
    code = system(command[0] != '\0'        ? command
                  : getenv("SHELL") != NULL ? getenv("SHELL")
                                            : "/bin/sh");
    snprintf(text, sizeof text, "%d", code > 255 ? code >> 8 : code);
    variable_set(s, "SHELL_EXIT_CODE", text);
    variable_set(s, "SHELL_ERROR", code == 0 ? "false" : "true");
    free(command);
    return true;
}

/* ---- variables ---- */

static bool do_set(struct shell *s, const char *name, const char **args)
{
    char      *variable = word_next(s, args), *word;
    struct buf value;

    (void)name;
    if (variable == NULL) {
        for (const struct variable *v = s->variables; v != NULL; v = v->next)
            fprintf(s->out, "%s = '%s'\n", v->name, v->value);
        return true;
    }
    buf_init(&value, NULL);
    while ((word = word_next(s, args)) != NULL) {
        buf_append_cstr(&value, word);
        free(word);
    }
    variable_assign(s, variable, buf_cstr(&value));
    buf_deinit(&value);
    free(variable);
    return true;
}

static bool do_unset(struct shell *s, const char *name, const char **args)
{
    char *variable = word_next(s, args);

    (void)name;
    if (variable != NULL)
        variable_assign(s, variable, NULL);
    free(variable);
    return true;
}

static bool do_getenv(struct shell *s, const char *name, const char **args)
{
    char *variable = word_next(s, args), *from = word_next(s, args);
    bool  given = variable != NULL && from != NULL;

    (void)name;
    if (given && getenv(from) != NULL)
        variable_assign(s, variable, getenv(from));
    free(variable);
    free(from);
    return given ||
           shell_failed(s, "\\getenv: expected a variable name and an environment variable name");
}

static bool do_setenv(struct shell *s, const char *name, const char **args)
{
    char *variable = word_next(s, args), *value = word_next(s, args);
    bool  given = variable != NULL && strchr(variable, '=') == NULL;

    (void)name;
    if (given && value != NULL)
        setenv(variable, value, 1);
    else if (given)
        unsetenv(variable);
    free(variable);
    free(value);
    return given || shell_failed(s, "\\setenv: expected a name and a value");
}

static bool do_prompt(struct shell *s, const char *name, const char **args)
{
    char   *text = word_next(s, args), *variable = word_next(s, args), *line = NULL;
    size_t  capacity = 0;
    ssize_t n;

    (void)name;
    if (variable == NULL) { /* the prompt text is optional */
        variable = text;
        text = NULL;
    }
    if (variable == NULL)
        return shell_failed(s, "\\prompt: expected an optional prompt text and a variable name");
    fprintf(stdout, "%s", text != NULL ? text : "");
    fflush(stdout);
    n = getline(&line, &capacity, s->input != NULL ? s->input->file : stdin);
    if (n > 0 && line[n - 1] == '\n')
        line[n - 1] = '\0';
    if (n >= 0)
        variable_assign(s, variable, line);
    free(line);
    free(text);
    free(variable);
    return true;
}

/* ---- miscellaneous ---- */

static bool do_echo(struct shell *s, const char *name, const char **args)
{
    FILE *out = strcmp(name, "echo") == 0 ? stdout : strcmp(name, "warn") == 0 ? stderr : s->out;
    bool  line_end = true, first = true;
    char *word;

    fflush(s->out);
    while ((word = word_next(s, args)) != NULL) {
        if (first && line_end && strcmp(word, "-n") == 0) {
            line_end = false;
        } else {
            fprintf(out, "%s%s", first ? "" : " ", word);
            first = false;
        }
        free(word);
    }
    fputs(line_end ? "\n" : "", out);
    fflush(out);
    return true;
}

static bool do_timing(struct shell *s, const char *name, const char **args)
{
    char *word = word_next(s, args);
    bool  good = true;

    (void)name;
    if (word == NULL)
        s->timing = !s->timing;
    else
        good = bool_parse(word, &s->timing);
    free(word);
    if (!good)
        return shell_failed(s, "\\timing: expected on or off");
    if (shell_confirms(s))
        fprintf(s->out, "Timing is %s.\n", s->timing ? "on" : "off");
    return true;
}

static bool do_error_verbose(struct shell *s, const char *name, const char **args)
{
    char *text =
        s->last_error != NULL
            ? PQresultVerboseErrorMessage(s->last_error, PQERRORS_VERBOSE, PQSHOW_CONTEXT_ALWAYS)
            : NULL;

    (void)name, (void)args;
    fprintf(s->out, "%s", text != NULL ? text : "There is no previous error.\n");
    PQfreemem(text);
    return true;
}

static bool do_encoding(struct shell *s, const char *name, const char **args)
{
    char *encoding = word_next(s, args);
    bool  good = true;

    (void)name;
    if (encoding == NULL)
        fprintf(s->out, "%s\n", PQparameterStatus(s->conn, "client_encoding"));
    else if (PQsetClientEncoding(s->conn, encoding) != 0)
        good = shell_failed(s, "%s: invalid encoding name or conversion procedure not found",
                            encoding);
    free(encoding);
    return good;
}

/* pg_dump wraps its scripts in \restrict and \unrestrict, so that data or names cannot inject a
 * command. */
static bool do_restrict(struct shell *s, const char *name, const char **args)
{
    char *key = word_next(s, args);
    bool  leave = strcmp(name, "unrestrict") == 0, good = true;

    if (key == NULL || *key == '\0')
        good = shell_failed(s, "\\%s: missing required argument", name);
    else if (!leave)
        s->restricted = strdup(key);
    else if (s->restricted == NULL)
        good = shell_failed(s, "\\unrestrict: not in restricted mode");
    else if (strcmp(s->restricted, key) != 0)
        good = shell_failed(s, "\\unrestrict: wrong key");
    else {
        free(s->restricted);
        s->restricted = NULL;
    }
    free(key);
    return good;
}

static bool do_copyright(struct shell *s, UNUSED const char *name, UNUSED const char **args)
{
    fputs("Copyright 2026 The LineraDB authors\nLicensed under the Apache License, Version 2.0: "
          "https://www.apache.org/licenses/LICENSE-2.0\n",
          s->out);
    return true;
}

static bool do_quit(struct shell *s, const char *name, const char **args)
{
    (void)name, (void)args;
    s->quit = true;
    return true;
}

/* ---- the table ---- */

static meta_fn do_help;

/* Handled by condition_command(); listed here for \? and completion. */
static bool do_condition(struct shell *s, const char *name, const char **args)
{
    bool keep_going;

    condition_command(s, name, args, &keep_going);
    return keep_going;
}

/* clang-format off */
static const struct meta {
    const char *name;
    meta_fn    *run;
    const char *arguments, *text; /* text NULL: an alias of the entry above */
    bool        whole_line;       /* a backslash in its arguments does not start a command */
} metas[] = {
    {"?", do_help, "", "list these commands", false},
    {"h", do_sql_help, "[STATEMENT]", "show the syntax of an SQL statement", true},
    {"help", do_sql_help, "", NULL, true},
    {"copyright", do_copyright, "", "show the copyright and the license", false},
    {"q", do_quit, "", "quit linera-sql", false},
    {"quit", do_quit, "", NULL, false},

    {"g", do_go, "[FILE]", "execute the query buffer or the previous statement, and send the result to a file or |program", false},
    {"gx", do_go, "[FILE]", "as \\g, but with expanded output", false},
    {"gset", do_go, "[PREFIX]", "execute the query and store its single row in variables", false},
    {"gexec", do_go, "", "execute the query, then execute each value in its result", false},
    {"gdesc", do_go, "", "describe the result of the query, without executing it", false},
    {"bind", do_bind, "[VALUE]...", "set the parameters $1 ... for the next query", false},
    {"explain", do_explain, "", "execute the query with EXPLAIN ANALYZE", false},
    {"watch", do_watch, "[SECONDS] [c=RUNS]", "execute the query repeatedly", false},
    {"e", do_edit, "[FILE] [LINE]", "edit the query buffer or a file with EDITOR", false},
    {"edit", do_edit, "", NULL, false},
    {"ef", do_edit_definition, "[FUNCTION [LINE]]", "edit the definition of a function with EDITOR", true},
    {"ev", do_edit_definition, "[VIEW [LINE]]", "edit the definition of a view with EDITOR", true},
    {"p", do_print_buffer, "", "show the query buffer", false},
    {"print", do_print_buffer, "", NULL, false},
    {"r", do_reset, "", "empty the query buffer", false},
    {"reset", do_reset, "", NULL, false},
    {"s", do_history, "[FILE]", "show the command history, or write it to a file without its literals", false},
    {"w", do_write_buffer, "FILE", "write the query buffer to a file or |program", false},

    {"copy", do_copy, "...", "run COPY with a file on the client", true},
    {"echo", do_echo, "[-n] [TEXT]", "write to standard output; \\qecho: to the \\o output; \\warn: to standard error", false},
    {"qecho", do_echo, "", NULL, false},
    {"warn", do_echo, "", NULL, false},
    {"i", do_include, "FILE", "execute commands from a file; \\ir: relative to the current script", false},
    {"include", do_include, "", NULL, false},
    {"ir", do_include, "", NULL, false},
    {"lo_import", do_large_object, "FILE [COMMENT]", "store a file as a large object", false},
    {"lo_export", do_large_object, "OID FILE", "write a large object to a file", false},
    {"lo_unlink", do_large_object, "OID", "delete a large object", false},
    {"o", do_output, "[FILE]", "send results to a file or |program; without FILE, to standard output", false},
    {"out", do_output, "", NULL, false},

    {"if", do_condition, "VALUE", "begin a conditional block; see also \\elif, \\else, \\endif", false},
    {"elif", do_condition, "", NULL, false},
    {"else", do_condition, "", NULL, false},
    {"endif", do_condition, "", NULL, false},

    {"d", do_list, "[NAME]", "describe a relation, or list them; in all lists, S adds system objects and + adds details", false},
    {"da", do_list, "[PATTERN]", "list aggregates", false},
    {"dA", do_list, "[PATTERN]", "list access methods", false},
    {"dAc", do_list, "[METHOD [TYPE]]", "list operator classes", false},
    {"dAf", do_list, "[METHOD [TYPE]]", "list operator families", false},
    {"dAo", do_list, "[METHOD [FAMILY]]", "list the operators of operator families", false},
    {"dAp", do_list, "[METHOD [FAMILY]]", "list the support functions of operator families", false},
    {"db", do_list, "[PATTERN]", "list tablespaces", false},
    {"dc", do_list, "[PATTERN]", "list conversions", false},
    {"dconfig", do_list, "[PATTERN]", "list configuration parameters", false},
    {"dC", do_list, "[PATTERN]", "list casts", false},
    {"dd", do_list, "[PATTERN]", "list the comments on constraints, rules, triggers and operator classes", false},
    {"ddp", do_list, "[PATTERN]", "list default privileges", false},
    {"dD", do_list, "[PATTERN]", "list domains", false},
    {"dE", do_list, "[PATTERN]", "list foreign tables", false},
    {"des", do_list, "[PATTERN]", "list foreign servers", false},
    {"det", do_list, "[PATTERN]", "list foreign tables with their servers", false},
    {"deu", do_list, "[PATTERN]", "list user mappings", false},
    {"dew", do_list, "[PATTERN]", "list foreign-data wrappers", false},
    {"df", do_list, "[PATTERN [TYPE]...]", "list functions; \\dfa, \\dfn, \\dfp, \\dft, \\dfw: only aggregate, normal, procedure, trigger, window", false},
    {"dF", do_list, "[PATTERN]", "list text search configurations", false},
    {"dFd", do_list, "[PATTERN]", "list text search dictionaries", false},
    {"dFp", do_list, "[PATTERN]", "list text search parsers", false},
    {"dFt", do_list, "[PATTERN]", "list text search templates", false},
    {"di", do_list, "[PATTERN]", "list indexes", false},
    {"dl", do_list, "", "list large objects", false},
    {"lo_list", do_list, "", NULL, false},
    {"dL", do_list, "[PATTERN]", "list procedural languages", false},
    {"dm", do_list, "[PATTERN]", "list materialized views", false},
    {"dn", do_list, "[PATTERN]", "list schemas", false},
    {"do", do_list, "[PATTERN [TYPE [TYPE]]]", "list operators", false},
    {"dO", do_list, "[PATTERN]", "list collations", false},
    {"dp", do_list, "[PATTERN]", "list privileges and policies of tables, views and sequences; also \\z", false},
    {"z", do_list, "", NULL, false},
    {"dP", do_list, "[PATTERN]", "list partitioned relations; \\dPt: tables, \\dPi: indexes, \\dPn: also nested ones", false},
    {"drg", do_list, "[PATTERN]", "list role grants", false},
    {"drds", do_list, "[ROLE [DATABASE]]", "list per-role and per-database settings", false},
    {"dRp", do_list, "[PATTERN]", "list publications", false},
    {"dRs", do_list, "[PATTERN]", "list subscriptions", false},
    {"ds", do_list, "[PATTERN]", "list sequences", false},
    {"dt", do_list, "[PATTERN]", "list tables", false},
    {"dT", do_list, "[PATTERN]", "list data types", false},
    {"du", do_list, "[PATTERN]", "list roles", false},
    {"dg", do_list, "", NULL, false},
    {"dv", do_list, "[PATTERN]", "list views", false},
    {"dx", do_list, "[PATTERN]", "list installed extensions", false},
    {"dX", do_list, "[PATTERN]", "list extended statistics", false},
    {"dy", do_list, "[PATTERN]", "list event triggers", false},
    {"l", do_list, "[PATTERN]", "list databases", false},
    {"list", do_list, "", NULL, false},
    {"sf", do_show_definition, "FUNCTION", "show the definition of a function; \\sf+ numbers the lines", true},
    {"sf+", do_show_definition, "", NULL, true},
    {"sv", do_show_definition, "VIEW", "show the definition of a view; \\sv+ numbers the lines", true},
    {"sv+", do_show_definition, "", NULL, true},
    {"nodes", do_nodes, "", "list nodes, from the control plane at LINERA_HTTP", false},
    {"ranges", do_ranges, "[TABLE]", "list all ranges, or those of a table", false},

    {"a", do_aligned, "", "toggle between aligned and unaligned output", false},
    {"C", do_title, "[TEXT]", "set the table title, or unset it", false},
    {"f", do_separator, "[TEXT]", "set the field separator for unaligned output", false},
    {"format", do_format, "[FORMAT]", "set the output format: table unaligned csv tsv json ndjson markdown html vertical", false},
    {"H", do_html, "", "toggle HTML output", false},
    {"pset", do_pset, "[NAME [VALUE]]", "set an output option: border columns expanded fieldsep footer format nested null pager title tuples_only", false},
    {"t", do_tuples_only, "[on|off]", "show only rows", false},
    {"timing", do_timing, "[on|off]", "show how long each statement takes", false},
    {"x", do_expanded, "[on|off|auto]", "toggle expanded output (one column per line)", false},

    {"c", do_connect, "[DATABASE|URL [USER [HOST [PORT]]]]", "connect to another database", false},
    {"connect", do_connect, "", NULL, false},
    {"conninfo", do_conninfo, "", "show information about the current connection", false},
    {"status", do_status, "", "show the status of the connection, session, transaction and cluster", false},
    {"password", do_password, "[ROLE]", "change a password without exposing it to the node or the history", false},

    {"cd", do_cd, "[DIRECTORY]", "change the working directory", false},
    {"getenv", do_getenv, "NAME ENVNAME", "copy an environment variable into a variable", false},
    {"encoding", do_encoding, "[NAME]", "show or set the client encoding", false},
    {"errverbose", do_error_verbose, "", "show the most recent error with all its fields", false},
    {"prompt", do_prompt, "[TEXT] NAME", "prompt for the value of a variable", false},
    {"restrict", do_restrict, "KEY", "disable backslash commands until \\unrestrict KEY, as in pg_dump scripts", false},
    {"unrestrict", do_restrict, "", NULL, false},
    {"set", do_set, "[NAME [VALUE]]", "set a variable, or list all; use it as :NAME, :'NAME' or :\"NAME\"", false},
    {"setenv", do_setenv, "NAME [VALUE]", "set or unset an environment variable", false},
    {"unset", do_unset, "NAME", "unset (delete) a variable", false},
    {"!", do_program, "[COMMAND]", "run a shell command, or start an interactive shell", true},
};
/* clang-format on */

const char *meta_name(size_t position)
{
    return position < ARRAY_LEN(metas) ? metas[position].name : NULL;
}

static bool do_help(struct shell *s, const char *name, const char **args)
{
    struct buf text;

    (void)name, (void)args;
    buf_init(&text, NULL);
    for (size_t i = 0; i < ARRAY_LEN(metas); i++) {
        char synopsis[64];

        if (metas[i].text == NULL)
            continue;
        snprintf(synopsis, sizeof synopsis, "%s %s", metas[i].name, metas[i].arguments);
        buf_printf(&text, "  \\%-26s %s\n", synopsis, metas[i].text);
    }
    page_text(s, buf_cstr(&text), text.size);
    buf_deinit(&text);
    return true;
}

/* A list command with further letters, S and +. The table does not have every combination. */
static bool is_list(const char *name)
{
    char stem[32];

    snprintf(stem, sizeof stem, "%.*s", (int)strcspn(name, "S+"), name);
    return name[0] == 'd' || strcmp(stem, "l") == 0 || strcmp(stem, "list") == 0 ||
           strcmp(stem, "lo_list") == 0 || strcmp(stem, "z") == 0;
}

static const struct meta *find(const char *name)
{
    static const struct meta list = {.run = do_list};

    for (size_t i = 0; i < ARRAY_LEN(metas); i++) {
        if (strcmp(metas[i].name, name) == 0)
            return &metas[i];
    }
    return is_list(name) ? &list : NULL;
}

/* After the arguments, "\\" returns to SQL, and a single backslash begins another command. */
static const char *after_arguments(struct shell *s, const char *name, const char *at)
{
    char *word;

    while ((word = word_next(s, &at)) != NULL) {
        if (shell_active(s))
            shell_error(s, "\\%s: extra argument \"%s\" ignored", name, word);
        free(word);
    }
    if (*at == '\\' && at[1] == '\\')
        return at + 2;
    return *at != '\0' ? at : NULL;
}

bool meta_run(struct shell *s, const char *command, const char **rest)
{
    char               name[32];
    size_t             n = strcspn(command, " \t\\");
    const char        *at = command + n;
    const struct meta *m;
    bool               keep_going = true, active = shell_active(s);

    snprintf(name, sizeof name, "%.*s", (int)n, command);
    m = find(name);
    if (s->restricted != NULL && strcmp(name, "unrestrict") != 0) {
        *rest = NULL;
        return shell_failed(s, "backslash commands are restricted; only \\unrestrict is allowed");
    }
    if (condition_command(s, name, &at, &keep_going)) {
        /* In an inactive branch, arguments are skipped silently. */
        bool was = active && shell_active(s);

        *rest = was ? after_arguments(s, name, at) : NULL;
        while (!was && *at != '\0' && *at != '\\')
            at++;
        if (!was && *at == '\\')
            *rest = at[1] == '\\' ? at + 2 : at;
        return keep_going;
    }
    if (!active) {
        bool whole = m != NULL && m->whole_line;

        *rest = whole ? NULL : after_arguments(s, name, at);
        return true;
    }
    if (m == NULL) {
        *rest = NULL;
        return shell_failed(s, "unknown command \\%s; try \\? for help", name);
    }
    keep_going = m->run(s, name, &at);
    *rest = m->whole_line || !keep_going || s->quit ? NULL : after_arguments(s, name, at);
    return keep_going;
}

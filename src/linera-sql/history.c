/* Command history. The running shell recalls entries as they were typed. The history file outlives
 * the session and ends up in backups, so passwords and literals are removed from it:
 *
 *     update cards set holder = 'Ann', number = 4111 where id = 7;   -- typed
 *     update cards set holder = $1, number = $2 where id = 7;        -- in the file
 *
 * A statement with such placeholders fails if it is run unchanged. Any other entry that has lost a
 * value would still do something, so it is saved as a comment. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <readline/history.h>

#include "shell.h"

enum {
    HISTORY_MAX = 2000,
    NUMBER_KEPT_MAX = 3,  /* characters; keeps LIMIT 100, varchar(20) and ORDER BY 1 */
    ARGUMENTS_MAX = 100,  /* of a routine */
    LINE_END_IN_FILE = 1, /* encodes newlines: the file has one entry per line */
};

/* Commands whose arguments are only names and settings. Those that begin with \d are harmless
 * too. */
#define HARMLESS_COMMANDS                                                                          \
    "?|a|c|cd|connect|e|edit|encoding|f|format|g|gset|gx|h|help|i|include|ir|l|l+|o|out|"          \
    "pset|ranges|s|t|timing|unset|w|watch|x|z"

/* ---- redaction ---- */

struct masked {
    struct buf text;
    bool       has_lost;  /* a literal, or a command's argument */
    bool       is_single; /* the entry is one statement, so a placeholder makes all of it fail */
};

static void masked_scoped_end(struct masked *m)
{
    buf_deinit(&m->text);
}

/* A URL, a program, a further command, or SQL that was typed on the same line. */
static bool may_be_secret(const char *command, size_t size)
{
    const char *password = strcasestr(command, "password ");

    return strcspn(command, "@=`|\\") < size || memmem(command, size, "; ", 2) != NULL ||
           (password != NULL && password < command + size);
}

/* `at` points after a backslash. Returns the end of the command's arguments. */
static const char *put_command(const char *at, struct masked *out)
{
    slice       name = slice_make(at, strcspn(at, " \t\n\\"));
    const char *args = at + name.size, *end = args + strcspn(args, "\n");
    size_t      size = (size_t)(end - args);

    buf_append_slice(&out->text, name);
    out->is_single &= word_is_among(name, "g|gx|gset|gexec|watch");
    if (word_is_among(name, "copy") || *at == ';')
        return args;                         /* SQL follows */
    if (word_is_among(name, "set|setenv")) { /* the variable's name */
        size = strspn(args, " \t");
        size += strcspn(args + size, " \t\n'\"`\\");
    } else if ((*at != 'd' && !word_is_among(name, HARMLESS_COMMANDS)) ||
               may_be_secret(at, name.size + size)) {
        size = 0;
    }
    buf_append(&out->text, args, size);
    if (args + size + strspn(args + size, " \t") < end) {
        out->has_lost = true;
        out->is_single = false;
    }
    return end;
}

static bool is_literal(const struct token *t)
{
    return t->kind == TOKEN_STRING || (t->kind == TOKEN_NUMBER && t->text.size > NUMBER_KEPT_MAX);
}

/* The highest $N that the entry contains, or that would name an argument of what it defines. */
static long last_parameter(const char *entry)
{
    struct token t;
    long         last = 0;

    while (lexer_token(&entry, &t)) {
        if (t.kind == TOKEN_PARAMETER && t.text.size < 8)
            last = MAX(last, strtol(t.text.data + 1, NULL, 10));
        else if (word_is_among(t.text, "function|procedure|prepare"))
            last = MAX(last, (long)ARGUMENTS_MAX);
    }
    return last;
}

static void put_masked(const char *entry, struct masked *out)
{
    long         parameter = last_parameter(entry);
    bool         about_role = false, password_follows = false, has_ended = false;
    struct token t;

    while (lexer_token(&entry, &t)) {
        if (t.kind == TOKEN_COMMENT) { /* often a commented-out statement */
            buf_append_cstr(&out->text, t.text.data[0] == '/' ? " " : "");
            continue;
        }
        if (is_literal(&t) || (password_follows && t.kind != TOKEN_SPACE &&
                               t.kind != TOKEN_PARAMETER && !word_is_among(t.text, "null|;|\\"))) {
            buf_printf(&out->text, "$%ld", ++parameter);
            out->has_lost = true;
        } else {
            buf_append_slice(&out->text, t.text);
        }
        out->is_single &= !has_ended || t.kind == TOKEN_SPACE;
        has_ended |= word_is_among(t.text, ";|\\");
        if (t.text.data[0] == '\\')
            entry = put_command(entry, out);
        /* Remove whatever follows PASSWORD, because its quotes may have been forgotten. */
        about_role |= word_is_among(t.text, "role|user|group");
        password_follows |= about_role && word_is_among(t.text, "password");
        if (t.text.data[0] == ';')
            about_role = password_follows = false;
    }
}

static void put_without_literals(const char *entry, struct buf *out)
{
    SCOPED(masked) struct masked m = {.is_single = true};

    put_masked(entry, &m);
    for (size_t i = 0; i < m.text.size; i++) {
        if (m.has_lost && !m.is_single && (i == 0 || m.text.data[i - 1] == '\n'))
            buf_append_cstr(out, "-- ");
        buf_put_u8(out, (uint8_t)m.text.data[i]);
    }
}

static bool may_keep_literals(const struct shell *s, const char *entry)
{
    return variable_is_on(s, "HISTORY_LITERALS") && strcasestr(entry, "passw") == NULL &&
           strstr(entry, "://") == NULL;
}

/* ---- the file ---- */

static bool history_path(char *path, size_t size)
{
    const char *own = getenv("LINERA_HISTORY"), *home = getenv("HOME");

    if (own != NULL)
        return (size_t)snprintf(path, size, "%s", own) < size;
    return home != NULL && (size_t)snprintf(path, size, "%s/.linera_history", home) < size;
}

static void replace_bytes(char *text, size_t size, char from, char to)
{
    for (size_t i = 0; i < size; i++)
        text[i] = text[i] == from ? to : text[i];
}

/* Append one entry at a time, so that concurrent shells do not overwrite each other. */
static void save(const struct shell *s, const char *entry)
{
    SCOPED(buf) struct buf line = {0};
    char                   path[PATH_MAX];
    int                    fd;

    if (may_keep_literals(s, entry))
        buf_append_cstr(&line, entry);
    else
        put_without_literals(entry, &line);
    while (line.size > 0 && line.data[line.size - 1] == ' ')
        line.size--;
    if (line.size == 0 || !history_path(path, sizeof path))
        return;
    replace_bytes(line.data, line.size, '\n', LINE_END_IN_FILE);
    buf_put_u8(&line, '\n');
    fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0)
        return; /* the shell works without a history */
    if (write(fd, line.data, line.size) < 0)
        perror(PROGRAM ": could not write the history file");
    close(fd);
}

void history_load(void)
{
    char         path[PATH_MAX];
    HIST_ENTRY **entries;

    using_history();
    stifle_history(HISTORY_MAX);
    if (!history_path(path, sizeof path) || read_history(path) != 0)
        return;
    if (history_length == HISTORY_MAX)
        history_truncate_file(path, HISTORY_MAX);
    entries = history_list();
    for (int i = 0; entries != NULL && entries[i] != NULL; i++)
        replace_bytes(entries[i]->line, strlen(entries[i]->line), LINE_END_IN_FILE, '\n');
}

void history_remember(const struct shell *s, const char *entry)
{
    const HIST_ENTRY *last =
        history_length > 0 ? history_get(history_base + history_length - 1) : NULL;

    if (last != NULL && strcmp(last->line, entry) == 0)
        return;
    add_history(entry);
    save(s, entry);
}

void history_explain_error(struct shell *s, const PGresult *error)
{
    const char *state = PQresultErrorField(error, PG_DIAG_SQLSTATE);

    if (!s->interactive || s->input != NULL || state == NULL ||
        variable_is_on(s, "HISTORY_LITERALS"))
        return;
    /* Where SQL allows no parameter, as in INTERVAL $1, the error is one of syntax. */
    if (strcmp(state, "42P02") == 0 ||
        (strcmp(state, "42601") == 0 && strstr(PQresultErrorMessage(error), "near \"$") != NULL))
        shell_message(s, "NOTICE", "00000",
                      PROGRAM
                      ": the history file has $1, $2 ... in place of literals; to keep them, "
                      "put \"\\set HISTORY_LITERALS on\" in ~/.linerarc");
}

/* \s [FILE]. As in the history file, FILE gets no literals. */
bool do_history(struct shell *s, UNUSED const char *name, const char **args)
{
    SCOPED(buf) struct buf text = {0};
    char                  *path = word_next(s, args);
    bool                   pipe, keep_going = true;
    FILE                  *f;

    for (HIST_ENTRY **e = history_list(); e != NULL && *e != NULL; e++) {
        if (path == NULL || may_keep_literals(s, (*e)->line))
            buf_append_cstr(&text, (*e)->line);
        else
            put_without_literals((*e)->line, &text);
        buf_put_u8(&text, '\n');
    }
    if (path == NULL) {
        page_text(s, buf_cstr(&text), text.size);
    } else if ((f = target_open(s, path, &pipe)) == NULL) {
        keep_going = shell_note_failure(s);
    } else {
        fputs(buf_cstr(&text), f);
        target_close(s, f, pipe);
    }
    free(path);
    return keep_going;
}

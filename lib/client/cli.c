#include "client/cli.h"

#include <errno.h>
#include <langinfo.h>
#include <locale.h>
#include <pwd.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/format.h"
#include "base/version.h"
#include "client/terminal.h"

const char *cli_system_user(void)
{
    const struct passwd *pw = getpwuid(geteuid());

    return pw != NULL ? pw->pw_name : "root";
}

void cli_start(void)
{
    signal(SIGPIPE, SIG_DFL);
}

void cli_start_output(void)
{
    terminal_guard();
    if (setlocale(LC_CTYPE, "") == NULL || strcmp(nl_langinfo(CODESET), "UTF-8") != 0)
        setlocale(LC_CTYPE, "C.UTF-8");
}

static int write_errno; /* of the first failed write to standard output */

int cli_flush(FILE *out)
{
    int error = fflush(out) != 0 ? errno : 0;

    if (out == stdout && write_errno == 0)
        write_errno = error;
    return error;
}

int cli_finish(const char *program, int code)
{
    (void)cli_flush(stdout);
    if (write_errno == 0 && !ferror(stdout))
        return code;
    fprintf(stderr, "%s: could not write to standard output%s%s\n", program,
            write_errno != 0 ? ": " : "", write_errno != 0 ? strerror(write_errno) : "");
    return code == CLI_DONE ? CLI_FAILED : code;
}

static int exit_code_of(status st)
{
    switch (status_code(st)) {
    case ST_CONNECTION_FAILURE:
    case ST_CONNECTION_REFUSED:
        return CLI_NO_CONNECTION;
    case ST_INVALID_AUTHORIZATION:
    case ST_INVALID_PASSWORD:
    case ST_INSUFFICIENT_PRIVILEGE:
        return CLI_NOT_AUTHORISED;
    case ST_TIMED_OUT:
        return CLI_TIMED_OUT;
    default:
        return CLI_FAILED;
    }
}

int cli_fail(const char *program, status st)
{
    const char *hint = status_fields(st)->hint;
    int         code = exit_code_of(st);

    fprintf(stderr, "%s: %s%s%s\n", program, status_message(st), hint != NULL ? "; " : "",
            hint != NULL ? hint : "");
    st_clear(st);
    return code;
}

int cli_usage_error(const char *program, const char *fmt, ...)
{
    va_list args;

    fprintf(stderr, "%s: ", program);
    va_start(args, fmt);
    vfprintf(stderr, fmt, args);
    va_end(args);
    fprintf(stderr, "; try \"%s --help\"\n", program);
    return CLI_USAGE;
}

static const struct cli_option *find_letter(const struct cli *c, char letter)
{
    for (const struct cli_option *o = c->options; o->name != NULL; o++) {
        if (o->letter == letter)
            return o;
    }
    return NULL;
}

static void print_help(const struct cli *c)
{
    printf("Usage: %s %s\n%s\n\nOptions:\n", c->program, c->usage, c->purpose);
    for (const struct cli_option *o = c->options; o->name != NULL; o++) {
        char left[80], letter[8] = "    ";

        if (o->text == NULL)
            continue;
        if (o->letter != 0)
            snprintf(letter, sizeof letter, "-%c, ", o->letter);
        snprintf(left, sizeof left, "  %s--%s%s%s", letter, o->name, o->argument != NULL ? " " : "",
                 o->argument != NULL ? o->argument : "");
        printf("%-34s %s%s%s%s\n", left, o->text, o->choices != NULL ? " (" : "",
               o->choices != NULL ? o->choices : "", o->choices != NULL ? ")" : "");
    }
    printf("%-34s %s\n%-34s %s\n", find_letter(c, 'h') == NULL ? "  -h, --help" : "      --help",
           "show this help, then exit", "      --version", "show the version, then exit");
}

static bool is_choice(const char *choices, const char *value)
{
    size_t n = strlen(value);

    while (*choices != '\0') {
        const char *end = strchrnul(choices, '|');

        if ((size_t)(end - choices) == n && memcmp(choices, value, n) == 0)
            return true;
        choices = *end == '|' ? end + 1 : end;
    }
    return false;
}

static bool store_number(const char *text, uint64_t *out)
{
    char *end;

    errno = 0;
    *out = strtoull(text, &end, 10);
    return errno == 0 && *end == '\0' && end != text && strchr(text, '-') == NULL;
}

status cli_store(const struct cli_option *o, const char *value)
{
    struct cli_list *list = o->value;

    switch (o->kind) {
    case CLI_FLAG:
        *(bool *)o->value = true;
        break;
    case CLI_TEXT:
        *(const char **)o->value = value;
        break;
    case CLI_LIST:
        if (list->count == CLI_LIST_MAX)
            return status_new(ST_CONFIG_ERROR, "--%s can be specified at most %d times", o->name,
                              CLI_LIST_MAX);
        list->letters[list->count] = o->letter;
        list->items[list->count++] = value;
        break;
    case CLI_CHOICE:
        if (!is_choice(o->choices, value))
            return status_new(ST_CONFIG_ERROR, "--%s must be one of %s, not \"%s\"", o->name,
                              o->choices, value);
        *(const char **)o->value = value;
        break;
    case CLI_NUMBER:
        if (!store_number(value, o->value))
            return status_new(ST_CONFIG_ERROR, "--%s must be a non-negative integer, not \"%s\"",
                              o->name, value);
        break;
    case CLI_SIZE:
        return status_wrap(format_parse_size(slice_cstr(value), o->value), "--%s", o->name);
    case CLI_DURATION:
        return status_wrap(format_parse_duration_us(slice_cstr(value), o->value), "--%s", o->name);
    }
    return STATUS_OK;
}

/* Returns false, after printing an error, if the value is invalid. */
static bool store(const struct cli *c, const struct cli_option *o, const char *value)
{
    status st = cli_store(o, value);

    if (st_ok(st))
        return true;
    cli_usage_error(c->program, "%s", status_message(st));
    st_clear(st);
    return false;
}

static const struct cli_option *find_long(const struct cli *c, const char *name, size_t size)
{
    for (const struct cli_option *o = c->options; o->name != NULL; o++) {
        if (strlen(o->name) == size && memcmp(o->name, name, size) == 0)
            return o;
    }
    return NULL;
}

struct parse {
    const struct cli *c;
    int               argc, at;
    char            **argv;
};

/* The option's value follows "=", is attached directly, or is the next argument. */
static bool take_value(struct parse *p, const struct cli_option *o, const char *attached)
{
    if (o->kind == CLI_FLAG) {
        if (attached == NULL)
            return store(p->c, o, NULL);
        cli_usage_error(p->c->program, "--%s does not take a value", o->name);
        return false;
    }
    if (attached == NULL) {
        if (p->at + 1 >= p->argc) {
            cli_usage_error(p->c->program, "--%s requires a value: %s", o->name, o->argument);
            return false;
        }
        attached = p->argv[++p->at];
    }
    return store(p->c, o, attached);
}

static bool take_long(struct parse *p, const char *word)
{
    const char              *eq = strchr(word, '=');
    size_t                   size = eq != NULL ? (size_t)(eq - word) : strlen(word);
    const struct cli_option *o = find_long(p->c, word, size);

    if (o == NULL) {
        cli_usage_error(p->c->program, "unknown option --%.*s", (int)size, word);
        return false;
    }
    return take_value(p, o, eq != NULL ? eq + 1 : NULL);
}

static bool take_letters(struct parse *p, const char *letters)
{
    for (; *letters != '\0'; letters++) {
        const struct cli_option *o = find_letter(p->c, *letters);

        if (o == NULL && *letters == 'h') {
            cli_usage_error(p->c->program,
                            "-h shows the help, and does not take a host or other value");
            return false;
        }
        if (o == NULL) {
            cli_usage_error(p->c->program, "unknown option -%c", *letters);
            return false;
        }
        if (o->kind != CLI_FLAG)
            return take_value(p, o, letters[1] != '\0' ? letters + 1 : NULL);
        if (!store(p->c, o, NULL))
            return false;
    }
    return true;
}

/* Whether an argument after the current one is a value, or an option with an attached value. */
static bool values_follow(const struct parse *p)
{
    for (int i = p->at + 1; i < p->argc; i++) {
        const char *word = p->argv[i];

        if (word[0] != '-' || word[1] == '\0' || strchr(word, '=') != NULL)
            return true;
        for (size_t k = 1; word[1] != '-' && word[k] != '\0'; k++) {
            const struct cli_option *o = find_letter(p->c, word[k]);

            if (o != NULL && o->kind != CLI_FLAG && word[k + 1] != '\0')
                return true;
        }
    }
    return false;
}

static bool next_is_value(const struct parse *p)
{
    return p->at + 1 < p->argc && p->argv[p->at + 1][0] != '-';
}

/* Detects `-h $HOST -p 5432` with an empty variable, in a program where -h is the host. */
static bool lacks_host(const struct parse *p)
{
    return strcmp(p->argv[p->at], "-h") == 0 && find_letter(p->c, 'h') != NULL &&
           !next_is_value(p) && values_follow(p);
}

/* A program may use -h for something else, such as the host in psql. Without a value, -h still
 * prints the help. With a value it never does, because a script would mistake the help for its
 * result. */
static bool asks_for_help(const struct parse *p)
{
    const char *word = p->argv[p->at];

    if (strcmp(word, "-h") == 0)
        return !next_is_value(p);
    return strcmp(word, "--help") == 0;
}

bool cli_parse(const struct cli *c, int argc, char **argv, const char ***positional,
               size_t *positional_count, int *exit)
{
    struct parse p = {.c = c, .argc = argc, .argv = argv};
    size_t       count = 0;
    bool         options = true;

    for (p.at = 1; p.at < argc; p.at++) {
        const char *word = argv[p.at];

        if (options && strcmp(word, "--") == 0) {
            options = false;
        } else if (options && lacks_host(&p)) {
            *exit = cli_usage_error(c->program, "-h requires a host before \"%s\"", argv[p.at + 1]);
            return false;
        } else if (options && asks_for_help(&p)) {
            print_help(c);
            *exit = cli_finish(c->program, CLI_DONE);
            return false;
        } else if (options && strcmp(word, "--version") == 0) {
            printf("%s %s (PostgreSQL %s)\n", c->program, LINERA_VERSION, LINERA_PG_VERSION);
            *exit = cli_finish(c->program, CLI_DONE);
            return false;
        } else if (options && word[0] == '-' && word[1] != '\0') {
            if (!(word[1] == '-' ? take_long(&p, word + 2) : take_letters(&p, word + 1))) {
                *exit = CLI_USAGE;
                return false;
            }
        } else if (count == c->positional_max) {
            *exit = cli_usage_error(c->program, "unexpected argument \"%s\"", word);
            return false;
        } else {
            argv[count++] = argv[p.at]; /* argv[0] has already been read */
        }
    }
    *positional = (const char **)(void *)argv;
    *positional_count = count;
    return true;
}

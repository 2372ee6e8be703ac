#include "config_file.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/ascii.h"
#include "base/text_file.h"

enum { FILE_SIZE_MAX = 1 << 20 };

/* Options that control how the others are read do not belong in the file. */
static bool belongs_in_file(const struct cli_option *o)
{
    return strcmp(o->name, "config") != 0 && strcmp(o->name, "print-config") != 0;
}

/* ---- reading ---- */

static status store_flag(const struct cli_option *o, slice value)
{
    static const char *const words[] = {"false", "true", "off", "on", "no", "yes"};

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (ascii_eq_any_case(value, words[i])) {
            *(bool *)o->value = i % 2 == 1;
            return STATUS_OK;
        }
    }
    return status_new(ST_CONFIG_ERROR, "%s must be true or false, not \"%.*s\"", o->name,
                      SLICE_FMT(value));
}

static slice without_quotes(slice value)
{
    bool is_quoted = value.size >= 2 && (value.data[0] == '"' || value.data[0] == '\'') &&
                     value.data[value.size - 1] == value.data[0];

    return is_quoted ? slice_make(value.data + 1, value.size - 2) : value;
}

/* Whether a blank and "#" or ";" occur after the first `quote`, or anywhere if that is 0. In a
 * command ("|..."), a semicolon belongs to the shell. */
static bool has_comment(slice value, char quote)
{
    bool is_outside = quote == '\0';

    for (size_t i = 1; i < value.size; i++) {
        is_outside |= value.data[i - 1] == quote;
        if (is_outside && ascii_is_space(value.data[i - 1]) &&
            (value.data[i] == '#' || (value.data[i] == ';' && value.data[0] != '|')))
            return true;
    }
    return false;
}

/* Within quotes, everything is taken as written. */
static status check_value(slice value)
{
    slice inner = without_quotes(value);
    bool  is_quoted = inner.size != value.size;

    if (!is_quoted)
        TRY_RETURN(text_file_check_word(value));
    if (has_comment(inner, is_quoted ? value.data[0] : '\0'))
        return status_new(ST_CONFIG_ERROR, "a comment must be on its own line, and a value that "
                                           "contains \" #\" or \" ;\" must be quoted");
    if (!is_quoted && value.size > 0 && (value.data[0] == '"' || value.data[0] == '\''))
        return status_new(ST_CONFIG_ERROR,
                          "the value begins with a quote, and does not end with one");
    if (!is_quoted && value.size > 0 && value.data[0] == '=')
        return status_new(ST_CONFIG_ERROR, "expected \"name = value\", with a single \"=\"");
    return STATUS_OK;
}

/* Errors never quote a line, because it may contain a token. */
static status take_line(struct arena *a, slice line, const struct cli_option *options, bool *seen)
{
    const char *equals = memchr(line.data, '=', line.size);
    slice name = slice_make(line.data, equals != NULL ? (size_t)(equals - line.data) : line.size);
    slice value = ascii_trim(slice_from(line, name.size + 1));

    name = ascii_trim(name);
    TRY_RETURN(text_file_check_word(name));
    if (equals == NULL)
        return status_new(ST_CONFIG_ERROR, "expected \"name = value\"");
    TRY_RETURN(check_value(value));
    value = without_quotes(value);
    for (const struct cli_option *o = options; o->name != NULL; o++) {
        if (!slice_eq(name, slice_cstr(o->name)) || !belongs_in_file(o))
            continue;
        if (seen[o - options] && o->kind != CLI_LIST)
            return status_new(ST_CONFIG_ERROR, "%s is specified twice", o->name);
        if (value.size == 0)
            return status_new(ST_CONFIG_ERROR, "%s has no value", o->name);
        seen[o - options] = true;
        return o->kind == CLI_FLAG ? store_flag(o, value) : cli_store(o, arena_cstr(a, value));
    }
    return status_new(ST_CONFIG_ERROR, "unknown option \"%.*s\"", (int)MIN(name.size, (size_t)24),
                      name.data);
}

static status read_all(struct arena *a, const char *path, slice *out)
{
    char *text = arena_alloc(a, FILE_SIZE_MAX + 1);
    FILE *f = fopen(path, "r");
    int   error = errno;

    if (f != NULL) {
        *out = slice_make(text, fread(text, 1, FILE_SIZE_MAX + 1, f));
        error = ferror(f) ? errno : out->size > FILE_SIZE_MAX ? EFBIG : 0;
        fclose(f);
    }
    return f != NULL && error == 0
               ? STATUS_OK
               : status_new(ST_CONFIG_ERROR, "could not read --config \"%s\": %s", path,
                            strerror(error));
}

status config_file_read(struct arena *a, const char *path, const struct cli_option *options)
{
    SCOPED(arena) struct arena *scratch = arena_new(NULL, NULL);
    size_t                      count = 0;
    bool                       *seen;
    slice                       rest = SLICE_EMPTY;

    while (options[count].name != NULL)
        count++;
    seen = ARENA_ARRAY(scratch, bool, count + 1);
    TRY_RETURN(read_all(scratch, path, &rest));
    TRY_RETURN(status_wrap(text_file_check_narrow(rest), "%s", path));
    rest = text_file_body(rest);
    for (size_t number = 1; rest.size > 0; number++) {
        slice line = ascii_trim(text_file_take_line(&rest));

        if (line.size > 0 && line.data[0] != '#')
            TRY_RETURN(status_wrap(take_line(a, line, options, seen), "%s:%zu", path, number));
    }
    return STATUS_OK;
}

/* ---- printing; an unset option is commented out ---- */

/* A token, a key given instead of its file name, or a URL with a password. */
static bool is_secret(const struct cli_option *o, const char *text)
{
    enum { KEY_DIGITS = 64 };
    const char *host = strstr(text, "://");

    if (strcmp(o->name, "token") == 0)
        return text[0] != '@';
    if (strstr(o->name, "store-key") != NULL)
        return strspn(text, "0123456789abcdefABCDEF") >= KEY_DIGITS;
    return host != NULL && host[3 + strcspn(host + 3, "@/")] == '@';
}

static void print_text(const struct cli_option *o, const char *text)
{
    slice  value = slice_cstr(text != NULL ? text : "");
    status bare = check_value(value);
    bool   needs_quotes = !st_ok(bare) || ascii_trim(value).size != value.size ||
                        without_quotes(value).size != value.size;

    st_clear(bare);
    if (value.size == 0)
        printf("# %s = %s\n", o->name, o->argument);
    else if (is_secret(o, text))
        printf("# %s is set, and not shown\n", o->name);
    else if (needs_quotes && has_comment(value, '"'))
        printf("%s = '%s'\n", o->name, text);
    else
        printf(needs_quotes ? "%s = \"%s\"\n" : "%s = %s\n", o->name, text);
}

/* Print the exact value, in the largest unit that divides it. */
static void print_number(const struct cli_option *o, uint64_t n)
{
    static const char *const sizes[] = {"", "KiB", "MiB", "GiB"}, *const times[] = {"us", "ms",
                                                                                    "s"};
    size_t unit = 0;

    if (n == UINT64_MAX || (n == 0 && o->kind != CLI_NUMBER)) {
        print_text(o, NULL);
        return;
    }
    for (; o->kind == CLI_SIZE && n % 1024 == 0 && unit + 1 < ARRAY_LEN(sizes); unit++)
        n /= 1024;
    for (; o->kind == CLI_DURATION && n % 1000 == 0 && unit + 1 < ARRAY_LEN(times); unit++)
        n /= 1000;
    printf("%s = %" PRIu64 "%s\n", o->name, n, o->kind == CLI_DURATION ? times[unit] : sizes[unit]);
}

static void print_option(const struct cli_option *o)
{
    const struct cli_list *list = o->value;

    switch (o->kind) {
    case CLI_FLAG:
        printf("%s = %s\n", o->name, *(const bool *)o->value ? "true" : "false");
        break;
    case CLI_TEXT:
    case CLI_CHOICE:
        print_text(o, *(const char *const *)o->value);
        break;
    case CLI_LIST:
        for (size_t i = 0; i < MAX(list->count, (size_t)1); i++)
            print_text(o, i < list->count ? list->items[i] : NULL);
        break;
    case CLI_NUMBER:
    case CLI_SIZE:
    case CLI_DURATION:
        print_number(o, *(const uint64_t *)o->value);
        break;
    }
}

void config_file_print(const struct cli_option *options)
{
    for (const struct cli_option *o = options; o->name != NULL; o++) {
        if (!belongs_in_file(o))
            continue;
        printf("%s# %s\n", o > options ? "\n" : "", o->text != NULL ? o->text : "has no effect");
        print_option(o);
    }
}

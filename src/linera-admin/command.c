/* Command-line parsing: selects the operation and collects its parameters. */
#include <string.h>
#include <unistd.h>

#include "admin.h"
#include "base/assert.h"
#include "base/format.h"

enum { WORDS_MAX = 256, OPTIONS_MAX = 52, TIMEOUT_US = 600 * 1000 * 1000 };

int report_error(status st)
{
    if (status_code(st) != ST_SYNTAX_ERROR)
        return cli_fail(PROGRAM, st);
    cli_usage_error(PROGRAM, "%s", status_message(st));
    st_clear(st);
    return CLI_USAGE;
}

/* ---- options ---- */

const char *parameter_option(struct arena *a, const struct parameter *p)
{
    char *name = arena_strdup(a, p->option != NULL ? p->option : p->name);

    for (char *at = name; (at = strchr(at, '_')) != NULL;)
        *at = '-';
    return name;
}

/* Values stay strings here; add_value() parses them for both options and arguments. */
static size_t add_options(struct arena *a, const struct parameter *p, struct cli_option *out)
{
    out[0] = (struct cli_option){.name = parameter_option(a, p),
                                 .letter = p->letter,
                                 .kind = CLI_LIST,
                                 .argument = p->label,
                                 .text = p->text,
                                 .choices = p->choices,
                                 .value = ARENA_NEW(a, struct cli_list)};
    if (p->kind == PARAMETER_SECRET) {
        out[1] = out[0];
        out[1].name = arena_printf(a, "%s-file", out[0].name);
        out[1].letter = 0;
        out[1].argument = "FILE";
        out[1].text = "read the value from a file instead (\"-\" for standard input)";
        out[0].text = arena_printf(a, "prompt for %s", p->text);
    }
    if (p->kind == PARAMETER_SECRET || p->kind == PARAMETER_FLAG) {
        out[0].kind = CLI_FLAG;
        out[0].argument = NULL;
        out[0].value = ARENA_NEW(a, bool);
    }
    return p->kind == PARAMETER_SECRET ? 2 : 1;
}

struct cli_option *list_options(struct admin *a, const struct operation *operation)
{
    struct options         *o = &a->options;
    const struct cli_option common[] = {
        CONNECTION_OPTIONS(&o->connection, false),
        {"format", 'F', CLI_CHOICE, "FORMAT", "output format; default: table, or tsv in a pipe",
         TABLE_FORMATS, &o->format_name},
        {"no-header", 0, CLI_FLAG, NULL, "omit the column headers", NULL, &o->no_header},
        {"raw", 0, CLI_FLAG, NULL, "csv, tsv: do not prefix spreadsheet formulas with '", NULL,
         &o->raw},
        {"wide", 0, CLI_FLAG, NULL, "show all columns, even if they do not fit the terminal", NULL,
         &o->wide},
        {"timeout", 0, CLI_DURATION, "TIME",
         "maximum time to wait (default: 10min; no limit for backups)", NULL, &o->timeout_us},
    };
    struct cli_option *all = ARENA_ARRAY(a->arena, struct cli_option, OPTIONS_MAX);
    size_t             count = 0;

    if (operation != NULL) {
        FOR_EACH_PARAMETER (p, operation) {
            ASSERT(count + 2 + ARRAY_LEN(common) < OPTIONS_MAX);
            if (p->form == FORM_OPTION)
                count += add_options(a->arena, p, &all[count]);
        }
    }
    memcpy(&all[count], common, sizeof common);
    return all;
}

/* ---- finding the verb ---- */

/* Whether the word after `word`, which begins with a hyphen, is the value of one of the options. */
static bool takes_next(const struct cli_option *options, const char *word)
{
    for (const char *at = word + 1; *at != '\0'; at++) {
        for (const struct cli_option *o = options; o->name != NULL; o++) {
            if (o->kind != CLI_FLAG &&
                (*at == '-' ? strcmp(o->name, at + 1) == 0 : o->letter == *at))
                return *at == '-' || at[1] == '\0';
        }
        if (*at == '-')
            break;
    }
    return false;
}

/* The first `count` non-option words, joined by spaces. Options may precede the verb, and only the
 * verb knows which of them take a value. */
static const char *first_words(struct admin *a, const struct operation *o, char *const *argv,
                               size_t count)
{
    const struct cli_option *options = list_options(a, o);
    const char              *text = "";

    for (argv++; *argv != NULL && count > 0; argv++) {
        if ((*argv)[0] != '-') {
            if (strchr(*argv, ' ') != NULL)
                break;
            text = arena_printf(a->arena, "%s%s%s", text, text[0] != '\0' ? " " : "", *argv);
            count--;
        } else if (argv[1] != NULL && takes_next(options, *argv)) {
            argv++;
        }
    }
    return text;
}

static size_t count_words(const char *verb)
{
    size_t count = 1;

    for (; *verb != '\0'; verb++)
        count += *verb == ' ';
    return count;
}

/* "settings get" wins over "settings". */
static const struct operation *find_operation(struct admin *a, char *const *argv)
{
    const struct operation *found = NULL;

    for (size_t i = 0; i < control_operation_count; i++) {
        const struct operation *o = &control_operations[i];

        if (o->verb != NULL &&
            strcmp(o->verb, first_words(a, o, argv, count_words(o->verb))) == 0 &&
            (found == NULL || count_words(o->verb) > count_words(found->verb)))
            found = o;
    }
    return found;
}

static bool is_group(const char *words)
{
    for (size_t i = 0; i < control_operation_count; i++) {
        if (is_in_group(&control_operations[i], words))
            return true;
    }
    return false;
}

/* Returns NULL if the first words are not a group of verbs. */
static const char *find_group(struct admin *a, char *const *argv)
{
    const char *one = first_words(a, NULL, argv, 1), *two = first_words(a, NULL, argv, 2);

    return is_group(two) ? two : is_group(one) ? one : NULL;
}

/* Whether the texts differ only in one place, by at most two characters. */
static bool is_misspelling(const char *a, const char *b)
{
    size_t m, n;

    for (; *a != '\0' && *a == *b; a++)
        b++;
    for (m = strlen(a), n = strlen(b); m > 0 && n > 0 && a[m - 1] == b[n - 1]; m--)
        n--;
    return m <= 2 && n <= 2;
}

/* The longest verb that the first of these words resemble; NULL: none. */
static const char *suggest_verb(struct arena *a, const char *const *words, size_t count)
{
    const char *typed = "", *found = NULL;

    for (size_t k = 0; k < count; k++) {
        typed = arena_printf(a, "%s%s%s", typed, k > 0 ? " " : "", words[k]);
        for (size_t i = 0; i < control_operation_count; i++) {
            const char *verb = control_operations[i].verb;

            if (verb != NULL && count_words(verb) == k + 1 && is_misspelling(typed, verb))
                found = verb;
        }
    }
    return found;
}

static status no_such_verb(struct arena *a, const char *const *words, size_t count)
{
    const char *verb, *meant = suggest_verb(a, words, count);

    if (count == 0)
        return status_new(ST_SYNTAX_ERROR, "missing command");
    verb = count > 1 ? arena_printf(a, "%s %s", words[0], words[1]) : words[0];
    if (count > 2 && is_group(verb))
        verb = arena_printf(a, "%s %s", verb, words[2]);
    if (meant != NULL)
        return status_new(ST_SYNTAX_ERROR, "unknown command \"%s\" (did you mean \"%s\"?)", verb,
                          meant);
    return status_new(ST_SYNTAX_ERROR, "unknown command \"%s\"", verb);
}

/* ---- values ---- */

static bool takes_secret(const struct operation *o)
{
    FOR_EACH_PARAMETER (p, o) {
        if (p->kind == PARAMETER_SECRET)
            return true;
    }
    return false;
}

static status refuse_word(struct admin *a, const struct parameter *p, const char *wanted,
                          const char *word)
{
    if (p->form == FORM_OPTION)
        return status_new(ST_SYNTAX_ERROR, "--%s must be %s, not \"%s\"",
                          parameter_option(a->arena, p), wanted, word);
    if (takes_secret(a->operation)) /* "--password WORD" makes WORD an argument */
        return status_new(ST_SYNTAX_ERROR, "%s must be %s; secrets cannot be passed as arguments",
                          p->label, wanted);
    if (p->kind == PARAMETER_ID)
        return status_new(ST_SYNTAX_ERROR, "%s must be %s, not \"%s\"", p->name, wanted, word);
    return status_new(ST_SYNTAX_ERROR, "%s must be %s, not \"%s\"", p->label, wanted, word);
}

static status read_word(struct admin *a, const struct parameter *p, const char *word, cJSON **out)
{
    if (p->kind == PARAMETER_DURATION) {
        uint64_t us;
        status   st = format_parse_duration_us(slice_cstr(word), &us);

        if (!st_ok(st)) {
            st_clear(st);
            return refuse_word(a, p, "a duration such as 90s", word);
        }
        *out = cJSON_CreateNumber((double)us);
    } else if (parameter_is_number(p)) {
        int64_t number;

        if (p->kind == PARAMETER_ID && p->max != 0 && strcmp(word, "0") == 0)
            return refuse_word(a, p, "a number greater than 0", word);
        if (!parameter_parse_number(p, word, &number))
            return refuse_word(a, p,
                               p->max != 0 ? arena_printf(a->arena, "a number up to %llu",
                                                          (unsigned long long)p->max)
                                           : "a number",
                               word);
        *out = cJSON_CreateNumber((double)number);
    } else if (p->kind == PARAMETER_FILE) {
        char *text;

        TRY_RETURN(read_input(a->arena, word, &text));
        *out = cJSON_CreateString(text);
    } else if (p->choices != NULL && parameter_choice(p, word) < 0) {
        return refuse_word(a, p, arena_printf(a->arena, "one of %s", p->choices), word);
    } else {
        *out = cJSON_CreateString(word);
    }
    return STATUS_OK;
}

/* If a single value is given several times, the last one wins. */
static status add_value(struct admin *a, const struct parameter *p, const char *const *words,
                        size_t count)
{
    cJSON *list, *value = NULL;

    if (count == 0)
        return STATUS_OK;
    if (!parameter_is_list(p)) {
        TRY_RETURN(read_word(a, p, words[count - 1], &value));
        cJSON_AddItemToObject(a->values, p->name, value);
        return STATUS_OK;
    }
    list = cJSON_AddArrayToObject(a->values, p->name);
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(read_word(a, p, words[i], &value));
        cJSON_AddItemToArray(list, value);
    }
    return STATUS_OK;
}

static status take_arguments(struct admin *a, const char *const *words, size_t count)
{
    bool is_short = false;

    FOR_EACH_PARAMETER (p, a->operation) {
        size_t taken = parameter_is_list(p) ? count : MIN(count, (size_t)1);

        if (p->form != FORM_ARGUMENT)
            continue;
        ASSERT(p->kind != PARAMETER_SECRET);
        is_short |= p->required && taken == 0;
        TRY_RETURN(add_value(a, p, words, taken));
        words += taken;
        count -= taken;
    }
    if (is_short || count > 0)
        return status_new(ST_SYNTAX_ERROR, "wrong number of arguments; expected \"%s\"",
                          describe_usage(a->arena, a->operation));
    return STATUS_OK;
}

static status take_secret(struct admin *a, const struct parameter *p, bool asks,
                          const struct cli_list *files)
{
    char *secret;

    if (!asks && files->count == 0)
        return STATUS_OK;
    TRY_RETURN(read_secret(a->arena, p->name,
                           files->count > 0 ? files->items[files->count - 1] : NULL, &secret));
    cJSON_AddStringToObject(a->values, p->name, secret);
    return STATUS_OK;
}

/* `o` is the option that add_options() created for the parameter. */
static status take_option(struct admin *a, const struct parameter *p, const struct cli_option *o)
{
    const struct cli_list *given = o->value;

    if (p->kind == PARAMETER_SECRET)
        return take_secret(a, p, *(bool *)o->value || p->required, o[1].value);
    if (p->kind == PARAMETER_FLAG) {
        if (*(bool *)o->value)
            cJSON_AddTrueToObject(a->values, p->name);
        return STATUS_OK;
    }
    if (p->required && given->count == 0)
        return status_new(ST_SYNTAX_ERROR, "\"%s\" requires --%s %s", a->operation->verb, o->name,
                          p->label);
    return add_value(a, p, given->items, given->count);
}

static status take_values(struct admin *a, const struct cli_option *options,
                          const char *const *words, size_t count)
{
    size_t used;

    if (a->operation == NULL)
        return no_such_verb(a->arena, words, count);
    used = MIN(count, count_words(a->operation->verb));
    TRY_RETURN(take_arguments(a, words + used, count - used));
    FOR_EACH_PARAMETER (p, a->operation) {
        if (p->form != FORM_OPTION)
            continue;
        TRY_RETURN(take_option(a, p, options));
        options += p->kind == PARAMETER_SECRET ? 2 : 1;
    }
    return STATUS_OK;
}

static void choose_format(struct options *o)
{
    o->format = isatty(STDOUT_FILENO) ? TABLE_FORMAT_TABLE : TABLE_FORMAT_TSV;
    if (o->format_name != NULL)
        table_format_parse(o->format_name, &o->format);
    o->header = !o->no_header && (o->format_name != NULL || isatty(STDOUT_FILENO));
}

bool parse_command(struct admin *a, int argc, char **argv, int *exit)
{
    const struct operation *o = find_operation(a, argv);
    const struct cli        cli = {.program = PROGRAM,
                                   .usage = arena_printf(a->arena, "%s [options]",
                                                  o != NULL ? describe_usage(a->arena, o) : "VERB"),
                                   .purpose = describe_command(a->arena, o, find_group(a, argv)),
                                   .options = list_options(a, o),
                                   .positional_max = WORDS_MAX};
    const char            **words;
    size_t                  count;
    status                  st;

    a->operation = o;
    a->options.timeout_us = UINT64_MAX;
    if (!cli_parse(&cli, argc, argv, &words, &count, exit))
        return false;
    a->options.has_timeout = a->options.timeout_us != UINT64_MAX;
    if (!a->options.has_timeout)
        a->options.timeout_us = TIMEOUT_US;
    choose_format(&a->options);
    st = take_values(a, cli.options, words, count);
    *exit = st_ok(st) ? CLI_DONE : report_error(st);
    return *exit == CLI_DONE;
}

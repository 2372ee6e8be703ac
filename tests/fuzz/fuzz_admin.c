/* Any bytes as a command line of linera-admin, with a word on each line. It is either refused with
 * a message, or gives a verb with all its required values, each of its kind and within its
 * bounds. */
#include "src/linera-admin/command.c"
#include "src/linera-admin/help.c"

#include "tests/fuzz/capture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

const unsigned fuzz_seeds = 200;

/* ---- input.c: no file is opened, and nobody is asked ---- */

status read_input(struct arena *a, const char *path, char **out)
{
    *out = arena_strdup(a, path);
    return *path != '\0' ? STATUS_OK : status_new(ST_UNDEFINED_FILE, "there is no such file");
}

status read_secret(struct arena *a, const char *name, const char *path, char **out)
{
    return read_input(a, path != NULL ? path : name, out);
}

/* ---- command lines ---- */

static void check_value(const struct parameter *p, const cJSON *value)
{
    if (p->kind == PARAMETER_FLAG)
        ASSERT(cJSON_IsTrue(value));
    else if (p->kind == PARAMETER_DURATION)
        ASSERT(cJSON_IsNumber(value) && value->valuedouble >= 0);
    else if (parameter_is_number(p))
        ASSERT(cJSON_IsNumber(value) && value->valuedouble >= (double)parameter_min(p) &&
               value->valuedouble <= (double)parameter_max(p));
    else
        ASSERT(cJSON_IsString(value) &&
               (p->choices == NULL || parameter_choice(p, value->valuestring) >= 0));
}

static void check_values(const struct admin *a)
{
    int count = 0;

    FOR_EACH_PARAMETER (p, a->operation) {
        const cJSON *value = cJSON_GetObjectItem(a->values, p->name);

        if (value == NULL) {
            ASSERT(!p->required || (p->form != FORM_ARGUMENT && p->form != FORM_OPTION));
            continue;
        }
        count++;
        ASSERT(parameter_is_list(p) == (cJSON_IsArray(value) != 0));
        if (!parameter_is_list(p))
            check_value(p, value);
        for (const cJSON *item = value->child; item != NULL; item = item->next)
            check_value(p, item);
    }
    ASSERT(count == cJSON_GetArraySize(a->values));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { ARGUMENTS_MAX = 2 * WORDS_MAX };
    SCOPED(arena) struct arena *arena = arena_new(NULL, NULL);
    struct admin                a = {.arena = arena, .values = cJSON_CreateObject()};
    char                       *text = arena_cstr(arena, slice_make(data, size));
    char                       *argv[ARGUMENTS_MAX + 1] = {arena_strdup(arena, PROGRAM)};
    int                         argc = 1, code = -1;
    struct capture              c;
    bool                        is_taken;
    slice                       said;

    while (text != NULL && argc < ARGUMENTS_MAX)
        argv[argc++] = strsep(&text, "\n");
    capture_begin(&c);
    is_taken = parse_command(&a, argc, argv, &code);
    said = capture_end(&c, arena);
    ASSERT(is_taken == (said.size == 0));
    ASSERT(code == CLI_DONE || (!is_taken && (code == CLI_USAGE || code == CLI_FAILED)));
    if (is_taken)
        check_values(&a);
    cJSON_Delete(a.values);
    return 0;
}

/* Builds the --help text. */
#include <string.h>

#include "admin.h"

enum { LINE_WIDTH = 80 };

bool is_in_group(const struct operation *o, const char *group)
{
    size_t size = strlen(group);

    return o->verb != NULL && strncmp(o->verb, group, size) == 0 && o->verb[size] == ' ';
}

const char *describe_usage(struct arena *a, const struct operation *o)
{
    const char *text = o->verb;

    FOR_EACH_PARAMETER (p, o) {
        if (p->form == FORM_ARGUMENT)
            text = arena_printf(a, p->required ? "%s %s%s" : "%s [%s%s]", text, p->label,
                                parameter_is_list(p) ? "..." : "");
        else if (p->form == FORM_OPTION && p->required && p->kind != PARAMETER_SECRET)
            text = arena_printf(a, "%s --%s %s", text, parameter_option(a, p), p->label);
    }
    return text;
}

/* Append word-wrapped paragraphs, each preceded by an empty line. */
static void add_paragraphs(struct buf *out, const char *text)
{
    size_t column = 0;

    while (*text != '\0') {
        size_t size = strcspn(text, " \n");
        bool   fits = column > 0 && column + size < LINE_WIDTH;

        buf_printf(out, "%s%.*s", fits ? " " : column > 0 ? "\n" : "\n\n", (int)size, text);
        column = text[size] == '\n' ? 0 : fits ? column + 1 + size : size;
        text += size + (text[size] != '\0');
    }
}

static void add_verb(struct buf *out, const struct operation *o)
{
    const char *heading = "\n\nArguments:";

    buf_append_cstr(out, o->text);
    if (o->details != NULL)
        add_paragraphs(out, o->details);
    FOR_EACH_PARAMETER (p, o) {
        if (p->form != FORM_ARGUMENT)
            continue;
        buf_printf(out, "%s\n  %-32s %s", heading, p->label, p->text);
        if (p->choices != NULL)
            buf_printf(out, " (%s)", p->choices);
        heading = "";
    }
}

static void add_group(struct buf *out, struct arena *a, const char *group)
{
    const char *heading = "\n\n"
                          "Commands (use COMMAND --help for their options):";

    for (size_t i = 0; i < control_operation_count; i++) {
        const struct operation *o = &control_operations[i];

        if (o->verb == NULL || (group != NULL && !is_in_group(o, group)))
            continue;
        buf_printf(out, "%s\n  %-32s %s", heading, describe_usage(a, o), o->text);
        heading = "";
    }
}

const char *describe_command(struct arena *a, const struct operation *o, const char *group)
{
    SCOPED(buf) struct buf text = {0};

    if (o != NULL)
        add_verb(&text, o);
    else
        buf_append_cstr(&text, "Monitor and administer a LineraDB cluster.");
    add_group(&text, a, o != NULL ? o->verb : group);
    return arena_strdup(a, buf_cstr(&text));
}

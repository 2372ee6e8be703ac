/* Variables. */
#include "shell.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli.h"

const char *variable_get(const struct shell *s, const char *name)
{
    for (const struct variable *v = s->variables; v != NULL; v = v->next) {
        if (strcmp(v->name, name) == 0)
            return v->value;
    }
    return NULL;
}

/* The list is kept sorted, because \set prints it in order. */
void variable_set(struct shell *s, const char *name, const char *value)
{
    struct variable **at = &s->variables, *v;

    while (*at != NULL && strcmp((*at)->name, name) < 0)
        at = &(*at)->next;
    v = *at;
    if (v != NULL && strcmp(v->name, name) == 0) {
        if (value != NULL) {
            char *copy = strdup(value);

            free(v->value);
            v->value = copy;
            return;
        }
        *at = v->next;
        free(v->name);
        free(v->value);
        free(v);
        return;
    }
    if (value == NULL)
        return;
    v = calloc(1, sizeof *v);
    if (v == NULL)
        abort();
    v->name = strdup(name);
    v->value = strdup(value);
    v->next = *at;
    *at = v;
}

void variables_free(struct shell *s)
{
    while (s->variables != NULL)
        variable_set(s, s->variables->name, NULL);
}

bool bool_parse(const char *text, bool *out)
{
    static const struct {
        const char *word;
        bool        value;
        size_t      least; /* the shortest unambiguous prefix */
    } words[] = {{"true", true, 1}, {"false", false, 1}, {"yes", true, 1}, {"no", false, 1},
                 {"on", true, 2},   {"off", false, 2},   {"1", true, 1},   {"0", false, 1}};
    size_t n = strlen(text);

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (n >= words[i].least && n <= strlen(words[i].word) &&
            strncasecmp(text, words[i].word, n) == 0) {
            *out = words[i].value;
            return true;
        }
    }
    return false;
}

bool variable_is_on(const struct shell *s, const char *name)
{
    const char *value = variable_get(s, name);
    bool        on = true;

    return value != NULL && (!bool_parse(value, &on) || on);
}

bool shell_confirms(const struct shell *s)
{
    return s->interactive && !variable_is_on(s, "QUIET");
}

void variable_assign(struct shell *s, const char *name, const char *value)
{
    variable_set(s, name, value);
    value = variable_get(s, name); /* the argument may have been the old value, now freed */
    if (strcmp(name, "ON_ERROR_STOP") == 0)
        s->stop_on_error = variable_is_on(s, name);
    if (strcmp(name, "SHOW_CONTEXT") == 0 && s->conn != NULL)
        PQsetErrorContextVisibility(s->conn, value == NULL                 ? PQSHOW_CONTEXT_ERRORS
                                             : strcmp(value, "never") == 0 ? PQSHOW_CONTEXT_NEVER
                                             : strcmp(value, "always") == 0
                                                 ? PQSHOW_CONTEXT_ALWAYS
                                                 : PQSHOW_CONTEXT_ERRORS);
    if (strcmp(name, "VERBOSITY") == 0 && s->conn != NULL)
        PQsetErrorVerbosity(s->conn, value == NULL                    ? PQERRORS_DEFAULT
                                     : strcmp(value, "verbose") == 0  ? PQERRORS_VERBOSE
                                     : strcmp(value, "terse") == 0    ? PQERRORS_TERSE
                                     : strcmp(value, "sqlstate") == 0 ? PQERRORS_SQLSTATE
                                                                      : PQERRORS_DEFAULT);
}

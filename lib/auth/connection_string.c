#include "auth/connection_string.h"

#include <string.h>

static const char *unknown_option(struct arena *a, const char *message)
{
    static const char *const prefixes[] = {"invalid connection option \"",
                                           "invalid URI query parameter: \""};

    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
        if (strncmp(message, prefixes[i], strlen(prefixes[i])) != 0)
            continue;
        const char *name = message + strlen(prefixes[i]);
        size_t      size = strspn(name, "abcdefghijklmnopqrstuvwxyz_");

        if (name[size] == '"')
            return arena_cstr(a, slice_make(name, size));
    }
    return NULL;
}

PQconninfoOption *connection_string_parse(struct arena *a, const char *text, const char **unknown)
{
    char             *message = NULL;
    PQconninfoOption *options = PQconninfoParse(text, &message);

    *unknown = message != NULL ? unknown_option(a, message) : NULL;
    PQfreemem(message);
    return options;
}

const char *connection_string_value(const PQconninfoOption *options, const char *keyword)
{
    for (const PQconninfoOption *o = options; o != NULL && o->keyword != NULL; o++)
        if (strcmp(o->keyword, keyword) == 0)
            return o->val != NULL && o->val[0] != '\0' ? o->val : NULL;
    return NULL;
}

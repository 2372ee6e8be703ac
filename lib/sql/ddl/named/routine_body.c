#include "sql/ddl/named/routine_body.h"

#include <string.h>

#include "base/ascii.h"

/* A longer identifier is truncated to 63 bytes, at the end of a character. */
enum { TRUNCATED_SIZE_MIN = 60 };

/* The end of the name if it begins at `at`, else NULL. */
static const char *match(const char *at, const char *name)
{
    const char *n = name;

    for (; *n != '\0'; n++) {
        if (ascii_to_lower(*at++) != ascii_to_lower(*n))
            return NULL;
        at += *n == '"' && *at == '"';
    }
    while (n - name >= TRUNCATED_SIZE_MIN && ascii_is_word(*at))
        at++;
    return at;
}

static bool find(const char *body, const char *name, bool as_call)
{
    const char initial[] = {name[0], '\0'};

    if (body == NULL || name[0] == '\0')
        return false;
    for (const char *at = body; (at = strcasestr(at, initial)) != NULL; at++) {
        const char *end = match(at, name);

        if (end == NULL || (at > body && ascii_is_word(at[-1]) && ascii_is_word(at[0])) ||
            (ascii_is_word(end[-1]) && ascii_is_word(end[0])))
            continue;
        if (!as_call || end[strspn(end, "\" \t\r\n")] == '(')
            return true;
    }
    return false;
}

bool routine_body_mentions(const struct routine_desc *r, const char *name)
{
    return find(r->body, name, false);
}

bool routine_body_calls(const struct routine_desc *r, const char *name)
{
    return find(r->body, name, true);
}

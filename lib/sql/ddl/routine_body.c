#include "sql/ddl/routine_body.h"

#include <string.h>

#include "base/ascii.h"

static bool is_in_word(char c)
{
    return ascii_is_letter(c) || ascii_is_digit(c) || c == '_';
}

static bool find(const char *body, const char *name, bool as_call)
{
    size_t size = strlen(name);

    if (body == NULL || size == 0)
        return false;
    for (const char *at = body; (at = strcasestr(at, name)) != NULL; at++) {
        const char *end = at + size;

        if ((at > body && is_in_word(at[-1]) && is_in_word(at[0])) ||
            (is_in_word(end[-1]) && is_in_word(end[0])))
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

#include "sql/ddl/routine_body.h"

#include <string.h>

#include "base/ascii.h"
#include "sql/catalog/policy.h"

/* A longer identifier is truncated to 63 bytes, at the end of a character. */
enum { TRUNCATED_SIZE_MIN = 60 };

/* Whether the name between `start` and `end` of the body counts. */
typedef bool context_fn(const char *body, const char *start, const char *end);

static bool is_call(const char *body, const char *start, const char *end)
{
    (void)body;
    (void)start;
    return end[strspn(end, "\" \t\r\n")] == '(';
}

static bool is_in_name(char c)
{
    return ascii_is_word(c) || c == '.' || c == '"';
}

static bool may_be_type(const char *body, const char *start, const char *end)
{
    enum { KEYWORD_SIZE = 4 };

    if (end[*end == '"'] == '.') {
        while (is_in_name(*end))
            end++;
        return strncasecmp(end, "%type", strlen("%type")) == 0;
    }
    while (start > body && is_in_name(start[-1]))
        start--;
    while (start > body && strchr(" \t\r\n", start[-1]) != NULL)
        start--;
    return start - body < KEYWORD_SIZE ||
           (start[-1] != ',' && strncasecmp(start - KEYWORD_SIZE, "from", KEYWORD_SIZE) != 0 &&
            strncasecmp(start - KEYWORD_SIZE, "join", KEYWORD_SIZE) != 0);
}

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

static bool find(const char *body, const char *name, context_fn *counts)
{
    const char initial[] = {name[0], '\0'};

    if (body == NULL || name[0] == '\0')
        return false;
    for (const char *at = body; (at = strcasestr(at, initial)) != NULL; at++) {
        const char *end = match(at, name);

        if (end == NULL || (at > body && ascii_is_word(at[-1]) && ascii_is_word(at[0])) ||
            (ascii_is_word(end[-1]) && ascii_is_word(end[0])))
            continue;
        if (counts == NULL || counts(body, at, end))
            return true;
    }
    return false;
}

bool routine_body_mentions(const struct routine_desc *r, const char *name)
{
    return find(r->body, name, NULL);
}

bool routine_body_hides_names(const struct routine_desc *r)
{
    return routine_body_mentions(r, "execute") || routine_body_mentions(r, "u&");
}

bool routine_text_mentions(const struct routine_desc *r, const char *name)
{
    for (size_t i = 0; i < r->statement_count; i++)
        if (find(r->statements[i].text, name, NULL))
            return true;
    return routine_body_mentions(r, name);
}

bool routine_body_calls(const struct routine_desc *r, const char *name)
{
    return find(r->body, name, is_call);
}

bool routine_body_mentions_type(const struct routine_desc *r, const char *name)
{
    return find(r->body, name, may_be_type);
}

/* Describes an error so that a monitoring role may read it: with names, but without values. */
#include <string.h>

#include "base/ascii.h"
#include "base/budget.h"
#include "env/error_counts.h"

/* RAISE can choose any SQLSTATE, but not its code. */
static bool is_raised(status st)
{
    return status_code(st) == ST_RAISE_EXCEPTION || status_code(st) == ST_ASSERT_FAILURE;
}

/* Hints about connections, transactions and resources quote no data. */
static const char *hint_of(status st)
{
    static const char *const classes[] = {"08", "25", "28", "53", "54", "55", "57"};

    if (is_raised(st))
        return "a routine raises this error itself: read its condition";
    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        if (strncmp(status_sqlstate(st), classes[i], 2) == 0)
            return status_fields(st)->hint;
    return NULL;
}

struct error_cause error_cause_of(const char *source, status st)
{
    struct error_cause x = {source, .sqlstate = status_sqlstate(st), .hint = hint_of(st)};

    x.budget = budget_kind(status_budget(st, &x.object))->name;
    return x;
}

void error_put_cause(status st, struct buf *out)
{
    size_t start = out->size;
    bool   has_words = false;

    for (const char *at = status_format(st); *at != '\0'; at++) {
        if (*at == '%' && *++at != '%') {
            at += strspn(at, "0123456789-+ #.*hljzt");
            buf_append_cstr(out, "...");
        } else {
            has_words |= ascii_is_letter(*at);
            buf_append(out, at, 1);
        }
        if (*at == '\0') /* another node may send any format */
            break;
    }
    if (has_words)
        return;
    out->size = start; /* the message was passed on as a whole */
    buf_append_cstr(out, status_code_meaning(status_code(st)));
}

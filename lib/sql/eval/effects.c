#include "sql/eval/effects.h"

#include <string.h>
#include <strings.h>

#include "sql/catalog/named/routine.h"

/* A match in a comment or a string only costs speed. */
static bool sends_notices(const struct routine_desc *d)
{
    static const char *const levels[] = {"notice", "warning", "info"};

    if (d->language != OID_LANGUAGE_PLPGSQL)
        return false;
    for (const char *at = d->body; (at = strcasestr(at, "raise")) != NULL;) {
        at += strlen("raise");
        at += strspn(at, " \t\r\n");
        for (size_t i = 0; i < ARRAY_LEN(levels); i++)
            if (strncasecmp(at, levels[i], strlen(levels[i])) == 0)
                return true;
    }
    return false;
}

/* Most volatile functions change or read state, as nextval() and currval() do. */
bool function_has_effects(const struct function *fn, struct statement_effects statement)
{
    static const char *const harmless[] = {"random",        "random_normal",   "array_sample",
                                           "array_shuffle", "gen_random_uuid", "uuidv4",
                                           "uuidv7"};

    if (fn->volatility != VOLATILITY_VOLATILE)
        return fn->user != NULL && sends_notices(fn->user->routine);
    for (size_t i = 0; i < ARRAY_LEN(harmless); i++)
        if (strcmp(fn->name, harmless[i]) == 0)
            return false;
    return statement.orders_clock || strcmp(fn->name, "clock_timestamp") != 0;
}

#include "cluster/autoscale_settings.h"

#include <string.h>

#include "base/ascii.h"
#include "cluster/zones/zone_rule.h"

enum { NODES_MAX = 1000, TEXT_SIZE_MAX = 4096 };

static bool take_size(const char **at, uint32_t *out)
{
    for (*out = 0; ascii_is_digit(**at) && *out <= NODES_MAX; ++*at)
        *out = *out * 10 + (uint32_t)(**at - '0');
    return *out >= 1 && *out <= NODES_MAX;
}

static bool take_item(const char **at, slice *name, struct size_bounds *b)
{
    *name = slice_make(*at, strcspn(*at, "=,"));
    if ((*at)[name->size] == '=' && locality_is_word(*name))
        *at += name->size + 1;
    else
        name->size = 0;
    if (!take_size(at, &b->min) || strncmp(*at, "..", 2) != 0)
        return false;
    *at += 2;
    return take_size(at, &b->max) && b->min <= b->max && (**at == ',' || **at == '\0');
}

status size_bounds_parse(const char *text, const char *region, struct size_bounds *out)
{
    struct size_bounds own = {0}, others = {0}, b;
    slice              name;

    if (strlen(text) > TEXT_SIZE_MAX)
        return status_too_large("the text", strlen(text), TEXT_SIZE_MAX);
    for (const char *at = text; *at != '\0'; at += strspn(at, ", ")) {
        if (!take_item(&at, &name, &b))
            return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                          "invalid bounds \"%.100s\" for " AUTOSCALE_NODES, text),
                               "Write MIN..MAX or REGION=MIN..MAX with sizes from 1 to 1000, as in "
                               "3..9,eu=5..20.");
        if (name.size == 0)
            others = b;
        else if (slice_eq_cstr(name, region))
            own = b;
    }
    *out = own.max != 0 ? own : others;
    return STATUS_OK;
}

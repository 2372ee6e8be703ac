/* The unit names of extract(), date_part() and date_trunc(). As in PostgreSQL, a name is truncated
 * to ten letters before the lookup. */
#include "sql/func/datetime/datetime.h"
#include "base/ascii.h"
#include "sql/types/text/string.h"

enum { UNIT_NAME_MAX = 10 };

static const struct {
    const char        *names; /* each between blanks */
    enum datetime_unit unit;
} units[] = {
    {" us usec usecs microsecon ", UNIT_MICROSECOND},
    {" ms msec msecs msecond mseconds millisecon ", UNIT_MILLISECOND},
    {" s sec secs second seconds ", UNIT_SECOND},
    {" m min mins minute minutes ", UNIT_MINUTE},
    {" h hr hrs hour hours ", UNIT_HOUR},
    {" d day days ", UNIT_DAY},
    {" w week weeks ", UNIT_WEEK},
    {" mon mons month months ", UNIT_MONTH},
    {" qtr quarter ", UNIT_QUARTER},
    {" y yr yrs year years ", UNIT_YEAR},
    {" dec decs decade decades ", UNIT_DECADE},
    {" c cent century centuries ", UNIT_CENTURY},
    {" mil mils millennia millennium ", UNIT_MILLENNIUM},
    {" dow ", UNIT_DOW},
    {" isodow ", UNIT_ISODOW},
    {" doy ", UNIT_DOY},
    {" isoyear ", UNIT_ISOYEAR},
    {" epoch ", UNIT_EPOCH},
    {" j jd julian ", UNIT_JULIAN},
    {" timezone ", UNIT_TIMEZONE},
    {" timezone_h ", UNIT_TIMEZONE_HOUR},
    {" timezone_m ", UNIT_TIMEZONE_MINUTE},
    {" now today tomorrow yesterday infinity -infinity allballs ", UNIT_OTHER},
};

static enum datetime_unit search(slice name)
{
    char   padded[UNIT_NAME_MAX + 3] = " ";
    size_t n = MIN(name.size, (size_t)UNIT_NAME_MAX);

    for (size_t i = 0; i < n; i++) {
        char c = name.data[i];

        if (c == ' ')
            return UNIT_UNKNOWN;
        padded[i + 1] = ascii_to_lower(c);
    }
    padded[n + 1] = ' ';
    for (size_t i = 0; n > 0 && i < ARRAY_LEN(units); i++) {
        if (strstr(units[i].names, padded) != NULL)
            return units[i].unit;
    }
    return UNIT_UNKNOWN;
}

/* The name is nearly always a constant, so the last result is kept. */
enum datetime_unit datetime_unit_find(slice name)
{
    static _Thread_local struct {
        char               name[UNIT_NAME_MAX];
        size_t             size;
        enum datetime_unit unit;
    } last = {.unit = UNIT_UNKNOWN};

    name.size = MIN(name.size, (size_t)UNIT_NAME_MAX);
    if (!slice_eq(name, slice_make(last.name, last.size))) {
        memcpy(last.name, name.data, name.size);
        last.size = name.size;
        last.unit = search(name);
    }
    return last.unit;
}

status datetime_unit_refused(const struct fn_call *call, slice name, bool is_known,
                             const char *type)
{
    char *p = arena_alloc(call->arena, NAME_BYTES_MAX);

    name = name_cut(name);
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];

        p[i] = ascii_to_lower(c);
    }
    if (is_known)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "unit \"%.*s\" not supported for type %s",
                          (int)name.size, p, type);
    return status_new(ST_INVALID_PARAMETER_VALUE, "unit \"%.*s\" not recognized for type %s",
                      (int)name.size, p, type);
}

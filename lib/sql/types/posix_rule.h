/* lib/sql/types/posix_rule.h: a time zone as a rule for every year, written as the TZ variable of
 * POSIX: "CET-1CEST,M3.5.0,M10.5.0/3". The last line of a tzdata file is one, and users may give
 * one in place of a name. Offsets in the text count to the west of Greenwich, here to the east. */
#ifndef LINERA_SQL_TYPES_POSIX_RULE_H
#define LINERA_SQL_TYPES_POSIX_RULE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

enum { ZONE_ABBREVIATION_SIZE = 16 };

/* When the clocks change, in each year. */
struct zone_change {
    enum {
        ZONE_DAY_OF_MONTH, /* Mm.w.d: the w-th day d of month m; the fifth is the last */
        ZONE_DAY_NO_LEAP,  /* Jn: from 1, February 29 is never counted */
        ZONE_DAY_OF_YEAR,  /* n: from 0 */
    } kind;
    int     month, week, day;
    int32_t time_s; /* on the clock before the change; may be negative or beyond a day */
};

struct posix_rule {
    char               standard[ZONE_ABBREVIATION_SIZE], daylight[ZONE_ABBREVIATION_SIZE];
    int32_t            standard_s, daylight_s; /* east of UTC */
    bool               has_daylight;
    struct zone_change begin, end; /* of daylight saving time */
};

/* Daylight saving time without a rule follows the United States', as in PostgreSQL. An empty
 * abbreviation is allowed ("+3"), a text without an offset is not. */
bool posix_rule_parse(slice text, struct posix_rule *out);

/* Whether daylight saving time holds at an instant (Unix time). */
bool posix_rule_is_daylight(const struct posix_rule *r, int64_t unix_s);

/* The first change after an instant; false when there is none. */
bool posix_rule_next_change(const struct posix_rule *r, int64_t unix_s, int64_t *change_s);

#endif

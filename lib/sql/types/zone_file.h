/* lib/sql/types/zone_file.h: a time zone of the tz database as compiled files hold it (RFC 8536):
 * the changes that have been, and a rule for those to come. */
#ifndef LINERA_SQL_TYPES_ZONE_FILE_H
#define LINERA_SQL_TYPES_ZONE_FILE_H

#include "base/heap.h"
#include "sql/types/posix_rule.h"

struct zone_type {
    int32_t east_s;
    bool    is_daylight;
    char    abbreviation[ZONE_ABBREVIATION_SIZE];
};

/* `change_s[i]` (Unix time, ascending) begins `types[change_type[i]]`; before the first, `types[0]`
 * holds. The rule continues after the last one. */
struct zone_data {
    size_t            change_count, type_count;
    int64_t          *change_s;
    uint8_t          *change_type;
    struct zone_type *types;
    bool              has_rule;
    struct posix_rule rule;
    bool              has_leap_seconds;
};

/* Take a file apart; false when it is not sound. What *out points to is allocated from `heap`. */
bool zone_file_parse(slice file, struct heap *heap, struct zone_data *out);
/* Put the changes that the rule makes until an instant (Unix time) into the table, too. */
void zone_data_extend(struct zone_data *z, struct heap *heap, int64_t until_s);
void zone_data_free(struct zone_data *z); /* Accepts a zeroed one. */

#endif

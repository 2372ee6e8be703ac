/* lib/sql/types/timezone.h: time zones, by the machine's tz database, abbreviations as PostgreSQL
 * has them, and rules in the form of POSIX. A node keeps the zones that were asked for; they live
 * until the node ends, so sessions and plans may point at them. */
#ifndef LINERA_SQL_TYPES_TIMEZONE_H
#define LINERA_SQL_TYPES_TIMEZONE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/heap.h"
#include "base/slice.h"
#include "base/status.h"

struct env;
struct time_zone;
struct time_zones;

/* The node's zones. One worker. */
struct time_zones *time_zones_new(struct heap *heap);
/* With the tz database in another folder, whose name must outlive them. */
struct time_zones *time_zones_new_at(struct heap *heap, const char *database);
void               time_zones_free(struct time_zones *z); /* Accepts NULL. */

/* A zone by what SET TIME ZONE takes: hours east of UTC ("-3.5"), "INTERVAL '-03:30'", or what
 * time_zone_find_named() takes. 22023 when there is none. */
status time_zone_find(struct time_zones *z, slice name, const struct time_zone **out) MUST_CHECK;

/* A zone by its name in the tz database ("Europe/Berlin", letter case aside) or as a rule of POSIX,
 * whose offsets count to the west ("GMT+3", "+03:30", "EST5EDT,M3.2.0,M11.1.0"). 22023 when there
 * is none. An old name ("Europe/Kiev") needs no file of its own if tzdata.zi links it to a zone. */
status time_zone_find_named(struct time_zones *z, slice name, const struct time_zone **out)
    MUST_CHECK;

/* The same for AT TIME ZONE, where an abbreviation ("CET") comes first and stands for its own
 * offset. */
status time_zone_find_abbreviated(struct time_zones *z, slice name, const struct time_zone **out)
    MUST_CHECK;

/* A fixed offset, named as PostgreSQL does: "<-03:30>+03:30". */
status time_zone_find_offset(struct time_zones *z, int32_t east_s, const struct time_zone **out)
    MUST_CHECK;

/* An abbreviation ("PDT", letter case aside). Where its meaning has changed over the years,
 * `changes` is set, and time_zone_find_abbreviated() has it; else it is `east_s`. */
struct time_abbreviation {
    const char *name;
    int32_t     east_s;
    bool        is_daylight, changes;
};
bool time_zone_abbreviation(slice word, struct time_abbreviation *out);
/* Abbreviations by their position in the alphabet; false behind the last. */
bool time_abbreviation_at(size_t i, struct time_abbreviation *out);

/* The name as SHOW TIME ZONE prints it. */
const char *time_zone_name(const struct time_zone *tz);

/* Whether the offset is the same at all times. */
bool time_zone_is_fixed(const struct time_zone *tz);

/* Seconds east of UTC at an instant, us since 2000-01-01 UTC. *abbreviation (may be NULL) is the
 * zone's short name then; it lives as long as the zone. NULL for `tz` is UTC. */
int32_t time_zone_offset_at(const struct time_zone *tz, int64_t utc_us, const char **abbreviation);

bool time_zone_is_daylight_at(const struct time_zone *tz, int64_t utc_us);

/* Seconds east of UTC that a local time has, us since 2000-01-01 on the zone's clocks. PostgreSQL's
 * choices: in a gap the offset before it holds; of a time that comes twice, the second is meant. */
int32_t time_zone_offset_local(const struct time_zone *tz, int64_t local_us);

/* Each zone of the tz database, in the order of names. */
void time_zones_each(struct time_zones *z, void (*fn)(void *arg, const struct time_zone *tz),
                     void              *arg);

/* A hash of the zone's offsets at all times. The form of its file makes no difference. */
uint64_t           time_zone_fingerprint(const struct time_zone *tz);
/* The same for the whole tz database. The first call reads it, on another thread. */
uint64_t MAY_YIELD time_zones_fingerprint(struct time_zones *z, struct env *env);

#endif

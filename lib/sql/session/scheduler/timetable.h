/* lib/sql/session/scheduler/timetable.h: the due times of a schedule, in the syntax of pg_cron.
 *
 *     [CRON_TZ=zone] minute hour day month weekday     a day of $ is the last of the month
 *     [CRON_TZ=zone] @hourly | @daily | ...
 *     N seconds | @reboot
 *
 * Times are in microseconds since 1970. Nothing here yields. */
#ifndef LINERA_SQL_SESSION_SCHEDULER_TIMETABLE_H
#define LINERA_SQL_SESSION_SCHEDULER_TIMETABLE_H

#include "base/status.h"
#include "sql/types/datetime/timezone.h"

#define NEVER_US UINT64_MAX

enum timetable_field { AT_MINUTE, AT_HOUR, AT_DAY, AT_MONTH, AT_WEEKDAY, TIMETABLE_FIELDS };

struct timetable {
    uint64_t                interval_us;              /* 0: it has fields */
    bool                    is_at_start;              /* @reboot: the caller knows when that is */
    uint64_t                values[TIMETABLE_FIELDS]; /* bit sets; day 0 is the last */
    bool                    is_star[TIMETABLE_FIELDS];
    const struct time_zone *zone; /* NULL: UTC */
};

/* INVALID_PARAMETER_VALUE. The result borrows from `zones`. */
status timetable_parse(struct time_zones *zones, const char *text, struct timetable *out)
    MUST_CHECK;

/* The first due time above `after_us`, or NEVER_US.
 *
 * When the zone's offset changes, a timetable with * as its hour follows the clock. Any other is due
 * once: a skipped time is moved by the length of the gap, and a repeated one counts the first
 * time. */
uint64_t timetable_next(const struct timetable *t, uint64_t after_us);

#endif

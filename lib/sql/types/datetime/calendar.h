/* lib/sql/types/datetime/calendar.h: calendar arithmetic, and the parsers and formatters of dates,
 * times and intervals. As in PostgreSQL 15, values count days or microseconds since 2000-01-01 in
 * the proleptic Gregorian calendar, from 4713 BC to 294276 AD. */
#ifndef LINERA_SQL_TYPES_DATETIME_CALENDAR_H
#define LINERA_SQL_TYPES_DATETIME_CALENDAR_H

#include <stdbool.h>
#include <stdint.h>

#include "sql/context.h"
#include "base/buf.h"
#include "sql/context.h"
#include "sql/datum.h"

#define US_PER_SECOND INT64_C(1000000)
#define US_PER_MINUTE (60 * US_PER_SECOND)
#define US_PER_HOUR   (60 * US_PER_MINUTE)
#define US_PER_DAY    (24 * US_PER_HOUR)

/* The infinite dates and timestamps, as PostgreSQL stores them. */
#define DATE_INFINITY          ((int64_t)INT32_MAX)
#define DATE_NEG_INFINITY      ((int64_t)INT32_MIN)
#define TIMESTAMP_INFINITY     INT64_MAX
#define TIMESTAMP_NEG_INFINITY INT64_MIN
#define DATE_IS_FINITE(d)      ((d) != DATE_INFINITY && (d) != DATE_NEG_INFINITY)
#define TIMESTAMP_IS_FINITE(t) ((t) != TIMESTAMP_INFINITY && (t) != TIMESTAMP_NEG_INFINITY)

/* The storable range: *_MIN is inclusive, *_END is exclusive. */
#define DATE_MIN      INT64_C(-2451545)   /* 4713-11-24 BC: Julian day 0 */
#define DATE_END      INT64_C(2145031949) /* 5874898-01-01 */
#define TIMESTAMP_MIN INT64_C(-211813488000000000)
#define TIMESTAMP_END INT64_C(9223371331200000000)

/* Rounds towards minus infinity; b is positive. */
static inline int64_t floor_div(int64_t a, int64_t b)
{
    return a / b - (a % b < 0);
}

struct civil {
    int64_t year; /* astronomical: 0 is 1 BC */
    int     month, day;
    int     hour, minute, second, us;
};

int64_t civil_to_days(int64_t year, int month,
                      int day); /* days since 2000-01-01; month and day are valid */
void    days_to_civil(int64_t days, struct civil *out); /* sets year, month, day */
void us_to_civil_time(int64_t us, struct civil *out); /* sets hour to us, from us since midnight */
void timestamp_to_civil(int64_t us, struct civil *out);
/* The fields must be within their ranges. A year outside the type's range returns a value that
 * timestamp_check_range() rejects. */
int64_t civil_to_timestamp(const struct civil *c);
int     days_in_month(int64_t year, int month);
int     day_of_week(int64_t days); /* 0: Sunday */
int     day_of_year(int64_t days); /* from 1 */
void    iso_week(int64_t days, int64_t *year, int *week);

/* Add an interval: months first, then days, then the time. Fails with 22008 if the result is out of
 * range. */
status timestamp_add_interval(const struct sql_context *c, int64_t t, struct interval i,
                              int64_t *out) MUST_CHECK;
/* The same for a timestamptz. Days and months are added in the zone's local time. */
status timestamptz_add_interval(const struct sql_context *c, const struct time_zone *tz, int64_t t,
                                struct interval i, int64_t *out) MUST_CHECK;
status timestamp_check_range(int64_t t) MUST_CHECK;

/* The length in us, with 30-day months and 24-hour days. PostgreSQL compares intervals by it. */
int128_t interval_span(struct interval i);

/* Infinity has the largest value in all three parts, and -infinity the smallest. `sign` is not 0. */
static inline struct interval interval_infinite(int sign)
{
    return sign > 0 ? (struct interval){INT64_MAX, INT32_MAX, INT32_MAX}
                    : (struct interval){INT64_MIN, INT32_MIN, INT32_MIN};
}

/* 1 for infinity, -1 for -infinity, and 0 for a finite interval. In the dialect 15, all are finite. */
static inline int interval_infinity(const struct sql_context *c, struct interval i)
{
    int sign = i.us > 0 ? 1 : -1;

    return i.us == interval_infinite(sign).us && i.days == interval_infinite(sign).days &&
                   i.months == interval_infinite(sign).months &&
                   dialect_has(c, SINCE_17_INFINITE_INTERVALS)
               ? sign
               : 0;
}

/* ---- text (datetime_parse.c, interval_parse.c, datetime_format.c) ---- */

struct datetime_text {
    bool                    has_date, has_time, has_zone;
    int                     special; /* SPECIAL_...; if not 0, the other fields are ignored */
    struct civil            civil;
    int32_t                 zone_s; /* east of UTC */
    const struct time_zone *zone;   /* a zone with a varying offset; NULL: use zone_s */
};
enum { SPECIAL_NONE, SPECIAL_INFINITY, SPECIAL_NEG_INFINITY, SPECIAL_EPOCH, SPECIAL_NOW };

/* Parse the text of a date or timestamp into fields. Fails with 22007, 22008 or 22009, or with
 * 22023 for an unknown time zone. `type` is the type name for error messages. */
status datetime_parse(struct sql_context *c, const char *type, slice text,
                      struct datetime_text *out) MUST_CHECK;
/* The same for a time of day. It may include a date if its zone's offset depends on the date. */
status datetime_parse_time(struct sql_context *c, const char *type, slice text,
                           struct datetime_text *out) MUST_CHECK;
/* `fields` are the INTERVAL_... fields of the type. A number without a unit belongs to the smallest
 * one. */
status interval_parse(struct sql_context *c, slice text, int32_t fields, struct interval *out)
    MUST_CHECK;

void datetime_format_date(const struct sql_context *c, int64_t days, struct buf *out);
void datetime_format_time(int64_t us, struct buf *out);
void datetime_format_zone(int32_t offset_s, struct buf *out);
/* If `zone` is set, `us` is a timestamptz and is printed in the session's time zone, with the
 * offset. */
void datetime_format_timestamp(const struct sql_context *c, int64_t us, bool zone, struct buf *out);
void interval_format(const struct sql_context *c, struct interval i, struct buf *out);

/* Round to `precision` fractional digits (0 to 6), half away from zero. -1 keeps all digits. */
int64_t us_round(int64_t us, int32_t precision);

/* The fields of an interval type, as bits in the upper half of its typmod. The values are
 * PostgreSQL's. */
enum {
    INTERVAL_MONTH = 1 << 1,
    INTERVAL_YEAR = 1 << 2,
    INTERVAL_DAY = 1 << 3,
    INTERVAL_HOUR = 1 << 10,
    INTERVAL_MINUTE = 1 << 11,
    INTERVAL_SECOND = 1 << 12,
    INTERVAL_ALL_FIELDS = 0x7fff
};
int32_t interval_fields(int32_t typmod); /* INTERVAL_ALL_FIELDS for -1 */

/* Reduce an interval to the fields and precision of a typmod. -1 keeps everything. */
struct interval interval_apply_typmod(const struct sql_context *c, struct interval i,
                                      int32_t typmod);

#endif

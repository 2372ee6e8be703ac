/* lib/sql/func/datetime/datetime.h: helpers shared by the date, time and interval functions. They
 * convert between local time and UTC and between days and microseconds, and they handle
 * infinities. */
#ifndef LINERA_SQL_FUNC_DATETIME_DATETIME_H
#define LINERA_SQL_FUNC_DATETIME_DATETIME_H

#include "sql/func/implement.h"
#include "sql/types/datetime/calendar.h"
#include "sql/types/datetime/timezone.h"
#include "sql/types/type.h"

#define UNIX_EPOCH_US (INT64_C(946684800) * US_PER_SECOND)

/* These types compare with each other, though their values have different scales. */
static inline bool is_point_in_time(uint32_t type)
{
    return type == OID_DATE || type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ;
}

/* The session's zone; NULL is UTC. */
static inline const struct time_zone *zone_of(const struct fn_call *call)
{
    sql_record_effects(call->context, EFFECT_SETTINGS);
    return call->context != NULL ? call->context->settings.time_zone : NULL;
}

/* When the transaction began, in us since 2000-01-01 UTC. */
static inline int64_t txn_start(const struct fn_call *call)
{
    sql_record_effects(call->context, EFFECT_TXN_TIME);
    return call->context != NULL ? call->context->txn_start_us : 0;
}

static inline status datetime_overflow(const char *what)
{
    return status_new(ST_DATETIME_OVERFLOW, NAME_FMT " out of range", what);
}

/* Midnight of a day. A day beyond the timestamp range is clamped to just outside it, where it still
 * compares correctly and timestamp_check_range() rejects it. */
static inline int64_t date_to_us(int64_t days)
{
    if (days == DATE_INFINITY)
        return TIMESTAMP_INFINITY;
    if (days == DATE_NEG_INFINITY)
        return TIMESTAMP_NEG_INFINITY;
    return days >= TIMESTAMP_END / US_PER_DAY ? TIMESTAMP_END : days * US_PER_DAY;
}

/* Midnight of a day; 22008 when no timestamp can hold it. */
static inline status date_to_timestamp(int64_t days, int64_t *out)
{
    *out = date_to_us(days);
    return TIMESTAMP_IS_FINITE(*out) && *out >= TIMESTAMP_END
               ? status_new(ST_DATETIME_OVERFLOW, "date out of range for timestamp")
               : STATUS_OK;
}

static inline int64_t us_to_date(int64_t us)
{
    if (us == TIMESTAMP_INFINITY)
        return DATE_INFINITY;
    return us == TIMESTAMP_NEG_INFINITY ? DATE_NEG_INFINITY : floor_div(us, US_PER_DAY);
}

static inline int64_t local_to_utc(const struct time_zone *tz, int64_t local)
{
    return TIMESTAMP_IS_FINITE(local) ? local - time_zone_offset_local(tz, local) * US_PER_SECOND
                                      : local;
}

static inline int64_t utc_to_local(const struct time_zone *tz, int64_t utc)
{
    return TIMESTAMP_IS_FINITE(utc) ? utc + time_zone_offset_at(tz, utc, NULL) * US_PER_SECOND
                                    : utc;
}

/* The time of day `us` after midnight, modulo one day. */
static inline int64_t time_wrap(int64_t us)
{
    return us - floor_div(us, US_PER_DAY) * US_PER_DAY;
}

/* Zones for AT TIME ZONE: an abbreviation, a name, or a POSIX offset, which counts hours west of
 * Greenwich. Fails with 22023 if there is no such zone. */
status interval_as_zone(const struct fn_call *call, struct interval i) MUST_CHECK;
status zone_by_name(const struct fn_call *call, slice name, const struct time_zone **out)
    MUST_CHECK;

/* ---- units (datetime_unit.c, datetime_part.c) ---- */

/* From finest to coarsest, as date_trunc() requires. The units that only extract() supports
 * follow. */
enum datetime_unit {
    UNIT_MICROSECOND,
    UNIT_MILLISECOND,
    UNIT_SECOND,
    UNIT_MINUTE,
    UNIT_HOUR,
    UNIT_DAY,
    UNIT_WEEK,
    UNIT_MONTH,
    UNIT_QUARTER,
    UNIT_YEAR,
    UNIT_DECADE,
    UNIT_CENTURY,
    UNIT_MILLENNIUM,
    UNIT_DOW,
    UNIT_ISODOW,
    UNIT_DOY,
    UNIT_ISOYEAR,
    UNIT_EPOCH,
    UNIT_JULIAN,
    UNIT_TIMEZONE,
    UNIT_TIMEZONE_HOUR,
    UNIT_TIMEZONE_MINUTE,
    UNIT_OTHER, /* a keyword of date literals that is not a unit */
    UNIT_UNKNOWN
};

enum datetime_unit datetime_unit_find(slice name);

/* Returns the error for a unit that the type does not support (is_known, 0A000) or that is unknown
 * (22023). */
status datetime_unit_refused(const struct fn_call *call, slice name, bool is_known,
                             const char *type);

/* The century (span 100) or millennium (span 1000) of an astronomical year. The result is never
 * 0. */
int64_t century_of(int64_t year, int64_t span);

/* ---- intervals ---- */

/* The time of day `us`, moved by `sign` times the interval. */
static inline status time_add_interval(const struct sql_context *c, int64_t us, struct interval i,
                                       int sign, int64_t *out)
{
    *out = time_wrap(us + sign * (i.us % US_PER_DAY));
    return interval_infinity(c, i) == 0
               ? STATUS_OK
               : status_new(ST_DATETIME_OVERFLOW, "cannot add infinite interval to time");
}

/* The sum of two values of which at least one is infinite. Each is given by its sign, or 0. */
static inline status interval_sum_of_infinities(int a, int b, datum *out)
{
    out->iv = interval_infinite(a + b);
    return a + b != 0 ? STATUS_OK : datetime_overflow("interval");
}

/* Negate each part. The minimum values have no negation and stay unchanged, so that a sum that uses
 * them goes out of range, as in PostgreSQL. */
static inline struct interval interval_negated(const struct sql_context *c, struct interval i)
{
    if (interval_infinity(c, i) != 0)
        return interval_infinite(-interval_infinity(c, i));
    return (struct interval){.us = (int64_t)(0 - (uint64_t)i.us),
                             .days = (int32_t)(0 - (uint32_t)i.days),
                             .months = (int32_t)(0 - (uint32_t)i.months)};
}

#endif

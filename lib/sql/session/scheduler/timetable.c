#include "sql/session/scheduler/timetable.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/ascii.h"
#include "base/compiler.h"
#include "sql/func/datetime/datetime.h"

#define SPACES      " \t\r\n"
#define ZONE_PREFIX "CRON_TZ="

/* ---- parsing ---- */

static const struct {
    int         low, high;
    const char *names; /* of three letters each, from `low` on */
} fields[TIMETABLE_FIELDS] = {{0, 59, ""},
                              {0, 23, ""},
                              {1, 31, ""},
                              {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                              {0, 7, "sunmontuewedthufrisat"}};

static bool take_number(const char **at, int low, int high, int *out)
{
    char *end;
    long  n = ascii_is_digit(**at) ? strtol(*at, &end, 10) : -1;

    if (n < low || n > high)
        return false;
    *at = end;
    *out = (int)n;
    return true;
}

static bool take_value(const char **at, enum timetable_field f, int *out)
{
    for (size_t i = 0; fields[f].names[3 * i] != '\0'; i++) {
        if (strncasecmp(*at, fields[f].names + 3 * i, 3) == 0) {
            *at += 3;
            *out = fields[f].low + (int)i;
            return true;
        }
    }
    return take_number(at, fields[f].low, fields[f].high, out);
}

static bool take(const char **at, char c)
{
    bool is_next = **at == c;

    *at += is_next;
    return is_next;
}

/* One item of a list: a value, a range or *, the last two with an optional step. */
static bool take_item(const char **at, enum timetable_field f, uint64_t *values)
{
    int  from = fields[f].low, to = fields[f].high, step = 1;
    bool is_range = true;

    if (f == AT_DAY && take(at, '$')) {
        *values |= 1;
        return true;
    }
    if (!take(at, '*')) {
        if (!take_value(at, f, &from))
            return false;
        to = from;
        is_range = take(at, '-');
        if (is_range && !take_value(at, f, &to))
            return false;
    }
    if (is_range && take(at, '/') && !take_number(at, 1, fields[f].high, &step))
        return false;
    if (f == AT_WEEKDAY && to == 0 && from > 0) /* sat-sun */
        to = 7;
    for (int v = from; v <= to; v += step)
        *values |= UINT64_C(1) << (f == AT_WEEKDAY ? v % 7 : v);
    return from <= to;
}

static bool parse_fields(const char *at, struct timetable *t)
{
    for (enum timetable_field f = AT_MINUTE; f < TIMETABLE_FIELDS; f++) {
        t->is_star[f] = *at == '*';
        do {
            if (!take_item(&at, f, &t->values[f]))
                return false;
        } while (take(&at, ','));
        if (*at != '\0' && strspn(at, SPACES) == 0)
            return false;
        at += strspn(at, SPACES);
    }
    return *at == '\0';
}

static bool is_word(const char *at, const char *word)
{
    size_t size = strlen(word);

    return strncasecmp(at, word, size) == 0 && at[size + strspn(at + size, SPACES)] == '\0';
}

static bool parse_times(const char *at, struct timetable *t)
{
    static const char *const abbreviations[][2] = {
        {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
        {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
        {"@hourly", "0 * * * *"}};
    const char *unit = at;
    int         seconds;

    for (size_t i = 0; i < ARRAY_LEN(abbreviations); i++)
        if (is_word(at, abbreviations[i][0]))
            return parse_fields(abbreviations[i][1], t);
    if (take_number(&unit, 1, 59, &seconds)) {
        unit += strspn(unit, SPACES);
        if (is_word(unit, "second") || is_word(unit, "seconds"))
            t->interval_us = (uint64_t)(seconds * US_PER_SECOND);
    }
    t->is_at_start = is_word(at, "@reboot") || is_word(at, "@restart");
    return t->interval_us != 0 || t->is_at_start || parse_fields(at, t);
}

status timetable_parse(struct time_zones *zones, const char *text, struct timetable *out)
{
    const char *at = text + strspn(text, SPACES);

    *out = (struct timetable){0};
    if (strncmp(at, ZONE_PREFIX, strlen(ZONE_PREFIX)) == 0) {
        at += strlen(ZONE_PREFIX);
        TRY_RETURN(time_zone_find_named(zones, slice_make(at, strcspn(at, SPACES)), &out->zone));
        at += strcspn(at, SPACES);
        at += strspn(at, SPACES);
    }
    if (parse_times(at, out))
        return STATUS_OK;
    return status_hint(
        status_new(ST_INVALID_PARAMETER_VALUE, "invalid schedule: %s", text),
        "Give five fields, as in '30 4 * * 1-5', or 1 to 59 seconds, as in '10 seconds'.");
}

/* ---- due times; within this part, in microseconds since 2000 ---- */

static bool has(const struct timetable *t, enum timetable_field f, int value)
{
    return (t->values[f] >> value & 1) != 0;
}

/* As in cron, either the day or the weekday suffices if both are restricted. */
static bool has_day(const struct timetable *t, int64_t days)
{
    struct civil c;

    days_to_civil(days, &c);
    bool by_day =
        has(t, AT_DAY, c.day) || (has(t, AT_DAY, 0) && c.day == days_in_month(c.year, c.month));
    bool by_weekday = has(t, AT_WEEKDAY, day_of_week(days));

    return has(t, AT_MONTH, c.month) &&
           (t->is_star[AT_DAY] || t->is_star[AT_WEEKDAY] ? by_day && by_weekday
                                                         : by_day || by_weekday);
}

static int64_t offset_at(const struct timetable *t, int64_t utc)
{
    return time_zone_offset_at(t->zone, utc, NULL) * US_PER_SECOND;
}

/* The lower of `best` and the first due time of that local day above `after`. */
static int64_t first_of_day(const struct timetable *t, int64_t days, int64_t after, int64_t best)
{
    int64_t start = days * US_PER_DAY;
    int64_t old = offset_at(t, start - US_PER_DAY), next = offset_at(t, start + 2 * US_PER_DAY);

    for (int minute = 0; minute < 24 * 60; minute++) {
        int64_t local = start + minute * US_PER_MINUTE;

        if (!has(t, AT_HOUR, minute / 60) || !has(t, AT_MINUTE, minute % 60))
            continue;
        bool is_old = old == next || offset_at(t, local - old) == old;
        bool is_next = old != next && offset_at(t, local - next) == next;

        if ((is_old || (!is_next && !t->is_star[AT_HOUR])) && local - old > after)
            best = MIN(best, local - old);
        if (is_next && (!is_old || t->is_star[AT_HOUR]) && local - next > after)
            best = MIN(best, local - next);
    }
    return best;
}

uint64_t timetable_next(const struct timetable *t, uint64_t after_us)
{
    enum { DAYS_MAX = 41 * 366 }; /* until February 29 falls on a given weekday again */
    int64_t after = (int64_t)after_us - UNIX_EPOCH_US, best = INT64_MAX;
    int64_t first = floor_div(after, US_PER_DAY) - 1;

    if (t->interval_us != 0 || t->is_at_start)
        return t->is_at_start ? NEVER_US : after_us + t->interval_us;
    for (int64_t days = first; days < first + DAYS_MAX && (days - 1) * US_PER_DAY < best; days++)
        if (has_day(t, days))
            best = first_of_day(t, days, after, best);
    return best == INT64_MAX ? NEVER_US : (uint64_t)(best + UNIX_EPOCH_US);
}

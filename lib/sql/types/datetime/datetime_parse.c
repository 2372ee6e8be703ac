/* Interprets the fields of a date or time (PostgreSQL 15, appendix B.1). The meaning of each field
 * follows from its form and from the parts seen so far. A duplicate or unassignable field is an
 * error. */
#include <stdlib.h>
#include <string.h>

#include "base/ascii.h"
#include "sql/types/datetime/calendar.h"
#include "sql/types/datetime/datetime_fields.h"
#include "sql/types/datetime/timezone.h"

/* The parts seen so far. */
enum {
    HAVE_YEAR = 1 << 0,
    HAVE_MONTH = 1 << 1,
    HAVE_DAY = 1 << 2,
    HAVE_HOUR = 1 << 3,
    HAVE_MINUTE = 1 << 4,
    HAVE_SECOND = 1 << 5,
    HAVE_ZONE = 1 << 6,
    HAVE_SUMMER = 1 << 7, /* "DST" after an abbreviation */
    HAVE_HALF_DAY = 1 << 8,
    HAVE_ERA = 1 << 9,
    HAVE_WEEKDAY = 1 << 10,
    HAVE_DAY_OF_YEAR = 1 << 11,
    HAVE_SPECIAL = 1 << 12,
    HAVE_DATE = HAVE_YEAR | HAVE_MONTH | HAVE_DAY,
    HAVE_TIME = HAVE_HOUR | HAVE_MINUTE | HAVE_SECOND,
};

struct parser {
    struct sql_context    *c;
    const char            *type;
    slice                  text;
    struct datetime_text  *out;
    struct datetime_fields fields;
    int                    have;
    bool                   time_only;
    bool                   month_is_word, is_julian, short_year; /* a year of one or two digits */
    bool                   bc, zone_is_abbreviation;
    int                    half_day; /* 0, or 'a' or 'p' */
    char                   label;    /* unit of the next number; 't': a time; 0: none */
    int                    day_of_year;
};

/* ---- errors ---- */

static status bad_syntax(const struct parser *p)
{
    return status_new(ST_INVALID_DATETIME_FORMAT,
                      "invalid input syntax for type " NAME_FMT ": \"%.*s\"", p->type,
                      SLICE_FMT(p->text));
}

static status bad_range(const struct parser *p)
{
    return status_new(ST_DATETIME_OVERFLOW, "date/time field value out of range: \"%.*s\"",
                      SLICE_FMT(p->text));
}

static status unknown_zone(const char *name)
{
    return status_new(ST_INVALID_PARAMETER_VALUE, "time zone \"%s\" not recognized", name);
}

/* Record `fields` as seen; a duplicate is an error. `fields` may be 0. */
static status note(struct parser *p, int fields)
{
    if (p->have & fields)
        return bad_syntax(p);
    p->have |= fields;
    return STATUS_OK;
}

static enum date_order date_order(const struct parser *p)
{
    return p->c != NULL ? p->c->settings.date_order : DATE_ORDER_MDY;
}

/* ---- zones ---- */

static status set_offset(struct parser *p, const char *text)
{
    switch (datetime_offset(text, &p->out->zone_s)) {
    case OFFSET_OK:
        p->out->has_zone = true;
        return STATUS_OK;
    case OFFSET_RANGE:
        return status_new(ST_INVALID_TIME_ZONE, "time zone displacement out of range: \"%.*s\"",
                          SLICE_FMT(p->text));
    case OFFSET_SYNTAX:
        break;
    }
    return bad_syntax(p);
}

static bool set_named_zone(struct parser *p, const char *name)
{
    status st = p->c == NULL || p->c->time_zones == NULL
                    ? STATUS_NO_DATA
                    : time_zone_find_named(p->c->time_zones, slice_cstr(name), &p->out->zone);

    p->out->has_zone = st_ok(st);
    st_clear(st);
    return p->out->has_zone;
}

static bool take_abbreviation(struct parser *p, const char *word, int *fields)
{
    struct time_abbreviation a;

    if (!time_zone_abbreviation(slice_cstr(word), &a))
        return false;
    *fields = HAVE_ZONE | (a.is_daylight && !a.changes ? HAVE_SUMMER : 0);
    p->out->has_zone = p->zone_is_abbreviation = true;
    p->out->zone_s = a.east_s;
    if (a.changes && p->c != NULL && p->c->time_zones != NULL)
        st_clear(time_zone_find_abbreviated(p->c->time_zones, slice_cstr(word), &p->out->zone));
    return true;
}

/* ---- dates ---- */

/* Digits without a separator: yymmdd, yyyymmdd; or hhmm, hhmmss once the date is known. A fraction
 * belongs to the seconds. */
static status take_run(struct parser *p, char *digits, int have, int *fields)
{
    struct civil *c = &p->out->civil;
    char         *point = strchr(digits, '.');
    size_t        n;

    if (point != NULL) {
        if (!datetime_fraction_us(point, &c->us))
            return bad_syntax(p);
        *point = '\0';
    }
    n = strlen(digits);
    if (point == NULL && (have & HAVE_DATE) != HAVE_DATE && n >= 6) {
        c->day = atoi(digits + n - 2);
        digits[n - 2] = '\0';
        c->month = atoi(digits + n - 4);
        digits[n - 4] = '\0';
        c->year = atoi(digits);
        p->short_year = p->short_year || n == 6;
        *fields = HAVE_DATE;
        return STATUS_OK;
    }
    if ((have & HAVE_TIME) == HAVE_TIME || (n != 6 && n != 4))
        return bad_syntax(p);
    c->second = n == 6 ? atoi(digits + 4) : 0;
    digits[4] = '\0';
    c->minute = atoi(digits + 2);
    digits[2] = '\0';
    c->hour = atoi(digits);
    *fields = HAVE_TIME;
    return STATUS_OK;
}

static void set_year(struct parser *p, int v, size_t digits, int *fields)
{
    p->out->civil.year = v;
    p->short_year = digits <= 2;
    *fields = HAVE_YEAR;
}

static void set_month(struct parser *p, int v, int *fields)
{
    p->out->civil.month = v;
    *fields = HAVE_MONTH;
}

static void set_day(struct parser *p, int v, int *fields)
{
    p->out->civil.day = v;
    *fields = HAVE_DAY;
}

/* Decide which part of a date a number is. If no other part is known, three or more digits are a
 * year. Otherwise DateStyle decides. */
static void place_number(struct parser *p, int v, size_t digits, int have, int *fields)
{
    enum date_order order = date_order(p);

    switch (have & HAVE_DATE) {
    case 0:
        sql_record_effects(p->c, digits >= 3 ? 0 : EFFECT_SETTINGS);
        if (digits >= 3 || order == DATE_ORDER_YMD)
            set_year(p, v, digits, fields);
        else if (order == DATE_ORDER_DMY)
            set_day(p, v, fields);
        else
            set_month(p, v, fields);
        break;
    case HAVE_YEAR:
    case HAVE_DAY:
        set_month(p, v, fields);
        break;
    case HAVE_MONTH: /* "Jan 8", "Jan 1999"; or the second number of 1/8/1999 */
        if (p->month_is_word && (digits >= 3 || order == DATE_ORDER_YMD))
            set_year(p, v, digits, fields);
        else
            set_day(p, v, fields);
        break;
    case HAVE_YEAR | HAVE_MONTH:
        if (p->month_is_word && digits >= 3 &&
            p->short_year) { /* 08-Jan-1999: the first number was the day */
            p->out->civil.day = (int)p->out->civil.year;
            p->out->civil.year = v;
            p->short_year = false;
            *fields = HAVE_DAY;
        } else {
            set_day(p, v, fields);
        }
        break;
    case HAVE_MONTH | HAVE_DAY:
        set_year(p, v, digits, fields);
        break;
    }
}

static status take_number(struct parser *p, char *text, int have, int *fields)
{
    size_t      size = strlen(text);
    const char *end;
    int         v;

    *fields = 0;
    if (!datetime_take_int(text, &end, &v))
        return end == text ? bad_syntax(p) : bad_range(p);
    if (*end == '.') {
        if (end - text > 2) /* 20011225.5, 2001.360, 040506.789 */
            return take_run(p, text, have | HAVE_DATE, fields);
        if (!datetime_fraction_us(end, &p->out->civil.us))
            return bad_syntax(p);
    } else if (*end != '\0') {
        return bad_syntax(p);
    }
    if (size == 3 && (have & HAVE_DATE) == HAVE_YEAR && v >= 1 && v <= 366) {
        p->day_of_year = v;
        *fields = HAVE_DAY_OF_YEAR | HAVE_MONTH | HAVE_DAY;
        return STATUS_OK;
    }
    if ((have & HAVE_DATE) == HAVE_DATE)
        return take_run(p, text, have, fields);
    place_number(p, v, size, have, fields);
    return STATUS_OK;
}

static bool is_alphanumeric(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z');
}

/* 1999-01-08, 8-jan-1999, 1999.008. A month name is unambiguous, so it is processed first. */
static status take_date(struct parser *p, char *text, int *fields)
{
    char *parts[FIELDS_MAX];
    int   count = 0, got, value, have = p->have;

    *fields = 0;
    while (*text != '\0' && count < FIELDS_MAX) {
        bool digit;

        while (*text != '\0' && !is_alphanumeric(*text))
            text++;
        if (*text == '\0')
            return bad_syntax(p);
        parts[count++] = text;
        digit = ascii_is_digit(*text);
        while (is_alphanumeric(*text) && ascii_is_digit(*text) == digit)
            text++;
        if (*text != '\0')
            *text++ = '\0';
    }
    for (int i = 0; i < count; i++) {
        enum word_kind kind;

        if (ascii_is_digit(parts[i][0]))
            continue;
        kind = datetime_word(parts[i], &value);
        parts[i] = NULL;
        if (kind != WORD_MONTH || (have & HAVE_MONTH))
            return bad_syntax(p);
        p->out->civil.month = value;
        p->month_is_word = true;
        have |= HAVE_MONTH;
        *fields |= HAVE_MONTH;
    }
    for (int i = 0; i < count; i++) {
        if (parts[i] == NULL)
            continue;
        TRY_RETURN(take_number(p, parts[i], have, &got));
        if (have & got)
            return bad_syntax(p);
        have |= got;
        *fields |= got;
    }
    return (have & ~(HAVE_DAY_OF_YEAR | HAVE_ZONE)) == HAVE_DATE ? STATUS_OK : bad_syntax(p);
}

/* ---- times ---- */

/* hh:mm, hh:mm:ss, hh:mm:ss.f, and mm:ss.f */
static status take_time(struct parser *p, const char *text, int *fields)
{
    struct civil *c = &p->out->civil;
    const char   *end;

    *fields = HAVE_TIME;
    if (!datetime_take_int(text, &end, &c->hour))
        return bad_range(p);
    if (*end != ':')
        return bad_syntax(p);
    if (!datetime_take_int(end + 1, &end, &c->minute))
        return bad_range(p);
    c->second = c->us = 0;
    if (*end == ':' && !datetime_take_int(end + 1, &end, &c->second))
        return bad_range(p);
    else if (*end == '.' && strchr(strchr(text, ':') + 1, ':') == NULL) {
        c->second = c->minute;
        c->minute = c->hour;
        c->hour = 0;
    }
    if (*end != '\0' && (*end != '.' || !datetime_fraction_us(end, &c->us)))
        return bad_syntax(p);
    return c->hour < 0 || c->minute < 0 || c->minute > 59 || c->second < 0 || c->second > 60
               ? bad_range(p)
               : STATUS_OK;
}

/* 24:00 is the last time of a day, however it is written. */
static status check_hour(const struct parser *p)
{
    const struct civil *c = &p->out->civil;
    int64_t             us =
        c->hour * US_PER_HOUR + c->minute * US_PER_MINUTE + c->second * US_PER_SECOND + c->us;

    return us > US_PER_DAY ? bad_range(p) : STATUS_OK;
}

/* ---- labelled numbers: y2001m02d04, J2451187, T040506 ---- */

static status take_julian(struct parser *p, int v, const char *rest, int *fields)
{
    struct civil *c = &p->out->civil;

    if (v < 0)
        return bad_range(p);
    days_to_civil(v - INT64_C(2451545), c);
    p->is_julian = true;
    *fields = HAVE_DATE;
    if (*rest == '.') {
        char  *end;
        double part = strtod(rest, &end);

        if (*end != '\0')
            return bad_syntax(p);
        us_to_civil_time((int64_t)(part * (double)US_PER_DAY), c);
        *fields |= HAVE_TIME;
    }
    return STATUS_OK;
}

static status take_labelled(struct parser *p, char *text, int *fields)
{
    struct civil *c = &p->out->civil;
    char          label = p->label;
    const char   *end;
    int           v;

    p->label = 0;
    p->out->special = SPECIAL_NONE; /* a labelled date overrides a special word */
    if (label == 't') {
        TRY_RETURN(take_run(p, text, p->have | HAVE_DATE, fields));
        return *fields == HAVE_TIME ? STATUS_OK : bad_syntax(p);
    }
    if (!datetime_take_int(text, &end, &v))
        return bad_range(p);
    if (*end != '\0' && (*end != '.' || (label != 'j' && label != 's')))
        return bad_syntax(p);
    if (label == 'm' && (p->have & HAVE_MONTH) && (p->have & HAVE_HOUR))
        label = 'M';
    switch (label) {
    case 'y':
        c->year = v;
        *fields = HAVE_YEAR;
        return STATUS_OK;
    case 'm':
        set_month(p, v, fields);
        return STATUS_OK;
    case 'd':
        set_day(p, v, fields);
        return STATUS_OK;
    case 'h':
        c->hour = v;
        *fields = HAVE_HOUR;
        return STATUS_OK;
    case 'M':
        c->minute = v;
        *fields = HAVE_MINUTE;
        return STATUS_OK;
    case 's':
        c->second = v;
        *fields = HAVE_SECOND;
        return *end == '\0' || datetime_fraction_us(end, &c->us) ? STATUS_OK : bad_syntax(p);
    case 'j':
        return take_julian(p, v, end, fields);
    default:
        return bad_syntax(p);
    }
}

/* ---- words ---- */

static int64_t now_local_us(const struct parser *p)
{
    const struct time_zone *tz = p->c != NULL ? p->c->settings.time_zone : NULL;
    int64_t                 now = p->c != NULL ? p->c->txn_start_us : 0;

    if (p->c != NULL)
        p->c->has_unstable_input = true;
    sql_record_effects(p->c, EFFECT_TXN_TIME);
    return now + time_zone_offset_at(tz, now, NULL) * US_PER_SECOND;
}

static status take_special(struct parser *p, enum special_word word, int *fields)
{
    static const int specials[] = {[WORD_EPOCH] = SPECIAL_EPOCH,
                                   [WORD_INFINITY] = SPECIAL_INFINITY,
                                   [WORD_NEG_INFINITY] = SPECIAL_NEG_INFINITY,
                                   [WORD_NOW] = SPECIAL_NOW};
    struct civil    *c = &p->out->civil;

    switch (word) {
    case WORD_TODAY:
    case WORD_TOMORROW:
    case WORD_YESTERDAY:
        days_to_civil(floor_div(now_local_us(p), US_PER_DAY) + (word == WORD_TOMORROW) -
                          (word == WORD_YESTERDAY),
                      c);
        *fields = HAVE_DATE;
        return p->time_only ? bad_syntax(p) : STATUS_OK;
    case WORD_ALLBALLS:
        c->hour = c->minute = c->second = 0;
        p->out->has_zone = true;
        *fields = HAVE_TIME | HAVE_ZONE;
        return STATUS_OK;
    case WORD_NOW:
        timestamp_to_civil(now_local_us(p), c); /* so that the usual date checks pass */
        p->out->special = SPECIAL_NOW;
        *fields = p->time_only ? HAVE_TIME : HAVE_DATE | HAVE_TIME | HAVE_ZONE;
        return STATUS_OK;
    default:
        p->out->special = specials[word];
        *fields = HAVE_SPECIAL;
        return p->time_only ? bad_syntax(p) : STATUS_OK;
    }
}

/* A number before a month name is the day, although it was first taken for the month. */
static void take_month_word(struct parser *p, int month, int *fields)
{
    struct civil *c = &p->out->civil;

    *fields = HAVE_MONTH;
    if ((p->have & HAVE_MONTH) && !p->month_is_word && !(p->have & HAVE_DAY) && c->month >= 1 &&
        c->month <= 31) {
        c->day = c->month;
        *fields = HAVE_DAY;
    }
    p->month_is_word = true;
    c->month = month;
}

/* A T must be followed by a time. */
static status take_time_mark(struct parser *p, int i)
{
    enum field_kind next;

    if (!p->time_only && (p->have & HAVE_DATE) != HAVE_DATE)
        return bad_syntax(p);
    if (i + 1 >= p->fields.count)
        return bad_syntax(p);
    next = p->fields.at[i + 1].kind;
    if ((next != FIELD_NUMBER && next != FIELD_TIME && next != FIELD_DATE))
        return bad_syntax(p);
    p->label = 't';
    return STATUS_OK;
}

static status take_word(struct parser *p, int i, int *fields)
{
    const char    *word = p->fields.at[i].text;
    int            value = 0;
    enum word_kind kind;

    if (take_abbreviation(p, word, fields))
        return STATUS_OK;
    kind = word[0] != '+' || dialect_reads(p->c, SINCE_17_DATETIME_INPUT)
               ? datetime_word(word, &value)
               : WORD_UNKNOWN;
    switch (kind) {
    case WORD_IGNORED:
        return STATUS_OK;
    case WORD_MONTH:
        if (p->time_only)
            return bad_syntax(p);
        take_month_word(p, value, fields);
        return STATUS_OK;
    case WORD_WEEKDAY:
        *fields = HAVE_WEEKDAY;
        return p->time_only ? bad_syntax(p) : STATUS_OK;
    case WORD_HALF_DAY:
        p->half_day = value == 0 ? 'a' : 'p';
        *fields = HAVE_HALF_DAY;
        return STATUS_OK;
    case WORD_ERA:
        p->bc = value == 1;
        *fields = HAVE_ERA;
        return STATUS_OK;
    case WORD_SUMMER: /* "MET DST": an hour more than the abbreviation's */
        p->out->zone_s += 3600;
        *fields = HAVE_SUMMER;
        return STATUS_OK;
    case WORD_LABEL: /* ignored unless a number follows */
        p->label = (char)value;
        return STATUS_OK;
    case WORD_TIME:
        return take_time_mark(p, i);
    case WORD_SPECIAL:
        return take_special(p, (enum special_word)value, fields);
    case WORD_UNKNOWN:
        break;
    }
    *fields = HAVE_ZONE;
    return set_named_zone(p, word) ? STATUS_OK : bad_syntax(p);
}

/* ---- fields ---- */

/* hhmmss-zz */
static status take_run_with_zone(struct parser *p, char *text, int *fields)
{
    char *sign = strchr(text, '-');

    if ((p->have & HAVE_TIME) == HAVE_TIME || sign == NULL)
        return bad_syntax(p);
    TRY_RETURN(set_offset(p, sign));
    *sign = '\0';
    TRY_RETURN(take_run(p, text, p->have | (p->time_only ? HAVE_DATE : 0), fields));
    *fields |= HAVE_ZONE;
    return STATUS_OK;
}

/* Whether this field of a time may be a date. That requires a zone whose offset depends on the
 * date. */
static bool may_have_date(const struct parser *p, int i)
{
    int last = p->fields.count - 1;

    return i == 0 && last >= 1 &&
           (p->fields.at[last].kind == FIELD_DATE || p->fields.at[1].kind == FIELD_TIME);
}

static status take_date_field(struct parser *p, int i, int *fields)
{
    char *text = p->fields.at[i].text;
    bool  date_is_known = p->time_only
                              ? !may_have_date(p, i)
                              : (p->have & (HAVE_MONTH | HAVE_DAY)) == (HAVE_MONTH | HAVE_DAY);

    if (p->label == 'j') { /* a Julian day with a zone */
        char *end;
        long  days = strtol(text, &end, 10);

        p->label = 0;
        TRY_RETURN(take_julian(p, days >= 0 && days <= INT32_MAX ? (int)days : -1, "", fields));
        *fields = HAVE_DATE | HAVE_TIME | HAVE_ZONE;
        return set_offset(p, end);
    }
    if (!date_is_known && p->label == 0)
        return take_date(p, text, fields);
    if (ascii_is_digit(text[0]) || p->label != 0) {
        if (p->label != 0 && p->label != 't')
            return bad_syntax(p);
        p->label = 0;
        return take_run_with_zone(p, text, fields);
    }
    *fields = HAVE_ZONE;
    return set_named_zone(p, text) ? STATUS_OK : unknown_zone(text);
}

/* In a time, a number may be hhmm, hhmmss or hhmmss.f. */
static status take_time_number(struct parser *p, int i, int *fields)
{
    char       *text = p->fields.at[i].text;
    const char *point = strchr(text, '.');
    int         last = p->fields.count - 1;

    if (point != NULL && i == 0 && last >= 1 && p->fields.at[last].kind == FIELD_DATE)
        return take_date(p, text, fields);
    if (point != NULL && point - text <= 2)
        return bad_syntax(p);
    return point != NULL || strlen(text) > 4 ? take_run(p, text, p->have | HAVE_DATE, fields)
                                             : take_number(p, text, p->have | HAVE_DATE, fields);
}

static status take_number_field(struct parser *p, int i, int *fields)
{
    char       *text = p->fields.at[i].text;
    const char *point = strchr(text, '.');

    if (p->label != 0)
        return take_labelled(p, text, fields);
    if (p->time_only)
        return take_time_number(p, i, fields);
    if (point != NULL && !(p->have & HAVE_DATE))
        return take_date(p, text, fields);
    if (point != NULL && point - text > 2)
        return take_run(p, text, p->have, fields);
    if (strlen(text) >= 6 && (!(p->have & HAVE_DATE) || !(p->have & HAVE_TIME)))
        return take_run(p, text, p->have, fields);
    return take_number(p, text, p->have, fields);
}

static status take_field(struct parser *p, int i)
{
    int fields = 0;

    switch (p->fields.at[i].kind) {
    case FIELD_DATE:
        TRY_RETURN(take_date_field(p, i, &fields));
        break;
    case FIELD_TIME:
        if (p->label != 0 && p->label != 't')
            return bad_syntax(p);
        p->label = 0;
        TRY_RETURN(take_time(p, p->fields.at[i].text, &fields));
        if (!p->time_only)
            TRY_RETURN(check_hour(p));
        break;
    case FIELD_SIGNED:
        fields = HAVE_ZONE;
        TRY_RETURN(set_offset(p, p->fields.at[i].text));
        break;
    case FIELD_NUMBER:
        TRY_RETURN(take_number_field(p, i, &fields));
        break;
    case FIELD_WORD:
    case FIELD_SIGNED_WORD:
        TRY_RETURN(take_word(p, i, &fields));
        break;
    }
    return note(p, fields);
}

/* ---- validation and entry points ---- */

static status check_year(struct parser *p)
{
    struct civil *c = &p->out->civil;

    if (!(p->have & HAVE_YEAR) || p->is_julian)
        return STATUS_OK;
    if (p->bc) {
        if (c->year <= 0)
            return bad_range(p);
        c->year = 1 - c->year;
    } else if (p->short_year) {
        if (c->year < 0)
            return bad_range(p);
        c->year += c->year < 70 ? 2000 : c->year < 100 ? 1900 : 0;
    } else if (c->year <= 0) {
        return bad_range(p);
    }
    return STATUS_OK;
}

static status check_date(struct parser *p)
{
    struct civil *c = &p->out->civil;

    TRY_RETURN(check_year(p));
    if (p->have & HAVE_DAY_OF_YEAR)
        days_to_civil(civil_to_days(c->year, 1, 1) + p->day_of_year - 1, c);
    if (((p->have & HAVE_MONTH) && (c->month < 1 || c->month > 12)) ||
        ((p->have & HAVE_DAY) && (c->day < 1 || c->day > 31)))
        return status_hint(bad_range(p), "Perhaps you need a different \"datestyle\" setting.");
    return (p->have & HAVE_DATE) == HAVE_DATE && c->day > days_in_month(c->year, c->month)
               ? bad_range(p)
               : STATUS_OK;
}

static status check_half_day(struct parser *p)
{
    struct civil *c = &p->out->civil;

    if (p->half_day == 0)
        return STATUS_OK;
    if (c->hour > 12)
        return bad_range(p);
    if (p->half_day == 'a' && c->hour == 12)
        c->hour = 0;
    else if (p->half_day == 'p' && c->hour != 12)
        c->hour += 12;
    return STATUS_OK;
}

/* A zone with a varying offset requires a date. */
static status check_time(struct parser *p)
{
    const struct civil *c = &p->out->civil;

    if (c->hour < 0 || c->minute < 0 || c->minute > 59 || c->second < 0 || c->second > 60)
        return bad_range(p);
    TRY_RETURN(check_hour(p));
    if ((p->have & HAVE_TIME) != HAVE_TIME || ((p->have & HAVE_DATE) != 0 && !p->out->has_date))
        return bad_syntax(p);
    return p->out->zone != NULL && !p->zone_is_abbreviation && !time_zone_is_fixed(p->out->zone) &&
                   !p->out->has_date
               ? bad_syntax(p)
               : STATUS_OK;
}

static status parse(struct parser *p)
{
    if (!datetime_split(p->text, &p->fields))
        return bad_syntax(p);
    for (int i = 0; i < p->fields.count; i++)
        TRY_RETURN(take_field(p, i));
    if (p->fields.count == 0)
        return bad_syntax(p);
    TRY_RETURN(check_date(p));
    TRY_RETURN(check_half_day(p));
    if (p->out->special != SPECIAL_NONE)
        return STATUS_OK;
    p->out->has_date = (p->have & HAVE_DATE) == HAVE_DATE;
    p->out->has_time = (p->have & HAVE_TIME) == HAVE_TIME;
    if (p->time_only)
        TRY_RETURN(check_time(p));
    else if (!p->out->has_date)
        return bad_syntax(p);
    if ((p->have & HAVE_SUMMER) && (p->out->zone != NULL || !(p->have & HAVE_ZONE)))
        return bad_syntax(p);
    return STATUS_OK;
}

/* Whether `text` has the form of the start of "dddd-dd-dd dd:dd:dd". Sets its six numbers. */
static bool has_iso_form(slice text, int numbers[6])
{
    static const char form[] = "dddd-dd-dd dd:dd:dd";

    if (text.size != strlen("dddd-dd-dd") && text.size != strlen(form))
        return false;
    for (size_t i = 0; i < text.size; i++) {
        if (form[i] == 'd' ? text.data[i] < '0' || text.data[i] > '9' : text.data[i] != form[i])
            return false;
        if (form[i] == 'd')
            *numbers = *numbers * 10 + (text.data[i] - '0');
        else
            numbers++;
    }
    return true;
}

/* A shortcut for loads. This form means the same in every DateStyle. False: parse() must decide. */
static bool parse_iso(slice text, struct datetime_text *out)
{
    int n[6] = {0};

    if (!has_iso_form(text, n) || n[0] < 1 || n[1] < 1 || n[1] > 12 || n[2] < 1 ||
        n[2] > days_in_month(n[0], n[1]) || n[3] > 23 || n[4] > 59 || n[5] > 59)
        return false;
    *out = (struct datetime_text){.has_date = true,
                                  .has_time = text.size > strlen("dddd-dd-dd"),
                                  .civil = {.year = n[0],
                                            .month = n[1],
                                            .day = n[2],
                                            .hour = n[3],
                                            .minute = n[4],
                                            .second = n[5]}};
    return true;
}

status datetime_parse(struct sql_context *c, const char *type, slice text,
                      struct datetime_text *out)
{
    if (parse_iso(text, out))
        return STATUS_OK;

    struct parser p = {.c = c, .type = type, .text = text, .out = out};

    *out = (struct datetime_text){.special = SPECIAL_NONE};
    return parse(&p);
}

status datetime_parse_time(struct sql_context *c, const char *type, slice text,
                           struct datetime_text *out)
{
    struct parser p = {.c = c, .type = type, .text = text, .out = out, .time_only = true};

    *out = (struct datetime_text){.special = SPECIAL_NONE};
    return parse(&p);
}

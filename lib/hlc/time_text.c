#include "hlc/time_text.h"

#include "base/ascii.h"
#include "base/format.h"

enum { LOGICAL_DIGITS = 4, LOGICAL_UNIT = 10000, SECOND_US = 1000 * 1000 };
enum { EXACT_SIZE_MIN = 15 }; /* a shorter number is probably a date, or seconds since 1970 */

const char *hlc_to_text(struct arena *a, hlc_ts ts)
{
    return arena_printf(a, "%llu.%0*u", (unsigned long long)hlc_wall_us(ts), LOGICAL_DIGITS,
                        (unsigned)hlc_logical(ts));
}

bool hlc_from_text(slice text, hlc_ts *out)
{
    uint64_t wall = 0, logical = 0;
    size_t   i = 0;

    for (; i < text.size && ascii_is_digit(text.data[i]) && wall <= HLC_WALL_MAX_US; i++)
        wall = wall * 10 + (uint64_t)(text.data[i] - '0');
    if (i == 0 || wall > HLC_WALL_MAX_US || (i < text.size && text.data[i++] != '.'))
        return false;
    for (uint64_t unit = LOGICAL_UNIT / 10; i < text.size; i++, unit /= 10) {
        if (!ascii_is_digit(text.data[i]) || (unit == 0 && text.data[i] != '0'))
            return false;
        logical += unit * (uint64_t)(text.data[i] - '0');
    }
    if (logical > HLC_LOGICAL_MAX)
        return false;
    *out = hlc_make(wall, logical);
    return true;
}

static bool take_char(const char **at, const char *choices)
{
    bool is_there = **at != '\0' && strchr(choices, **at) != NULL;

    *at += is_there;
    return is_there;
}

static bool take_number(const char **at, int digits, int64_t max, int64_t *out)
{
    for (*out = 0; digits-- > 0; ++*at) {
        if (!ascii_is_digit(**at))
            return false;
        *out = *out * 10 + (**at - '0');
    }
    return *out <= max;
}

static int64_t days_of_month(int64_t year, int64_t month)
{
    static const int8_t days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

    return days[month - 1] + (month == 2 && year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
}

/* "2030-01-31", as days since 1970. */
static bool take_date(const char **at, int64_t *days)
{
    int64_t year, month, day;

    if (!take_number(at, 4, 9999, &year) || !take_char(at, "-") ||
        !take_number(at, 2, 12, &month) || !take_char(at, "-") || year < 1970 || month == 0 ||
        !take_number(at, 2, days_of_month(year, month), &day) || day == 0)
        return false;
    *days = day - 1;
    while (--month > 0)
        *days += days_of_month(year, month);
    while (--year >= 1970)
        *days += 337 + days_of_month(year, 2);
    return true;
}

/* "09:00", "09:00:01" or "09:00:01.5". Digits beyond microseconds are dropped. */
static bool take_clock(const char **at, int64_t *us)
{
    int64_t hour, minute, second = 0;

    if (!take_number(at, 2, 23, &hour) || !take_char(at, ":") || !take_number(at, 2, 59, &minute))
        return false;
    *us = (hour * 60 + minute) * 60 * SECOND_US;
    if (!take_char(at, ":"))
        return true;
    if (!take_number(at, 2, 59, &second))
        return false;
    *us += second * SECOND_US;
    if (take_char(at, ".,")) {
        for (int64_t unit = SECOND_US / 10; ascii_is_digit(**at); unit /= 10)
            *us += unit * (*(*at)++ - '0');
    }
    return true;
}

/* "Z", "UTC", "+01", "+0100" or "+01:00", which must end the text. */
static bool read_zone(const char *at, int64_t *offset_us)
{
    int64_t hour, minute = 0, sign;

    at += *at == ' ';
    sign = *at == '-' ? -1 : 1;
    *offset_us = 0;
    if (strcmp(at, "Z") == 0 || strcmp(at, "z") == 0 || strcmp(at, "UTC") == 0)
        return true;
    if (!take_char(&at, "+-") || !take_number(&at, 2, 15, &hour) ||
        ((take_char(&at, ":") || *at != '\0') && !take_number(&at, 2, 59, &minute)))
        return false;
    *offset_us = sign * (hour * 60 + minute) * 60 * SECOND_US;
    return *at == '\0';
}

static bool read_absolute(const char *at, int64_t *wall_us)
{
    int64_t days, us, offset_us;

    if (!take_date(&at, &days) || !take_char(&at, "Tt ") || !take_clock(&at, &us) ||
        !read_zone(at, &offset_us))
        return false;
    *wall_us = days * 86400 * SECOND_US + us - offset_us;
    return true;
}

/* "m" means minutes, as in SQL. */
static bool read_relative(const char *text, uint64_t now_us, int64_t *wall_us)
{
    SCOPED(buf) struct buf duration = {0};
    uint64_t               us = 0;
    status                 st;
    bool                   is_valid;

    buf_printf(&duration, "%s%s", text + 1, text[strlen(text) - 1] == 'm' ? "in" : "");
    st = format_parse_duration_us(buf_slice(&duration), &us);
    is_valid = st_ok(st) && us <= now_us;
    st_clear(st);
    *wall_us = (int64_t)(now_us - us);
    return is_valid;
}

status hlc_parse_time(const char *text, uint64_t now_us, hlc_ts *out)
{
    int64_t wall_us = 0;

    if (strcspn(text, ".") >= EXACT_SIZE_MIN && hlc_from_text(slice_cstr(text), out) && *out != 0)
        return STATUS_OK;
    if ((text[0] == '-' ? read_relative(text, now_us, &wall_us) : read_absolute(text, &wall_us)) &&
        wall_us >= 0 && (uint64_t)wall_us <= HLC_WALL_MAX_US) {
        *out = hlc_make((uint64_t)wall_us, HLC_LOGICAL_MAX);
        return STATUS_OK;
    }
    return status_hint(status_new(ST_INVALID_PARAMETER_VALUE, "invalid time \"%.100s\"", text),
                       "Write a time with its zone such as 2030-01-31T09:00:00Z, a time before now "
                       "such as -10m, or a value of linera_hlc().");
}

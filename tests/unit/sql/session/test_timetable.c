/* The due times of schedules. */
#include <time.h>

#include "sql/session/scheduler/timetable.h"
#include "base/buf.h"
#include "tests/common/test.h"

/* `times` are in UTC: the start, and then the due times that follow it. */
static void expect_times(const char *schedule, const char *times)
{
    struct time_zones     *zones = time_zones_new(NULL);
    SCOPED(buf) struct buf found = {0};
    struct timetable       t;
    struct tm              start = {0};

    assert_st_ok(timetable_parse(zones, schedule, &t));
    assert_non_null(strptime(times, "%Y-%m-%d %H:%M", &start));
    for (uint64_t us = (uint64_t)timegm(&start) * 1000000; found.size < strlen(times);
         us = timetable_next(&t, us)) {
        char text[32] = "never";

        if (us != NEVER_US)
            strftime(text, sizeof text, "%Y-%m-%d %H:%M",
                     gmtime(&(time_t){(time_t)(us / 1000000)}));
        buf_printf(&found, "%s%s", found.size > 0 ? ", " : "", text);
        if (us == NEVER_US)
            break;
    }
    assert_string_equal(buf_cstr(&found), times);
    time_zones_free(zones);
}

static void fields(UNUSED void **state)
{
    expect_times("*/20 9-10 * * *", "2027-01-01 10:20, 2027-01-01 10:40, 2027-01-02 09:00");
    expect_times("@monthly", "2027-12-01 00:00, 2028-01-01 00:00");
    expect_times("0 0 $ * *", "2028-01-31 00:00, 2028-02-29 00:00, 2028-03-31 00:00");
    expect_times("0 0 29 feb *", "2096-02-29 00:00, 2104-02-29 00:00");
    expect_times("0 0 30 2 *", "2027-01-01 00:00, never");
    expect_times("0 0 * * 7", "2027-01-01 00:00, 2027-01-03 00:00, 2027-01-10 00:00");
    /* With both a day and a weekday, either one is enough. */
    expect_times("0 0 6 * MON",
                 "2027-01-01 00:00, 2027-01-04 00:00, 2027-01-06 00:00, 2027-01-11 00:00");
}

/* In 2027, Berlin's clocks change on March 28 and October 31, at 01:00 UTC. */
static void daylight_saving(UNUSED void **state)
{
    expect_times("CRON_TZ=Europe/Berlin 30 2 * * *",
                 "2027-03-27 01:30, 2027-03-28 01:30, 2027-03-29 00:30");
    expect_times("CRON_TZ=Europe/Berlin 30 2 * * *",
                 "2027-10-30 00:30, 2027-10-31 00:30, 2027-11-01 01:30");
    expect_times("CRON_TZ=Europe/Berlin 30 * * * *",
                 "2027-03-27 23:30, 2027-03-28 00:30, 2027-03-28 01:30");
    expect_times("CRON_TZ=Europe/Berlin 30 * * * *",
                 "2027-10-30 23:30, 2027-10-31 00:30, 2027-10-31 01:30, 2027-10-31 02:30");
    expect_times("CRON_TZ=Asia/Kathmandu @daily", "2027-01-01 00:00, 2027-01-01 18:15");
}

static void refusals(UNUSED void **state)
{
    static const char *const wrong[] = {"",          "* * * *",     "60 * * * *",
                                        "* * 0 * *", "*/0 * * * *", "@often",
                                        "0 seconds", "60 seconds",  "CRON_TZ=Nowhere @daily"};
    struct time_zones       *zones = time_zones_new(NULL);

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_st_code(timetable_parse(zones, wrong[i], &(struct timetable){0}),
                       ST_INVALID_PARAMETER_VALUE);
    time_zones_free(zones);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("fields, month ends and leap years", fields),
        T("a fixed hour is due once when clocks change, and * follows the clock", daylight_saving),
        T("malformed schedules are refused", refusals),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

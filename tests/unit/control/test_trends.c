/* The growth rates of budgets (control/monitor/trends.h). */
#include "control/monitor/trends.h"
#include "tests/common/test.h"

static int note(struct trends *t, const char *key, double used, uint64_t s)
{
    return (int)trends_note(t, slice_cstr(key), used, s * 1000 * 1000);
}

static void needs_steady_growth(UNUSED void **state)
{
    struct trends *t = trends_new(NULL);

    for (uint64_t s = 10; s <= 200; s += 10) {
        assert_int_equal(note(t, "steady", 7.0 * (double)s, s), s < 50 ? 0 : 7);
        assert_int_equal(note(t, "jump", s < 100 ? 0 : 1e9, s), 0);
        assert_int_equal(note(t, "shrinking", 1e6 - (double)s, s), 0);
    }
    assert_int_equal(note(t, "steady", 7.0 * 4000, 4000), 0); /* the readings are too old */
    trends_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("only growth in two consecutive periods has a rate", needs_steady_growth),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "tests/common/test.h"

#include "base/knob.h"

#define TEST_KNOBS(X) X(TEST_ROWS, 1000, 3, 20) X(TEST_CHANCE, 0, 4, 4)
TEST_KNOBS(KNOB_DEFINE)

enum { SEEDS = 2000 };

static void values_follow_the_seed(UNUSED void **state)
{
    unsigned seen[1001] = {0};

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        knobs_randomize(seed);
        size_t value = KNOB(TEST_ROWS);

        knobs_randomize(0);
        assert_int_equal(KNOB(TEST_ROWS), 1000);
        knobs_randomize(seed);
        assert_int_equal(KNOB(TEST_ROWS), value);
        assert_true(value == 1000 || (value >= 3 && value <= 20));
        seen[value]++;
    }
    assert_true(seen[20] > 0 && seen[3] > seen[20]);
    assert_in_range(seen[1000], SEEDS / 5, SEEDS / 3);
}

static void only_randomized_paths_count(UNUSED void **state)
{
    knobs_randomize(0);
    assert_true(KNOB_REACHED(1000u, TEST_ROWS));
    assert_int_equal(knob_TEST_ROWS.hits, 0);
    KNOB(TEST_ROWS) = 5;
    assert_false(KNOB_EXCEEDED(5u, TEST_ROWS));
    assert_int_equal(KNOB_CAP(4u, TEST_ROWS), 4);
    assert_int_equal(KNOB_CAP(9u, TEST_ROWS), 5);
    assert_int_equal(knob_TEST_ROWS.hits, 1);
}

static uint64_t roll_64_times(uint64_t seed)
{
    uint64_t bits = 0;

    knobs_randomize(seed);
    for (int i = 0; i < 64; i++)
        bits = bits << 1 | KNOB_CHANCE(TEST_CHANCE);
    return bits;
}

static void chances_replay(UNUSED void **state)
{
    for (uint64_t seed = 0; seed < 20; seed++) {
        uint64_t bits = roll_64_times(seed);

        assert_int_equal(bits != 0, KNOB(TEST_CHANCE) != 0);
        assert_int_equal(roll_64_times(seed), bits);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a seed gives a knob its default or a value of its range, always the same",
          values_follow_the_seed),
        T("only a path that a randomized value has selected counts as a hit",
          only_randomized_paths_count),
        T("chances repeat with the seed, and are off by default", chances_replay),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

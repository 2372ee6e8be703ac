/* Where a busy range is cut. */
#include "cluster/splitter.h"
#include "range/keys.h"
#include "tests/common/test.h"

enum { ORDERS = 1, LINES = 2, EVENTS = 3, SAMPLES = 200 };

static void set_row(struct load_key *k, uint64_t table, size_t row)
{
    SCOPED(buf) struct buf key = {0};

    key_append_index(&key, table, 1);
    buf_printf(&key, "%03zu", row);
    load_key_set(k, buf_slice(&key));
}

/* The lines are written together with the orders. Events stand alone, but are too little work for a
 * side of their own; with a few lines they would make one. */
static void other_tables_hide_nothing(void **state)
{
    static struct load_sample samples[SAMPLES];
    slice                     key;

    (void)state;
    for (size_t i = 0; i < SAMPLES; i++) {
        uint64_t table = i < 140 ? ORDERS : i < 184 ? LINES : EVENTS;

        samples[i] = (struct load_sample){.age_us = i % 2 * 1000, .weight_us = 10, .cost_us = 1};
        set_row(&samples[i].key, table, i);
        set_row(&samples[i].low, table == EVENTS ? EVENTS : ORDERS, table == EVENTS ? i : 0);
        set_row(&samples[i].high, table == EVENTS ? EVENTS : LINES, table == EVENTS ? i : 178);
    }
    assert_int_equal(splitter_straddle_percent(samples, SAMPLES, load_key_slice(&samples[179].key)),
                     100);
    assert_int_equal(splitter_choose(samples, SAMPLES, SLICE_EMPTY, 30, &key), SPLIT_STRADDLED);
    for (size_t i = 184; i < SAMPLES; i++)
        samples[i].weight_us = 30;
    assert_int_equal(splitter_choose(samples, SAMPLES, SLICE_EMPTY, 30, &key), SPLIT_FOUND);
    assert_true(slice_eq(key, splitter_table_of(load_key_slice(&samples[184].key))));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("other tables do not hide that transactions straddle a cut", other_tables_hide_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

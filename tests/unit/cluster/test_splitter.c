/* Where a busy range is cut. */
#include <stdlib.h>

#include "cluster/placement/splitter.h"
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

/* The older samples are of a load, row by row; the newer ones of transactions over all rows. */
static void past_hides_nothing(void **state)
{
    static struct load_sample samples[SAMPLES];
    slice                     key;

    (void)state;
    for (size_t i = 0; i < SAMPLES; i++) {
        bool is_older = i % 2 == 0;

        samples[i] = (struct load_sample){
            .age_us = is_older * 1000, .weight_us = is_older ? 100 : 10, .cost_us = 1};
        set_row(&samples[i].key, LINES, i);
        set_row(&samples[i].low, LINES, is_older ? i : 0);
        set_row(&samples[i].high, LINES, is_older ? i : SAMPLES);
    }
    assert_int_equal(splitter_choose(samples, SAMPLES, SLICE_EMPTY, 30, &key), SPLIT_STRADDLED);
}

/* Each query reads rows from all over the table, and a tenth of the work is commits. */
static enum split_result choose_for_lookups(bool commits_straddle, slice *key)
{
    static struct load_sample samples[SAMPLES];

    for (size_t i = 0; i < SAMPLES; i++) {
        bool is_commit = i % 20 < 2, straddles = !is_commit || commits_straddle;

        samples[i] = (struct load_sample){
            .age_us = i % 2 * 1000, .weight_us = 10, .cost_us = 1, .bytes = is_commit};
        set_row(&samples[i].key, LINES, i);
        set_row(&samples[i].low, LINES, straddles ? 0 : i);
        set_row(&samples[i].high, LINES, straddles ? SAMPLES : i);
    }
    assert_int_equal(splitter_choose(samples, SAMPLES, SLICE_EMPTY, 30, key), SPLIT_STRADDLED);
    return splitter_choose_across_reads(samples, SAMPLES, SLICE_EMPTY, 30, key);
}

static void reads_may_straddle(void **state)
{
    slice key;

    (void)state;
    assert_int_equal(choose_for_lookups(true, &key), SPLIT_STRADDLED);
    assert_int_equal(choose_for_lookups(false, &key), SPLIT_FOUND);
    assert_in_range(atoi(key.data + key.size - 3), 90, 110);
}

static void token_lock_stays_with_row(void **state)
{
    static struct load_sample samples[SAMPLES];
    slice                     key;

    (void)state;
    for (size_t i = 0; i < SAMPLES; i++) {
        struct load_key *k = &samples[i].key;

        samples[i] = (struct load_sample){.age_us = i % 2 * 1000, .weight_us = 10, .cost_us = 1};
        set_row(k, ORDERS, 7);
        if (i >= SAMPLES / 2) {
            k->size += 2;
            k->data[k->size - 1] = (char)i;
        }
        samples[i].low = samples[i].high = *k;
    }
    assert_int_equal(splitter_choose(samples, SAMPLES, SLICE_EMPTY, 30, &key), SPLIT_ONE_PLACE);
}

/* Half of the work is on each of the two keys. Returns the printed split key, or "/". */
static const char *split_between(struct arena *a, const char *left, const char *right)
{
    static struct load_sample samples[SAMPLES];
    slice                     key;

    for (size_t i = 0; i < SAMPLES; i++) {
        samples[i] = (struct load_sample){.age_us = i % 2 * 1000, .weight_us = 10, .cost_us = 1};
        assert_st_ok(key_parse(a, i < SAMPLES / 2 ? left : right, &key));
        load_key_set(&samples[i].key, key);
        samples[i].low = samples[i].high = samples[i].key;
    }
    return splitter_choose(samples, SAMPLES, SLICE_EMPTY, 30, &key) == SPLIT_FOUND
               ? key_print(a, key)
               : "/";
}

static void system_keys_have_fixed_boundaries(void **state)
{
    static const char *const cases[][3] = {
        {"/system/1001", "/system/1301", "/"},
        {"/system/1001", "/system/14", "/"},
        {"/system/1001", "/table/9/1/01", "/"},
        {"/system/3001", "/system/3002", "/"},
        {"/system/3101", "/system/3201", "/"},
        {"/system/14", "/system/2101", "/system/20"},
        {"/system/1301", "/system/3001", "/system/30"},
        {"/system/3001", "/system/3201", "/system/31"},
        {"/system/3201", "/table/9/1/01", "/system/33"},
    };
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(split_between(a, cases[i][0], cases[i][1]), cases[i][2]);
}

static void finds_commits(void **state)
{
    static struct load_sample samples[SAMPLES];
    slice                     key;

    (void)state;
    for (size_t i = 0; i < SAMPLES; i++) {
        samples[i] = (struct load_sample){.weight_us = 10, .cost_us = 1, .bytes = i % 3};
        set_row(&samples[i].key, i < SAMPLES / 2 ? ORDERS : EVENTS, i);
    }
    key = load_key_slice(&samples[SAMPLES / 2].key);
    assert_true(splitter_parts_commits(samples, SAMPLES, key));
    for (size_t i = 0; i < SAMPLES / 2; i++)
        samples[i].bytes = 0;
    assert_false(splitter_parts_commits(samples, SAMPLES, key));
}

/* ---- the values of a family ---- */

enum { VALUES = 10, EACH = SAMPLES / VALUES };

/* Each value has EACH samples, and the clients of two neighbours are at one node. */
static void set_values(struct load_sample *samples)
{
    for (size_t i = 0; i < SAMPLES; i++) {
        samples[i] = (struct load_sample){
            .age_us = i % 2 * 1000, .client = 1 + i / EACH / 2, .weight_us = 10, .cost_us = 1};
        load_key_set(&samples[i].key, slice_make(&"0123456789"[i / EACH], 1));
    }
}

static void cuts_by_clients(void **state)
{
    static struct load_sample samples[SAMPLES];
    slice                     cuts[SAMPLES];

    (void)state;
    set_values(samples);
    for (size_t i = 0; i < SAMPLES; i += 7)
        samples[i].client = 9;
    assert_int_equal(splitter_cut_by_clients(samples, SAMPLES, 75, cuts), 4);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(cuts[i].data[0], '2' + 2 * i);
    for (size_t i = 0; i < SAMPLES; i++)
        samples[i].client = i < 4 * EACH ? samples[i].client : 1 + i % 3;
    assert_int_equal(splitter_cut_by_clients(samples, SAMPLES, 75, cuts), 0);
}

static void halves_values(void **state)
{
    static struct load_sample samples[SAMPLES];
    slice                     cut;

    (void)state;
    set_values(samples);
    assert_true(splitter_halve_values(samples, SAMPLES, &cut));
    assert_true(slice_eq(cut, SLICE_LIT("5")));
    assert_false(splitter_halve_values(samples, EACH, &cut));
    for (size_t i = 0; i < SAMPLES; i++)
        samples[i].age_us = SAMPLES - i;
    assert_false(splitter_halve_values(samples, SAMPLES, &cut));
}

static void counts_mixed_work(void **state)
{
    static struct load_sample samples[SAMPLES];

    (void)state;
    set_values(samples);
    samples[0].weight_us = samples[0].cost_us = 10000; /* a scan of all values */
    samples[0].coaccess = LOAD_OTHER_VALUE;
    assert_int_equal(splitter_mixed_percent(samples, SAMPLES), 0);
    for (size_t i = 1; i < SAMPLES; i += 2)
        samples[i].coaccess = LOAD_OTHER_VALUE;
    assert_int_equal(splitter_mixed_percent(samples, SAMPLES), 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("as a last resort, reads may use both sides, but commits may not", reads_may_straddle),
        T("other tables do not hide that transactions straddle a cut", other_tables_hide_nothing),
        T("a load that has ended does not hide that transactions straddle a cut",
          past_hides_nothing),
        T("a hot row is not split from the token locks of its forwarded transactions",
          token_lock_stays_with_row),
        T("the system keys are split at fixed boundaries, and the catalog stays whole",
          system_keys_have_fixed_boundaries),
        T("a cut parts commits if they are most of the work on both sides", finds_commits),
        T("a family is cut where the node of its clients changes, if most values have one",
          cuts_by_clients),
        T("a family's work is halved between two values, unless they ascend", halves_values),
        T("a large scan does not count among the transactions that use several values",
          counts_mixed_work),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

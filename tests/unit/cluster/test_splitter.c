/* Where a busy range is cut. */
#include "base/keyenc.h"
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

/* ---- colocation groups ---- */

enum { GROUPS = 10, EACH = 80 };

static void put_group(struct buf *key, uint64_t table, size_t group)
{
    key_append_index(key, table, 1);
    keyenc_put_uint64(key, group, KEY_ASC);
}

/* Orders and lines have EACH samples of ten colocation groups. The events, the rest, have none in
 * common. */
static void set_groups(struct load_sample *samples)
{
    for (size_t i = 0; i < SAMPLES; i++) {
        SCOPED(buf) struct buf key = {0};
        uint64_t               table = ORDERS + i / EACH;

        samples[i] = (struct load_sample){.age_us = i % 2 * 1000,
                                          .weight_us = 10,
                                          .cost_us = 1,
                                          .coaccess = LOAD_OTHER_TABLE |
                                                      (table != EVENTS ? LOAD_SAME_COLOCATION : 0)};
        put_group(&key, table, i % EACH * GROUPS / EACH);
        keyenc_put_uint64(&key, i, KEY_ASC);
        load_key_set(&samples[i].key, buf_slice(&key));
    }
}

/* How many indexes are cut. Three groups are wanted. */
static size_t count_cuts(const struct load_sample *samples)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct colocation_cut       cut;

    if (!splitter_cut_groups(a, samples, SAMPLES, 30, 3 * 2 * EACH, &cut))
        return 0;
    for (size_t i = 0; i < cut.count; i++) {
        SCOPED(buf) struct buf key = {0};

        put_group(&key, ORDERS + i, GROUPS - 3);
        assert_true(slice_eq(cut.starts[i], buf_slice(&key)));
    }
    return cut.count;
}

static void cuts_groups(void **state)
{
    static struct load_sample samples[SAMPLES];

    (void)state;
    set_groups(samples);
    assert_int_equal(count_cuts(samples), 2);
    samples[0] = (struct load_sample){.key = samples[0].key,
                                      .weight_us = 1000,
                                      .cost_us = 1000,
                                      .coaccess = LOAD_OTHER_TABLE | LOAD_OTHER_COLOCATION};
    assert_int_equal(count_cuts(samples), 2); /* a scan of all tables */
}

static void spares_groups(void **state)
{
    static struct load_sample strays[SAMPLES], ascending[SAMPLES], foreign[SAMPLES];

    (void)state;
    set_groups(strays);
    set_groups(ascending);
    set_groups(foreign);
    for (size_t i = 0; i < SAMPLES; i++) {
        strays[i].coaccess |= i % 2 == 0 ? LOAD_OTHER_COLOCATION : 0;
        ascending[i].age_us = EACH - i % EACH;
        foreign[i].weight_us = i < 2 * EACH ? 10 : 40;
    }
    assert_int_equal(count_cuts(strays), 0);
    assert_int_equal(count_cuts(ascending), 0);
    assert_int_equal(count_cuts(foreign), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("other tables do not hide that transactions straddle a cut", other_tables_hide_nothing),
        T("a load that has ended does not hide that transactions straddle a cut",
          past_hides_nothing),
        T("a hot row is not split from the token locks of its forwarded transactions",
          token_lock_stays_with_row),
        T("the system keys are split at fixed boundaries, and the catalog stays whole",
          system_keys_have_fixed_boundaries),
        T("a cut parts commits if they are most of the work on both sides", finds_commits),
        T("tables with the same colocation groups are cut at the same group", cuts_groups),
        T("groups are not cut if transactions use several, if they ascend, or if other tables have "
          "much of the work",
          spares_groups),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

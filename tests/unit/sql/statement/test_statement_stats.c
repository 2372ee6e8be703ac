#include "sql/statement/statement_stats.h"

#include "base/hmap.h"
#include "base/arena.h"
#include "tests/common/test.h"

struct fixture {
    struct statement_stats *stats;
    struct arena           *arena;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    f->stats = statement_stats_new(NULL, 3);
    f->arena = arena_new(NULL, NULL);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    statement_stats_free(f->stats);
    arena_free(f->arena);
    free(f);
    return 0;
}

static struct statement_entry *run(struct fixture *f, const char *sql, uint64_t us)
{
    struct statement_entry *e = statement_stats_get(f->stats, "db", "me", 0, slice_cstr(sql));

    statement_stats_note(f->stats, &e,
                         &(struct statement_run){.elapsed_us = us, .rows = 1, .started_us = 9});
    return e;
}

static void run_once(struct fixture *f, const char *sql, uint64_t us)
{
    statement_entry_unref(run(f, sql, us));
}

static struct statement_info *list(struct fixture *f, size_t *count)
{
    struct statement_page page = {.order = STATEMENTS_BY_TOTAL_TIME, .limit = 100};
    bool                  more;

    return statement_stats_list(f->stats, f->arena, &page, count, &more);
}

static void same_shape_is_one_entry(void **state)
{
    struct fixture        *f = *state;
    size_t                 count;
    struct statement_info *infos;

    run_once(f, "select 1", 10);
    run_once(f, "select 2", 30);
    run_once(f, "select  x", 100);
    infos = list(f, &count);
    assert_int_equal(count, 2);
    assert_string_equal(infos[1].text, "select $1");
    assert_int_equal(infos[1].calls, 2);
    assert_int_equal(infos[1].total_us, 40);
    assert_int_equal(infos[1].min_us, 10);
    assert_int_equal(infos[1].max_us, 30);
    assert_true(infos[1].p50_us >= 10 && infos[1].p50_us <= infos[1].p99_us);
    assert_int_equal(infos[1].p99_us, 30);
}

static void lru_entry_is_evicted(void **state)
{
    struct fixture        *f = *state;
    size_t                 count;
    struct statement_info *infos;

    run_once(f, "select a", 1);
    run_once(f, "select b", 2);
    run_once(f, "select c", 3);
    run_once(f, "select a", 1);
    run_once(f, "select d", 4);
    infos = list(f, &count);
    assert_int_equal(count, 3);
    assert_int_equal(statement_stats_evicted(f->stats), 1);
    for (size_t i = 0; i < count; i++)
        assert_string_not_equal(infos[i].text, "select b");
}

static void held_entries_come_back(void **state)
{
    struct fixture         *f = *state;
    struct statement_entry *held = run(f, "select a", 5);
    size_t                  count;
    struct statement_info  *infos;

    run_once(f, "select b", 2);
    run_once(f, "select c", 3);
    run_once(f, "select d", 4);
    statement_stats_note(f->stats, &held, &(struct statement_run){.elapsed_us = 7});
    infos = list(f, &count);
    assert_int_equal(count, 3);
    assert_string_equal(infos[0].text, "select a");
    assert_int_equal(infos[0].calls, 1); /* what it had was dropped with it */
    statement_entry_unref(held);
}

static void pages_cover_the_list(void **state)
{
    struct fixture       *f = *state;
    struct statement_page page = {.order = STATEMENTS_BY_CALLS, .limit = 1};
    const char           *seen[3];
    size_t                count, n = 0;
    bool                  more = true;

    run_once(f, "select a", 1);
    run_once(f, "select b", 1);
    run_once(f, "select c", 1);
    run_once(f, "select c", 1);
    while (more) {
        struct statement_info *infos =
            statement_stats_list(f->stats, f->arena, &page, &count, &more);

        assert_int_equal(count, 1);
        assert_true(n < 3);
        seen[n++] = infos[0].text;
        page.has_after = true;
        page.after_rank = infos[0].rank;
        page.after_id = infos[0].id;
    }
    assert_int_equal(n, 3);
    assert_string_equal(seen[0], "select c");
    assert_string_not_equal(seen[1], seen[2]);
}

/* ---- histories ---- */

#define SECOND_US INT64_C(1000000)
#define MINUTE_US (60 * SECOND_US)
#define START_US  (600000 * MINUTE_US)

static struct statement_entry *entry(struct fixture *f)
{
    return statement_stats_get(f->stats, "db", "me", 0, SLICE_LIT("select a"));
}

static struct statement_past past_at(struct fixture *f, uint64_t step_us, int64_t now_us)
{
    struct statement_page page = {
        .limit = 1, .with_plans = true, .history = {1, step_us}, .now_us = now_us};
    size_t count;
    bool   more;

    statement_stats_count_retries(f->stats, now_us);
    return statement_stats_list(f->stats, f->arena, &page, &count, &more)->past;
}

static void samples_are_bounded(void **state)
{
    enum { MINUTES = 3 * 24 * 60 };
    struct fixture         *f = *state;
    struct statement_entry *e = entry(f);
    struct statement_past   fine, coarse;

    for (int64_t i = 0; i < 2 * MINUTES; i++)
        statement_stats_note(
            f->stats, &e,
            &(struct statement_run){.elapsed_us = 7, .started_us = START_US + i * MINUTE_US / 2});
    fine = past_at(f, STATEMENT_FINE_US, 0);
    coarse = past_at(f, STATEMENT_COARSE_US, 0);
    assert_int_equal(fine.sample_count, STATEMENT_FINE_STEPS + 1);
    assert_int_equal(fine.samples[0].start_us, START_US + (MINUTES - 61) * MINUTE_US);
    assert_int_equal(fine.samples[0].total_us, 14);
    assert_int_equal(statement_past_total(&coarse).calls, 2 * 24 * 60);
    statement_entry_unref(e);
}

static void errors_age_and_log_rarely(void **state)
{
    struct fixture         *f = *state;
    struct statement_entry *e = entry(f);
    uint64_t                held_back = 0, lines = 0;

    for (int64_t i = 0; i < 150; i++)
        lines +=
            statement_stats_note_error(f->stats, e, "23505", START_US + i * SECOND_US, &held_back);
    assert_int_equal(lines, 15);
    assert_int_equal(held_back, 9);
    assert_int_equal(past_at(f, 0, START_US + 150 * SECOND_US).errors->recent, 90);
    assert_int_equal(past_at(f, 0, START_US + 3 * MINUTE_US).errors->recent, 30);
    assert_int_equal(past_at(f, 0, START_US + 4 * MINUTE_US).errors->recent, 0);
    assert_int_equal(past_at(f, 0, START_US + 4 * MINUTE_US).errors->count, 150);
    lines = 0;
    for (int i = 0; i < 100; i++)
        lines += statement_stats_note_error(f->stats, e, arena_printf(f->arena, "P%04d", i),
                                            START_US + 9 * MINUTE_US + i, &held_back);
    assert_int_equal(lines, 10);
    assert_int_equal(past_at(f, 0, 0).error_count, STATEMENT_ERRORS_MAX);
    statement_entry_unref(e);
}

static bool run_plan(struct fixture *f, uint64_t identity, uint64_t version, int64_t at_s)
{
    struct statement_entry *e = entry(f);
    struct plan_run         run = {identity, version, START_US + at_s * SECOND_US, true,
                           at_s == 0 ? 9000 : 10};
    bool                    wants = statement_stats_note_plan(f->stats, &e, &run, at_s == 0);

    statement_entry_unref(e);
    return wants;
}

static void plans_follow_each_other(void **state)
{
    struct fixture       *f = *state;
    struct statement_past p;

    assert_true(run_plan(f, 11, 1, 0));
    assert_false(run_plan(f, 11, 1, 1));
    assert_true(run_plan(f, 22, 2, 2));
    (void)run_plan(f, 11, 3, 3);
    p = past_at(f, 0, 0);
    assert_int_equal(p.plan_count, 2);
    assert_true(p.plans[0].identity == 11 && p.plans[0].has_returned && !p.plans[0].is_variant);
    assert_int_equal(p.plans[0].runs, 1);
    (void)run_plan(f, 33, 3, 4); /* for other values, since the catalog is the same */
    assert_true(past_at(f, 0, 0).plans[0].is_variant);
    for (uint64_t identity = 40; identity < 50; identity++)
        (void)run_plan(f, identity, 3, 5);
    assert_int_equal(past_at(f, 0, 0).plan_count, STATEMENT_PLANS_MAX);
    assert_false(run_plan(f, 50, 3, 5));
}

static void a_slow_first_run_counts_once(void **state)
{
    struct fixture *f = *state;

    for (int64_t i = 0; i < 1000; i++)
        (void)run_plan(f, 11, 1, i);
    assert_int_equal((uint64_t)statement_plan_mean_us(past_at(f, 0, 0).plans),
                     (9000 + 999 * 10) / 1000);
}

static void retries_are_told_apart(void **state)
{
    const uint64_t          retried = hash_u64(1), abandoned = hash_u64(2);
    struct fixture         *f = *state;
    struct statement_entry *e = entry(f);
    struct statement_past   p;

    run_once(f, "select a", 1);
    statement_stats_await_retry(f->stats, f->stats, e, abandoned, START_US);
    for (int i = 0; i < 2; i++) {
        statement_stats_await_retry(f->stats, f->stats, e, retried, START_US);
        statement_stats_note_opening(f->stats, retried);
    }
    statement_stats_note_opening(f->stats, hash_u64(3));
    assert_int_equal(past_at(f, 0, START_US + SECOND_US).retries.abandoned, 0);
    p = past_at(f, 0, START_US + MINUTE_US);
    assert_int_equal(p.retries.retried, 2);
    assert_int_equal(p.retries.abandoned, 1);
    assert_int_equal(past_at(f, 0, START_US + 11 * MINUTE_US).retries.abandoned, 0);
    statement_entry_unref(e);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TF("statements that differ in literals alone are one entry", same_shape_is_one_entry, setup,
           teardown),
        TF("the least recently used entry is evicted", lru_entry_is_evicted, setup, teardown),
        TF("an evicted entry that is still referenced is listed again when it runs",
           held_entries_come_back, setup, teardown),
        TF("pages show every entry once, also those of equal rank", pages_cover_the_list, setup,
           teardown),
        TF("the history has an hour of minutes and a day of half hours", samples_are_bounded, setup,
           teardown),
        TF("errors are recent for two minutes at most, and their log lines are rate-limited",
           errors_age_and_log_rarely, setup, teardown),
        TF("the plan that ran last is first, and a new one is printed immediately",
           plans_follow_each_other, setup, teardown),
        TF("the mean time of a plan covers all its runs", a_slow_first_run_counts_once, setup,
           teardown),
        TF("a failed transaction is retried only if one with its opening begins",
           retries_are_told_apart, setup, teardown),
    };

    return cmocka_run_group_tests_name("session/statement_stats", tests, NULL, NULL);
}

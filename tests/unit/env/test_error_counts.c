/* The counts of errors by cause (env/error_counts.h), on simulated time. */
#include "base/budget.h"
#include "env/error_counts.h"
#include "tests/unit/env/sim_fixture.h"

static void run(env_fn *fn)
{
    struct sim *s = sim_new(1, NULL);

    sim_do(s, sim_add_node(s, "a", sim_idle_main, NULL), fn, NULL);
    sim_free(s);
}

/* Zero if it is not listed. */
static struct error_count count_of(struct env *env, struct arena *a, uint64_t statement)
{
    size_t              count;
    struct error_count *all = env_list_errors(env, a, &count);

    for (size_t i = 0; i < count; i++)
        if (all[i].of.statement == statement)
            return all[i];
    return (struct error_count){0};
}

static void count_over_time(struct env *env, UNUSED void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    status                      st = budget_error(BUDGET_DISK_QUOTA, "acme", "full"), copy;
    struct error_cause          x;

    copy = status_copy(st);
    st_clear(st);
    x = error_cause_of("statement", copy);
    for (int i = 0; i < 300; i++) {
        env_count_error(env, &x);
        assert_st_ok(env_sleep_us(env, SECOND_US));
    }
    assert_int_equal(count_of(env, a, 0).total, 300);
    assert_in_range(count_of(env, a, 0).recent, ERRORS_RECENT_S - 11, ERRORS_RECENT_S);
    assert_st_ok(env_sleep_us(env, ERRORS_RECENT_S * SECOND_US));
    assert_int_equal(count_of(env, a, 0).recent, 0);
    env_count_error(env, &x);
    st_clear(copy);
    assert_int_equal(count_of(env, a, 0).recent, 1);
    assert_string_equal(count_of(env, a, 0).of.sqlstate, "53100");
    assert_string_equal(count_of(env, a, 0).of.budget, "linera.max_disk");
    assert_string_equal(count_of(env, a, 0).of.object, "acme");
}

static void counts_recent(UNUSED void **state)
{
    run(count_over_time);
}

static void count_many(struct env *env, UNUSED void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    size_t                      count;

    for (uint64_t i = 1; i <= 1000; i++) {
        env_count_error(env, &(struct error_cause){"statement", .statement = i});
        env_count_error(env, &(struct error_cause){"statement", .statement = 0});
    }
    env_list_errors(env, a, &count);
    assert_int_equal(count, 256);
    assert_int_equal(count_of(env, a, 0).total, 1000);
    assert_int_equal(count_of(env, a, 1).total, 0);
    assert_int_equal(count_of(env, a, 1000).total, 1);
}

static void is_bounded(UNUSED void **state)
{
    run(count_many);
}

/* Takes `st`. */
static void assert_cause(status st, const char *expected)
{
    SCOPED(buf) struct buf cause = {0};
    status                 copy = status_copy(status_wrap(st, "in %s", "secret"));

    st_clear(st);
    error_put_cause(copy, &cause);
    st_clear(copy);
    assert_string_equal(buf_cstr(&cause), expected);
}

static status missing_table(void)
{
    return status_new(ST_UNDEFINED_TABLE, "no " QUOTED_NAME_FMT, "t");
}

static void causes_have_only_names(UNUSED void **state)
{
    assert_cause(status_new(ST_CHECK_VIOLATION, "%.*s is %02llu%% of " NAME_FMT ", not %s", 3,
                            "secret", 7ULL, "a%s", "of"),
                 "... is ...% of a%s, not ...");
    assert_cause(budget_error(BUDGET_DISK_QUOTA, NULL, "%s is %d%% full", "a", 99),
                 "a is 99% full");
    assert_cause(status_new(ST_CHECK_VIOLATION, "%s", "secret"), "a row fails a check constraint");
    assert_cause(status_with_format(status_new(ST_INTERNAL, "%s", "secret"), "cut at %l"),
                 "cut at ...");
    assert_cause(status_at(missing_table(), 1), "no \"t\"");
    assert_cause(missing_table(), "no \"...\"");
    assert_cause(status_in_query(status_at(missing_table(), 1), "t", 1), "no \"...\"");
    assert_cause(status_add_context(status_at(missing_table(), 1), "EXECUTE"), "no \"...\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("an error keeps its budget, and counts as recent for two minutes", counts_recent),
        T("a thousand rare causes do not evict a frequent one", is_bounded),
        T("a cause has the format and the declared names, but no value", causes_have_only_names),
    };

    return cmocka_run_group_tests_name("error counts", tests, NULL, NULL);
}

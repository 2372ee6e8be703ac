/* Contention statistics: when lost conflicts make a read take guard locks. */
#include "tests/common/test.h"

#include "env/env.h"
#include "txn/contention/statistics.h"

enum { SHAPE = 7, COLLIDING = SHAPE + CONTENTION_ENTRIES_MAX, TABLE = 100 };

/* A node, and another one that hears of its losses. */
struct pair {
    struct env       *env;
    struct contention here, there;
};

static int pair_open(void **state)
{
    struct pair *p = calloc(1, sizeof *p);

    assert_non_null(p);
    assert_st_ok(env_new(&(struct env_options){0}, &p->env));
    *state = p;
    return 0;
}

static int pair_close(void **state)
{
    struct pair *p = *state;

    env_free(p->env);
    free(p);
    return 0;
}

static enum guard_level run(struct pair *p, uint64_t shape)
{
    SCOPED(buf) struct buf update = {0};
    enum guard_level       level = contention_count_run(&p->here, p->env, shape, &update);

    contention_merge(&p->there, p->env, buf_slice(&update));
    return level;
}

static void win(struct pair *p, uint64_t shape, int times)
{
    for (int i = 0; i < times; i++)
        (void)run(p, shape);
}

static void lose(struct pair *p, int times)
{
    for (int i = 0; i < times; i++) {
        SCOPED(buf) struct buf update = {0};
        struct traced_read     read = {SHAPE, TABLE, run(p, SHAPE)};

        contention_count_loss(&p->here, p->env, &read, &update);
        contention_merge(&p->there, p->env, buf_slice(&update));
    }
}

static void assert_level(struct pair *p, enum guard_level level)
{
    assert_int_equal(contention_table_level(&p->here, p->env, TABLE), level);
    assert_int_equal(contention_table_level(&p->there, p->env, TABLE), level);
}

static void learns_at_once(void **state)
{
    lose(*state, 2);
    assert_level(*state, GUARD_NONE);
    lose(*state, 1);
    assert_level(*state, GUARD_KEYS);
}

static void has_credit(void **state)
{
    win(*state, SHAPE, 5000);
    lose(*state, 10);
    assert_level(*state, GUARD_NONE);
    lose(*state, 3);
    assert_level(*state, GUARD_KEYS);
}

static void keeps_its_slot(void **state)
{
    struct pair *p = *state;

    for (int i = 0; i < 3; i++) {
        lose(p, 1);
        for (uint64_t way = 0; way < CONTENTION_WAYS; way++)
            win(p, COLLIDING + way * CONTENTION_ENTRIES_MAX, 500);
    }
    assert_int_equal(run(p, SHAPE), GUARD_KEYS);
}

/* A minute with that many runs, some of which have waited. Returns the level afterwards. */
static enum guard_level pass_minute(struct pair *p, int runs, int waits)
{
    win(p, SHAPE, runs);
    for (int i = 0; i < waits; i++)
        contention_count_wait(&p->here, SHAPE);
    p->here.of_reads[SHAPE].period.until_us = p->here.of_reads[SHAPE].paused_until_us = 0;
    return run(p, SHAPE);
}

static void outlasts_time(void **state)
{
    lose(*state, 3);
    for (int i = 0; i < 100; i++)
        assert_int_equal(pass_minute(*state, 10, 0), GUARD_KEYS);
    for (int i = 0; i < 10; i++)
        assert_int_equal(pass_minute(*state, 5000, 100), GUARD_KEYS);
    assert_level(*state, GUARD_KEYS);
}

static void drops_idle_guard(void **state)
{
    lose(*state, 3);
    assert_int_equal(pass_minute(*state, 5000, 1), GUARD_NONE);
    assert_level(*state, GUARD_NONE);
}

static void backs_off(void **state)
{
    lose(*state, 9);
    assert_level(*state, GUARD_TABLE);
    assert_int_equal(pass_minute(*state, 300, 300), GUARD_KEYS);
    assert_level(*state, GUARD_KEYS);
    lose(*state, 6);
    for (int i = 0; i < 6; i++)
        assert_int_equal(pass_minute(*state, 300, 300), GUARD_TABLE);
    assert_int_equal(pass_minute(*state, 300, 300), GUARD_KEYS);
}

static void pauses(void **state)
{
    struct pair *p = *state;

    lose(p, 3);
    contention_count_timeout(&p->here, p->env, SHAPE);
    assert_int_equal(run(p, SHAPE), GUARD_NONE);
    assert_int_equal(pass_minute(p, 0, 0), GUARD_KEYS);
    for (int i = 0; i < 3; i++) {
        p->here.of_reads[SHAPE].paused_until_us = 0;
        contention_count_timeout(&p->here, p->env, SHAPE);
    }
    assert_int_equal(pass_minute(p, 0, 0), GUARD_NONE);
}

static void latest_wins(void **state)
{
    struct pair           *p = *state;
    SCOPED(buf) struct buf old = {0};

    lose(p, 3);
    contention_put_levels(&p->here, &old);
    memset(&p->there, 0, sizeof p->there);
    contention_merge(&p->there, p->env, buf_slice(&old));
    assert_level(p, GUARD_KEYS);
    assert_int_equal(pass_minute(p, 5000, 0), GUARD_NONE);
    contention_merge(&p->there, p->env, buf_slice(&old));
    assert_level(p, GUARD_NONE);
}

#define PAIR_TEST(name, fn)                                                                        \
    {                                                                                              \
        name, fn, pair_open, pair_close, NULL                                                      \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        PAIR_TEST("a new read takes guard locks after three lost conflicts, on all nodes",
                  learns_at_once),
        PAIR_TEST("runs before the first lost conflict earn credit for ten losses", has_credit),
        PAIR_TEST("a read that never loses does not displace one that does", keeps_its_slot),
        PAIR_TEST("a level stays while its read is rare or often waits", outlasts_time),
        PAIR_TEST("a frequent read that seldom waits loses its guard, on all nodes",
                  drops_idle_guard),
        PAIR_TEST("each failed trial of a lower level delays the next one", backs_off),
        PAIR_TEST("a timeout pauses a level, and only repeated timeouts end it", pauses),
        PAIR_TEST("a node that starts later gets the levels, and the latest decision wins",
                  latest_wins),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

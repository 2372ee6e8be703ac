/* How fast commits come in and compactions go on, and what happens when nothing is written, on the
 * virtual clock. */
#include "base/prng.h"
#include "storage/engine.h"
#include "storage/ingest.h"
#include "tests/common/engine_world.h"

enum { KEYS = 2000, SECOND_US = 1000 * 1000 };

static bool is_for(const struct engine_world *w)
{
    return w->kind->place == PLACE_SIMULATED_DISK;
}

/* The same with other sizes, so that a memtable takes some hundred commits. */
static void resize(struct engine_world *w, uint64_t compaction_rate)
{
    w->options.memtable_size = 1 << 20;
    w->options.table_size = 512 << 10;
    w->options.level_size = 2 << 20;
    w->options.compaction_rate = compaction_rate;
    engine_world_reopen(w);
}

static void commit(struct engine_world *w, struct prng *p, size_t size)
{
    struct engine_batch b;
    char                key[16], *value = malloc(size);

    snprintf(key, sizeof key, "k%05u", (unsigned)prng_below(p, KEYS));
    prng_bytes(p, value, size);
    engine_batch_init(&b, NULL);
    assert_st_ok(engine_batch_put(&b, slice_cstr(key), 1 + prng_below(p, 1u << 30),
                                  slice_make(value, size)));
    assert_st_ok(engine_commit(w->e, &b, false));
    engine_batch_deinit(&b);
    free(value);
}

/* One more table of level 0. */
static void add_table(struct engine_world *w, struct prng *p)
{
    for (unsigned i = 0; i < 50; i++)
        commit(w, p, 1000);
    assert_st_ok(engine_checkpoint(w->e));
}

static uint64_t level0(struct engine_world *w)
{
    struct engine_level levels[ENGINE_LEVELS];

    engine_levels(w->e, levels);
    return levels[0].tables;
}

/* ---- commits ---- */

static void commits_slow_down(struct engine_world *w)
{
    const struct engine_metrics *m;
    struct prng                  p;
    uint64_t                     most_us = 0;

    if (!is_for(w))
        return;
    resize(w, 0);
    m = engine_metrics(w->e);
    prng_init(&p, 1);
    for (unsigned i = 0; i < 2000; i++) {
        uint64_t from_us = env_mono_us(w->env);

        commit(w, &p, 100 << 10);
        most_us = MAX(most_us, env_mono_us(w->env) - from_us);
    }
    assert_true(metric_get(&m->write_delay_us) > 0);
    assert_int_equal(metric_get(&m->write_stops), 0);
    assert_in_range(most_us, 1, 50 * 1000);
}

/* Nine tables, like those of a range with nine spans. */
static void ingest_spans(struct engine_world *w)
{
    enum { SPANS = 9 };
    char                   keys[2 * SPANS][16];
    slice                  bounds[2 * SPANS];
    struct engine_builder *b;

    for (unsigned i = 0; i < 2 * SPANS; i++) {
        snprintf(keys[i], sizeof keys[i], "k%05u", 500 + 50 * i);
        bounds[i] = slice_cstr(keys[i]);
    }
    assert_st_ok(engine_builder_open(
        w->e, &(struct engine_builder_options){.gaps = {bounds + 1, SPANS - 1}}, &b));
    for (size_t i = 0; i < SPANS; i++)
        assert_st_ok(engine_builder_put(b, bounds[2 * i], 1, SLICE_LIT("v")));
    assert_st_ok(engine_ingest(w->e, b, 0, 0));
    engine_builder_close(b);
}

static void spans_count_once(struct engine_world *w)
{
    struct prng p;

    if (!is_for(w))
        return;
    resize(w, 0);
    prng_init(&p, 6);
    add_table(w, &p);
    for (unsigned i = 0; i < 4; i++)
        ingest_spans(w);
    commit(w, &p, 100 << 10);
    assert_int_equal(level0(w), 37);
    assert_int_equal(metric_get(&engine_metrics(w->e)->write_delay_us), 0);
    ingest_spans(w);
    while (level0(w) > 0)
        assert_st_ok(env_sleep_us(w->env, 1000));
    assert_int_equal(metric_get(&engine_metrics(w->e)->write_stops), 0);
}

static void small_tables_count_less(struct engine_world *w)
{
    struct prng p;
    uint64_t    most = 0;

    if (!is_for(w))
        return;
    w->options.memtable_size = w->options.table_size = 32 << 20;
    w->options.level_size = 256 << 20;
    engine_world_reopen(w);
    prng_init(&p, 7);
    for (unsigned i = 0; i < 60; i++) {
        for (unsigned k = 0; k < (i == 0 ? 250 : 2); k++)
            commit(w, &p, i == 0 ? 100 << 10 : 100);
        assert_st_ok(engine_checkpoint(w->e));
        most = MAX(most, level0(w));
    }
    assert_in_range(most, 20, 60);
    assert_int_equal(metric_get(&engine_metrics(w->e)->write_delay_us), 0);
}

/* ---- compactions ---- */

static uint64_t compact_us(struct engine_world *w)
{
    const struct engine_metrics *m = engine_metrics(w->e);
    uint64_t from_us = env_mono_us(w->env), before = metric_get(&m->compactions);

    while (metric_get(&m->compactions) == before) {
        assert_in_range(env_mono_us(w->env) - from_us, 0, 100 * SECOND_US);
        assert_st_ok(env_sleep_us(w->env, 1000));
    }
    return env_mono_us(w->env) - from_us;
}

static void rate_holds(struct engine_world *w)
{
    struct prng p;
    uint64_t    from_us;

    if (!is_for(w))
        return;
    resize(w, 64 << 10);
    prng_init(&p, 2);
    for (unsigned i = 0; i < 6; i++)
        add_table(w, &p);
    /* 300 KB at 64 KiB/s; a concurrent flush is not throttled. */
    from_us = env_mono_us(w->env);
    add_table(w, &p);
    assert_in_range(env_mono_us(w->env) - from_us, 0, SECOND_US / 10);
    assert_in_range(compact_us(w), 2 * SECOND_US, 10 * SECOND_US);
}

static void rate_rises(struct engine_world *w)
{
    struct prng p;

    if (!is_for(w))
        return;
    resize(w, 1 << 10);
    prng_init(&p, 3);
    for (unsigned i = 0; i < 8; i++)
        add_table(w, &p);
    assert_st_ok(env_sleep_us(w->env, 20 * SECOND_US)); /* it takes minutes */
    assert_int_equal(metric_get(&engine_metrics(w->e)->compactions), 0);
    for (unsigned i = 8; i < 12; i++)
        add_table(w, &p);
    assert_in_range(compact_us(w), 0, SECOND_US);
}

/* 200 KB a second, which does not count as idle. */
static void trickle(struct engine_world *w, struct prng *p)
{
    commit(w, p, 20 * 1000);
    assert_st_ok(env_sleep_us(w->env, SECOND_US / 10));
}

/* Six tables in level 0, of 25 MB together, after some seconds of few commits. */
static void make_due(struct engine_world *w, struct prng *p)
{
    for (unsigned i = 0; i < 200; i++)
        commit(w, p, 100 * 1000);
    while (level0(w) < 6) {
        for (unsigned i = 0; i < 40; i++)
            trickle(w, p);
        assert_st_ok(engine_checkpoint(w->e));
    }
}

static void rate_follows_commits(struct engine_world *w)
{
    struct prng p;
    uint64_t    from_us;

    if (!is_for(w))
        return;
    w->options.memtable_size = w->options.table_size = 32 << 20;
    w->options.level_size = 64 << 20;
    engine_world_reopen(w);
    prng_init(&p, 5);
    make_due(w, &p);
    from_us = env_mono_us(w->env);
    while (level0(w) >= 6)
        trickle(w, &p);
    assert_in_range(env_mono_us(w->env) - from_us, 2 * SECOND_US, 4 * SECOND_US);
    make_due(w, &p); /* twice as much to write, and no commits after the first second */
    assert_in_range(compact_us(w), 0, 2 * SECOND_US);
}

/* ---- idle ---- */

static void level0_rests(struct engine_world *w)
{
    struct prng p;

    if (!is_for(w))
        return;
    resize(w, 0);
    prng_init(&p, 4);
    for (unsigned i = 0; i < 3; i++)
        add_table(w, &p);
    assert_int_equal(level0(w), 3);
    for (unsigned i = 0; i < 20; i++) { /* not idle: there are writes */
        for (unsigned k = 0; k < 10; k++)
            commit(w, &p, 500);
        assert_st_ok(env_sleep_us(w->env, SECOND_US));
    }
    assert_int_equal(level0(w), 3);
    assert_st_ok(env_sleep_us(w->env, 20 * SECOND_US));
    assert_int_equal(level0(w), 0);
}

static const struct engine_case cases[] = {
    {"commits slow down in small steps rather than stop", commits_slow_down},
    {"the tables of one range snapshot count as one, and delay no commit", spans_count_once},
    {"small flushes during a compaction delay no commit", small_tables_count_less},
    {"compactions keep to their rate, and hold up no flush", rate_holds},
    {"compactions that get behind have no limit", rate_rises},
    {"compactions slow down under few commits, but not when idle", rate_follows_commits},
    {"level 0 is merged when nothing has been written for some seconds", level0_rests},
};

int main(void)
{
    return engine_suite_run("pace", cases, ARRAY_LEN(cases));
}

/* The Raft logs of a store and its segments: ranges that write nothing for long, restarts, and many
 * fibers that write at the same time. */
#include "env/file.h"
#include "env/sim/sim.h"
#include "storage/wal/raft_log.h"
#include "tests/unit/env/sim_crashes.h"
#include "tests/unit/env/sim_fixture.h"
#include "tests/unit/storage/raft_log_fixture.h"

enum { QUIET = 300, HOT_WRITES = 1500, QUIET_ENTRIES = 3 };

struct quiet {
    struct engine_options options;
    struct sim_node      *node;
    bool                  written, checked;
};

static size_t count_segments(struct env *env)
{
    struct arena *arena = arena_new(env_heap(env), NULL);
    const char  **names;
    size_t        count, segments = 0;

    assert_st_ok(env_list_dir(env, "store", arena, &names, &count));
    for (size_t i = 0; i < count; i++)
        segments += strstr(names[i], ".log") != NULL;
    arena_free(arena);
    return segments;
}

static void append_some(struct raft_batch *b, uint64_t range_id, uint64_t index, unsigned count)
{
    char scratch[RAFT_LOG_DATA_MAX];

    for (; count > 0; count--, index++) {
        struct raft_entry e = {
            .index = index, .term = 1, .data = raft_log_data_of(range_id, index, 1, scratch)};

        assert_st_ok(raft_batch_append(b, range_id, &e));
    }
}

static void write_quiet(struct raft_log *l)
{
    struct raft_batch b;

    raft_batch_init(&b, NULL);
    for (uint64_t id = 1; id <= QUIET; id++) {
        append_some(&b, id, 1, QUIET_ENTRIES);
        raft_batch_set_hard_state(&b, id, &(struct raft_hard_state){.term = 1, .vote = id % 5});
        if (id % 10 == 0) {
            assert_st_ok(raft_log_write(l, &b, true));
            raft_batch_reset(&b);
        }
    }
    raft_batch_deinit(&b);
}

/* One range writes, applies and compacts; the engine's memtable never gets full by it. */
static void write_hot(struct env *env, struct engine *e)
{
    struct raft_log    *l = engine_raft_log(e);
    struct raft_batch   b;
    struct engine_batch applied;

    raft_batch_init(&b, env_heap(env));
    engine_batch_init(&applied, env_heap(env));
    for (uint64_t i = 1; i <= HOT_WRITES; i++) {
        struct raft_hard_state hs = {.term = 1, .vote = 1, .commit = i};

        append_some(&b, 1000, i, 1);
        raft_batch_set_hard_state(&b, 1000, &hs);
        assert_st_ok(raft_log_write(l, &b, true));
        raft_batch_reset(&b);
        assert_st_ok(engine_batch_put_meta(&applied, SLICE_LIT("hot"), SLICE_LIT("v")));
        assert_st_ok(engine_batch_set_applied(&applied, 1000, i));
        assert_st_ok(engine_apply(e, &applied));
        engine_batch_reset(&applied);
        raft_log_compact(l, 1000, i);
    }
    engine_batch_deinit(&applied);
    raft_batch_deinit(&b);
}

static void check_quiet(struct env *env, struct raft_log *l)
{
    struct arena          *arena = arena_new(env_heap(env), NULL);
    struct raft_hard_state hs;
    struct raft_entry     *e;
    size_t                 count;
    char                   scratch[RAFT_LOG_DATA_MAX];

    raft_log_check(l);
    for (uint64_t id = 1; id <= QUIET; id++) {
        assert_true(raft_log_hard_state(l, id, &hs));
        assert_int_equal(hs.vote, id % 5);
        assert_st_ok(raft_log_read(l, id, 1, QUIET_ENTRIES + 1, SIZE_MAX, arena, &e, &count));
        assert_int_equal(count, QUIET_ENTRIES);
        for (size_t i = 0; i < count; i++)
            assert_true(slice_eq(e[i].data, raft_log_data_of(id, e[i].index, e[i].term, scratch)));
        arena_reset(arena);
    }
    assert_int_equal(raft_log_last(l, 1000), HOT_WRITES);
    assert_true(raft_log_first(l, 1000) > HOT_WRITES / 2);
    arena_free(arena);
}

static void quiet_main(struct env *env, void *arg)
{
    struct quiet         *q = arg;
    struct engine        *e;
    struct raft_log_stats stats;

    assert_st_ok(engine_open(env, &q->options, &e));
    if (!q->written) {
        write_quiet(engine_raft_log(e));
        write_hot(env, e);
        q->written = true;
    }
    check_quiet(env, engine_raft_log(e));
    raft_log_stats(engine_raft_log(e), &stats);
    /* What counts twice, what the log may have in any case, and what is ready or to be recycled. */
    assert_true(stats.moved_size > 0 || q->checked);
    engine_close(e);
    q->checked = true;
    env_stop(env);
}

static bool quiet_is_down(void *arg)
{
    return !sim_node_is_up(((struct quiet *)arg)->node);
}

/* What quiet ranges have does not keep segments, and is not lost with them. */
static void quiet_ranges(void **state)
{
    uint64_t seed = test_seed(70000);

    (void)state;
    for (uint64_t i = 0; i < raft_log_runs(4); i++) {
        struct sim  *sim = sim_new(seed + i, NULL);
        struct quiet q = {.options = {.path = "store",
                                      .log_segment_size = 4096,
                                      .memtable_size = i % 2 == 0 ? 0 : 30000,
                                      .raft_cache_size = 10000}};

        q.node = sim_add_node(sim, "n", quiet_main, &q);
        assert_int_equal(sim_run_until(sim, quiet_is_down, &q, 600000000), SIM_DONE);
        sim_restart(q.node);
        assert_int_equal(sim_run_until(sim, quiet_is_down, &q, 600000000), SIM_DONE);
        assert_true(q.written && q.checked);
        sim_free(sim);
    }
}

static void restart_main(struct env *env, void *arg)
{
    struct quiet       *q = arg;
    struct engine      *e;
    struct engine_batch b;

    assert_st_ok(engine_open(env, &q->options, &e));
    engine_batch_init(&b, env_heap(env));
    assert_st_ok(engine_batch_put_meta(&b, SLICE_LIT("k"), SLICE_LIT("v")));
    assert_st_ok(engine_commit(e, &b, true));
    assert_st_ok(env_sleep_us(env, 1000000));
    engine_batch_deinit(&b);
    engine_close(e);
    assert_true(count_segments(env) <= 6);
    env_stop(env);
}

static void restarts(void **state)
{
    struct sim  *sim = sim_new(test_seed(1), NULL);
    struct quiet q = {.options = {.path = "store"}};

    (void)state;
    q.node = sim_add_node(sim, "n", restart_main, &q);
    for (int i = 0; i < 30; i++) {
        assert_int_equal(sim_run_until(sim, quiet_is_down, &q, 600000000), SIM_DONE);
        sim_restart(q.node);
    }
    sim_free(sim);
}

enum { WRITERS = 12, WRITES = 30 };

/* Fibers that write to ranges of their own at the same time. */
struct crowd {
    struct sim      *sim;
    struct sim_node *node;
    struct engine   *e;
    uint64_t         acked[WRITERS];
    unsigned         next_writer;
    bool             checking, checked;
};

static void crowd_writer(struct env *env, void *arg)
{
    struct crowd     *c = arg;
    unsigned          id = c->next_writer++;
    struct raft_batch b;

    raft_batch_init(&b, env_heap(env));
    for (uint64_t i = 1; i <= WRITES; i++) {
        append_some(&b, id + 1, i, 1);
        raft_batch_set_hard_state(&b, id + 1, &(struct raft_hard_state){1, id, i - 1});
        assert_st_ok(raft_log_write(engine_raft_log(c->e), &b, true));
        raft_batch_reset(&b);
        c->acked[id] = i;
    }
    raft_batch_deinit(&b);
}

static void crowd_main(struct env *env, void *arg)
{
    struct crowd          *c = arg;
    struct engine_options  o = {.path = "store", .log_segment_size = 4096};
    struct fiber          *fibers[WRITERS];
    struct raft_hard_state hs;

    assert_st_ok(engine_open(env, &o, &c->e));
    if (!c->checking) {
        for (int i = 0; i < WRITERS; i++)
            assert_st_ok(env_spawn(env, "writer", crowd_writer, c, &fibers[i]));
        for (int i = 0; i < WRITERS; i++)
            fiber_join(fibers[i]);
    }
    for (uint64_t i = 0; i < WRITERS; i++) {
        uint64_t last = raft_log_last(engine_raft_log(c->e), i + 1);

        raft_log_hard_state(engine_raft_log(c->e), i + 1, &hs);
        assert_true(last == c->acked[i] || last == c->acked[i] + 1);
        assert_int_equal(hs.commit, last > 0 ? last - 1 : 0); /* a batch is whole */
    }
    c->checked = true;
    engine_close(c->e);
    env_stop(env);
}

static bool crowd_is_down(void *arg)
{
    return !sim_node_is_up(((struct crowd *)arg)->node);
}

static void crowd_of_writers(void **state)
{
    uint64_t seed = test_seed(80000);

    (void)state;
    for (uint64_t i = 0; i < raft_log_runs(150); i++) {
        struct crowd c = {.sim = sim_new(seed + i, NULL)};

        c.node = sim_add_node(c.sim, "n", crowd_main, &c);
        sim_crash_at_io(c.node, 8 + i, SIM_POWER_LOSS);
        assert_int_equal(sim_run_until(c.sim, crowd_is_down, &c, 60000000), SIM_DONE);
        sim_crash_at_io(c.node, 0, SIM_POWER_LOSS);
        c.checking = true;
        c.checked = false;
        sim_restart(c.node);
        assert_int_equal(sim_run_until(c.sim, crowd_is_down, &c, 60000000), SIM_DONE);
        assert_true(c.checked);
        sim_free(c.sim);
    }
}

enum { MANY = 100000, RANGES_PER_WRITE = 1000 };

static status count_entry(void *count, uint64_t range_id, const struct raft_entry *e)
{
    (void)range_id, (void)e;
    ++*(uint64_t *)count;
    return STATUS_OK;
}

/* Nothing is cached. Overwritten entries of one range make the log relocate all others. */
static void many_ranges_main(struct env *env, void *node)
{
    static const char     filler[256 << 10];
    struct engine_options o = {.path = "store", .log_segment_size = 1 << 20, .raft_cache_size = 1};
    struct raft_log_stats stats = {0};
    struct engine        *e;
    struct raft_batch     b;
    uint64_t              replayed = 0;

    assert_st_ok(engine_open(env, &o, &e));
    raft_batch_init(&b, NULL);
    for (uint64_t id = 1; id <= MANY; id++) {
        assert_st_ok(raft_batch_append(&b, id, &(struct raft_entry){.index = 1, .term = 1}));
        raft_batch_set_hard_state(&b, id, &(struct raft_hard_state){.term = 1, .commit = 1});
        if (id % RANGES_PER_WRITE == 0) {
            assert_st_ok(raft_log_write(engine_raft_log(e), &b, true));
            raft_batch_reset(&b);
        }
    }
    for (uint64_t term = 1; stats.moved_size < 16 * MANY; term++) {
        struct raft_entry large = {
            .index = 1, .term = term, .data = slice_make(filler, sizeof filler)};

        assert_true(term < 1000);
        assert_st_ok(raft_batch_append(&b, MANY + 1, &large));
        assert_st_ok(raft_log_write(engine_raft_log(e), &b, true));
        raft_batch_reset(&b);
        assert_st_ok(env_sleep_us(env, 100000));
        raft_log_stats(engine_raft_log(e), &stats);
    }
    raft_batch_deinit(&b);
    engine_close(e);
    assert_st_ok(engine_open(env, &o, &e));
    assert_st_ok(raft_log_replay(engine_raft_log(e), count_entry, &replayed));
    assert_int_equal(replayed, MANY);
    print_message("%u file operations\n", (unsigned)sim_io_count(node));
    assert_true(sim_io_count(node) < MANY / 10);
    engine_close(e);
}

static void many_ranges(void **state)
{
    struct sim      *sim = sim_new(test_seed(1), NULL);
    struct sim_node *node = sim_add_node(sim, "a", sim_idle_main, NULL);

    (void)state;
    sim_do(sim, node, many_ranges_main, node);
    sim_free(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("100,000 ranges are relocated and replayed without a read for each", many_ranges),
        T("quiet ranges keep no segments and lose nothing with them", quiet_ranges),
        T("restarts leave no pile of segments", restarts),
        T("what many fibers write at once is whole, and there once acknowledged", crowd_of_writers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Damage in any block of an SSTable is located, and is removed once its keys are replaced. */
#include "env/fiber_stop.h"
#include "storage/damage.h"
#include "storage/history.h"
#include "storage/ingest.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/sstable/table_walk.h"
#include "tests/unit/env/sim_fixture.h"

enum { ROWS = 400, VALUE_SIZE = 300, LARGE_SIZE = 40 << 10, LARGE_EVERY = 100, BLOCKS_MAX = 256 };

static const struct engine_options options = {
    .type = ENGINE_LSM, .path = "store", .log_segment_size = 64 << 10};

struct trial {
    struct sim_node   *node;
    struct engine     *e;
    bool               has_parts;
    struct table_block blocks[BLOCKS_MAX];  /* without their keys */
    size_t             block_count, victim; /* victim == block_count: the footer */
    bool               is_cleared[ROWS];
};

static slice key_of(unsigned row)
{
    static char key[16];

    snprintf(key, sizeof key, "%04u", row);
    return slice_cstr(key);
}

/* Ingests the versions from `newest` down to `oldest` of every row, as one table. */
static void load(struct trial *t, hlc_ts newest, hlc_ts oldest)
{
    static const char      value[LARGE_SIZE];
    struct engine_builder *b;

    assert_st_ok(engine_builder_open(t->e, &(struct engine_builder_options){0}, &b));
    for (unsigned row = 0; row < ROWS; row++) {
        size_t size = row % LARGE_EVERY == 1 ? LARGE_SIZE : VALUE_SIZE;

        for (hlc_ts ts = newest; ts >= oldest; ts--)
            assert_st_ok(engine_builder_put(b, key_of(row), ts, slice_make(value, size)));
    }
    assert_st_ok(engine_ingest(t->e, b, 0, 0));
    engine_builder_close(b);
}

static status list_block(void *trial, const struct table_block *b)
{
    struct trial *t = trial;

    assert_true(t->block_count < BLOCKS_MAX);
    t->blocks[t->block_count++] = (struct table_block){.kind = b->kind, .handle = b->handle};
    return STATUS_OK;
}

/* Returns the path of the damaged table, which lies above a table of older versions. */
static char *make_damage(struct env *env, struct trial *t)
{
    const struct version_table *vt;
    struct lsm_table           *table;
    uint64_t                    offset;
    char                       *path;

    assert_st_ok(engine_open(env, &options, &t->e));
    lsm_of(t->e)->compactions_max = 0;
    if (t->has_parts)
        engine_separate_history(t->e);
    load(t, 1, 1);
    load(t, 3, 2);
    vt = lsm_of(t->e)->set.current->levels[LSM_LEVELS - 2].tables[0];
    t->block_count = 0;
    assert_st_ok(lsm_table_of(lsm_of(t->e), vt, &table));
    assert_st_ok(lsm_table_walk(table, &(struct table_walk){.ctx = t, .block = list_block}));
    offset = t->victim < t->block_count ? t->blocks[t->victim].handle.offset : vt->meta.size - 1;
    path = lsm_table_path(lsm_of(t->e), vt->meta.number);
    engine_close(t->e);
    assert_st_ok(sim_disk_flip(t->node, path, offset, 0));
    return path;
}

/* Returns how many reads have failed. All others must be right. */
static unsigned read_all(const struct trial *t)
{
    unsigned failures = 0;

    for (unsigned row = 0; row < ROWS; row++) {
        for (hlc_ts ts = 1; ts <= 3; ts++) {
            struct engine_value v;
            status              st = engine_get(t->e, NULL, key_of(row), ts, &v);

            failures += !st_ok(st);
            if (st_ok(st))
                assert_int_equal(v.ts, t->is_cleared[row] ? 0 : ts);
            else
                assert_st_code(st, ST_CORRUPT);
        }
    }
    return failures;
}

/* Returns the number of rows that were lost. */
static unsigned clear_lost(struct env *env, struct trial *t)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct damage_report        r;
    unsigned                    lost = 0;

    assert_st_ok(engine_review_damage(t->e, a, &r));
    assert_false(r.affects_store);
    for (size_t i = 0; i < r.count; i++) {
        struct engine_batch b;

        assert_true(read_all(t) > 0 || i > 0); /* nothing is dropped before it is replaced */
        for (unsigned row = 0; row < ROWS; row++) {
            if (slice_cmp(r.spans[i].start, key_of(row)) <= 0 &&
                key_is_below(key_of(row), r.spans[i].end)) {
                t->is_cleared[row] = true;
                lost++;
            }
        }
        engine_batch_init(&b, NULL);
        assert_st_ok(engine_batch_clear_range(&b, r.spans[i].start, r.spans[i].end));
        assert_st_ok(engine_commit(t->e, &b, true));
        engine_batch_deinit(&b);
    }
    assert_st_ok(engine_checkpoint(t->e));
    return lost;
}

static void trial_main(struct env *env, void *trial)
{
    struct trial *t = trial;
    char         *path = make_damage(env, t);
    unsigned      lost;

    memset(t->is_cleared, 0, sizeof t->is_cleared);
    assert_st_ok(engine_open(env, &options, &t->e));
    (void)read_all(t);
    lost = clear_lost(env, t);
    if (t->victim < t->block_count && t->blocks[t->victim].kind <= TABLE_BLOCK_VALUE)
        assert_in_range(lost, 1, ROWS / 2);
    if (t->victim % 2 == 0) { /* a restart does not lose the progress */
        engine_close(t->e);
        assert_st_ok(engine_open(env, &options, &t->e));
    }
    for (int i = 0; i < 3; i++) {
        assert_st_ok(env_sleep_us(env, 2 * SECOND_US));
        assert_int_equal(clear_lost(env, t), 0);
    }
    assert_false(env_file_exists(env, path));
    assert_int_equal(read_all(t), 0);
    assert_int_equal(lsm_damage_count(lsm_of(t->e)), 0);
    engine_close(t->e);
    heap_free(path);
}

static void every_block(void **state)
{
    (void)state;
    for (int has_parts = 0; has_parts <= 1; has_parts++) {
        for (struct trial t = {.has_parts = has_parts}; t.victim <= t.block_count; t.victim++) {
            struct sim *sim = sim_new(test_seed(t.victim + 1), NULL);

            t.node = sim_add_node(sim, "a", sim_idle_main, NULL);
            sim_do(sim, t.node, trial_main, &t);
            sim_free(sim);
        }
    }
}

/* The position of the first data block after `at`. */
static size_t next_data_block(const struct trial *t, size_t at)
{
    while (t->blocks[++at].kind != TABLE_BLOCK_DATA)
        assert_true(at < t->block_count);
    return at;
}

/* Like an erasure that waits for the damaged table, until it is cancelled. */
static void hold_trim_lock(struct env *env, void *engine)
{
    assert_st_ok(env_mutex_lock(env, &lsm_of(engine)->trim.lock, 0));
    assert_st_code(env_sleep_us(env, 100 * SECOND_US), ST_CANCELLED);
    env_mutex_unlock(env, &lsm_of(engine)->trim.lock);
}

static void growth_main(struct env *env, void *trial)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct trial               *t = trial;
    char                       *path = make_damage(env, t);
    size_t first = next_data_block(t, 0), second = next_data_block(t, next_data_block(t, first));
    struct damage_report r;
    struct fiber        *erasure;

    assert_st_ok(sim_disk_flip(t->node, path, t->blocks[t->victim].handle.offset, 0)); /* undo */
    assert_st_ok(engine_open(env, &options, &t->e));
    assert_st_ok(env_spawn(env, "erasure", hold_trim_lock, t->e, &erasure));
    for (size_t count = 1; count <= 2; count++) {
        assert_st_ok(
            sim_disk_flip(t->node, path, t->blocks[count == 1 ? first : second].handle.offset, 0));
        cache_evict_all(lsm_of(t->e)->cache);
        assert_true(read_all(t) > 0);
        assert_st_ok(env_sleep_us(env, 11 * SECOND_US));
        assert_st_ok(engine_review_damage(t->e, a, &r));
        assert_int_equal(r.count, count);
    }
    assert_true(clear_lost(env, t) > 0);
    assert_int_equal(clear_lost(env, t), 0);
    fiber_stop(erasure);
    assert_st_ok(env_sleep_us(env, 2 * SECOND_US));
    assert_int_equal(clear_lost(env, t), 0);
    assert_int_equal(read_all(t), 0);
    engine_close(t->e);
    heap_free(path);
}

static void growing_damage(UNUSED void **state)
{
    struct sim  *sim = sim_new(test_seed(1), NULL);
    struct trial t = {.node = sim_add_node(sim, "a", sim_idle_main, NULL)};

    sim_do(sim, t.node, growth_main, &t);
    sim_free(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("any damaged block goes away with only its keys, and no old version returns",
          every_block),
        T("later damage in the same table is found too, also during an erasure", growing_damage),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Damage in any block of an SSTable is located, and is removed once its keys are replaced. */
#include "env/fiber_stop.h"
#include "storage/damage.h"
#include "storage/history.h"
#include "storage/ingest.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/sstable/table_walk.h"
#include "tests/unit/env/sim_fixture.h"

enum { ROWS = 400, VALUE_SIZE = 300, LARGE_SIZE = 40 << 10, LARGE_EVERY = 100, BLOCKS_MAX = 256 };
enum { RACE_US = 200 * 1000 }; /* longer than a compaction takes */

static const struct engine_options options = {.path = "store", .log_segment_size = 64 << 10};

struct trial {
    struct sim_node   *node;
    struct engine     *e;
    bool               has_parts, has_groups;
    struct table_block blocks[BLOCKS_MAX];  /* without their keys */
    size_t             block_count, victim; /* victim == block_count: the footer */
    size_t             damaged_columns;
    bool               is_cleared[ROWS];
    uint64_t           delay_us;   /* of the racing compaction */
    bool               has_failed; /* that compaction */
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
    static char            value[LARGE_SIZE] = {2, 1, 7, 1}; /* a row: a number and a string */
    struct engine_builder *b;

    assert_st_ok(engine_builder_open(t->e, &(struct engine_builder_options){0}, &b));
    for (unsigned row = 0; row < ROWS; row++) {
        size_t size = row % LARGE_EVERY == 1 ? LARGE_SIZE : VALUE_SIZE;

        put_varint(value + 4, size - 4 - (size > 16384 ? 3 : 2));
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

static struct version_table *upper_table(const struct trial *t)
{
    return lsm_of(t->e)->set.current->levels[LSM_LEVELS - 2].tables[0];
}

static void make_groups(struct lsm *l, struct version_table *vt)
{
    struct pick *p = picker_pick_in_place(&l->picker, l->set.current, vt, NULL, 0);

    engine_allow_columns(&l->base);
    engine_allow_row_groups(&l->base);
    p->makes_groups = true;
    assert_st_ok(lsm_compact(l, p));
}

/* Opens a new store without compactions. Returns the path of a table that lies above a table of
 * older versions. */
static char *make_tables(struct env *env, struct trial *t)
{
    const struct version_table *vt;
    struct lsm_table           *table;

    assert_st_ok(engine_open(env, &options, &t->e));
    lsm_of(t->e)->compactions_max = 0;
    if (t->has_parts)
        engine_separate_history(t->e);
    load(t, 1, 1);
    load(t, 3, 2);
    if (t->has_groups)
        make_groups(lsm_of(t->e), upper_table(t));
    vt = upper_table(t);
    t->block_count = 0;
    assert_st_ok(lsm_table_of(lsm_of(t->e), vt, &table));
    assert_st_ok(lsm_table_walk(table, &(struct table_walk){.ctx = t, .block = list_block}));
    return lsm_table_path(lsm_of(t->e), vt->meta.number);
}

/* Returns the path of the damaged table. */
static char *make_damage(struct env *env, struct trial *t)
{
    char    *path = make_tables(env, t);
    uint64_t offset = t->victim < t->block_count ? t->blocks[t->victim].handle.offset
                                                 : upper_table(t)->meta.size - 1;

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

static enum group_choice choose_all(UNUSED struct chunk_chooser       *c,
                                    const struct column_block         *group,
                                    UNUSED const struct chosen_chunks *probed,
                                    struct field_list                 *wanted)
{
    for (uint16_t i = 0; i < group->field_count; i++) {
        if (group->fields[i].encoding != COLUMN_UNCOPIED)
            wanted->positions[wanted->count++] = i;
    }
    return GROUP_READ;
}

/* A scan gets all rows in spite of a damaged column chunk. */
static void scan_columns(struct trial *t)
{
    struct chunk_chooser      chooser = {.choose = choose_all};
    struct block_slice_limits limits = {.ts = 3, .count = ROWS, .chooser = &chooser};
    struct engine_iter       *it;
    size_t                    rows = 0;

    assert_st_ok(engine_iter_open(t->e, &(struct engine_iter_options){.ts = 3}, &it));
    assert_st_ok(engine_iter_first(it));
    while (it->valid) {
        struct engine_pins pins = {0};
        struct block_slice s;

        assert_st_ok(engine_iter_take(it, &limits, &pins, &s));
        rows += MAX(block_slice_count(&s), (size_t)1);
        engine_unpin(&pins);
        assert_st_ok(engine_iter_next(it));
    }
    engine_iter_close(it);
    assert_int_equal(rows, ROWS);
    t->damaged_columns++;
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
    if (t->victim < t->block_count && t->blocks[t->victim].kind == TABLE_BLOCK_COLUMN)
        scan_columns(t);
    lost = clear_lost(env, t);
    if (t->victim < t->block_count && t->blocks[t->victim].kind == TABLE_BLOCK_COLUMN)
        assert_int_equal(lost, 0);
    if (t->victim < t->block_count && t->blocks[t->victim].kind <= TABLE_BLOCK_VALUE)
        assert_in_range(lost, 1, t->has_groups ? ROWS : ROWS / 2);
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
    for (int format = 0; format <= 2; format++) {
        struct trial t = {.has_parts = format > 0, .has_groups = format > 1};

        for (; t.victim <= t.block_count; t.victim++) {
            struct sim *sim = sim_new(test_seed(t.victim + 1), NULL);

            t.node = sim_add_node(sim, "a", sim_idle_main, NULL);
            sim_do(sim, t.node, trial_main, &t);
            sim_free(sim);
        }
        assert_int_equal(t.damaged_columns > 0, t.has_groups);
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

/* ---- compactions that fail ---- */

static uint64_t last_data_offset(const struct trial *t)
{
    size_t at = t->block_count - 1;

    while (t->blocks[at].kind != TABLE_BLOCK_DATA)
        at--;
    return t->blocks[at].handle.offset;
}

static status compact_upper(const struct trial *t)
{
    struct lsm  *l = lsm_of(t->e);
    struct pick *p = picker_pick_in_place(&l->picker, l->set.current, upper_table(t), NULL, 0);

    assert_non_null(p);
    return lsm_compact(l, p);
}

static void race_fiber(struct env *env, void *trial)
{
    struct trial *t = trial;
    status        st;

    st_clear(env_sleep_us(env, t->delay_us));
    st = compact_upper(t);
    t->has_failed = !st_ok(st);
    if (t->has_failed)
        assert_st_code(st, ST_CORRUPT);
}

/* The compaction runs beside the review that finds the lost keys replaced. */
static void race_main(struct env *env, void *trial)
{
    struct trial *t = trial;
    char         *path = make_tables(env, t);
    struct fiber *compaction;

    assert_st_ok(sim_disk_flip(t->node, path, last_data_offset(t), 0));
    cache_evict_all(lsm_of(t->e)->cache);
    assert_true(read_all(t) > 0);
    assert_true(clear_lost(env, t) > 0);
    assert_st_ok(env_spawn(env, "compaction", race_fiber, t, &compaction));
    assert_st_ok(env_sleep_us(env, RACE_US));
    assert_int_equal(clear_lost(env, t), 0);
    fiber_join(compaction);
    if (t->has_failed) /* the retry needs no further review */
        assert_st_ok(compact_upper(t));
    assert_int_equal(clear_lost(env, t), 0);
    assert_int_equal(read_all(t), 0);
    assert_int_equal(lsm_damage_count(lsm_of(t->e)), 0);
    engine_close(t->e);
    heap_free(path);
}

static void racing_compactions(UNUSED void **state)
{
    unsigned failures = 0, runs = 0;

    for (uint64_t lead_us = RACE_US; lead_us > 0; lead_us = lead_us * 2 / 3, runs++) {
        struct sim  *sim = sim_new(test_seed(1), NULL);
        struct trial t = {.node = sim_add_node(sim, "a", sim_idle_main, NULL),
                          .delay_us = RACE_US - lead_us};

        sim_do(sim, t.node, race_main, &t);
        failures += t.has_failed;
        sim_free(sim);
    }
    assert_in_range(failures, 1, runs - 1);
}

static bool review_gives_up(struct env *env, const struct trial *t)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct damage_report        r;

    assert_st_ok(engine_review_damage(t->e, a, &r));
    return r.affects_store;
}

/* Only the compaction sees the flipped bit. */
static void fail_compaction(const struct trial *t, const char *path, uint64_t offset)
{
    assert_st_ok(sim_disk_flip(t->node, path, offset, 0));
    assert_st_code(compact_upper(t), ST_CORRUPT);
    assert_st_ok(sim_disk_flip(t->node, path, offset, 0));
}

static void unexplained_main(struct env *env, void *trial)
{
    struct trial *t = trial;
    char         *path = make_tables(env, t);
    uint64_t      offset = last_data_offset(t);

    for (size_t i = 0, at = 0; i < 5; i++) { /* damage that keeps growing explains each failure */
        at = next_data_block(t, at);
        assert_st_ok(sim_disk_flip(t->node, path, t->blocks[at].handle.offset, 0));
        cache_evict_all(lsm_of(t->e)->cache);
        assert_st_code(compact_upper(t), ST_CORRUPT);
        assert_true(clear_lost(env, t) > 0);
        assert_int_equal(clear_lost(env, t), 0);
    }
    for (int reviews = 1; reviews <= 3; reviews++) {
        for (int i = 0; i < 4; i++) /* these count as one */
            fail_compaction(t, path, offset);
        assert_int_equal(review_gives_up(env, t), reviews == 3);
    }
    assert_st_ok(compact_upper(t));
    assert_false(review_gives_up(env, t));
    engine_close(t->e);
    heap_free(path);
}

static void unexplained_failures(UNUSED void **state)
{
    struct sim  *sim = sim_new(test_seed(1), NULL);
    struct trial t = {.node = sim_add_node(sim, "a", sim_idle_main, NULL)};

    sim_do(sim, t.node, unexplained_main, &t);
    sim_free(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("any damaged block goes away with only its keys, and no old version returns",
          every_block),
        T("later damage in the same table is found too, also during an erasure", growing_damage),
        T("a compaction that began before a repair does not undo it", racing_compactions),
        T("only failed compactions that no damage explains give up the store",
          unexplained_failures),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

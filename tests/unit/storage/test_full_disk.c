/* A store frees a disk that is full to the last byte, without any space being freed for it. */
#include "base/prng.h"
#include "env/file.h"
#include "storage/history.h"
#include "storage/wal/raft_log.h"
#include "storage/store_files.h"
#include "tests/unit/env/sim_crashes.h"
#include "tests/unit/env/sim_fixture.h"

enum {
    RANGE = 7,
    IDLE_RANGE = 8, /* its entry keeps the oldest segment */
    SEGMENT_SIZE = 64 << 10,
    TABLE_SIZE = 4 * SEGMENT_SIZE, /* as by default */
    DISK_SIZE = 5 << 20,
    VALUE_SIZE = 1000,
    ROWS_AT_ONCE = 8,
    ROWS_PER_MARK = 64 * ROWS_AT_ONCE,
    PAUSE_US = 100 * 1000,
    FULL_US = 3 * SECOND_US, /* of refusals: the disk is full for good */
    RESUME_US = 20 * SECOND_US,
    WRITTEN_AT = 10,
    DELETED_AT = 20,
};

/* Keys begin with the letter of their table. "d" goes, "a" stays, and "n" is written afterwards. */
struct trial {
    struct sim           *sim;
    struct sim_node      *node;
    struct engine_options options;
    struct engine        *engine;
    uint64_t              doomed_share; /* one row in so many is of "d" */
    uint64_t              rows, entries;
    bool                  is_done;
};

struct row {
    char key[16], value[VALUE_SIZE];
};

static struct row row_of(char table, uint64_t number)
{
    struct row  r;
    struct prng noise;

    snprintf(r.key, sizeof r.key, "%c%08u", table, (unsigned)number);
    prng_init(&noise, number);
    prng_bytes(&noise, r.value, VALUE_SIZE);
    return r;
}

static char table_of(const struct trial *t, uint64_t row)
{
    return row % t->doomed_share == 0 ? 'd' : 'a';
}

/* As a leader does it. Takes the batch. False: the disk is full. */
static bool replicate(struct trial *t, struct engine_batch *b)
{
    struct raft_log  *log = engine_raft_log(t->engine);
    struct raft_entry entry = {.index = t->entries + 1, .term = 1, .data = engine_batch_encoded(b)};
    struct raft_batch entries;
    status st = raft_log_reserve(log, entry.data.size + 256, batch_may_use_reserve(entry.data));

    raft_batch_init(&entries, NULL);
    entries.may_use_reserve = true;
    assert_st_ok(raft_batch_append(&entries, RANGE, &entry));
    if (st_ok(st))
        st = raft_log_write(log, &entries, true);
    raft_batch_deinit(&entries);
    if (st_ok(st)) {
        assert_st_ok(engine_batch_set_applied(b, RANGE, ++t->entries));
        assert_st_ok(engine_apply(t->engine, b));
        raft_log_compact(log, RANGE, t->entries);
    }
    engine_batch_deinit(b);
    if (st_ok(st))
        return true;
    assert_int_equal(status_code(st), ST_DISK_FULL);
    st_clear(st);
    return false;
}

/* A meta key that several memtables overwrite. So no table lies inside one span, and the order of
 * tables matters. */
static struct row mark_of(char table, uint64_t row)
{
    return row_of(table != 0 ? table : 'm', row / ROWS_PER_MARK);
}

/* `table` 0: as table_of() says. */
static bool insert(struct trial *t, char table, uint64_t first)
{
    struct engine_batch b;

    engine_batch_init(&b, NULL);
    assert_st_ok(engine_batch_put_meta(&b, slice_cstr(mark_of(table, first).key),
                                       slice_make(&first, sizeof first)));
    for (uint64_t i = first; i < first + ROWS_AT_ONCE; i++) {
        struct row r = row_of(table != 0 ? table : table_of(t, i), i);

        assert_st_ok(
            engine_batch_put(&b, slice_cstr(r.key), WRITTEN_AT, slice_make(r.value, VALUE_SIZE)));
    }
    return replicate(t, &b);
}

static void take_last_byte(const struct trial *t)
{
    sim_disk_set_faults(t->node, &(struct sim_disk_faults){.space_max = sim_disk_used(t->node)});
}

static void open_store(struct env *env, void *arg)
{
    struct trial     *t = arg;
    struct raft_batch b;

    assert_st_ok(engine_open(env, &t->options, &t->engine));
    engine_separate_history(t->engine);
    raft_batch_init(&b, NULL);
    assert_st_ok(raft_batch_append(
        &b, IDLE_RANGE, &(struct raft_entry){.index = 1, .term = 1, .data = SLICE_LIT("stays")}));
    assert_st_ok(raft_log_write(engine_raft_log(t->engine), &b, true));
    raft_batch_deinit(&b);
}

static void fill(struct env *env, void *arg)
{
    struct trial *t = arg;

    for (uint64_t refused_us = 0; refused_us < FULL_US;) {
        if (insert(t, 0, t->rows)) {
            t->rows += ROWS_AT_ONCE;
            refused_us = 0;
            continue;
        }
        assert_st_ok(env_sleep_us(env, PAUSE_US));
        refused_us += PAUSE_US;
    }
    assert_int_equal(engine_state(t->engine), ENGINE_READ_ONLY);
    take_last_byte(t);
}

/* A nonstop writer takes all the space that it can get. */
static void write_again(struct env *env, struct trial *t)
{
    uint64_t until_us = env_deadline(env, RESUME_US);

    for (uint64_t row = 0; row < t->rows / t->doomed_share / 3;) {
        if (env_mono_us(env) > until_us)
            fail_seed(sim_seed(t->sim), "only %llu rows fit again", (unsigned long long)row);
        if (insert(t, 'n', row))
            row += ROWS_AT_ONCE;
        else
            assert_st_ok(env_sleep_us(env, PAUSE_US / 10));
    }
    t->is_done = true;
}

static void check_rows(const struct trial *t)
{
    for (uint64_t i = 0; i < t->rows; i++) {
        struct row          r = row_of(table_of(t, i), i);
        struct engine_value v;

        assert_st_ok(engine_get(t->engine, NULL, slice_cstr(r.key), HLC_TS_MAX, &v));
        assert_int_equal(v.found && !v.tombstone, r.key[0] == 'a');
        assert_true(r.key[0] != 'a' || slice_eq(v.value, slice_make(r.value, VALUE_SIZE)));
    }
    for (uint64_t i = 0; i < t->rows; i += ROWS_PER_MARK) {
        uint64_t            last = MIN(i + ROWS_PER_MARK, t->rows) - ROWS_AT_ONCE;
        struct engine_value v;

        assert_st_ok(engine_get_meta(t->engine, NULL, slice_cstr(mark_of(0, i).key), &v));
        assert_true(v.found && slice_eq(v.value, slice_make(&last, sizeof last)));
    }
    assert_int_equal(raft_log_last(engine_raft_log(t->engine), IDLE_RANGE), 1);
}

static void clear_table(struct env *env, void *arg)
{
    struct engine_batch b;

    (void)env;
    engine_batch_init(&b, NULL);
    assert_st_ok(engine_batch_clear_range(&b, SLICE_LIT("d"), SLICE_LIT("e")));
    assert_true(replicate(arg, &b));
}

static void resume(struct env *env, void *arg)
{
    write_again(env, arg);
    check_rows(arg);
}

static void recover(struct env *env, void *arg)
{
    struct trial               *t = arg;
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct raft_log            *log;
    struct raft_entry          *e;
    size_t                      count;

    assert_st_ok(engine_open(env, &t->options, &t->engine));
    engine_separate_history(t->engine);
    log = engine_raft_log(t->engine);
    t->entries = raft_log_last(log, RANGE);
    for (uint64_t i = engine_applied(t->engine, RANGE) + 1; i <= t->entries; i++) {
        struct engine_batch b;

        assert_st_ok(raft_log_read(log, RANGE, i, i + 1, SIZE_MAX, a, &e, &count));
        engine_batch_init(&b, NULL);
        assert_st_ok(engine_batch_append_encoded(&b, e->data));
        assert_st_ok(engine_batch_set_applied(&b, RANGE, i));
        assert_st_ok(engine_apply(t->engine, &b));
        engine_batch_deinit(&b);
    }
    raft_log_compact(log, RANGE, t->entries);
}

static void restart(struct trial *t, enum sim_crash how)
{
    sim_crash_at_io(t->node, 0, how);
    sim_crash(t->node, how);
    sim_restart(t->node);
    sim_do(t->sim, t->node, recover, t);
}

static void trial_open(struct trial *t, uint64_t seed, uint64_t doomed_share)
{
    *t = (struct trial){.sim = sim_new(seed, NULL),
                        .options = {.path = "store",
                                    .log_segment_size = SEGMENT_SIZE,
                                    .memtable_size = TABLE_SIZE,
                                    .table_size = TABLE_SIZE,
                                    .level_size = 2 * TABLE_SIZE},
                        .doomed_share = doomed_share};
    t->node = sim_add_node(t->sim, "a", sim_idle_main, NULL);
    sim_do(t->sim, t->node, open_store, t);
}

static void trial_fill(struct trial *t, uint64_t seed, uint64_t doomed_share)
{
    trial_open(t, seed, doomed_share);
    sim_disk_set_faults(
        t->node,
        &(struct sim_disk_faults){.space_max = DISK_SIZE - sim_rand_below(t->sim, DISK_SIZE / 2)});
    sim_do(t->sim, t->node, fill, t);
}

static void close_store(struct env *env, void *arg)
{
    (void)env;
    engine_close(((struct trial *)arg)->engine);
}

static void trial_close(struct trial *t)
{
    sim_do(t->sim, t->node, close_store, t);
    sim_free(t->sim);
}

static void test_clear(void **state)
{
    unsigned long long seed, last;

    (void)state;
    for (test_seed_range(&seed, &last, 6); test_at_seed(seed, last); seed++) {
        struct trial t;

        trial_fill(&t, seed, 1 + seed % 3);
        if (seed % 2 == 0) {
            restart(&t, SIM_KILL);
            take_last_byte(&t);
        }
        sim_do(t.sim, t.node, clear_table, &t);
        sim_do(t.sim, t.node, resume, &t);
        trial_close(&t);
    }
}

static void test_crashes(void **state)
{
    unsigned long long seed, last;

    (void)state;
    for (test_seed_range(&seed, &last, 6); test_at_seed(seed, last); seed++) {
        enum sim_crash how = seed % 2 == 0 ? SIM_KILL : SIM_POWER_LOSS;
        struct trial   t;

        trial_fill(&t, seed, 2);
        sim_do(t.sim, t.node, clear_table, &t);
        sim_crash_at_io(t.node, 1 + sim_rand_below(t.sim, 600), how);
        (void)sim_try(t.sim, t.node, resume, &t);
        restart(&t, how);
        if (!t.is_done)
            sim_do(t.sim, t.node, resume, &t);
        trial_close(&t);
    }
}

static void pause_before(struct env *env, uint64_t until_us)
{
    assert_true(env_mono_us(env) < until_us);
    assert_st_ok(env_sleep_us(env, PAUSE_US));
}

static void delete_rows(struct env *env, void *arg)
{
    enum { DELETED_AT_ONCE = 100 };
    static const char   thresholds[20 << 10]; /* too large for a batch that may use the reserve */
    struct trial       *t = arg;
    uint64_t            until_us = env_deadline(env, RESUME_US);
    status              st;
    struct engine_batch b;

    for (uint64_t first = 0; first < t->rows;) {
        engine_batch_init(&b, NULL);
        for (uint64_t i = first; i < first + DELETED_AT_ONCE; i++)
            assert_st_ok(engine_batch_delete(&b, slice_cstr(row_of('d', i).key), DELETED_AT));
        if (replicate(t, &b))
            first += DELETED_AT_ONCE;
        else
            pause_before(env, until_us);
    }
    take_last_byte(t);
    engine_batch_init(&b, NULL);
    assert_st_ok(
        engine_batch_put_meta(&b, SLICE_LIT("gc"), slice_make(thresholds, sizeof thresholds)));
    while (!st_ok(st = engine_commit_to_reclaim(t->engine, &b))) {
        st_clear(st);
        pause_before(env, until_us);
    }
    engine_batch_deinit(&b);
    engine_gc_threshold(t->engine, SLICE_LIT("d"), SLICE_LIT("e"), DELETED_AT);
    while (!st_ok(st = engine_reclaim(t->engine, SLICE_LIT("d"), SLICE_LIT("e")))) {
        st_clear(st);
        pause_before(env, until_us);
    }
}

static void test_delete(void **state)
{
    unsigned long long seed, last;

    (void)state;
    for (test_seed_range(&seed, &last, 3); test_at_seed(seed, last); seed++) {
        struct trial t;

        trial_fill(&t, seed, 1);
        sim_do(t.sim, t.node, delete_rows, &t);
        sim_do(t.sim, t.node, resume, &t);
        trial_close(&t);
    }
}

static status count_table(void *count, const struct engine_table *table)
{
    (void)table;
    ++*(size_t *)count;
    return STATUS_OK;
}

static void flush_with_failure(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct trial               *t = arg;
    const char                **names;
    size_t                      count, files = 0, tables = 0;
    uint64_t                    number;

    assert_true(insert(t, 0, 0));
    /* The first sync is that of the table, the second that of the directory. */
    sim_disk_set_faults(t->node, &(struct sim_disk_faults){.sync_eio_at = 2});
    assert_st_code(engine_checkpoint(t->engine), ST_IO_ERROR);
    assert_st_ok(engine_checkpoint(t->engine));
    assert_st_ok(engine_tables(t->engine, count_table, &tables));
    assert_st_ok(env_list_dir(env, "store", a, &names, &count));
    for (size_t i = 0; i < count; i++)
        files += store_file_kind(names[i], &number) == STORE_FILE_TABLE;
    assert_int_equal(files, tables);
}

static void test_failed_flush(void **state)
{
    struct trial t;

    (void)state;
    trial_open(&t, test_seed(1), 1);
    sim_do(t.sim, t.node, flush_with_failure, &t);
    trial_close(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a clear frees its share of a full disk, also if all files have other keys", test_clear),
        T("a crash on the way loses no key, and the work continues afterwards", test_crashes),
        T("deleted rows free a full disk, however many thresholds are stored", test_delete),
        T("a flush that fails after writing its table leaves no file", test_failed_flush),
    };

    return cmocka_run_group_tests_name("full disks", tests, NULL, NULL);
}

/* Rotation of keys in a store that is in use, with a crash at each step. */
#include "base/prng.h"
#include "env/file.h"
#include "storage/wal/log_format.h"
#include "storage/lsm/manifest_format.h"
#include "storage/wal/raft_log.h"
#include "storage/rekey.h"
#include "storage/store_files.h"
#include "tests/unit/env/sim_crashes.h"
#include "tests/unit/env/sim_fixture.h"

enum { RANGE = 7, ROWS_BEFORE = 150, TABLE_SEAL_FROM_END = 96 + 40, LOOK_US = 200 * 1000 };

static const uint8_t keys[2][32] = {"the key of a store under test...",
                                    "the key that comes after it....."};

struct trial {
    struct sim      *sim;
    struct sim_node *node;
    struct engine   *engine;
    uint64_t         rows;        /* acknowledged, each with its Raft entry */
    bool             has_rotated; /* acknowledged */
};

static status open_with(struct env *env, struct trial *t, const uint8_t *key)
{
    struct engine_options o = {.path = "store",
                               .log_segment_size = 16 << 10,
                               .memtable_size = 16 << 10,
                               .raft_cache_size = 1,
                               .table_size = 8 << 10,
                               .level_size = 16 << 10,
                               .store_key = key};

    return engine_open(env, &o, &t->engine);
}

struct row {
    char key[8], value[200];
};

static struct row row_of(uint64_t number)
{
    struct row  r;
    struct prng p;

    prng_init(&p, number);
    prng_bytes(&p, &r, sizeof r);
    return r;
}

#define BYTES(array) slice_make(array, sizeof array)

/* The range never compacts its log, so its entries keep every segment. */
static void write_row(struct trial *t)
{
    struct row          r = row_of(t->rows + 1);
    struct raft_entry   entry = {.index = t->rows + 1, .term = 1, .data = BYTES(r.key)};
    struct engine_batch b;
    struct raft_batch   entries;

    raft_batch_init(&entries, NULL);
    assert_st_ok(raft_batch_append(&entries, RANGE, &entry));
    assert_st_ok(raft_log_write(engine_raft_log(t->engine), &entries, false));
    raft_batch_deinit(&entries);
    engine_batch_init(&b, NULL);
    assert_st_ok(engine_batch_put(&b, BYTES(r.key), 100, BYTES(r.value)));
    assert_st_ok(engine_commit(t->engine, &b, true));
    engine_batch_deinit(&b);
    t->rows++;
}

static void check_rows(const struct trial *t)
{
    assert_int_equal(raft_log_first(engine_raft_log(t->engine), RANGE), 1);
    assert_true(raft_log_last(engine_raft_log(t->engine), RANGE) >= t->rows);
    for (uint64_t i = 1; i <= t->rows; i++) {
        struct row          r = row_of(i);
        struct engine_value v;

        assert_st_ok(engine_get(t->engine, NULL, BYTES(r.key), 100, &v));
        assert_true(v.found && slice_eq(v.value, BYTES(r.value)));
    }
}

/* By the bytes of the file, not by what the engine believes. 0: it is not encrypted. */
static uint64_t key_of_file(const char *name, slice bytes)
{
    struct segment_header  segment;
    struct manifest_header manifest;
    uint64_t               number;

    switch (store_file_kind(name, &number)) {
    case STORE_FILE_LOG:
        return segment_header_take(bytes, &segment) ? segment.seal.key_id : 0;
    case STORE_FILE_MANIFEST:
        assert_st_ok(manifest_header_take(bytes, &manifest));
        return manifest.seal.key_id;
    case STORE_FILE_TABLE:
        return file_seal_get(bytes.data + bytes.size - TABLE_SEAL_FROM_END).key_id;
    default:
        return 0;
    }
}

static void check_files_have(struct env *env, uint64_t key_id)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char                **names;
    size_t                      count, sealed = 0;

    assert_st_ok(env_sleep_us(env, 30 * SECOND_US)); /* no file is half written */
    assert_st_ok(env_list_dir(env, "store", a, &names, &count));
    for (size_t i = 0; i < count; i++) {
        slice    bytes;
        uint64_t id;

        assert_st_ok(
            env_file_read_all(env, arena_printf(a, "store/%s", names[i]), 1 << 20, a, &bytes));
        id = key_of_file(names[i], bytes);
        if (id != 0 && id != key_id)
            fail_msg("%s has data key %llu", names[i], (unsigned long long)id);
        sealed += id != 0;
    }
    assert_true(sealed >= 3);
}

static struct engine_keys list_keys(const struct trial *t)
{
    struct engine_keys k;

    assert_st_ok(engine_list_keys(t->engine, &k));
    return k;
}

static void await_rewriting(struct env *env, struct trial *t, bool writes)
{
    for (int i = 0; list_keys(t).old_files > 0; i++) {
        assert_true(i < 100);
        if (writes)
            write_row(t);
        assert_st_ok(env_sleep_us(env, LOOK_US));
    }
}

static void fill(struct env *env, void *arg)
{
    struct trial *t = arg;

    assert_st_ok(open_with(env, t, keys[0]));
    while (t->rows < ROWS_BEFORE)
        write_row(t);
}

static void rotate(struct env *env, void *arg)
{
    struct trial *t = arg;

    assert_st_ok(engine_rotate_key(t->engine, keys[1]));
    t->has_rotated = true;
    await_rewriting(env, t, true);
    engine_close(t->engine);
}

/* Exactly one key opens the store, and an idle store finishes the rewriting by itself. */
static void recover(struct env *env, void *arg)
{
    struct trial *t = arg;
    status        st = open_with(env, t, keys[0]);

    if (st_ok(st)) {
        assert_false(t->has_rotated);
        assert_st_ok(engine_rotate_key(t->engine, keys[1]));
    } else {
        assert_st_code(st, ST_CONFIG_ERROR);
        assert_st_ok(open_with(env, t, keys[1]));
    }
    await_rewriting(env, t, false);
    check_files_have(env, 2);
    engine_close(t->engine);
    assert_st_ok(open_with(env, t, keys[1]));
    check_rows(t);
    engine_close(t->engine);
}

static void trial_init(struct trial *t, uint64_t seed)
{
    *t = (struct trial){.sim = sim_new(seed, NULL)};
    t->node = sim_add_node(t->sim, "a", sim_idle_main, NULL);
    sim_do(t->sim, t->node, fill, t);
}

/* False: the rotation had fewer steps. */
static bool crash_at(uint64_t seed, uint64_t step, enum sim_crash how)
{
    struct trial t;
    bool         has_crashed;

    trial_init(&t, seed);
    sim_crash_at_io(t.node, step, how);
    (void)sim_try(t.sim, t.node, rotate, &t);
    has_crashed = !sim_node_is_up(t.node);
    if (has_crashed) {
        sim_restart(t.node);
        sim_do(t.sim, t.node, recover, &t);
    }
    sim_free(t.sim);
    return has_crashed;
}

static void test_crashes(void **state)
{
    unsigned long long seed, last;

    (void)state;
    for (test_seed_range(&seed, &last, 1); test_at_seed(seed, last); seed++) {
        uint64_t step = 1;

        while (crash_at(seed, step, SIM_POWER_LOSS) && crash_at(seed, step, SIM_KILL))
            step++;
        assert_true(step > 40);
    }
}

static void rotate_often(struct env *env, void *arg)
{
    struct trial *t = arg;

    for (uint64_t id = 2; id <= 30; id++) {
        assert_st_ok(engine_rotate_key(t->engine, keys[id / 2 % 2]));
        for (uint64_t rows = env_rand_below(env, 150); rows > 0; rows--)
            write_row(t);
        assert_st_ok(env_sleep_us(env, env_rand_below(env, SECOND_US)));
        if (id % 3 == 0) {
            await_rewriting(env, t, true);
            check_files_have(env, id);
        }
    }
    check_rows(t);
    engine_close(t->engine);
}

static void hold_tables(struct env *env, void *arg)
{
    struct trial           *t = arg;
    struct engine_snapshot *s = engine_snapshot_take(t->engine);

    assert_int_equal(list_keys(t).old_size, 0);
    assert_st_ok(engine_rotate_key(t->engine, keys[1]));
    assert_st_ok(env_sleep_us(env, 30 * SECOND_US));
    assert_true(list_keys(t).old_size > 0);
    engine_snapshot_release(t->engine, s);
    await_rewriting(env, t, false);
    check_files_have(env, 2);
    engine_close(t->engine);
}

static void run(env_fn *fn)
{
    struct trial t;

    trial_init(&t, test_seed(1));
    sim_do(t.sim, t.node, fn, &t);
    sim_free(t.sim);
}

static void test_often(void **state)
{
    (void)state;
    run(rotate_often);
}

static void test_held(void **state)
{
    (void)state;
    run(hold_tables);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a crash at any step of a rotation loses nothing, and no file keeps an old key",
          test_crashes),
        T("rotations may overtake each other", test_often),
        T("tables that a reader holds count as old until they are deleted", test_held),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Erasure in a store that is in use, with a crash at each step. */
#include "env/file.h"
#include "storage/erase.h"
#include "storage/wal/raft_log.h"
#include "storage/store_files.h"
#include "tests/common/marks.h"
#include "tests/unit/env/sim_crashes.h"
#include "tests/unit/env/sim_fixture.h"

/* Keys begin with the letter of their table. Table "m" is erased. "d" was dropped, and no span
 * names it. */
enum { RANGE = 7, IDLE_RANGE = 8, SECRETS = 12, OLD = 10, ERASED_AT = 1000, NOW = 2000 };

enum secret_kind { COVERED_VALUE, DELETED_KEY, DROPPED_ROW, META_KEY, SECRET_KINDS };

struct trial {
    struct sim           *sim;
    struct sim_node      *node;
    struct engine_options options;
    struct engine        *engine;
    struct mark           secrets[SECRETS];
    uint64_t              rows_before, rows; /* that stay, acknowledged */
    uint64_t              entries;
    const char           *step;
    bool                  is_done;
};

static const struct erased_span spans[] = {
    {{"m", 1}, {"n", 1}, ERASED_AT},
    {{"mk", 2}, {"mp", 2}, OLD},
};

struct key {
    char text[32];
};

static struct key key_of(char table, uint64_t number)
{
    struct key k;

    snprintf(k.text, sizeof k.text, "%c%s", table, mark_of(number).text);
    return k;
}

static struct key row_key(uint64_t row)
{
    return key_of("amz"[row % 3], 1000 + row);
}

/* Through the range's log, as a replica does it. */
static void replicate(struct trial *t, struct engine_batch *b)
{
    struct raft_entry entry = {.index = ++t->entries, .term = 1, .data = engine_batch_encoded(b)};
    struct raft_batch entries;

    raft_batch_init(&entries, NULL);
    assert_st_ok(raft_batch_append(&entries, RANGE, &entry));
    assert_st_ok(raft_log_write(engine_raft_log(t->engine), &entries, false));
    raft_batch_deinit(&entries);
    assert_st_ok(engine_batch_set_applied(b, RANGE, entry.index));
    assert_st_ok(engine_commit(t->engine, b, true));
    engine_batch_deinit(b);
}

/* Two versions below the time of the erasure; in table "m" one more above it. */
static void write_row(struct trial *t)
{
    struct key          k = row_key(t->rows);
    struct engine_batch b;

    engine_batch_init(&b, NULL);
    if (k.text[0] != 'm' || t->rows < t->rows_before) {
        assert_st_ok(engine_batch_put(&b, slice_cstr(k.text), OLD, SLICE_LIT("first")));
        assert_st_ok(engine_batch_put(&b, slice_cstr(k.text), OLD + 1, SLICE_LIT("second")));
    }
    assert_st_ok(engine_batch_put(&b, slice_cstr(k.text), NOW, slice_cstr(k.text)));
    replicate(t, &b);
    t->rows++;
}

static void write_secret(struct trial *t, size_t i, bool takes_back)
{
    enum secret_kind kind = i % SECRET_KINDS;
    struct key k = key_of(kind == DROPPED_ROW ? 'd' : 'm', kind == COVERED_VALUE ? 100 + i : i);
    slice      key = slice_cstr(k.text), secret = slice_cstr(t->secrets[i].text);
    struct engine_batch b;

    engine_batch_init(&b, NULL);
    if (kind == META_KEY)
        assert_st_ok(takes_back ? engine_batch_delete_meta(&b, key)
                                : engine_batch_put_meta(&b, key, secret));
    else if (!takes_back)
        assert_st_ok(engine_batch_put(&b, key, OLD, secret));
    else if (kind == COVERED_VALUE)
        assert_st_ok(engine_batch_put(&b, key, ERASED_AT, SLICE_LIT("harmless")));
    else if (kind == DELETED_KEY)
        assert_st_ok(engine_batch_delete(&b, key, ERASED_AT));
    else
        assert_st_ok(engine_batch_clear_range(&b, SLICE_LIT("d"), SLICE_LIT("e")));
    replicate(t, &b);
}

static void write_idle_entry(struct trial *t)
{
    struct raft_batch b;

    raft_batch_init(&b, NULL);
    assert_st_ok(raft_batch_append(
        &b, IDLE_RANGE, &(struct raft_entry){.index = 1, .term = 1, .data = SLICE_LIT("stays")}));
    assert_st_ok(raft_log_write(engine_raft_log(t->engine), &b, true));
    raft_batch_deinit(&b);
}

/* The secrets and what takes them back come to lie in all levels. */
static void fill(struct env *env, void *arg)
{
    struct trial *t = arg;

    assert_st_ok(engine_open(env, &t->options, &t->engine));
    write_idle_entry(t);
    for (size_t i = 0; i < 2 * SECRETS; i++) {
        write_secret(t, i % SECRETS, i >= SECRETS);
        while (t->rows < t->rows_before * (i + 1) / (2 * SECRETS))
            write_row(t);
        raft_log_compact(engine_raft_log(t->engine), RANGE, t->entries / 2);
    }
    if (t->options.store_key == NULL)
        assert_non_null(marks_find(env, "store", t->secrets, SECRETS));
}

static void check_value(const struct trial *t, const struct key *k, hlc_ts ts, const char *value)
{
    struct engine_value v;

    assert_st_ok(engine_get(t->engine, NULL, slice_cstr(k->text), ts, &v));
    assert_int_equal(v.found, value != NULL);
    assert_true(value == NULL || slice_eq_cstr(v.value, value));
}

static void check_erased(struct env *env, struct trial *t)
{
    const char *file = marks_find(env, "store", t->secrets, SECRETS);

    if (file != NULL)
        fail_msg("seed %llu: %s has a secret", (unsigned long long)sim_seed(t->sim), file);
    assert_int_equal(raft_log_first(engine_raft_log(t->engine), IDLE_RANGE), 1);
    assert_int_equal(raft_log_last(engine_raft_log(t->engine), IDLE_RANGE), 1);
    for (uint64_t i = 0; i < t->rows; i++) {
        struct key k = row_key(i);
        bool       is_erased = k.text[0] == 'm';

        check_value(t, &k, NOW, k.text);
        check_value(t, &k, ERASED_AT, !is_erased || i < t->rows_before ? "second" : NULL);
        check_value(t, &k, OLD, is_erased ? NULL : "first");
    }
}

static void erase(struct env *env, void *arg)
{
    struct trial *t = arg;

    (void)env;
    raft_log_compact(engine_raft_log(t->engine), RANGE, t->entries);
    assert_st_ok(engine_checkpoint(t->engine));
    assert_st_ok(raft_log_truncate(engine_raft_log(t->engine)));
    assert_st_ok(engine_erase(t->engine, spans, ARRAY_LEN(spans), &t->step));
    t->is_done = true;
}

static void recover(struct env *env, void *arg)
{
    struct trial *t = arg;

    /* Before the opening, which deletes what it does not need. */
    if (t->is_done)
        assert_null(marks_find(env, "store", t->secrets, SECRETS));
    assert_st_ok(engine_open(env, &t->options, &t->engine));
    if (!t->is_done)
        erase(env, t);
    check_erased(env, t);
    engine_close(t->engine);
}

static void trial_init(struct trial *t, uint64_t seed, const uint8_t *key, uint64_t rows)
{
    *t = (struct trial){.sim = sim_new(seed, NULL),
                        .options = {.path = "store",
                                    .log_segment_size = 16 << 10,
                                    .memtable_size = 8 << 10,
                                    .table_size = 2 << 10,
                                    .level_size = 2 << 10,
                                    .store_key = key},
                        .rows_before = rows};
    for (size_t i = 0; i < SECRETS; i++)
        t->secrets[i] = mark_of(i);
    t->node = sim_add_node(t->sim, "a", sim_idle_main, NULL);
    sim_do(t->sim, t->node, fill, t);
}

static void finish_after_crash(struct trial *t)
{
    sim_crash_at_io(t->node, 0, SIM_KILL);
    sim_crash(t->node, SIM_POWER_LOSS);
    sim_restart(t->node);
    sim_do(t->sim, t->node, recover, t);
    sim_free(t->sim);
}

static void test_crashes(void **state)
{
    unsigned long long seed, last;

    (void)state;
    for (test_seed_range(&seed, &last, 1); test_at_seed(seed, last); seed++) {
        uint64_t step = 0;

        for (bool is_done = false; !is_done;) {
            struct trial t;

            trial_init(&t, seed, NULL, 90);
            step++;
            sim_crash_at_io(t.node, step, (step + seed) % 2 ? SIM_POWER_LOSS : SIM_KILL);
            (void)sim_try(t.sim, t.node, erase, &t);
            is_done = t.is_done;
            finish_after_crash(&t);
        }
        assert_true(step > 20);
    }
}

/* The rows of other tables have old versions, which hold back the garbage of ordinary
 * compactions. */
static void erase_beside_writes(struct env *env, void *arg)
{
    struct trial *t = arg;
    struct fiber *eraser;

    assert_st_ok(env_spawn(env, "eraser", erase, t, &eraser));
    while (!t->is_done) {
        write_row(t);
        assert_st_ok(env_sleep_us(env, env_rand_below(env, 3000)));
    }
    fiber_join(eraser);
    check_erased(env, t);
}

static void test_writes(void **state)
{
    static const uint8_t key[32] = "the key of a store under test...";
    unsigned long long   seed, last;

    (void)state;
    for (test_seed_range(&seed, &last, 4); test_at_seed(seed, last); seed++) {
        struct trial t;

        trial_init(&t, seed, seed % 4 == 1 ? key : NULL, 1500);
        sim_do(t.sim, t.node, erase_beside_writes, &t);
        finish_after_crash(&t);
    }
}

static void erase_beside_reader(struct env *env, void *arg)
{
    struct trial           *t = arg;
    struct engine_snapshot *s = engine_snapshot_take(t->engine);
    struct fiber           *eraser;

    assert_st_ok(env_spawn(env, "eraser", erase, t, &eraser));
    assert_st_ok(env_sleep_us(env, 30 * SECOND_US));
    assert_false(t->is_done);
    assert_string_equal(t->step, "waiting for files that are in use");
    engine_snapshot_release(t->engine, s);
    fiber_join(eraser);
    check_erased(env, t);
}

static void test_reader(void **state)
{
    struct trial t;

    (void)state;
    trial_init(&t, test_seed(1), NULL, 300);
    sim_do(t.sim, t.node, erase_beside_reader, &t);
    finish_after_crash(&t);
}

static void erase_twice(struct env *env, void *arg)
{
    struct trial *t = arg;
    uint64_t      bytes;

    erase(env, t);
    assert_st_ok(env_sleep_us(env, 30 * SECOND_US));
    bytes = metric_get(&engine_metrics(t->engine)->compaction_bytes);
    erase(env, t);
    bytes = metric_get(&engine_metrics(t->engine)->compaction_bytes) - bytes;
    assert_true(bytes <= 2 * t->options.table_size); /* for the meta keys */
}

static void test_clean_tables(void **state)
{
    struct trial t;

    (void)state;
    trial_init(&t, test_seed(1), NULL, 1500);
    sim_do(t.sim, t.node, erase_twice, &t);
    finish_after_crash(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("after a crash at any step an erasure can be repeated, and no file has a secret",
          test_crashes),
        T("an erasure ends while writes continue, and keeps what is outside its spans",
          test_writes),
        T("an erasure waits for a reader that holds old tables", test_reader),
        T("tables without garbage are not rewritten", test_clean_tables),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

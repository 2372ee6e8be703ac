/* History in every kind of engine: its thresholds, its size, and what it costs readers. */
#include "storage/history.h"
#include "tests/common/engine_world.h"

enum { KEY_SIZE = 12 };

/* A row's key is a letter for its table, and a number. */
static slice key_of(char scratch[KEY_SIZE], char table, unsigned row)
{
    snprintf(scratch, KEY_SIZE, "%c%07u", table, row % 10000000);
    return slice_cstr(scratch);
}

/* Write or delete the rows [from, to) at `ts`. */
static void change_rows(struct engine_world *w, char table, unsigned from, unsigned to, hlc_ts ts,
                        bool deletes)
{
    struct engine_batch b;
    char                scratch[KEY_SIZE], value[40];

    engine_batch_init(&b, NULL);
    for (unsigned row = from; row < to; row++) {
        slice key = key_of(scratch, table, row);

        snprintf(value, sizeof value, "%016llx", (row + ts * 7919) * 0x9e3779b97f4a7c15ull);
        assert_st_ok(deletes ? engine_batch_delete(&b, key, ts)
                             : engine_batch_put(&b, key, ts, slice_cstr(value)));
    }
    assert_st_ok(engine_commit(w->e, &b, false));
    engine_batch_deinit(&b);
}

/* `bounds` has two letters. */
static unsigned count(struct engine_world *w, const char *bounds, enum engine_iter_mode mode,
                      hlc_ts ts, bool backward)
{
    struct engine_iter_options o = {
        .mode = mode, .start = slice_make(bounds, 1), .end = slice_make(bounds + 1, 1), .ts = ts};
    struct engine_iter *it;
    unsigned            n = 0;

    assert_st_ok(engine_iter_open(w->e, &o, &it));
    assert_st_ok(backward ? engine_iter_last(it) : engine_iter_first(it));
    for (; it->valid; n++)
        assert_st_ok(backward ? engine_iter_prev(it) : engine_iter_next(it));
    engine_iter_close(it);
    return n;
}

static unsigned count_versions(struct engine_world *w, const char *bounds)
{
    return count(w, bounds, ENGINE_ITER_VERSIONS, HLC_TS_MAX, false);
}

/* Scans of table "a" at `ts` find so many rows, either way, and step over at most `passed`
 * entries. */
static void check_scans(struct engine_world *w, hlc_ts ts, unsigned rows, uint64_t passed)
{
    for (int backward = 0; backward < 2; backward++) {
        uint64_t before = engine_entries_passed(w->e);

        assert_int_equal(count(w, "ab", ENGINE_ITER_VISIBLE, ts, backward), rows);
        assert_in_range(engine_entries_passed(w->e) - before, 0, passed);
    }
}

static struct engine_span_bytes bytes_of(struct engine_world *w, const char *bounds,
                                         hlc_ts threshold)
{
    struct engine_span_bytes bytes;

    assert_st_ok(engine_span_bytes(w->e, slice_make(bounds, 1), slice_make(bounds + 1, 1),
                                   threshold, &bytes));
    return bytes;
}

static bool has_tables_in_virtual_time(const struct engine_world *w)
{
    return w->kind->place == PLACE_SIMULATED_DISK;
}

static void write_three_tables(struct engine_world *w, unsigned rows)
{
    for (hlc_ts ts = 1; ts <= 8; ts++) {
        for (char table = 'a'; table <= 'c'; table++)
            change_rows(w, table, 0, rows, ts, false);
    }
}

static void reclaim_follows_spans(struct engine_world *w)
{
    write_three_tables(w, 500);
    change_rows(w, 'a', 0, 100, 9, true);
    engine_gc_threshold(w->e, SLICE_LIT("a"), SLICE_LIT("b"), 9);
    engine_gc_threshold(w->e, SLICE_LIT("c"), SLICE_EMPTY, 5);
    assert_st_ok(engine_reclaim(w->e, SLICE_EMPTY, SLICE_EMPTY));
    assert_int_equal(count_versions(w, "ab"), 400);
    assert_int_equal(count_versions(w, "bc"), 8 * 500);
    assert_int_equal(count_versions(w, "cd"), 4 * 500);
}

/* Table "b" is cleared and then written again, so some of its keys are newer than the clear. */
static void reclaim_removes_cleared(struct engine_world *w)
{
    struct engine_batch b;
    uint64_t            before, after;

    write_three_tables(w, 1000);
    engine_gc_threshold(w->e, SLICE_EMPTY, SLICE_EMPTY, 1);
    assert_st_ok(engine_reclaim(w->e, SLICE_EMPTY, SLICE_EMPTY));
    assert_st_ok(engine_span_size(w->e, SLICE_LIT("b"), SLICE_LIT("c"), &before));
    engine_batch_init(&b, NULL);
    assert_st_ok(engine_batch_clear_range(&b, SLICE_LIT("b"), SLICE_LIT("c")));
    assert_st_ok(engine_commit(w->e, &b, false));
    engine_batch_deinit(&b);
    change_rows(w, 'b', 500, 510, 9, false);
    assert_st_ok(engine_reclaim(w->e, SLICE_LIT("b"), SLICE_LIT("c")));
    assert_st_ok(engine_span_size(w->e, SLICE_LIT("b"), SLICE_LIT("c"), &after));
    assert_in_range(after, 0, before / 4);
    assert_int_equal(count_versions(w, "ab"), 8 * 1000);
    assert_int_equal(count_versions(w, "bc"), 10);
    assert_int_equal(count_versions(w, "cd"), 8 * 1000);
}

static void many_thresholds(struct engine_world *w)
{
    enum { SPANS = 10000 };
    char start[KEY_SIZE], end[KEY_SIZE];

    for (hlc_ts ts = 1; ts <= 3; ts++)
        change_rows(w, 'a', 0, SPANS, ts, false);
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < SPANS; i++)
            engine_gc_threshold(w->e, key_of(start, 'a', i), key_of(end, 'a', i + 1),
                                round + 2 * (i % 2));
    }
    assert_st_ok(engine_reclaim(w->e, SLICE_EMPTY, SLICE_EMPTY));
    assert_int_equal(count_versions(w, "ab"), SPANS / 2 * 3 + SPANS / 2);
}

static void expired_history_leaves(struct engine_world *w)
{
    uint64_t compactions;

    if (!has_tables_in_virtual_time(w))
        return;
    write_three_tables(w, 2000);
    assert_st_ok(env_sleep_us(w->env, 5 * 1000 * 1000));
    engine_gc_threshold(w->e, SLICE_LIT("b"), SLICE_LIT("c"), 8);
    assert_st_ok(env_sleep_us(w->env, 5 * 1000 * 1000));
    assert_in_range(count_versions(w, "bc"), 2000, 4 * 2000);
    assert_int_equal(count_versions(w, "ab"), 8 * 2000);
    compactions = metric_get(&engine_metrics(w->e)->compactions);
    engine_gc_threshold(w->e, SLICE_LIT("b"), SLICE_LIT("c"), 9);
    assert_st_ok(env_sleep_us(w->env, 5 * 1000 * 1000));
    assert_int_equal(metric_get(&engine_metrics(w->e)->compactions), compactions);
}

static void sizes_tell_history(struct engine_world *w)
{
    struct engine_span_bytes bytes;

    change_rows(w, 'd', 0, 3000, 1, false);
    write_three_tables(w, 1000);
    bytes = bytes_of(w, "de", 0);
    assert_true(bytes.live > 2 * bytes.history);
    bytes = bytes_of(w, "ab", 8);
    assert_true(bytes.history > 2 * bytes.live);
    assert_true(bytes.expired > bytes.history / 2);
    assert_int_equal(bytes_of(w, "ab", 0).expired, 0);
}

static void deleted_head_is_jumped(struct engine_world *w)
{
    change_rows(w, 'a', 0, 20100, 1, false);
    if (engine_world_has_files(w))
        assert_st_ok(engine_checkpoint(w->e));
    change_rows(w, 'a', 0, 20000, 2, true);
    engine_await_survey(w->e);
    check_scans(w, 2, 100, 200);
    assert_int_equal(count(w, "ab", ENGINE_ITER_VISIBLE, 1, false), 20100);
    change_rows(w, 'a', 7000, 7001, 3, false);
    check_scans(w, 3, 101, 200);
}

static void steady_queue_stays_flat(struct engine_world *w)
{
    if (w->kind->place == PLACE_FILES)
        return;
    change_rows(w, 'a', 0, 20, 1, false);
    for (unsigned i = 0; i < 500; i++) {
        change_rows(w, 'a', 10 * i + 20, 10 * i + 30, 2 * i + 2, false);
        change_rows(w, 'a', 10 * i, 10 * i + 10, 2 * i + 3, true);
        check_scans(w, 2 * i + 3, 20, 150);
    }
}

static void old_versions_are_skipped(struct engine_world *w)
{
    if (engine_world_has_files(w) && !has_tables_in_virtual_time(w))
        return;
    for (hlc_ts ts = 1; ts <= 11; ts++)
        change_rows(w, 'a', 0, 1000, ts, false);
    check_scans(w, 11, 1000, 11 * 1000);
    if (has_tables_in_virtual_time(w))
        assert_st_ok(env_sleep_us(w->env, 5 * 1000 * 1000));
    check_scans(w, 11, 1000, 10);
    assert_int_equal(count_versions(w, "ab"), 11 * 1000);
}

/* Even rows are deleted early and odd ones late, so neighbouring blocks of history differ in
 * time. */
static void deleted_rows_stay_deleted(struct engine_world *w)
{
    enum { ROWS = 40, VERSIONS = 150 };

    for (unsigned row = 0; row < ROWS; row++) {
        for (hlc_ts ts = 1; ts <= VERSIONS; ts++)
            change_rows(w, 'a', row, row + 1, ts, false);
        change_rows(w, 'a', row, row + 1, VERSIONS + 1 + row % 2, true);
    }
    engine_gc_threshold(w->e, SLICE_EMPTY, SLICE_EMPTY, 2);
    assert_st_ok(engine_reclaim(w->e, SLICE_EMPTY, SLICE_EMPTY));
    check_scans(w, VERSIONS + 1, ROWS / 2, UINT32_MAX);
}

struct flusher {
    struct engine *e;
    bool           is_done;
};

static void flush_all(UNUSED struct env *env, void *flusher)
{
    struct flusher *f = flusher;

    assert_st_ok(engine_checkpoint(f->e));
    f->is_done = true;
}

static void flush_counts_once(struct engine_world *w)
{
    struct flusher f = {.e = w->e};
    struct fiber  *fiber;

    if (!engine_world_has_files(w))
        return;
    change_rows(w, 'a', 0, 100, 1, false);
    uint64_t before = bytes_of(w, "ab", 0).live, most = 0;

    assert_st_ok(env_spawn(w->env, "flusher", flush_all, &f, &fiber));
    while (!f.is_done) {
        uint64_t now = bytes_of(w, "ab", 0).live;

        most = MAX(most, now);
        assert_st_ok(env_sleep_us(w->env, 1));
    }
    fiber_join(fiber);
    uint64_t after = bytes_of(w, "ab", 0).live;

    assert_true(most <= MAX(before, after));
}

static const struct engine_case cases[] = {
    {"reclaiming drops what is below the threshold of each span", reclaim_follows_spans},
    {"reclaiming frees the disk space of a cleared span", reclaim_removes_cleared},
    {"10,000 spans keep thresholds of their own", many_thresholds},
    {"the expired history of one span leaves without writes, once", expired_history_leaves},
    {"the size of a span tells history from live data", sizes_tell_history},
    {"a flush does not count the memtable and its table together", flush_counts_once},
    {"the first read jumps over a deleted head", deleted_head_is_jumped},
    {"a read of a steady queue passes a bounded number of entries", steady_queue_stays_flat},
    {"a scan after ten updates of each row passes no old versions", old_versions_are_skipped},
    {"no version shows whose tombstone is in another block", deleted_rows_stay_deleted},
};

int main(void)
{
    return engine_suite_run("history", cases, ARRAY_LEN(cases));
}

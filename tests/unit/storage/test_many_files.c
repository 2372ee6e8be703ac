/* A store with ten times as many SSTables as the process may open, on real files and threads.
 * LINERA_FILES=40000 runs it with 4,096 descriptors. */
#include <sys/resource.h>

#include "env/worker.h"
#include "storage/ingest.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/reader.h"
#include "tests/common/test.h"

enum { WORKERS = 2, READERS = 4, ROWS_PER_LOAD = 500, VALUE_SIZE = 40 << 10, UPDATED_EVERY = 7 };

struct world {
    char                           dir[64];
    unsigned                       rows; /* one in each table */
    bool                           is_updated;
    struct engine                 *e;
    struct engine_shared_snapshot *shared;
};

struct row {
    char key[16], value[VALUE_SIZE];
};

static void make_row(struct row *r, unsigned i, bool is_updated)
{
    snprintf(r->key, sizeof r->key, "%08u", i);
    memset(r->value, is_updated && i % UPDATED_EVERY == 0 ? 'n' : 'o', sizeof r->value);
    memcpy(r->value, &i, sizeof i);
}

static slice value_of(const struct row *r)
{
    return slice_make(r->value, sizeof r->value);
}

static void open_store(struct env *env, struct world *w)
{
    struct engine_options o = {.path = w->dir, .table_size = 16, .cache_size = 1 << 20};

    assert_st_ok(engine_open(env, &o, &w->e));
}

static void load(const struct world *w, unsigned from, unsigned to)
{
    struct engine_builder *b;
    struct row             r;

    assert_st_ok(engine_builder_open(w->e, &(struct engine_builder_options){0}, &b));
    for (unsigned i = from; i < to; i++) {
        make_row(&r, i, false);
        assert_st_ok(engine_builder_put(b, slice_cstr(r.key), 1, value_of(&r)));
    }
    assert_st_ok(engine_ingest(w->e, b, 0, 0));
    engine_builder_close(b);
}

static void update_and_compact(const struct world *w)
{
    SCOPED(buf) struct buf scratch = {0};
    struct engine_batch    b;
    struct row             r;

    engine_batch_init(&b, NULL);
    for (unsigned i = 0; i < w->rows; i += UPDATED_EVERY) {
        make_row(&r, i, true);
        engine_batch_reset(&b);
        assert_st_ok(engine_batch_put(&b, slice_cstr(r.key), 2, value_of(&r)));
        assert_st_ok(engine_commit(w->e, &b, false));
    }
    engine_batch_deinit(&b);
    assert_st_ok(lsm_compact_span(
        lsm_of(w->e), lsm_span_of(&scratch, LSM_SPACE_DATA, SLICE_EMPTY, SLICE_EMPTY), HLC_TS_MAX));
    assert_true(metric_get(&engine_metrics(w->e)->compactions) > 0);
    assert_int_equal(metric_get(&engine_metrics(w->e)->compaction_failures), 0);
}

static void scan(const struct world *w)
{
    const struct lsm   *l = lsm_of(w->e);
    struct engine_iter *it;
    struct row          r;

    assert_true(version_table_count(l->set.current) >= w->rows);
    assert_st_ok(engine_iter_open(w->e, &(struct engine_iter_options){.ts = HLC_TS_MAX}, &it));
    assert_st_ok(engine_iter_first(it));
    for (unsigned i = 0; i < w->rows; i++) {
        make_row(&r, i, w->is_updated);
        assert_true(it->valid && slice_eq(it->value, value_of(&r)));
        assert_st_ok(engine_iter_next(it));
    }
    assert_false(it->valid);
    engine_iter_close(it);
    assert_int_equal(l->files.count, l->files.capacity);
}

struct reader {
    const struct world *w;
    struct env         *worker;
    struct fiber       *fiber;
    unsigned            right;
};

static void read_rows(struct env *env, void *arg)
{
    struct reader *x = arg;
    struct engine *e = engine_reader_open(env, x->w->e);
    struct row     r;

    for (uint64_t i = 0; i < x->w->rows; i++) {
        struct engine_value v;
        status              st;

        make_row(&r, (unsigned)(i * 7919 % x->w->rows), false);
        st = engine_get(e, engine_reader_use(e, x->w->shared), slice_cstr(r.key), HLC_TS_MAX, &v);
        x->right += st_ok(st) && slice_eq(v.value, value_of(&r));
        st_clear(st);
    }
    engine_reader_close(e);
}

static void call_reader(struct env *env, void *arg)
{
    struct reader *x = arg;

    (void)env;
    env_call(x->worker, read_rows, x);
}

static void read_during_compaction(struct env *env, struct world *w, struct env **workers)
{
    struct reader readers[READERS];

    w->shared = engine_share_snapshot(w->e, SLICE_EMPTY, SLICE_EMPTY);
    for (size_t i = 0; i < READERS; i++) {
        readers[i] = (struct reader){.w = w, .worker = workers[i % WORKERS]};
        assert_st_ok(env_spawn(env, "reader", call_reader, &readers[i], &readers[i].fiber));
    }
    update_and_compact(w);
    for (size_t i = 0; i < READERS; i++) {
        fiber_join(readers[i].fiber);
        assert_int_equal(readers[i].right, w->rows);
    }
    engine_unshare_snapshot(w->e, w->shared);
    w->is_updated = true;
    assert_true(metric_get(&lsm_of(w->e)->metrics.table_reopens) > w->rows / 2);
}

static void store_main(struct env *env, void *arg)
{
    struct world *w = arg;
    struct env   *workers[WORKERS];
    uint64_t      from_us;

    for (size_t i = 0; i < WORKERS; i++)
        assert_st_ok(worker_start(env, &workers[i]));
    open_store(env, w);
    for (unsigned i = 0; i < w->rows; i += ROWS_PER_LOAD)
        load(w, i, MIN(i + ROWS_PER_LOAD, w->rows));
    scan(w);
    read_during_compaction(env, w, workers);
    engine_close(w->e);
    from_us = env_mono_us(env);
    open_store(env, w);
    print_message("reopened %zu tables in %u ms\n", version_table_count(lsm_of(w->e)->set.current),
                  (unsigned)((env_mono_us(env) - from_us) / 1000));
    scan(w);
    engine_close(w->e);
    for (size_t i = WORKERS; i > 0; i--)
        worker_stop(workers[i - 1]);
    env_stop(env);
}

static void many_files(void **state)
{
    const char  *files = getenv("LINERA_FILES");
    struct world w = {.dir = "/tmp/linera-many-files-XXXXXX",
                      .rows = files != NULL ? (unsigned)strtoul(files, NULL, 10) : 1250};
    rlim_t       limit = (rlim_t)w.rows * 4096 / 40000;
    struct env  *env;

    (void)state;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit, limit}), 0);
    assert_non_null(mkdtemp(w.dir));
    assert_st_ok(env_new(NULL, &env));
    assert_st_ok(env_spawn(env, "store", store_main, &w, NULL));
    env_run(env);
    env_free(env);
    test_remove_directory(w.dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a store with more files than descriptors is read, compacted and reopened", many_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

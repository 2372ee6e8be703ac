/* Latches, garbage collection, scans and refresh at the range. */
#include "tests/common/txn_fixture.h"

#include "kv/util/hash.h"
#include "kv/store/eval/eval_internal.h"
#include "range/keys.h"
#include "txn/reuse.h"
#include "txn/txn_internal.h"

static struct latch_point point(const char *key)
{
    return (struct latch_point){.key = slice_cstr(key), .hash = key_hash(slice_cstr(key))};
}

struct waiter {
    struct latches *latches;
    struct latch   *latch; /* NULL: read `key` at `ts` */
    const char     *key;
    hlc_ts          ts;
    bool            done;
};

static void wait_main(struct env *env, void *arg)
{
    struct waiter *w = arg;

    (void)env;
    if (w->latch != NULL)
        assert_st_ok(latches_acquire(w->latches, w->latch));
    else
        assert_st_ok(latches_wait_point(w->latches, slice_cstr(w->key),
                                        key_hash(slice_cstr(w->key)), w->ts));
    w->done = true;
}

static void settle(struct env *env)
{
    for (int i = 0; i < 10; i++)
        env_yield(env);
}

TXN_TEST(latches)
{
    struct latches     l;
    struct latch_point ab[] = {point("a"), point("b")}, bc[] = {point("b"), point("c")};
    struct latch       first = {.points = ab, .point_count = 2, .txn_id = 7};
    struct latch       second = {.points = bc, .point_count = 2};
    struct waiter      writer = {.latches = &l, .latch = &second};
    struct waiter      above = {.latches = &l, .key = "a", .ts = 10};
    struct waiter      below = {.latches = &l, .key = "a", .ts = 9};
    struct waiter      other = {.latches = &l, .key = "x", .ts = 99};
    struct waiter     *all[] = {&writer, &above, &below, &other};

    latches_init(&l, f->env);
    assert_st_ok(latches_acquire(&l, &first));
    first.ts = 10;
    for (size_t i = 0; i < 4; i++)
        assert_st_ok(env_spawn(f->env, "waiter", wait_main, all[i], NULL));
    settle(f->env);
    assert_true(below.done && other.done);
    assert_false(above.done || writer.done);
    assert_true(latches_written_point(&l, 0, SLICE_LIT("b"), key_hash(SLICE_LIT("b")), 9, 10));
    assert_false(latches_written_point(&l, 0, SLICE_LIT("b"), key_hash(SLICE_LIT("b")), 10, 11));
    assert_false(latches_written_point(&l, 7, SLICE_LIT("b"), key_hash(SLICE_LIT("b")), 9, 10));
    assert_true(latches_written_span(&l, 0, SLICE_LIT("aa"), SLICE_EMPTY, 9, 10));
    assert_false(latches_written_span(&l, 0, SLICE_LIT("aa"), SLICE_LIT("b"), 9, 10));
    latches_release(&l, &first);
    settle(f->env);
    assert_true(above.done && writer.done);
    latches_release(&l, &second);
    latches_deinit(&l);
}

TXN_TEST(gc)
{
    struct engine_stats stats;

    for (int i = 0; i < 100; i++)
        txn_fixture_put(f, "hot", "value");
    txn_fixture_put(f, "cold", "value");
    DIALOGUE(f, "a begin", "a put gone 1", "a commit", "a begin", "a delete gone", "a commit");
    DIALOGUE(f, "- gc");
    engine_stats(f->engine, &stats);
    assert_int_equal(stats.entries, 2);
    assert_true(eval_gc_threshold(f->evaluator) > 0);
    assert_string_equal(txn_fixture_get(f, "hot"), "value");

    struct txn_options options = {.as_of = eval_gc_threshold(f->evaluator) - 1};
    struct txn        *t;
    slice              value;
    bool               found;

    assert_st_ok(txn_begin(f->txns, &options, &t));
    assert_st_code(txn_get(t, SLICE_LIT("hot"), f->arena, &value, &found), ST_WRONG_STATE);
    txn_free(t);
}

TXN_TEST(gc_in_background)
{
    struct txn_fixture  g = {0};
    struct eval_options options = {.gc_retention_us = 1000, .gc_interval_us = 1000};
    struct engine_stats stats;

    txn_fixture_open(&g, f->env, &options);
    for (int i = 0; i < 1000; i++)
        txn_fixture_put(&g, "hot", "value");
    for (int i = 0; i < 1000; i++) {
        engine_stats(g.engine, &stats);
        if (stats.entries == 1)
            break;
        assert_st_ok(env_sleep_us(f->env, 1000));
    }
    assert_int_equal(stats.entries, 1);
    txn_fixture_close(&g);
}

TXN_TEST(scan_ends)
{
    /* A limit reached exactly at the end is not the end. */
    struct kv_read read = {.ts = HLC_TS_MAX - 1, .limit = HLC_TS_MAX - 1, .untracked = true};

    txn_fixture_put(f, "a", "1");
    txn_fixture_put(f, "b", "1");
    txn_fixture_put(f, "c", "1");
    for (size_t max = 1; max <= 4; max++) {
        for (int reverse = 0; reverse < 2; reverse++) {
            struct kv_scan scan = {.start = SLICE_LIT("a"),
                                   .end = SLICE_LIT("d"),
                                   .reverse = reverse != 0,
                                   .rows_max = max,
                                   .bytes_max = 1000,
                                   .arena = f->arena};
            size_t         seen = 0;

            do {
                assert_st_ok(eval_scan(f->evaluator, &read, &scan));
                seen += scan.row_count;
                if (scan.reverse)
                    scan.end = scan.resume;
                else
                    scan.start = scan.resume;
            } while (scan.ended == KV_SCAN_LIMIT);
            assert_int_equal(seen, 3);
        }
    }
}

TXN_TEST(uncertain)
{
    /* A write under the lease of another node may have been acknowledged before the read began, if
     * it is within the uncertainty interval: the read moves up to it, or fails when it cannot. */
    txn_fixture_put(f, "x", "1");
    f->txns->uncertainty = true;
    DIALOGUE(f, "a begin", "a get y -> none", "b begin", "b put x 2", "b commit", "- newlease",
             "a get x -> 2", "a scan w z -> x=2", "a commit", "a begin", "a get x -> 2", "b begin",
             "b put x 3", "b put y 3", "b commit", "- newlease", "a get y -> 40001", "a rollback",
             "a begin snapshot", "a scan w z -> x=3 y=3", "b begin", "b put z 1", "b commit",
             "- newlease", "a get z -> 1", "b begin", "b put x 4", "b put z 2", "b commit",
             "- newlease", "a get z -> 40001", "a rollback", "a begin", "b begin",
             "a get q -> none", "b delete x", "b commit", "- newlease", "a scan w z -> y=3",
             "a commit", "a begin rc", "a get y -> 3", "b begin", "b put y 4", "b commit",
             "- newlease", "a scan w z -> 40001", "a rollback");
}

/* What was written under this store's own lease and is above the read was not acknowledged before
 * the read began. */
TXN_TEST(certain)
{
    txn_fixture_put(f, "x", "1");
    f->txns->uncertainty = true;
    DIALOGUE(f, "a begin", "a get y -> none", "b begin", "b put x 2", "b commit", "a get x -> 1",
             "a scan w z -> x=1", "a commit");
}

struct late_read {
    struct txn_fixture *f;
    struct kv_read      read;
    bool                scans;
    enum status_code    code;
};

static void late_read_main(struct env *env, void *arg)
{
    struct late_read   *r = arg;
    slice               key = SLICE_LIT("x");
    struct engine_value v;
    struct kv_scan      scan = {.start = key,
                                .end = SLICE_LIT("y"),
                                .rows_max = 1,
                                .bytes_max = SIZE_MAX,
                                .arena = r->f->arena};
    status              st = r->scans ? eval_scan(r->f->evaluator, &r->read, &scan)
                                      : eval_get(r->f->evaluator, &r->read, key, key_hash(key), &v);

    (void)env;
    r->code = status_code(st);
    st_clear(st);
}

/* The reader stands for a gateway that has fallen silent, and so holds no threshold back. */
TXN_TEST(gc_beside_wait)
{
    for (int scans = 0; scans < 2; scans++) {
        struct latch_point x = point("x");
        struct latch       latch = {.points = &x, .point_count = 1};
        struct late_read   r = {.f = f, .scans = scans};
        struct fiber      *reader;

        txn_fixture_put(f, "x", "1");
        r.read.ts = r.read.limit = hlc_last(f->clock);
        txn_fixture_put(f, "x", "2");
        assert_st_ok(latches_acquire(&f->evaluator->latches, &latch));
        latch.ts = r.read.ts;
        assert_st_ok(env_spawn(f->env, "reader", late_read_main, &r, &reader));
        settle(f->env);
        assert_st_ok(eval_gc_run(f->evaluator, hlc_last(f->clock)));
        latches_release(&f->evaluator->latches, &latch);
        fiber_join(reader);
        assert_int_equal(r.code, ST_SERIALIZATION);
    }
}

/* The sweep for abandoned parts goes by `made`. */
TXN_TEST(age_of_part)
{
    struct eval_commit          c = {.txn_id = 7};
    struct engine_batch         batch;
    const struct durable_latch *part;
    slice                       key = SLICE_LIT("x");
    hlc_ts                      later;

    assert_int_equal(replicator_find(f->replicator, key, &c.lease, &(uint64_t){0}), RANGE_HERE);
    engine_batch_init(&batch, env_heap(f->env));
    assert_st_ok(hlc_now(f->clock, &c.ts));
    assert_st_ok(hlc_now(f->clock, &later));
    assert_st_ok(engine_batch_put(&batch, key, c.ts, SLICE_LIT("1")));
    assert_st_ok(eval_prepare(f->evaluator, &c, SLICE_LIT("a"), engine_batch_encoded(&batch), 0));
    part = CONTAINER_OF(f->evaluator->durable.all.next, struct durable_latch, link);
    assert_true(c.ts < later && part->made >= later);
    assert_st_ok(eval_resolve(f->evaluator, &c.lease, key, c.txn_id, 0));
    engine_batch_deinit(&batch);
}

/* Whether `t` may reuse a read at `ts` of [x, end). */
static bool reuses(struct txn *t, hlc_ts ts, slice end)
{
    struct recorded_reads reads = {ts, &(struct kv_span){SLICE_LIT("x"), end}, 1};
    bool                  is_valid;

    assert_st_ok(txn_reuse_reads(t, &reads, &is_valid));
    return is_valid;
}

TXN_TEST(reuse)
{
    struct txn *t;
    hlc_ts      ts;

    f->txns->uncertainty = true;
    txn_fixture_put(f, "x", "1");
    assert_st_ok(txn_begin(f->txns, NULL, &t));
    ts = txn_read_ts(t);
    assert_true(reuses(t, ts, SLICE_LIT("y")));
    t->limit_ts = HLC_TS_MAX;
    DIALOGUE(f, "a begin", "a delete x", "a commit");
    assert_false(reuses(t, ts, SLICE_LIT("y")));
    assert_false(reuses(t, ts, SLICE_LIT("x\0")));
    txn_free(t);
    DIALOGUE(f, "- gc");
    assert_st_ok(txn_begin(f->txns, NULL, &t));
    assert_false(reuses(t, ts, SLICE_LIT("y")));
    txn_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("latches keep writers apart, and readers at or above them out", latches),
        T("garbage is collected, and reads below the GC threshold fail", gc),
        T("a read fails if the GC threshold passes it while it waits", gc_beside_wait),
        T("the background fiber keeps a hot key small", gc_in_background),
        T("a part is as old as its preparation, however old its timestamp is", age_of_part),
        T("limits do not hide the end of a scan", scan_ends),
        T("uncertain versions are seen or are an error", uncertain),
        T("versions of the own lease are never uncertain", certain),
        T("reads are not reused past an uncertain deletion, or a collected one", reuse),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

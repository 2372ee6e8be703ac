/* Transactions whose writes do not stay in memory, on every kind of engine: those without tables
 * keep all of it there. */
#include "storage/spill_runs.h"

#include "kv/store/eval/eval.h"
#include "range/keys.h"
#include "tests/common/engine_world.h"
#include "tests/common/txn_model.h"
#include "txn/row_move.h"

static status lock_seen(struct txn *t, const char *key, struct arena *a, struct txn_row *out)
{
    slice at = slice_cstr(key);

    return txn_get_row_for(t, &at, LOCK_UPDATE, LOCK_WAIT, true, a, out);
}

static void open_fixture(struct txn_fixture *f, struct engine_world *w)
{
    *f = (struct txn_fixture){.engine = w->e};
    txn_fixture_open(f, w->env, NULL);
    txn_system_set_buffer_size(f->txns, 1);
}

static void random_transactions(struct engine_world *w)
{
    struct txn_fixture f;

    open_fixture(&f, w);
    txn_model_run(&f, test_seed(8), 150, true);
    txn_fixture_close(&f);
    if (engine_world_has_files(w)) /* else all of it stayed in memory */
        assert_true(metric_get(&engine_metrics(w->e)->ingests) > 50);
}

/* A row of table 52. */
#define ROW(name) "\x05\x01\x34\x01\x01" name

static void locks(struct engine_world *w)
{
    struct txn_fixture f;

    open_fixture(&f, w);
    txn_fixture_put(&f, ROW("m"), "0");
    DIALOGUE(&f, "b begin rc -> ok", "b getfor " ROW("m") " update -> 0", "a begin rc -> ok",
             "a put " ROW("b") " 1 -> ok", "a put " ROW("d") " 1 -> ok",
             "a put " ROW("x") " 1 -> ok", "c begin rc -> ok",
             "c getfor " ROW("b") " update nowait -> 55P03", "c rollback -> ok", "c begin rc -> ok",
             "c getfor " ROW("d") " update skip -> skipped", "c put " ROW("x") " 2 -> blocked",
             "b put " ROW("m") " 1 -> ok", "b commit -> ok", "a commit -> ok", "c wakes -> ok",
             "c get " ROW("x") " -> 1", "c step -> ok", "c get " ROW("x") " -> 2",
             "c commit -> ok");
    txn_fixture_close(&f);
}

static void deadlock(struct engine_world *w)
{
    struct txn_fixture f;

    open_fixture(&f, w);
    DIALOGUE(&f, "a begin rc -> ok", "a put " ROW("a") " 1 -> ok", "a put " ROW("b") " 1 -> ok",
             "b begin rc -> ok", "b put " ROW("x") " 1 -> ok", "b put " ROW("y") " 1 -> ok",
             "a put " ROW("x") " 2 -> blocked", "b put " ROW("a") " 2 -> 40P01", "a wakes -> ok",
             "b rollback -> ok", "a commit -> ok");
    txn_fixture_close(&f);
}

static void reads_of_others(struct engine_world *w)
{
    struct txn_fixture f;

    open_fixture(&f, w);
    txn_fixture_put(&f, ROW("a"), "0");
    txn_fixture_put(&f, ROW("b"), "0");
    /* Write skew: one of the two must fail. */
    DIALOGUE(&f, "a begin -> ok", "b begin -> ok", "a get " ROW("b") " -> 0",
             "b get " ROW("a") " -> 0", "a put " ROW("a") " 1 -> ok", "a put " ROW("c") " 1 -> ok",
             "b put " ROW("b") " 1 -> ok", "b put " ROW("d") " 1 -> ok", "a commit -> ok",
             "b commit -> 40001");
    txn_fixture_close(&f);
}

/* A transaction that has left memory, and has a snapshot. */
static struct txn *begin_large(struct txn_fixture *f)
{
    struct txn *t;

    assert_st_ok(txn_begin(f->txns, &(struct txn_options){.isolation = TXN_READ_COMMITTED}, &t));
    for (char key[] = ROW("a0"); key[sizeof key - 2] <= '3'; key[sizeof key - 2]++)
        assert_st_ok(txn_put(t, slice_cstr(key), slice_cstr("1")));
    txn_step(t);
    (void)txn_read_ts(t);
    return t;
}

static void lock_span(struct txn *t, const char *first, const char *last)
{
    assert_st_ok(txn_lock_seen_span(t, slice_cstr(first), slice_cstr(last)));
}

static void spans_at_once(struct engine_world *w)
{
    struct txn_fixture f;
    struct txn        *t;
    struct txn_row     row;

    if (!engine_world_has_files(w))
        return;
    open_fixture(&f, w);
    for (char key[] = ROW("c"); key[sizeof key - 2] <= 't'; key[sizeof key - 2]++)
        txn_fixture_put(&f, key, "0");
    t = begin_large(&f);
    assert_true(txn_locks_spans(t));
    txn_fixture_put(&f, ROW("h"), "1");

    lock_span(t, ROW("c"), ROW("e"));
    DIALOGUE(&f, "b begin", "b lock " ROW("d") " keyshare nowait -> 55P03", "b rollback");
    assert_st_ok(lock_seen(t, ROW("d"), f.arena, &row));
    assert_true(row.found && !row.changed);
    assert_st_ok(txn_delete(t, slice_cstr(ROW("d"))));

    lock_span(t, ROW("g"), ROW("i")); /* a row has changed there */
    assert_st_ok(lock_seen(t, ROW("h"), f.arena, &row));
    assert_true(row.found && row.changed);

    {
        struct txn *other;

        assert_st_ok(txn_begin(f.txns, NULL, &other));
        assert_st_ok(txn_lock(other, slice_cstr(ROW("n")), LOCK_KEY_SHARE, LOCK_WAIT, NULL));
        lock_span(t, ROW("m"), ROW("o"));
        txn_set_lock_timeout(t, 1);
        assert_st_code(lock_seen(t, ROW("n"), f.arena, &row), ST_LOCK_NOT_AVAILABLE);
        txn_free(other);
    }
    assert_st_ok(txn_commit(t));
    txn_free(t);
    assert_string_equal(txn_fixture_get(&f, ROW("d")), "none");
    txn_fixture_close(&f);
}

static const struct engine_case cases[] = {
    {"transactions of one client do what a map with undo does", random_transactions},
    {"others wait for the locks of spilled writes", locks},
    {"a deadlock over the locks of spilled writes is found", deadlock},
    {"what a spilled transaction has read must be unchanged", reads_of_others},
    {"one lock serves a span only if nobody has locked or changed it", spans_at_once},
};

int main(void)
{
    return engine_suite_run("spilled transactions", cases, ARRAY_LEN(cases));
}

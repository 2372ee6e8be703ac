/* The scan of versions between two times. */
#include "tests/common/txn_fixture.h"
#include "kv/feed.h"
#include "txn/versions.h"

struct seen {
    size_t of_hot, others, bases, tombstones;
    hlc_ts last_ts;
};

static status note(void *ctx, const struct kv_version *v)
{
    struct seen *s = ctx;

    if (v->is_base) {
        assert_true(slice_eq(v->value, slice_cstr("base")));
        s->bases++;
    } else if (slice_eq(v->key, slice_cstr("hot"))) {
        assert_true(s->of_hot++ == 0 || v->ts < s->last_ts);
        s->last_ts = v->ts;
    } else {
        s->others++;
        s->tombstones += v->is_tombstone;
    }
    return STATUS_OK;
}

static hlc_ts now(struct txn_fixture *f)
{
    hlc_ts ts;

    assert_st_ok(hlc_now(f->clock, &ts));
    return ts;
}

/* A page has 1,024 rows. */
TXN_TEST(page_ends_in_a_key)
{
    static const size_t counts[] = {1, 1023, 1024, 1025, 2048};

    for (size_t k = 0; k < ARRAY_LEN(counts); k++) {
        struct seen s = {0};
        struct txn *t;

        txn_fixture_put(f, "hot", "base");
        txn_fixture_put(f, "idle", "base");
        txn_fixture_put(f, "lost", "base");
        assert_st_ok(txn_begin(f->txns, &(struct txn_options){.as_of = now(f)}, &t));
        for (size_t i = 0; i < counts[k]; i++)
            txn_fixture_put(f, "hot", "v");
        DIALOGUE(f, "a begin -> ok", "a delete lost -> ok", "a commit -> ok");
        hlc_ts to = now(f);

        txn_fixture_put(f, "idle", "too late");
        assert_st_ok(txn_scan_versions(t, &(struct kv_span){slice_cstr("a"), slice_cstr("z")}, 1,
                                       to, note, &s));
        txn_free(t);
        assert_int_equal(s.of_hot, counts[k]);
        assert_int_equal(s.others, 1);
        assert_int_equal(s.tombstones, 1);
        assert_int_equal(s.bases, 2);
    }
}

TXN_TEST(feed_without_replication)
{
    const struct kv_span spans[] = {{slice_cstr("a"), slice_cstr("i")}, {.start = slice_cstr("l")}};
    struct seen          s = {0};
    struct kv_feed      *feed;
    uint64_t             scans;

    txn_fixture_put(f, "lost", "base");
    feed = kv_feed_open(txn_system_kv(f->txns), spans, ARRAY_LEN(spans), now(f));
    txn_fixture_put(f, "before the first poll", "v");
    assert_st_ok(kv_feed_read(feed, now(f), note, &s));
    assert_int_equal(s.others, 1);

    txn_fixture_put(f, "hot", "v");
    hlc_ts to = now(f);

    DIALOGUE(f, "a begin -> ok", "a delete lost -> ok", "a commit -> ok");
    assert_st_ok(kv_feed_read(feed, to, note, &s));
    assert_int_equal(kv_feed_resolved(feed), to);
    assert_int_equal(s.of_hot, 1);
    assert_int_equal(s.tombstones, 0);
    assert_st_ok(kv_feed_read(feed, now(f), note, &s));
    assert_int_equal(s.tombstones, 1);
    assert_int_equal(s.bases, 1);

    scans = kv_feed_stats(feed).scans;
    txn_fixture_put(f, "in no span", "v");
    assert_st_ok(kv_feed_read(feed, now(f), note, &s));
    assert_int_equal(kv_feed_stats(feed).scans, scans);
    assert_int_equal(s.of_hot + s.others, 3);
    kv_feed_close(feed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("each version and each base comes once, wherever a page ends", page_ends_in_a_key),
        T("a feed needs neither Raft nor RPC, and scans only its changed spans",
          feed_without_replication),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

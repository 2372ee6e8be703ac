/* Range feeds and watches on complete nodes (lib/kv/feed.h, lib/kv/watch.h). */
#include "tests/sim/by_row_lab.h"

#include "kv/feed.h"
#include "kv/watch.h"
#include "range/keys.h"
#include "range/replica/store.h"
#include "retention/windows.h"
#include "rpc/rpc_internal.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "txn/txn.h"

#define FAULT(name) (1u << SIMULATION_##name)

static void open_nodes(struct world *w, size_t nodes)
{
    *w = (struct world){0};
    w->lab =
        lab_open(&(struct simulation_options){.seed = test_seed(1), .nodes = nodes, .workers = 2},
                 &w->report);
    w->in[A] = lab_session(w->lab, 1);
    w->in[B] = lab_session(w->lab, 1);
    must(w->in[A], "CREATE TABLE t (k int PRIMARY KEY, v int)");
    must(w->in[A], "INSERT INTO t VALUES (1, 0), (2, 0)");
    lab_pass(w->lab, 2 * SECOND_US);
}

/* ---- a feed of all tables ---- */

struct reader {
    struct lab     *lab;
    size_t          machine;
    struct kv_feed *feed;
    /* The last interval. */
    struct delivery {
        enum status_code code;
        uint64_t         versions, tombstones, bases, polls, scans, lag_us;
        hlc_ts           least, greatest;
    } got;
};

static status count_version(void *delivery, const struct kv_version *v)
{
    struct delivery *n = delivery;

    n->bases += v->is_base;
    if (v->is_base)
        return STATUS_OK;
    n->versions++;
    n->tombstones += v->is_tombstone;
    n->least = MIN(n->least, v->ts);
    n->greatest = MAX(n->greatest, v->ts);
    return STATUS_OK;
}

static void read_main(struct env *env, void *reader)
{
    SCOPED(buf) struct buf start = {0}, end = {0};
    struct reader         *r = reader;
    struct kv             *kv = node_kv(lab_node(r->lab, r->machine));
    struct kv_feed_stats   before;
    hlc_ts                 to;
    status                 st;

    key_append_table(&start, 0);
    key_append_table(&end, HISTORY_UNKEPT_FROM);
    assert_st_ok(kv_feed_choose_ts(kv, 0, &to));
    if (r->feed == NULL)
        r->feed =
            kv_feed_open(kv, &(struct kv_span){buf_slice(&start), buf_slice(&end)}, 1, to - 1);
    before = kv_feed_stats(r->feed);
    r->got = (struct delivery){.least = HLC_TS_MAX};
    st = kv_feed_read(r->feed, to, count_version, &r->got);
    r->got.code = status_code(st);
    r->got.polls = kv_feed_stats(r->feed).polls - before.polls;
    r->got.scans = kv_feed_stats(r->feed).scans - before.scans;
    r->got.lag_us = env_wall_us(env) - hlc_wall_us(kv_feed_resolved(r->feed));
    st_clear(st);
}

static struct delivery try_next(struct reader *r)
{
    lab_pass(r->lab, SECOND_US);
    lab_run(r->lab, r->machine, read_main, r);
    return r->got;
}

static struct delivery next(struct reader *r)
{
    assert_int_equal(try_next(r).code, status_code(STATUS_OK));
    return r->got;
}

/* The first two intervals scan everything. */
static struct reader subscribe(struct world *w, size_t machine)
{
    struct reader r = {.lab = w->lab, .machine = machine};

    assert_int_equal(next(&r).versions, 0);
    assert_int_equal(next(&r).versions, 0);
    return r;
}

static void transactions(UNUSED void **state)
{
    for (size_t nodes = 1; nodes <= 3; nodes += 2) {
        struct world  w;
        struct reader r;

        open_nodes(&w, nodes);
        r = subscribe(&w, nodes);
        must(w.in[A], "UPDATE t SET v = 1 WHERE k = 1; DELETE FROM t WHERE k = 2; "
                      "INSERT INTO t VALUES (3, 0)");
        assert_int_equal(next(&r).versions, 3);
        assert_int_equal(r.got.tombstones, 1);
        assert_int_equal(r.got.bases, 2);
        assert_int_equal(r.got.least, r.got.greatest);
        assert_in_range(r.got.lag_us, 1, 500 * MS);
        assert_int_equal(next(&r).scans, 0);

        /* A lone node ingests SSTables, and a cluster stages the writes. */
        for (unsigned i = 0; i < 2; i++)
            txn_system_set_buffer_size(
                sql_server_background(node_worker_sql(lab_node(w.lab, 1), i))->txns, 4096);
        must(w.in[A], "INSERT INTO t SELECT g, g FROM generate_series(10, 3009) g");
        assert_int_equal(next(&r).versions, 3000);
        assert_int_equal(r.got.least, r.got.greatest);
        close_world(&w);
    }
}

static void lost_history(UNUSED void **state)
{
    struct world  w;
    struct reader r;
    hlc_ts        resolved;

    open_nodes(&w, 1);
    r = subscribe(&w, 1);
    must(w.in[A], "UPDATE t SET v = 1");
    lab_pass(w.lab, 70 * SECOND_US); /* the subscription expires */
    assert_int_equal(next(&r).versions, 2);
    resolved = kv_feed_resolved(r.feed);
    must(w.in[A], "ALTER TABLE t SET (gc_window = '1s')");
    must(w.in[A], "UPDATE t SET v = 2");
    lab_pass(w.lab, 10 * SECOND_US);
    assert_int_equal(try_next(&r).code, ST_INVALID_PARAMETER_VALUE);
    assert_int_equal(kv_feed_resolved(r.feed), resolved);
    close_world(&w);
}

/* ---- costs ---- */

struct splitting {
    struct lab *lab;
    uint64_t    count;
};

static void split_main(struct env *env, void *splitting)
{
    const struct splitting *x = splitting;
    struct store           *store = node_store(lab_node(x->lab, 1));

    for (uint64_t id = 1000000 + x->count; id > 1000000; id--) {
        SCOPED(buf) struct buf key = {0};
        struct range_info      r;

        key_append_table(&key, id);
        assert_true(store_range_of(store, buf_slice(&key), &r));
        assert_st_ok(store_split(store, r.desc->id, buf_slice(&key), id));
        assert_st_ok(env_sleep_us(env, 20 * MS));
        assert_st_ok(store_transfer_lease(store, id, lab_node_id(x->lab, 2 + id % 2)));
    }
}

static void many_ranges(UNUSED void **state)
{
    for (uint64_t count = 5; count <= 50; count *= 10) {
        struct world  w;
        struct reader r;

        open_nodes(&w, 3);
        assert_true(lab_gather_leases(w.lab, 1));
        lab_run(w.lab, 1, split_main, &(struct splitting){w.lab, count});
        r = subscribe(&w, 2);
        for (int i = 0; i < 30 && r.got.scans > 0; i++) /* leases may be rebalanced */
            next(&r);
        assert_int_equal(r.got.scans, 0);
        assert_int_equal(r.got.polls, 3);
        must(w.in[A], "UPDATE t SET v = 1");
        assert_int_equal(next(&r).versions, 2);
        assert_int_equal(r.got.scans, 1);
        assert_int_equal(r.got.polls, 3);
        close_world(&w);
    }
}

/* ---- watches ---- */

struct watching {
    struct kv       *kv;
    struct kv_span   span;
    struct kv_watch *watch;
    struct env_cond  wake;
    uint64_t         notifications;
};

static void watcher_main(struct env *env, void *watching)
{
    struct watching *x = watching;

    env_cond_init(&x->wake);
    assert_st_ok(kv_watch_start(x->kv, x->span, &x->wake, &x->watch));
    for (;;) {
        assert_st_ok(env_wait(env, &x->wake, 0));
        x->notifications += kv_watch_take(x->watch);
    }
}

static void start_watcher(struct env *env, void *watching)
{
    assert_st_ok(env_spawn(env, "watcher", watcher_main, watching, NULL));
}

/* The first transaction can commit only at its snapshot, because a row that it read has changed. */
static void begin_fragile_transaction(struct world *w)
{
    must(w->in[A], "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT v FROM t WHERE k = 1");
    must(w->in[B], "UPDATE t SET v = v + 1 WHERE k = 1");
}

static void no_new_conflicts(UNUSED void **state)
{
    static const char commit[] = "UPDATE t SET v = v + 1 WHERE k = 2; COMMIT";
    struct world      w;
    struct watching   all;
    struct reader     r;

    open_nodes(&w, 1);
    all = (struct watching){.kv = node_kv(lab_node(w.lab, 1))};
    lab_run(w.lab, 1, start_watcher, &all);
    begin_fragile_transaction(&w);
    lab_pass(w.lab, 10 * SECOND_US);
    must(w.in[B], "CREATE TABLE u (k int); ALTER TABLE u SET (gc_window = '1h')");
    lab_pass(w.lab, 70 * SECOND_US);
    assert_true(all.notifications >= 2);
    must(w.in[A], commit);

    /* A feed of the table waits for such a transaction, but not for ever. */
    r = subscribe(&w, 1);
    begin_fragile_transaction(&w);
    for (int i = 0; i < 3; i++)
        assert_int_equal(next(&r).versions, 0);
    must(w.in[A], commit);
    assert_int_equal(next(&r).versions, 2);
    begin_fragile_transaction(&w);
    lab_pass(w.lab, 5 * SECOND_US);
    assert_int_equal(next(&r).versions, 1);
    fails(w.in[A], commit, "40001");
    close_world(&w);
}

static void expect_notification(struct world *w, struct lab_session *s, struct watching *x)
{
    lab_pass(w->lab, 8 * SECOND_US);
    x->notifications = 0;
    lab_pass(w->lab, 2 * SECOND_US);
    assert_int_equal(x->notifications, 0);
    must(s, "UPDATE t SET v = v + 1");
    lab_pass(w->lab, 100 * MS);
    assert_int_equal(x->notifications, 1);
}

static void watches_follow_leases(UNUSED void **state)
{
    struct world    w;
    struct watching tables;

    open_nodes(&w, 3);
    w.in[C] = lab_session(w.lab, 3);
    assert_true(lab_gather_leases(w.lab, 1));
    tables = (struct watching){.kv = node_kv(lab_node(w.lab, 3)), .span.start = SLICE_LIT("\x05")};
    lab_run(w.lab, 3, start_watcher, &tables);
    expect_notification(&w, w.in[C], &tables);
    lab_run(w.lab, 1, split_main, &(struct splitting){w.lab, 2});
    expect_notification(&w, w.in[C], &tables);
    assert_true(lab_gather_leases(w.lab, 2));
    lab_kill(w.lab, 2);
    expect_notification(&w, w.in[C], &tables);
    close_world(&w);
}

struct counted {
    struct handler inner;
    uint64_t      *calls;
};

static status count_call(void *counted, const struct rpc_peer *from, const ProtobufCMessage *q,
                         struct arena *a, ProtobufCMessage **answer)
{
    struct counted *c = counted;

    ++*c->calls;
    return c->inner.on_call(c->inner.ctx, from, q, a, answer);
}

static void idle_requests(UNUSED void **state)
{
    static const enum rpc_method methods[] = {RPC_KV, RPC_FEED, RPC_LOAN};
    struct counted               hooks[3][ARRAY_LEN(methods)];
    struct world                 w;
    uint64_t                     calls = 0;

    open_nodes(&w, 3);
    lab_pass(w.lab, 40 * SECOND_US);
    for (size_t i = 0; i < ARRAY_LEN(hooks); i++) {
        for (size_t k = 0; k < ARRAY_LEN(methods); k++) {
            struct handler *h = &node_rpc(lab_node(w.lab, i + 1))->handlers[methods[k]];

            hooks[i][k] = (struct counted){*h, &calls};
            h->on_call = count_call;
            h->ctx = &hooks[i][k];
        }
    }
    lab_pass(w.lab, 60 * SECOND_US);
    printf("requests of two idle nodes in a minute: %llu\n", (unsigned long long)calls);
    assert_in_range(calls, 1, 20);
    close_world(&w);
}

/* ---- under faults ---- */

/* Seeds 3, 11, 19 and so on make every transaction a large one. */
static void events_are_met(UNUSED void **state)
{
    struct simulation_feeds n = {0};

    for (uint64_t seed = 3; n.splits == 0 || n.merges == 0 || n.snapshots == 0 ||
                            n.lease_changes == 0 || n.bulk_versions == 0;
         seed += 8) {
        SCOPED(buf) struct buf    report = {0};
        struct simulation_options o = {.seed = seed,
                                       .nodes = 5,
                                       .clients = 2,
                                       .faults =
                                           FAULT(SPLIT) | FAULT(MOVE) | FAULT(LEASE) | FAULT(KILL)};
        struct simulation_result  r;

        assert_true(seed < 100);
        simulation_run(&o, &report, NULL, &r);
        if (r.failed)
            fail_msg("seed %llu: %s", (unsigned long long)seed, buf_cstr(&report));
        n.splits += r.feeds.splits;
        n.merges += r.feeds.merges;
        n.snapshots += r.feeds.snapshots;
        n.lease_changes += r.feeds.lease_changes;
        n.bulk_versions += r.feeds.bulk_versions;
    }
}

static bool lacks_a_version(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf    report = {0};
    struct simulation_options o = {.seed = seed,
                                   .nodes = 3,
                                   .load_us = 5 * SECOND_US,
                                   .faults = FAULT(SPLIT) | FAULT(LEASE),
                                   .feed_bugs = bug};

    simulation_run(&o, &report, NULL, &(struct simulation_result){0});
    return strstr(buf_cstr(&report), "a feed lacks a version") != NULL;
}

static void planted(UNUSED void **state)
{
    test_notices(lacks_a_version, FEED_BUG_NO_LATCHES, "a feed resolves past a write in flight",
                 100);
    test_notices(lacks_a_version, FEED_BUG_NO_PROTECTION, "a feed resolves without pushing writers",
                 100);
    test_notices(lacks_a_version, FEED_BUG_NO_LEASE, "a feed resolves under a lost lease", 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a feed has whole transactions, old values and bulk loads", transactions),
        T("a slow subscriber catches up, unless its history is gone", lost_history),
        T("the requests of a feed do not depend on the number of ranges", many_ranges),
        T("a watch pushes no transaction, and a feed only after five seconds", no_new_conflicts),
        T("a watch follows splits, lease transfers and failures", watches_follow_leases),
        T("an idle node does not poll system keys", idle_requests),
        T("checked feeds meet splits, merges, snapshots and bulk loads", events_are_met),
        T("planted early resolved timestamps are noticed", planted),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

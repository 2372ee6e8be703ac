/* Range snapshots: concurrency, interruptions, their cost for small ranges, and their rate. */
#include "range/knobs.h"
#include "range/replica/snapshot_internal.h"
#include "tests/unit/range/store_fixture.h"

enum { RANGES_MAX = 200, SLOW_RATE = 200000, MIB = 1 << 20 };

/* Node 1 copies its ranges to node 2. */
struct copy {
    struct cluster c;
    struct change  changes[RANGES_MAX];
    size_t         count, concurrent_max;
};

static void open_two(struct copy *x, uint64_t seed, size_t ranges, unsigned rows)
{
    *x = (struct copy){.count = ranges};
    stores_open(&x->c, 2, test_seed(seed), NULL);
    stores_await_up(&x->c);
    make_ranges(&x->c, ranges, rows);
}

static void begin_copies(struct copy *x)
{
    static const uint64_t two = 2;

    for (size_t i = 0; i < x->count; i++) {
        x->changes[i] = (struct change){.n = &x->c.nodes[1],
                                        .range_id = i + 1,
                                        .change = {.add = &two, .add_count = 1},
                                        .code = ST_NO_DATA};
        assert_st_ok(env_spawn(x->c.nodes[1].env, "add", change_main, &x->changes[i], NULL));
    }
}

static bool have_ended(void *copy)
{
    struct copy        *x = copy;
    const struct store *to = x->c.nodes[2].store;

    if (to != NULL)
        x->concurrent_max = MAX(x->concurrent_max, to->snapshots->incoming_count);
    for (size_t i = 0; i < x->count; i++) {
        if (x->changes[i].code == ST_NO_DATA)
            return false;
    }
    return true;
}

/* Returns how long it has waited. */
static uint64_t await_copies(struct copy *x)
{
    uint64_t from_us = sim_now_us(x->c.sim), us;

    assert_int_equal(sim_run_until(x->c.sim, have_ended, x, 600 * SECOND_US), SIM_DONE);
    us = sim_now_us(x->c.sim) - from_us;
    for (size_t i = 0; i < x->count; i++) {
        assert_int_equal(x->changes[i].code, ST_SUCCESS);
        check_equal(&x->c, i + 1, 2);
    }
    return us;
}

static uint64_t bytes_sent(const struct copy *x)
{
    return metric_get(&x->c.nodes[1].store->metrics.snapshot_bytes);
}

static void adaptive_and_fixed(void **state)
{
    (void)state;
    for (int is_fixed = 0; is_fixed <= 1; is_fixed++) {
        struct copy x;
        uint64_t    us, rate;

        open_two(&x, 1, 4, 2000);
        for (size_t i = 1; i <= 2; i++)
            (is_fixed ? store_set_snapshot_rate : store_adapt_snapshot_rate)(x.c.nodes[i].store,
                                                                             MIB);
        sim_run_us(x.c.sim, 3 * SECOND_US);
        begin_copies(&x);
        us = await_copies(&x);
        rate = bytes_sent(&x) * SECOND_US / us;
        assert_int_equal(x.concurrent_max, is_fixed ? 1 : 4);
        assert_true(metric_get(&engine_metrics(x.c.nodes[2].engine)->compaction_bytes) < MIB);
        assert_true(is_fixed ? rate <= MIB : rate > 2 * MIB);
        stores_close(&x.c);
    }
}

static void backlog_spaces_copies(UNUSED void **state)
{
    struct copy x;

    open_two(&x, 1, 3, 200);
    KNOB(FILE_PAUSE_CHANCE) = 1; /* always backlogged */
    begin_copies(&x);
    assert_in_range(await_copies(&x), 30 * SECOND_US, 40 * SECOND_US);
    assert_int_equal(x.concurrent_max, 1);
    KNOB(FILE_PAUSE_CHANCE) = 0;
    stores_close(&x.c);
}

static void interrupted(void **state)
{
    struct copy x;

    (void)state;
    open_two(&x, 1, 1, 2000);
    store_set_snapshot_rate(x.c.nodes[1].store, SLOW_RATE);
    begin_copies(&x);
    sim_run_us(x.c.sim, 5 * SECOND_US);
    assert_in_range(bytes_sent(&x), MIB / 2, MIB + MIB / 2);
    sim_isolate(x.c.nodes[2].machine, true);
    sim_run_us(x.c.sim, 2 * SECOND_US); /* the next chunk is in flight */
    sim_reset_conns(x.c.nodes[1].machine, x.c.nodes[2].machine);
    sim_heal(x.c.sim);
    await_copies(&x);
    assert_true(bytes_sent(&x) < 2 * MIB + MIB / 8);
    stores_close(&x.c);
}

static void sender_restarts(UNUSED void **state)
{
    struct copy x;

    open_two(&x, 1, 4, 2000);
    store_adapt_snapshot_rate(x.c.nodes[1].store, SLOW_RATE);
    begin_copies(&x);
    sim_run_us(x.c.sim, SECOND_US / 5);
    assert_int_equal(x.c.nodes[2].store->snapshots->incoming_count, 4);
    stores_crash(&x.c.nodes[1], SIM_POWER_LOSS);
    stores_restart(&x.c.nodes[1]);
    stores_await_up(&x.c);
    store_set_snapshot_rate(x.c.nodes[1].store, SLOW_RATE); /* it sends only two again */
    sim_run_us(x.c.sim, 3 * SECOND_US);
    assert_in_range(x.c.nodes[2].store->snapshots->incoming_count, 0, 2);
    stores_close(&x.c);
}

/* The writes during the snapshot are many times the log's limit. */
static void steady_writes(UNUSED void **state)
{
    struct copy        x = {.c.options.log_size_max = 100, .count = 1};
    struct store_stats stats;
    char               value[30000] = {0};

    memset(value, 'x', sizeof value - 1);
    stores_open(&x.c, 2, test_seed(1), NULL);
    stores_await_up(&x.c);
    make_ranges(&x.c, 1, 300);
    store_set_snapshot_rate(x.c.nodes[1].store, SLOW_RATE);
    begin_copies(&x);
    sim_run_us(x.c.sim, SECOND_US / 2);
    for (int i = 0; i < 5000 && !have_ended(&x); i++)
        (void)put(&x.c.nodes[1], SLICE_LIT("\005"), value);
    await_copies(&x);
    store_stats(x.c.nodes[2].store, &stats);
    assert_int_equal(stats.snapshots_installed, 1);
    stores_close(&x.c);
}

static void slow_but_steady(void **state)
{
    struct copy x;

    (void)state;
    open_two(&x, 1, 1, 2000);
    store_set_snapshot_rate(x.c.nodes[1].store, SLOW_RATE / 10);
    begin_copies(&x);
    assert_true(await_copies(&x) > 90 * SECOND_US);
    stores_close(&x.c);
}

static void small_ranges(void **state)
{
    const struct engine_metrics *m;
    struct copy                  x;

    (void)state;
    open_two(&x, 1, RANGES_MAX, 1);
    begin_copies(&x);
    print_message("%d ranges in %u simulated ms\n", RANGES_MAX,
                  (unsigned)(await_copies(&x) / 1000));
    m = engine_metrics(x.c.nodes[2].engine);
    assert_int_equal(metric_get(&m->ingests), 0);
    assert_true(metric_get(&m->checkpoints) < RANGES_MAX / 10);
    stores_close(&x.c);
}

static bool is_installing(void *node)
{
    return ((struct cluster_node *)node)->store->snapshots->installing.owner != NULL;
}

static void receiver_loses_power(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= short_or_full(40, 400); seed++) {
        struct copy          x = {0};
        struct cluster_node *n = &x.c.nodes[2];

        open_two(&x, seed, 3, seed % 4 == 0 ? 140 : 2);
        begin_copies(&x);
        assert_int_equal(sim_run_until(x.c.sim, is_installing, n, 10 * SECOND_US), SIM_DONE);
        sim_run_us(x.c.sim, sim_rand_below(x.c.sim, 3000));
        stores_crash(n, SIM_POWER_LOSS);
        stores_restart(n);
        stores_await_up(&x.c);
        assert_int_equal(sim_run_until(x.c.sim, have_ended, &x, 60 * SECOND_US), SIM_DONE);
        for (size_t i = 0; i < x.count; i++)
            check_equal(&x.c, i + 1, 2);
        stores_close(&x.c);
    }
}

/* Copies for ten seconds, beside commits that take five times as long while the rate is above
 * `harmful`. Returns the mean rate. */
static uint64_t rate_beside_commits(uint64_t harmful)
{
    struct metric_histogram commits = {0}, syncs = {0};
    struct metric_counter   commands = {0};
    struct snapshot_pace    p = {.commands = &commands,
                                 .probes = {{.latency = &commits}, {.latency = &syncs}}};
    uint64_t                bytes = 0;

    for (uint64_t now_us = 0; now_us < 10 * SECOND_US; bytes += MIB / 4) {
        metric_add(&commands, 1);
        metric_observe(&commits, 16 * MIB + p.extra > harmful ? 5000 : 1000);
        now_us += 100 + snapshot_pace_take(&p, PACE_SEND, MIB / 4, 16 * MIB, now_us);
    }
    return bytes / 10;
}

static void follows_latency(void **state)
{
    (void)state;
    assert_in_range(rate_beside_commits(16 * MIB), 16 * MIB, 18 * MIB);
    assert_in_range(rate_beside_commits(100 * MIB), 50 * MIB, 100 * MIB);
    assert_in_range(rate_beside_commits(800 * MIB), 400 * MIB, 800 * MIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("idle stores copy in parallel and speed up, unless the rate is fixed",
          adaptive_and_fixed),
        T("a store whose compactions are behind takes new replicas slowly, but takes them",
          backlog_spaces_copies),
        T("a snapshot continues where an interruption stopped it", interrupted),
        T("a receiver drops the transfers of a sender that has restarted", sender_restarts),
        T("a new replica may take minutes while its snapshot makes progress", slow_but_steady),
        T("one snapshot is enough under steady writes", steady_writes),
        T("small ranges are copied without an SSTable or a flush each", small_ranges),
        T("an installation survives a power loss at any time", receiver_loses_power),
        T("the rate settles below the one that slows commits down", follows_latency),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

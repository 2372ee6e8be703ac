/* Whole clusters whose nodes are far apart (docs/design/21-distance.md). */
#include "tests/sim/cluster_seeds.h"

#include "rpc/distance.h"
#include "simulation/lab.h"

enum { MS = 1000, SECOND_US = 1000 * MS };

struct world {
    struct topology topology;
    struct buf      report;
    struct lab     *lab;
};

static void open_world(struct world *w, struct topology topology, uint64_t seed)
{
    *w = (struct world){.topology = topology};
    w->lab = lab_open(&(struct simulation_options){.seed = seed,
                                                   .topology = &w->topology,
                                                   .trace = getenv("LINERA_TRACE") ? trace : NULL},
                      &w->report);
}

static void close_world(struct world *w)
{
    if (!lab_close(w->lab))
        fail_msg("%s", buf_cstr(&w->report));
    buf_deinit(&w->report);
}

static struct topology even(size_t nodes, uint64_t round_trip_us)
{
    return topology_even(3, nodes, (struct topology_link){.round_trip_us = round_trip_us});
}

static struct lab_answer must(struct lab_session *s, const char *sql)
{
    struct lab_answer a = lab_sql(s, sql);

    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("%s: %s %s", sql, a.sqlstate, a.message);
    return a;
}

static const struct rpc *rpc_of(const struct world *w, size_t number)
{
    return node_rpc(lab_node(w->lab, number));
}

static uint64_t distance_us(const struct world *w, size_t from, size_t to)
{
    return rpc_distance_us(rpc_of(w, from), lab_node_id(w->lab, to));
}

/* ---- the simulator ---- */

static void topologies_are_read(void **state)
{
    static const struct {
        const char *text, *error;
    } wrong[] = {
        {"", "there is no region"},
        {"region a\nregion a", "line 2: region \"a\" is there twice"},
        {"region a nodes=0", "line 1: expected nodes=1"},
        {"region a nodes=1.5", "line 1: expected nodes=1"},
        {"region a nodes=7\nregion b nodes=6", "line 2: maximum is"},
        {"region a\nregion b", "a line is missing: between a b"},
        {"region a\nbetween a b round-trip=1ms", "line 2: \"between\" needs two"},
        {"region a\nregion b\nbetween a b", "line 3: round-trip=Nms is missing"},
        {"region a\nregion b\nbetween a b round-trip=60", "line 3: expected round-trip"},
        {"region a\nregion b\nbetween a b round-trip=nanms", "line 3: expected round-trip"},
        {"region a\nregion b\nbetween a b round-trip=1ms loss=100%", "line 3: expected"},
        {"zone a", "line 1: expected \"region\""},
    };
    struct topology t;

    (void)state;
    assert_st_ok(
        topology_parse(SLICE_LIT("\xef\xbb\xbf# two\r\nregion a nodes=2\r\n\r\nregion b # one\r\n"
                                 "between b a loss=0.5% round-trip=60ms jitter=2.5ms"),
                       &t));
    assert_int_equal(topology_nodes(&t), 3);
    assert_int_equal(t.links[0][1].round_trip_us, 60 * MS);
    assert_int_equal(t.links[0][1].jitter_us, 2500);
    assert_int_equal(t.links[1][0].loss_ppm, 5000);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(topology_region_of(&t, i), i == 1);
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        status st = topology_parse(slice_cstr(wrong[i].text), &t);

        if (st_ok(st) || strstr(status_message(st), wrong[i].error) == NULL)
            fail_msg("%s: %s", wrong[i].text, st_ok(st) ? "no error" : status_message(st));
        st_clear(st);
    }
}

static void distances_are_measured(void **state)
{
    struct world w;

    (void)state;
    open_world(&w, even(2, 60 * MS), 1);
    lab_pass(w.lab, 3 * SECOND_US);
    assert_in_range(distance_us(&w, 1, 2), 60 * MS, 61 * MS);
    assert_int_equal(distance_us(&w, 1, 4), 0);
    assert_in_range(rpc_round_trip_us(rpc_of(&w, 1), lab_node_id(w.lab, 4)), 100, 1000);
    assert_string_equal(rpc_region(rpc_of(&w, 1), lab_node_id(w.lab, 2)), "b");
    assert_true(rpc_is_in_other_region(rpc_of(&w, 1), lab_node_id(w.lab, 2)));
    assert_false(rpc_is_in_other_region(rpc_of(&w, 1), lab_node_id(w.lab, 4)));
    sim_pause(lab_machine(w.lab, 4), 4 * SECOND_US);
    for (int i = 0; i < 60; i++) {
        lab_pass(w.lab, 100 * MS);
        assert_int_equal(distance_us(&w, 1, 4), 0);
    }
    lab_slow_region(w.lab, 2, 40 * MS);
    lab_pass(w.lab, 6 * SECOND_US);
    assert_in_range(rpc_farthest_us(rpc_of(&w, 1)), 100 * MS, 101 * MS);
    lab_mend(w.lab);
    lab_pass(w.lab, 2 * SECOND_US);
    assert_in_range(rpc_farthest_us(rpc_of(&w, 1)), 60 * MS, 61 * MS);
    close_world(&w);
}

static void round_trips_are_counted(void **state)
{
    struct world        w;
    struct lab_session *s;

    (void)state;
    open_world(&w, even(1, 100 * MS), 1);
    s = lab_session(w.lab, 2);
    must(s, "create table t (k int primary key)");
    assert_true(lab_gather_leases(w.lab, 2));
    must(s, "insert into t values (1)");
    lab_pass(w.lab, SECOND_US);
    assert_int_equal(must(s, "insert into t values (2)").round_trips, 1);
    assert_int_equal(must(s, "select count(*) from t").round_trips, 0);
    close_world(&w);
}

/* ---- times ---- */

static struct topology three_regions(size_t nodes)
{
    struct topology t = even(nodes, 60 * MS);

    t.links[1][2].round_trip_us = t.links[2][1].round_trip_us = 80 * MS;
    t.links[0][2].round_trip_us = t.links[2][0].round_trip_us = 140 * MS;
    return t;
}

/* LINERA_SEEDS=1..100 LINERA_MINUTES=10 for the whole claim. */
static void nobody_is_elected(void **state)
{
    const struct topology_link link = {300 * MS, .jitter_us = 30 * MS, .loss_ppm = 10000};
    const char                *minutes = getenv("LINERA_MINUTES");
    unsigned long long         from, to;

    (void)state;
    for (test_seed_range(&from, &to, 2); test_at_seed(from, to); from++) {
        SCOPED(buf) struct buf    report = {0};
        struct topology           t = topology_even(3, 1 + from % 2, link);
        struct simulation_result  r;
        struct simulation_options o = {
            .seed = from,
            .topology = &t,
            .load_us = (minutes != NULL ? strtoull(minutes, NULL, 10) : 1) * 60 * SECOND_US,
            .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};

        simulation_run(&o, &report, NULL, &r);
        printf("seed %llu: %s", from, buf_cstr(&report));
        if (r.failed || r.elections > 0 || r.ok == 0)
            fail_seed(from, "%s", buf_cstr(&report));
    }
}

static void regions_break(void **state)
{
    unsigned long long from, to;

    (void)state;
    for (test_seed_range(&from, &to, 3); test_at_seed(from, to); from++) {
        SCOPED(buf) struct buf    report = {0};
        struct topology           t = three_regions(1 + from % 2);
        struct simulation_result  r;
        struct simulation_options o = {.seed = from,
                                       .topology = &t,
                                       .faults = ALL_FAULTS,
                                       .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};

        simulation_run(&o, &report, NULL, &r);
        if (r.failed)
            fail_seed(from, "%s", buf_cstr(&report));
    }
}

static void lease_to_region(struct world *w, size_t region)
{
    for (size_t n = region + 1; n <= topology_nodes(&w->topology); n += 3) {
        if (lab_gather_leases(w->lab, n))
            return;
    }
    fail_msg("no node of region %zu takes all leases", region);
}

/* From the loss of the region that has all leases until a write at that node is acknowledged. */
static uint64_t failover_us(size_t nodes, size_t lost, size_t number, uint64_t seed)
{
    struct world        w;
    struct lab_session *s;
    uint64_t            from_us, us;

    open_world(&w, three_regions(nodes), seed);
    s = lab_session(w.lab, number);
    must(s, "create table t (k serial primary key, v int); insert into t values (0, 0)");
    lab_pass(w.lab, 20 * SECOND_US);
    lease_to_region(&w, lost);
    must(s, "update t set v = v + 1 where k = 0");
    from_us = sim_now_us(lab_sim(w.lab));
    (seed % 2 == 0 ? lab_kill_region : lab_cut_region)(w.lab, lost);
    while (strcmp(lab_sql(s, "update t set v = v + 1 where k = 0").sqlstate, "00000") != 0)
        assert_true(sim_now_us(lab_sim(w.lab)) - from_us < 20 * SECOND_US);
    us = sim_now_us(lab_sim(w.lab)) - from_us;
    close_world(&w);
    return us;
}

static void regions_are_survived(void **state)
{
    uint64_t seed = 0, longest_us = 0;

    (void)state;
    for (size_t nodes = 1; nodes <= 2; nodes++) {
        for (size_t lost = 0; lost < 3; lost++) {
            for (size_t number = 1; number <= 3 * nodes; number++) {
                uint64_t us =
                    (number - 1) % 3 != lost ? failover_us(nodes, lost, number, ++seed) : 0;

                if (us > 0)
                    printf("%zu nodes, region %zu lost, at n%zu: %llu ms\n", 3 * nodes, lost,
                           number, (unsigned long long)us / MS);
                longest_us = MAX(longest_us, us);
            }
        }
    }
    assert_in_range(longest_us, 1, 3 * SECOND_US);
}

/* Node 1 leads, and only node 2 supports it. Node 2 restarts at once, and node 3 asks for its vote.
 * The lab looks for two leases of one range. */
static void restarts_keep_long_promises(void **state)
{
    struct world w;

    (void)state;
    open_world(&w, even(1, 20 * MS), 1);
    lab_slow_region(w.lab, 0, 500 * MS);
    lab_pass(w.lab, 15 * SECOND_US);
    assert_true(lab_gather_leases(w.lab, 1));
    lab_pass(w.lab, 5 * SECOND_US);
    sim_link_cut(lab_machine(w.lab, 1), lab_machine(w.lab, 3), true);
    lab_pass(w.lab, 4 * SECOND_US);
    lab_cut_region(w.lab, 0);
    sim_crash(lab_machine(w.lab, 2), SIM_KILL);
    sim_restart(lab_machine(w.lab, 2));
    lab_pass(w.lab, 5 * SECOND_US);
    must(lab_session(w.lab, 3), "create table t (k int)");
    close_world(&w);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("a topology is read from text, and an error names its line", topologies_are_read),
        T("nodes measure their distances, and a node that stood still is not far",
          distances_are_measured),
        T("at its leaseholder a write takes one round trip, and a read none",
          round_trips_are_counted),
        T("at 300 ms with jitter and loss, load causes no election", nobody_is_elected),
        T("a cluster in three regions keeps its promises, whatever breaks", regions_break),
        T("clients elsewhere commit again within 3 s of a region's loss", regions_are_survived),
        T("a store that restarts does not vote while its long support runs",
          restarts_keep_long_promises),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

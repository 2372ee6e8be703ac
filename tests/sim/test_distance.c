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

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("a topology is read from text, and an error names its line", topologies_are_read),
        T("nodes measure their distances, and a node that stood still is not far",
          distances_are_measured),
        T("at its leaseholder a write takes one round trip, and a read none",
          round_trips_are_counted),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

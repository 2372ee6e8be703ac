/* Whole clusters whose nodes are far apart (docs/design/08-cluster.md). */
#include "tests/sim/cluster_seeds.h"

#include "cluster/membership.h"
#include "range/replica/store.h"
#include "rpc/distance.h"
#include "tests/common/lab.h"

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
        {"# two\rregion a\xc2\xa0nodes=2", "line 2: found a no-break space"},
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
    lab_heal(w.lab);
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
    for (test_seed_range(&from, &to, short_or_full(1, 2)); test_at_seed(from, to); from++) {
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
    uint64_t           elections = 0;
    unsigned long long from, to;

    (void)state;
    for (test_seed_range(&from, &to, short_or_full(2, 3)); test_at_seed(from, to); from++) {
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
        elections += r.elections;
    }
    assert_true(elections > 0);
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

                if (us > 0 && getenv("LINERA_TRACE") != NULL)
                    printf("%zu nodes, region %zu lost, at n%zu: %llu ms\n", 3 * nodes, lost,
                           number, (unsigned long long)us / MS);
                longest_us = MAX(longest_us, us);
            }
        }
    }
    printf("the longest took %llu ms\n", (unsigned long long)longest_us / MS);
    assert_in_range(longest_us, 1, 3 * SECOND_US);
}

/* Each rare message of the fast node makes the leaseholder's clock jump. */
static void leases_outlast_fast_clocks(void **state)
{
    struct world        w;
    struct lab_session *s;
    unsigned            waits = 0;

    (void)state;
    open_world(&w, even(1, 240 * MS), 1);
    s = lab_session(w.lab, 1);
    must(s, "create table t (k int primary key)");
    assert_true(lab_gather_leases(w.lab, 1));
    must(s, "select count(*) from t");
    sim_clock_jump(lab_machine(w.lab, 1), -110 * MS - sim_clock_error_us(lab_machine(w.lab, 1)));
    sim_clock_jump(lab_machine(w.lab, 2), 85 * MS - sim_clock_error_us(lab_machine(w.lab, 2)));
    sim_clock_jump(lab_machine(w.lab, 3), -sim_clock_error_us(lab_machine(w.lab, 3)));
    lab_pass(w.lab, 5 * SECOND_US);
    for (int i = 0; i < 40; i++) {
        lab_pass(w.lab, 137 * MS);
        waits += must(s, "select count(*) from t").us > 10 * MS;
    }
    assert_int_equal(waits, 0);
    close_world(&w);
}

/* Node 1 leads, and only node 2 supports it. Node 2 restarts at once, and node 3 asks for its vote.
 * The lab looks for two leases of one range. */
static void restarts_keep_long_support(void **state)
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

/* ---- traffic ---- */

enum { ROW_SIZE = 32 * 320 };

/* Rows of ROW_SIZE bytes that LZ4 cannot compress, each a commit. */
static void insert_noise(struct lab_session *s, int from, int count)
{
    for (int k = from; k < from + count; k++) {
        char sql[200];

        snprintf(sql, sizeof sql,
                 "insert into t select %d, string_agg(md5((i + %d)::text), '') from "
                 "generate_series(1, 320) i",
                 k, k * 1000);
        must(s, sql);
    }
}

static struct lab_session *open_table(struct world *w, size_t number)
{
    struct lab_session *s = lab_session(w->lab, number);

    must(s, "create table t (k int primary key, v text)");
    assert_true(lab_gather_leases(w->lab, number));
    return s;
}

static bool has_replica(const struct world *w, size_t number)
{
    struct range_info r;

    return store_range(node_store(lab_node(w->lab, 1)), 1, &r) &&
           range_desc_on_node(r.desc, lab_node_id(w->lab, number)) != NULL;
}

static uint64_t applied(const struct world *w, size_t number)
{
    struct range_info r;

    return store_range(node_store(lab_node(w->lab, number)), 1, &r) ? r.raft.applied : 0;
}

static void frames_are_compressed(void **state)
{
    struct world        w;
    struct lab_session *s;
    uint64_t            before;

    (void)state;
    open_world(&w, even(1, 60 * MS), 1);
    s = open_table(&w, 1);
    before = lab_bytes_sent(w.lab, 0, 1);
    must(s, "insert into t select i, 'customer ' || i || repeat(', of the usual kind', 10) "
            "from generate_series(1, 5000) i");
    lab_pass(w.lab, SECOND_US);
    assert_in_range(lab_bytes_sent(w.lab, 0, 1) - before, 1, 5000 * 200 / 4);
    assert_int_equal(applied(&w, 2), applied(&w, 1));
    close_world(&w);
}

static void want_five_replicas(struct env *env, void *node)
{
    (void)env;
    cluster_put_setting(node_cluster(node), "range.replicas", "5", 100);
}

/* Region b has the machines 2 and 4, region c has 3 and 5. */
static void entries_cross_once(void **state)
{
    struct topology     t = even(2, 60 * MS);
    struct world        w;
    struct lab_session *s;
    uint64_t            before;

    (void)state;
    t.regions[0].nodes = 1;
    open_world(&w, t, 1);
    lab_run(w.lab, 1, want_five_replicas, lab_node(w.lab, 1));
    lab_pass(w.lab, 20 * SECOND_US);
    s = open_table(&w, 1);
    before = lab_bytes_sent(w.lab, 0, 1);
    insert_noise(s, 0, 30);
    lab_pass(w.lab, SECOND_US);
    assert_in_range(lab_bytes_sent(w.lab, 0, 1) - before, 30 * ROW_SIZE * 3 / 4,
                    30 * ROW_SIZE * 5 / 4);
    for (size_t n = 2; n <= 5; n++)
        assert_int_equal(applied(&w, n), applied(&w, 1));
    /* Each write needs both nodes of b, which do not reach each other. */
    lab_kill_region(w.lab, 2);
    sim_link_cut(lab_machine(w.lab, 2), lab_machine(w.lab, 4), true);
    sim_link_cut(lab_machine(w.lab, 4), lab_machine(w.lab, 2), true);
    insert_noise(s, 100, 300);
    close_world(&w);
}

struct move {
    struct store *store;
    uint64_t      from, to;
    bool          is_done, has_moved;
};

static void move_main(struct env *env, void *arg)
{
    struct move *m = arg;
    status       st = store_change_replicas(
              m->store, 1,
              &(struct replica_change){
                  .add = &m->to, .add_count = 1, .remove = &m->from, .remove_count = 1});

    (void)env;
    m->has_moved = st_ok(st);
    m->is_done = true;
    st_clear(st);
}

static uint64_t count_elections(const struct world *w)
{
    uint64_t count = 0;

    for (size_t n = 1; n <= topology_nodes(&w->topology); n++)
        count += store_elections(node_store(lab_node(w->lab, n)));
    return count;
}

/* The followers could elect one of them before the leader has heard from any. */
static void removed_leaders_hand_over(void **state)
{
    struct topology t = even(1, 300 * MS);
    struct world    w;
    struct move     m;
    uint64_t        before;

    (void)state;
    t.regions[1].nodes = 2;
    t.links[1][2].round_trip_us = t.links[2][1].round_trip_us = 120 * MS;
    open_world(&w, t, 1);
    lab_pass(w.lab, 20 * SECOND_US);
    assert_true(lab_gather_leases(w.lab, 1));
    m = (struct move){node_store(lab_node(w.lab, 1)), lab_node_id(w.lab, 1),
                      .to = lab_node_id(w.lab, has_replica(&w, 2) ? 4 : 2)};
    before = count_elections(&w);
    lab_run(w.lab, 1, move_main, &m);
    lab_pass(w.lab, 3 * SECOND_US);
    assert_true(m.has_moved);
    assert_int_equal(count_elections(&w), before);
    close_world(&w);
}

static void copies_continue(void **state)
{
    enum { ROWS = 300, SIZE = ROWS * ROW_SIZE };
    struct topology  t = even(1, 20 * MS);
    struct world     w;
    struct move      m;
    struct sim_node *sender, *receiver;
    size_t           to;
    uint64_t         before;

    (void)state;
    t.regions[1].nodes = 2;
    open_world(&w, t, 1);
    lab_pass(w.lab, 20 * SECOND_US);
    insert_noise(open_table(&w, 1), 0, ROWS);
    to = has_replica(&w, 2) ? 4 : 2;
    m = (struct move){node_store(lab_node(w.lab, 1)), lab_node_id(w.lab, 6 - to),
                      .to = lab_node_id(w.lab, to)};
    sender = lab_machine(w.lab, 1);
    receiver = lab_machine(w.lab, to);
    before = sim_link_bytes(sender, receiver);
    assert_st_ok(env_spawn(sim_node_env(sender), "move", move_main, &m, NULL));
    /* First an answer is lost, then a chunk. */
    for (uint64_t part = 1; part <= 2; part++) {
        while (sim_link_bytes(sender, receiver) - before < SIZE / 3 * part && !m.is_done)
            lab_pass(w.lab, MS);
        assert_false(m.is_done);
        sim_link_cut(receiver, sender, true);
        sim_link_cut(sender, receiver, part == 2);
        lab_pass(w.lab, 15 * SECOND_US);
        lab_heal(w.lab);
    }
    lab_pass(w.lab, 10 * SECOND_US);
    assert_true(m.has_moved);
    assert_in_range(sim_link_bytes(sender, receiver) - before, SIZE * 3 / 4, SIZE * 3 / 2);
    assert_string_equal(
        must(lab_session(w.lab, to), "select sum(length(v)) from t as of system time '-2s'").value,
        "3072000");
    close_world(&w);
}

/* ---- historical reads ---- */

static void assert_read_from(struct world *w, struct lab_session *s, size_t from, size_t to)
{
    uint64_t before = lab_bytes_sent(w->lab, from - 1, to - 1);

    assert_int_equal(strlen(must(s, "select v from t as of system time '-3s' where k = 0").value),
                     ROW_SIZE);
    assert_true(lab_bytes_sent(w->lab, from - 1, to - 1) - before > ROW_SIZE * 3 / 4);
}

static void reads_go_to_the_nearest(void **state)
{
    for (int kills = 0; kills <= 1; kills++) {
        struct world        w;
        struct lab_session *s;
        size_t              followers[3] = {0}, count = 0, gateway = 0;

        (void)state;
        open_world(&w, topology_even(4, 1, (struct topology_link){.round_trip_us = 20 * MS}), 1);
        insert_noise(open_table(&w, 1), 0, 1);
        for (size_t n = 2; n <= 4; n++)
            *(has_replica(&w, n) ? &followers[count++] : &gateway) = n;
        lab_slow_region(w.lab, 0, 120 * MS);
        lab_slow_region(w.lab, followers[0] - 1, 40 * MS);
        lab_pass(w.lab, 10 * SECOND_US);
        assert_true(lab_gather_leases(w.lab, 1));
        s = lab_session(w.lab, gateway);
        must(s, "set linera.shipping = off");
        must(
            s,
            "select k from t as of system time '-3s' where k = 1"); /* renews a route from before the third replica */
        lab_pass(w.lab, SECOND_US);
        if (kills)
            lab_kill_region(w.lab, followers[1] - 1);
        assert_read_from(&w, s, followers[!kills], gateway);
        close_world(&w);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("a topology is read from text, and an error names its line", topologies_are_read),
        T("nodes measure their distances, and a stall does not count as distance",
          distances_are_measured),
        T("at its leaseholder a write takes one round trip, and a read none",
          round_trips_are_counted),
        T("at 300 ms with jitter and loss, load causes no election", nobody_is_elected),
        T("a cluster in three regions keeps its guarantees under any faults", regions_break),
        T("clients elsewhere commit again within 3 s of a region's loss", regions_are_survived),
        T("a store that restarts does not vote while its long support runs",
          restarts_keep_long_support),
        T("a far leaseholder keeps its lease while another clock is ahead",
          leases_outlast_fast_clocks),
        T("frames to a distant node are compressed", frames_are_compressed),
        T("a region gets each entry once, or directly if its nodes do not reach each other",
          entries_cross_once),
        T("an interrupted copy of a replica continues where it stopped", copies_continue),
        T("a far leader that is removed names its successor", removed_leaders_hand_over),
        T("a historical read goes to the nearest replica, and to the next if that fails",
          reads_go_to_the_nearest),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

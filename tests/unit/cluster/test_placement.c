/* Ranges split, move and merge by themselves. */
#include "tests/unit/cluster/placement_world.h"

/* ---- statements ---- */

static void read_any(struct env *env, char *sql)
{
    snprintf(sql, SQL_SIZE, "SELECT v FROM a WHERE k = %d", (int)env_rand_below(env, 1000));
}

static void write_one(struct env *env, char *sql)
{
    (void)env;
    snprintf(sql, SQL_SIZE, "UPDATE a SET v = v + 1 WHERE k = 7");
}

static void write_b(struct env *env, char *sql)
{
    snprintf(sql, SQL_SIZE, "UPDATE b SET v = v + 1 WHERE k = %d", (int)env_rand_below(env, 1000));
}

static void write_both(struct env *env, char *sql)
{
    int key = (int)env_rand_below(env, 1000);

    snprintf(sql, SQL_SIZE,
             "UPDATE a SET v = v + 1 WHERE k = %d; UPDATE b SET v = v - 1 WHERE k = %d", key, key);
}

static void write_both_apart(struct env *env, char *sql)
{
    int key = (int)env_rand_below(env, 1000);

    snprintf(sql, SQL_SIZE,
             "UPDATE a SET v = v + 1 WHERE k = %d; UPDATE b SET v = v - 1 WHERE k = %d", key,
             999 - key);
}

static void insert(struct env *env, char *sql)
{
    (void)env;
    snprintf(sql, SQL_SIZE, "INSERT INTO log (v) VALUES ('x')");
}

static void write_either_and_log(struct env *env, char *sql)
{
    snprintf(sql, SQL_SIZE,
             "UPDATE %s SET v = v + 1 WHERE k = %d; INSERT INTO log (v) VALUES ('x')",
             env_rand_below(env, 2) == 0 ? "a" : "b", (int)env_rand_below(env, 1000));
}

static void write_both_and_seldom_log(struct env *env, char *sql)
{
    write_both(env, sql);
    if (env_rand_below(env, 100) == 0)
        strcat(sql, "; INSERT INTO log VALUES (-1, 'x') ON CONFLICT (k) DO UPDATE SET v = 'y'");
}

static void mix(struct env *env, char *sql)
{
    uint64_t kind = env_rand_below(env, 3);

    if (kind == 0)
        read_any(env, sql);
    else if (kind == 1)
        write_b(env, sql);
    else
        insert(env, sql);
}

/* ---- scenarios ---- */

/* Six windows are a minute by default. */
static void spreads_and_merges(void **state)
{
    struct scenario s;
    uint64_t        percent, moves;
    unsigned        ranges;

    (void)state;
    scenario_open(&s, 5);
    run_sql(&s, "ALTER INDEX log_pkey SET (shards = 8)");
    pass(&s, 3);
    assert_int_equal(count_ranges(&s, ""), 1);
    start_clients(&s, 0, 10, mix);
    pass(&s, 6);
    moves = count_moves(&s);
    percent = measure_busiest_percent(&s, 3);
    ranges = count_ranges(&s, "");
    print_message("the busiest node does %d %% of the mean, with %u ranges after %d moves\n",
                  (int)percent, ranges, (int)moves);
    assert_in_range(percent, 100, 130);
    assert_in_range(ranges, 3, 30);
    assert_in_range(count_moves(&s) - moves, 0, ranges);
    stop_clients(&s);

    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    pass(&s, 5);
    assert_int_equal(metric(&s, 0, "placement_merges"), 0);
    set(&s, "load_window_ms", 100);
    set(&s, "hold_ms", 1000);
    pass(&s, 3);
    assert_int_equal(metric(&s, 0, "placement_merges"), 0);
    set(&s, "keep_splits_ms", 1000);
    for (int i = 0; i < 60 && count_ranges(&s, "") > 2; i++)
        pass(&s, 1);
    pass(&s, 3);
    assert_int_equal(count_ranges(&s, ""), 2);
    assert_has(ask(&s, 2, "POST /api/v1/ranges/1/merge"), "\"end_key\":null");
    assert_has(ask(&s, 2, "POST /api/v1/ranges/1/merge"), "is the last one");
    control_world_free(s.w);
}

/* Only node 3 has the last keys, in a replica that has missed their split. */
static void stale_replica_is_listed(void **state)
{
    struct scenario s;
    const char     *list;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "balance", 0);
    control_world_add(s.w, "/store");
    sim_isolate(s.w->nodes[3].machine, true);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"log\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/2/move\n{\"from\":3,\"to\":4}"), "200 {");
    sim_crash(s.w->nodes[1].machine, SIM_KILL);
    sim_crash(s.w->nodes[2].machine, SIM_KILL);
    sim_heal(s.w->sim);
    pass(&s, 15);
    list = ask(&s, 4, "GET /api/v1/ranges");
    assert_has(list, "\"node\":4,");
    assert_has(list, "\"end_key\":null");
    control_world_free(s.w);
}

/* As after a recovery from a replica that has missed the last change. */
static void setting_passes_gossip(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    cluster_put_setting(node_cluster(s.w->nodes[1].node), "range.hold_ms", "999", 5);
    set(&s, "hold_ms", 777);
    pass(&s, 3);
    assert_string_equal(cluster_setting(node_cluster(s.w->nodes[2].node), "range.hold_ms", NULL),
                        "777");
    control_world_free(s.w);
}

static void failed_merge_holds_briefly(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/1/lease\n{\"to\":2}"), "200 {");
    sim_crash(s.w->nodes[3].machine, SIM_KILL);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/1/merge"), "a replica is down");
    assert_has(ask(&s, 1, "GET /api/v1/ranges/2"), "\"leaseholder\":2");
    pass(&s, 3);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1/why"), "placed by hand");
    assert_null(strstr(ask(&s, 1, "GET /api/v1/ranges/2/why"), "placed by hand"));
    control_world_free(s.w);
}

static void does_not_split(void **state)
{
    static const struct {
        statement_fn *statement;
        const char   *why;
    } cases[] = {{write_one, "nearly all work goes to one place"},
                 {write_both_apart, "would use both parts"}};
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        start_clients(&s, 0, 6, cases[i].statement);
        await(&s, 5, "GET /api/v1/ranges/1/why", cases[i].why);
        stop_clients(&s);
        assert_int_equal(count_ranges(&s, ""), 1);
        pass(&s, 2);
    }
    start_clients(&s, 0, 6, insert);
    await(&s, 5, "GET /api/v1/findings", "log_pkey");
    pass(&s, 3);
    assert_int_equal(count_ranges(&s, "table=log"), 1);
    stop_clients(&s);
    await(&s, 5, "GET /api/v1/findings", "\"findings\":[]");
    control_world_free(s.w);
}

static void leases_follow(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "busy_cpu_us", 10000); /* an overloaded node would not wait */
    start_clients(&s, 3, 2, read_any);
    pass(&s, 2);
    assert_has(ask(&s, 2, "GET /api/v1/ranges/1"), "\"leaseholder\":1");
    await(&s, 25, "GET /api/v1/ranges/1/why", "its clients are at this node");
    assert_has(ask(&s, 2, "GET /api/v1/ranges/1/why"), "from node 1 to node 3");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/1/lease\n{\"to\":2}"), "200 {");
    pass(&s, 5);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1/why"),
               "\"lease\":\"it was placed by hand, and stays for a while");
    set(&s, "pin_leases", 1);
    await(&s, 2, "GET /api/v1/ranges/1", "\"leaseholder\":1");
    stop_clients(&s);
    control_world_free(s.w);
}

static void upkeep_is_no_load(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    pass(&s, 25);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1/why"), "\"lasting_cpu_us\":0,");
    control_world_free(s.w);
}

/* An overload takes a window to show. */
static void busy_lease_follows_at_once(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    start_clients(&s, 3, 8, write_b);
    sim_run_us(s.w->sim, SECOND_US / 2);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1"), "\"leaseholder\":3");
    stop_clients(&s);
    control_world_free(s.w);
}

/* Simulated work never costs more CPU time, so the verdict is forced. */
static void spreading_is_undone(void **state)
{
    struct scenario s;
    uint64_t        splits;

    (void)state;
    scenario_open(&s, 3);
    knob_UNDO_SPREADING_CHANCE.value = 1;
    start_clients(&s, 0, 9, write_b);
    await(&s, 10, "GET /api/v1/events", "range 2 was split off");
    await(&s, 10, "GET /api/v1/events", "has lowered throughput");
    pass(&s, 6);
    splits = metric(&s, 0, "placement_splits");
    pass(&s, 6);
    knob_UNDO_SPREADING_CHANCE.value = 0;
    assert_int_equal(metric(&s, 0, "placement_splits"), splits);
    assert_int_equal(count_ranges(&s, ""), 1);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1"), "\"leaseholder\":1");
    stop_clients(&s);
    control_world_free(s.w);
}

static void overload_goes_to_clients(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    start_clients(&s, 3, 6, read_any);
    await(&s, 4, "GET /api/v1/ranges/1", "\"leaseholder\":3");
    pass(&s, 6);
    assert_int_equal(count_ranges(&s, ""), 1);
    assert_int_equal(metric(&s, 0, "placement_lease_moves"), 1);
    stop_clients(&s);
    control_world_free(s.w);
}

/* The range of table b is held on node 2 until its load has ended. */
static void assert_ended_load_draws_nothing(int node, statement_fn *statement)
{
    struct scenario s;

    scenario_open(&s, 3);
    set(&s, "busy_cpu_us", 50000);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    pass(&s, 18); /* until the load of the scenario's tables is forgotten */
    assert_has(ask(&s, 1, "POST /api/v1/ranges/2/lease\n{\"to\":2}"), "200 {");
    set(&s, "load_window_ms", 4000);
    start_clients(&s, node, 6, statement);
    pass(&s, 14);
    stop_clients(&s);
    pass(&s, 2);
    set(&s, "hold_ms", 1000);
    pass(&s, 4);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/2"), "\"leaseholder\":2");
    start_clients(&s, node, 6, statement);
    await(&s, 5, "GET /api/v1/ranges/2/why", "from node 2 to node");
    stop_clients(&s);
    control_world_free(s.w);
}

static void ended_load_draws_nothing(void **state)
{
    (void)state;
    assert_ended_load_draws_nothing(0, write_both);
    assert_ended_load_draws_nothing(3, write_b);
}

static void shared_table_stays(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "busy_cpu_us", 1000000);
    set(&s, "hold_ms", 1000);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"log\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/2/lease\n{\"to\":2}"), "200 {");
    start_clients(&s, 0, 6, write_either_and_log);
    pass(&s, 10);
    assert_int_equal(metric(&s, 0, "placement_lease_moves"), 0);
    stop_clients(&s);
    control_world_free(s.w);
}

static void seldom_use_ties(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "busy_cpu_us", 1000000);
    set(&s, "hold_ms", 1000);
    set(&s, "balance", 0);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"log\"}"), "200 {");
    start_clients(&s, 0, 6, insert);
    pass(&s, 2);
    s.statement = write_both_and_seldom_log;
    pass(&s, 4);
    set(&s, "balance", 1);
    pass(&s, 6);
    assert_int_equal(metric(&s, 0, "placement_lease_moves"), 0);
    stop_clients(&s);
    control_world_free(s.w);
}

static unsigned count_analyses(struct scenario *s)
{
    unsigned count = 0;

    for (const char *at = ask(s, 1, "GET /api/v1/jobs"); (at = strstr(at, "ANALYZE a")) != NULL;
         at++)
        count++;
    return count;
}

static void update_everywhere(struct scenario *s)
{
    start_client(s, 1, "UPDATE a SET v = 1 WHERE k < 100");
    start_client(s, 2, "UPDATE a SET v = 1 WHERE k >= 400 AND k < 500");
    start_client(s, 3, "UPDATE a SET v = 1 WHERE k >= 900");
    stop_clients(s);
    pass(s, 5);
}

static void one_node_analyzes(void **state)
{
    struct scenario s;
    unsigned        before;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "busy_cpu_us", 1000000);
    set(&s, "load_window_ms", 10000);
    update_everywhere(&s);
    run_sql(&s, "ANALYZE a");
    before = count_analyses(&s);
    for (int round = 0; round < 25 && count_analyses(&s) == before; round++)
        update_everywhere(&s);
    assert_int_equal(count_analyses(&s), before + 1);
    control_world_free(s.w);
}

static void splits_by_size(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 1);
    set(&s, "split_kib", 2048);
    set(&s, "split_table_kib", 512);
    run_sql(&s,
            "CREATE TABLE z (k int); INSERT INTO z VALUES (1);"
            "INSERT INTO log (v) SELECT repeat(md5(g::text), 32) FROM generate_series(1, 1000) g");
    pass(&s, 10);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1/why"), "the cluster has only one node");
    control_world_add(s.w, "/store");
    pass(&s, 3);
    assert_int_equal(count_ranges(&s, "table=log"), 1);
    assert_int_equal(count_ranges(&s, ""), 3);
    set(&s, "split_kib", 256);
    pass(&s, 3);
    assert_in_range(count_ranges(&s, "table=log"), 4, 12);
    control_world_free(s.w);
}

static void fill_log(struct scenario *s)
{
    run_sql(s,
            "INSERT INTO log (v) SELECT repeat(md5(g::text), 32) FROM generate_series(1, 1000) g");
}

static void explains_growth(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "split_kib", 512);
    await(&s, 5, "GET /api/v1/ranges/1/why", "not too large");
    fill_log(&s);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1/why"), "has become large since the last check");
    control_world_free(s.w);
}

/* A wait that doubled with each check would be 64 windows long when the neighbour is released. */
static void merges_soon(void **state)
{
    enum { HOLD_S = 17 };
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "split_by_load", 0);
    set(&s, "busy_cpu_us", 1000000);
    set(&s, "split_table_kib", 512);
    fill_log(&s);
    pass(&s, 5);
    assert_int_equal(count_ranges(&s, ""), 2);
    set(&s, "hold_ms", HOLD_S * 1000);
    set(&s, "load_window_ms", 100);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/1/lease\n{\"to\":2}"), "200 {");
    set(&s, "split_table_kib", 0);
    pass(&s, HOLD_S - 1);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/2/why"), "its left neighbour is not quiet");
    pass(&s, 2);
    assert_int_equal(count_ranges(&s, ""), 1);
    control_world_free(s.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("load spreads over five nodes; quiet ranges merge, but for a manual split",
          spreads_and_merges),
        T("a stale replica stands for its keys on both sides of a newer range",
          stale_replica_is_listed),
        T("a change of a setting replaces a value that only gossip knows", setting_passes_gossip),
        T("a range that was moved for a failed merge is not held", failed_merge_holds_briefly),
        T("one hot row, straddling transactions and ascending keys split nothing", does_not_split),
        T("a lease follows its clients slowly, unless it was placed manually or is pinned",
          leases_follow),
        T("a busy lease goes to the replica of its only client at once",
          busy_lease_follows_at_once),
        T("spreading that has lowered throughput is undone, and not repeated", spreading_is_undone),
        T("the upkeep of an idle cluster is no load", upkeep_is_no_load),
        T("an overloaded node gives a range whole to the node of its clients",
          overload_goes_to_clients),
        T("neither a partner nor clients draw a lease when their load has ended",
          ended_load_draws_nothing),
        T("a table that two nodes write does not move back and forth", shared_table_stays),
        T("a seldom used table stays with the tables that are accessed with it, whatever its past "
          "load",
          seldom_use_ties),
        T("a table that all nodes change is analyzed by one of them", one_node_analyzes),
        T("a large table gets ranges of its own, once there is a second node", splits_by_size),
        T("range why does not call a range small that has grown since the last check",
          explains_growth),
        T("a quiet range merges as soon as its neighbour is quiet, however long it has waited",
          merges_soon),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

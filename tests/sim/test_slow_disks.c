/* Whole clusters whose disks are slow or hang (docs/design/09-failures.md, "Slow disks"). */
#include "tests/sim/cluster_seeds.h"

#include "range/keys.h"
#include "range/replica/slow_disk.h"
#include "range/replica/store.h"
#include "tests/common/lab.h"

enum { MS = 1000, SECOND_US = 1000 * MS, NODES = 3 };

struct world {
    struct buf          report;
    struct lab         *lab;
    uint64_t            seed, sync_us;
    struct lab_session *at[NODES + 1];
    unsigned            rows, split_at;
};

typedef void scenario_fn(struct world *w);

static struct lab_answer run_at(const struct world *w, size_t number, const char *sql)
{
    struct lab_answer a = lab_sql(w->at[number], sql);

    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("seed %d, syncs of %d ms, node %zu: %s: %s %s", (int)w->seed,
                 (int)(w->sync_us / MS), number, sql, a.sqlstate, a.message);
    return a;
}

static uint64_t insert_us(struct world *w, size_t number)
{
    w->rows++;
    return run_at(w, number, "INSERT INTO t VALUES (1)").us;
}

static uint64_t read_us(const struct world *w, size_t number)
{
    struct lab_answer a = run_at(w, number, "SELECT count(*) FROM t");

    assert_int_equal(atoi(a.value), w->rows);
    return a.us;
}

static struct store *store_at(const struct world *w, size_t number)
{
    return node_store(lab_node(w->lab, number));
}

static void delay_syncs(const struct world *w, size_t first, size_t last, uint64_t us)
{
    for (size_t i = first; i <= last; i++)
        sim_disk_set_faults(lab_machine(w->lab, i), &(struct sim_disk_faults){.sync_delay_us = us});
}

static uint64_t elections(const struct world *w)
{
    uint64_t count = 0;

    for (size_t i = 1; i <= NODES; i++)
        count += store_elections(store_at(w, i));
    return count;
}

static void split_main(UNUSED struct env *env, void *world)
{
    enum { NEW_RANGE = 1000 };
    const struct world    *w = world;
    SCOPED(buf) struct buf key = {0};
    struct range_info      r;

    key_append_table(&key, w->split_at);
    assert_true(store_range_of(store_at(w, 1), buf_slice(&key), &r));
    assert_st_ok(store_split(store_at(w, 1), r.desc->id, buf_slice(&key), NEW_RANGE));
}

/* Each scenario begins with all leases at node 1. */
static void run_scenario(scenario_fn *scenario, uint64_t seed, uint64_t sync_us)
{
    struct world w = {.seed = seed, .sync_us = sync_us};

    w.lab = lab_open(&(struct simulation_options){.seed = seed,
                                                  .nodes = NODES,
                                                  .workers = 2,
                                                  .trace = getenv("LINERA_TRACE") ? trace : NULL},
                     &w.report);
    for (size_t i = 1; i <= NODES; i++)
        w.at[i] = lab_session(w.lab, i);
    run_at(&w, 1, "CREATE TABLE t (a int); CREATE TABLE k (id int PRIMARY KEY, v int)");
    run_at(&w, 1, "INSERT INTO k VALUES (1, 0), (9, 0)");
    run_at(&w, 1, "CREATE TABLE other AS SELECT 0 AS v");
    assert_true(lab_gather_leases(w.lab, 1));
    w.split_at = atoi(run_at(&w, 1, "SELECT 'other'::regclass::oid").value);
    lab_run(w.lab, 1, split_main, &w);
    for (size_t i = 1; i <= NODES; i++)
        insert_us(&w, i);
    lab_pass(w.lab, sim_rand_below(lab_sim(w.lab), SECOND_US));
    assert_true(lab_gather_leases(w.lab, 1));
    scenario(&w);
    if (!lab_close(w.lab))
        fail_msg("%s", buf_cstr(&w.report));
    buf_deinit(&w.report);
}

static void with_both_delays(scenario_fn *scenario)
{
    unsigned long long seed, to;

    for (test_seed_range(&seed, &to, short_or_full(2, 10)); test_at_seed(seed, to); seed++) {
        run_scenario(scenario, seed, 300 * MS);
        run_scenario(scenario, seed, 2 * SECOND_US);
    }
}

/* A commit waits for the sync in progress and for its own. A read waits for none. */
static void check_service(struct world *w, size_t first)
{
    for (size_t i = first; i <= NODES; i++) {
        assert_in_range(insert_us(w, i), w->sync_us, 5 * w->sync_us);
        assert_in_range(read_us(w, i), 0, 100 * MS);
    }
}

static void all_slow(struct world *w)
{
    uint64_t before = elections(w);

    run_at(w, 3, "BEGIN; UPDATE k SET v = v + 1");
    delay_syncs(w, 1, NODES, w->sync_us);
    assert_in_range(insert_us(w, 2), w->sync_us, 6 * w->sync_us);
    lab_pass(w->lab, 4 * w->sync_us);
    run_at(w, 3, "COMMIT");
    for (int round = 0; round < 3; round++) {
        check_service(w, 1);
        run_at(w, 1 + round, "UPDATE k SET v = v + 1; UPDATE other SET v = v + 1");
    }
    run_at(w, 2, "CREATE TABLE s (id serial)");
    run_at(w, 3, "INSERT INTO s DEFAULT VALUES");
    run_at(w, 2, "CREATE INDEX CONCURRENTLY ON k (v)");
    assert_true(lab_gather_leases(w->lab, 2));
    assert_string_equal(run_at(w, 1, "SELECT sum(v) FROM k").value, "8");
    for (size_t i = 1; i <= NODES; i++)
        assert_false(store_has_slow_disk(store_at(w, 1), lab_node_id(w->lab, i)));
    assert_int_equal(elections(w), before);

    delay_syncs(w, 1, NODES, 0);
    lab_pass(w->lab, 3 * w->sync_us);
    assert_true(lab_gather_leases(w->lab, 1));
    lab_kill(w->lab, 1);
    assert_in_range(read_us(w, 2), 0, 600 * MS);
}

static void leader_dies(struct world *w)
{
    delay_syncs(w, 1, NODES, w->sync_us);
    lab_pass(w->lab, sim_rand_below(lab_sim(w->lab), 8 * w->sync_us));
    lab_kill(w->lab, 1);
    assert_in_range(read_us(w, 2), 0, 16 * w->sync_us);
    insert_us(w, 3);
    check_service(w, 2);

    lab_kill(w->lab, 2);
    lab_kill(w->lab, 3);
    lab_heal(w->lab);
    for (size_t i = 1, syncs = 0; i <= NODES; i++) {
        for (; lab_node(w->lab, i) == NULL; syncs++) {
            assert_true(syncs < 80);
            lab_pass(w->lab, w->sync_us);
        }
        w->at[i] = lab_session(w->lab, i);
        insert_us(w, i);
    }
    check_service(w, 1);
}

static void one_slow(struct world *w)
{
    delay_syncs(w, 1, 1, w->sync_us);
    lab_pass(w->lab, 15 * SECOND_US);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(store_lease_count(store_at(w, 1)), 0);
        assert_true(store_has_slow_disk(store_at(w, 2), lab_node_id(w->lab, 1)));
        assert_in_range(insert_us(w, 1 + i % NODES), 0, 100 * MS);
        lab_pass(w->lab, 500 * MS);
    }
    assert_true(lab_gather_leases(w->lab, 2));
    lab_kill(w->lab, 2); /* the election needs the slow disk */
    assert_in_range(read_us(w, 3), 0, 16 * w->sync_us);
    insert_us(w, 3);
    delay_syncs(w, 1, 1, 0);
    lab_pass(w->lab, 16 * SECOND_US);
    assert_false(store_has_slow_disk(store_at(w, 3), lab_node_id(w->lab, 1)));
}

static void one_hangs(struct world *w)
{
    delay_syncs(w, 1, NODES, w->sync_us);
    lab_pass(w->lab, 8 * w->sync_us);
    delay_syncs(w, 1, 1, 1000 * SECOND_US);
    lab_send(w->at[1], "UPDATE k SET v = 1 WHERE id = 1");
    lab_pass(w->lab, 500 * MS + 24 * w->sync_us);
    assert_int_equal(store_lease_count(store_at(w, 2)) + store_lease_count(store_at(w, 3)),
                     store_range_count(store_at(w, 2)));
    insert_us(w, 2);
    read_us(w, 3);
}

static void all_disks_are_slow(UNUSED void **state)
{
    with_both_delays(all_slow);
}

static void nodes_fail_meanwhile(UNUSED void **state)
{
    with_both_delays(leader_dies);
}

static void one_disk_is_slow(UNUSED void **state)
{
    with_both_delays(one_slow);
}

static void one_disk_hangs(UNUSED void **state)
{
    run_scenario(one_hangs, 1, 0);
    with_both_delays(one_hangs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("when all disks become slow, no statement fails and no leader is replaced",
          all_disks_are_slow),
        T("a cluster with slow disks survives its leader's death, and a restart of all nodes",
          nodes_fail_meanwhile),
        T("leases leave one slow disk, and stay away while it is slow", one_disk_is_slow),
        T("a leader whose disk hangs is replaced, also among slow disks", one_disk_hangs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Whole clusters in which some nodes are slower than the others (cluster/health.h). */
#include "tests/sim/cluster_seeds.h"

#include "cluster/membership.h"
#include "range/replica/store.h"
#include "tests/common/lab.h"

/* SLOW_US is below the limit of range/replica/slow_disk.h. */
enum { MS = 1000, SECOND_US = 1000 * MS, NODES = 3, SLOW_US = 60 * MS };

struct world {
    struct lab         *lab;
    struct lab_session *client;
};

typedef void scenario_fn(struct world *w);

static void delay_syncs(const struct world *w, size_t number, uint64_t us)
{
    sim_disk_set_faults(lab_machine(w->lab, number),
                        &(struct sim_disk_faults){.sync_delay_us = us});
}

static bool has_leases(const struct world *w, size_t number)
{
    return store_lease_count(node_store(lab_node(w->lab, number))) > 0;
}

static void work(const struct world *w, unsigned seconds)
{
    for (unsigned i = 0; i < 2 * seconds; i++) {
        assert_string_equal(lab_sql(w->client, "INSERT INTO t VALUES (1)").sqlstate, "00000");
        lab_pass(w->lab, 500 * MS);
    }
}

static void work_until_outlier(const struct world *w, bool is_outlier)
{
    const struct cluster *c = node_cluster(lab_node(w->lab, 1));
    struct cluster_node   n;

    for (int i = 0; cluster_node(c, cluster_self(c), &n) && n.load.health.is_outlier != is_outlier;
         i++) {
        assert_in_range(i, 0, 300);
        work(w, 1);
    }
}

/* Each scenario begins with the client and all leases at node 1. */
static void run_seeds(scenario_fn *scenario)
{
    unsigned long long seed, to;

    for (test_seed_range(&seed, &to, short_or_full(1, 5)); test_at_seed(seed, to); seed++) {
        SCOPED(buf) struct buf report = {0};
        struct world           w = {
                      lab_open(&(struct simulation_options){.seed = seed, .nodes = NODES}, &report), NULL};

        w.client = lab_session(w.lab, 1);
        assert_string_equal(lab_sql(w.client, "CREATE TABLE t (a int)").sqlstate, "00000");
        assert_true(lab_gather_leases(w.lab, 1));
        scenario(&w);
        if (!lab_close(w.lab))
            fail_msg("%s", buf_cstr(&report));
    }
}

static void one_slow(struct world *w)
{
    delay_syncs(w, 1, SLOW_US);
    work(w, 70);
    for (int i = 0; i < 60; i++) {
        assert_false(has_leases(w, 1));
        work(w, 1);
    }
    delay_syncs(w, 1, 0);
    work(w, 70);
    assert_true(lab_gather_leases(w->lab, 1));
    work(w, 30);
    assert_true(has_leases(w, 1));
}

static void leases_leave(UNUSED void **state)
{
    run_seeds(one_slow);
}

static void two_slow(struct world *w)
{
    delay_syncs(w, 1, SLOW_US);
    delay_syncs(w, 2, SLOW_US);
    for (int i = 0; i < 100; i++) {
        work(w, 1);
        assert_true(has_leases(w, 1));
    }
}

static void majority_is_usual(UNUSED void **state)
{
    run_seeds(two_slow);
}

/* The worst case: the node is slow exactly while it has leases, and they return as soon as they
 * may. */
static void slow_with_leases(struct world *w)
{
    for (uint64_t hold_s = 60; hold_s <= 240; hold_s *= 2) {
        uint64_t left_us;

        delay_syncs(w, 1, SLOW_US);
        work_until_outlier(w, true);
        left_us = sim_now_us(lab_sim(w->lab));
        delay_syncs(w, 1, 0);
        work(w, 10);
        assert_false(has_leases(w, 1));
        work_until_outlier(w, false);
        assert_in_range((sim_now_us(lab_sim(w->lab)) - left_us) / SECOND_US, hold_s - 5,
                        hold_s + 10);
        work(w, 3); /* for the gossip */
        assert_true(lab_gather_leases(w->lab, 1));
    }
}

static void does_not_flap(UNUSED void **state)
{
    run_seeds(slow_with_leases);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("leases leave a node with a slower disk, and stay away until it has recovered",
          leases_leave),
        T("no lease moves if most nodes are slow", majority_is_usual),
        T("a node that is slow only with leases gets them back ever more rarely", does_not_flap),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

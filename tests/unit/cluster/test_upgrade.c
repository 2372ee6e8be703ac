/* Finalizing an upgrade while nodes crash, go back to the old release, and join. */
#include "cluster/upgrade.h"
#include "rpc/version.h"
#include "tests/unit/cluster/membership_world.h"

enum { OLD = CLUSTER_VERSION_OLDEST, NEW = CLUSTER_VERSION_NEWEST, SETTLE_US = 30 * SECOND_US };

static void start_as(struct node *n, uint32_t version, enum sim_crash how)
{
    n->program_version = version;
    crash(n, how);
    sim_restart(n->machine);
}

/* Three nodes of the old release, of which `moved` have the new one. */
static void open_world(struct world *w, uint64_t seed, size_t moved)
{
    world_init(w, seed, NULL);
    for (size_t i = 0; i < 3; i++)
        add(w, "n1,n2,n3", 3)->program_version = OLD;
    await_one_cluster(w, SETTLE_US);
    for (size_t i = 0; i < moved; i++)
        start_as(&w->nodes[i], NEW, SIM_KILL);
    await_one_cluster(w, SETTLE_US);
    sim_run_us(w->s, 2 * SECOND_US);
}

static bool is_open(const struct node *n)
{
    return n->cluster != NULL && rpc_active_version(n->rpc) == NEW;
}

static bool is_pinned(const struct node *n)
{
    return engine_pinned_version(n->engine) == NEW;
}

struct attempt {
    struct node *at;
    bool         has_succeeded;
    char         error[200];
};

static void finalize_main(struct env *env, void *arg)
{
    struct attempt *a = arg;
    status          st = cluster_finalize(a->at->cluster);

    (void)env;
    a->has_succeeded = st_ok(st);
    snprintf(a->error, sizeof a->error, "%s", st_ok(st) ? "" : status_message(st));
    st_clear(st);
}

static void finalize(struct node *n, const char *error)
{
    struct attempt a = {.at = n};

    sim_do(n->w->s, n->machine, finalize_main, &a);
    if (error != NULL ? strstr(a.error, error) == NULL : a.error[0] != '\0')
        fail_msg("seed %llu: finalize says \"%s\"", (unsigned long long)sim_seed(n->w->s), a.error);
}

static void new_clusters(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, 1, NULL);
    add(&w, NULL, 0);
    add(&w, "n1", 0);
    await_one_cluster(&w, SETTLE_US);
    for (size_t i = 0; i < 2; i++)
        assert_true(is_open(&w.nodes[i]) && is_pinned(&w.nodes[i]));
    world_free(&w);
}

static void refusals(void **state)
{
    struct world w;

    (void)state;
    open_world(&w, 2, 2);
    assert_int_equal(cluster_node_versions(w.nodes[0].cluster, w.nodes[1].id).program, NEW);
    assert_int_equal(cluster_node_versions(w.nodes[0].cluster, w.nodes[2].id).program, OLD);
    finalize(&w.nodes[0], "runs another release");
    start_as(&w.nodes[2], NEW, SIM_KILL);
    add(&w, "n1", 0);
    await_one_cluster(&w, SETTLE_US);
    crash(&w.nodes[3], SIM_KILL);
    finalize(&w.nodes[0], "node 4 has not confirmed");
    for (size_t i = 0; i < 4; i++)
        start_as(&w.nodes[i], OLD, SIM_KILL);
    await_one_cluster(&w, SETTLE_US);
    world_free(&w);
}

static void no_way_back(void **state)
{
    struct world w;

    (void)state;
    open_world(&w, 3, 3);
    finalize(&w.nodes[1], NULL);
    for (size_t i = 0; i < 3; i++)
        start_as(&w.nodes[i], OLD, SIM_POWER_LOSS);
    add(&w, "n1,n2,n3", 0)->program_version = OLD;
    sim_run_us(w.s, 5 * SECOND_US);
    for (size_t i = 0; i < 3; i++) { /* alone, so that no other node can tell it */
        assert_int_equal(w.nodes[i].refused, ST_CONFIG_ERROR);
        start_as(&w.nodes[i], NEW, SIM_KILL);
        sim_run_us(w.s, SETTLE_US);
        assert_true(is_open(&w.nodes[i]));
        crash(&w.nodes[i], SIM_POWER_LOSS);
    }
    assert_int_equal(w.nodes[3].id, 0);
    world_free(&w);
}

static void new_node_in_old_cluster(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, 4, NULL);
    add(&w, NULL, 0)->program_version = OLD;
    add(&w, "n1", 0);
    await_one_cluster(&w, SETTLE_US);
    assert_int_equal(rpc_active_version(w.nodes[1].rpc), OLD);
    assert_int_equal(engine_pinned_version(w.nodes[1].engine), OLD);
    start_as(&w.nodes[1], OLD, SIM_KILL);
    await_one_cluster(&w, SETTLE_US);
    for (size_t i = 0; i < 2; i++)
        start_as(&w.nodes[i], NEW, SIM_KILL);
    await_one_cluster(&w, SETTLE_US);
    assert_false(is_open(&w.nodes[0]) || is_pinned(&w.nodes[0]));
    finalize(&w.nodes[1], NULL);
    assert_true(is_open(&w.nodes[0]));
    start_as(&w.nodes[0], OLD, SIM_POWER_LOSS);
    sim_run_us(w.s, SECOND_US);
    assert_int_equal(w.nodes[0].refused, ST_CONFIG_ERROR);
    world_free(&w);
}

/* ---- under faults ---- */

struct watch {
    struct world *w;
    bool          was_open[NODES_MAX], any_open;
};

/* After every event. The fourth store may have joined unheard of: it is cut off instead. */
static bool check_invariants(void *arg)
{
    struct watch *watch = arg;

    for (size_t i = 0; i < watch->w->count; i++) {
        const struct node *n = &watch->w->nodes[i];

        if (n->cluster == NULL)
            continue;
        assert_true(is_open(n) || !watch->was_open[i]);
        watch->was_open[i] = is_open(n);
        watch->any_open |= is_open(n);
        if (watch->any_open && i < 3)
            assert_true(n->program_version == NEW && is_pinned(n));
    }
    return false;
}

static void run_watched(struct watch *watch, uint64_t us)
{
    (void)sim_run_until(watch->w->s, check_invariants, watch, us);
}

static void begin_attempt(struct env *env, void *arg)
{
    assert_st_ok(env_spawn(env, "finalize", finalize_main, arg, NULL));
}

enum outcome { UNCHANGED, PINNED, OPENED, OUTCOME_COUNT };

static enum outcome judge(const struct watch *watch)
{
    const struct world *w = watch->w;
    enum outcome        outcome = UNCHANGED;

    for (size_t i = 0; i < 3; i++) {
        const struct node *n = &w->nodes[i];

        if (n->cluster == NULL || is_pinned(n))
            outcome = PINNED;
        if (is_open(n) && w->count > 3 && w->nodes[3].cluster != NULL)
            assert_false(rpc_is_connected(w->nodes[3].rpc, n->id));
    }
    return watch->any_open ? OPENED : outcome;
}

static enum outcome run_faults(uint64_t seed)
{
    struct world   w;
    struct watch   watch = {.w = &w};
    struct attempt attempts[2] = {{.at = &w.nodes[0]}, {.at = &w.nodes[1]}};
    enum outcome   outcome;

    open_world(&w, seed, 3);
    if (seed % 3 == 0) {
        add(&w, "n3", 0)->program_version = OLD;
        run_watched(&watch, sim_rand_below(w.s, 20000));
    }
    for (size_t i = 0; i <= seed % 2; i++)
        sim_do(w.s, attempts[i].at->machine, begin_attempt, &attempts[i]);
    for (int i = 0; i < 2; i++) {
        struct node *victim = &w.nodes[sim_rand_below(w.s, 3)];
        uint32_t     version = sim_rand_below(w.s, 2) == 0 ? OLD : NEW;

        run_watched(&watch, 1 + sim_rand_below(w.s, 500u << seed % 7));
        start_as(victim, version, sim_rand_below(w.s, 2) == 0 ? SIM_KILL : SIM_POWER_LOSS);
    }
    run_watched(&watch, 12 * SECOND_US);
    outcome = judge(&watch);
    for (size_t i = 0; i < w.count; i++)
        start_as(&w.nodes[i], NEW, SIM_POWER_LOSS);
    run_watched(&watch, 8 * SECOND_US);
    await_one_cluster(&w, SETTLE_US);
    if (!watch.any_open) /* one open gate is enough for all to follow */
        finalize(&w.nodes[2], NULL);
    for (size_t i = 0; i < w.count; i++)
        assert_true(is_open(&w.nodes[i]));
    world_free(&w);
    return outcome;
}

static void under_faults(void **state)
{
    unsigned long long from, to;
    unsigned           seen[OUTCOME_COUNT] = {0};

    (void)state;
    test_seed_range(&from, &to, 60);
    for (uint64_t seed = from; test_at_seed(seed, to); seed++)
        seen[run_faults(seed)]++;
    print_message("unchanged %u, pinned %u, opened %u\n", seen[UNCHANGED], seen[PINNED],
                  seen[OPENED]);
    assert_true(to - from < 50 || (seen[UNCHANGED] > 0 && seen[PINNED] > 0 && seen[OPENED] > 0));
}

/* ---- stores that are too old for a rolling upgrade ---- */

enum { OLDER = OLD - 1 };

static void open_older_world(struct world *w, uint64_t seed)
{
    world_init(w, seed, NULL);
    for (size_t i = 0; i < 3; i++)
        add(w, "n1,n2,n3", 3)->program_version = OLDER;
    await_one_cluster(w, SETTLE_US);
    sim_run_us(w->s, 2 * SECOND_US);
}

static bool is_at_old(const struct node *n)
{
    return n->cluster != NULL && rpc_active_version(n->rpc) == OLD &&
           engine_pinned_version(n->engine) == OLD;
}

static void old_stores_wait(UNUSED void **state)
{
    for (uint32_t third = OLDER; third <= OLD; third++) {
        struct world w;

        open_older_world(&w, 7);
        for (size_t i = 0; i < 3; i++)
            start_as(&w.nodes[i], i < 2 ? NEW : third, SIM_KILL);
        sim_run_us(w.s, SETTLE_US);
        assert_true(w.nodes[0].cluster == NULL && w.nodes[1].cluster == NULL);
        for (size_t i = 0; i < 3; i++)
            start_as(&w.nodes[i], OLDER, SIM_POWER_LOSS);
        await_one_cluster(&w, SETTLE_US);
        for (size_t i = 0; i < 3; i++)
            start_as(&w.nodes[i], NEW, SIM_KILL);
        await_one_cluster(&w, SETTLE_US);
        for (size_t i = 0; i < 3; i++)
            assert_true(is_at_old(&w.nodes[i]));
        world_free(&w);
    }
}

static void without_a_node(UNUSED void **state)
{
    struct world w;
    char         gone[32];

    open_older_world(&w, 8);
    snprintf(gone, sizeof gone, "9,%llu", (unsigned long long)w.nodes[2].id);
    start_as(&w.nodes[2], OLD, SIM_KILL);
    w.nodes[0].without_nodes = gone;
    for (size_t i = 0; i < 2; i++)
        start_as(&w.nodes[i], NEW, SIM_KILL);
    sim_run_us(w.s, SETTLE_US);
    assert_false(is_at_old(&w.nodes[0])); /* the node is not gone yet */
    crash(&w.nodes[2], SIM_KILL);
    sim_run_us(w.s, SETTLE_US);
    assert_true(is_at_old(&w.nodes[0]) && is_at_old(&w.nodes[1]));
    start_as(&w.nodes[2], NEW, SIM_KILL);
    await_one_cluster(&w, SETTLE_US);
    assert_true(is_at_old(&w.nodes[2]));
    world_free(&w);
}

/* Once one node runs with the new program, the store of every other keeps the older ones out. */
static bool check_restarted(void *world)
{
    const struct world *w = world;

    for (size_t i = 0; i < 3; i++) {
        if (w->nodes[i].cluster == NULL || w->nodes[i].program_version != NEW)
            continue;
        for (size_t k = 0; k < 3; k++)
            assert_true(w->nodes[k].cluster == NULL || is_at_old(&w->nodes[k]));
    }
    return false;
}

static void old_stores_under_faults(UNUSED void **state)
{
    unsigned long long seed, to;

    for (test_seed_range(&seed, &to, 24); test_at_seed(seed, to); seed++) {
        struct world w;

        open_older_world(&w, seed);
        for (size_t i = 0; i < 3; i++)
            start_as(&w.nodes[i], NEW, SIM_KILL);
        for (uint64_t us = 200u << seed % 8; us < 40 * SECOND_US; us *= 2) {
            (void)sim_run_until(w.s, check_restarted, &w, us);
            start_as(&w.nodes[sim_rand_below(w.s, 3)], sim_rand_below(w.s, 4) == 0 ? OLDER : NEW,
                     sim_rand_below(w.s, 2) == 0 ? SIM_KILL : SIM_POWER_LOSS);
        }
        for (size_t i = 0; i < 3; i++)
            start_as(&w.nodes[i], NEW, SIM_POWER_LOSS);
        await_one_cluster(&w, SETTLE_US);
        for (size_t i = 0; i < 3; i++)
            assert_true(is_at_old(&w.nodes[i]));
        world_free(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a new cluster has the newest version", new_clusters),
        T("an old or absent member stops finalizing, and all nodes can go back", refusals),
        T("after finalizing an old program neither opens a store nor joins", no_way_back),
        T("a new node has the gates of the older cluster that it joins, and can go back to its "
          "release",
          new_node_in_old_cluster),
        T("no version gate opens while an old program runs, and none closes, under any faults",
          under_faults),
        T("old stores wait for every node, and until then can go back to their release",
          old_stores_wait),
        T("old stores do not wait for a node that is named as gone, which can still follow",
          without_a_node),
        T("no old program runs beside a new one on old stores, under any restarts",
          old_stores_under_faults),
    };

    return cmocka_run_group_tests_name("upgrades", tests, NULL, NULL);
}

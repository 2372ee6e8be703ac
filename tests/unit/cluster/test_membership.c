/* Cluster bootstrap, joining and gossip in the simulator.
 *
 * LINERA_SEEDS=FROM..TO selects the seeds of the bootstraps under faults. */
#include "base/prng.h"
#include "tests/unit/cluster/membership_world.h"

/* ---- one after the other ---- */

static void a_store_alone(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, 1, NULL);
    add(&w, NULL, 0);
    await_one_cluster(&w, 20000);
    assert_int_equal(w.nodes[0].id, 1);
    restart(&w.nodes[0]);
    await_one_cluster(&w, 20000);
    world_free(&w);
}

static void stores_join(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, 1, NULL);
    add(&w, "n2,n3:7432", 0); /* before there is a cluster */
    sim_run_us(w.s, 5 * SECOND_US);
    assert_null(w.nodes[0].cluster);
    add(&w, NULL, 0);
    add(&w, "n1:7432,n2:7432", 0);
    await_one_cluster(&w, 3 * SECOND_US);
    assert_int_equal(w.nodes[1].id, 1);
    world_free(&w);
}

/* Otherwise they could not elect a leader if the first node died. */
static void newcomers_meet_at_once(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct world w;

        world_init(&w, seed, NULL);
        add(&w, NULL, 0);
        await_one_cluster(&w, SECOND_US);
        add(&w, "n1", 0);
        add(&w, "n1", 0);
        while (w.last_id < 3)
            sim_run_us(w.s, 10);
        sim_pause(w.nodes[2].machine, SECOND_US);  /* it has its id, and misses the update */
        await_one_cluster(&w, SECOND_US + 450000); /* sooner than by regular rounds */
        world_free(&w);
    }
}

static void moved_nodes_are_found(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, 1, NULL);
    add(&w, NULL, 0);
    add(&w, "n1", 0);
    add(&w, "n1", 0);
    await_one_cluster(&w, 3 * SECOND_US);
    w.nodes[1].port = 8000;
    restart(&w.nodes[1]);
    await_one_cluster(&w, 3 * SECOND_US);
    for (size_t i = 0; i < 3; i++) { /* all at once, and two have moved: they find the third */
        w.nodes[i].port = i == 0 ? PORT : 9000;
        restart(&w.nodes[i]);
    }
    await_one_cluster(&w, 5 * SECOND_US);
    world_free(&w);
}

static void wiped_stores_are_new(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, 1, NULL);
    add(&w, NULL, 0);
    add(&w, "n1", 0);
    await_one_cluster(&w, 3 * SECOND_US);
    assert_int_equal(w.nodes[1].id, 2);
    crash(&w.nodes[1], SIM_KILL);
    sim_disk_wipe(w.nodes[1].machine);
    w.nodes[1].id = 0;
    sim_restart(w.nodes[1].machine);
    await_one_cluster(&w, 3 * SECOND_US);
    assert_int_equal(w.nodes[1].id, 3);
    assert_int_equal(cluster_node_count(w.nodes[0].cluster), 3);
    world_free(&w);
}

static void wrong_options_are_refused(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, 1, NULL);
    add(&w, "", 0);
    add(&w, "n1:x", 0);
    add(&w, "n1:70000", 0);
    add(&w, "n1,n2", 4);
    sim_run_us(w.s, SECOND_US);
    for (size_t i = 0; i < w.count; i++)
        assert_int_equal(w.nodes[i].refused, ST_INVALID_PARAMETER_VALUE);
    sim_free(w.s);
}

/* ---- what they tell each other ---- */

struct change {
    struct node *n;
    const char  *name, *value;
    uint64_t     version;
};

static void put_setting(struct env *env, void *arg)
{
    struct change *c = arg;

    (void)env;
    cluster_put_setting(c->n->cluster, c->name, c->value, c->version);
}

static void put(struct world *w, size_t node, const char *name, const char *value, uint64_t version)
{
    struct change c = {&w->nodes[node], name, value, version};

    sim_do(w->s, w->nodes[node].machine, put_setting, &c);
}

static void check_setting(const struct world *w, const char *name, const char *value)
{
    for (size_t i = 0; i < w->count; i++) {
        const char *there = cluster_setting(w->nodes[i].cluster, name, NULL);

        assert_non_null(there);
        assert_string_equal(there, value);
    }
}

static void open_five(struct world *w)
{
    world_init(w, 1, NULL);
    add(w, NULL, 0);
    for (int i = 0; i < 4; i++)
        add(w, "n1", 0);
    await_one_cluster(w, 5 * SECOND_US);
}

static void settings_spread(void **state)
{
    struct world w;

    (void)state;
    open_five(&w);
    put(&w, 2, "a.b", "old", 5);
    put(&w, 2, "a.a", "x", 1);
    sim_run_us(w.s, 5000);
    check_setting(&w, "a.b", "old");
    sim_isolate(w.nodes[4].machine, true);
    put(&w, 3, "a.b", "new", 6);
    put(&w, 4, "a.b", "older", 4);
    sim_run_us(w.s, 5000);
    assert_string_equal(cluster_setting(w.nodes[4].cluster, "a.b", NULL), "old");
    sim_heal(w.s);
    sim_run_us(w.s, 10 * SECOND_US);
    check_setting(&w, "a.b", "new");
    for (size_t i = 0; i < w.count; i++) /* they remember, before anybody tells them */
        restart(&w.nodes[i]);
    sim_run_us(w.s, 20000);
    check_setting(&w, "a.b", "new");
    assert_string_equal(cluster_next_setting(w.nodes[0].cluster, ""), "a.a");
    assert_string_equal(cluster_next_setting(w.nodes[0].cluster, "a.a"), "a.b");
    assert_null(cluster_next_setting(w.nodes[0].cluster, "a.b"));
    world_free(&w);
}

static enum node_state state_at(const struct world *w, size_t at, uint64_t id)
{
    struct cluster_node n;

    assert_true(cluster_node(w->nodes[at].cluster, id, &n));
    return n.state;
}

static void drain(struct env *env, void *arg)
{
    (void)env;
    cluster_set_draining(((struct node *)arg)->cluster, true);
}

static void states_spread(void **state)
{
    struct world w;
    unsigned     changes;

    (void)state;
    open_five(&w);
    changes = w.nodes[0].changes;
    sim_run_us(w.s, 3 * SECOND_US);
    assert_int_equal(w.nodes[0].changes, changes); /* a change of load alone is not reported */
    sim_do(w.s, w.nodes[1].machine, drain, &w.nodes[1]);
    sim_run_us(w.s, 5000);
    for (size_t i = 0; i < w.count; i++)
        assert_int_equal(state_at(&w, i, w.nodes[1].id), NODE_DRAINING);
    assert_int_equal(w.nodes[0].changes, changes + 1);
    assert_int_equal(w.nodes[2].id > 1, true);
    world_free(&w);
}

static void decommissioned_nodes_are_out(void **state)
{
    struct world w;
    char         name[40];
    uint64_t     id;

    (void)state;
    open_five(&w);
    id = w.nodes[4].id;
    snprintf(name, sizeof name, "node.%llu.state", (unsigned long long)id);
    put(&w, 0, name, "decommissioning", 1);
    sim_run_us(w.s, 5000);
    assert_int_equal(state_at(&w, 4, id), NODE_DECOMMISSIONING);
    assert_int_equal(w.nodes[4].expelled, 0);
    put(&w, 0, name, "decommissioned", 2);
    sim_run_us(w.s, 5 * SECOND_US);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(state_at(&w, i, id), NODE_DECOMMISSIONED);
    assert_true(is_out(&w.nodes[4]));
    for (size_t i = 0; i < w.count; i++)
        restart(&w.nodes[i]);
    w.nodes[4].expelled = 0;
    sim_run_us(w.s, 5 * SECOND_US);
    assert_true(is_out(&w.nodes[4]));
    world_free(&w);
}

struct giving_up {
    struct node *by;
    uint64_t     id;
    status       st;
};

static void give_up_main(struct env *env, void *arg)
{
    struct giving_up *g = arg;

    (void)env;
    g->st = cluster_give_up_node(g->by->cluster, g->id);
}

static enum status_code give_up(struct world *w, size_t by, uint64_t id)
{
    struct giving_up g = {.by = &w->nodes[by], .id = id};
    enum status_code code;

    sim_do(w->s, g.by->machine, give_up_main, &g);
    code = status_code(g.st);
    st_clear(g.st);
    return code;
}

static void lost_nodes_are_out(void **state)
{
    struct world w;
    uint64_t     id;

    (void)state;
    open_five(&w);
    id = w.nodes[4].id;
    sim_run_us(w.s, 12 * SECOND_US);
    assert_int_equal(give_up(&w, 0, 99), ST_UNDEFINED_OBJECT);
    assert_int_equal(give_up(&w, 0, id), ST_WRONG_STATE); /* it is there */
    sim_isolate(w.nodes[4].machine, true);
    sim_run_us(w.s, 8 * SECOND_US);                       /* its last gossip may be 1.5 s older */
    assert_int_equal(give_up(&w, 0, id), ST_WRONG_STATE); /* it may only be slow */
    sim_run_us(w.s, 4 * SECOND_US);
    assert_int_equal(give_up(&w, 0, id), ST_SUCCESS);
    sim_run_us(w.s, 2 * SECOND_US);
    for (size_t i = 0; i < 4; i++)
        restart(&w.nodes[i]);
    sim_heal(w.s);
    sim_run_us(w.s, 5 * SECOND_US);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(state_at(&w, i, id), NODE_LOST);
    assert_true(w.nodes[4].expelled > 0);
    world_free(&w);
}

static void lost_nodes_stay_lost(void **state)
{
    struct world w;
    struct node *n = &w.nodes[4];
    char         name[40];

    (void)state;
    open_five(&w);
    crash(n, SIM_KILL);
    sim_run_us(w.s, 15 * SECOND_US);
    assert_int_equal(give_up(&w, 0, n->id), ST_SUCCESS);
    snprintf(name, sizeof name, "node.%llu.state", (unsigned long long)n->id);
    put(&w, 0, name, "decommissioned", 1);
    sim_run_us(w.s, 2 * SECOND_US);
    for (size_t i = 0; i < w.count; i++)
        restart(&w.nodes[i]);
    sim_run_us(w.s, 5 * SECOND_US);
    assert_true(n->was_given_up);
    sim_isolate(n->machine, true);
    restart(n);
    sim_run_us(w.s, 5 * SECOND_US);
    assert_true(n->was_given_up);
    world_free(&w);
}

static void events_tell_what_happened(void **state)
{
    struct world w;
    struct event e = {0};
    unsigned     seen[20] = {0};

    (void)state;
    open_five(&w);
    restart(&w.nodes[2]);
    sim_run_us(w.s, 3 * SECOND_US);
    while (events_next(cluster_events(w.nodes[0].cluster), e.id, &e))
        seen[e.kind]++;
    assert_int_equal(seen[EVENT_CLUSTER_FOUNDED], 1);
    assert_int_equal(seen[EVENT_NODE_JOINED], 5);
    assert_int_equal(seen[EVENT_NODE_STARTED], 1);
    world_free(&w);
}

static void rings_forget_the_oldest(void **state)
{
    struct world   w;
    struct events *events;
    struct event   e = {0};

    (void)state;
    world_init(&w, 1, NULL);
    add(&w, NULL, 0);
    await_one_cluster(&w, 20000);
    events = cluster_events(w.nodes[0].cluster);
    for (int i = 0; i < 2500; i++)
        events_add(events, EVENT_RANGE_SPLIT, 1, 7, "number %d", i);
    assert_true(events_next(events, 0, &e));
    assert_string_equal(e.text, "number 1500");
    assert_int_equal(e.range_id, 7);
    assert_string_equal(event_kind_name(e.kind), "range_split");
    for (int i = 1501; i < 2500; i++)
        assert_true(events_next(events, e.id, &e));
    assert_string_equal(e.text, "number 2499");
    assert_false(events_next(events, e.id, &e));

    /* What is heard of late goes to its time, but not in front of an id that was given out. */
    events_fix_ids(events);
    events_add(events, EVENT_RANGE_SPLIT, 1, 7, "here");
    events_insert(events, &(struct event){.kind = EVENT_DDL, .wall_us = 1, .text = "elsewhere"});
    assert_true(events_next(events, e.id, &e));
    assert_string_equal(e.text, "elsewhere");
    assert_true(events_next(events, e.id, &e));
    assert_string_equal(e.text, "here");
    assert_false(events_next(events, e.id, &e));
    world_free(&w);
}

/* ---- bootstrap under faults ---- */

static void fault(struct world *w, struct prng *rng)
{
    struct node *a = &w->nodes[prng_below(rng, w->count)],
                *b = &w->nodes[prng_below(rng, w->count)];

    switch (prng_below(rng, 9)) {
    case 0:
        sim_isolate(a->machine, true);
        break;
    case 1:
    case 2:
        if (a != b)
            sim_link_cut(a->machine, b->machine, true);
        break;
    case 3:
        sim_heal(w->s);
        break;
    case 4:
        sim_pause(a->machine, prng_below(rng, SECOND_US));
        break;
    case 5:
        sim_reset_conns(a->machine, b->machine);
        break;
    case 6:
        crash(a, SIM_POWER_LOSS);
        break;
    default:
        if (!sim_node_is_up(a->machine))
            sim_restart(a->machine);
        else
            crash(a, SIM_KILL);
    }
}

static void heal(struct world *w)
{
    sim_heal(w->s);
    for (size_t i = 0; i < w->count; i++) {
        if (!sim_node_is_up(w->nodes[i].machine))
            sim_restart(w->nodes[i].machine);
    }
}

static void suffer(struct world *w, struct prng *rng, uint64_t us)
{
    uint64_t until_us = sim_now_us(w->s) + us;

    while (sim_now_us(w->s) < until_us) {
        sim_run_us(w->s, prng_below(rng, 100000));
        fault(w, rng);
    }
    heal(w);
}

/* New stores are replaced by other new ones while they agree on which one bootstraps. */
static void replace_disks(struct world *w, struct prng *rng, uint64_t us)
{
    uint64_t until_us = sim_now_us(w->s) + us;

    while (sim_now_us(w->s) < until_us) {
        struct node *n = &w->nodes[prng_below(rng, w->count)];

        sim_run_us(w->s, prng_below(rng, 500000));
        if (n->id != 0)
            continue;
        crash(n, SIM_KILL);
        sim_disk_wipe(n->machine);
        sim_restart(n->machine);
    }
}

static uint64_t run_bootstrap(uint64_t seed)
{
    struct sim_options o = {.clock_skew_max_us = 50000, .loss_ppm = 1000, .stall_ppm = 100};
    struct world      *w = calloc(1, sizeof *w);
    struct prng        rng;
    uint64_t           hash;

    prng_init(&rng, seed);
    if (seed % 4 == 0) /* a round takes a while, and much may happen in it */
        o.latency_max_us = 100000;
    world_init(w, seed, &o);
    w->allocations_fail = true;
    for (int i = 0; i < 3; i++) {
        add(w, "n1,n2,n3", 3);
        sim_run_us(w->s, prng_below(&rng, 3) * prng_below(&rng, 200000));
    }
    if (seed % 4 == 0)
        replace_disks(w, &rng, 4 * SECOND_US);
    else
        suffer(w, &rng, prng_below(&rng, 3 * SECOND_US));
    await_one_cluster(w, 60 * (uint64_t)SECOND_US);
    add(w, "n1,n2,n3", seed % 2 == 0 ? 3 : 0);
    suffer(w, &rng, prng_below(&rng, 2 * SECOND_US));
    if (seed % 3 == 0) {
        w->nodes[seed % 4].port = 8000;
        restart(&w->nodes[seed % 4]);
    }
    await_one_cluster(w, 60 * (uint64_t)SECOND_US);
    hash = sim_trace_hash(w->s);
    world_free(w);
    free(w);
    return hash;
}

static void one_cluster_is_bootstrapped(void **state)
{
    unsigned long long from, to;
    bool               are_given = test_seed_range(&from, &to, 30);
    uint64_t           hash = 0;

    (void)state;
    for (unsigned long long seed = from; test_at_seed(seed, to); seed++) {
        hash = run_bootstrap(seed);
        if (are_given)
            print_message("seed %llu: %016llx\n", seed, (unsigned long long)hash);
    }
    assert_int_equal(run_bootstrap(to), hash);
}

static void keep_ordering(struct env *env, void *arg)
{
    struct node *n = arg;

    st_clear(env_sleep_us(env, env_rand_below(env, SECOND_US / 2)));
    while (n->bootstrap.state == BOOTSTRAP_WAITING)
        st_clear(bootstrap_order(env, &n->bootstrap, false));
}

/* Slow links make the rounds overlap. With odd seeds the stores also try to bootstrap
 * automatically. */
static void commands_bootstrap_one_cluster(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct world w;

        world_init(&w, seed, &(struct sim_options){.latency_max_us = 20 * 1000});
        for (size_t i = 0; i < 3; i++)
            add(&w, "n1,n2,n3", seed % 2 == 1 ? 3 : 0);
        sim_run_us(w.s, 1);
        for (size_t i = 0; i < 3; i++)
            assert_st_ok(env_spawn(sim_node_env(w.nodes[i].machine), "order", keep_ordering,
                                   &w.nodes[i], NULL));
        await_one_cluster(&w, 120 * SECOND_US);
        sim_run_us(w.s, SECOND_US);
        world_free(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a new store on its own is a cluster at once, and the same one after a restart",
          a_store_alone),
        T("a new store joins the first cluster that answers", stores_join),
        T("stores that are all told to bootstrap form one cluster", commands_bootstrap_one_cluster),
        T("stores that join together know each other at once", newcomers_meet_at_once),
        T("nodes that have moved are found again", moved_nodes_are_found),
        T("a wiped store comes back as a new node", wiped_stores_are_new),
        T("addresses and numbers that cannot work are refused", wrong_options_are_refused),
        T("a setting is everywhere within milliseconds, and its newest version wins",
          settings_spread),
        T("a node's state spreads as quickly as a setting", states_spread),
        T("a decommissioned node is kept out, also after restarts", decommissioned_nodes_are_out),
        T("a silent node can be declared lost, and is then kept out", lost_nodes_are_out),
        T("a node that was declared lost is told so after all restarts, and remembers it",
          lost_nodes_stay_lost),
        T("events tell what happened", events_tell_what_happened),
        T("the ring keeps the last 1,000 events", rings_forget_the_oldest),
        T("three stores bootstrap one cluster under any faults, and a fourth joins it",
          one_cluster_is_bootstrapped),
    };

    return cmocka_run_group_tests_name("cluster membership", tests, NULL, NULL);
}

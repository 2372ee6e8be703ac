/* Splits and merges of replicated ranges in the simulator, one guarantee at a time. */
#include "tests/common/store_cluster.h"
#include "tests/unit/range/store_fixture.h"

enum { RIGHT = 2, MS = 1000 };

struct order {
    struct cluster_node *n;
    uint64_t             range_id, other;
    slice                key;
    enum status_code     code;
    bool                 is_done;
};

static void end_order(struct order *o, status st)
{
    o->code = status_code(st);
    o->is_done = true;
    st_clear(st);
}

static void cut_main(struct env *env, void *arg)
{
    struct order *o = arg;

    (void)env;
    end_order(o, store_split(o->n->store, o->range_id, o->key, o->other));
}

static void merge_main(struct env *env, void *arg)
{
    struct order *o = arg;

    (void)env;
    end_order(o, store_merge(o->n->store, o->range_id, o->other));
}

static void transfer_main(struct env *env, void *arg)
{
    struct order *o = arg;

    (void)env;
    end_order(o, store_transfer_lease(o->n->store, o->range_id, o->other));
}

static enum status_code order(struct cluster_node *n, env_fn *fn, uint64_t range_id, uint64_t other)
{
    struct order o = {.n = n, .range_id = range_id, .other = other, .key = KEY};

    sim_do(n->c->sim, n->machine, fn, &o);
    return o.code;
}

static struct range_info info_of(struct cluster_node *n, uint64_t range_id)
{
    struct range_info info;

    assert_true(store_range(n->store, range_id, &info));
    return info;
}

/* Node 1 leads two ranges, of which the right one begins at KEY. */
static void open_halves(struct cluster *c, uint64_t seed)
{
    open_three(c, seed);
    assert_int_equal(order(&c->nodes[1], cut_main, RANGE_FIRST, RIGHT), ST_SUCCESS);
    sim_run_us(c->sim, 200 * MS);
    assert_ptr_equal(stores_leaseholder(c, KEY), &c->nodes[1]);
}

static void check_one_range(struct cluster *c)
{
    check_equal(c, RANGE_FIRST, 3);
    for (size_t i = 1; i <= 3; i++) {
        assert_int_equal(store_range_count(c->nodes[i].store), 1);
        assert_int_equal(info_of(&c->nodes[i], RANGE_FIRST).desc->end.size, 0);
    }
}

static void crash_all(struct cluster *c)
{
    for (size_t i = 1; i <= c->count; i++)
        stores_crash(&c->nodes[i], SIM_POWER_LOSS);
    for (size_t i = 1; i <= c->count; i++)
        stores_restart(&c->nodes[i]);
    stores_await_up(c);
}

static void merge_and_crash(void **state)
{
    struct cluster c = {0};

    (void)state;
    open_halves(&c, test_seed(1));
    assert_int_equal(put(&c.nodes[1], KEY, "right"), ST_SUCCESS);
    assert_int_equal(order(&c.nodes[1], merge_main, RANGE_FIRST, RIGHT), ST_SUCCESS);
    assert_string_equal(get(&c.nodes[1], KEY), "right");
    crash_all(&c);
    sim_run_us(c.sim, 2 * SECOND_US);
    check_one_range(&c);
    assert_string_equal(get(stores_await_lease(&c, KEY, SECOND_US), KEY), "right");
    stores_close(&c);
}

static void merges_refused(void **state)
{
    struct cluster       c = {0};
    struct cluster_node *n = &c.nodes[1];

    (void)state;
    open_halves(&c, test_seed(1));
    assert_int_equal(order(n, merge_main, RIGHT, RANGE_FIRST), ST_INVALID_PARAMETER_VALUE);
    assert_int_equal(order(n, merge_main, RIGHT, RIGHT), ST_INVALID_PARAMETER_VALUE);
    assert_int_equal(order(n, merge_main, RANGE_FIRST, 77), ST_WRONG_STATE);
    assert_int_equal(order(&c.nodes[2], merge_main, RANGE_FIRST, RIGHT), ST_WRONG_STATE);

    /* The first attempt freezes the range before the node is missed; the second does not. */
    stores_crash(&c.nodes[3], SIM_KILL);
    assert_int_equal(order(n, merge_main, RANGE_FIRST, RIGHT), ST_TIMED_OUT);
    assert_int_equal(put(n, KEY, "served again"), ST_SUCCESS);
    uint64_t generation = info_of(n, RIGHT).desc->generation;

    assert_int_equal(order(n, merge_main, RANGE_FIRST, RIGHT), ST_TIMED_OUT);
    assert_int_equal(info_of(n, RIGHT).desc->generation, generation);
    stores_close(&c);
}

static void merge_of_keys_that_were_away(void **state)
{
    (void)state;
    for (int was_away = 0; was_away < 2; was_away++) {
        struct cluster c = {0};
        uint64_t       term;

        open_halves(&c, test_seed(1));
        term = info_of(&c.nodes[1], RANGE_FIRST).raft.term;
        for (uint64_t from = 1; was_away && from <= 2; from++) {
            assert_int_equal(order(&c.nodes[from], transfer_main, RIGHT, 3 - from), ST_SUCCESS);
            sim_run_us(c.sim, 100 * MS);
        }
        assert_int_equal(order(&c.nodes[1], merge_main, RANGE_FIRST, RIGHT), ST_SUCCESS);
        assert_int_equal(info_of(&c.nodes[1], RANGE_FIRST).raft.term, term + was_away);
        check_one_range(&c);
        stores_close(&c);
    }
}

static bool has_freeze(void *arg)
{
    struct cluster  *c = arg;
    struct raft_peer peers[2];
    uint64_t         last = info_of(&c->nodes[1], RIGHT).raft.last;

    return info_of(&c->nodes[1], RIGHT).desc->frozen_for != 0 &&
           store_range_peers(c->nodes[1].store, RIGHT, peers, 2) == 2 && peers[0].match == last &&
           peers[1].match == last;
}

static void flush_main(struct env *env, void *arg)
{
    (void)env;
    assert_st_ok(engine_checkpoint(arg));
}

/* Node 3 has the freeze, and misses the merge and the end of the log. Then the merged range is
 * split again: not at all, before the old bound, at it, or behind it. */
static void miss_a_merge(uint64_t seed, slice split_at)
{
    struct cluster       c = {.options = {.log_size_max = 100}};
    struct cluster_node *n = &c.nodes[1];
    struct order         merge = {.n = n, .range_id = RANGE_FIRST, .other = RIGHT};
    struct order         cut = {.n = n, .range_id = RANGE_FIRST, .other = 3, .key = split_at};
    struct store_stats   stats;
    struct range_info    info;

    open_halves(&c, seed);
    assert_st_ok(env_spawn(n->env, "merge", merge_main, &merge, NULL));
    assert_int_equal(sim_run_until(c.sim, has_freeze, &c, SECOND_US), SIM_DONE);
    stores_crash(&c.nodes[3], SIM_POWER_LOSS);
    sim_run_us(c.sim, 100 * MS);
    assert_true(merge.is_done && merge.code == ST_SUCCESS);
    assert_int_equal(put(n, KEY, "merged"), ST_SUCCESS);
    if (split_at.size > 0)
        sim_do(c.sim, n->machine, cut_main, &cut);
    for (int i = 0; i < 40; i++)
        assert_int_equal(put(n, SLICE_LIT("\005"), "fills the log"), ST_SUCCESS);
    sim_do(c.sim, n->machine, flush_main, n->engine);
    sim_run_us(c.sim, SECOND_US);
    stores_restart(&c.nodes[3]);
    stores_await_up(&c);
    check_equal(&c, RANGE_FIRST, 3);
    if (split_at.size > 0)
        check_equal(&c, 3, 3);
    store_stats(c.nodes[3].store, &stats);
    assert_true(stats.snapshots_installed > 0);
    if (split_at.size == 0 || slice_cmp(split_at, KEY) > 0)
        assert_int_equal(stats.covered, 1);
    assert_false(store_range(c.nodes[3].store, RIGHT, &info));
    crash_all(&c);
    assert_false(store_range(c.nodes[3].store, RIGHT, &info));
    assert_string_equal(get(stores_await_lease(&c, KEY, 2 * SECOND_US), KEY), "merged");
    stores_close(&c);
}

static bool has_proposed_merge(void *arg)
{
    struct range_info left = info_of(&((struct cluster *)arg)->nodes[1], RANGE_FIRST);

    return left.raft.last > left.raft.commit;
}

static void give_up_main(struct env *env, void *arg)
{
    static const uint64_t lost[] = {2, 3};
    struct cluster_node  *n = arg;

    (void)env;
    store_declare_lost(n->store, RANGE_FIRST, lost, 2, 100);
    store_declare_lost(n->store, RIGHT, lost, 2, 100);
}

static void give_up(struct cluster_node *n)
{
    for (int i = 0; i < 50; i++) {
        sim_do(n->c->sim, n->machine, give_up_main, n);
        sim_run_us(n->c->sim, 200 * MS);
    }
}

/* Only node 1 has the merge in its log. The others abandon it, and node 1 hears that of the right
 * range alone. Then they are lost. */
static void recovery_with_abandoned_merge(void **state)
{
    struct cluster       c = {0};
    struct cluster_node *n = &c.nodes[1];
    struct order         merge = {.n = n, .range_id = RANGE_FIRST, .other = RIGHT};

    (void)state;
    open_halves(&c, test_seed(1));
    assert_st_ok(env_spawn(n->env, "merge", merge_main, &merge, NULL));
    assert_int_equal(sim_run_until(c.sim, has_freeze, &c, SECOND_US), SIM_DONE);
    sim_isolate(n->machine, true);
    assert_int_equal(sim_run_until(c.sim, has_proposed_merge, &c, SECOND_US), SIM_DONE);
    sim_run_us(c.sim, 10 * SECOND_US);
    for (uint64_t from = 2; from <= 3; from++) {
        (void)order(&c.nodes[from], transfer_main, RANGE_FIRST, 3);
        (void)order(&c.nodes[from], transfer_main, RIGHT, 2);
    }
    sim_run_us(c.sim, SECOND_US);
    assert_true(info_of(&c.nodes[3], RANGE_FIRST).leaseholder);
    assert_int_equal(put(&c.nodes[2], KEY, "after the merge"), ST_SUCCESS);
    sim_link_cut(n->machine, c.nodes[2].machine, false);
    sim_link_cut(c.nodes[2].machine, n->machine, false);
    sim_run_us(c.sim, 5 * SECOND_US);
    assert_true(has_proposed_merge(&c) && info_of(n, RIGHT).desc->frozen_for == 0);
    stores_crash(&c.nodes[2], SIM_KILL);
    stores_crash(&c.nodes[3], SIM_KILL);
    give_up(n);
    assert_int_equal(put(n, SLICE_LIT("\005"), "left"), ST_SUCCESS);
    assert_string_equal(get(n, KEY), "after the merge");
    stores_close(&c);
}

/* While node 1 is down, node 4 gets a replica and loses it. It refuses that replica's id. */
static void recovery_with_missed_replica(UNUSED void **state)
{
    static const uint64_t others[] = {2, 3}, fourth = 4;
    struct cluster        c = {0};
    struct cluster_node  *n = &c.nodes[1];
    struct change         removal = {.range_id = RANGE_FIRST,
                                     .change = {.remove = &fourth, .remove_count = 1}};

    stores_open(&c, 4, test_seed(1), NULL);
    stores_await_up(&c);
    stores_await_lease(&c, KEY, SECOND_US);
    assert_int_equal(add_replicas(n, RANGE_FIRST, others, 2), ST_SUCCESS);
    sim_run_us(c.sim, SECOND_US);
    stores_crash(n, SIM_KILL);
    removal.n = stores_await_lease(&c, KEY, 10 * SECOND_US);
    assert_int_equal(add_replicas(removal.n, RANGE_FIRST, &fourth, 1), ST_SUCCESS);
    sim_do(c.sim, removal.n->machine, change_main, &removal);
    sim_run_us(c.sim, 10 * SECOND_US);
    assert_false(store_range(c.nodes[4].store, RANGE_FIRST, &(struct range_info){0}));
    stores_crash(&c.nodes[2], SIM_KILL);
    stores_crash(&c.nodes[3], SIM_KILL);
    stores_restart(n);
    stores_await_up(&c);
    give_up(n);
    assert_int_equal(add_replicas(n, RANGE_FIRST, &fourth, 1), ST_SUCCESS);
    stores_close(&c);
}

static void missed_merges(void **state)
{
    (void)state;
    miss_a_merge(test_seed(1), SLICE_EMPTY);
    miss_a_merge(test_seed(2), SLICE_LIT("\005a"));
    miss_a_merge(test_seed(3), KEY);
    miss_a_merge(test_seed(4), SLICE_LIT("\005z"));
}

static bool has_right_replica(void *node)
{
    struct range_info info;

    return store_range(((struct cluster_node *)node)->store, RIGHT, &info);
}

/* Node 3 crashes when it has just applied a split, and gets a snapshot of the left half. */
static void crashes_after_a_split(void **state)
{
    (void)state;
    for (uint64_t round = 1; round <= 24; round++) {
        struct cluster       c = {.options = {.log_size_max = 100}};
        struct cluster_node *n = &c.nodes[1];
        struct order         cut = {.n = n, .range_id = RANGE_FIRST, .other = RIGHT, .key = KEY};

        open_three(&c, test_seed(round));
        sim_run_us(c.sim, 200 * MS);
        assert_st_ok(env_spawn(n->env, "split", cut_main, &cut, NULL));
        assert_int_equal(sim_run_until(c.sim, has_right_replica, &c.nodes[3], SECOND_US), SIM_DONE);
        sim_run_us(c.sim, round / 2 * round);
        stores_crash(&c.nodes[3], round % 2 == 0 ? SIM_KILL : SIM_POWER_LOSS);
        sim_run_us(c.sim, 100 * MS);
        for (int i = 0; i < 40; i++)
            assert_int_equal(put(n, SLICE_LIT("\005"), "fills the log"), ST_SUCCESS);
        sim_do(c.sim, n->machine, flush_main, n->engine);
        sim_run_us(c.sim, SECOND_US);
        stores_restart(&c.nodes[3]);
        stores_await_up(&c);
        check_equal(&c, RANGE_FIRST, 3);
        check_equal(&c, RIGHT, 3);
        stores_close(&c);
    }
}

/* Node 3 misses a split, and node 2 is lost `after_us` later. The right half has a quorum only when
 * its replica on node 3 has received a snapshot, of about 20 kB. */
static void need_a_snapshot_for_a_quorum(uint64_t seed, uint64_t after_us, uint64_t bytes_per_s)
{
    static char          large[20000];
    struct cluster       c = {.options = {.log_size_max = 100}};
    struct cluster_node *n = &c.nodes[1];
    struct order         cut = {.n = n, .range_id = RANGE_FIRST, .other = RIGHT, .key = KEY};

    open_three(&c, seed);
    store_set_snapshot_rate(n->store, bytes_per_s);
    stores_crash(&c.nodes[3], SIM_POWER_LOSS);
    memset(large, 'x', sizeof large - 1);
    assert_int_equal(put(n, SLICE_LIT("\005z"), large), ST_SUCCESS);
    for (int i = 0; i < 40; i++)
        assert_int_equal(put(n, SLICE_LIT("\005"), "fills the log"), ST_SUCCESS);
    sim_do(c.sim, n->machine, flush_main, n->engine);
    sim_run_us(c.sim, SECOND_US);
    assert_st_ok(env_spawn(n->env, "split", cut_main, &cut, NULL));
    assert_int_equal(sim_run_until(c.sim, has_right_replica, n, SECOND_US), SIM_DONE);
    sim_run_us(c.sim, after_us);
    stores_crash(&c.nodes[2], SIM_POWER_LOSS);
    assert_int_equal(engine_applied(n->engine, RIGHT) == 0, after_us == 0);
    stores_restart(&c.nodes[3]);
    sim_run_us(c.sim, SECOND_US);
    assert_string_equal(get(stores_await_lease(&c, KEY, 10 * SECOND_US), KEY), "before");
    check_equal(&c, RIGHT, 2);
    stores_restart(&c.nodes[2]);
    stores_await_up(&c);
    crash_all(&c);
    assert_string_equal(get(stores_await_lease(&c, KEY, 10 * SECOND_US), KEY), "before");
    check_equal(&c, RIGHT, 3);
    stores_close(&c);
}

static void snapshot_of_a_new_range(void **state)
{
    (void)state;
    need_a_snapshot_for_a_quorum(test_seed(1), 0, 16 << 20);
}

static void slow_snapshot_for_a_quorum(void **state)
{
    (void)state;
    need_a_snapshot_for_a_quorum(test_seed(1), 100 * MS, 10000);
    need_a_snapshot_for_a_quorum(test_seed(2), 0, 10000);
}

static void transfers_after_a_split(void **state)
{
    (void)state;
    for (uint64_t round = 1; round <= 20; round++) {
        struct cluster       c = {0};
        struct cluster_node *n = &c.nodes[1];
        uint64_t             from_us;

        open_three(&c, test_seed(round));
        sim_run_us(c.sim, 200 * MS);
        if (round % 2 == 0)
            sim_link_latency(n->machine, c.nodes[3].machine, 0, round * 200);
        from_us = sim_now_us(c.sim);
        assert_int_equal(split(n, RANGE_FIRST, KEY, RIGHT), ST_SUCCESS);
        for (uint64_t to = 2; to <= 3; to++) {
            n = stores_await_lease(&c, KEY, SECOND_US);
            assert_int_equal(order(n, transfer_main, RIGHT, to), ST_SUCCESS);
        }
        assert_in_range(sim_now_us(c.sim) - from_us, 0, 40 * MS);
        stores_close(&c);
    }
}

/* How long KEY has no leaseholder that serves it, from the order on. */
static uint64_t pause_of(struct cluster_node *n, env_fn *fn, uint64_t range_id, uint64_t other)
{
    struct order o = {.n = n, .range_id = range_id, .other = other, .key = KEY};
    uint64_t     pause_us = 0;

    assert_st_ok(env_spawn(n->env, "order", fn, &o, NULL));
    for (int step = 0; step < 3000; step++) {
        struct cluster_node *holder = stores_leaseholder(n->c, KEY);
        struct range_lease   lease;
        uint64_t             leader;

        if (holder == NULL ||
            replicator_find(store_replicator(holder->store), KEY, &lease, &leader) != RANGE_HERE)
            pause_us += 100;
        sim_run_us(n->c->sim, 100);
    }
    assert_true(o.is_done && o.code == ST_SUCCESS);
    return pause_us;
}

/* Measured in commits, so that the simulated network and disks do not matter. */
static void short_pauses(void **state)
{
    uint64_t commit_us = 0, split_us = 0, merge_us = 0, transfer_us = 0;

    (void)state;
    for (uint64_t round = 1; round <= 10; round++) {
        struct cluster       c = {0};
        struct cluster_node *n = &c.nodes[1];
        uint64_t             from_us;

        open_three(&c, test_seed(round));
        sim_run_us(c.sim, 200 * MS);
        from_us = sim_now_us(c.sim);
        assert_int_equal(put(n, KEY, "one"), ST_SUCCESS);
        commit_us += sim_now_us(c.sim) - from_us;
        split_us += pause_of(n, cut_main, RANGE_FIRST, RIGHT);
        merge_us += pause_of(n, merge_main, RANGE_FIRST, RIGHT);
        transfer_us += pause_of(n, transfer_main, RANGE_FIRST, 2);
        stores_close(&c);
    }
    print_message("commit %d us; pauses: split %d, merge %d, transfer %d\n", (int)commit_us / 10,
                  (int)split_us / 10, (int)merge_us / 10, (int)transfer_us / 10);
    assert_true(split_us < 4 * commit_us);
    assert_true(merge_us < 4 * commit_us);
    assert_true(transfer_us < 4 * commit_us);
}

/* On a busy machine the first message of the new leader comes late. Another range keeps the other
 * stores awake. */
static void slow_split_keeps_lease(void **state)
{
    struct cluster  c = {0};
    struct handover x = {.n = &c.nodes[1], .range_id = 2, .to = 2};
    slice           other = slice_cstr("\x05\xff");

    (void)state;
    open_three(&c, test_seed(1));
    assert_int_equal(split(x.n, RANGE_FIRST, other, 2), ST_SUCCESS);
    stores_await_lease(&c, other, SECOND_US);
    sim_do(c.sim, x.n->machine, hand_over_main, &x);
    for (size_t i = 2; i <= 3; i++)
        sim_link_latency(c.nodes[i].machine, x.n->machine, 5 * MS, 5 * MS);
    sim_run_us(c.sim, SECOND_US);
    assert_int_equal(split(x.n, RANGE_FIRST, KEY, 3), ST_SUCCESS);
    sim_run_us(c.sim, 3 * MS);
    sim_pause(x.n->machine, 70 * MS);
    assert_int_equal(put(&c.nodes[2], other, "one"), ST_SUCCESS);
    sim_run_us(c.sim, SECOND_US);
    assert_ptr_equal(stores_await_lease(&c, KEY, SECOND_US), x.n);
    stores_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a merge survives the loss of all power", merge_and_crash),
        T("a merge that cannot be done is refused, and both ranges serve", merges_refused),
        T("keys that were led elsewhere do not return to the term that split them off",
          merge_of_keys_that_were_away),
        T("a store that has missed a merge gets snapshots, and drops the right replica",
          missed_merges),
        T("a recovery passes over a merge that the lost nodes have abandoned",
          recovery_with_abandoned_merge),
        T("a survivor reuses no replica id that it has missed", recovery_with_missed_replica),
        T("a store that crashes after a split gets both halves back", crashes_after_a_split),
        T("a snapshot restores the quorum of a range that has applied nothing",
          snapshot_of_a_new_range),
        T("a snapshot restores the quorum of a range though it takes longer than a lease",
          slow_snapshot_for_a_quorum),
        T("the lease of a new range can move twice at once", transfers_after_a_split),
        T("a split leaves the lease where it is, also when its node stalls briefly",
          slow_split_keeps_lease),
        T("splits, merges and transfers pause a key for a few commits", short_pauses),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Replicated stores in the simulator, one guarantee at a time. tests/sim/test_replication.c tests
 * everything together. */
#include "range/replica/raft.pb-c.h"
#include "range/replica/store_internal.h"
#include "rpc/rpc_internal.h"
#include "tests/common/store_cluster.h"
#include "tests/unit/range/store_fixture.h"

/* ---- one node ---- */

static void one_node(void **state)
{
    struct cluster       c = {0};
    struct cluster_node *n = &c.nodes[1];

    (void)state;
    stores_open(&c, 1, test_seed(1), NULL);
    stores_await_up(&c);
    assert_ptr_equal(stores_await_lease(&c, KEY, 20000), n);
    assert_int_equal(put(n, KEY, "one"), ST_SUCCESS);
    assert_string_equal(get(n, KEY), "one");
    for (int i = 0; i < 4; i++) {
        char value[8];

        stores_crash(n, i % 2 == 0 ? SIM_KILL : SIM_POWER_LOSS);
        stores_restart(n);
        stores_await_up(&c);
        stores_await_lease(&c, KEY, 20000);
        assert_string_equal(get(n, KEY), i == 0 ? "one" : value);
        snprintf(value, sizeof value, "v%d", i);
        assert_int_equal(put(n, KEY, value), ST_SUCCESS);
        assert_string_equal(get(n, KEY), value);
    }
    stores_close(&c);
}

/* ---- three nodes ---- */

/* The followers are gone, but their support has not yet expired, so the leader accepts one more
 * write. The timing of the last heartbeats varies by round. */
static void quorum_lost(void **state)
{
    (void)state;
    for (uint64_t round = 1; round <= 50; round++) {
        struct cluster c = {0};

        stores_open(&c, 3, test_seed(round), NULL);
        stores_await_up(&c);
        stores_await_lease(&c, KEY, SECOND_US);
        assert_int_equal(add_replicas(&c.nodes[1], 1, (const uint64_t[]){2, 3}, 2), ST_SUCCESS);
        sim_run_us(c.sim, SECOND_US + sim_rand_below(c.sim, SECOND_US / 10));
        stores_crash(&c.nodes[2], SIM_KILL);
        sim_run_us(c.sim, sim_rand_below(c.sim, SECOND_US / 10));
        stores_crash(&c.nodes[3], SIM_KILL);
        sim_run_us(c.sim, sim_rand_below(c.sim, SECOND_US / 10));
        assert_int_not_equal(put(&c.nodes[1], KEY, "one"), ST_SUCCESS);
        stores_close(&c);
    }
}

static void three_nodes(void **state)
{
    struct cluster       c = {0};
    struct cluster_node *n;

    (void)state;
    open_three(&c, test_seed(1));
    assert_int_equal(put(&c.nodes[1], KEY, "one"), ST_SUCCESS);
    check_equal(&c, 1, 3);
    stores_crash(&c.nodes[1], SIM_POWER_LOSS);
    n = stores_await_lease(&c, KEY, SECOND_US);
    assert_string_equal(get(n, KEY), "one");
    assert_int_equal(put(n, KEY, "two"), ST_SUCCESS);
    stores_restart(&c.nodes[1]);
    stores_await_up(&c);
    check_equal(&c, 1, 3);
    stores_close(&c);
}

/* Its heartbeats always arrive, but each grant of support has expired when it reaches the
 * leader. */
static void late_leader(void **state)
{
    struct cluster c = {0};

    (void)state;
    open_three(&c, test_seed(1));
    assert_ptr_equal(stores_leaseholder(&c, KEY), &c.nodes[1]);
    for (size_t i = 2; i <= 3; i++) {
        sim_link_latency(c.nodes[1].machine, c.nodes[i].machine, 99000, 101000);
        sim_link_latency(c.nodes[i].machine, c.nodes[1].machine, 99000, 101000);
    }
    sim_run_us(c.sim, 2 * SECOND_US);
    assert_ptr_not_equal(stores_await_lease(&c, KEY, 1), &c.nodes[1]);
    stores_close(&c);
}

/* ---- what cannot be ---- */

/* The bound would be part of keys that no store takes: the split could be committed, but not
 * applied. */
static void long_bounds(void **state)
{
    static char          key[RANGE_BOUND_SIZE_MAX + 1] = {5};
    struct cluster       c = {0};
    struct cluster_node *n = &c.nodes[1];

    (void)state;
    stores_open(&c, 1, test_seed(1), NULL);
    stores_await_up(&c);
    stores_await_lease(&c, KEY, SECOND_US);
    assert_int_equal(split(n, 1, slice_make(key, sizeof key), 2), ST_INVALID_PARAMETER_VALUE);
    assert_int_equal(split(n, 1, slice_make(key, sizeof key - 1), 2), ST_SUCCESS);
    assert_int_equal(split(n, 1, slice_make(key, 100), 2), ST_DUPLICATE_OBJECT);
    stores_crash(n, SIM_POWER_LOSS);
    stores_restart(n);
    stores_await_up(&c);
    stores_await_lease(&c, KEY, SECOND_US);
    assert_int_equal(store_range_count(n->store), 2);
    assert_int_equal(put(n, KEY, "one"), ST_SUCCESS);
    stores_close(&c);
}

struct snapshot_offer {
    struct cluster_node *from;
    enum status_code     code;
};

static void snapshot_offer_main(struct env *env, void *arg)
{
    const struct range_desc d = {.id = 1,
                                 .generation = 2,
                                 .next_replica_id = 10,
                                 .replica_count = 1,
                                 .replicas = {{.node_id = 1, .replica_id = 9}}};
    struct snapshot_offer  *o = arg;
    struct arena           *a = arena_new(env_heap(env), NULL);
    Kv__SnapshotBegin       m = KV__SNAPSHOT_BEGIN__INIT;
    struct buf              bytes;
    ProtobufCMessage       *answer;
    status                  st;

    buf_init(&bytes, env_heap(env));
    range_desc_encode(&d, &bytes);
    m.range_id = 1;
    m.to = 9;
    m.descriptor = (ProtobufCBinaryData){bytes.size, (uint8_t *)bytes.data};
    st = rpc_call(o->from->rpc, 1, RPC_SNAPSHOT_BEGIN, &m.base, 0, a,
                  &kv__snapshot_answer__descriptor, &answer);
    o->code = status_code(st);
    st_clear(st);
    buf_deinit(&bytes);
    arena_free(a);
}

/* It cannot go before somebody else leads, and here nobody else can. */
static void successor_of_a_leader(void **state)
{
    struct cluster        c = {0};
    struct snapshot_offer o = {.from = &c.nodes[2]};

    (void)state;
    stores_open(&c, 2, test_seed(1), NULL);
    stores_await_up(&c);
    stores_await_lease(&c, KEY, SECOND_US);
    sim_do(c.sim, o.from->machine, snapshot_offer_main, &o);
    assert_int_equal(o.code, ST_TIMED_OUT);
    assert_int_equal(put(&c.nodes[1], KEY, "one"), ST_SUCCESS);
    stores_close(&c);
}

enum { DISTANT_US = 30000 };

static bool is_receiving(void *node)
{
    struct store_work work;

    store_work(((struct cluster_node *)node)->store, &work);
    return work.snapshots > 0;
}

static void add_fourth_main(struct env *env, void *node)
{
    static const uint64_t       four = 4;
    const struct replica_change change = {.add = &four, .add_count = 1};

    (void)env;
    st_clear(store_change_replicas(((struct cluster_node *)node)->store, RANGE_FIRST, &change));
}

/* Node 1 starts a slow snapshot for node 4, which is `latency_us` away from the others. */
static void begin_a_snapshot(struct cluster *c, uint64_t latency_us)
{
    static const uint64_t others[] = {2, 3};
    static char           large[20000];
    struct cluster_node  *n = &c->nodes[1];

    stores_open(c, 4, test_seed(1), NULL);
    for (size_t i = 1; i <= 3; i++) {
        sim_link_latency(c->nodes[i].machine, c->nodes[4].machine, latency_us, latency_us);
        sim_link_latency(c->nodes[4].machine, c->nodes[i].machine, latency_us, latency_us);
    }
    stores_await_up(c);
    stores_await_lease(c, KEY, SECOND_US);
    assert_int_equal(add_replicas(n, RANGE_FIRST, others, 2), ST_SUCCESS);
    memset(large, 'x', sizeof large - 1);
    for (int i = 0; i < 40; i++)
        assert_int_equal(put(n, KEY, large), ST_SUCCESS);
    store_set_snapshot_rate(n->store, 200000);
    assert_st_ok(env_spawn(n->env, "add", add_fourth_main, n, NULL));
    assert_int_equal(sim_run_until(c->sim, is_receiving, &c->nodes[4], 5 * SECOND_US), SIM_DONE);
    sim_run_us(c->sim, SECOND_US / 5);
}

/* Node 1 is cut off from the other voters only. The next leader's snapshot need not wait. */
static void sender_loses_its_lead(void **state)
{
    (void)state;
    for (int is_distant = 0; is_distant <= 1; is_distant++) {
        struct cluster c = {0};

        begin_a_snapshot(&c, is_distant ? DISTANT_US : 100);
        for (size_t i = 2; i <= 3; i++) {
            sim_link_cut(c.nodes[1].machine, c.nodes[i].machine, true);
            sim_link_cut(c.nodes[i].machine, c.nodes[1].machine, true);
        }
        sim_run_us(c.sim, 5 * SECOND_US);
        assert_false(is_receiving(&c.nodes[4]));
        assert_true(engine_applied(c.nodes[4].engine, RANGE_FIRST) > 0);
        stores_close(&c);
    }
}

/* No other node is left to ask for the receiver's turn. */
static void distant_sender_restarts(void **state)
{
    struct cluster c = {0};

    (void)state;
    begin_a_snapshot(&c, DISTANT_US);
    for (size_t i = 1; i <= 3; i++)
        stores_crash(&c.nodes[i], SIM_KILL);
    sim_run_us(c.sim, 23 * SECOND_US);
    assert_true(is_receiving(&c.nodes[4]));
    stores_restart(&c.nodes[1]);
    sim_run_us(c.sim, 3 * SECOND_US);
    assert_false(is_receiving(&c.nodes[4]));
    stores_close(&c);
}

/* Node 3 hears of a split when the new range is led by node 4, which came by a snapshot: its log
 * does not reach back to what a split leaves. */
static void late_for_a_split(void **state)
{
    static const uint64_t four = 4;
    struct cluster        c = {0};
    struct handover       x = {.n = &c.nodes[1], .range_id = 2, .to = 4};
    struct change         move = {.range_id = 2, .change = {.add = &four, .add_count = 1}};
    static const uint64_t others[] = {2, 3};
    uint64_t              from;

    (void)state;
    stores_open(&c, 4, test_seed(1), NULL);
    stores_await_up(&c);
    stores_await_lease(&c, KEY, SECOND_US);
    assert_int_equal(add_replicas(x.n, RANGE_FIRST, others, 2), ST_SUCCESS);
    stores_crash(&c.nodes[3], SIM_KILL);
    assert_int_equal(split(x.n, RANGE_FIRST, KEY, 2), ST_SUCCESS);
    x.n = move.n = stores_await_lease(&c, KEY, SECOND_US);
    assert_int_equal(put(x.n, KEY, "one"), ST_SUCCESS);
    from = 3 - x.n->id;
    move.change.remove = &from;
    move.change.remove_count = 1;
    sim_do(c.sim, x.n->machine, change_main, &move);
    assert_int_equal(move.code, ST_SUCCESS);
    sim_do(c.sim, x.n->machine, hand_over_main, &x);
    assert_int_equal(x.code, ST_SUCCESS);
    stores_restart(&c.nodes[3]);
    stores_await_up(&c);
    check_equal(&c, 2, 3);
    stores_close(&c);
}

static uint64_t liveness_messages_per_second(struct cluster *c, size_t node)
{
    const struct rpc_metrics *m = &c->nodes[node].rpc->by_class[RPC_CLASS_LIVENESS];
    uint64_t                  before;

    sim_run_us(c->sim, SECOND_US);
    before = metric_get(&m->messages_sent);
    sim_run_us(c->sim, SECOND_US);
    return metric_get(&m->messages_sent) - before;
}

static void heartbeats_follow_ranges(UNUSED void **state)
{
    static const uint64_t others[] = {2, 3};
    struct cluster        c = {0};
    struct change         drop = {.n = &c.nodes[1],
                                  .range_id = RANGE_FIRST,
                                  .change = {.remove = &others[1], .remove_count = 1}};

    stores_open(&c, 3, test_seed(1), NULL);
    stores_await_up(&c);
    stores_await_lease(&c, KEY, SECOND_US);
    assert_int_equal(add_replicas(drop.n, RANGE_FIRST, others, 2), ST_SUCCESS);
    /* For each peer: 33 heartbeats, which also carry the responses, a ping and a pong. */
    assert_in_range(liveness_messages_per_second(&c, 3), 66, 74);
    sim_do(c.sim, drop.n->machine, change_main, &drop);
    assert_int_equal(drop.code, ST_SUCCESS);
    assert_in_range(liveness_messages_per_second(&c, 3), 0, 4);
    assert_false(store_supports(drop.n->store, 3));
    stores_close(&c);
}

/* Other traffic: a message to each of the other two nodes, every 5 ms. */
static void chatter_main(struct env *env, void *arg)
{
    const struct cluster_node *n = arg;
    Kv__Heartbeat              m = KV__HEARTBEAT__INIT;

    while (!env_cancelled(env)) {
        for (uint64_t to = 1; to <= 3; to++) {
            if (&n->c->nodes[to] != n)
                (void)rpc_send(n->rpc, to, RPC_NOTIFY, &m.base);
        }
        st_clear(env_sleep_us(env, SECOND_US / 200));
    }
}

struct listener_of_chatter {
    struct env *env;
    bool        is_slow;
};

static void on_chatter(void *ctx, UNUSED const struct rpc_peer *from,
                       UNUSED const ProtobufCMessage *message)
{
    const struct listener_of_chatter *l = ctx;

    if (l->is_slow)
        st_clear(env_sleep_us(l->env, SECOND_US));
}

static void heartbeats_are_piggybacked(UNUSED void **state)
{
    static const uint64_t      others[] = {2, 3};
    struct cluster             c = {0};
    struct listener_of_chatter listeners[4] = {0};
    uint64_t                   epochs[4] = {0};

    stores_open(&c, 3, test_seed(1), NULL);
    stores_await_up(&c);
    stores_await_lease(&c, KEY, SECOND_US);
    assert_int_equal(add_replicas(&c.nodes[1], RANGE_FIRST, others, 2), ST_SUCCESS);
    for (size_t i = 1; i <= 3; i++) {
        listeners[i].env = c.nodes[i].env;
        rpc_on_message(c.nodes[i].rpc, RPC_NOTIFY, &kv__heartbeat__descriptor, on_chatter,
                       &listeners[i]);
        assert_st_ok(env_spawn(c.nodes[i].env, "chatter", chatter_main, &c.nodes[i], NULL));
    }
    assert_in_range(liveness_messages_per_second(&c, 1), 0, 4); /* pings */

    /* The other traffic stalls at its receivers, but support never lapses. */
    for (size_t i = 2; i <= 3; i++) {
        epochs[i] = liveness_support(c.nodes[i].store->live, 1);
        listeners[i].is_slow = true;
    }
    for (int ms = 0; ms < 3000; ms++) {
        sim_run_us(c.sim, SECOND_US / 1000);
        for (size_t i = 2; i <= 3; i++)
            assert_true(liveness_supported_until(c.nodes[1].store->live, i, epochs[i]) != 0);
    }
    stores_close(&c);
}

static size_t all_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    const struct cluster *c = ctx;

    for (size_t i = 0; i < c->count && i < max; i++)
        nodes[i] = i + 1;
    return c->count;
}

static void cut_off(struct cluster_node *n, bool cut)
{
    for (size_t i = 1; i <= n->c->count; i++) {
        sim_link_cut(n->machine, n->c->nodes[i].machine, cut);
        sim_link_cut(n->c->nodes[i].machine, n->machine, cut);
    }
}

/* While it is away, the range moves to nodes that it has never had to do with, and those it knows
 * go for good. */
static void leader_of_former_times(void **state)
{
    static const uint64_t others[] = {4, 5};
    uint64_t              old[] = {1, 0};
    struct cluster        c = {.options = {.nodes = all_nodes, .nodes_ctx = &c}};
    struct change         move = {.range_id = 1};
    struct handover       x = {.range_id = 1, .to = 4};
    struct range_info     info;

    (void)state;
    stores_open(&c, 5, test_seed(1), NULL);
    stores_await_up(&c);
    stores_await_lease(&c, KEY, SECOND_US);
    assert_int_equal(add_replicas(&c.nodes[1], 1, (const uint64_t[]){2, 3}, 2), ST_SUCCESS);
    sim_run_us(c.sim, SECOND_US); /* the joint phase is over */
    cut_off(&c.nodes[1], true);
    sim_run_us(c.sim, SECOND_US);
    x.n = move.n = stores_await_lease(&c, KEY, SECOND_US);
    old[1] = 5 - move.n->id;
    move.change = (struct replica_change){others, old, 2, 2, false};
    sim_do(c.sim, move.n->machine, change_main, &move);
    assert_int_equal(move.code, ST_SUCCESS);
    sim_do(c.sim, x.n->machine, hand_over_main, &x);
    assert_int_equal(x.code, ST_SUCCESS);
    move.n = stores_await_lease(&c, KEY, SECOND_US);
    move.change = (struct replica_change){.remove = &x.n->id, .remove_count = 1};
    sim_do(c.sim, move.n->machine, change_main, &move);
    assert_int_equal(move.code, ST_SUCCESS);
    sim_run_us(c.sim, SECOND_US);
    assert_true(store_range(c.nodes[1].store, 1, &info));
    assert_int_not_equal(info.raft.role, RAFT_LEADER); /* no quorum supports it */
    for (size_t i = 2; i <= 3; i++) {
        assert_int_equal(store_range_count(c.nodes[i].store), 0);
        stores_crash(&c.nodes[i], SIM_KILL);
        sim_reset_conns(c.nodes[1].machine, c.nodes[i].machine); /* with what is under way */
    }
    cut_off(&c.nodes[1], false);
    sim_run_us(c.sim, 5 * SECOND_US);
    assert_int_equal(store_range_count(c.nodes[1].store), 0);
    stores_close(&c);
}

/* ---- what became of a commit ---- */

struct question {
    struct cluster_node  *n;
    struct commit_outcome answer;
};

static void ask_main(struct env *env, void *arg)
{
    struct question   *q = arg;
    struct replicator *r = store_replicator(q->n->store);
    struct range_lease lease;
    uint64_t           leader;

    (void)env;
    assert_int_equal(replicator_find(r, KEY, &lease, &leader), RANGE_HERE);
    assert_st_ok(replicator_outcome(r, &lease, 7, &q->answer));
}

/* What the leaseholder says of the transaction of put(). */
static struct commit_outcome outcome(struct cluster *c)
{
    struct question q = {.n = stores_await_lease(c, KEY, SECOND_US)};

    sim_do(c->sim, q.n->machine, ask_main, &q);
    return q.answer;
}

/* The node that asks may have been stalled since. */
static void commit_before_splits(void **state)
{
    struct cluster c = {0};

    (void)state;
    open_three(&c, test_seed(1));
    sim_run_us(c.sim, SECOND_US);
    assert_false(outcome(&c).committed);
    assert_true(outcome(&c).memory_us >= SECOND_US);
    assert_int_equal(put(&c.nodes[1], KEY, "one"), ST_SUCCESS);
    for (uint64_t id = 1; id <= 3; id++) {
        char bound[] = {5, (char)('a' + id)};

        assert_int_equal(split(stores_await_lease(&c, KEY, SECOND_US), id,
                               slice_make(bound, sizeof bound), id + 1),
                         ST_SUCCESS);
        assert_true(outcome(&c).committed);
    }
    stores_close(&c);
}

/* Its lone replica notes nothing, so it must not deny anything either. */
static void commit_to_a_lone_replica(void **state)
{
    static const uint64_t two = 2;
    struct cluster        c = {0};
    struct commit_outcome o;

    (void)state;
    stores_open(&c, 2, test_seed(1), NULL);
    stores_await_up(&c);
    stores_await_lease(&c, KEY, SECOND_US);
    sim_run_us(c.sim, SECOND_US);
    assert_int_equal(put(&c.nodes[1], KEY, "one"), ST_SUCCESS);
    sim_run_us(c.sim, 1000);
    o = outcome(&c);
    assert_true(o.committed || !outcome_is_certain(&o, 1000));
    assert_int_equal(add_replicas(&c.nodes[1], 1, &two, 1), ST_SUCCESS);
    o = outcome(&c);
    assert_true(o.committed || o.memory_us < SECOND_US);
    stores_close(&c);
}

static void needed_voter_stays(void **state)
{
    struct cluster c = {0};
    uint64_t       id = 2;
    struct change  change = {.range_id = 1, .change = {.remove = &id, .remove_count = 1}};

    (void)state;
    stores_open(&c, 3, test_seed(1), NULL);
    stores_await_up(&c);
    change.n = stores_await_lease(&c, KEY, SECOND_US);
    assert_int_equal(add_replicas(change.n, 1, (const uint64_t[]){2, 3}, 2), ST_SUCCESS);
    sim_run_us(c.sim, SECOND_US);
    stores_crash(&c.nodes[3], SIM_KILL);
    sim_run_us(c.sim, SECOND_US);
    sim_do(c.sim, change.n->machine, change_main, &change);
    assert_int_equal(change.code, ST_TIMED_OUT);
    id = 3;
    sim_do(c.sim, change.n->machine, change_main, &change);
    assert_int_equal(change.code, ST_SUCCESS);
    stores_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("three stores hold the same, and two of them continue without the leader", three_nodes),
        T("stores exchange heartbeats only while they share a range", heartbeats_follow_ranges),
        T("heartbeats are piggybacked on other traffic, unless that stalls",
          heartbeats_are_piggybacked),
        T("a leader whose messages take as long as a lease is replaced", late_leader),
        T("a replica that comes late by a split gets what its leader's log has not",
          late_for_a_split),
        T("a write whose quorum is lost comes to an end", quorum_lost),
        T("a voter is not removed while the others have no majority that answers",
          needed_voter_stays),
        T("a former leader that was cut off until its whole group had moved is removed too",
          leader_of_former_times),
        T("a store alone keeps what it has acknowledged, and serves at once after a crash",
          one_node),
        T("a range is split only at keys that can be bounds", long_bounds),
        T("a commit is known after its key has gone through several splits", commit_before_splits),
        T("a commit to a range with one replica is never denied", commit_to_a_lone_replica),
        T("a replica that leads does not keep its successor's snapshot waiting",
          successor_of_a_leader),
        T("a sender that no longer leads cancels its snapshot", sender_loses_its_lead),
        T("a snapshot is dropped if its sender is back and does not resume it",
          distant_sender_restarts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

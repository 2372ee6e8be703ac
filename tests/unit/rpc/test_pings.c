/* Pings of a node that has many idle connections. */
#include "tests/unit/rpc/rpc_world.h"

#include "rpc/reachability.h"

static struct world w;

static void pass_seconds(uint64_t seconds)
{
    sim_run_us(w.s, seconds * SECOND_US);
}

/* Node 1 has two connections to each other node. */
static struct rpc *open_star(size_t count)
{
    world_open(&w, count, 1, NULL);
    for (size_t id = 2; id <= count; id++) {
        rpc_ping_soon(w.nodes[1].rpc, id);
        assert_int_equal(world_call(&w, 1, id, "echo"), ST_SUCCESS);
    }
    pass_seconds(6);
    return w.nodes[1].rpc;
}

static uint64_t sent_by(const struct rpc *r)
{
    return metric_get(&r->by_class[RPC_CLASS_RAFT].messages_sent) +
           metric_get(&r->by_class[RPC_CLASS_KV].messages_sent);
}

static uint64_t pings_per_second(size_t count)
{
    enum { SECONDS = 60 };
    const struct rpc *r = open_star(count);
    uint64_t          before = sent_by(r), rate;

    for (int i = 0; i < SECONDS; i++) {
        pass_seconds(1);
        assert_false(rpc_is_gone(r, &(struct rpc_peer){2, 1}, 2 * SECOND_US));
    }
    for (int i = 0; i < RPC_CLASS_COUNT; i++)
        assert_int_equal(metric_get(&r->by_class[i].broken), 0);
    rate = (sent_by(r) - before) / SECONDS;
    world_close(&w);
    return rate;
}

static void idle_pings_are_bounded(UNUSED void **state)
{
    assert_in_range(pings_per_second(12), 12, RPC_IDLE_PINGS);
    assert_in_range(pings_per_second(100), 12, RPC_IDLE_PINGS);
}

static void dead_peers_are_detected(UNUSED void **state)
{
    const struct rpc *r = open_star(100);
    uint64_t          from_us = sim_now_us(w.s);

    world_crash(&w.nodes[2], SIM_POWER_LOSS);
    world_crash(&w.nodes[3], SIM_POWER_LOSS);
    assert_int_equal(world_call(&w, 1, 2, "echo"), ST_OUTCOME_UNKNOWN);
    assert_in_range(sim_now_us(w.s) - from_us, 0, RPC_SILENCE_US + RPC_PING_US);
    assert_int_equal(world_call(&w, 1, 4, "sleep 20000000"), ST_SUCCESS);
    assert_false(rpc_is_connected(r, 3));
    assert_true(rpc_is_gone(r, &(struct rpc_peer){3, 1}, 2 * SECOND_US));
    world_crash(&w.nodes[1], SIM_POWER_LOSS);
    pass_seconds(25);
    assert_false(inbound_has_node(w.nodes[5].rpc, 1));
    world_close(&w);
}

static void assert_offset(const struct rpc *r, uint64_t id, int64_t expected_us)
{
    uint64_t round_trip_us;
    int64_t  offset_us;

    assert_true(rpc_measured(r, id, &round_trip_us, &offset_us));
    assert_in_range(offset_us, expected_us - 10000, expected_us + 10000);
}

static void offsets_are_measured(UNUSED void **state)
{
    struct rpc *r = open_star(100);

    sim_clock_jump(w.nodes[1].machine, -100000);
    rpc_ping_soon(r, 2);
    pass_seconds(1);
    assert_offset(r, 2, 100000);
    pass_seconds(16);
    for (size_t id = 3; id <= w.count; id++)
        assert_offset(r, id, 100000);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("idle connections share a fixed rate of pings, and stay open", idle_pings_are_bounded),
        T("a dead peer is detected on an idle connection, and promptly by a call",
          dead_peers_are_detected),
        T("clock offsets of idle connections are measured, and promptly on request",
          offsets_are_measured),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

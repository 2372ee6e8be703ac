/* Copysets, and the allocator's use of them in a model of a large cluster. */
#include "base/hmap.h"
#include "cluster/placement/allocator.h"
#include "tests/common/test.h"

enum { NODES_MAX = 1000, RANGES = 3000, ROUNDS_MAX = 600 };

static struct model {
    struct allocator_node nodes[NODES_MAX];
    char                  localities[NODES_MAX][32];
    size_t                count;
    struct copysets      *copysets;
    struct range_desc     ranges[RANGES];
    uint64_t              holders[RANGES];
} model;

static struct copysets *derive(void)
{
    static struct copyset_node all[NODES_MAX];

    for (size_t i = 0; i < model.count; i++)
        all[i] = (struct copyset_node){i + 1, model.localities[i], model.nodes[i].dead, NULL};
    return copysets_new(NULL, all, model.count);
}

static void add_nodes(size_t count, unsigned regions)
{
    for (; count > 0; count--) {
        unsigned i = (unsigned)model.count++;

        if (regions > 0)
            snprintf(model.localities[i], sizeof model.localities[i], "region=%u,zone=%u",
                     i % regions, i / regions % 3);
        model.nodes[i] =
            (struct allocator_node){.id = i + 1, .live = true, .locality = model.localities[i]};
    }
    copysets_free(model.copysets);
    model.copysets = derive();
}

static int reset(UNUSED void **state)
{
    copysets_free(model.copysets);
    memset(&model, 0, sizeof model);
    return 0;
}

static void neighbors_are_bounded(void **state)
{
    for (unsigned regions = 0; regions <= 3; regions++) {
        reset(state);
        add_nodes(COPYSETS_SMALL_CLUSTER, regions);
        assert_null(model.copysets);
        add_nodes(NODES_MAX - COPYSETS_SMALL_CLUSTER, regions);
        for (uint64_t x = 1; x <= NODES_MAX; x++) {
            size_t count = 0;

            for (uint64_t y = 1; y <= NODES_MAX; y++)
                count += x != y && copysets_are_neighbors(model.copysets, x, y);
            assert_in_range(count, 12, 18);
        }
    }
}

static void changes_are_local(UNUSED void **state)
{
    struct copysets *before;
    size_t           changed = 0;

    add_nodes(NODES_MAX - 1, 3);
    before = derive();
    model.nodes[17].dead = true;
    add_nodes(1, 3);
    for (uint64_t x = 1; x <= NODES_MAX; x++) {
        for (uint64_t y = 1; y < x; y++)
            changed += copysets_are_neighbors(before, x, y) !=
                       copysets_are_neighbors(model.copysets, x, y);
    }
    copysets_free(before);
    assert_in_range(changed, 1, 80);
}

static void count_range(size_t r, bool gains)
{
    for (size_t i = 0; i < 3; i++) {
        uint64_t id = model.ranges[r].replicas[i].node_id;

        allocator_count(&model.nodes[id - 1],
                        &(struct allocator_move){.replica = true, .lease = id == model.holders[r]},
                        gains);
    }
}

static void apply(size_t r, const struct allocator_decision *d)
{
    struct replica_desc *replicas = model.ranges[r].replicas;

    count_range(r, false);
    for (size_t i = 0, kept = 0; i < 3 && d->move.replica; i++) {
        if (replicas[i].node_id != d->from)
            replicas[kept++] = replicas[i];
    }
    if (d->move.replica)
        replicas[2].node_id = d->to;
    if (d->from == model.holders[r])
        model.holders[r] = d->move.lease ? d->to : replicas[0].node_id;
    count_range(r, true);
}

/* Returns the number of replicas that were copied. */
static size_t settle(void)
{
    struct allocator_input in = {.nodes = model.nodes,
                                 .node_count = model.count,
                                 .copysets = model.copysets,
                                 .policy.balance = true};
    size_t                 copies = 0, moves = 1;

    for (unsigned round = 0; moves > 0; round++) {
        assert_in_range(round, 0, ROUNDS_MAX);
        allocator_survey(&in.policy, model.nodes, model.count);
        moves = 0;
        for (size_t r = 0; r < RANGES;) {
            struct allocator_decision d;

            in.range = &model.ranges[r];
            in.leaseholder = model.holders[r];
            d = allocator_decide(&in);
            if (d.action == ALLOCATOR_NOTHING) {
                r++;
                continue;
            }
            apply(r, &d);
            assert_in_range(++moves, 1, 20 * RANGES);
            copies += d.move.replica;
        }
    }
    return copies;
}

static void check_placement(size_t live)
{
    uint64_t least = UINT64_MAX, most = 0, mean = 3 * RANGES / live;

    for (const struct range_desc *d = model.ranges; d < model.ranges + RANGES; d++) {
        for (size_t i = 0; i < 3; i++) {
            uint64_t x = d->replicas[i].node_id, y = d->replicas[(i + 1) % 3].node_id;

            assert_true(copysets_are_neighbors(model.copysets, x, y));
            assert_int_not_equal(x % 3, y % 3); /* their regions */
        }
    }
    for (const struct allocator_node *n = model.nodes; n < model.nodes + model.count; n++) {
        least = n->dead ? least : MIN(least, n->ranges);
        most = MAX(most, n->ranges);
    }
    print_message("%zu nodes have %llu to %llu replicas\n", live, (unsigned long long)least,
                  (unsigned long long)most);
    assert_in_range(least, mean * 7 / 10, mean);
    assert_in_range(most, mean, mean * 14 / 10);
}

static void ranges_spread_within_copysets(UNUSED void **state)
{
    add_nodes(100, 3);
    for (size_t r = 0; r < RANGES; r++) {
        model.ranges[r] =
            (struct range_desc){.id = r + 1,
                                .replica_count = 3,
                                .replicas = {{.node_id = 1}, {.node_id = 2}, {.node_id = 3}}};
        model.holders[r] = 1 + r % 3;
        count_range(r, true);
    }
    assert_in_range(settle(), 1, 4 * RANGES);
    check_placement(100);
    for (size_t lost = 0, draw = 0; lost < 10; draw++) {
        struct allocator_node *n = &model.nodes[hash_u64(draw) % 34 * 3];

        lost += !n->dead;
        n->dead = n->leaving = true; /* so that its leases move, as after an election */
    }
    add_nodes(0, 3);
    assert_in_range(settle(), 1, RANGES / 2);
    check_placement(90);
    add_nodes(20, 3);
    assert_in_range(settle(), 1, 3 * RANGES / 2);
    check_placement(110);
}

/* The first node from `id` on, in the same region, that is no neighbor of node 1. */
static uint64_t non_neighbor(uint64_t id)
{
    while (copysets_are_neighbors(model.copysets, 1, id))
        id += 3;
    return id;
}

static void expect_move(const struct allocator_input *in, enum allocator_action action,
                        enum allocator_motive motive)
{
    struct allocator_decision d = allocator_decide(in);

    assert_int_equal(d.action, action);
    assert_int_equal(d.move.motive, motive);
}

static void shedding_precedes_gathering(UNUSED void **state)
{
    struct range_desc      range = {.id = 1, .replica_count = 3, .replicas = {{.node_id = 1}}};
    struct allocator_input in = {
        .range = &range,
        .leaseholder = 1,
        .nodes = model.nodes,
        .node_count = 100,
        .policy = {.balance = true, .balance_load = true, .busy_cpu_us = 100000},
        .load.lease_cpu_us = 50000};

    add_nodes(in.node_count, 3);
    in.copysets = model.copysets;
    range.replicas[1].node_id = non_neighbor(2);
    range.replicas[2].node_id = non_neighbor(3);
    for (size_t i = 0; i < model.count; i++)
        model.nodes[i].cpu_us = i == 0 ? 500000 : 100000;
    allocator_survey(&in.policy, model.nodes, model.count);
    expect_move(&in, ALLOCATOR_CHANGE_REPLICAS, MOTIVE_DOMAINS);
    model.nodes[0].strained = true;
    expect_move(&in, ALLOCATOR_MOVE_LEASE, MOTIVE_LOAD);
    in.load.lease_cpu_us = 450000; /* too much for any node, so the range awaits a split */
    assert_int_equal(allocator_decide(&in).action, ALLOCATOR_NOTHING);
    in.load.lease_cpu_us = 100; /* too little to be shed */
    expect_move(&in, ALLOCATOR_CHANGE_REPLICAS, MOTIVE_DOMAINS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TF("each of 1,000 nodes has at most 18 neighbors", neighbors_are_bounded, NULL, reset),
        TF("replacing a node changes only the copysets near it", changes_are_local, NULL, reset),
        TF("ranges spread evenly within copysets, as nodes fail and join",
           ranges_spread_within_copysets, NULL, reset),
        TF("an overloaded node gathers only the ranges that it will neither shed nor split",
           shedding_precedes_gathering, NULL, reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

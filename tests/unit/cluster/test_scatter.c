/* Plans that spread the ranges of a table over the nodes. */
#include "cluster/placement/scatter.h"
#include "tests/common/test.h"

enum { RANGES = 30 };

static const uint64_t            first_three[] = {1, 2, 3};
static const struct scatter_node nodes[] = {{.id = 1}, {.id = 2}, {.id = 3},
                                            {.id = 4}, {.id = 5}, {.id = 6}};

static void all_on(struct range_state *r, uint64_t id, const uint64_t *on, size_t count)
{
    *r = (struct range_state){.desc = {.id = id, .replica_count = count}, .leaseholder = on[0]};
    for (size_t i = 0; i < count; i++)
        r->desc.replicas[i] = (struct replica_desc){.node_id = on[i], .replica_id = i + 1};
}

static void count_nodes(const struct scatter_plan *plans, size_t *replicas, size_t *leases)
{
    for (size_t i = 0; i < RANGES; i++) {
        bool is_there = false;

        for (size_t k = 0; k < plans[i].count; k++) {
            replicas[plans[i].nodes[k]]++;
            is_there |= plans[i].nodes[k] == plans[i].leaseholder;
            for (size_t other = 0; other < k; other++)
                assert_int_not_equal(plans[i].nodes[other], plans[i].nodes[k]);
        }
        assert_true(is_there);
        leases[plans[i].leaseholder]++;
    }
}

static void evenly(void **state)
{
    struct range_state  ranges[RANGES];
    struct scatter_plan plans[RANGES], again[RANGES];
    size_t              replicas[7] = {0}, leases[7] = {0};

    (void)state;
    for (size_t i = 0; i < RANGES; i++)
        all_on(&ranges[i], i + 1, first_three, 3);
    assert_true(scatter_make_plans(ranges, RANGES, nodes, ARRAY_LEN(nodes), plans) > 0);
    count_nodes(plans, replicas, leases);
    for (size_t i = 1; i <= ARRAY_LEN(nodes); i++) {
        assert_in_range(replicas[i], RANGES * 3 / 6 - 1, RANGES * 3 / 6 + 1);
        assert_in_range(leases[i], RANGES / 6 - 1, RANGES / 6 + 1);
    }
    for (size_t i = 0; i < RANGES; i++) {
        all_on(&ranges[i], i + 1, plans[i].nodes, plans[i].count);
        ranges[i].leaseholder = plans[i].leaseholder;
    }
    assert_int_equal(scatter_make_plans(ranges, RANGES, nodes, ARRAY_LEN(nodes), again), 0);
}

static void busy_ranges(void **state)
{
    struct range_state  range;
    struct scatter_plan plan;

    (void)state;
    all_on(&range, 1, first_three, 3);
    range.desc.replicas[2].type = REPLICA_LEARNER;
    assert_int_equal(scatter_make_plans(&range, 1, nodes, ARRAY_LEN(nodes), &plan), 0);
    assert_int_equal(plan.count, 0);
}

static void keeps_machines(void **state)
{
    static const struct scatter_node paired[] = {{1, "a"}, {2, "b"}, {3, "c"},
                                                 {4, "c"}, {5, "b"}, {6, "a"}};
    struct range_state               ranges[RANGES];
    struct scatter_plan              plans[RANGES];
    size_t                           replicas[7] = {0}, leases[7] = {0};

    (void)state;
    for (size_t i = 0; i < RANGES; i++)
        all_on(&ranges[i], i + 1, first_three, 3);
    assert_true(scatter_make_plans(ranges, RANGES, paired, ARRAY_LEN(paired), plans) > 0);
    count_nodes(plans, replicas, leases);
    for (size_t i = 1; i <= ARRAY_LEN(paired); i++)
        assert_int_equal(replicas[i], RANGES / 2);
    for (const struct scatter_plan *p = plans; p < plans + RANGES; p++)
        for (size_t k = 0; k < 3; k++)
            assert_string_not_equal(paired[p->nodes[k] - 1].machine,
                                    paired[p->nodes[(k + 1) % 3] - 1].machine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("each node gets as many replicas and leases as any other, and keeps them", evenly),
        T("no plan puts two replicas of a range on one machine", keeps_machines),
        T("a range that is being changed is left alone", busy_ranges),
    };

    return cmocka_run_group_tests_name("scattering", tests, NULL, NULL);
}

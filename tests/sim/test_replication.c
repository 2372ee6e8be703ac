/* Slots and subscriptions on complete nodes under faults (lib/simulation/replication.c). */
#include "tests/sim/cluster_seeds.h"

static void faults(UNUSED void **state)
{
    unsigned long long seed, to, checks = 0, equal = 0, logged = 0;

    for (test_seed_range(&seed, &to, short_or_full(3, 20)); test_at_seed(seed, to); seed++) {
        SCOPED(buf) struct buf    report = {0};
        struct simulation_options o = {.seed = seed,
                                       .workload = SIMULATION_REPLICATION,
                                       .faults = (1u << SIMULATION_LOCAL_FAULT_COUNT) - 1,
                                       .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};
        struct simulation_result  r;

        simulation_run(&o, &report, NULL, &r);
        if (r.failed)
            fail_msg("seed %llu: %s", seed, buf_cstr(&report));
        checks += r.copy_checks;
        equal += r.is_copy_equal;
        logged += r.is_copy_equal ? r.logged_commits : 0;
        /* In some seeds the first copy takes as long as the load. */
        to += seed == to && checks == 0 && to < 20;
    }
    assert_true(checks > 0 && equal > 0 && logged > 0);
}

static bool has_wrong_copy(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf    report = {0};
    struct simulation_options o = {
        .seed = seed, .workload = SIMULATION_REPLICATION, .load_us = 5000000, .own_bugs = bug};

    simulation_run(&o, &report, NULL, &(struct simulation_result){0});
    return strstr(buf_cstr(&report), "the subscriber's") != NULL;
}

static void planted(UNUSED void **state)
{
    test_notices(has_wrong_copy, SIMULATION_BUG_LOSES_TRANSACTIONS, "a stream loses a transaction",
                 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a subscriber has whole transactions, once and in order, also those with a statement log",
          faults),
        T("a planted lost transaction is noticed", planted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

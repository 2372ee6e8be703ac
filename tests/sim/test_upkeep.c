/* Schedules, expiry and pg_xact_status() on complete nodes under faults (lib/simulation/upkeep.c).
 * LINERA_SEEDS=FROM..TO selects the seeds. */
#include "tests/sim/cluster_seeds.h"

/* A full or failing disk makes a job fail, which is recorded and not repeated. */
enum {
    FAULTS =
        ((1u << SIMULATION_ROT) - 1) & ~(1u << SIMULATION_DISK_FULL | 1u << SIMULATION_DISK_ERROR)
};

static void faults(UNUSED void **state)
{
    unsigned long long seed, to, runs = 0, rows = 0;

    for (test_seed_range(&seed, &to, short_or_full(3, 20)); test_at_seed(seed, to); seed++) {
        SCOPED(buf) struct buf    report = {0};
        struct simulation_options o = {.seed = seed,
                                       .workload = "bank",
                                       .clients = 1,
                                       .upkeep = true,
                                       .faults = FAULTS,
                                       .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};
        struct simulation_result  r;

        simulation_run(&o, &report, NULL, &r);
        if (r.failed)
            fail_msg("seed %llu: %s", seed, buf_cstr(&report));
        runs += r.scheduled_runs;
        rows += r.expired_rows;
    }
    print_message("%llu scheduled transactions, %llu expired rows\n", runs, rows);
    assert_true(runs > 0 && rows > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("each due time takes effect once, no row expires early, and outcomes are right", faults),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

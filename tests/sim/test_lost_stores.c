/* Simulated clusters that lose stores, or get old ones back. LINERA_SEEDS=FROM..TO selects the
 * seeds. */
#include "tests/sim/cluster_seeds.h"

enum { DISASTERS = 10 };

/* While processes and links fail, an old copy of a disk is started again and again. */
static void old_disks(void **state)
{
    unsigned long long seed, to;

    (void)state;
    for (test_seed_range(&seed, &to, short_or_full(2, DISASTERS)); test_at_seed(seed, to); seed++) {
        SCOPED(buf) struct buf          report = {0};
        const struct simulation_options o = {
            .seed = seed,
            .nodes = 3,
            .load_us = 5000000,
            .awaits_old_copy = true,
            .faults = 1u << SIMULATION_OLD | 1u << SIMULATION_KILL | 1u << SIMULATION_PARTITION,
            .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};
        struct simulation_result out;

        simulation_run(&o, &report, NULL, &out);
        if (out.failed)
            fail_seed(seed, "%s", buf_cstr(&report));
    }
}

static void disasters(void **state)
{
    unsigned long long seed, to;

    (void)state;
    for (test_seed_range(&seed, &to, short_or_full(2, DISASTERS)); test_at_seed(seed, to); seed++) {
        SCOPED(buf) struct buf          report = {0};
        const struct simulation_options o = {.seed = seed,
                                             .load_us = 5000000,
                                             .workload = seed % 4 == 2 ? "online" : NULL,
                                             .faults = ALL_FAULTS,
                                             .disaster = true,
                                             .trace =
                                                 getenv("LINERA_TRACE") != NULL ? trace : NULL};
        struct simulation_result        out;

        simulation_run(&o, &report, NULL, &out);
        if (out.failed)
            fail_seed(seed, "%s", buf_cstr(&report));
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("starting an old copy of a disk does no harm, however often", old_disks),
        T("the rest of a cluster continues after two stores are declared lost", disasters),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

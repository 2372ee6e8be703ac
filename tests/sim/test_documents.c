/* Large values in simulated clusters (lib/simulation/schema_documents.c). A seed has 20 simulated
 * seconds of faults. LINERA_SEEDS=FROM..TO selects the seeds. LINERA_TRACE=1 shows all statements,
 * the nodes' logs and the faults. */
#include "tests/sim/cluster_seeds.h"

enum { SEEDS = 24 };

/* No node becomes unavailable, so the clients get several times as much done. */
enum { MILD_FAULTS = 1u << SIMULATION_LEASE | 1u << SIMULATION_SPLIT | 1u << SIMULATION_MOVE };

static void seeds(UNUSED void **state)
{
    unsigned long long seed, to;
    uint64_t           commits = 0;
    size_t             failed = 0;

    for (test_seed_range(&seed, &to, short_or_full(SEEDS / 6, SEEDS)); test_at_seed(seed, to);
         seed++) {
        SCOPED(buf) struct buf    report = {0};
        struct simulation_result  r;
        struct simulation_options o = {.seed = seed,
                                       .workload = "documents",
                                       .faults = seed % 5 == 2 ? MILD_FAULTS : ALL_FAULTS,
                                       .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};

        simulation_run(&o, &report, NULL, &r);
        printf("seed %llu hash %016llx %s%s", seed, (unsigned long long)r.hash,
               r.failed ? "FAILED\n" : "", buf_cstr(&report));
        if (r.failed)
            test_tell_seed(seed);
        failed += r.failed;
        commits += r.documents.commits;
    }
    assert_int_equal(failed, 0);
    assert_true(commits > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("large values stay with their versions of a row under faults", seeds),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Vector indexes in simulated clusters (lib/simulation/schema_vectors.c). A seed has at least 20
 * simulated seconds of faults, which continue until leaves have split and merged.
 * LINERA_SEEDS=FROM..TO selects the seeds. LINERA_TRACE=1 shows all statements, the nodes' logs and
 * the faults. */
#include "tests/sim/cluster_seeds.h"

#include "sql/knobs.h"
#include "sql/table/vector/hints.h"

enum { SEEDS = 24, PLANTED_SEEDS = 100, CLIENTS = 5 };

/* No node becomes unavailable, so the clients get several times as much done. */
enum {
    MILD_FAULTS = 1u << SIMULATION_LEASE | 1u << SIMULATION_SPLIT | 1u << SIMULATION_MOVE |
                  1u << SIMULATION_CLOCK | 1u << SIMULATION_RESET
};

static void shrink_trees(uint64_t seed)
{
    KNOB(VECTOR_LEAF_ENTRIES) = seed / 4 % 3 == 0 ? 12 : 4; /* with 4, only empty leaves merge */
    KNOB(VECTOR_NODE_CHILDREN) = seed % 5 == 0 ? 16 : 4;
    KNOB(VECTOR_STEP_MOVES) = seed % 7 < 4 ? 4 : 64;
    KNOB(VECTOR_SEARCH_ROWS) = seed % 11 < 4 ? 16 : 128;
}

static struct simulation_result run_vectors(uint64_t seed, uint32_t faults, uint32_t bugs,
                                            struct buf *report)
{
    struct simulation_result  out;
    struct simulation_options o = {.seed = seed,
                                   .workload = "vectors",
                                   .clients = CLIENTS,
                                   .faults = faults,
                                   .vector_bugs = bugs,
                                   .set_knobs = shrink_trees,
                                   .awaits_leaf_changes = true,
                                   .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};

    simulation_run(&o, report, NULL, &out);
    return out;
}

static void run_seeds(uint32_t faults, unsigned count)
{
    struct simulation_vectors sum = {0};
    unsigned long long        seed, to;
    size_t                    failed = 0;

    for (test_seed_range(&seed, &to, count); test_at_seed(seed, to); seed++) {
        SCOPED(buf) struct buf   report = {0};
        struct simulation_result r =
            run_vectors(seed, seed % 5 == 2 ? faults & MILD_FAULTS : faults, 0, &report);

        printf("seed %llu hash %016llx %s%s", seed, (unsigned long long)r.hash,
               r.failed ? "FAILED\n" : "", buf_cstr(&report));
        if (r.failed)
            test_tell_seed(seed);
        failed += r.failed;
        sum.self_searches += r.vectors.self_searches;
        sum.self_misses += r.vectors.self_misses;
    }
    printf("%llu of %llu rows did not find themselves\n", (unsigned long long)sum.self_misses,
           (unsigned long long)sum.self_searches);
    assert_int_equal(failed, 0);
    assert_true(sum.self_searches > 0);
    assert_true(sum.self_misses <= 1 + sum.self_searches / 1000);
}

static void seeds(UNUSED void **state)
{
    run_seeds(ALL_FAULTS, short_or_full(SEEDS / 6, SEEDS));
}

static void without_faults(UNUSED void **state)
{
    run_seeds(0, short_or_full(1, SEEDS / 4));
}

/* A seed that also fails without the bug does not count. */
static bool notices(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf report = {0};

    return run_vectors(seed, 0, bug, &report).failed && !run_vectors(seed, 0, 0, &report).failed;
}

static void planted(UNUSED void **state)
{
    test_notices(notices, VECTOR_BUG_NO_LEAF_LOCK, "a writer that does not lock its leaf",
                 PLANTED_SEEDS);
    test_notices(notices, VECTOR_BUG_NO_LOCATOR_LOCK, "an entry that moves without a lock",
                 PLANTED_SEEDS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("searches and indexes stay right under faults while leaves split and merge", seeds),
        T("maintenance causes no conflict for the only client of a table", without_faults),
        T("planted bugs are noticed", planted),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Schema changes in simulated clusters (lib/simulation/schema.h). LINERA_SEEDS=FROM..TO selects the
 * seeds, and LINERA_ERASING=1 keeps those that may erase. LINERA_TRACE=1 shows all statements, the
 * nodes' logs and the faults. */
#include "tests/common/test.h"

#include "kv/kv.h"
#include "node/node.h"
#include "simulation/simulation.h"
#include "tests/unit/env/sim_crashes.h"

enum { SEEDS = 48, PLANTED_SEEDS = 500, LOAD_US = 3000000 };
enum { LONG_LOAD_US = 15000000 }; /* retired storage is cleared meanwhile */

static void trace(void *ctx, const char *line, size_t size)
{
    (void)ctx;
    fwrite(line, 1, size, stderr);
}

static const char *usual_workload(uint64_t seed)
{
    return seed % 2 == 1 ? "catalog" : "online";
}

static struct simulation_result run_seed(const char *workload, uint64_t seed, uint32_t bugs,
                                         struct buf *report)
{
    struct simulation_result  out;
    struct simulation_options o = {.seed = seed,
                                   .workload = workload,
                                   .load_us = seed % 24 >= 22 ? LONG_LOAD_US : LOAD_US,
                                   .faults = (1u << SIMULATION_FAULT_COUNT) - 1,
                                   .bugs = bugs,
                                   .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};

    simulation_run(&o, report, NULL, &out);
    return out;
}

/* `workload` NULL: chosen by the seed. */
static void run_seeds(const char *workload, unsigned count)
{
    unsigned long long seed, to;
    size_t             failed = 0;

    for (test_seed_range(&seed, &to, count); test_at_seed(seed, to); seed++) {
        SCOPED(buf) struct buf   report = {0};
        struct simulation_result r;

        if (getenv("LINERA_ERASING") != NULL && !simulation_may_erase(seed))
            continue;
        r = run_seed(workload != NULL ? workload : usual_workload(seed), seed, 0, &report);
        printf("seed %llu hash %016llx %llu jobs, %s%s", seed, (unsigned long long)r.hash,
               (unsigned long long)r.jobs, r.failed ? "FAILED\n" : "", buf_cstr(&report));
        if (r.failed)
            test_tell_seed(seed);
        failed += r.failed;
    }
    assert_int_equal(failed, 0);
}

static void seeds(void **state)
{
    (void)state;
    run_seeds(NULL, short_or_full(SEEDS / 2, SEEDS));
}

static void partitions(void **state)
{
    (void)state;
    run_seeds("partitions", short_or_full(SEEDS / 12, SEEDS));
}

/* A seed that also fails without the bug does not count. */
static bool notices(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf report = {0};

    return run_seed(usual_workload(seed), seed, bug, &report).failed &&
           !run_seed(usual_workload(seed), seed, 0, &report).failed;
}

static void planted(void **state)
{
    (void)state;
    test_notices(notices, NODE_BUG_STALE_CATALOG, "a version that is used too long", PLANTED_SEEDS);
    test_notices(notices, KV_BUG_SILENT_LOSS, "a lock that is lost in silence", PLANTED_SEEDS);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("one serial order explains what all clients see, schemas included", seeds),
        T("no statement misses rows while partitions are attached and detached", partitions),
        T("planted bugs are noticed", planted),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* such as "planted*" */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

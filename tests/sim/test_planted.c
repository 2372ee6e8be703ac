/* Simulated clusters must notice the bugs that are planted in them. Those that need rare timing
 * have directed tests: test_forwarding.c, and tests/unit/raft for a second vote in a term. */
#include "tests/sim/cluster_seeds.h"

#include "kv/fast_path.h"
#include "kv/options.h"
#include "forward/remote_session.h"
#include "range/replica/store.h"

enum { PLANTED_SEEDS = 500 };

#define FAULT(name) (1u << SIMULATION_##name)

/* Runs with fewer kinds of faults get more of each, and notice a bug within a few seeds. */
static const struct planted {
    const char *name;
    uint32_t    bug, faults;
    size_t      nodes;
    bool        is_own; /* of the simulation */
} bugs[] = {
    {"a skipped sync", STORE_BUG_NO_SYNC, FAULT(BLACKOUT) | FAULT(POWER), 3, false},
    {"a read under a lease that is over", STORE_BUG_STALE_LEASE, ALL_FAULTS, 0, false},
    {"an entry applied before it is committed", RAFT_BUG_APPLY_UNCOMMITTED, ALL_FAULTS, 0, false},
    {"a vote against a supported leader", RAFT_BUG_NO_PRE_VOTE_RULE,
     FAULT(PARTITION) | FAULT(SPLIT), 3, false},
    {"a joint configuration ignored", RAFT_BUG_IGNORE_JOINT, FAULT(PARTITION) | FAULT(MOVE), 5,
     false},
    {"a timestamp closed too early", SIMULATION_BUG_CLOSED_EARLY, ALL_FAULTS, 0, true},
    {"history collected under a pin", SIMULATION_BUG_IGNORES_PINS, ALL_FAULTS, 0, true},
    {"a forwarded transaction that outlives its client's node", REMOTE_BUG_IMMORTAL, ALL_FAULTS, 0,
     false},
};

static const struct planted *planted_now;

static bool fails(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf          report = {0};
    const struct simulation_options o = {.seed = seed,
                                         .workers = 1,
                                         .default_knobs = true,
                                         .faults = planted_now->faults,
                                         .nodes = planted_now->nodes,
                                         .bugs = planted_now->is_own ? 0 : bug,
                                         .own_bugs = planted_now->is_own ? bug : 0};
    struct simulation_result        result;

    simulation_run(&o, &report, NULL, &result);
    return result.failed;
}

/* A seed that also fails without the bug does not count. */
static bool notices(uint64_t seed, uint32_t bug)
{
    return test_fails_apart(fails, seed, bug) && !test_fails_apart(fails, seed, 0);
}

static void planted(void **state)
{
    (void)state;
    for (planted_now = bugs; planted_now < bugs + ARRAY_LEN(bugs); planted_now++)
        test_notices(notices, planted_now->bug, planted_now->name, PLANTED_SEEDS);
}

/* ---- in regions ---- */

static bool fails_in_regions(uint64_t seed, uint32_t bug)
{
    static const char               text[] = "region a nodes=2\nregion b nodes=2\nregion c\n"
                                             "between a b round-trip=60ms\nbetween b c round-trip=80ms\n"
                                             "between a c round-trip=140ms\n";
    SCOPED(buf) struct buf          report = {0};
    struct topology                 topology;
    const struct simulation_options o = {.seed = seed,
                                         .workers = 1,
                                         .default_knobs = true,
                                         .faults = FAULT(PLACEMENT) | FAULT(REGION_CUT),
                                         .workload = "register",
                                         .read_lease_bugs = bug,
                                         .topology = &topology};
    struct simulation_result        result;

    assert_st_ok(topology_parse(slice_cstr(text), &topology));
    simulation_run(&o, &report, NULL, &result);
    return result.failed;
}

static bool notices_in_regions(uint64_t seed, uint32_t bug)
{
    return test_fails_apart(fails_in_regions, seed, bug) &&
           !test_fails_apart(fails_in_regions, seed, 0);
}

static void planted_in_regions(void **state)
{
    (void)state;
    test_notices_from(2, notices_in_regions, READ_LEASE_BUG_NO_WAIT,
                      "a GLOBAL write that is acknowledged too early", PLANTED_SEEDS);
}

/* ---- with workers; tests/unit/txn/test_fast_path.c has the bugs that need no other node ---- */

static bool fails_with_workers(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf          report = {0};
    const struct simulation_options o = {.seed = seed,
                                         .nodes = 3,
                                         .workers = 2,
                                         .default_knobs = true,
                                         .load_us = 6 * 1000 * 1000,
                                         .faults = FAULT(LEASE),
                                         .workload = "register",
                                         .fast_bugs = bug};
    struct simulation_result        result;

    simulation_run(&o, &report, NULL, &result);
    return result.failed;
}

static bool notices_with_workers(uint64_t seed, uint32_t bug)
{
    return test_fails_apart(fails_with_workers, seed, bug) &&
           !test_fails_apart(fails_with_workers, seed, 0);
}

static void planted_with_workers(UNUSED void **state)
{
    test_notices(notices_with_workers, FAST_BUG_NO_EXPIRY,
                 "a worker that reads on after its lease has moved", PLANTED_SEEDS);
}

/* ---- the result cache ---- */

static bool fails_with_cache(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf   report = {0};
    struct simulation_result result;

    simulation_run(&(struct simulation_options){.seed = seed,
                                                .nodes = 3,
                                                .load_us = 3 * 1000 * 1000,
                                                .workload = "register",
                                                .result_cache = true,
                                                .own_bugs = bug},
                   &report, NULL, &result);
    return result.failed || result.cache_hits == 0;
}

static bool notices_with_cache(uint64_t seed, uint32_t bug)
{
    return test_fails_apart(fails_with_cache, seed, bug) &&
           !test_fails_apart(fails_with_cache, seed, 0);
}

static void planted_in_cache(UNUSED void **state)
{
    test_notices(notices_with_cache, SIMULATION_BUG_STALE_RESULTS,
                 "a cached result that is not validated", PLANTED_SEEDS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("planted bugs are noticed", planted),
        T("a planted bug of GLOBAL tables is noticed in regions", planted_in_regions),
        T("a planted bug of workers is noticed", planted_with_workers),
        T("a planted bug of the result cache is noticed", planted_in_cache),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

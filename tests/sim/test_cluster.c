/* Whole clusters in the simulator (lib/simulation). LINERA_SEEDS=FROM..TO says which seeds to run
 * (`make sim SEEDS=1..1000`); each prints its trace hash. */
#include "tests/common/test.h"

#include "kv/store.h"
#include "simulation/simulation.h"
#include "tests/env/sim_crashes.h"

enum {
    ALL_FAULTS = (1u << SIMULATION_FAULT_COUNT) - 1,
    SEEDS = 20,
    PLANTED_SEEDS = 500,
    DISASTERS = 10
};

/* LINERA_TRACE=1: what nodes log and what is done to them. */
static void trace(void *ctx, const char *line, size_t size)
{
    (void)ctx;
    fwrite(line, 1, size, stderr);
}

static struct simulation_result run_seed(uint64_t seed, uint32_t bugs, struct buf *report)
{
    struct simulation_result  out;
    struct simulation_options o = {.seed = seed,
                                   .faults = ALL_FAULTS,
                                   .bugs = bugs,
                                   .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};

    simulation_run(&o, report, NULL, &out);
    return out;
}

static void seeds(void **state)
{
    unsigned long long from, to;
    size_t             failed = 0;

    (void)state;
    for (test_seed_range(&from, &to, SEEDS); from <= to; from++) {
        SCOPED(buf) struct buf         report = {0};
        const struct simulation_result r = run_seed(from, 0, &report);

        printf("seed %llu hash %016llx %s%s", from, (unsigned long long)r.hash,
               r.failed ? "FAILED\n" : "", buf_cstr(&report));
        if (r.failed)
            printf("again: LINERA_SEEDS=%llu LINERA_TRACE=1 %s\n", from, program_invocation_name);
        fflush(stdout);
        failed += r.failed;
    }
    assert_int_equal(failed, 0);
}

/* While processes and links fail, an old copy of a disk is started again and again. */
static void old_disks(void **state)
{
    unsigned long long seed, to;

    (void)state;
    for (test_seed_range(&seed, &to, DISASTERS); seed <= to; seed++) {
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
    for (test_seed_range(&seed, &to, DISASTERS); seed <= to; seed++) {
        SCOPED(buf) struct buf          report = {0};
        const struct simulation_options o = {.seed = seed,
                                             .load_us = 5000000,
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

/* Seeds that have found something. What a seed does changes with the code, so they prove little by
 * themselves: tests/rpc has a test for the first mistake; the others have none of their own. */
static void found_before(void **state)
{
    static const uint64_t numbers[] = {
        5,    /* a node was decommissioned by one that died before it told anybody */
        7,    /* the clock of a node's first frame was held against it */
        42,   /* a store fell silent when a split found the disk full, and its process went on */
        57,   /* a leader heard of its successor by a snapshot */
        1593, /* a node began anew, and nobody remembered who it had been */
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        SCOPED(buf) struct buf report = {0};

        if (run_seed(numbers[i], 0, &report).failed)
            fail_seed(numbers[i], "%s", buf_cstr(&report));
    }
}

static void drop_line(void *ctx, const char *line, size_t size)
{
    (void)ctx, (void)line, (void)size;
}

static void same_seed(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        SCOPED(buf) struct buf    report = {0};
        struct simulation_options o = {
            .seed = seed, .faults = ALL_FAULTS, .load_us = 5000000, .trace = drop_line};
        struct simulation_result first, second;

        simulation_run(&o, &report, NULL, &first);
        o.trace = NULL;
        simulation_run(&o, &report, NULL, &second);
        assert_true(first.hash == second.hash);
    }
}

/* ---- planted bugs ---- */

static bool fails(uint64_t seed, uint32_t bug)
{
    SCOPED(buf) struct buf report = {0};

    return run_seed(seed, bug, &report).failed;
}

/* Each begins with the seed that is known to notice it, and goes on from there when the code has
 * changed so much that it does not any more. LINERA_PLANTED=TEXT looks from seed 1 on for those
 * with the text in their names, which may take minutes: `make planted`. */
static void planted(void **state)
{
    static const struct {
        const char *name;
        uint32_t    bug;
        uint64_t    seed; /* 0: hardly any; tests/raft notices it */
    } bugs[] = {
        {"a skipped sync", STORE_BUG_NO_SYNC, 10},
        {"a second vote in a term", RAFT_BUG_VOTE_TWICE, 0},
        {"a read under a lease that is over", STORE_BUG_STALE_LEASE, 29},
        {"an entry applied before it is committed", RAFT_BUG_APPLY_UNCOMMITTED, 32},
        {"a vote against a supported leader", RAFT_BUG_NO_PRE_VOTE_RULE, 29},
        {"a joint configuration ignored", RAFT_BUG_IGNORE_JOINT, 264},
    };
    const char *wanted = getenv("LINERA_PLANTED");

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(bugs); i++) {
        uint64_t first = wanted != NULL ? 1 : bugs[i].seed, seed = first;

        if (first == 0 || (wanted != NULL && strstr(bugs[i].name, wanted) == NULL))
            continue;
        /* A seed that fails anyway notices nothing. */
        while (seed < first + PLANTED_SEEDS &&
               !(test_fails_apart(fails, seed, bugs[i].bug) && !test_fails_apart(fails, seed, 0)))
            seed++;
        if (seed == first + PLANTED_SEEDS)
            fail_msg("%s: not noticed by %d seeds", bugs[i].name, PLANTED_SEEDS);
        printf("%s: noticed at seed %llu\n", bugs[i].name, (unsigned long long)seed);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("a cluster keeps its promises, whatever breaks", seeds),
        T("an old copy of a disk costs nothing, however often it is started", old_disks),
        T("what is left of a cluster goes on when two stores are lost and given up", disasters),
        T("what was found once stays mended", found_before),
        T("the same seed is the same run, whether or not somebody reads the log", same_seed),
        T("planted bugs are noticed", planted),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* such as "planted*" */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

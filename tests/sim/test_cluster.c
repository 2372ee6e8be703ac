/* Whole clusters in the simulator (lib/simulation). LINERA_SEEDS=FROM..TO selects the seeds (`make
 * sim SEEDS=1..1000`); each prints its trace hash. */
#include "tests/sim/cluster_seeds.h"

enum { SEEDS = 20 };

static void seeds(void **state)
{
    unsigned long long from, to;
    size_t             failed = 0;

    (void)state;
    for (test_seed_range(&from, &to, short_or_full(4, SEEDS)); test_at_seed(from, to); from++) {
        SCOPED(buf) struct buf         report = {0};
        const struct simulation_result r = run_seed(from, 0, &report);

        printf("seed %llu hash %016llx %s%s", from, (unsigned long long)r.hash,
               r.failed ? "FAILED\n" : "", buf_cstr(&report));
        if (r.failed)
            test_tell_seed(from);
        fflush(stdout);
        failed += r.failed;
    }
    assert_int_equal(failed, 0);
}

static void signals(void **state)
{
    unsigned long long from, to;

    (void)state;
    for (test_seed_range(&from, &to, short_or_full(2, 4)); test_at_seed(from, to); from++) {
        SCOPED(buf) struct buf    report = {0};
        struct simulation_options o = {
            .seed = from, .faults = ALL_FAULTS, .workload = from % 2 == 0 ? "locks" : "notify"};
        struct simulation_result r;

        simulation_run(&o, &report, NULL, &r);
        if (r.failed)
            fail_msg("seed %llu: %s", from, buf_cstr(&report));
    }
}

static void routines(void **state)
{
    unsigned long long from, to;

    (void)state;
    for (test_seed_range(&from, &to, short_or_full(1, 2)); test_at_seed(from, to); from++) {
        SCOPED(buf) struct buf    report = {0};
        struct simulation_options o = {
            .seed = from, .faults = ALL_FAULTS, .workload = "routines", .load_us = 3000000};
        struct simulation_result r;

        simulation_run(&o, &report, NULL, &r);
        if (r.failed)
            fail_msg("seed %llu: %s", from, buf_cstr(&report));
    }
}

/* One seed alone may miss an event. */
static void families(void **state)
{
    unsigned long long         from, to, count = 0;
    struct simulation_families sum = {0};
    uint64_t                   restores = 0, subscribers = 0;

    (void)state;
    for (test_seed_range(&from, &to, short_or_full(3, 12)); test_at_seed(from, to); from++) {
        SCOPED(buf) struct buf    report = {0};
        struct simulation_options o = {.seed = from,
                                       .faults = ALL_FAULTS,
                                       .workload = "owners",
                                       .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};
        struct simulation_result  r;

        simulation_run(&o, &report, NULL, &r);
        if (r.failed)
            fail_seed(from, "%s", buf_cstr(&report));
        count++;
        sum.splits += r.families.splits;
        sum.merges += r.families.merges;
        sum.replica_changes += r.families.replica_changes;
        sum.lease_changes += r.families.lease_changes;
        sum.schema_changes += r.families.schema_changes;
        sum.undos += r.families.undos;
        sum.zone_changes += r.families.zone_changes;
        restores += r.exercised[EXERCISE_WITH_KEY] + r.exercised[EXERCISE_WITHOUT_KEY];
        subscribers += r.is_copy_equal;
    }
    if (count >= 3)
        assert_true(sum.splits > 0 && sum.merges > 0 && sum.lease_changes > 0);
    if (count >= 12) {
        assert_true(sum.replica_changes > 0 && restores > 0 && subscribers > 0);
        assert_true(sum.schema_changes > 0 && sum.undos > 0 && sum.zone_changes > 0);
    }
}

/* Seeds that once found a bug. A seed's run changes with the code, so they are weak regression
 * tests. tests/unit/rpc has a test for the first bug; the others have no dedicated test. */
static void found_before(void **state)
{
    static const uint64_t numbers[] = {
        5,    /* a node was decommissioned by one that died before it told anybody */
        7,    /* a node was refused for the clock in its first frame */
        42,   /* a store fell silent when a split found the disk full, but kept running */
        57,   /* a leader heard of its successor by a snapshot */
        1593, /* a node was recreated, and no peer remembered its former identity */
    };

    (void)state;
    for (size_t i = 0; i < short_or_full(1, ARRAY_LEN(numbers)); i++) {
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
    for (uint64_t seed = 1; seed <= short_or_full(1, 3); seed++) {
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

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("a cluster keeps its guarantees under any faults", seeds),
        T("advisory locks and notifications keep their guarantees under any faults", signals),
        T("each effect of a function, trigger or procedure happens once, whatever breaks",
          routines),
        T("the guarantees hold while families are found, split, moved and merged", families),
        T("seeds that once failed pass", found_before),
        T("the same seed is the same run, whether or not somebody reads the log", same_seed),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Simulated clusters must notice the bugs that are planted in them. Those that need a rare moment
 * have directed tests: test_shipping.c, and tests/raft for a second vote in a term. */
#include "tests/sim/cluster_seeds.h"

#include "pgwire/twin.h"
#include "range/store.h"

enum { PLANTED_SEEDS = 500 };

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
        uint64_t    seed;
    } bugs[] = {
        {"a skipped sync", STORE_BUG_NO_SYNC, 9},
        {"a read under a lease that is over", STORE_BUG_STALE_LEASE, 3},
        {"an entry applied before it is committed", RAFT_BUG_APPLY_UNCOMMITTED, 6},
        {"a vote against a supported leader", RAFT_BUG_NO_PRE_VOTE_RULE, 35},
        {"a joint configuration ignored", RAFT_BUG_IGNORE_JOINT, 205},
        {"a shipped transaction that outlives its client's node", TWIN_BUG_IMMORTAL, 2},
    };
    const char *wanted = getenv("LINERA_PLANTED");

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(bugs); i++) {
        uint64_t first = wanted != NULL ? 1 : bugs[i].seed, seed = first;

        if (wanted != NULL && strstr(bugs[i].name, wanted) == NULL)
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("planted bugs are noticed", planted),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The verdict on a canary, from invented counters. */
#include "client/canary.h"
#include "tests/common/test.h"

/* What a letter in a node's timeline adds to its counters; 'r' resets them first. */
static const struct canary_counts steps[128] = {
    ['-'] = {0, 0, 0, 0},          /* idle */
    ['l'] = {100, 0, 10e3, 0},     /* a leaseholder, or a gateway that forwards */
    ['g'] = {100, 0, 300e3, 0},    /* a gateway */
    ['r'] = {100, 0, 300e3, 0},    /* a gateway, after a reset */
    ['S'] = {100, 0, 2000e3, 0},   /* slow */
    ['e'] = {100, 1, 300e3, 0},    /* one error */
    ['E'] = {100, 20, 300e3, 0},   /* many errors */
    ['1'] = {1, 0, 3e3, 0},        /* rare */
    ['3'] = {3, 0, 60e3, 0},       /* rare and slow */
    ['t'] = {100, 0, 500e3, 100},  /* one round trip for each call */
    ['T'] = {100, 0, 2000e3, 400}, /* four round trips */
    ['D'] = {100, 0, 2000e3, 100}, /* one round trip, and slow */
};

#define LEASEHOLDER "lllllllllll"
#define GATEWAY     "ggggggggggg"

/* The first letter of a timeline is the time before the first reading. All nodes also serve a
 * health check, which must not decide the verdict. */
static void expect(const char *canary, const char *first, const char *second, bool holds_leases,
                   enum canary_verdict verdict, enum canary_finding worst)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct canary               c = {
                      .arena = a, .node_count = 3, .tolerance = 0.5, .margin_us = 1000, .round_trip_us = 4000};
    const char          *timelines[] = {canary, first, second}, *reason;
    struct canary_counts sums[3] = {0};

    for (int i = 0; i <= CANARY_INTERVALS; i++) {
        for (size_t n = 0; n < 3; n++) {
            struct canary_counts step = steps[(int)timelines[n][i]];

            if (timelines[n][i] == 'r')
                sums[n] = (struct canary_counts){0};
            sums[n].calls += step.calls;
            sums[n].errors += step.errors;
            sums[n].total_us += step.total_us;
            sums[n].remote_calls += step.remote_calls;
            canary_note(&c, n, 1, "health check", (struct canary_counts){10 * i, 0, 100 * i, 0});
            canary_note(&c, n, 2, "work", sums[n]);
        }
        canary_end_reading(&c, holds_leases);
    }
    assert_int_equal(canary_judge(&c, &reason), verdict);
    assert_int_equal(c.statements[0].finding, worst);
}

static void roles(void **state)
{
    (void)state;
    expect(GATEWAY, LEASEHOLDER, GATEWAY, false, CANARY_PASSED, CANARY_OK);
    expect(LEASEHOLDER, "lgggggggggg", GATEWAY, true, CANARY_PASSED, CANARY_OK);
    expect(GATEWAY, LEASEHOLDER, "-----------", false, CANARY_INCONCLUSIVE, CANARY_UNCLEAR);
}

static void slowness(void **state)
{
    (void)state;
    expect("-SSSgSSSSgS", LEASEHOLDER, GATEWAY, false, CANARY_REJECTED, CANARY_SLOWER);
    expect("-3333333333", LEASEHOLDER, GATEWAY, false, CANARY_REJECTED, CANARY_SLOWER);
}

static void round_trips(void **state)
{
    (void)state;
    expect("-tttttttttt", LEASEHOLDER, LEASEHOLDER, false, CANARY_PASSED, CANARY_OK);
    expect("-TTTTTTTTTT", LEASEHOLDER, LEASEHOLDER, false, CANARY_PASSED, CANARY_OK);
    expect("-DDDDDDDDDD", LEASEHOLDER, LEASEHOLDER, false, CANARY_REJECTED, CANARY_SLOWER);
}

static void noise(void **state)
{
    (void)state;
    expect("SSSSgggSggg", LEASEHOLDER, GATEWAY, false, CANARY_PASSED, CANARY_OK);
    expect("SSSSSSSgggg", LEASEHOLDER, GATEWAY, false, CANARY_INCONCLUSIVE, CANARY_UNCLEAR);
    expect("ggggggggSSS", LEASEHOLDER, GATEWAY, false, CANARY_INCONCLUSIVE, CANARY_UNCLEAR);
}

static void harmed_peers(void **state)
{
    (void)state;
    expect("-SSSSSSSSSS", "lSSSSSSSSSS", "gSSSSSSSSSS", true, CANARY_REJECTED, CANARY_PEERS_SLOWER);
    expect("-EEEEEEEEEE", "lEEEEEEEEEE", "gEEEEEEEEEE", true, CANARY_REJECTED,
           CANARY_PEERS_FAILING);
    expect("-SSSSSSSSSS", "lSSSSSSSSSS", "gSSSSSSSSSS", false, CANARY_PASSED, CANARY_OK);
}

static void errors(void **state)
{
    (void)state;
    expect("-eeeeeeeeee", LEASEHOLDER, GATEWAY, false, CANARY_REJECTED, CANARY_FAILING);
    expect("-ggegegeggg", LEASEHOLDER, GATEWAY, false, CANARY_INCONCLUSIVE, CANARY_UNCLEAR);
    expect("-EEEEEEEEEE", "-----------", "-----------", false, CANARY_INCONCLUSIVE, CANARY_UNCLEAR);
    expect("Egggegggggg", LEASEHOLDER, GATEWAY, false, CANARY_PASSED, CANARY_OK);
    expect("-EEEEEEEEEE", LEASEHOLDER, "EEEEEEEEEEE", true, CANARY_PASSED, CANARY_OK);
}

static void little_traffic(void **state)
{
    (void)state;
    expect("g----------", LEASEHOLDER, GATEWAY, false, CANARY_INCONCLUSIVE, CANARY_OK);
    expect("-1111111111", LEASEHOLDER, GATEWAY, false, CANARY_INCONCLUSIVE, CANARY_OK);
    expect(GATEWAY, "l----------", "g----------", false, CANARY_INCONCLUSIVE, CANARY_OK);
}

static void resets(void **state)
{
    (void)state;
    expect("gggggrggggg", LEASEHOLDER, "EEEEErggggg", true, CANARY_PASSED, CANARY_OK);
    expect("-EEEErggggg", LEASEHOLDER, GATEWAY, false, CANARY_REJECTED, CANARY_FAILING);
    expect("-SSSSrSSSSS", LEASEHOLDER, GATEWAY, false, CANARY_REJECTED, CANARY_SLOWER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a healthy canary passes, whichever node holds the leases", roles),
        T("lasting slowness rejects the canary, even in a rare statement", slowness),
        T("a canary may take the round trips that its peers save by forwarding, and no longer",
          round_trips),
        T("cold caches and stalls do not reject the canary", noise),
        T("harm to all nodes rejects the canary only if it holds leases", harmed_peers),
        T("new errors reject the canary, and usual ones do not", errors),
        T("a canary with too little of the workload does not pass", little_traffic),
        T("a reset of the counters does not change the verdict", resets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

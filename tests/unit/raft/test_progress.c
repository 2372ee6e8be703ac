/* Majorities by their definition, and what a leader knows of a follower, step by step. */
#include "tests/common/test.h"

#include "base/prng.h"
#include "raft/progress.h"
#include "raft/quorum.h"

/* ---- majorities ---- */

static size_t count_at_least(const uint64_t *values, size_t count, uint64_t least)
{
    size_t n = 0;

    for (size_t i = 0; i < count; i++)
        n += values[i] >= least;
    return n;
}

static void majorities(void **state)
{
    struct prng p;

    (void)state;
    prng_init(&p, test_seed(1));
    for (int round = 0; round < 20000; round++) {
        size_t   count = 1 + prng_below(&p, 16);
        uint64_t values[16], sorted[16], reached;

        for (size_t i = 0; i < count; i++)
            values[i] = sorted[i] = prng_below(&p, 10);
        reached = quorum_reached(sorted, count);
        assert_true(count_at_least(values, count, reached) > count / 2);
        assert_true(count_at_least(values, count, reached + 1) <= count / 2);
    }
}

static void nobody(void **state)
{
    (void)state;
    assert_true(quorum_reached(NULL, 0) == UINT64_MAX);
}

/* ---- progress ---- */

static struct progress replicating(uint64_t match)
{
    struct progress p = {.id = 2, .next = 1};

    progress_probe(&p, match + 1);
    progress_acked(&p, match);
    assert_int_equal(p.state, PROGRESS_REPLICATE);
    return p;
}

static void window(void **state)
{
    struct progress p = replicating(10);

    (void)state;
    for (uint64_t i = 0; i < 100; i++)
        progress_note_sent(&p, NULL, 11 + 2 * i + 1, 7); /* two entries each */
    assert_int_equal(p.next, 211);
    assert_int_equal(p.window.size, 700);
    progress_acked(&p, 13); /* half of the second message: it is on its way still */
    assert_int_equal(p.window.size, 693);
    assert_int_equal(p.match, 13);
    progress_acked(&p, 12); /* an old one */
    assert_int_equal(p.match, 13);
    progress_acked(&p, 210);
    assert_int_equal(p.window.size, 0);
    assert_null(p.window.items);
    assert_false(p.is_owed);
}

static void refusals(void **state)
{
    struct progress p = replicating(10);

    (void)state;
    progress_note_sent(&p, NULL, 11, 1);
    progress_note_sent(&p, NULL, 12, 1);
    assert_false(progress_refused(&p, 10)); /* it has said that it has it */
    assert_true(progress_refused(&p, 11));
    progress_probe(&p, 11);
    assert_int_equal(p.window.size, 0);
    p.is_waiting = true;
    assert_true(progress_refused(&p, 10) == false);
    assert_false(progress_refused(&p, 11)); /* about what was sent before: one answer is enough */
    progress_deinit(&p);
}

static void restart(void **state)
{
    struct progress p = {.id = 2};

    (void)state;
    progress_probe(&p, 50); /* a new leader knows nothing, and asks about its own end */
    progress_note_sent(&p, NULL, 50, 1);
    progress_restart(&p);
    assert_int_equal(p.next, 50);
    progress_acked(&p, 49);
    progress_note_sent(&p, NULL, 60, 1);
    progress_restart(&p); /* all of that may be lost */
    assert_int_equal(p.next, 50);
    assert_int_equal(p.state, PROGRESS_PROBE);
    progress_deinit(&p);
}

static void from_log(void **state)
{
    struct progress p = {.id = 2};

    (void)state;
    progress_probe(&p, 5);
    p.is_waiting = p.from_log = true; /* some entries from 5 on, nobody knows how many */
    progress_acked(&p, 4);            /* an answer to something older */
    assert_true(p.is_waiting);
    progress_acked(&p, 8);
    assert_false(p.is_waiting);
    assert_int_equal(p.next, 9);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a majority reaches the value, and no majority a higher one", majorities),
        T("a majority of nobody reaches everything", nobody),
        T("what is on its way is counted until it is acknowledged", window),
        T("a refusal counts once", refusals),
        T("after a loss sending begins where the logs were last known to meet", restart),
        T("an old acknowledgement is not taken for that of entries from the log", from_log),
    };

    return cmocka_run_group_tests_name("raft_progress", tests, NULL, NULL);
}

/* Whether splits and moves have lowered the cluster's throughput. */
#include "cluster/placement/trial.h"
#include "tests/common/test.h"

enum { WINDOW_US = 1000 };

static struct gauge_fit cluster_with(double work, double cpu)
{
    return (struct gauge_fit){.count = 3, .work = work, .cpu = cpu};
}

static struct trial two_steps(void)
{
    struct trial     t = {0};
    struct gauge_fit first = cluster_with(100, 100), second = cluster_with(60, 120);

    trial_step(&t, &first, 0);
    trial_step(&t, &second, WINDOW_US);
    return t;
}

static enum trial_verdict judge(struct trial *t, unsigned window, struct gauge_fit cluster)
{
    return trial_judge(t, &cluster, window * (uint64_t)WINDOW_US, WINDOW_US);
}

static void harm_is_undone(void **state)
{
    struct trial     t = two_steps();
    struct gauge_fit before = cluster_with(100, 100), grown = cluster_with(160, 160);

    (void)state;
    assert_int_equal(judge(&t, 2, before), TRIAL_NO_VERDICT); /* the figures lag */
    assert_int_equal(judge(&t, 3, cluster_with(70, 130)), TRIAL_NO_VERDICT);
    assert_false(trial_forbids(&t, &before, 4 * WINDOW_US));
    assert_int_equal(judge(&t, 5, cluster_with(70, 130)), TRIAL_UNDO);
    assert_true(trial_forbids(&t, &before, 60 * WINDOW_US));
    assert_false(trial_forbids(&t, &grown, 60 * WINDOW_US));
    assert_false(trial_forbids(&t, &before, 70 * WINDOW_US));
}

/* Equal throughput, falling demand, and a failed node. */
static void others_are_kept(void **state)
{
    const struct gauge_fit outcomes[] = {
        cluster_with(90, 150), cluster_with(50, 70), {.count = 2, .work = 50, .cpu = 150}};

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(outcomes); i++) {
        struct trial t = two_steps();

        assert_int_equal(judge(&t, 3, outcomes[i]), TRIAL_KEEP);
        assert_int_equal(judge(&t, 5, cluster_with(70, 130)), TRIAL_NO_VERDICT);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("steps after which more CPU time does less work are undone, and not repeated for a while",
          harm_is_undone),
        T("one measurement without harm ends the trial", others_are_kept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

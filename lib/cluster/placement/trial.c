#include "cluster/placement/trial.h"

#include "range/knobs.h"

enum {
    SETTLE_WINDOWS = 2,  /* after the last step, until the smoothed figures show it */
    VERDICT_WINDOWS = 4, /* until then, every measurement must show harm */
    TRIAL_WINDOWS = 12,  /* a longer series is kept, because the workload may have changed */
    PAUSE_WINDOWS = 64,
    HARM_PERCENT = 80, /* of the work before ... */
    CPU_PERCENT = 90,  /* ... and of the CPU time */
    GROWTH_PERCENT = 150,
};

void trial_step(struct trial *t, const struct gauge_fit *cluster, uint64_t now_us)
{
    if (!t->is_open)
        *t = (struct trial){.is_open = true, .before = *cluster, .opened_us = now_us};
    t->stepped_us = now_us;
}

static bool shows_harm(const struct trial *t, const struct gauge_fit *cluster, uint64_t window_us)
{
    return t->stepped_us - t->opened_us < TRIAL_WINDOWS * window_us &&
           cluster->count == t->before.count && 100 * cluster->cpu >= CPU_PERCENT * t->before.cpu &&
           100 * cluster->work < HARM_PERCENT * t->before.work;
}

enum trial_verdict trial_judge(struct trial *t, const struct gauge_fit *cluster, uint64_t now_us,
                               uint64_t window_us)
{
    if (!t->is_open || now_us - t->stepped_us < SETTLE_WINDOWS * window_us)
        return TRIAL_NO_VERDICT;
    if (shows_harm(t, cluster, window_us) && now_us - t->stepped_us < VERDICT_WINDOWS * window_us)
        return TRIAL_NO_VERDICT;
    t->is_open = false;
    if (!shows_harm(t, cluster, window_us) && !KNOB_CHANCE(UNDO_SPREADING_CHANCE))
        return TRIAL_KEEP;
    t->paused_until_us = now_us + PAUSE_WINDOWS * window_us;
    return TRIAL_UNDO;
}

bool trial_forbids(const struct trial *t, const struct gauge_fit *cluster, uint64_t now_us)
{
    return now_us < t->paused_until_us && 100 * cluster->work < GROWTH_PERCENT * t->before.work;
}

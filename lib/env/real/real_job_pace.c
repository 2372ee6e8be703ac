#include <time.h>

#include "env/cpu.h"
#include "env/job_pace.h"
#include "env/real/real_internal.h"

enum {
    ALLOWANCE_PARTS = 2,
    REREAD_US = 1000 * 1000,
    TURN_US = 500,         /* of CPU time between two sleeps */
    TURN_MAX_US = 5 * 1000 /* more was used by an earlier job of the thread */
};

uint64_t job_pace_charge(_Atomic uint64_t *paid_us, uint64_t now_us, uint64_t used_us,
                         uint64_t allowance_us)
{
    uint64_t cost_us = used_us * ALLOWANCE_PARTS * CORE_US / MAX(allowance_us, (uint64_t)1);
    uint64_t before_us = atomic_load(paid_us), until_us;

    do
        until_us = MAX(before_us, now_us) + cost_us;
    while (!atomic_compare_exchange_weak(paid_us, &before_us, until_us));
    return until_us;
}

void job_pace(void)
{
    static _Atomic uint64_t       paid_us;
    static _Thread_local uint64_t allowance_us, reread_us, charged_us;
    uint64_t                      now_us, used_us;

    if (real_offloading_fiber() == NULL)
        return;
    now_us = real_clock_us(CLOCK_MONOTONIC_COARSE);
    if (now_us >= reread_us) {
        allowance_us = env_cpu_allowance_us();
        reread_us = now_us + REREAD_US;
    }
    if (allowance_us >= CORE_US)
        return;
    used_us = real_clock_us(CLOCK_THREAD_CPUTIME_ID) - charged_us;
    if (used_us < TURN_US)
        return;
    charged_us += used_us;
    now_us = real_clock_us(CLOCK_MONOTONIC);
    used_us = MIN(used_us, (uint64_t)TURN_MAX_US);
    uv_sleep(
        (unsigned)((job_pace_charge(&paid_us, now_us, used_us, allowance_us) - now_us) / 1000));
}

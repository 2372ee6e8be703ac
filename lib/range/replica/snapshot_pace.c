#include "range/replica/snapshot_pace.h"

#include "base/assert.h"

enum {
    WINDOW_US = 50 * 1000,
    BUSY_US = 1000 * 1000, /* after the last command */
    BURST_US = 20 * 1000,
    DELAY_MIN_US = 1000, /* the resolution of timers */
    NOISE_US = 200,
    AVERAGE_WINDOWS = 16,
    CAUTIOUS_DIVISOR = 8, /* under load the rate rises by this fraction */
};

/* By severity. */
enum verdict { VERDICT_NO_SAMPLES, VERDICT_USUAL, VERDICT_SLOW };

static enum verdict read_probe(struct latency_probe *p, bool learns)
{
    uint64_t sum = atomic_load(&p->latency->sum), count = atomic_load(&p->latency->count), mean_us;

    if (count == p->count)
        return VERDICT_NO_SAMPLES;
    mean_us = (sum - p->sum) / (count - p->count);
    p->sum = sum;
    p->count = count;
    if (p->usual_us == 0)
        p->usual_us = mean_us;
    else if (learns)
        p->usual_us = (p->usual_us * (AVERAGE_WINDOWS - 1) + mean_us) / AVERAGE_WINDOWS;
    return mean_us > p->usual_us + p->usual_us / 2 + NOISE_US ? VERDICT_SLOW : VERDICT_USUAL;
}

void snapshot_pace_adjust(struct snapshot_pace *p, uint64_t rate_min, uint64_t now_us)
{
    uint64_t     rate = rate_min + p->extra;
    enum verdict worst = VERDICT_NO_SAMPLES;
    bool         is_busy;

    if (now_us - p->window_us < WINDOW_US)
        return;
    if (p->commands_seen != metric_get(p->commands))
        p->busy_until_us = now_us + BUSY_US;
    is_busy = now_us < p->busy_until_us;
    for (size_t i = 0; i < ARRAY_LEN(p->probes); i++) {
        enum verdict v = read_probe(&p->probes[i], p->extra == 0);

        worst = v > worst ? v : worst;
    }
    if (!p->was_used || (is_busy && worst == VERDICT_SLOW))
        rate /= 2;
    else if (p->was_limiting && !is_busy)
        rate *= 2;
    else if (p->was_limiting && worst == VERDICT_USUAL)
        rate += rate / CAUTIOUS_DIVISOR;
    p->extra = rate - MIN(rate, rate_min);
    p->window_us = now_us;
    p->commands_seen = metric_get(p->commands);
    p->was_used = p->was_limiting = false;
}

uint64_t snapshot_pace_take(struct snapshot_pace *p, enum pace_direction direction, size_t size,
                            uint64_t rate_min, uint64_t now_us)
{
    uint64_t *due_us = &p->due_us[direction];
    uint64_t  earliest_us = now_us - MIN(now_us, (uint64_t)BURST_US);

    ASSERT(rate_min > 0);
    snapshot_pace_adjust(p, rate_min, now_us);
    p->was_used = true;
    *due_us = MAX(*due_us, earliest_us) + (uint64_t)size * 1000000 / (rate_min + p->extra);
    if (*due_us < now_us + DELAY_MIN_US)
        return 0;
    p->was_limiting = true;
    return *due_us - now_us;
}

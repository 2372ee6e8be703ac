#include "txn/pace.h"

#include "env/store_thread.h"
#include "txn/txn_internal.h"
#include "env/spans.h"

enum {
    DEBT_MAX_US = 10 * 1000 * 1000,
    WAIT_LEAST_US = 1000, /* timer resolution; a shorter wait is left to the next commit */
    WAIT_PER_COST = 256,  /* a small commit does not wait long for the debt of a large one */
};

void txn_system_limit_writes(struct txn_system *s, uint64_t rate)
{
    s->write_rate = rate;
}

STORE_THREAD_CALL_VOID(txn_pace, (struct txn_system *, s), (uint64_t, size));

void txn_pace(struct txn_system *s, uint64_t size)
{
    uint64_t now_us, cost_us, wait_us;

    if (s->primary != NULL && s->primary->write_rate != 0)
        txn_pace_on_store_thread(s->primary, size);
    if (LIKELY(s->write_rate == 0))
        return;
    now_us = env_mono_us(s->env);
    cost_us = size * 1000 * 1000 / s->write_rate;
    s->paced_us = MIN(MAX(s->paced_us, now_us) + cost_us, now_us + DEBT_MAX_US);
    wait_us = MIN(s->paced_us - now_us, cost_us * WAIT_PER_COST);
    if (wait_us >= WAIT_LEAST_US)
        st_clear(
            env_pause_us(s->env, SPAN_THROTTLE, wait_us)); /* a cancel does not undo the commit */
}

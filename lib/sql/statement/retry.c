#include "sql/statement/retry.h"

#include "base/assert.h"
#include "env/env.h"
#include "env/spans.h"
#include "txn/txn.h"

enum {
    PAUSE_US = 200, /* upper bound of the random pause; doubles with each retry */
    PAUSE_MAX_US = 20000,
};

bool status_is_conflict(status st)
{
    return status_code(st) == ST_SERIALIZATION || status_code(st) == ST_DEADLOCK;
}

bool retry_allows(const struct retry *r, status st)
{
    return status_is_conflict(st) && r->count < RETRIES_MAX;
}

status retry_explain(const struct retry *r, status st)
{
    if (r->count == 0 || !txn_is_lock_loss(st))
        return st;
    return status_wrap(st, "giving up after %d attempts", r->count + 1);
}

/* The first retry usually follows a winner that has committed, so it starts immediately. A second
 * conflict indicates contention, so back off. */
status retry_pause(struct retry *r, struct env *env)
{
    uint64_t          us = MIN((uint64_t)PAUSE_US << r->count, (uint64_t)PAUSE_MAX_US);
    struct span_timer timer;

    ASSERT(r->count < RETRIES_MAX);
    if (r->count++ == 0)
        return STATUS_OK;
    span_begin(env, &timer, SPAN_BACKOFF);
    return span_end_with(env, &timer, env_sleep_us(env, env_rand_below(env, us)));
}

status retry_run(struct retry *r, struct env *env, status (*attempt)(void *arg), void *arg)
{
    for (;;) {
        status st = attempt(arg);

        if (!retry_allows(r, st))
            return st;
        st_clear(st);
        TRY_RETURN(retry_pause(r, env));
    }
}

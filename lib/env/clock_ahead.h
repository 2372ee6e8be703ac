/* lib/env/clock_ahead.h: running a process ahead of its machine's clock, to open a store that was
 * written with a wrong date. */
#ifndef LINERA_ENV_CLOCK_AHEAD_H
#define LINERA_ENV_CLOCK_AHEAD_H

#include "env/env.h"

/* Add `us` to env_wall_us() of every real environment. Call it before the first one is created. */
void     env_set_clock_ahead(uint64_t us);
uint64_t env_clock_ahead_us(void);

/* The time without that shift: for certificates, which other programs check too. */
static inline uint64_t env_machine_wall_us(struct env *env)
{
    return env_wall_us(env) - env_clock_ahead_us();
}

#endif

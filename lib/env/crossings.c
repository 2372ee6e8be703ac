#include "env/crossings.h"

#include "env/env_internal.h"

uint64_t env_crossings(const struct env *env)
{
    return env->running != NULL ? env->running->crossings : 0;
}

void env_add_crossings(struct env *env, uint64_t count)
{
    if (env->running != NULL)
        env->running->crossings += count;
}

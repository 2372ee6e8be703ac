#include "env/cpu.h"

#include "env/env_internal.h"

uint64_t env_cpu_us(const struct env *env)
{
    return env->slices.cpu_us;
}

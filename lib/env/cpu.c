#include "env/cpu.h"

#include <sched.h>

#include "env/cgroup.h"
#include "env/env_internal.h"

uint64_t env_cpu_us(const struct env *env)
{
    uint64_t us = env->slices.cpu_us;

    for (unsigned i = 0; env->home == NULL && i < env->mail.peer_count; i++)
        us += __atomic_load_n(&env->mail.peers[i]->slices.cpu_us, __ATOMIC_RELAXED);
    return us;
}

unsigned env_core_count(const struct env *env)
{
    cpu_set_t set;
    uint64_t  quota;

    if (env->ops->http == NULL /* a simulation */ || sched_getaffinity(0, sizeof set, &set) != 0)
        return 1;
    quota = cgroup_core_limit("");
    return (unsigned)MIN((uint64_t)CPU_COUNT(&set), quota);
}

#include "env/cpu.h"

#include <sched.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "env/cgroup.h"
#include "env/env_internal.h"
#include "env/machine.h"
#include "env/memory.h"
#include "env/worker.h"

enum {
    BASE_THREADS = 20, /* includes threads that start on demand */
    THREADS_PER_WORKER = 2,
    DESCRIPTORS_PER_WORKER = 5,
    DESCRIPTORS_SHARE = 4,       /* workers take at most a quarter */
    MEMORY_PER_WORKER = 1 << 30, /* a third of this is reserved as address space */
    COMPACTIONS_MIN = 2,
    COMPACTIONS_MAX = 16,
    CORES_PER_COMPACTION = 4,
    READS_MIN = 2, /* concurrent disk reads of one worker */
    READS_MAX = 8,
    AMPLE_THREADS_PER_CORE = 64,
};

uint64_t env_cpu_us(const struct env *env)
{
    uint64_t us = env->slices.cpu_us;

    for (unsigned i = 0; env->store_thread == NULL && i < env->mailbox.peer_count; i++)
        us += __atomic_load_n(&env->mailbox.peers[i]->slices.cpu_us, __ATOMIC_RELAXED);
    return us;
}

uint64_t env_cpu_allowance_us(void)
{
    cpu_set_t set;
    uint64_t  quota_us, share = env_share_of((uint64_t)sysconf(_SC_NPROCESSORS_ONLN));

    if (sched_getaffinity(0, sizeof set, &set) != 0)
        return CORE_US;
    quota_us = cgroup_cpu_limit("");
    return MIN(MIN((uint64_t)CPU_COUNT(&set), share) * CORE_US, quota_us);
}

static unsigned count_cores(void)
{
    return (unsigned)((env_cpu_allowance_us() + CORE_US - 1) / CORE_US);
}

struct cpu_reading env_cpu_reading(const struct env *env)
{
    struct timespec t = {0};

    if (env_is_simulated(env))
        return (struct cpu_reading){.allowance_us = CORE_US};
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (struct cpu_reading){.store_us = env->slices.cpu_us,
                                .threads_us = env_cpu_us(env),
                                .process_us =
                                    (uint64_t)t.tv_sec * CORE_US + (uint64_t)t.tv_nsec / 1000,
                                .allowance_us = env_cpu_allowance_us()};
}

unsigned env_core_count(const struct env *env)
{
    return env_is_simulated(env) ? 1 : count_cores();
}

static uint64_t thread_limit(void)
{
    uint64_t      of_group = cgroup_task_limit("");
    struct rlimit of_user;

    return getrlimit(RLIMIT_NPROC, &of_user) == 0 ? MIN((uint64_t)of_user.rlim_cur, of_group)
                                                  : of_group;
}

/* The process raises its soft limit to the hard one. */
static uint64_t descriptor_limit(void)
{
    struct rlimit limit;

    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_max : UINT64_MAX;
}

uint64_t env_descriptor_limit(const struct env *env)
{
    return env_is_simulated(env) ? UINT64_MAX : descriptor_limit();
}

/* A count of 1 needs no thread other than the store thread. */
static void lower_to(struct worker_choice *c, uint64_t count_max, const char *limit)
{
    count_max = MAX(count_max, UINT64_C(1));
    if (count_max < c->count)
        *c = (struct worker_choice){(unsigned)count_max, limit};
}

struct worker_choice env_choose_workers(void)
{
    struct worker_choice c = {count_cores(), NULL};
    uint64_t             threads = thread_limit();

    lower_to(&c, WORKERS_MAX, "maximum");
    lower_to(&c, env_memory_size() / MEMORY_PER_WORKER, "memory");
    lower_to(&c, descriptor_limit() / DESCRIPTORS_SHARE / DESCRIPTORS_PER_WORKER, "open files");
    lower_to(&c, (threads - MIN(threads, (uint64_t)BASE_THREADS)) / THREADS_PER_WORKER, "threads");
    return c;
}

/* Under a tight limit, optional threads would take the places or the address space of essential
 * ones. */
static bool has_ample_threads(void)
{
    struct rlimit space;

    return thread_limit() / AMPLE_THREADS_PER_CORE >= count_cores() &&
           getrlimit(RLIMIT_AS, &space) == 0 && space.rlim_cur == RLIM_INFINITY;
}

static unsigned count_compactions(void)
{
    uint64_t count = MIN((uint64_t)count_cores() / CORES_PER_COMPACTION,
                         (uint64_t)env_memory_size() / MEMORY_PER_WORKER);

    if (count <= COMPACTIONS_MIN || !has_ample_threads())
        return COMPACTIONS_MIN;
    return (unsigned)MIN(count, (uint64_t)COMPACTIONS_MAX);
}

unsigned env_compaction_count(const struct env *env)
{
    return env_is_simulated(env) ? COMPACTIONS_MIN : count_compactions();
}

/* One additional thread lets a flush run beside the compactions. */
struct pool_sizes env_choose_pools(void)
{
    unsigned compactions = count_compactions();
    bool     is_ample = has_ample_threads();

    return (struct pool_sizes){.io = is_ample ? MAX(compactions, (unsigned)READS_MAX) : READS_MIN,
                               .write = compactions + 1,
                               .cpu = compactions + (is_ample && count_cores() > compactions)};
}

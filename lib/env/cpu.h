/* lib/env/cpu.h: CPU usage, and the choice of the number of threads. */
#ifndef LINERA_ENV_CPU_H
#define LINERA_ENV_CPU_H

#include "env/env.h"

/* Microseconds of CPU time that the thread has used; the value may be a few milliseconds old. The
 * store thread's value includes its workers. Always 0 in a simulation, where computation takes no
 * time. */
uint64_t env_cpu_us(const struct env *env);
/* The number of cores that the process may use, within its cgroup quota. Returns 1 if that is
 * unknown, and in a simulation. */
unsigned env_core_count(const struct env *env);

enum { CORE_US = 1000 * 1000 }; /* the CPU time of one core in a second */

/* The CPU time per second that the real process may use. Reads small files, on any thread. */
uint64_t env_cpu_allowance_us(void);

/* CPU time used so far, which is 0 in a simulation, and the current limit. */
struct cpu_reading {
    uint64_t store_us;     /* by the store thread */
    uint64_t threads_us;   /* by it and its workers */
    uint64_t process_us;   /* by all threads */
    uint64_t allowance_us; /* per second, by affinity and cgroup quota; one core in a simulation */
};

/* Only on the store thread. Reads small files, because the limits may change at any time. */
struct cpu_reading env_cpu_reading(const struct env *env);

struct worker_choice {
    unsigned    count; /* 1 to WORKERS_MAX */
    const char *limit; /* static: why count is below the number of cores; or NULL */
};

/* Choose one worker per core, as far as the process's resource limits allow. Reads small files. */
struct worker_choice env_choose_workers(void);

/* The number of compactions that the machine can run concurrently, from 2 to 16: one for every
 * four cores, as far as the process's resource limits allow. 2 in a simulation. */
unsigned env_compaction_count(const struct env *env);

/* The most threads of the offload pools that depend on the machine. They start on demand. */
struct pool_sizes {
    unsigned io, write, cpu;
};

/* Reads small files. */
struct pool_sizes env_choose_pools(void);

/* The most descriptors that the process may have open. UINT64_MAX in a simulation. */
uint64_t env_descriptor_limit(const struct env *env);

#endif

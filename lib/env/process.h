/* lib/env/process.h: resource usage of the whole process. */
#ifndef LINERA_ENV_PROCESS_H
#define LINERA_ENV_PROCESS_H

#include "env/env.h"

/* A field is 0 if it is unknown, as in a simulation. */
struct process_usage {
    uint64_t cpu_us; /* of all threads */
    uint64_t resident_bytes, virtual_bytes;
    uint64_t memory_limit_bytes; /* env_memory_size() */
    uint64_t threads, cores;
    uint64_t open_fds, max_fds;
};

/* Reads small files of /proc, and does not yield. */
struct process_usage env_process_usage(struct env *env);
/* A cheaper variant that fills in only the CPU time, the memory in use and the threads. */
struct process_usage env_process_load(struct env *env);

/* The time of all CPUs of the machine since it booted; 0 if it is unknown. */
struct machine_times {
    uint64_t busy_us, total_us;
};

struct machine_times env_machine_times(struct env *env);

#endif

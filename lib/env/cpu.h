/* lib/env/cpu.h: how much a worker has computed, and how many workers the process can afford. */
#ifndef LINERA_ENV_CPU_H
#define LINERA_ENV_CPU_H

#include "env/env.h"

/* Microseconds of CPU that the thread has used, up to a few milliseconds ago; for a home, with its
 * workers. Always 0 in a simulation, where computing takes no time. */
uint64_t env_cpu_us(const struct env *env);
/* The cores that this process may use, within the quota of its control groups; 1 if that is not
 * known. In a simulation: also 1. */
unsigned env_core_count(const struct env *env);

struct worker_choice {
    unsigned    count; /* 1 to WORKERS_MAX */
    const char *limit; /* why it is below the number of cores; NULL: it is not. Static */
};

/* One worker for each core, as far as the limits of the process allow. Reads small files. */
struct worker_choice env_choose_workers(void);

#endif

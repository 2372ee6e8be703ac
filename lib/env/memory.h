/* lib/env/memory.h: how much memory the process may use. */
#ifndef LINERA_ENV_MEMORY_H
#define LINERA_ENV_MEMORY_H

#include <stdint.h>

/* The smallest of its share of the machine's memory, the limits of the enclosing cgroups (v1 and v2),
 * and the address space limit, in bytes. Reads small files. */
uint64_t env_memory_size(void);
/* The same, but first subtracts what the process has mapped from the address space limit. */
uint64_t env_memory_left(void);

#endif

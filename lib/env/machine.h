/* lib/env/machine.h: the machine that the process runs on, which other nodes may share. */
#ifndef LINERA_ENV_MACHINE_H
#define LINERA_ENV_MACHINE_H

#include "env/env.h"

/* Make env_memory_size() and env_core_count() report at most one of `parts` equal parts of the
 * machine. Call it before any thread starts. */
void     env_share_machine(uint64_t parts);
/* That part of a total; at least 1. */
uint64_t env_share_of(uint64_t total);

/* The kernel's id of this boot, which all containers of a machine share; "" if it is unknown. Reads
 * a small file. */
void     env_boot_id(char *out, size_t size);
/* A hash of that id; 0 if it is unknown, and in a simulation. */
uint64_t env_boot_hash(const struct env *env);

#endif

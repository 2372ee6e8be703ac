/* lib/env/cgroup.h: the limits of the control groups around the process, versions 1 and 2.
 *
 * Each function gives the smallest limit of all groups, or UINT64_MAX for none, and reads small files
 * of the kernel. `root` is put in front of /proc and /sys: "" but in tests. */
#ifndef LINERA_ENV_CGROUP_H
#define LINERA_ENV_CGROUP_H

#include <stdint.h>

/* Bytes. memory.high counts as well as memory.max: above it the kernel stalls the process. */
uint64_t cgroup_memory_limit(const char *root);
/* The quota of CPU time in cores, rounded up. */
uint64_t cgroup_core_limit(const char *root);
/* Processes and threads together: systemd's TasksMax. */
uint64_t cgroup_task_limit(const char *root);

#endif

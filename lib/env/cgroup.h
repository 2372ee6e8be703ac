/* lib/env/cgroup.h: resource limits of the process's control groups (cgroup v1 and v2).
 *
 * Each function reads a few small kernel files and returns the smallest limit of all enclosing
 * groups, or UINT64_MAX if none is set. `root` is prepended to /proc and /sys; it is "" except in
 * tests. */
#ifndef LINERA_ENV_CGROUP_H
#define LINERA_ENV_CGROUP_H

#include <stdint.h>

/* In bytes. Includes memory.high as well as memory.max, because the kernel throttles the process
 * above it. */
uint64_t cgroup_memory_limit(const char *root);
/* The CPU quota in microseconds per second; at least 1. */
uint64_t cgroup_cpu_limit(const char *root);
/* The limit on processes plus threads (systemd's TasksMax). */
uint64_t cgroup_task_limit(const char *root);

#endif

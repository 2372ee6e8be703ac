#include "env/memory.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/compiler.h"
#include "env/cgroup.h"
#include "env/machine.h"

static uint64_t address_space_limit(void)
{
    struct rlimit space;

    if (getrlimit(RLIMIT_AS, &space) != 0 || space.rlim_cur == RLIM_INFINITY)
        return UINT64_MAX;
    return space.rlim_cur;
}

/* 0: unknown. */
static uint64_t mapped_size(void)
{
    FILE *f = fopen("/proc/self/statm", "re");
    char  line[32];
    bool  has_line;

    if (f == NULL)
        return 0;
    has_line = fgets(line, sizeof line, f) != NULL;
    (void)fclose(f);
    return has_line ? strtoull(line, NULL, 10) * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
}

uint64_t env_memory_size(void)
{
    long     pages = sysconf(_SC_PHYS_PAGES), page = sysconf(_SC_PAGESIZE);
    uint64_t size = pages > 0 && page > 0 ? (uint64_t)pages * (uint64_t)page : 4ull << 30;
    uint64_t space = address_space_limit(), group = cgroup_memory_limit("");

    size = MIN(env_share_of(size), space);
    return MIN(size, group);
}

uint64_t env_memory_left(void)
{
    uint64_t size = env_memory_size(), space = address_space_limit(), mapped = mapped_size();

    space -= MIN(space, mapped);
    return MIN(size, space);
}

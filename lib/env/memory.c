#include "env/memory.h"

#include <sys/resource.h>
#include <unistd.h>

#include "base/compiler.h"
#include "env/cgroup.h"

uint64_t env_memory_size(void)
{
    long          pages = sysconf(_SC_PHYS_PAGES), page = sysconf(_SC_PAGESIZE);
    uint64_t      size = pages > 0 && page > 0 ? (uint64_t)pages * (uint64_t)page : 4ull << 30;
    uint64_t      group;
    struct rlimit space;

    if (getrlimit(RLIMIT_AS, &space) == 0 && space.rlim_cur != RLIM_INFINITY)
        size = MIN(size, (uint64_t)space.rlim_cur);
    group = cgroup_memory_limit("");
    return MIN(size, group);
}

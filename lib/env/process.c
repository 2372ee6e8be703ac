#include "env/process.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "env/cpu.h"
#include "env/env_internal.h"
#include "env/memory.h"
#include "env/system_file.h"

enum { STATUS_SIZE_MAX = 64 << 10 };

static uint64_t us_of(struct timeval t)
{
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_usec;
}

static uint64_t number_behind(slice text, const char *name)
{
    const char *at = strstr(text.data, name);

    return at != NULL ? strtoull(at + strlen(name), NULL, 10) : 0;
}

/* From Linux 6.2 on, the size of the directory is the number of its entries. */
static uint64_t count_descriptors(void)
{
    static const char path[] = "/proc/self/fd";
    struct stat       info;
    uint64_t          count = 0;
    DIR              *dir;

    if (stat(path, &info) == 0 && info.st_size > 0)
        return (uint64_t)info.st_size;
    if ((dir = opendir(path)) == NULL)
        return 0;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        count += e->d_name[0] != '.';
    closedir(dir);
    return count - MIN(count, (uint64_t)1); /* excluding the descriptor of `dir` */
}

struct process_usage env_process_load(struct env *env)
{
    SCOPED(arena) struct arena *a = arena_new(env->heap, NULL);
    struct process_usage        u = {0};
    struct rusage               used;
    slice                       text;

    if (env->ops->http == NULL) /* a simulation */
        return u;
    if (getrusage(RUSAGE_SELF, &used) == 0)
        u.cpu_us = us_of(used.ru_utime) + us_of(used.ru_stime);
    if (system_file_read("/proc/self/status", STATUS_SIZE_MAX, a, &text)) {
        u.resident_bytes = number_behind(text, "\nVmRSS:") * 1024;
        u.virtual_bytes = number_behind(text, "\nVmSize:") * 1024;
        u.threads = number_behind(text, "\nThreads:");
    }
    return u;
}

struct process_usage env_process_usage(struct env *env)
{
    struct process_usage u = env_process_load(env);
    struct rlimit        limit;

    if (env->ops->http == NULL) /* a simulation */
        return u;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        u.max_fds = MIN((uint64_t)limit.rlim_cur, (uint64_t)INT64_MAX);
    u.memory_limit_bytes = env_memory_size();
    u.cores = env_core_count(env);
    u.open_fds = count_descriptors();
    return u;
}

/* The first line has the ticks of user, nice, system, idle, iowait, irq, softirq and steal time. */
struct machine_times env_machine_times(struct env *env)
{
    enum { FILE_SIZE_MAX = 1 << 20, FIELDS = 8, IDLE = 3, IO_WAIT = 4, TICK_US = 10000 };
    SCOPED(arena) struct arena *a = arena_new(env->heap, NULL);
    struct machine_times        t = {0};
    slice                       text;
    char                       *at;

    if (env_is_simulated(env) || !system_file_read("/proc/stat", FILE_SIZE_MAX, a, &text) ||
        (at = strchr(text.data, ' ')) == NULL)
        return t;
    for (int field = 0; field < FIELDS; field++) {
        uint64_t us = strtoull(at, &at, 10) * TICK_US;

        t.total_us += us;
        t.busy_us += field != IDLE && field != IO_WAIT ? us : 0;
    }
    return t;
}

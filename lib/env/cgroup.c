#include "env/cgroup.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/compiler.h"

/* Returns the limit that the files in one cgroup directory set. */
typedef uint64_t limit_fn(const char *dir);

/* The first two numbers in a file. UINT64_MAX stands for "max", -1 or a missing number. */
struct numbers {
    unsigned long long first, second;
};

static struct numbers read_numbers(const char *dir, const char *name)
{
    struct numbers n = {UINT64_MAX, UINT64_MAX};
    char           path[PATH_MAX];
    FILE          *f = NULL;

    if (snprintf(path, sizeof path, "%s/%s", dir, name) < (int)sizeof path)
        f = fopen(path, "re");
    if (f == NULL)
        return n;
    if (fscanf(f, "%llu %llu", &n.first, &n.second) < 1)
        n.first = UINT64_MAX;
    (void)fclose(f);
    return n;
}

static uint64_t memory_in(const char *dir)
{
    static const char *const names[] = {"memory.max", "memory.high", "memory.limit_in_bytes"};
    uint64_t                 limit = UINT64_MAX;

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        uint64_t found = read_numbers(dir, names[i]).first;

        limit = MIN(limit, found);
    }
    return limit;
}

static uint64_t cpu_in(const char *dir)
{
    struct numbers n = read_numbers(dir, "cpu.max"); /* quota and period */

    if (n.first == UINT64_MAX)
        n = (struct numbers){read_numbers(dir, "cpu.cfs_quota_us").first,
                             read_numbers(dir, "cpu.cfs_period_us").first};
    if (n.first == UINT64_MAX || n.first == 0 || n.second == UINT64_MAX || n.second == 0)
        return UINT64_MAX;
    return (uint64_t)MIN(MAX((double)n.first * 1e6 / (double)n.second, 1.0), 1e15);
}

static uint64_t tasks_in(const char *dir)
{
    return read_numbers(dir, "pids.max").first;
}

/* The smallest limit of a group and its ancestors. A container may see its group's path on the
 * host, which is not mounted inside. Its own limit is then at the root of the mount, which is
 * checked last. */
static uint64_t limit_of_group(const char *mount, char *group, limit_fn *limit_in)
{
    uint64_t limit = UINT64_MAX;
    char     dir[PATH_MAX];

    for (;;) {
        char    *cut = strrchr(group, '/');
        uint64_t found = UINT64_MAX;

        if (snprintf(dir, sizeof dir, "%s%s", mount, group) < (int)sizeof dir)
            found = limit_in(dir);
        limit = MIN(limit, found);
        if (cut == NULL)
            return limit;
        *cut = '\0';
    }
}

static bool has_controller(char *names, const char *wanted)
{
    for (const char *name; (name = strsep(&names, ",")) != NULL;)
        if (strcmp(name, wanted) == 0)
            return true;
    return false;
}

/* A line of /proc/self/cgroup: "4:cpu,cpuacct:/group" (version 1), "0::/group" (version 2). */
static uint64_t limit_of_line(const char *root, char *line, const char *controller,
                              limit_fn *limit_in)
{
    char *names = strchr(line, ':'), *group = names != NULL ? strchr(names + 1, ':') : NULL;
    char  mount[PATH_MAX / 2];

    if (group == NULL)
        return UINT64_MAX;
    *group++ = '\0';
    group[strcspn(group, "\n")] = '\0';
    if (names[1] == '\0')
        controller = "";
    else if (!has_controller(names + 1, controller))
        return UINT64_MAX;
    (void)snprintf(mount, sizeof mount, "%s/sys/fs/cgroup/%s", root, controller);
    return limit_of_group(mount, group, limit_in);
}

static uint64_t smallest_limit(const char *root, const char *controller, limit_fn *limit_in)
{
    uint64_t limit = UINT64_MAX;
    char     path[PATH_MAX / 2], *line = NULL;
    size_t   size = 0;
    FILE    *f;

    (void)snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    f = fopen(path, "re");
    if (f == NULL)
        return limit;
    while (getline(&line, &size, f) > 0) {
        uint64_t found = limit_of_line(root, line, controller, limit_in);

        limit = MIN(limit, found);
    }
    free(line);
    (void)fclose(f);
    return limit;
}

uint64_t cgroup_memory_limit(const char *root)
{
    return smallest_limit(root, "memory", memory_in);
}

uint64_t cgroup_cpu_limit(const char *root)
{
    return smallest_limit(root, "cpu", cpu_in);
}

uint64_t cgroup_task_limit(const char *root)
{
    return smallest_limit(root, "pids", tasks_in);
}

#include "env/memory.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "env/cgroup.h"
#include "tests/common/test.h"

static char root[64];

static void put(const char *path, const char *text)
{
    char  whole[256];
    FILE *f;

    snprintf(whole, sizeof whole, "%s%s", root, path);
    for (char *c = whole + strlen(root) + 1; (c = strchr(c, '/')) != NULL; c++) {
        *c = '\0';
        (void)mkdir(whole, 0700);
        *c = '/';
    }
    f = fopen(whole, "w");
    assert_non_null(f);
    fputs(text, f);
    assert_int_equal(fclose(f), 0);
}

static int setup(void **state)
{
    (void)state;
    snprintf(root, sizeof root, "/tmp/linera-memory.XXXXXX");
    return mkdtemp(root) == NULL;
}

static int teardown(void **state)
{
    char command[128];

    (void)state;
    snprintf(command, sizeof command, "rm -rf '%s'", root);
    return system(command);
}

static void version_1(void **state)
{
    (void)state;
    put("/proc/self/cgroup", "9:name=systemd:/x\n4:memory:/a/b\n0::/\n");
    put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    put("/sys/fs/cgroup/memory/a/memory.limit_in_bytes", "2147483648\n");
    put("/sys/fs/cgroup/memory/a/b/memory.limit_in_bytes", "4294967296\n");
    assert_true(cgroup_memory_limit(root) == 2147483648u); /* of the group above */
}

static void version_2(void **state)
{
    (void)state;
    put("/proc/self/cgroup", "0::/user/x\n");
    put("/sys/fs/cgroup/user/memory.max", "max\n");
    put("/sys/fs/cgroup/user/x/memory.max", "1073741824\n");
    assert_true(cgroup_memory_limit(root) == 1073741824u);
    put("/sys/fs/cgroup/user/memory.high", "805306368\n");
    assert_true(cgroup_memory_limit(root) == 805306368u);
}

static void quotas(void **state)
{
    (void)state;
    put("/proc/self/cgroup", "0::/user/x\n");
    put("/sys/fs/cgroup/user/x/cpu.max", "max 100000\n");
    assert_true(cgroup_cpu_limit(root) == UINT64_MAX);
    put("/sys/fs/cgroup/user/cpu.max", "250000 100000\n");
    assert_int_equal(cgroup_cpu_limit(root), 2500000);
    put("/sys/fs/cgroup/user/x/pids.max", "max\n");
    put("/sys/fs/cgroup/user/pids.max", "20\n");
    assert_int_equal(cgroup_task_limit(root), 20);
    put("/proc/self/cgroup", "3:cpuset:/b\n2:cpu,cpuacct:/a\n");
    put("/sys/fs/cgroup/cpu/a/cpu.cfs_period_us", "100000\n");
    put("/sys/fs/cgroup/cpu/a/cpu.cfs_quota_us", "-1\n");
    assert_true(cgroup_cpu_limit(root) == UINT64_MAX);
    put("/sys/fs/cgroup/cpu/a/cpu.cfs_quota_us", "50000\n");
    assert_int_equal(cgroup_cpu_limit(root), 500000);
}

static void inside_a_container(void **state)
{
    (void)state;
    put("/proc/self/cgroup", "4:memory:/docker/0123\n");
    put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912\n");
    assert_true(cgroup_memory_limit(root) == 536870912u);
}

static void without_groups(void **state)
{
    (void)state;
    assert_true(cgroup_memory_limit(root) == UINT64_MAX);
    put("/proc/self/cgroup", "0::/\n");
    assert_true(cgroup_memory_limit(root) == UINT64_MAX);
    assert_true(env_memory_size() > 0);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TF("a limit of version 1 counts, also of a group above", version_1, setup, teardown),
        TF("a limit of version 2 counts", version_2, setup, teardown),
        TF("a container whose path is not visible finds its limit at the top", inside_a_container,
           setup, teardown),
        TF("a quota of CPU time counts as cores, in both versions", quotas, setup, teardown),
        TF("no limit is no limit", without_groups, setup, teardown),
    };

    return cmocka_run_group_tests_name("env/memory", tests, NULL, NULL);
}

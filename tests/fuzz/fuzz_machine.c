/* Any bytes as what a node reads about its machine and itself: the files of control groups and of
 * /proc, and the symbols of its program.
 *
 * Zero bytes divide the input into /proc/self/cgroup and the files of each group, in the order of
 * `file_names`. Every other file has the whole input. No file of the machine is opened. */
#include <stdio.h>

static FILE *open_input(const char *path, const char *mode);

#define fopen open_input
#include "env/cgroup.c"
#include "env/crash.c"
#include "env/machine.c"
#include "env/memory.c"
#include "env/process.c"
#undef fopen
#include "src/linera-node/symbols.c"

#include "base/assert.h"
#include "tests/fuzz/take_until.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

const unsigned fuzz_seeds = 1000;

/* ---- the kernel's files ---- */

static const char *const file_names[] = {
    "/cgroup",  "/memory.max",       "/memory.high",       "/memory.limit_in_bytes",
    "/cpu.max", "/cpu.cfs_quota_us", "/cpu.cfs_period_us", "/pids.max"};

static slice whole_input;

/* An empty file is missing. */
static FILE *open_input(const char *path, UNUSED const char *mode)
{
    slice rest = whole_input, content = whole_input;

    for (size_t i = 0; i < ARRAY_LEN(file_names); i++) {
        slice part = take_until(&rest, '\0');

        if (strcmp(strrchr(path, '/'), file_names[i]) == 0)
            content = part;
    }
    return content.size > 0 ? fmemopen((void *)(uintptr_t)content.data, content.size, "r") : NULL;
}

/* All groups have the same files, so a limit is that of these files, or there is none. */
static void read_groups(void)
{
    uint64_t memory = cgroup_memory_limit(""), cpu_us = cgroup_cpu_limit("");
    uint64_t tasks = cgroup_task_limit("");

    ASSERT(memory == UINT64_MAX || memory == memory_in(""));
    ASSERT(cpu_us == UINT64_MAX || (cpu_us == cpu_in("") && cpu_us > 0));
    ASSERT(tasks == UINT64_MAX || tasks == tasks_in(""));
    ASSERT(env_memory_left() <= memory); /* it also reads /proc/self/statm */
}

static void read_proc(slice input)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char                 *text = arena_cstr(a, input);
    char                        boot[40];

    ASSERT(number_behind(slice_cstr(text), "\nVmRSS:") == 0 || strstr(text, "VmRSS") != NULL);
    ASSERT(crash_oom_kills() == 0 || memmem(text, input.size, "oom_kill ", 9) != NULL);
    env_boot_id(boot, sizeof boot);
    ASSERT(strchr(boot, '\n') == NULL && strncmp(boot, text, strlen(boot)) == 0);
}

/* ---- the program ---- */

/* Not through symbols_open(): a sanitizer does not see the end of a mapped file. */
static void read_symbols(slice input)
{
    enum { ASKED_MAX = 64 };
    struct symbols s = {.file = input.data, .size = input.size};

    if (!find_table(&s))
        return;
    ASSERT((uintptr_t)s.list % _Alignof(ElfW(Sym)) == 0);
    for (size_t i = 0; i < s.count && i < ASKED_MAX; i++) {
        const char *name = symbols_name(&s, s.list[i].st_value);
        size_t      offset = (uintptr_t)name - (uintptr_t)s.names;

        ASSERT(offset < s.names_size ? memchr(name, '\0', s.names_size - offset) != NULL
                                     : strcmp(name, "?") == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    whole_input = slice_make(data, size);
    read_groups();
    read_proc(whole_input);
    read_symbols(whole_input);
    return 0;
}

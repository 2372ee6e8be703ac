#include "env/crash.h"

#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/heap_sparse.h"
#include "base/hmap.h"
#include "base/version.h"
#include "env/machine.h"
#include "env/real/real_internal.h"

enum {
    STACK_SIZE = 256 << 10,       /* for the handler: the fiber's may have overflowed */
    REPORTER_MS = 3000,           /* time allowed for notifying the other nodes */
    STEADY_US = 60 * 1000 * 1000, /* this much uptime resets the restart count */
    BACKOFF_MS = 100,             /* the first backoff is twice this; it doubles up to 25 s */
    TURNS_MAX = 8,
    VARIABLES_MAX = 5, /* for crash_putenv(), including RESTARTS_VARIABLE */
    RECORD_FD = 3,     /* passes an in-memory record to the next process */
};

#define RESTARTS_VARIABLE "LINERA_RESTARTS"

static const char record_magic[8] = {'L', 'I', 'N', 'C', 'R', 'A', '\r', '\n'};

/* Signals are process-wide, so this state is too. The handler takes everything from here. */
static struct {
    struct crash_record *record;
    struct crash_options options;
    struct buf           task; /* output buffer for `describe` */
    char                 path[4096];
    int                  fd; /* of the record */
    bool                 is_in_memory;
    unsigned             restarts;
    struct crash_record  former; /* the previous process's in-memory record */
    char               **argv, **envp;
    size_t               envp_max;
    char                 restarts_text[sizeof RESTARTS_VARIABLE + 16];
    _Atomic pid_t        busy; /* the thread that crashed first */
} crash = {.fd = -1};

extern char     **environ;
extern const char __executable_start, etext; /* defined by the linker */

static uint64_t wall_now_us(void)
{
    struct timespec t = {0};

    (void)clock_gettime(CLOCK_REALTIME, &t);
    return (uint64_t)t.tv_sec * 1000000u + (uint64_t)t.tv_nsec / 1000u;
}

static void sleep_ms(long ms)
{
    struct timespec t = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};

    while (nanosleep(&t, &t) != 0 && errno == EINTR) {
    }
}

/* ---- in the handler: nothing here allocates, locks or trusts the heap ---- */

/* A signal sent by another process says nothing about the code that was running. */
static bool is_own_fault(const siginfo_t *info)
{
    return info->si_code > 0 || info->si_pid == getpid();
}

/* Find the task if exactly one fiber has one. Returns false otherwise. */
static bool only_task(const struct env *env, slice *out)
{
    size_t count = 0;

    LIST_FOR_EACH (it, &env->fibers) {
        const struct fiber *f = CONTAINER_OF(it, struct fiber, all_link);

        if (f->task.size > 0) {
            *out = f->task;
            count++;
        }
    }
    return count == 1;
}

/* Whether the node's other threads have tasks. The handler must not inspect their fibers. */
static bool have_others_tasks(const struct env *env)
{
    const struct env *store_thread = env->store_thread != NULL ? env->store_thread : env;
    bool              found = store_thread != env && store_thread->task_count > 0;

    for (unsigned i = 0; i < store_thread->mailbox.peer_count; i++)
        found |=
            store_thread->mailbox.peers[i] != env && store_thread->mailbox.peers[i]->task_count > 0;
    return found;
}

static void blame(struct crash_record *r, const siginfo_t *info)
{
    const struct env   *env = running_worker != NULL ? running_worker : crash.options.env;
    const struct fiber *f =
        pthread_equal(pthread_self(), env->thread) ? env->running : real_offloading_fiber();
    slice task = SLICE_EMPTY;

    if (f != NULL)
        snprintf(r->fiber, sizeof r->fiber, "%s", f->name);
    if (!is_own_fault(info))
        return;
    if (f != NULL && f->task.size > 0) {
        task = f->task;
        r->blame = CRASH_BLAMES_TASK;
        r->shape = f->shape;
    } else if (!have_others_tasks(env) && only_task(env, &task)) {
        r->blame = CRASH_BLAMES_ONLY;
    } else {
        return;
    }
    crash.options.describe(task, &crash.task);
    memcpy(r->task, crash.task.data, MIN(crash.task.size, sizeof r->task - 1));
}

static uint64_t instruction_of(const ucontext_t *context)
{
#if defined(__x86_64__)
    return (uint64_t)context->uc_mcontext.gregs[REG_RIP];
#elif defined(__aarch64__)
    return (uint64_t)context->uc_mcontext.pc;
#else
    return 0;
#endif
}

/* Record the backtrace from the faulting instruction on. Earlier frames belong to the handler. */
static void trace(struct crash_record *r, uint64_t instruction)
{
    void *frames[CRASH_FRAMES_MAX + 8];
    int   count = backtrace(frames, ARRAY_LEN(frames)), from = 0;

    while (from < count && (uint64_t)(uintptr_t)frames[from] != instruction)
        from++;
    if (from == count)
        from = 0;
    for (int i = from; i < count && r->frame_count < CRASH_FRAMES_MAX; i++)
        r->frames[r->frame_count++] = (uint64_t)(uintptr_t)frames[i];
}

/* A crash inside a library is attributed to the program's call into that library. */
static uint64_t place_of(const struct crash_record *r)
{
    if (r->assertion[0] != '\0')
        return hash_bytes(r->assertion, strlen(r->assertion), 0);
    for (size_t i = 0; i < r->frame_count; i++)
        if (r->frames[i] >= r->program && r->frames[i] < (uint64_t)(uintptr_t)&etext)
            return r->frames[i] - r->program;
    return 0;
}

static void unblock_signals(void)
{
    sigset_t none;

    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

/* The child shares our memory until it calls exec. */
static void run_reporter(void)
{
    const char *const argv[] = {crash.argv[0], "--report-crash", crash.path, NULL};
    pid_t             child = vfork();

    if (child == 0) {
        unblock_signals();
        (void)close_range(3, ~0u, 0);
        execve("/proc/self/exe", (char **)(uintptr_t)argv, crash.envp);
        _exit(127);
    }
    for (int ms = 0; child > 0 && ms < REPORTER_MS && waitpid(child, NULL, WNOHANG) == 0; ms++)
        sleep_ms(1);
}

static void die_of(int signum)
{
    signal(signum, SIG_DFL);
    (void)raise(signum);
    if (getpid() == 1) /* the first process of a PID namespace ignores its own signals */
        _exit(128 + signum);
}

static void on_crash(int signum, siginfo_t *info, void *context)
{
    struct crash_record *r = crash.record;
    pid_t                self = gettid(), nobody = 0;

    /* If another thread crashes meanwhile, it waits for the process to exit. If this thread crashes
     * again inside the handler, it gives up. */
    if (!atomic_compare_exchange_strong(&crash.busy, &nobody, self)) {
        while (nobody != self)
            pause();
        die_of(signum);
        return;
    }
    r->signal = signum;
    r->address = info->si_code > 0 ? (uint64_t)(uintptr_t)info->si_addr : 0;
    r->crashed_us = wall_now_us();
    r->state = CRASH_SIGNAL;
    snprintf(r->assertion, sizeof r->assertion, "%s", assert_last());
    blame(r, info);
    trace(r, instruction_of(context));
    r->place = place_of(r);
    r->has_shape = r->shape.form != 0;
    run_reporter();
    crash_restart();
    die_of(signum);
}

void crash_disable_restart(void)
{
    crash.options.again = false;
}

void crash_kill(void)
{
    die_of(SIGKILL);
}

void crash_restart(void)
{
    const struct crash_record *r = crash.record;
    unsigned                   first_fd = crash.is_in_memory ? RECORD_FD + 1 : RECORD_FD;

    if (r == NULL || !crash.options.again)
        return;
    /* From now on a thread may crash because a descriptor is gone. Do not report that: the thread
     * waits for the exec. */
    (void)atomic_compare_exchange_strong(&crash.busy, &(pid_t){0}, gettid());
    if (wall_now_us() - r->started_us > STEADY_US)
        crash.restarts = 0;
    snprintf(crash.restarts_text, sizeof crash.restarts_text, RESTARTS_VARIABLE "=%u",
             crash.restarts + 1);
    if (crash.is_in_memory && crash.fd != RECORD_FD)
        (void)dup2(crash.fd, RECORD_FD);
    if (crash.is_in_memory)
        (void)fcntl(RECORD_FD, F_SETFD, 0);
    /* Other threads use their descriptors until the exec. Linux before 5.11 cannot defer the
     * closing until then. */
    if (close_range(first_fd, ~0u, CLOSE_RANGE_CLOEXEC) != 0)
        (void)close_range(first_fd, ~0u, 0);
    unblock_signals();
    execve("/proc/self/exe", crash.argv, crash.envp);
}

unsigned crash_await_backoff(void)
{
    const char *text = getenv(RESTARTS_VARIABLE);

    crash.restarts = text != NULL ? (unsigned)strtoul(text, NULL, 10) : 0;
    if (crash.restarts == 0)
        return 0;
    (void)prctl(PR_SET_NAME, program_invocation_short_name); /* execve() has named it "exe" */
    sleep_ms((long)BACKOFF_MS << MIN(crash.restarts, (unsigned)TURNS_MAX));
    return crash.restarts;
}

/* ---- the record ---- */

struct crash_record *crash_record(void)
{
    return crash.record;
}

static bool is_record(const struct crash_record *r)
{
    return memcmp(r->magic, record_magic, sizeof record_magic) == 0 && r->version == CRASH_VERSION;
}

/* The file has no checksum, so a damaged string may lack its terminator. */
static void end_texts(struct crash_record *r)
{
#define END(text) (r->text[sizeof r->text - 1] = '\0')
    END(boot);
    END(build);
    END(fiber);
    END(assertion);
    END(task);
    END(reports);
    END(peers);
    END(heavy);
#undef END
}

/* Returns false if the file has no record that this program can read. */
static bool read_record(int fd, struct crash_record *out)
{
    ssize_t size;

    memset(out, 0, sizeof *out);
    size = pread(fd, out, sizeof *out, 0);
    end_texts(out);
    return size >= (ssize_t)offsetof(struct crash_record, place) && is_record(out);
}

static status failure(const char *what, const char *path)
{
    return errno_status(-errno, "could not %s \"%s\"", what, path);
}

status crash_read(const char *path, struct crash_record *out)
{
    int    fd = open(path, O_RDONLY | O_CLOEXEC);
    status st = fd < 0 ? failure("open file", path) : STATUS_OK;

    if (fd >= 0 && !read_record(fd, out))
        st = status_new(ST_CORRUPT, "file \"%s\" is not a crash record", path);
    if (fd >= 0)
        close(fd);
    return st;
}

uint64_t crash_oom_kills(void)
{
    FILE    *f = fopen("/proc/vmstat", "re");
    char     line[128];
    uint64_t kills = 0;

    while (f != NULL && fgets(line, sizeof line, f) != NULL) {
        if (strncmp(line, "oom_kill ", 9) == 0)
            kills = strtoull(line + 9, NULL, 10);
    }
    if (f != NULL)
        fclose(f);
    return kills;
}

static void begin_record(struct crash_record *r)
{
    memset(r, 0, sizeof *r);
    r->version = CRASH_VERSION;
    r->started_us = wall_now_us();
    r->oom_kills = crash_oom_kills();
    r->program = (uint64_t)(uintptr_t)&__executable_start;
    snprintf(r->build, sizeof r->build, "%s", LINERA_VERSION);
    env_boot_id(r->boot, sizeof r->boot);
    memcpy(r->magic, record_magic, sizeof r->magic);
}

/* Also allocates disk space: on a full disk, a write to a hole in the mapping would itself
 * crash. */
static status map_record(int fd, bool is_in_memory, struct crash_record **out)
{
    void *at;

    errno = is_in_memory ? (ftruncate(fd, sizeof **out) == 0 ? 0 : errno)
                         : posix_fallocate(fd, 0, sizeof **out);
    if (errno != 0)
        return failure("allocate space for", "the record of crashes");
    at = mmap(NULL, sizeof **out, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (at == MAP_FAILED)
        return failure("map", "the record of crashes");
    *out = at;
    return STATUS_OK;
}

/* The reporter opens the record by descriptor, because its directory may be renamed. */
static void use_record(int fd, struct crash_record *r, bool is_in_memory)
{
    crash.fd = fd;
    crash.is_in_memory = is_in_memory;
    snprintf(crash.path, sizeof crash.path, "/proc/%d/fd/%d", (int)getpid(), fd);
    crash.record = r;
}

/* An in-memory record passes to the next process through its descriptor. */
static void take_former(struct crash_record *former)
{
    if (crash.restarts > 0 && read_record(RECORD_FD, former))
        close(RECORD_FD);
}

status crash_keep(const char *path, struct crash_record *former)
{
    struct crash_record *old = crash.record, *r = NULL;
    int                  old_fd = crash.fd, fd;
    status               st;

    *former = (struct crash_record){.state = CRASH_STOPPED};
    if (path == NULL) {
        *former = crash.former;
        return STATUS_OK;
    }
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return failure("open file", path);
    if (!read_record(fd, former))
        *former = (struct crash_record){.state = CRASH_STOPPED};
    st = map_record(fd, false, &r);
    if (!st_ok(st)) {
        close(fd);
        if (status_code(st) != ST_DISK_FULL)
            return st;
        st_clear(st); /* the record stays in memory, where a restarted process finds it */
        return STATUS_OK;
    }
    memcpy(r, old, sizeof *r);
    use_record(fd, r, false);
    munmap(old, sizeof *old);
    close(old_fd);
    return STATUS_OK;
}

/* ---- what the handler needs ---- */

/* Copy the arguments, except one that is valid for a single start: it names a descriptor that has
 * been closed since. */
static void copy_arguments(char **argv)
{
    size_t count = 0, n = 0;

    while (argv[count] != NULL)
        count++;
    crash.argv = heap_must_alloc(NULL, count + 1, sizeof *crash.argv);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(argv[i], "--ready-fd") == 0)
            i++;
        else if (strncmp(argv[i], "--ready-fd=", 11) != 0)
            crash.argv[n++] = argv[i];
    }
}

static void copy_environment(void)
{
    size_t count = 0;

    while (environ[count] != NULL)
        count++;
    crash.envp_max = count + VARIABLES_MAX;
    crash.envp = heap_must_alloc(NULL, crash.envp_max + 1, sizeof *crash.envp);
    memcpy(crash.envp, environ, count * sizeof *crash.envp);
}

void crash_putenv(char *entry)
{
    size_t i = 0, prefix = strcspn(entry, "=") + 1;

    while (crash.envp[i] != NULL && strncmp(crash.envp[i], entry, prefix) != 0)
        i++;
    ASSERT(i < crash.envp_max);
    crash.envp[i] = entry;
}

static void handle_signals(void)
{
    static const int signals[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL};
    struct sigaction action = {.sa_sigaction = on_crash,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};
    stack_t stack = {.ss_sp = heap_must_alloc_sparse(NULL, 1, STACK_SIZE), .ss_size = STACK_SIZE};
    void   *frame;

    (void)backtrace(&frame, 1); /* the first call loads a library */
    sigaltstack(&stack, NULL);
    for (size_t i = 0; i < ARRAY_LEN(signals); i++)
        sigaction(signals[i], &action, NULL);
}

status crash_watch(const struct crash_options *options)
{
    struct crash_record *r = NULL;
    int                  fd;

    ASSERT(crash.record == NULL);
    crash.options = *options;
    crash.former.state = CRASH_STOPPED;
    take_former(&crash.former);
    copy_arguments(options->argv);
    copy_environment();
    snprintf(crash.restarts_text, sizeof crash.restarts_text, RESTARTS_VARIABLE "=0");
    crash_putenv(crash.restarts_text); /* the handler updates the value */
    buf_init(&crash.task, NULL);
    (void)buf_reserve(&crash.task, 4 * CRASH_TASK_SIZE);
    fd = memfd_create("linera-crash", MFD_CLOEXEC);
    if (fd < 0)
        return failure("make", "the record of crashes");
    TRY_RETURN(map_record(fd, true, &r));
    begin_record(r);
    use_record(fd, r, true);
#if !defined(LINERA_ASAN) && !defined(LINERA_TSAN) /* they give better crash reports */
    handle_signals();
#else
    (void)handle_signals;
#endif
    return STATUS_OK;
}

void crash_unwatch(void)
{
    if (crash.record != NULL)
        crash.record->state = CRASH_STOPPED;
}

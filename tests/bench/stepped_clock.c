/* For LD_PRELOAD: clocks and epoll timeouts that advance only when stepped_clock.py says so.
 *
 * STEPPED_CLOCK_FILE names a file with a `struct control`. The writer touches the file to wake
 * the threads that wait in epoll. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#else
#define CALLGRIND_START_INSTRUMENTATION abort()
#define CALLGRIND_DUMP_STATS            abort()
#endif

struct control {
    _Atomic int64_t now_us;        /* the monotonic clock */
    _Atomic int64_t wall_ahead_us; /* the wall clock minus the monotonic clock */
    _Atomic int64_t dumps;         /* each increment requests a profile from callgrind */
};

static const char           *path;
static const struct control *control;

__attribute__((constructor)) static void set_up(void)
{
    int fd;

    path = getenv("STEPPED_CLOCK_FILE");
    fd = path != NULL ? open(path, O_RDONLY) : -1;
    if (fd < 0 ||
        (control = mmap(NULL, sizeof *control, PROT_READ, MAP_SHARED, fd, 0)) == MAP_FAILED)
        abort();
    close(fd);
}

int clock_gettime(clockid_t id, struct timespec *t)
{
    int64_t us;

    if (control == NULL) /* called by an earlier constructor */
        set_up();
    us = control->now_us;
    if (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)
        us += control->wall_ahead_us;
    *t = (struct timespec){.tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000};
    return 0;
}

/* Callgrind runs several times faster until the first request starts its instrumentation. */
static void dump_if_requested(void)
{
    static _Atomic int64_t done;
    int64_t                wanted = control->dumps;

    if (done == wanted || atomic_exchange(&done, wanted) == wanted)
        return;
    CALLGRIND_START_INSTRUMENTATION;
    CALLGRIND_DUMP_STATS;
}

/* The calling thread's descriptor that becomes readable when the file is touched. */
static int changes_fd(void)
{
    static _Thread_local int fd = -1;

    if (fd < 0 && ((fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC)) < 0 ||
                   inotify_add_watch(fd, path, IN_ATTRIB) < 0))
        abort();
    return fd;
}

int epoll_pwait(int fd, struct epoll_event *events, int max, int timeout_ms, const sigset_t *mask)
{
    struct pollfd both[] = {{.fd = fd, .events = POLLIN}, {.fd = changes_fd(), .events = POLLIN}};
    int64_t       deadline_us = timeout_ms < 0 ? INT64_MAX : control->now_us + timeout_ms * 1000L;
    char          ignored[1024];

    for (;;) {
        int count = (int)syscall(SYS_epoll_pwait, fd, events, max, 0, NULL, 0);

        if (count != 0 || control->now_us >= deadline_us)
            return count;
        dump_if_requested();
        if (ppoll(both, 2, NULL, mask) < 0 ||
            (both[1].revents != 0 && read(both[1].fd, ignored, sizeof ignored) < 0))
            return -1;
    }
}

int epoll_wait(int fd, struct epoll_event *events, int max, int timeout_ms)
{
    return epoll_pwait(fd, events, max, timeout_ms, NULL);
}

/* The event loop of a real worker. It runs fibers until none is ready, then waits for sockets,
 * timers, threads and signals. */
#include <errno.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/timex.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "env/clock_ahead.h"
#include "env/real/real_internal.h"

enum {
    STACK_SIZE_DEFAULT = 2 << 20,
    POLL_INTERVAL_US = 500, /* longest run of SQL fibers between two socket polls */
    POLL_SLICES = 64,       /* most time slices between polls, or one per ready fiber */
    CLOCK_SLICES = 4,       /* slices per clock reading, for fibers that are usually quick */
};

/* Sanitizers widen every frame. */
#if defined(LINERA_ASAN) || defined(LINERA_TSAN)
enum { STACK_FACTOR = 4 };
#else
enum { STACK_FACTOR = 1 };
#endif

uint64_t real_clock_us(clockid_t id)
{
    struct timespec t;
    int             rc = clock_gettime(id, &t);

    ASSERT(rc == 0);
    return (uint64_t)t.tv_sec * 1000000u + (uint64_t)t.tv_nsec / 1000u;
}

static uint64_t clock_ahead_us;

void env_set_clock_ahead(uint64_t us)
{
    clock_ahead_us = us;
}

uint64_t env_clock_ahead_us(void)
{
    return clock_ahead_us;
}

static uint64_t real_wall_us(struct env *env)
{
    (void)env;
    return real_clock_us(CLOCK_REALTIME) + clock_ahead_us;
}

static bool real_clock_error_us(uint64_t *out)
{
    struct timex t = {0}; /* no mode is set, so the call only reads */
    int          state = adjtimex(&t);

    *out = (uint64_t)t.maxerror;
    return state >= 0 && state != TIME_ERROR && t.maxerror >= 0;
}

static uint64_t real_mono_us(struct env *env)
{
    (void)env;
    return real_clock_us(CLOCK_BOOTTIME);
}

static uint64_t real_coarse_us(struct env *env)
{
    (void)env;
    return real_clock_us(CLOCK_MONOTONIC_COARSE);
}

static void random_bytes(void *buf, size_t size)
{
    char *at = buf;

    while (size > 0) {
        ssize_t n = getrandom(at, size, 0);
        int     error = errno;

        ASSERT(n > 0 || error == EINTR); /* cannot fail otherwise on a kernel that has it */
        if (n > 0) {
            at += n;
            size -= (size_t)n;
        }
    }
}

static void real_random(struct env *env, void *buf, size_t size)
{
    (void)env;
    random_bytes(buf, size);
}

/* ---- signals ---- */

static void on_signal(uv_signal_t *handle, int signum)
{
    struct signal_watch *w = CONTAINER_OF(handle, struct signal_watch, handle);

    (void)signum;
    /* If no stack can be allocated, the signal is lost. Sending it again will work. */
    st_clear(env_spawn(w->env, "signal", w->fn, w->arg, NULL));
}

static struct signal_watch *signal_find(struct real_env *r, int signum)
{
    LIST_FOR_EACH (it, &r->signals) {
        struct signal_watch *w = CONTAINER_OF(it, struct signal_watch, link);

        if (w->handle.signum == signum)
            return w;
    }
    return NULL;
}

static int real_on_signal(struct env *env, int signum, env_fn *fn, void *arg)
{
    struct real_env     *r = real_env(env);
    struct signal_watch *w = signal_find(r, signum);
    int                  rc;

    if (w == NULL) {
        w = heap_must_alloc(env->heap, 1, sizeof *w);
        w->env = env;
        rc = uv_signal_init(&r->loop, &w->handle);
        ASSERT(rc == 0);
        list_push_back(&r->signals, &w->link);
    }
    w->fn = fn;
    w->arg = arg;
    return uv_signal_start(&w->handle, on_signal, signum);
}

static const struct env_ops real_ops = {
    .wall_us = real_wall_us,
    .clock_error_us = real_clock_error_us,
    .mono_us = real_mono_us,
    .coarse_us = real_coarse_us,
    .random = real_random,
    .offload = real_offload,
    .on_signal = real_on_signal,
    .io = real_io,
    .file_close = real_file_close,
    .listen = real_listen,
    .accept = real_accept,
    .short_of_descriptors = real_short_of_descriptors,
    .listener_close = real_listener_close,
    .look_up = real_look_up,
    .connect = real_connect,
    .connect_result = real_connect_result,
    .read = real_read,
    .write = real_write,
    .ready = real_ready,
    .arm_read = real_arm_read,
    .arm_write = real_arm_write,
    .shutdown = real_shutdown,
    .keep_alive = real_keep_alive,
    .conn_close = real_conn_close,
    .http = real_http,
    .start_worker = real_start_worker,
    .stop_worker = real_stop_worker,
    .call_sync = real_call_sync,
    .wake_up = real_wake_up,
    .conn_release = real_conn_release,
    .conn_adopt = real_conn_adopt,
};

/* ---- wake-up ---- */

/* This avoids uv_async_send(). Its receiver spins until the sender has returned from the system
 * call, and the kernel often preempts the sender at that point in order to run the receiver. */
void real_wake_up(struct env *env)
{
    int rc = eventfd_write(real_env(env)->wake_fd, 1);

    ASSERT(rc == 0);
}

static void on_wake(uv_poll_t *handle, UNUSED int error, UNUSED int events)
{
    struct real_env *r = CONTAINER_OF(handle, struct real_env, wake);
    eventfd_t        rings;

    (void)eventfd_read(r->wake_fd, &rings);
    real_take_done(r);
}

/* close_handle() closes it. */
static int wake_fd_init(struct real_env *r)
{
    int rc;

    r->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (r->wake_fd < 0)
        return -errno;
    rc = uv_poll_init(&r->loop, &r->wake, r->wake_fd);
    if (rc == 0)
        return uv_poll_start(&r->wake, UV_READABLE, on_wake);
    (void)close(r->wake_fd);
    return rc;
}

/* ---- lifecycle ---- */

static struct env_options options_filled(const struct env_options *given)
{
    struct env_options o = given != NULL ? *given : (struct env_options){0};

    o.name = o.name != NULL ? o.name : "worker";
    o.stack_size = (o.stack_size != 0 ? o.stack_size : STACK_SIZE_DEFAULT) * STACK_FACTOR;
    o.offload_max = o.offload_max != 0 ? o.offload_max : 256;
    return o;
}

static int loop_init(struct real_env *r)
{
    int rc = uv_loop_init(&r->loop);

    if (rc != 0)
        return rc;
    rc = wake_fd_init(r);
    if (rc != 0) {
        uv_loop_close(&r->loop);
        return rc;
    }
    return uv_timer_init(&r->loop, &r->timer);
}

status real_env_new(const struct env_options *options, struct env *store_thread, struct env **out)
{
    struct env_options o = options_filled(options);
    struct heap       *heap = heap_new();
    struct real_env   *r = heap_must_alloc(heap, 1, sizeof *r);
    uint64_t           seed;
    int                rc;

    /* A write beyond the file size limit must fail that write instead of killing the process. */
    signal(SIGXFSZ, SIG_IGN);
    if (getrandom(&seed, sizeof seed, 0) != sizeof seed) {
        rc = -errno;
        heap_destroy(heap);
        return errno_status(rc, "could not get random bytes from the system");
    }
    rc = loop_init(r);
    if (rc != 0) {
        heap_destroy(heap);
        return errno_status(rc, "could not start the event loop");
    }
    stack_pool_init(&r->stacks, o.stack_size);
    env_init(&r->base, &real_ops, heap, o.name, seed, &r->stacks);
    list_init(&r->signals);
    env_sem_init(&r->http_slots, HTTP_THREADS);
    env_sem_init(&r->ldap_slots, LDAP_THREADS);
    r->descriptors =
        store_thread != NULL ? real_env(store_thread)->descriptors : &r->own_descriptors;
    if (store_thread != NULL)
        worker_init(&r->base, store_thread);
    else
        descriptors_init(r->descriptors);
    rc = real_offload_init(r, &o);
    if (rc != 0) {
        env_free(&r->base);
        return errno_status(rc, "could not start the threads of worker \"%s\"", o.name);
    }
    *out = &r->base;
    return STATUS_OK;
}

status env_new(const struct env_options *options, struct env **out)
{
    return real_env_new(options, NULL, out);
}

/* Close what dropped fibers left open. A watched descriptor is closed together with its watcher. */
static void close_handle(uv_handle_t *handle, void *arg)
{
    uv_os_fd_t fd = -1;

    (void)arg;
    if (uv_is_closing(handle))
        return;
    if (uv_handle_get_type(handle) == UV_POLL)
        (void)uv_fileno(handle, &fd);
    uv_close(handle, NULL);
    if (fd >= 0)
        (void)close(fd);
}

void env_free(struct env *env)
{
    struct real_env *r;
    struct heap     *heap;

    if (env == NULL)
        return;
    ASSERT(env->ops == &real_ops);
    ASSERT(env->running == NULL);
    ASSERT(env->store_thread != NULL || env->mailbox.peer_count == 0); /* they use its memory */
    r = real_env(env);
    heap = env->heap;
    real_offload_deinit(r);
    real_http_deinit(r);
    env_deinit(env);
    stack_pool_deinit(&r->stacks);
    uv_walk(&r->loop, close_handle, NULL);
    uv_run(&r->loop, UV_RUN_DEFAULT);
    uv_loop_close(&r->loop);
    if (env->store_thread == NULL)
        descriptors_deinit(r->descriptors);
    if (heap_current() == heap)
        heap_set_current(NULL);
    heap_destroy(heap);
}

/* ---- running ---- */

static void on_timer(uv_timer_t *timer)
{
    struct real_env *r = CONTAINER_OF(timer, struct real_env, timer);

    r->timer_armed_us = 0;
    /* A deadline that has already passed when uv_run() begins fires before the poll. Without this,
     * the poll would then wait only for sockets, and the fiber that is due could wait forever. */
    uv_stop(&r->loop);
}

/* The libuv timer only ends the wait; our own clock decides which fibers are due. The timer is
 * rearmed only when the next deadline becomes earlier. If it becomes later, the cost is one
 * spurious wake-up. */
static void arm_timer(struct real_env *r)
{
    uint64_t next_us = timer_next_us(&r->base), now_us;

    if (next_us == 0 || (r->timer_armed_us != 0 && r->timer_armed_us <= next_us))
        return;
    now_us = real_mono_us(&r->base);
    r->timer_armed_us = next_us;
    uv_update_time(&r->loop);
    uv_timer_start(&r->timer, on_timer, next_us <= now_us ? 0 : (next_us - now_us + 999) / 1000, 0);
}

/* From here on, senders wake this thread. Returns false if a message has already arrived. */
static bool may_sleep(struct env *env)
{
    if (env->mailbox.peer_count == 0)
        return true;
    atomic_store(&env->mailbox.is_asleep, true);
    return !mailbox_has_messages(env);
}

static void poll_events(struct real_env *r)
{
    struct env *env = &r->base;

    if (env->mailbox.to_wake != 0)
        mailbox_wake_peers(env);
    if (env_idle(env) && !env->stopping && may_sleep(env)) {
        uint64_t began_us = UNLIKELY(env->groups.heaviest != 0) ? real_mono_us(env) : 0;

        arm_timer(r);
        uv_run(&r->loop, UV_RUN_ONCE);
        if (UNLIKELY(began_us != 0))
            env->groups.slept_us += real_mono_us(env) - began_us;
    } else {
        uv_run(&r->loop, UV_RUN_NOWAIT);
    }
    atomic_store_explicit(&env->mailbox.is_asleep, false, memory_order_relaxed);
    if (mailbox_has_messages(env))
        mailbox_deliver(env);
    if (env->timer_count > 0)
        timers_fire(env, real_mono_us(env));
}

/* Whether a few milliseconds may have passed since this last returned true. */
static bool has_ticked(struct env *env)
{
    uint64_t tick_us = real_clock_us(CLOCK_MONOTONIC_COARSE);
    bool     ticked = tick_us != env->slices.tick_us;

    env->slices.tick_us = tick_us;
    return ticked;
}

/* Account for a time slice of the named fiber (`f` is NULL if it has ended). Returns whether it is
 * time to poll the sockets. */
static bool note_slice(struct env *env, const char *fiber, const struct fiber *f, bool looks,
                       uint64_t start_us)
{
    bool     ticked = has_ticked(env);
    uint64_t now_us;

    if (!ticked && !looks)
        return false;
    now_us = real_mono_us(env);
    if (ticked)
        slices_note(env, fiber, f, now_us);
    else
        slices_begin(env, now_us);
    return now_us - start_us > (env->groups.heaviest != 0 ? FAIR_SLICE_US : POLL_INTERVAL_US);
}

/* Run the ready fibers. Polling is a system call that costs as much as several time slices, so
 * fibers that wake each other keep running for a number of slices first. The time is limited too;
 * otherwise results from other threads would wait for a few CPU-bound fibers. */
static void run_ready(struct real_env *r)
{
    struct env   *env = &r->base;
    size_t        budget = MAX(sched_ready_count(env), (size_t)POLL_SLICES);
    uint64_t      start_us = real_mono_us(env);
    struct fiber *f;

    slices_begin(env, start_us);
    while (budget-- > 0 && !env->stopping && (f = sched_take(env)) != NULL) {
        bool        looks = f->priority == ENV_PRIORITY_SQL || budget % CLOCK_SLICES == 0;
        const char *name = f->name;

        if (!fiber_resume(f))
            f = NULL;
        if (note_slice(env, name, f, looks, start_us))
            return;
        if (UNLIKELY(mailbox_has_messages(env)))
            mailbox_deliver(env);
    }
}

void env_run(struct env *env)
{
    struct real_env *r = real_env(env);
    struct heap     *heap = heap_current();

    ASSERT(env->ops == &real_ops);
    ASSERT(env->running == NULL);
    heap_set_current(env->heap);
    env->stopping = false;
    for (;;) {
        run_ready(r);
        if (env->stopping)
            break;
        poll_events(r);
    }
    heap_set_current(heap);
}

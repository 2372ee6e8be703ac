/* lib/env/env_internal.h: definitions shared by the files of lib/env. Each backend (real or
 * simulated) supplies a table of operations. Scheduling, waiting and error messages are common to
 * both. */
#ifndef LINERA_ENV_ENV_INTERNAL_H
#define LINERA_ENV_ENV_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/assert.h"
#include "base/hmap.h"
#include "base/log.h"
#include "base/prng.h"
#include "base/slice.h"
#include "env/crash.h"
#include "env/env.h"
#include "env/worker.h"
#include "env/forced_yields.h"
#include "env/file.h"
#include "env/net.h"
#include "env/request.h"
#include "env/time_slices.h"
#include "env/stack.h"

/* ---- fibers ---- */

enum fiber_state { FIBER_READY, FIBER_RUNNING, FIBER_WAITING, FIBER_DONE };
enum wake { WAKE_SIGNALLED, WAKE_TIMED_OUT, WAKE_CANCELLED };

enum { TIMER_NONE = -1 };

struct recording;

/* spans.h */
struct fiber_spans {
    struct recording *recording;    /* a reference; NULL: none */
    uint64_t          serial;       /* must match the recording's for the fiber to write to it */
    uint64_t          parent;       /* the innermost open span */
    uint64_t          wait;         /* the innermost one with a phase, packed */
    uint64_t          outer_wait;   /* of a lock call */
    bool              is_inherited; /* the request does not wait for this fiber's pauses */
};

/* Stored at the top of the fiber's own stack, so an idle fiber needs no other memory. */
struct fiber {
    struct list        link;     /* in a ready queue or a wait list; otherwise points to itself */
    struct list        all_link; /* in env->fibers */
    struct env        *env;
    const char        *name;
    env_fn            *fn;
    void              *arg;
    slice              task;    /* see env_set_task() */
    struct crash_shape shape;   /* of the task */
    void              *context; /* saved machine context; valid unless running */
    struct stack       stack;
    uint64_t           id; /* unique per worker */
    enum fiber_state   state;
    enum env_priority  priority;
    enum env_pool      file_pool;    /* see env_set_file_pool() */
    size_t             trusted_size; /* see env_confine_files() */
    bool               cancelled, uncancellable, detached, wait_cancellable;
    enum wake          wake;
    uint64_t           deadline_us, wait_serial;
    ptrdiff_t          timer_position; /* in env->timers; TIMER_NONE */
    uint64_t           wanted;         /* permits requested from a semaphore */
    struct env_cond    joined;
    env_describe_fn   *describe; /* NULL: only the name is logged */
    void              *described;

    struct mem_account *stack_payer; /* stack_meter.h */
    size_t              stack_paid;

    struct request_context request;
    struct group          *group; /* whose ready queue it is in; NULL: the thread's, or none */
    uint64_t slot_left_us;        /* run time until it loses its slot (groups.h); 0: not admitted */
    uint64_t cross_region_waits;  /* cross_region.h */
    struct fiber_spans spans;
#ifdef LINERA_ASAN
    void *fake_stack;
#endif
#ifdef LINERA_TSAN
    void *tsan_fiber;
#endif
};

/* Like env_record(), for any fiber. */
void              fiber_record(struct fiber *f, struct recording *r);
/* Make the new fiber write to the running fiber's recording, under its open span. */
void              fiber_inherit_recording(struct fiber *f);
/* Copy a recording for another worker. Returns NULL if it has no spans. */
struct recording *recording_copy(const struct recording *r);
/* Add such a copy to the running fiber's recording, under its open span, and free the copy. */
void              recording_merge(struct env *env, struct recording *copy);
/* Run the fiber until it waits, yields or ends. Call from the scheduler's context. Returns false if
 * the fiber has ended; it may have been freed. */
bool              fiber_resume(struct fiber *f);
/* Switch to the scheduler, and return when the fiber is resumed. The caller must have queued the
 * fiber. */
void              fiber_suspend(struct env *env);
/* Wait in `waiters` (NULL: for a direct fiber_wake). */
enum wake fiber_wait(struct env *env, struct list *waiters, uint64_t deadline_us, bool cancellable);
/* Make a waiting fiber ready. */
void      fiber_wake(struct fiber *f, enum wake why);
/* Release the stacks of all fibers, whatever their state. Call from the scheduler's context. */
void      fibers_drop_all(struct env *env);
/* The status that corresponds to a wake reason. */
status    wake_status(enum wake why) MUST_CHECK;

/* ---- the scheduler ---- */

struct env_ops;

/* State for detecting long time slices. Reading the precise clock after each slice would cost as
 * much as several context switches. So it is read only when a coarse clock, with a resolution of
 * milliseconds, has ticked. */
struct slices {
    uint64_t         tick_us;    /* of the coarse clock */
    uint64_t         from_us;    /* last clock reading; the slice began then or later */
    uint64_t         cpu_us;     /* the thread's CPU time at that tick */
    struct env_slice longest[2]; /* in this minute and the previous one */
    uint64_t         minute_us;
    struct log_limit limit;
};

enum { DISK_SLOW_US = 20 * 1000, DISK_SLOW_MEMORY_US = 2000 * 1000 };

/* Recent disk latency, by env_mono_us(). Written by the threads that wait for the disk. The fields
 * are independent of each other. */
struct disk_latency {
    _Atomic uint64_t slow_until_us;
    _Atomic uint64_t sync_began_us; /* of the log; 0: no sync is running */
    _Atomic uint64_t last_sync_us, earlier_sync_us;
    _Atomic uint64_t peer_delay_us; /* env_peer_disk_delay_us() */
};

struct env_io;
/* The write or sync of the log that began at `sync_began_us` has ended, and took `us`. */
void disk_latency_end(struct disk_latency *d, const struct env_io *io, uint64_t us);

/* worker.c describes the memory ordering. */
struct mailbox {
    struct env *peers[WORKERS_MAX]; /* the store thread's workers; a worker's store thread */
    unsigned    peer_count;
    unsigned    number;  /* worker_number() */
    uint64_t    to_wake; /* bitmap of the peers that were sent a message in this iteration */

    _Atomic(struct thread_message *) inbox; /* newest first */
    _Atomic bool                     is_asleep;
    _Atomic uint32_t                 notify_pending; /* relaxed */
};

/* groups.h */
struct groups {
    struct umap   by_id;
    struct list   ready;                        /* the groups that have ready fibers */
    uint32_t      heaviest, heaviest_in_period; /* recent weights; 0: fair scheduling is off */
    uint64_t      period_end_us;
    uint64_t      virtual_time; /* the highest at which a group began a slice */
    struct group *running;      /* pays for this slice; may be NULL */
    uint64_t      began_us;
    struct list   waiting;                /* the groups that have queued fibers */
    unsigned      slots_held, slot_limit; /* of all groups, including calls to the store thread */
    uint32_t      last_caller;            /* the group that last made such a call */
    uint64_t      shared_until_us;        /* two groups have made such calls */
    uint64_t      window_us, slept_us;    /* the start of a window, and the idle time in it */
    _Atomic uint64_t saturated_until_us;
    _Atomic uint64_t queued_us; /* workers add to the store thread's */
};

/* It copies the fiber's deadline, so that ordering the heap does not read each fiber. */
struct timer {
    uint64_t      deadline_us;
    struct fiber *fiber;
};

struct env {
    const struct env_ops *ops;
    struct env           *store_thread; /* NULL on the store thread itself */
    struct heap          *heap;
    struct log           *log;
    const char           *name;
    struct prng           rng;
    struct stack_pool    *stacks; /* owned by the backend */
    struct stack          big_stack;
    _Atomic int64_t       wall_error_us; /* workers use the store thread's value */
    pthread_t             thread;        /* the only thread that may run its fibers */

    struct list fibers;
    struct list ready[ENV_PRIORITY_COUNT];
    size_t      ready_count[ENV_PRIORITY_COUNT];
    uint64_t *idle_until_us; /* of a simulated node, reset when a fiber becomes ready; else NULL */
    unsigned  io_streak;     /* consecutive IO fibers run while an SQL fiber was ready */
    size_t    fiber_count;
    uint64_t  fiber_id_last, wait_serial;
    uint64_t  trace_last; /* starts at a random number */
    struct timer *timers; /* binary heap by (deadline, serial) */
    size_t        timer_count, timer_capacity;

    struct fiber        *running;
    void                *sched_context;
    const char          *stack_low; /* of the current stack */
    unsigned             no_yield, big_calls;
    bool                 stopping;
    uint64_t             slice_start_us; /* start of the current time slice, by coarse_us(); or 0 */
    struct slices        slices;
    _Atomic unsigned     task_count; /* fibers with a task (env_set_task()), for crash.c */
    struct disk_latency  pace;
    struct mailbox       mailbox;
    struct groups        groups;
    struct error_counts *errors; /* NULL before the first error */

    bool    yields_always; /* forced_yields.h */
    env_fn *disturb[DISTURBERS];
    void   *disturb_arg[DISTURBERS];

    struct env_metrics metrics;
#ifdef LINERA_ASAN
    void       *sched_fake_stack;
    const void *sched_stack_low;
    size_t      sched_stack_size;
#endif
#ifdef LINERA_TSAN
    void *tsan_sched;
#endif
};

/* Initialise the part common to both backends. `stacks` is borrowed. */
void env_init(struct env *env, const struct env_ops *ops, struct heap *heap, const char *name,
              uint64_t seed, struct stack_pool *stacks);
/* Drops all fibers. */
void env_deinit(struct env *env);

void          sched_ready(struct fiber *f);
/* Dequeue the next fiber by priority and order of arrival. Returns NULL if none is ready. */
struct fiber *sched_take(struct env *env);
/* Dequeue the ready fiber at `position` in its queue, for randomized scheduling. */
struct fiber *sched_take_at(struct env *env, enum env_priority priority, size_t position);
void          timer_add(struct fiber *f);
void          timer_remove(struct fiber *f);
/* The earliest deadline, or 0. */
uint64_t      timer_next_us(const struct env *env);
/* Wake the fibers whose deadlines have passed at `now_us`. */
void          timers_fire(struct env *env, uint64_t now_us);

/* Assert that the caller is on the worker's thread. This catches calls from offload jobs. */
static inline void env_check_thread(const struct env *env)
{
    DASSERT(pthread_equal(pthread_self(), env->thread));
    DASSERT(running_worker == NULL || running_worker == env); /* a simulation has one thread */
    (void)env;
}

/* Note that a time slice begins at `now_us` or shortly after. */
void slices_begin(struct env *env, uint64_t now_us);
/* Note that the named fiber, and possibly other short-running ones, ran until `now_us`. `f` is that
 * fiber, or NULL if it has ended. */
void slices_note(struct env *env, const char *fiber, const struct fiber *f, uint64_t now_us);

static inline size_t sched_ready_count(const struct env *env)
{
    return env->ready_count[ENV_PRIORITY_IO] + env->ready_count[ENV_PRIORITY_SQL];
}

/* ---- groups.c ---- */

void          groups_init(struct env *env);
/* Queue a ready fiber in its group. */
void          groups_push(struct fiber *f);
/* The fiber to run next. Some group must have a ready fiber. */
struct fiber *groups_first(const struct env *env);
/* The caller has unlinked a fiber from its group's ready queue. */
void          groups_note_taken(struct fiber *f);
/* Call these around the time slice of such a fiber. */
void          groups_begin_slice(struct fiber *f);
void          groups_end_slice(struct fiber *f);
/* An admitted fiber keeps its slot while it waits for the store thread, until the returned time. */
uint64_t      groups_begin_call(const struct fiber *f);
void          groups_end_call(const struct fiber *f);

/* With fair scheduling, a request of another group waits this long for a busy thread. */
enum { FAIR_SLICE_US = 100 };

/* ---- worker.c ---- */

/* Call after env_init(), while the store thread waits. */
void worker_init(struct env *env, struct env *store_thread);
/* Like env_send(), but does not wake the receiver. */
void mailbox_push(struct env *to, struct thread_message *l);
/* At the end of an event-loop iteration, wake the peers that were sent messages during it. */
void mailbox_wake_peers(struct env *env);
/* Handle the messages that have arrived. Call from the scheduler's context. */
void mailbox_deliver(struct env *env);

static inline bool mailbox_has_messages(const struct env *env)
{
    return atomic_load(&env->mailbox.inbox) != NULL;
}

/* ---- backend operations ----
 *
 * In both backends, negative results are negated errno values. */

enum env_io_kind {
    IO_OPEN,
    IO_READ,
    IO_WRITE,
    IO_SYNC,
    IO_TRUNCATE,
    IO_ALLOCATE,
    IO_SIZE,
    IO_EXISTS,
    IO_MKDIR,
    IO_LIST,
    IO_RENAME,
    IO_LINK,
    IO_UNLINK,
    IO_RMDIR,
    IO_SYNC_DIR,
    IO_WRITE_BACK, /* `count` bytes from `offset` */
    IO_DISK_FREE,
    IO_LOCK,
    IO_INFO, /* into `data` */
};

/* A pseudo errno: a confined call encountered a symbolic link. */
enum { IO_LINK_REFUSED = 4096 };

struct env_file {
    struct env *env;
    bool        is_lock;
    bool        cannot_nowait; /* a read with IO_NOWAIT returned -EOPNOTSUPP */
    unsigned    flags;         /* ENV_READ and so on */
    union {
        int   fd;     /* real */
        void *handle; /* simulated */
    };
    char path[];
};

/* Read flag: return -EAGAIN instead of waiting for the disk, or -EOPNOTSUPP if the file system does
 * not support this. Part of the data may have been read in either case. */
#define IO_NOWAIT 1u

/* One operation on a file or directory. It is self-contained, so it can run on any thread. */
struct env_io {
    enum env_io_kind kind;
    struct env_file *file;
    const char      *path, *path_to;
    unsigned         flags; /* open: the open flags; read: IO_NOWAIT or 0 */
    void            *data;  /* read: the destination; disk free: struct disk_inodes, or NULL */
    const slice     *parts;
    size_t           count;  /* write: number of parts; read: size; disk free: total size */
    uint64_t         offset; /* also the size to set, or the size found */
    struct buf      *names;  /* list: NUL-terminated names. Real: -ERANGE if it is too small */
    struct env      *env;    /* real: whose descriptor reserve to use */
    size_t           trusted_size; /* of the paths; 0: all */
    int              dir_fd;       /* real: the directory that paths are relative to */
    ptrdiff_t        result;       /* bytes read, or 0, or a negated errno */
};

enum { HOST_ADDRESSES_MAX = 16 };

/* The numeric addresses of a host name, in order of preference. */
struct host_addresses {
    char   list[HOST_ADDRESSES_MAX][64];
    size_t count;
};

struct env_http_request;
struct env_http_answer;

struct env_ops {
    uint64_t (*wall_us)(struct env *env);
    bool (*clock_error_us)(uint64_t *out); /* NULL: not known */
    uint64_t (*mono_us)(struct env *env);
    /* A monotonic clock that costs nanoseconds to read, and may move in steps of milliseconds. */
    uint64_t (*coarse_us)(struct env *env);
    void (*random)(struct env *env, void *buf, size_t size);
    void (*offload)(struct env *env, enum env_pool pool, env_job_fn *fn, void *arg);
    int (*on_signal)(struct env *env, int signum, env_fn *fn, void *arg);
    void (*io)(struct env *env, struct env_io *io, enum env_pool pool);
    void (*file_close)(struct env_file *f);
    /* Leaves *out empty for a host that needs no lookup. NULL: no host does. */
    int (*look_up)(struct env *env, const char *host, struct host_addresses *out);
    int (*listen)(struct env *env, const char *host, uint16_t port, struct listener **out);
    int (*accept)(struct listener *l, struct conn **out);
    void (*listener_close)(struct listener *l);
    /* Whether the descriptor reserve is being used up. NULL: descriptors never run out. */
    bool (*short_of_descriptors)(struct env *env);
    /* Start connecting. The connection becomes writable when it is established or has failed. */
    int (*connect)(struct env *env, const char *host, uint16_t port, struct conn **out);
    int (*connect_result)(struct conn *c);
    ptrdiff_t (*read)(struct conn *c, void *buf, size_t size);
    ptrdiff_t (*write)(struct conn *c, const slice *parts, size_t count);
    /* Whether a read or write would not block now. */
    bool (*ready)(struct conn *c, bool writing);
    /* A fiber is about to wait for the connection to become readable or writable. */
    void (*arm_read)(struct conn *c);
    void (*arm_write)(struct conn *c);
    void (*shutdown)(struct conn *c, bool both);
    /* NULL: connections never break silently. */
    void (*keep_alive)(struct conn *c, const struct conn_keep_alive *k);
    void (*conn_close)(struct conn *c);
    /* NULL: there are no external servers. */
    status (*http)(struct env *env, const struct env_http_request *r, struct env_http_answer *out);
    /* worker.h */
    status (*start_worker)(struct env *store_thread, const char *name, struct env **out);
    void (*stop_worker)(struct env *worker);
    void (*call_sync)(struct env *worker, env_fn *fn, void *arg);
    void (*wake_up)(struct env *env); /* from any thread; NULL if workers never sleep */
    void (*conn_release)(struct conn *c, struct conn_handoff *out);
    int (*conn_adopt)(struct env *env, const struct conn_handoff *p, struct conn **out);
};

/* ---- sockets ---- */

enum { ADDRESS_SIZE = 48 };

struct listener {
    struct env     *env;
    struct env_cond acceptable;
    bool            maybe_acceptable;
    uint16_t        port;
    char            address[128];
};

/* The part of a connection that is common to both backends. The maybe_ flags mean that an attempt
 * may succeed. Backend events set them. An attempt that would block, or a short read, clears
 * them. */
struct conn {
    struct env         *env;
    struct tls_session *tls; /* NULL: plaintext */
    struct env_cond     readable, writable;
    bool                maybe_readable, maybe_writable, peer_gone, is_shut;
    bool                is_over_limit; /* see conn_is_over_limit() */
    unsigned            streak;        /* consecutive calls that did not wait */
    uint16_t            peer_port, local_port;
    char                peer[ADDRESS_SIZE], local[ADDRESS_SIZE];
};

void listener_init(struct listener *l, struct env *env);
void conn_init(struct conn *c, struct env *env);
/* Called by the backend on events. */
void conn_note_readable(struct conn *c);
void conn_note_writable(struct conn *c);
void listener_note_acceptable(struct listener *l);

/* Create a status for a negated errno: "<what>: <strerror text>". */
status errno_status(int error, const char *fmt, ...) PRINTF(2, 3) MUST_CHECK;
/* The thread pool for host name lookups, which block. */
#define POOL_LOOKUP ENV_POOL_COUNT
/* The pool for confined file calls. A hung network share must not block the store's I/O threads. */
#define POOL_CONFINED ((enum env_pool)(ENV_POOL_COUNT + 1))
#define POOL_HTTP     ((enum env_pool)(ENV_POOL_COUNT + 2))
#define POOL_LDAP     ((enum env_pool)(ENV_POOL_COUNT + 3))
enum { POOL_ALL_COUNT = ENV_POOL_COUNT + 4 };

static inline bool env_is_simulated(const struct env *env)
{
    return env->ops->http == NULL;
}

#endif

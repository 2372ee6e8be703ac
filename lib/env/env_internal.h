/* lib/env/env_internal.h: what the files of lib/env share. A world (real or simulated) supplies a
 * table of operations; scheduling, waiting and error words are common to both. */
#ifndef LINERA_ENV_ENV_INTERNAL_H
#define LINERA_ENV_ENV_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/prng.h"
#include "base/slice.h"
#include "env/crash.h"
#include "env/env.h"
#include "env/worker.h"
#include "env/yields.h"
#include "env/file.h"
#include "env/net.h"
#include "env/request.h"
#include "env/slices.h"
#include "env/stack.h"

/* ---- fibers ---- */

enum fiber_state { FIBER_READY, FIBER_RUNNING, FIBER_WAITING, FIBER_DONE };
enum wake { WAKE_SIGNALLED, WAKE_TIMED_OUT, WAKE_CANCELLED };

enum { TIMER_NONE = -1 };

struct recording;

/* spans.h */
struct fiber_spans {
    struct recording *recording; /* a reference; NULL: none */
    uint64_t          serial;    /* of the recording, for as long as the fiber writes to it */
    uint64_t          parent;    /* the innermost open span */
};

/* Lives at the top of its own stack, so that an idle fiber costs no further memory. */
struct fiber {
    struct list        link;     /* in a ready queue or a list of waiters; else to itself */
    struct list        all_link; /* in env->fibers */
    struct env        *env;
    const char        *name;
    env_fn            *fn;
    void              *arg;
    slice              task;    /* see env_set_task() */
    struct crash_shape shape;   /* of the task */
    void              *context; /* where to jump to; valid unless running */
    struct stack       stack;
    uint64_t           id; /* counted per worker */
    enum fiber_state   state;
    enum env_priority  priority;
    enum env_lane      file_lane;    /* see env_set_file_lane() */
    size_t             trusted_size; /* see env_confine_files() */
    bool               cancelled, uncancellable, detached, wait_cancellable;
    enum wake          wake;
    uint64_t           deadline_us, wait_serial;
    ptrdiff_t          timer_position; /* in env->timers; TIMER_NONE */
    uint64_t           wanted;         /* permits asked of a semaphore */
    struct env_cond    joined;
    env_describe_fn   *describe; /* NULL: nothing but the name */
    void              *described;

    struct mem_account *stack_payer; /* stack_meter.h */
    size_t              stack_paid;

    struct request_context request;
    uint64_t               crossings; /* crossings.h */
    struct fiber_spans     spans;
#ifdef LINERA_ASAN
    void *fake_stack;
#endif
#ifdef LINERA_TSAN
    void *tsan_fiber;
#endif
};

/* env_spawn() with a given context. */
status            fiber_spawn(struct env *env, const char *name, env_fn *fn, void *arg,
                              struct request_context request, struct fiber **out) MUST_CHECK;
/* As env_record(), for any fiber. */
void              fiber_record(struct fiber *f, struct recording *r);
/* The new fiber writes where the running one does, below its open span. */
void              fiber_inherit_recording(struct fiber *f);
/* A copy for another worker; NULL if it has no span. */
struct recording *recording_copy(const struct recording *r);
/* Add such a copy to the running fiber's recording, below its open span, and free it. */
void              recording_merge(struct env *env, struct recording *copy);
/* Run the fiber until it waits, yields or ends. From the scheduler's context. False: it has ended,
 * and may be gone. */
bool              fiber_resume(struct fiber *f);
/* Back to the scheduler; returns when the fiber is resumed. The caller has queued it somewhere. */
void              fiber_suspend(struct env *env);
/* Wait in `waiters` (NULL: for a direct fiber_wake). */
enum wake fiber_wait(struct env *env, struct list *waiters, uint64_t deadline_us, bool cancellable);
/* Make a waiting fiber ready. */
void      fiber_wake(struct fiber *f, enum wake why);
/* Give every fiber's stack back, whatever it was doing. From the scheduler's context. */
void      fibers_drop_all(struct env *env);
/* The status that goes with a wake. */
status    wake_status(enum wake why) MUST_CHECK;

/* ---- the scheduler ---- */

struct env_ops;

/* Who keeps the worker for long. Looking at the clock after each slice would cost as much as
 * several switches, so a coarse one, which moves in steps of milliseconds, says when to look. */
struct slices {
    uint64_t         tick_us;    /* of the coarse clock */
    uint64_t         from_us;    /* when the clock was read last: the slice began then, or later */
    uint64_t         cpu_us;     /* of the thread, at that tick */
    struct env_slice longest[2]; /* of this minute, and of the one before */
    uint64_t         minute_us;
    struct log_limit limit;
};

enum { DISK_SLOW_US = 20 * 1000, DISK_SLOW_MEMORY_US = 2000 * 1000 };

/* How long the disk takes, by env_mono_us(). The threads that wait for it write here; each field is
 * right by itself. */
struct disk_pace {
    _Atomic uint64_t slow_until_us;
    _Atomic uint64_t sync_began_us; /* of the log; 0: none is under way */
    _Atomic uint64_t last_sync_us, earlier_sync_us;
};

/* worker.c says what the atomics order. */
struct mail {
    struct env *peers[WORKERS_MAX]; /* of a home: its workers. Of a worker: its home */
    unsigned    peer_count;
    unsigned    number; /* worker_number() */
    uint64_t    unrung; /* the peers that have got a letter in this turn, as bits */

    _Atomic(struct letter *) inbox; /* the newest first */
    _Atomic bool             is_asleep;
    _Atomic uint32_t         news_waiting; /* orders nothing */
};

struct env {
    const struct env_ops *ops;
    struct env           *home; /* NULL: it is one */
    struct heap          *heap;
    struct log           *log;
    const char           *name;
    struct prng           rng;
    struct stack_pool    *stacks; /* the world's */
    struct stack          big_stack;
    _Atomic int64_t       wall_error_us; /* the home's counts for its workers too */
    pthread_t             thread;        /* the only one that may run its fibers */

    struct list    fibers;
    struct list    ready[ENV_PRIORITY_COUNT];
    size_t         ready_count[ENV_PRIORITY_COUNT];
    unsigned       io_streak; /* IO fibers run in a row while an SQL fiber was ready */
    size_t         fiber_count;
    uint64_t       fiber_id_last, wait_serial;
    uint64_t       trace_last; /* counts from a random number */
    struct fiber **timers;     /* binary heap by (deadline, serial) */
    size_t         timer_count, timer_capacity;

    struct fiber    *running;
    void            *sched_context;
    const char      *stack_low; /* of the stack that runs now */
    unsigned         no_yield, big_calls;
    bool             stopping;
    uint64_t         first_turn_us; /* of the running fiber's slice, by coarse_us(); 0: none yet */
    struct slices    slices;
    _Atomic unsigned task_count; /* fibers that env_set_task() has given one; for crash.c */
    struct disk_pace pace;
    struct mail      mail;

    bool    yields_always; /* yields.h */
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

/* Set up the common part; `stacks` is borrowed. */
void env_init(struct env *env, const struct env_ops *ops, struct heap *heap, const char *name,
              uint64_t seed, struct stack_pool *stacks);
/* Drops all fibers. */
void env_deinit(struct env *env);

void          sched_ready(struct fiber *f);
/* The next fiber by priority and arrival, taken off its queue; NULL when none is ready. */
struct fiber *sched_take(struct env *env);
/* One of the first `window` ready fibers of a queue, by `pick`; for shuffled schedules. */
struct fiber *sched_take_at(struct env *env, enum env_priority priority, size_t position);
void          timer_add(struct fiber *f);
void          timer_remove(struct fiber *f);
/* The earliest deadline, or 0. */
uint64_t      timer_next_us(const struct env *env);
/* Wake what is due at `now_us`. */
void          timers_fire(struct env *env, uint64_t now_us);

/* A worker is one thread's; a job on an offload thread that calls it is caught here. */
static inline void env_check_thread(const struct env *env)
{
    DASSERT(pthread_equal(pthread_self(), env->thread));
    DASSERT(running_worker == NULL || running_worker == env); /* a simulation has one thread */
    (void)env;
}

/* A slice begins at `now_us`, or a little later. */
void slices_begin(struct env *env, uint64_t now_us);
/* The fiber of that name, and perhaps others that were quick, have run until `now_us`. `f` is the
 * fiber itself, or NULL when it has ended. */
void slices_note(struct env *env, const char *fiber, const struct fiber *f, uint64_t now_us);

static inline size_t sched_ready_count(const struct env *env)
{
    return env->ready_count[ENV_PRIORITY_IO] + env->ready_count[ENV_PRIORITY_SQL];
}

/* ---- worker.c ---- */

/* After env_init(), while the home waits. */
void worker_init(struct env *env, struct env *home);
/* env_send() without the bell. */
void mail_push(struct env *to, struct letter *l);
/* The turn ends: wake those that have got letters in it. */
void mail_ring(struct env *env);
/* Open the letters that have come. From the scheduler's context. */
void mail_deliver(struct env *env);

static inline bool mail_has_come(const struct env *env)
{
    return atomic_load(&env->mail.inbox) != NULL;
}

/* ---- operations of a world ----------------------------------------------------------------------
 * Numbers below zero are negated errno values in both worlds. */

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
    IO_WRITE_BACK, /* from `offset` on, `count` bytes */
    IO_DISK_FREE,
    IO_LOCK,
    IO_INFO, /* into `data` */
};

/* Beside the values of errno: a confined call met a symbolic link. */
enum { IO_LINK_REFUSED = 4096 };

struct env_file {
    struct env *env;
    bool        is_lock;
    bool        cannot_nowait; /* IO_NOWAIT was answered by -EOPNOTSUPP */
    unsigned    flags;         /* ENV_READ and so on */
    union {
        int   fd;     /* real */
        void *handle; /* simulated */
    };
    char path[];
};

/* Flag of a read: -EAGAIN rather than wait for the disk, and -EOPNOTSUPP where the file system
 * cannot tell. Part of the data may then have been read. */
#define IO_NOWAIT 1u

/* One operation on a file or directory, complete in itself, so that it can run anywhere. */
struct env_io {
    enum env_io_kind kind;
    struct env_file *file;
    const char      *path, *path_to;
    unsigned         flags; /* open: its; read: IO_NOWAIT or 0 */
    void            *data;  /* read: where to */
    const slice     *parts;
    size_t           count;  /* write: parts; read: size; disk free: the whole size */
    uint64_t         offset; /* also the new size, the size found */
    struct buf      *names; /* list: each name with its zero byte. Real: -ERANGE if it would grow */
    struct env      *env;   /* real: whose reserve of descriptors it may take from */
    size_t           trusted_size; /* of the paths; 0: all */
    int              dir_fd;       /* real: where the paths begin */
    ptrdiff_t        result;       /* bytes read, or 0, or a negated errno */
};

enum { HOST_ADDRESSES_MAX = 16 };

/* The numeric addresses of a name, the best first. */
struct host_addresses {
    char   list[HOST_ADDRESSES_MAX][64];
    size_t count;
};

enum post_queue { POST_NORMAL, POST_RESERVED, POST_QUEUE_COUNT };

struct env_http_request;
struct env_http_answer;

struct env_ops {
    uint64_t (*wall_us)(struct env *env);
    bool (*clock_error_us)(uint64_t *out); /* NULL: not known */
    uint64_t (*mono_us)(struct env *env);
    /* A monotonic clock that costs nanoseconds to read, and may move in steps of milliseconds. */
    uint64_t (*coarse_us)(struct env *env);
    void (*random)(struct env *env, void *buf, size_t size);
    void (*offload)(struct env *env, enum env_lane lane, env_job_fn *fn, void *arg);
    status (*post)(struct env *env, enum post_queue queue, env_fn *fn, void *arg);
    int (*on_signal)(struct env *env, int signum, env_fn *fn, void *arg);
    void (*io)(struct env *env, struct env_io *io, enum env_lane lane);
    void (*file_close)(struct env_file *f);
    /* Leaves *out empty for a host that needs no lookup. NULL: no host does. */
    int (*look_up)(struct env *env, const char *host, struct host_addresses *out);
    int (*listen)(struct env *env, const char *host, uint16_t port, struct listener **out);
    int (*accept)(struct listener *l, struct conn **out);
    void (*listener_close)(struct listener *l);
    /* Whether the reserve of descriptors is being used up; NULL: there is always one. */
    bool (*short_of_descriptors)(struct env *env);
    /* Begin; the connection is writable once it is made or has failed. */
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
    /* NULL: its connections never break unseen. */
    void (*keep_alive)(struct conn *c, const struct conn_keep_alive *k);
    void (*conn_close)(struct conn *c);
    /* NULL: nothing is outside. */
    status (*http)(struct env *env, const struct env_http_request *r, struct env_http_answer *out);
    /* worker.h */
    status (*start_worker)(struct env *home, const char *name, struct env **out);
    void (*stop_worker)(struct env *worker);
    void (*ask_home)(struct env *worker, env_fn *fn, void *arg);
    void (*ring)(struct env *env); /* from any thread; NULL: it never sleeps */
    void (*conn_release)(struct conn *c, struct conn_parcel *out);
    int (*conn_adopt)(struct env *env, const struct conn_parcel *p, struct conn **out);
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

/* The common part of a connection. The flags say that trying may succeed: they are raised by the
 * world's events and lowered by a try that finds nothing (or, reading, less than asked for). */
struct conn {
    struct env         *env;
    struct tls_session *tls; /* NULL: plain */
    struct env_cond     readable, writable;
    bool                maybe_readable, maybe_writable, peer_gone, is_shut;
    bool                is_one_too_many; /* see conn_is_one_too_many() */
    unsigned            streak;          /* calls that succeeded without waiting */
    uint16_t            peer_port, local_port;
    char                peer[ADDRESS_SIZE], local[ADDRESS_SIZE];
};

void listener_init(struct listener *l, struct env *env);
void conn_init(struct conn *c, struct env *env);
/* The world's events. */
void conn_note_readable(struct conn *c);
void conn_note_writable(struct conn *c);
void listener_note_acceptable(struct listener *l);

/* The status for a negated errno: "<what>: <the system's words>". */
status errno_status(int error, const char *fmt, ...) PRINTF(2, 3) MUST_CHECK;
/* Run a job that cannot yield on a thread, through a lane that only name lookups use. */
#define LANE_LOOKUP ENV_LANE_COUNT
/* Of confined file calls: a share that hangs must not hold the threads of the store. */
#define LANE_CONFINED ((enum env_lane)(ENV_LANE_COUNT + 1))
#define LANE_HTTP     ((enum env_lane)(ENV_LANE_COUNT + 2))
enum { LANE_ALL_COUNT = ENV_LANE_COUNT + 3 };

#endif

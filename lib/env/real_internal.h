/* lib/env/real_internal.h: a worker of the real world: one OS thread, one libuv loop. */
#ifndef LINERA_ENV_REAL_INTERNAL_H
#define LINERA_ENV_REAL_INTERNAL_H

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

#include "env/env_internal.h"

struct real_env;

/* A call that waits for a thread; lives on the waiting fiber's stack. */
struct offload_job {
    struct list   link;
    env_job_fn   *fn;
    void         *arg;
    struct fiber *fiber;
};

struct offload_lane {
    struct real_env *env;
    pthread_mutex_t  mutex; /* guards queue, idle_count and stopping */
    pthread_cond_t   work;
    struct list      queue;
    unsigned         idle_count;
    bool             stopping;
    /* The worker's own: */
    struct env_sem   room;
    pthread_t       *threads;
    unsigned         thread_count, thread_max;
    unsigned         job_count; /* queued or running */
};

struct post_message {
    env_fn *fn;
    void   *arg;
};

/* A ring of messages from other threads. */
struct post_ring {
    struct post_message *messages;
    unsigned             first, count, capacity;
    unsigned             spawned; /* fibers on their way to a message; the worker's own */
};

struct signal_watch {
    struct list link;
    uv_signal_t handle;
    struct env *env;
    env_fn     *fn;
    void       *arg;
};

/* See env_set_disk_faults(). */
struct disk_faults {
    _Atomic bool     any, error, full;
    _Atomic uint64_t slow_us;
};

enum { DESCRIPTORS_RESERVED = 256 };

/* Descriptors that are held for the store and for other nodes. Offload threads take from them
 * too. */
struct descriptors {
    pthread_mutex_t  mutex; /* guards `held` */
    int              held[DESCRIPTORS_RESERVED];
    _Atomic unsigned count;
    unsigned         wanted;
    int              limit;        /* of the process */
    int              client_limit; /* a client whose descriptor is this or above is one too many */
};

enum { HTTP_THREADS = 8 };

/* libcurl's objects for one request at a time; they keep its connections. */
struct http_handle {
    void *multi, *easy;
    bool  is_taken;
};

struct real_env {
    struct env            base;
    struct descriptors   *descriptors; /* of its home, or the next */
    struct descriptors    own_descriptors;
    struct worker_thread *thread; /* the home's to touch; NULL: it is a home */
    struct stack_pool     stacks;
    uv_loop_t             loop;
    int                   bell; /* an eventfd, which `wake` watches */
    uv_poll_t             wake;
    uv_timer_t            timer;
    uint64_t              timer_armed_us; /* deadline the libuv timer is set for; 0 none */
    struct list           signals;
    struct disk_faults    disk;
    struct env_sem        http_room;
    struct http_handle    http_handles[HTTP_THREADS];

    struct offload_lane lanes[LANE_ALL_COUNT];
    pthread_mutex_t     mutex; /* guards done and posts */
    struct list         done;
    struct post_ring    posts[POST_QUEUE_COUNT];
};

static inline struct real_env *real_env(struct env *env)
{
    return CONTAINER_OF(env, struct real_env, base);
}

/* real_env.c: env_new(), for a worker of `home` unless that is NULL. */
status real_env_new(const struct env_options *options, struct env *home, struct env **out)
    MUST_CHECK;
/* End its wait for events. Any thread may call this. */
void real_ring(struct env *env);

/* real_worker.c */
status real_start_worker(struct env *home, const char *name, struct env **out) MUST_CHECK;
void   real_stop_worker(struct env *env);
void   real_ask_home(struct env *env, env_fn *fn, void *arg);

/* real_offload.c */
/* A thread that gets no signals but those of its own faults. 0 or a negated errno. */
int                 real_start_thread(pthread_t *out, void *(*fn)(void *arg), void *arg);
/* 0, or a negated errno when a lane got no thread; real_offload_deinit() must follow in any
 * case. */
int                 real_offload_init(struct real_env *r, const struct env_options *o);
/* Waits for jobs under way; jobs still queued are dropped with their fibers. */
void                real_offload_deinit(struct real_env *r);
void                real_offload(struct env *env, enum env_lane lane, env_job_fn *fn, void *arg);
status              real_post(struct env *env, enum post_queue queue, env_fn *fn, void *arg);
/* For a long job: the worker is being freed, and waits for it. */
bool                real_lane_is_stopping(struct real_env *r, enum env_lane lane);
/* Whose job the calling offload thread runs; NULL: none. */
const struct fiber *real_offloading_fiber(void);
/* What other threads have handed over: finished jobs and messages. */
void                real_take_handed_over(struct real_env *r);

/* real_descriptors.c: also raises the process's limit to what is allowed. */
void descriptors_init(struct descriptors *d);
void descriptors_deinit(struct descriptors *d);
/* After EMFILE or ENFILE: free one of those that are held, unless no more than `keep` are left.
 * True: try again. */
bool descriptors_give_up(struct descriptors *d, unsigned keep);
/* After a descriptor was closed: hold it if some are missing. */
void descriptors_refill(struct descriptors *d);
bool real_short_of_descriptors(struct env *env);

static inline bool is_out_of_descriptors(int error)
{
    return error == EMFILE || error == ENFILE;
}

/* real_file.c */
void real_io(struct env *env, struct env_io *io, enum env_lane lane);
void real_file_close(struct env_file *f);

/* real_http.c */
status real_http(struct env *env, const struct env_http_request *request,
                 struct env_http_answer *out);
void   real_http_deinit(struct real_env *r);

/* real_fault.c: wait as long as the disk does; true: io->result says how it failed. */
bool disk_fails(const struct disk_faults *d, struct env_io *io);

/* real_net.c */
int       real_look_up(struct env *env, const char *host, struct host_addresses *out);
int       real_listen(struct env *env, const char *host, uint16_t port, struct listener **out);
int       real_accept(struct listener *l, struct conn **out);
void      real_listener_close(struct listener *l);
int       real_connect(struct env *env, const char *host, uint16_t port, struct conn **out);
int       real_connect_result(struct conn *c);
ptrdiff_t real_read(struct conn *c, void *buf, size_t size);
ptrdiff_t real_write(struct conn *c, const slice *parts, size_t count);
bool      real_ready(struct conn *c, bool writing);
void      real_arm_read(struct conn *c);
void      real_arm_write(struct conn *c);
void      real_shutdown(struct conn *c, bool both);
void      real_keep_alive(struct conn *c, const struct conn_keep_alive *k);
void      real_conn_close(struct conn *c);
void      real_conn_release(struct conn *c, struct conn_parcel *out);
int       real_conn_adopt(struct env *env, const struct conn_parcel *p, struct conn **out);

#endif

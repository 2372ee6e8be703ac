/* lib/env/real/real_internal.h: internals of the real backend. A worker is one OS thread with one
 * libuv loop. */
#ifndef LINERA_ENV_REAL_REAL_INTERNAL_H
#define LINERA_ENV_REAL_REAL_INTERNAL_H

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

#include "env/env_internal.h"

struct real_env;

uint64_t real_clock_us(clockid_t id);

/* A job for a thread pool. Stored on the waiting fiber's stack. */
struct offload_job {
    struct list   link;
    env_job_fn   *fn;
    void         *arg;
    struct fiber *fiber;
};

struct offload_pool {
    struct real_env *env;
    pthread_mutex_t  mutex; /* guards queue, idle_count and stopping */
    pthread_cond_t   work;
    struct list      queue;
    unsigned         idle_count;
    bool             stopping;
    /* Accessed only by the worker: */
    struct env_sem   slots;
    pthread_t       *threads;
    unsigned         thread_count, thread_max;
    unsigned         job_count; /* queued or running */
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

/* Descriptors reserved for the store's files and for connections to other nodes. Offload threads
 * use them too. */
struct descriptors {
    pthread_mutex_t  mutex; /* guards `reserved` */
    int              reserved[DESCRIPTORS_RESERVED];
    _Atomic unsigned count;
    unsigned         wanted;
    int              limit;        /* of the process */
    int              client_limit; /* clients with this descriptor or a higher one are rejected */
};

enum { HTTP_THREADS = 8, LDAP_THREADS = 8 };

/* libcurl handles for one request at a time. They cache its connections. */
struct http_handle {
    void *multi, *easy;
    bool  is_taken;
};

struct real_env {
    struct env            base;
    struct descriptors   *descriptors; /* the store thread's, or own_descriptors */
    struct descriptors    own_descriptors;
    struct worker_thread *thread; /* owned by the store thread, where it is NULL */
    struct stack_pool     stacks;
    uv_loop_t             loop;
    int                   wake_fd; /* an eventfd, which `wake` watches */
    uv_poll_t             wake;
    uv_timer_t            timer;
    uint64_t              timer_armed_us; /* deadline the libuv timer is set for; 0 none */
    struct list           signals;
    struct disk_faults    disk;
    struct env_sem        http_slots, ldap_slots;
    struct http_handle    http_handles[HTTP_THREADS];

    struct offload_pool pools[POOL_ALL_COUNT];
    pthread_mutex_t     mutex; /* guards done */
    struct list         done;
};

static inline struct real_env *real_env(struct env *env)
{
    return CONTAINER_OF(env, struct real_env, base);
}

/* real_env.c: env_new(), for a worker of `store_thread` unless that is NULL. */
status real_env_new(const struct env_options *options, struct env *store_thread, struct env **out)
    MUST_CHECK;
/* Interrupt the worker's wait for events. Any thread may call this. */
void real_wake_up(struct env *env);

/* real_worker.c */
status real_start_worker(struct env *store_thread, const char *name, struct env **out) MUST_CHECK;
void   real_stop_worker(struct env *env);
void   real_call_sync(struct env *env, env_fn *fn, void *arg);

/* real_offload.c */
/* Start a thread that receives only the signals of its own faults. Returns 0 or a negated errno. */
int                 real_start_thread(pthread_t *out, void *(*fn)(void *arg), void *arg);
/* Returns 0, or a negated errno if a pool could not start a thread. Call real_offload_deinit() in
 * either case. */
int                 real_offload_init(struct real_env *r, const struct env_options *o);
/* Waits for running jobs. Queued jobs are dropped along with their fibers. */
void                real_offload_deinit(struct real_env *r);
void                real_offload(struct env *env, enum env_pool pool, env_job_fn *fn, void *arg);
/* For long jobs: whether the worker is being freed and is waiting for the job. */
bool                real_pool_is_stopping(struct real_env *r, enum env_pool pool);
/* The fiber whose job the calling offload thread is running, or NULL. */
const struct fiber *real_offloading_fiber(void);
/* Wake the fibers whose jobs have finished. */
void                real_take_done(struct real_env *r);

/* real_descriptors.c. Also raises the process's descriptor limit to the hard limit. */
void descriptors_init(struct descriptors *d);
void descriptors_deinit(struct descriptors *d);
/* After EMFILE or ENFILE, close one reserved descriptor, unless at most `keep` are left. Returns
 * true if the caller should retry. */
bool descriptors_release_one(struct descriptors *d, unsigned keep);
/* Call after closing a descriptor, to replenish the reserve. */
void descriptors_refill(struct descriptors *d);
bool real_short_of_descriptors(struct env *env);

static inline bool is_out_of_descriptors(int error)
{
    return error == EMFILE || error == ENFILE;
}

/* real_file.c */
void real_io(struct env *env, struct env_io *io, enum env_pool pool);
void real_file_close(struct env_file *f);

/* real_http.c */
status real_http(struct env *env, const struct env_http_request *request,
                 struct env_http_answer *out);
void   real_http_deinit(struct real_env *r);

/* real_fault.c: apply the injected latency. Returns true if the operation fails; io->result then
 * has the error. */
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
void      real_conn_release(struct conn *c, struct conn_handoff *out);
int       real_conn_adopt(struct env *env, const struct conn_handoff *p, struct conn **out);

#endif

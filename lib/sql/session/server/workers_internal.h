/* lib/sql/session/server/workers_internal.h: the part of workers.h that is private to
 * lib/sql/session. */
#ifndef LINERA_SQL_SESSION_SERVER_WORKERS_INTERNAL_H
#define LINERA_SQL_SESSION_SERVER_WORKERS_INTERNAL_H

#include "env/worker.h"
#include "sql/session/session_internal.h"
#include "sql/session/server/sessions.pb-c.h"
#include "sql/session/server/workers.h"

struct worker_report {
    struct sql_counters counters;
    uint64_t            oldest_transaction_us; /* its age */
    struct env_slice    longest_slice;
    size_t              heaviest_bytes; /* as sql_server_heaviest() */
    char                heaviest[sizeof((struct sql_session *)NULL)->query_text];
};

/* The root server's record of a worker's server. Only the store thread accesses it. */
struct worker_slot {
    struct sql_server   *server; /* NULL: not started, or stopping */
    struct env          *env;
    struct worker_report report;
    unsigned             questions; /* requests in progress */
    struct list          steps;     /* of jobs, in progress */
};

struct server_workers {
    struct process_ids all_ids; /* of the node; split equally, the root server's share first */
    struct env_cond    answered;
    unsigned           count;
    struct worker_slot slots[]; /* by worker_number() - 1 */
};

/* ---- workers.c ---- */

/* Call on the worker. Leaving waits for the requests in progress. */
void           worker_join_root(struct sql_server *s);
void MAY_YIELD worker_leave_root(struct sql_server *s);
/* On the root server, which may have no workers: propagate its `draining` and `guard` to them. */
void           workers_tell_state(const struct sql_server *root);
void           workers_add_counters(const struct sql_server *root, struct sql_counters *sum);
uint64_t       workers_oldest_transaction_us(const struct sql_server *root);
/* Replace the two results if a worker has reported a heavier statement. */
void           workers_heaviest(const struct sql_server *root, size_t *bytes, slice *text);
/* The session ends: have its temporary schema dropped. */
void           server_take_temp(struct sql_server *s, struct temp_space *space);

/* ---- worker_jobs.c; on the store thread ---- */

typedef status MAY_YIELD server_step_fn(void *server, struct job_step *step);
/* Run the step with the server of a worker, on its thread; without workers, with `root`. */
status MAY_YIELD         workers_run_step(struct sql_server *root, server_step_fn *fn,
                                          struct job_step *step) MUST_CHECK;
/* The worker is stopping. The runner restarts its jobs. */
void                     workers_cancel_steps(struct worker_slot *p);

/* ---- node_memory.c: for servers with `shares_limits` ---- */

/* Publish this server's memory usage, and read that of the others. */
void             node_memory_share(struct sql_server *s);
/* The same, called ten times a second. Also answers a reclaim request whose victim has ended. */
void             node_memory_review(struct sql_server *s);
/* limits.c: if the account is a role's, bring it up to date with the other servers. */
void             limits_share_account(const struct sql_server *s, const struct mem_account *a);
/* The pool's usage without that of the other servers. Works for any server. */
size_t           node_memory_own(const struct sql_server *s);
/* For a statement that has sent a reclaim request: wait for the answers, and check its memory. */
status MAY_YIELD node_memory_settle(struct sql_session *s) MUST_CHECK;
/* The pool's `reclaim`. */
void             node_memory_give_back(struct mem_account *pool, const struct mem_account *full,
                                       size_t used_max);

/* ---- worker_peers.c ---- */

/* On the root server: serve the request here and on the workers that it concerns. *out is in `a`.
 * TIMED_OUT: a worker does not respond; *out then has the answers of the others. */
status MAY_YIELD workers_serve(struct sql_server *root, const Sessions__Request *q,
                               size_t locks_max, struct arena *a, Sessions__Answer **out)
    MUST_CHECK;

/* ---- peers.c ---- */

/* Serve a request for the sessions of this server only. */
status peers_serve_here(struct sql_server *server, const Sessions__Request *q, size_t locks_max,
                        struct arena *a, Sessions__Answer **out) MUST_CHECK;

#endif

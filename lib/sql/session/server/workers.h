/* lib/sql/session/server/workers.h: the SQL servers of a node with worker threads (env/worker.h,
 * docs/design/02-environment.md).
 *
 * Each worker has a server with its own sessions. The server on the store thread is the *root
 * server*. It schedules jobs, and represents all servers to other nodes and the control plane.
 *
 *     workers.c         the lifecycle of a worker's server, and its reports
 *     worker_peers.c    requests about sessions, which the root server fans out to the workers
 *     worker_jobs.c     the steps of jobs, which the root server hands to the workers
 *     node_memory.c     --sql-memory, which the servers share; limits.c has the limits of roles */
#ifndef LINERA_SQL_SESSION_SERVER_WORKERS_H
#define LINERA_SQL_SESSION_SERVER_WORKERS_H

#include "env/time_slices.h"
#include "sql/session/session.h"

/* ---- on the store thread ---- */

/* Reserve process ids for `count` workers. Call before the first session opens. */
void sql_server_expect_workers(struct sql_server *root, unsigned count);
bool sql_server_has_workers(const struct sql_server *s);

/* Like sql_server_sessions(), including the workers' sessions. TIMED_OUT: a worker does not
 * respond. */
status MAY_YIELD sql_server_node_sessions(struct sql_server *root, struct arena *a,
                                          struct session_info **out, size_t *count) MUST_CHECK;

/* Like env_longest_slice(), over the store thread and all workers. */
struct env_slice sql_server_longest_slice(const struct sql_server *root);

struct statement_list {
    struct statement_info *infos;
    size_t                 count;
    bool                   has_more;
    uint64_t               evicted; /* entries evicted so far */
};

/* A page of this node's statement statistics since startup. TIMED_OUT as above. */
status MAY_YIELD sql_server_node_statements(struct sql_server *root, struct arena *a,
                                            const struct statement_page *page,
                                            struct statement_list       *out) MUST_CHECK;

/* Make all workers report now, so that the counters include what clients have seen. A worker that
 * does not respond soon keeps its last report. */
void MAY_YIELD sql_server_collect_reports(struct sql_server *root);

/* ---- on a worker ---- */

/* Like sql_server_new(), with the options, limits and services of `root`, which must outlive it. */
status MAY_YIELD sql_server_for_worker(struct env *env, struct catalog *c, struct txn_system *txns,
                                       struct sql_server *root, struct sql_server **out) MUST_CHECK;
/* Send the counters to the root server, and refresh the other workers' memory usage. Does not
 * yield. */
void             sql_server_report(struct sql_server *s);
/* The root server, which may be `s` itself. */
struct sql_server *sql_server_of_node(struct sql_server *s);

#endif

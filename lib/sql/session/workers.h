/* lib/sql/session/workers.h: the servers of a node's workers (env/worker.h, docs/design/30-workers.md).
 *
 * Each worker has a server with sessions of its own. The home's server runs the jobs, and stands for
 * all of them towards other nodes and the control plane.
 *
 * workers.c       the life of a worker's server, and its reports
 * worker_peers.c  requests about sessions, which the home passes to its workers
 * node_memory.c   --sql-memory, which the servers share; limits.c has the limits of roles */
#ifndef LINERA_SQL_SESSION_WORKERS_H
#define LINERA_SQL_SESSION_WORKERS_H

#include "env/slices.h"
#include "sql/session/session.h"

/* ---- at the home ---- */

/* Leave process ids for so many workers. Before the first session. */
void sql_server_expect_workers(struct sql_server *home, unsigned count);
bool sql_server_has_workers(const struct sql_server *s);

/* As sql_server_sessions(), with those of the workers. TIMED_OUT: one of them does not answer. */
status MAY_YIELD sql_server_node_sessions(struct sql_server *home, struct arena *a,
                                          struct session_info **out, size_t *count) MUST_CHECK;

/* As env_longest_slice(), of the home and all workers. */
struct env_slice sql_server_longest_slice(const struct sql_server *home);

struct statement_list {
    struct statement_info *infos;
    size_t                 count;
    bool                   has_more;
    uint64_t               evicted; /* kinds of statements that have made room for others */
};

/* A page of what statements have cost on this node since it started. TIMED_OUT as above. */
status MAY_YIELD sql_server_node_statements(struct sql_server *home, struct arena *a,
                                            const struct statement_page *page,
                                            struct statement_list       *out) MUST_CHECK;

/* Have all workers report now, so that counters show what clients have seen. A worker that does not
 * answer soon keeps its last report. */
void MAY_YIELD sql_server_collect_reports(struct sql_server *home);

/* ---- on a worker ---- */

/* As sql_server_new(), with the options, limits and services of `home`, which is freed later. */
status MAY_YIELD sql_server_for_worker(struct env *env, struct catalog *c, struct txn_system *txns,
                                       struct sql_server *home, struct sql_server **out) MUST_CHECK;
/* Tell the home the counters, and follow the memory that other workers use. Does not yield. */
void             sql_server_report(struct sql_server *s);
/* The home's server; `s` itself at the home. */
struct sql_server *sql_server_of_node(struct sql_server *s);

#endif

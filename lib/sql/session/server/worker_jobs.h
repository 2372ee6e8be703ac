/* lib/sql/session/server/worker_jobs.h: hands the work of jobs to workers. Call these functions on
 * the store thread. */
#ifndef LINERA_SQL_SESSION_SERVER_WORKER_JOBS_H
#define LINERA_SQL_SESSION_SERVER_WORKER_JOBS_H

#include "env/env.h"

struct sql_server;

/* Choose a thread: an idle worker, or else the worker that `spread` selects. Returns the store
 * thread if no worker is running. The thread outlives `root`, although its server stops earlier. */
struct env *workers_choose(const struct sql_server *root, uint64_t spread);

typedef status MAY_YIELD server_work_fn(struct sql_server *server, void *arg);

/* Run `fn` on that thread, with the thread's server. If that server stops meanwhile, the calling
 * fiber is cancelled. ADMIN_SHUTDOWN: it has already stopped, and `fn` was not called. */
status MAY_YIELD workers_run(struct sql_server *root, struct env *thread, server_work_fn *fn,
                             void *arg) MUST_CHECK;

#endif

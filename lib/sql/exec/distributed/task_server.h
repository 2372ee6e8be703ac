/* lib/sql/exec/distributed/task_server.h: the server side of distributed execution (distribute.h).
 * It runs tasks on this node's ranges, each on one worker and under a remote leaf transaction
 * (txn/delegate.h). The gateway may be this node. It answers a large task with the keys at which to
 * cut it, so that several workers get a part. It runs at most 32 tasks of a resource group, or four
 * per worker if that is more, and refuses further ones, which their statements then run. It also
 * answers probes (probe.h) and holds the buckets of joins (buckets.h). */
#ifndef LINERA_SQL_EXEC_DISTRIBUTED_TASK_SERVER_H
#define LINERA_SQL_EXEC_DISTRIBUTED_TASK_SERVER_H

#include "sql/exec/parallel/worker_pool.h"

struct kv;
struct task_server;

/* Start serving RPC_PIECE. The node must have peers. Tasks run on the worker pool, or on the store
 * thread if the pool is NULL. A task's memory is charged to the thread that runs it. All arguments
 * are borrowed. */
struct task_server *task_server_start(const struct thread_resources *store_thread,
                                      struct pool_member *worker_pool, struct kv *kv);
/* Running tasks fail, and their gateways look for a new leaseholder or read the rows themselves.
 * Accepts NULL. */
void MAY_YIELD      task_server_stop(struct task_server *s);

#endif

/* tests/common/txn_worker.h: a worker of a simulated node that runs clients of lib/txn. */
#ifndef LINERA_TESTS_COMMON_TXN_WORKER_H
#define LINERA_TESTS_COMMON_TXN_WORKER_H

#include "kv/fast_path.h"
#include "txn/txn.h"

/* Runs in a fiber of the worker, with the worker's transactions. */
typedef void txn_worker_fn(struct env *env, struct txn_system *txns, void *arg);

/* From a fiber of the store thread `store_env`: start a worker, and run `fn` on it. The worker
 * reports as in a real node, and runs until its node crashes or the simulation ends. */
void MAY_YIELD txn_worker_start(struct env *store_env, struct txn_system *txns, txn_worker_fn *fn,
                                void *arg);

/* The numbers of reads and locks that the node's workers served on the fast path, as far as
 * reported to the store thread. */
uint64_t txn_worker_reads(const struct kv *kv);
uint64_t txn_worker_locks(const struct kv *kv);
/* The number of requests that they sent to workers of other nodes, and that were served. */
uint64_t txn_worker_direct_reads(const struct kv *kv);

#endif

/* tests/common/txn_worker.h: a worker of a simulated node that runs clients of lib/txn. */
#ifndef LINERA_TESTS_COMMON_TXN_WORKER_H
#define LINERA_TESTS_COMMON_TXN_WORKER_H

#include "kv/fast_path.h"
#include "txn/txn.h"

/* Runs in a fiber of the worker, with the worker's transactions. */
typedef void txn_worker_fn(struct env *env, struct txn_system *txns, void *arg);

/* From a fiber of `home`: start a worker, and `fn` on it. The worker reports as a node's does, and lasts
 * until its node crashes or the simulation ends. */
void MAY_YIELD txn_worker_start(struct env *home, struct txn_system *txns, txn_worker_fn *fn,
                                void *arg);

/* What the node's workers have served by themselves, as far as their home has heard. */
uint64_t txn_worker_reads(const struct kv *kv);
uint64_t txn_worker_locks(const struct kv *kv);

#endif

/* lib/txn/workers.h: the transactions of a worker (env/worker.h, docs/design/30-workers.md).
 *
 * Each worker has a system of its own. All of them use the home's gateway, clock and counter of ids. */
#ifndef LINERA_TXN_WORKERS_H
#define LINERA_TXN_WORKERS_H

#include "txn/txn.h"

/* On the worker. txn_system_free() of the result may yield, and must precede that of `home`. */
struct txn_system *txn_system_for_worker(struct env *env, struct txn_system *home);

/* Tell the home how far back the worker reads, and its counters. Until the next call, garbage
 * collection does not pass the time of this one. Also gives idle snapshots back. Does not yield. */
void             txn_system_report(struct txn_system *s);
/* Whether a transaction is open, or has begun since the last report. */
bool             txn_system_is_in_use(const struct txn_system *s);
/* Wait for the next transaction of the worker, as env_wait() does. */
status MAY_YIELD txn_system_await_use(struct txn_system *s, uint64_t deadline_us) MUST_CHECK;

/* On any thread: have all others of the node call lessons_count_timeout(). */
void txn_system_share_timeout(struct txn_system *s, uint64_t shape);

#endif

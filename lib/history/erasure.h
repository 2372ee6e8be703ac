/* lib/history/erasure.h: ending the past of storages, and the job that removes their old versions
 * from all stores (docs/design/19-history.md). */
#ifndef LINERA_HISTORY_ERASURE_H
#define LINERA_HISTORY_ERASURE_H

#include "history/history.h"
#include "jobs/runner.h"

#define ERASURE_JOB_KIND "erasure"
/* A pin whose holder begins so only saves later work. An erasure removes it. */
#define ERASURE_WEAK_PIN "the next "

struct erasure_order {
    const char *description;             /* is stored, so it must have no value of a row */
    uint32_t    database_oid, table_oid; /* only shown; 0: none */
    const uint64_t
          *storage_ids; /* one at least; HISTORY_ALL_TABLES: those with the cluster's window */
    size_t storage_count;
    const slice *keys; /* further keys, whose past nobody reads */
    size_t       key_count;
};

/* End the past of the storages with the commit of `t`, which also starts the job. WRONG_STATE:
 * GATE_HISTORY is closed. */
status MAY_YIELD erasure_begin(struct env *env, struct txn *t, struct arena *a,
                               const struct erasure_order *order, uint64_t *job_id) MUST_CHECK;
/* Keep an entry of history_list_retired() from being taken back while `t` lasts. SERIALIZATION: it has
 * been taken back or cleared since. */
status MAY_YIELD erasure_lock_retired(struct txn *t, const struct history_retired *r) MUST_CHECK;

/* ---- a node's part ---- */

struct cluster;
struct engine;
struct erasures;
struct rpc;
struct store;

/* All are borrowed. */
struct erasures_options {
    struct txn_system *txns;
    struct cluster    *cluster;
    struct rpc        *rpc;
    struct engine     *engine;
    struct store      *store; /* NULL: the node is in memory */
};

/* On success *out belongs to the caller. */
status         erasures_start(struct env *env, const struct erasures_options *options,
                              struct erasures **out) MUST_CHECK;
/* No step may be under way. Accepts NULL. */
void MAY_YIELD erasures_stop(struct erasures *e);

/* For struct job_kind; `erasures` may be NULL, and the job is then left to another node. */
status MAY_YIELD erasure_step(void *erasures, struct job_step *step) MUST_CHECK;

/* The cluster's window cannot become 0 until `t` ends. That is the one end of a past that changes no
 * descriptor. */
status MAY_YIELD erasure_hold_window(struct txn *t) MUST_CHECK;
/* For work that has copied these storages at `ts` under a pin, before it commits the copy.
 * INVALID_PARAMETER_VALUE: a transaction that has committed before the call has ended that past. */
status MAY_YIELD erasure_check_copy(struct txn_system *s, const uint64_t *storage_ids, size_t count,
                                    hlc_ts ts) MUST_CHECK;

#endif

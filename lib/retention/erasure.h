/* lib/retention/erasure.h: erasure, for data that must be physically deleted. It truncates the
 * history of storages, and runs a job that removes their old versions from every file of every
 * store (docs/design/19-history.md). */
#ifndef LINERA_RETENTION_ERASURE_H
#define LINERA_RETENTION_ERASURE_H

#include "retention/history.h"
#include "jobs/runner.h"

#define ERASURE_JOB_KIND "erasure"
/* A pin whose holder starts with this prefix is only an optimization. An erasure removes it. */
#define ERASURE_WEAK_PIN "the next "

struct erasure_order {
    const char *description;             /* stored, so it must not contain row values */
    uint32_t    database_oid, table_oid; /* for display only; 0: none */
    const uint64_t
                *storage_ids; /* at least one; HISTORY_ALL_TABLES: all with the cluster's window */
    size_t       storage_count;
    const slice *keys; /* further keys, whose history is never read */
    size_t       key_count;
};

/* Truncate the history of the storages at the commit of `t`, which also starts the job. */
status MAY_YIELD erasure_begin(struct env *env, struct txn *t, struct arena *a,
                               const struct erasure_order *order, uint64_t *job_id) MUST_CHECK;
/* Lock an entry of history_list_retired(), so that it cannot be unretired until `t` ends.
 * SERIALIZATION: it has been unretired or cleared since it was listed. */
status MAY_YIELD erasure_lock_retired(struct txn *t, const struct history_retired *r) MUST_CHECK;

/* ---- the service on each node ---- */

struct cluster;
struct engine;
struct erasures;
struct ranges;
struct rpc;
struct store;

/* All are borrowed. */
struct erasures_options {
    struct txn_system *txns;
    struct cluster    *cluster;
    struct rpc        *rpc;
    struct engine     *engine;
    struct store      *store; /* NULL: the node is in memory */
    struct ranges     *ranges;
};

/* On success *out belongs to the caller. */
status         erasures_start(struct env *env, const struct erasures_options *options,
                              struct erasures **out) MUST_CHECK;
/* No step may be running. Accepts NULL. */
void MAY_YIELD erasures_stop(struct erasures *e);

/* For struct job_kind; `erasures` may be NULL, and the job is then left to another node. */
status MAY_YIELD erasure_step(void *erasures, struct job_step *step) MUST_CHECK;

/* Keep the cluster's retention window from becoming 0 until `t` ends. That is the only way to
 * truncate history without changing a descriptor. */
status MAY_YIELD erasure_lock_window(struct txn *t) MUST_CHECK;
/* Call it before committing a copy of these storages that was read at `ts` under a pin.
 * INVALID_PARAMETER_VALUE: a transaction that committed before the call has truncated that
 * history. */
status MAY_YIELD erasure_check_copy(struct txn_system *s, const uint64_t *storage_ids, size_t count,
                                    hlc_ts ts) MUST_CHECK;

#endif

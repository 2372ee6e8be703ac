/* lib/sql/statement/background.h: runs transactions and SQL for the node itself, without a client,
 * like CockroachDB's internal executor. The work runs in the caller's fiber; fiber_cancel() ends it
 * with CANCELLED. */
#ifndef LINERA_SQL_STATEMENT_BACKGROUND_H
#define LINERA_SQL_STATEMENT_BACKGROUND_H

#include "sql/statement/runner.h"
#include "txn/txn.h"

/* The node services that background work uses, all borrowed. Any number of fibers may share
 * them. */
struct background {
    struct env                 *env;
    struct catalog             *catalog;
    struct txn_system          *txns;
    struct mem_account         *account;    /* NULL: memory is not accounted */
    struct time_zones          *time_zones; /* NULL: only UTC and offsets are known */
    const char                 *temp_dir;   /* NULL: nothing spills */
    bool                        temp_is_encrypted;
    const struct routine_calls *routines;    /* NULL: user-defined functions are unavailable */
    struct pool_member         *worker_pool; /* NULL: the node has no workers */
    struct centroid_cache      *centroids;   /* as in sql_context */
    struct leaf_hints          *leaf_hints;
};

/* Zeroes are the defaults. */
struct background_options {
    uint32_t           database_oid; /* 0: none; tables are then found by OID only */
    enum txn_isolation isolation;
    bool               read_only;
    uint64_t           lock_timeout_us; /* 0: no limit */
    size_t             work_mem;        /* bytes that an operator keeps before it spills (4 MiB) */
    const char        *role;            /* whose privileges apply; NULL: the bootstrap role's */
    bool refuses_warnings; /* a warning that a privilege was not granted or revoked is an error */
    bool runs_once;        /* a conflict is returned instead of retried */
};

/* One attempt. The context has a transaction, a catalog view with the search path "public", the
 * role from the options, and default settings. It discards notices, and checks deferred foreign
 * keys at the end of each statement. `c` and `a` live until the transaction has ended. */
typedef status MAY_YIELD background_fn(struct sql_context *c, struct arena *a, void *arg);

/* Call `fn` in a new transaction and commit, or roll back if it fails. After a conflict `fn` is
 * called again (retry.h), so it must reset its output in `arg`. UNDEFINED_DATABASE: the database
 * was dropped. OUTCOME_UNKNOWN: the transaction may have committed. After any other error it has
 * not. */
status MAY_YIELD background_run(const struct background         *b,
                                const struct background_options *options, background_fn *fn,
                                void *arg) MUST_CHECK;

/* Begin the next statement of the transaction: it sees the writes made so far. */
void background_step(struct sql_context *c);

/* One SELECT, VALUES, INSERT, UPDATE or DELETE. */
struct background_sql {
    const char        *text;
    const char *const *params; /* $1 ... in text form; NULL is SQL's null */
    size_t             param_count;
    row_sink_fn       *sink; /* NULL: rows are dropped. Must not run SQL in this context. */
    void              *sink_arg;
};

/* Run SQL as the next statement in a context of background_run(). Each text is planned once per
 * attempt. *row_count (may be NULL): rows written, or returned by a SELECT. After an error the
 * transaction must not commit, so return the error from the callback. */
status MAY_YIELD background_execute(struct sql_context *c, const struct background_sql *sql,
                                    uint64_t *row_count) MUST_CHECK;

#endif

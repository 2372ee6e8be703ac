/* lib/sql/session/advisory.h: a session's advisory locks (docs/design/15-sessions.md).
 *
 * Each lock has its own owner in the lock table, so it can be released at any time and survives a
 * transaction retry. advisory_sweep() releases the locks that neither the session nor its
 * transaction uses. */
#ifndef LINERA_SQL_SESSION_ADVISORY_H
#define LINERA_SQL_SESSION_ADVISORY_H

#include "base/hmap.h"
#include "txn/txn.h"

struct sql_session;

struct advisory_locks {
    struct hmap by_key;
    uint64_t    digest;       /* of a step's session-level locks and unlocks; replay.c resets it */
    uint64_t    watched_us;   /* the last advisory_watch() that found locks */
    uint64_t    resumed_us;   /* when that was last long overdue, because this node had stalled */
    bool        has_unused;   /* advisory_sweep() may have work */
    bool        has_new;      /* the running statement took a session-level lock */
    bool        has_acquired; /* the snapshot may be older than a lock */
};

void advisory_init(struct sql_session *s);
/* Release all locks, without waiting for their stores. */
void advisory_deinit(struct sql_session *s);

/* Whether any lock would outlive the transaction. */
bool advisory_has_session_locks(const struct sql_session *s);

/* Before a statement of a running transaction: make the commits of previous lock holders visible,
 * as far as the isolation level allows. */
status MAY_YIELD advisory_catch_up(struct sql_session *s) MUST_CHECK;
/* Before each statement: check that the locks are still held. SERIALIZATION: a transaction-level
 * lock was lost. Losing a session-level lock ends the session. */
status MAY_YIELD advisory_confirm(struct sql_session *s) MUST_CHECK;
/* Before a commit: the same check. Also ensures that no later holder starts until this transaction
 * has ended. */
status MAY_YIELD advisory_before_commit(struct sql_session *s) MUST_CHECK;
/* End the session if one of its locks is or may be lost. Returns when to call again; 0: never. */
uint64_t         advisory_watch(struct sql_session *s);

/* The statement has ended: its lock counts are final. */
void           advisory_keep_statement(struct sql_session *s);
/* The statement is retried: undo its lock counts. */
void           advisory_undo_statement(struct sql_session *s);
/* A replay has ended. Mark the locks that only it holds as unused. */
void           advisory_end_replay(struct sql_session *s);
/* Mark the transaction-level locks taken since the savepoint (0: all) as unused. */
void           advisory_end_since(struct sql_session *s, txn_savepoint_id savepoint);
/* Unlock all session-level locks. */
void           advisory_unlock_all(struct sql_session *s);
/* For a statement that continues after a rollback. */
void MAY_YIELD advisory_release_unused(struct sql_session *s);
/* Release unused locks after a statement's last attempt. */
void MAY_YIELD advisory_sweep(struct sql_session *s);

#endif

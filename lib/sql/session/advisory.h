/* lib/sql/session/advisory.h: the advisory locks of a session (docs/design/15-sessions.md).
 *
 * Each lock has an owner of its own in the lock table, so it can end at any time and outlives a
 * transaction that is run again. A lock that nothing counts for is released by advisory_sweep(). */
#ifndef LINERA_SQL_SESSION_ADVISORY_H
#define LINERA_SQL_SESSION_ADVISORY_H

#include "base/hmap.h"
#include "txn/txn.h"

struct sql_session;

struct advisory_locks {
    struct hmap by_key;
    bool        has_unused;   /* there may be work for advisory_sweep() */
    bool        has_new;      /* the running statement has taken one for the session */
    bool        has_acquired; /* the snapshot may be older than a lock */
};

void advisory_init(struct sql_session *s);
/* Release all locks, without waiting for their stores. */
void advisory_deinit(struct sql_session *s);

/* Whether one of them would outlive the transaction. */
bool advisory_has_session_locks(const struct sql_session *s);

/* Before a statement of a running transaction: let it see what the previous holders have committed,
 * as far as its isolation allows. */
status MAY_YIELD advisory_catch_up(struct sql_session *s) MUST_CHECK;
/* Before each statement. SERIALIZATION: a lock of the transaction is lost. The loss of a lock of
 * the session ends the session. */
status MAY_YIELD advisory_confirm(struct sql_session *s) MUST_CHECK;
/* Before a commit: the same, and no later holder starts before this transaction has ended. */
status MAY_YIELD advisory_fence(struct sql_session *s) MUST_CHECK;
/* End the session if one of its locks is lost, or may be. Returns when to call again, 0: never. */
uint64_t         advisory_watch(struct sql_session *s);

/* The statement runs again: forget how often it has taken locks. */
void           advisory_undo_statement(struct sql_session *s);
/* The locks that the transaction has taken since the savepoint (0: all) no longer count. */
void           advisory_end_since(struct sql_session *s, txn_savepoint_id savepoint);
/* The same for those of the session. */
void           advisory_unlock_all(struct sql_session *s);
/* Within a statement that goes on after a rollback. */
void MAY_YIELD advisory_release_unused(struct sql_session *s);
/* After a statement and its last attempt. */
void MAY_YIELD advisory_sweep(struct sql_session *s);

#endif

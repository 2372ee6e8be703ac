/* lib/sql/session/retry_locks.h: keeps a statement from starving (docs/design/15-sessions.md).
 *
 * When a request has lost several conflicts, its next attempt first locks the rows that earlier
 * attempts have read. If that is not enough, it locks their tables against writers. Results never
 * depend on these locks. */
#ifndef LINERA_SQL_SESSION_RETRY_LOCKS_H
#define LINERA_SQL_SESSION_RETRY_LOCKS_H

#include "sql/context.h"

/* The request has failed with `st`, which is borrowed, and will be retried. `stays_open`: its
 * transaction will outlive it. Allocates s->retry_locks, which the next two functions require. */
void             retry_locks_note_loss(struct sql_session *s, status st, bool stays_open);
/* Call before the session's transaction is freed. */
void             retry_locks_note_reads(struct sql_session *s);
/* Call when the next transaction has begun. Waits for a second at most, and then continues with
 * the locks that it has. */
status MAY_YIELD retry_locks_take(struct sql_session *s) MUST_CHECK;
/* The request, or a procedure's transaction, has ended. Accepts a session without losses. */
void             retry_locks_end(struct sql_session *s);

#endif

/* lib/sql/notify/notify.h: LISTEN, UNLISTEN and NOTIFY of a session. Its transaction collects
 * them, and its commit makes them effective. */
#ifndef LINERA_SQL_NOTIFY_NOTIFY_H
#define LINERA_SQL_NOTIFY_NOTIFY_H

#include "base/slice.h"
#include "base/status.h"

struct sql_session;

status notify_send(struct sql_session *s, slice channel, slice payload) MUST_CHECK;
status notify_listen(struct sql_session *s, slice channel) MUST_CHECK;
/* An empty channel stands for all. */
status notify_unlisten(struct sql_session *s, slice channel) MUST_CHECK;

/* For savepoints: how much the transaction has collected, and back to that. */
size_t notify_mark(const struct sql_session *s);
void   notify_rollback_to(struct sql_session *s, size_t mark);

/* Directly before txn_commit(), and after it or after an error of the first call. */
status MAY_YIELD notify_before_commit(struct sql_session *s) MUST_CHECK;
void MAY_YIELD   notify_after_commit(struct sql_session *s, bool has_committed);

void notify_free(struct sql_session *s);

#endif

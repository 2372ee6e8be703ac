/* lib/sql/session/monitor/conflicts.h: explains a serialization failure or a deadlock to its
 * client: the table, the key and the other statement (docs/design/06-transactions.md). */
#ifndef LINERA_SQL_SESSION_MONITOR_CONFLICTS_H
#define LINERA_SQL_SESSION_MONITOR_CONFLICTS_H

#include "base/arena.h"
#include "base/status.h"

struct sql_session;

/* Record the statements of the session's new transaction, so that other sessions can name them. */
void conflicts_follow(struct sql_session *s);

/* Return `st`, with its evidence (kv/lock/evidence.h) turned into a detail that `role` may see. May
 * query all nodes, so call it only for an error that no retry will hide. Accepts any status. */
status MAY_YIELD conflict_explain(struct sql_session *s, uint32_t role, status st) MUST_CHECK;

#endif

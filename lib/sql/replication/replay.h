/* lib/sql/replication/replay.h: decodes a commit by its statement log
 * (catalog/replication/statement_log.h). The logged descriptors are applied to a private view, so
 * each row is sent with the definitions and publications under which it was written. Private to this
 * folder. */
#ifndef LINERA_SQL_REPLICATION_REPLAY_H
#define LINERA_SQL_REPLICATION_REPLAY_H

#include "sql/catalog/replication/statement_log.h"
#include "sql/replication/epoch.h"
#include "sql/replication/logged_keys.h"
#include "sql/replication/reorder.h"

struct log_replay;

/* For the commit that begins the epoch `after`. It ends with `a`, and borrows all arguments. */
struct log_replay *log_replay_new(struct arena *a, struct reorder *out, struct epoch *after,
                                  const statement_log_header *header);
/* Add the logged changes, and those of the tables that must be compared instead. `reader` reads just
 * before the commit. */
status MAY_YIELD   log_replay_run(struct log_replay *x, const struct background *node,
                                  struct txn *reader) MUST_CHECK;

/* Afterwards the caller collects the commit's versions of the previous epoch's tables, with these
 * keys. It omits the tables that were compared. */
struct logged_keys *log_replay_logged_keys(const struct log_replay *x);
bool                log_replay_has_compared(const struct log_replay *x, uint32_t table_oid);

#endif

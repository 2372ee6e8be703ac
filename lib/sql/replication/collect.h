/* lib/sql/replication/collect.h: reads the row versions of published tables into a reorder buffer.
 * Private to this folder. */
#ifndef LINERA_SQL_REPLICATION_COLLECT_H
#define LINERA_SQL_REPLICATION_COLLECT_H

#include "sql/replication/epoch.h"
#include "sql/replication/logged_keys.h"
#include "sql/replication/reorder.h"

/* These three read the commits after the timestamp of `reader`, and up to `to`. */

status MAY_YIELD collect_messages(struct reorder *r, struct epoch *e, struct txn *reader, hlc_ts to)
    MUST_CHECK;
/* The table's inline logs. Their keys are added to `keys`. */
status MAY_YIELD collect_inline_log(struct reorder *r, struct source_table *t, struct txn *reader,
                                    hlc_ts to, struct logged_keys *keys) MUST_CHECK;
/* The versions of `span`, a part of the table. Unless `logged` is NULL, it replaces the versions of
 * its keys. Tables must then come in the order of their OIDs, and spans in key order. */
status MAY_YIELD collect_versions(struct reorder *r, struct source_table *t, struct txn *reader,
                                  struct kv_span span, hlc_ts to, struct logged_keys *logged)
    MUST_CHECK;
/* After the table's last span: its remaining logged keys, which have no version. */
status MAY_YIELD collect_unstored(struct reorder *r, struct source_table *t,
                                  struct logged_keys *keys) MUST_CHECK;

#endif

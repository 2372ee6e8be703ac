/* lib/sql/replication/collect.h: reads the changes of published tables into a reorder buffer, and
 * applies the publications' actions, row filters and column lists. Private to this folder. */
#ifndef LINERA_SQL_REPLICATION_COLLECT_H
#define LINERA_SQL_REPLICATION_COLLECT_H

#include "sql/replication/epoch.h"
#include "sql/replication/reorder.h"

/* The versions of `span`, a part of the table, after the timestamp of `reader` and up to `to`. */
status MAY_YIELD collect_versions(struct reorder *r, struct source_table *t, struct txn *reader,
                                  struct kv_span span, hlc_ts to) MUST_CHECK;

/* What the commit that begins the table's epoch has done other than by writing versions: TRUNCATE,
 * a rewrite, a load of a new table. `reader` reads just before that commit. *has_versions: the table
 * has kept its storage, whose versions the caller must collect. */
status MAY_YIELD collect_schema_change(struct reorder *r, struct source_table *t,
                                       struct txn *reader, bool *has_versions) MUST_CHECK;

#endif

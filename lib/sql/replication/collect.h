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
 * a rewrite, a load of a new table. `reader` reads just before that commit. The caller must collect
 * the commit's versions in the storage of *versions, unless that is NULL. */
status MAY_YIELD collect_schema_change(struct reorder *r, struct source_table *t,
                                       struct txn *reader, struct source_table **versions)
    MUST_CHECK;
/* The same for a table of the epoch before `e`, which `e` does not publish. */
status MAY_YIELD collect_removal(struct reorder *r, struct source_table *old, const struct epoch *e,
                                 struct txn *reader, struct source_table **versions) MUST_CHECK;
/* The TRUNCATEs of that commit for partitioned tables, which may have no partition left. */
status MAY_YIELD collect_truncated_roots(struct reorder *r, const struct epoch *e) MUST_CHECK;

#endif

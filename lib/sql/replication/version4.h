/* lib/sql/replication/version4.h: FROZEN: decodes a schema change that has no header of a statement
 * log, because it was committed under cluster version 4. It infers the transaction from the
 * descriptors before and after it. A slot's unread commits may be that old. A *late* write follows
 * a schema change in its transaction. Private to this folder. */
#ifndef LINERA_SQL_REPLICATION_VERSION4_H
#define LINERA_SQL_REPLICATION_VERSION4_H

#include "sql/replication/epoch.h"
#include "sql/replication/reorder.h"

/* What the commit that begins the table's epoch has done other than by writing versions: TRUNCATE,
 * a rewrite, a load of a new table. `reader` reads just before that commit. The caller must collect
 * the commit's versions in the storage of *versions, unless that is NULL. */
status MAY_YIELD version4_collect_table(struct reorder *r, struct source_table *t,
                                        struct txn *reader, struct source_table **versions)
    MUST_CHECK;
/* The same for a table of the epoch before `e`, which `e` does not publish. */
status MAY_YIELD version4_collect_removal(struct reorder *r, struct source_table *old,
                                          const struct epoch *e, struct txn *reader,
                                          struct source_table **versions) MUST_CHECK;
/* The TRUNCATEs of that commit for partitioned tables, which may have no partition left. */
status MAY_YIELD version4_collect_roots(struct reorder *r, const struct epoch *e) MUST_CHECK;

#endif

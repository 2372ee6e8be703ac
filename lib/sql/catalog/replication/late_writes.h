/* lib/sql/catalog/replication/late_writes.h: tracks *late* writes: those that follow a schema change
 * in their transaction. Logical decoding sees only the descriptors before and after the commit, and
 * neither may fit such a write. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_LATE_WRITES_H
#define LINERA_SQL_CATALOG_REPLICATION_LATE_WRITES_H

#include "sql/catalog/catalog.h"
#include "sql/catalog/object.h"
#include "txn/txn.h"

/* The transaction may write rows of `t`. `v` may be NULL. */
void             late_writes_note(struct catalog_view *v, const struct table_desc *t);
void             late_writes_note_truncate(struct catalog_view *v, const struct table_desc *t);
void             late_writes_undo(struct catalog_view *v, txn_savepoint_id savepoint);
/* Before the commit: clear `converted_from` of those tables, and raise `late_write_count`.
 * FEATURE_NOT_SUPPORTED: a
 * publication would lose a write, or send one that it does not publish. */
status MAY_YIELD late_writes_finish(struct catalog_view *v) MUST_CHECK;

#endif

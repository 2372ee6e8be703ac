/* lib/sql/catalog/replication/late_writes.h: FROZEN: what a cluster of version 4 records for logical
 * decoding, which sql/replication/version4.c reads. Nothing here has an effect if
 * statement_log_is_available(). Delete it when no upgrade starts from version 4.
 *
 * A *late* write follows a schema change in its transaction. That decoder sees only the descriptors
 * before and after the commit, and neither may fit such a write. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_LATE_WRITES_H
#define LINERA_SQL_CATALOG_REPLICATION_LATE_WRITES_H

#include "sql/catalog/catalog.h"
#include "sql/catalog/object.h"
#include "txn/txn.h"

/* The transaction may write rows of `t`. `v` may be NULL. */
void late_writes_note(struct catalog_view *v, const struct table_desc *t);
/* These mark the draft `t`. The first two follow catalog_new_storage(). */
void late_writes_note_rewrite(struct catalog_view *v, struct table_desc *t,
                              uint64_t old_storage_id);
void late_writes_note_truncate(struct catalog_view *v, struct table_desc *t, uint8_t options);
void late_writes_note_undrop(struct catalog_view *v, struct table_desc *t,
                             const struct table_desc *committed);
void late_writes_undo(struct catalog_view *v, txn_savepoint_id savepoint);
/* Before the commit: clear `converted_from` of those tables, and raise `late_write_count`.
 * FEATURE_NOT_SUPPORTED: a publication would lose a write, or send one that it does not publish. */
status MAY_YIELD late_writes_finish(struct catalog_view *v) MUST_CHECK;

#endif

/* lib/sql/catalog/replication/inline_log.h: the inline log: what the row versions do not show: the
 * order of changes, intermediate states of rows, and logical messages
 * (docs/design/21-logical-replication.md). It is the statement log of a transaction that has not
 * changed a schema. It writes no key that transactions share, and needs no storage of its own.
 *
 *     /table/<a table's storage>/0/<region label><transaction id> -> Records: Row, order
 *     /table/<a database's OID>/0/<transaction id>                -> Records: Message
 *
 * A transaction's changes have up to three phases. The first are of one kind and table, with
 * ascending keys, and need no record. The next are *listed*: only their keys and positions are
 * recorded. The last are *logged* as Rows.
 *
 * A decoder finds the records as versions. They are deleted a few seconds after their commit, and a
 * slot's pin then keeps them as history.
 *
 * Invariants, whose effects tests/diff/streams checks:
 * 1. Once a transaction has logged a row change, it logs all later ones, here or in statement_log.h.
 * 2. A commit has all of those records for a table, or none.
 * 3. A rollback may leave changes listed. So of a key's positions, the highest counts. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_INLINE_LOG_H
#define LINERA_SQL_CATALOG_REPLICATION_INLINE_LOG_H

#include "range/span.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/replication/log_records.h"

/* ---- whether a database logs ---- */

/* Set database_desc.has_slots according to the slots that exist, in a transaction of its own. After
 * it has returned, all nodes follow the flag. `lock_timeout_us` 0: no limit. */
status MAY_YIELD inline_log_follow_slots(struct catalog *c, uint32_t database_oid,
                                         uint64_t lock_timeout_us) MUST_CHECK;
/* For a slot that is stored and has no position yet: set the flag, and wait for the transactions
 * that have written without it. `caller` may be NULL; its lock timeout applies. */
status MAY_YIELD inline_log_prepare_slot(struct catalog *c, uint32_t database_oid,
                                         struct catalog_view *caller) MUST_CHECK;
bool             inline_log_is_on(const struct catalog_view *v);
/* Whether the table's changes may need records. `v` may be NULL. */
bool             inline_log_applies(const struct catalog_view *v, const struct table_desc *t);

/* ---- writing ---- */

bool             inline_log_has_begun(const struct catalog_view *v);
/* For statement_log_add_row(). */
status MAY_YIELD inline_log_add_row(struct catalog_view *v, const struct table_desc *t, slice label,
                                    statement_log_row *row) MUST_CHECK;
/* A message that is not transactional commits at once. Without a slot, nothing is written. *ts is
 * at most the time of its commit. */
status MAY_YIELD inline_log_add_message(struct catalog_view *v, statement_log_message *m,
                                        hlc_ts *ts) MUST_CHECK;

struct unlogged_change {
    const struct table_desc *table;
    enum { UNLOGGED_INSERT = 1, UNLOGGED_UPDATE, UNLOGGED_DELETE } kind;
    slice label, key; /* the row's region, and its key after the index prefix */
};

/* Keep the order of a change that its version shows correctly. If *must_log is set, that was not
 * possible, and the caller must add a Row. */
status MAY_YIELD inline_log_list(struct catalog_view *v, const struct unlogged_change *c,
                                 bool *must_log) MUST_CHECK;
/* For a load, which does not learn whether it replaces a row that its transaction has deleted. */
bool             inline_log_has_deleted(const struct catalog_view *v, const struct table_desc *t);

/* The commit will delete all records of these storages, including its own. */
status inline_log_note_purge(struct catalog_view *v, const uint64_t *storage_ids, size_t count)
    MUST_CHECK;

/* For change.c. */
status MAY_YIELD inline_log_finish(struct catalog_view *v) MUST_CHECK;
void             inline_log_end(struct catalog_view *v);

/* ---- reading ---- */

/* In `a`. It ends where a table's rows begin. */
struct kv_span inline_log_span(struct arena *a, uint64_t storage_id);

/* Take the next entry of a record's `order`. False: it is malformed. */
static inline bool inline_log_take_listed(slice *order, uint64_t *position, slice *key)
{
    return take_varint(order, position) && take_sized(order, key);
}

/* The record is borrowed for the call. */
typedef status MAY_YIELD inline_log_fn(void *arg, hlc_ts ts, uint64_t position,
                                       const statement_log_record *record);
/* Call `fn` for the records that were committed after the timestamp of `reader`, and up to `to`.
 * Their order is repeatable. `c` is a context of the storage's database. */
status MAY_YIELD inline_log_scan(struct sql_context *c, struct txn *reader, uint64_t storage_id,
                                 hlc_ts to, inline_log_fn *fn, void *arg) MUST_CHECK;

#endif

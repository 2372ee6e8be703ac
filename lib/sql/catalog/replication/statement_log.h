/* lib/sql/catalog/replication/statement_log.h: the statement log: what a transaction did after its
 * first schema change, in order (docs/design/21-logical-replication.md). Row versions have neither
 * that order nor the definitions under which they were written.
 *
 *     04 16                                        -> Header
 *     /table/<main log>/1/                         -> Records: Descriptor, Run, Truncate
 *     /table/<a table's log>/1/<region label><run> -> Records: Row
 *
 * Each commit of a schema change writes a version of the header. Records are written only while
 * the database has a slot. log_records.h has the rest of their keys, and <run> is the position of the
 * Run. The storages are retired from the start, so a slot's pin keeps them.
 *
 * Invariants, whose effects tests/diff/streams checks:
 * 1. The Descriptors before a Run or a Truncate are all that the transaction had changed by then.
 * 2. If a slot can read a commit, each row change after its first schema change has a Row.
 * 3. A rollback to a savepoint undoes the state here together with the keys. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_STATEMENT_LOG_H
#define LINERA_SQL_CATALOG_REPLICATION_STATEMENT_LOG_H

#include "range/span.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/object.h"
#include "sql/catalog/replication/log_records.h"

typedef Linera__Statements__Header   statement_log_header;
typedef Linera__Statements__Origin   statement_log_origin;
typedef Linera__Statements__Truncate statement_log_truncation;

#define ORIGIN_STREAMED LINERA__STATEMENTS__ORIGIN__KIND__STREAMED
#define ORIGIN_ADDED    LINERA__STATEMENTS__ORIGIN__KIND__ADDED
#define ORIGIN_REPLACED LINERA__STATEMENTS__ORIGIN__KIND__REPLACED

/* Whether changing it is a schema change: it is permanent, and not statistics. */
bool object_is_logged(const struct object *o);

/* ---- writing ---- */

/* Whether the table's row changes must be passed to statement_log_add_row(). `v` may be NULL. */
bool statement_log_wants_rows(const struct catalog_view *v, const struct table_desc *t);

/* `label` is the region of the row, or empty. Before the first schema change, the row goes to the
 * inline log, and begins it. These may lock, and refuse a speculative attempt. */
status MAY_YIELD statement_log_add_row(struct catalog_view *v, const struct table_desc *t,
                                       slice label, statement_log_row *row) MUST_CHECK;
/* Call it when all these tables have their new storage. `options`: TRUNCATED_... */
status MAY_YIELD statement_log_add_truncate(struct catalog_view            *v,
                                            const struct table_desc *const *tables, size_t count,
                                            uint8_t options) MUST_CHECK;

/* Declare that the table's rows have been replaced, other than by TRUNCATE or a rewrite. The decoder
 * then compares the table before and after the commit. */
void             statement_log_note_replaced(struct catalog_view *v, const struct table_desc *t);
/* Call it before an undropped table is adopted. `before_drop` reads just before the commit that has
 * dropped it, and `committed` is the descriptor of that time, or NULL. */
status MAY_YIELD statement_log_note_undrop(struct catalog_view *v, struct table_desc *t,
                                           bool has_lost_rows, struct txn *before_drop,
                                           const struct table_desc *committed) MUST_CHECK;
/* The transaction erases history. Its commit then erases the logged rows too. */
void             statement_log_note_purge(struct catalog_view *v);

/* For change.c. An adopted table has rows of its own, unless it was declared as undropped. */
void             statement_log_note_change(struct catalog_view *v, const struct object *o);
void             statement_log_note_adopted(struct catalog_view *v, const struct table_desc *t);
void             statement_log_undo(struct catalog_view *v, txn_savepoint_id savepoint);
/* Write the header. The catalog head is locked. */
status MAY_YIELD statement_log_finish(struct catalog_view *v) MUST_CHECK;

/* ---- reading ---- */

/* The keys of headers. */
struct kv_span statement_log_header_span(void);
/* CORRUPT. */
status statement_log_decode_header(slice value, struct arena *a, const statement_log_header **out)
    MUST_CHECK;
/* The header of the commit that directly follows the timestamp of `reader`, in `a`; NULL: none. */
status MAY_YIELD statement_log_read_header(struct txn *reader, struct arena *a,
                                           const statement_log_header **out) MUST_CHECK;

/* The record is borrowed for the call. */
typedef status MAY_YIELD statement_log_fn(void *arg, uint64_t position,
                                          const statement_log_record *record);
/* Call `fn` for the records of the main log if `run` is 0, else for those of that run and region.
 * c->txn reads at the commit, and `before` just before it. Fails if the log has been cleared. */
status MAY_YIELD statement_log_scan(struct sql_context *c, struct txn *before, uint64_t storage_id,
                                    slice label, uint64_t run, statement_log_fn *fn, void *arg)
    MUST_CHECK;

#endif

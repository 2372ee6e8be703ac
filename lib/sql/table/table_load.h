/* lib/sql/table/table_load.h: inserts in two steps, for a bulk load that sorts the entries in
 * between (exec/modify/bulk_load.h). Functions that return a status MAY_YIELD. */
#ifndef LINERA_SQL_TABLE_TABLE_LOAD_H
#define LINERA_SQL_TABLE_TABLE_LOAD_H

#include "sql/table/table.h"
#include "txn/batch.h"

struct entry_sink {
    /* `index` is a position in the table's layout, or the index count for a large value. The callee may change *value, and may use the
     * table only for the functions of this header. */
    status (*add)(struct entry_sink *s, size_t index, slice key, struct buf *value);
};

/* Whether the table's entries may be written later, and in any order. */
bool table_suits_load(const struct table *t);

/* Claim the next `count` row ids of a table without a primary key (txn_claim_empty_span()). */
status table_claim_row_ids(struct table *t, uint32_t count, bool *is_claimed) MUST_CHECK;

/* As table_insert(), but the row and the entries of its ordered indexes go to `sink`, unchecked. A
 * row id must be claimed. */
status table_insert_to(struct table *t, struct table_row *row, struct entry_sink *sink) MUST_CHECK;

/* Write such an entry as table_insert() would. For a unique index, `on_duplicate` is called if the
 * key exists, possibly later (txn_insert_deferred()). */
status table_write_entry(struct table *t, size_t index, slice key, slice value,
                         struct txn_duplicate_handler *on_duplicate) MUST_CHECK;

/* The UNIQUE_VIOLATION for such an entry. `tag` becomes the table_duplicate_tag(). */
status table_duplicate_error(struct table *t, size_t index, slice key, slice value, uint64_t tag)
    MUST_CHECK;

#endif

/* lib/sql/table/vector/entries.h: adds, removes and moves the entries of rows in a vector index.
 *
 * Two locks order writers and maintenance:
 * - A writer locks the record of the leaf that it inserts into FOR KEY SHARE. A leaf is deleted
 *   only under a lock FOR UPDATE, and when it is empty.
 * - The lock on a row's locator covers its existing entry. So maintenance moves entries without
 *   locking their rows. The row's lock covers a new entry.
 *
 * Both read the newest value, whatever the snapshot is, and neither enters the read set. So a split
 * never makes a writer fail. */
#ifndef LINERA_SQL_TABLE_VECTOR_ENTRIES_H
#define LINERA_SQL_TABLE_VECTOR_ENTRIES_H

#include "sql/table/vector/store.h"

/* Replace the entry of `old` with that of `row`; either may be NULL. `before` and `after` are their
 * values. With `is_building`, the index may have stale entries, or lack some. */
status MAY_YIELD vector_change(struct table *t, size_t index, const struct table_row *old,
                               const struct entry *before, const struct table_row *row,
                               const struct entry *after, bool is_building) MUST_CHECK;

/* Add the entry and the locator of a row to a batch, for storage that nothing else writes. Their
 * size is added to *size. */
status MAY_YIELD vector_entries_gather(struct table *t, size_t index, const struct table_row *row,
                                       struct entry_batch *batch, size_t *size) MUST_CHECK;

/* ---- under the header's lock ---- */

/* The leaf that a point belongs to. */
status MAY_YIELD nearest_leaf(const struct tree *t, struct arena *a, const float *point,
                              uint64_t *out) MUST_CHECK;

/* How long a transaction may keep moving entries, and so keep their writers waiting. The time runs
 * from the end of the first move, whose round trips alone may take longer on a distant node. */
struct move_terms {
    enum lock_wait wait;        /* with LOCK_SKIP, an entry that a writer has locked stays */
    uint64_t       limit_us;    /* 0: none */
    uint64_t       deadline_us; /* set by move_entries() */
};

bool move_is_late(const struct tree *t, struct move_terms terms);

/* Move the entries of these rows to their nearest leaves, if they are still in the leaf `from`.
 * *done of the rows were handled before the deadline, at least one. Resets the table's scratch. */
status MAY_YIELD move_entries(const struct tree *t, uint64_t from, const slice *row_keys,
                              size_t count, struct move_terms *terms, size_t *done) MUST_CHECK;

#endif

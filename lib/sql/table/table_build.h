/* lib/sql/table/table_build.h: backfills an index, or a copy of a table, in chunks.
 *
 * While a job fills such storage, no other transaction touches it. Instead, writers record their
 * rows in a change log:
 *
 *     /table/<storage_id>/<log_key_id>/<transaction><random> -> sized row key | the row before, if any
 *
 * In a REGIONAL BY ROW table, the row's region label precedes <transaction>, so a record stays in
 * the region of its row.
 *
 * The chunks are read at different snapshots, so the storage may have entries for any version of a
 * row. Every version but the newest is in the log. So the storage is correct once each record has
 * been applied, in any order. To apply a record, remove the entries of its old row and write those
 * of the current row. */
#ifndef LINERA_SQL_TABLE_TABLE_BUILD_H
#define LINERA_SQL_TABLE_TABLE_BUILD_H

#include "sql/table/table.h"

/* Append the value of the row in the primary index, with all its values, which are fetched. */
void row_encode_value(const struct table_layout *l, const struct table_row *row, struct buf *out);

/* ---- reading a table in chunks ---- */

struct table_chunk {
    slice    from;         /* the key of the first row; empty: the first of the table */
    uint64_t rows_max;     /* 0: no limit */
    size_t   rows_to_come; /* during a callback: at least this many rows follow */
    /* Results. */
    uint64_t rows;
    uint64_t entries; /* written by table_fill_index() or table_fill_copy() */
    slice    next;    /* `from` of the next chunk, in the table's arena; empty: none */
};

/* The row, and anything allocated in `a`, is valid until the call returns. NO_DATA ends the chunk
 * before this row. */
typedef status MAY_YIELD table_row_fn(void *arg, const struct table_row *row, struct arena *a);
/* Call `fn` for the rows of a chunk, with the `wanted` columns (NULL: all). */
status MAY_YIELD table_read_chunk(struct table *t, struct table_chunk *p, const bool *wanted,
                                  table_row_fn *fn, void *arg) MUST_CHECK;

/* ---- writing entries in bulk, to storage that is private to the transaction ---- */

/* Converts a row for the copy of its table. *out has the same lifetime as `row`. */
typedef status MAY_YIELD table_convert_fn(void *arg, const struct table_row *row, struct arena *a,
                                          struct table_row *out);
/* A copy must have a distinct key for each distinct key of the original, in every unique index. */
struct table_copy {
    struct table     *to;
    table_convert_fn *convert;
    void             *arg;
};

/* The maximum number of bytes that a chunk should buffer in memory. */
size_t           table_chunk_size(const struct sql_context *c);
/* Write the entries of one chunk, of up to `size_max` bytes. UNIQUE_VIOLATION: two rows have the
 * same key. Entries that other transactions have written are silently overwritten. */
status MAY_YIELD table_fill_index(struct table *t, size_t index, size_t size_max,
                                  struct table_chunk *p) MUST_CHECK;

/* The entry of a row in an index that is not inverted; `key` is empty if it has none. */
struct table_entry {
    slice row_key, key, value;
    bool  is_unique;
};
/* *out lives until the next call. */
status MAY_YIELD table_encode_entry(struct table *t, size_t index, const struct table_row *row,
                                    struct table_entry *out) MUST_CHECK;
/* Returns the entries of consecutive rows, from the start of a chunk. NO_DATA at the end of the
 * table. */
typedef status MAY_YIELD table_entry_source(void *arg, struct table_entry *out);
/* As table_fill_index(), with entries that were encoded elsewhere. */
status MAY_YIELD         table_fill_entries(struct table *t, size_t index, size_t size_max,
                                            table_entry_source *next, void *arg, struct table_chunk *p)
    MUST_CHECK;

/* As table_fill_index(), for the rows and all entries of a copy. */
status MAY_YIELD table_fill_copy(struct table *t, const struct table_copy *copy, size_t size_max,
                                 struct table_chunk *p) MUST_CHECK;

/* ---- applying the change log ---- */

struct table_change {
    slice             row_key;
    struct table_row *old; /* NULL: the row was inserted */
};
/* Decode the value of a log record. All of *out is in `a`. */
status table_decode_change(const struct table_layout *l, struct arena *a, slice value,
                           struct table_change *out) MUST_CHECK;

/* Apply a record to a WRITE_ONLY index, under a lock on the row, at READ COMMITTED. */
status MAY_YIELD table_apply_to_index(struct table *t, size_t index,
                                      const struct table_change *change, enum lock_wait wait,
                                      bool *skipped) MUST_CHECK;
/* Apply a record to a copy, with the row of the snapshot. */
status MAY_YIELD table_apply_to_copy(struct table *t, const struct table_copy *copy,
                                     const struct table_change *change, struct arena *a) MUST_CHECK;
/* Ignore an error that is caused by the values of an old row. Such a row never had an entry. */
status           table_ignore_old_row_error(status st) MUST_CHECK;

/* ---- verifying a unique index, whose entries may have overwritten each other ---- */

/* Whether the index has as many entries as it should in the snapshot. */
status MAY_YIELD table_counts_agree(struct table *t, size_t index, bool *out) MUST_CHECK;
/* Whether the row lacks its entry in the snapshot. */
status MAY_YIELD table_lacks_entry(struct table *t, size_t index, const struct table_row *row,
                                   bool *out) MUST_CHECK;

#endif

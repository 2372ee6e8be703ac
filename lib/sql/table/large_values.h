/* lib/sql/table/large_values.h: values that are stored apart from their row, like PostgreSQL's
 * TOAST (docs/design/13-execution.md, "Large values").
 *
 *     /table/<storage_id>/<KEY_ID_LARGE_VALUES>/<row key><column u16be>  -> the value
 *
 * The row has a *reference* in place of such a value (table.h). A decoded row has the value's size,
 * but its bytes are *unfetched* until one of the functions below has read them. Reading the bytes
 * of an unfetched value crashes, so it cannot give a wrong result.
 *
 * Invariants; table_check() checks 1:
 * 1. At every timestamp, the values of a table are exactly those that its rows refer to.
 * 2. Whoever writes a value also writes its row. So the row's lock and read cover the value. */
#ifndef LINERA_SQL_TABLE_LARGE_VALUES_H
#define LINERA_SQL_TABLE_LARGE_VALUES_H

#include "sql/table/table.h"

static inline bool is_unfetched(slice value)
{
    return value.data == NULL && value.size > 0;
}

/* The references of one version of a row. */
struct large_refs {
    slice  row_key;
    slice  bytes;   /* the end of the stored row */
    hlc_ts version; /* as in txn_get_covered() */
};

struct large_ref {
    size_t   column; /* its number - 1 */
    uint32_t size;
    uint64_t hash;
};

/* The references of a stored row; empty if it has none. */
slice row_large_refs(slice stored);
/* Consume the next reference of large_refs.bytes. False at their end. */
bool  large_ref_take(slice *bytes, struct large_ref *out);

/* The keys of all large values of the table begin with this prefix; in `a`. */
slice large_values_prefix(const struct table_layout *l, struct arena *a);
/* In `a`. */
slice large_value_key(const struct table_layout *l, struct arena *a, slice row_key, size_t column);

/* The column of such a key, or of its end; SIZE_MAX if it has none. */
size_t large_key_column(slice key);

/* The key of the value's row, without its prefix. */
slice large_key_row(slice key);

/* Whether one of the columns has a type that can be stored apart. */
bool may_be_unfetched(const struct table_layout *l, const bool *wanted);

/* ---- fetching ---- */

struct large_read {
    const struct large_refs *row;
    struct large_ref         ref;
    datum                   *place; /* of the unfetched value */
    slice                    key;   /* set by large_values_read() */
    slice                    value; /* set by the source; empty if the key has none */
};

/* Where the values of rows come from. It must read at the time at which the rows were read. */
struct large_source {
    status (*MAY_YIELD get)(struct large_source *s, struct large_read *reads, size_t count,
                            struct arena *a);
};

/* Put the values into their places; they are in `a`. CORRUPT: one does not match its reference. */
status MAY_YIELD large_values_read(const struct table_layout *l, struct large_source *source,
                                   struct large_read *reads, size_t count, struct arena *a)
    MUST_CHECK;

/* Fetch the `wanted` columns (NULL: all) of a row, as far as they are unfetched. */
status MAY_YIELD large_values_fetch(const struct table_layout *l, struct large_source *source,
                                    struct arena *a, const bool *wanted,
                                    const struct table_row *row) MUST_CHECK;

/* The source of rows that a transaction has read. */
struct large_txn_source {
    struct large_source source;
    struct txn         *txn;
};
struct large_txn_source large_source_of_txn(struct txn *txn);

/* large_values_fetch() for a row that was current at `ts`. The caller keeps that time readable. */
status MAY_YIELD large_values_fetch_as_of(const struct table_layout *l, struct txn_system *txns,
                                          hlc_ts ts, struct arena *a, const bool *wanted,
                                          const struct table_row *row) MUST_CHECK;

/* large_values_fetch() for a row of the table's transaction. If the transaction has written the
 * row, call it before the row is written again. */
status MAY_YIELD table_fetch(struct table *t, struct arena *a, const bool *wanted,
                             const struct table_row *row) MUST_CHECK;

/* table_decode_entry() and table_fetch(), for the entry that `cursor` has just returned. */
status MAY_YIELD table_decode_at(struct table *t, const struct txn_cursor *cursor,
                                 const struct index_layout *ix, struct arena *a, slice key,
                                 slice value, const bool *wanted, struct table_row *row) MUST_CHECK;

/* After a loss of quorum: remove the values without a row, and give each row the values that are
 * stored for it, or nulls. It changes *rows rows, and leaves their indexes alone. */
status MAY_YIELD table_repair_large_values(struct table *t, uint64_t *rows) MUST_CHECK;

/* ---- rows for logs, which outlive the values of their versions ---- */

/* Append the row with all its values in it. */
status MAY_YIELD table_encode_whole(struct table *t, const struct table_row *row, struct buf *out)
    MUST_CHECK;
/* The same for a stored row of that version. It keeps its column count and its dropped columns. */
status MAY_YIELD table_copy_whole(struct table *t, slice row_key, slice stored, hlc_ts version,
                                  struct buf *out) MUST_CHECK;

#endif

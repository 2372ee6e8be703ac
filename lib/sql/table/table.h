/* lib/sql/table/table.h: maps rows and index entries to key-value pairs. All access to stored rows
 * goes through here: scans, DML, foreign keys, COPY, index backfill and TRUNCATE. The key layout
 * resembles CockroachDB's:
 *
 *     /table/<storage_id>/<key_id>/<key parts>            -> row or entry
 *
 * Primary index (indexes[0]): the key parts are the primary key's columns without null markers, or
 * the hidden row id as eight big-endian bytes. The value is the row:
 *
 *     varint column count known when written | [ 00 | writer u32 ] |
 *     { varint column number delta | value } ...
 *
 * The writer is the row's xmin (sql/xid.h). Rows have it from cluster version 6.
 *
 * Values are encoded by type_value_encode(). Nulls and columns that are in the key are omitted. A
 * column beyond the count was added later, and has the value of its missing_text (descriptor.h). If
 * the key encoding of a value is lossy (numeric 1.0 and 1.00), the row stores the value too. A
 * count that is padded with a zero byte marks a successor: a row whose transaction had deleted a
 * row with the same key.
 *
 * From cluster version 6, a row may store values apart (large_values.h). Its count is then raised
 * by COLUMN_TAIL_BASE, and it ends with a reference for each such value, numbered likewise:
 *
 *     varint column number delta | size u32 | XXH3 u64 | column u16 | offset u16
 *
 * The offset is that of `size` from the start of the references. So a reader finds them from the
 * row's end, without decoding the values before.
 *
 * Secondary indexes: each part is a marker byte (1 nulls first, 2 value, 3 nulls last), then the
 * value's key bytes, inverted if descending. The primary key's bytes follow the parts. If the index
 * is unique and no part is null, they begin the value instead, with a length prefix. The rest of
 * the value is encoded like a row, and has the lossy parts, the lossy primary key columns and the
 * INCLUDE columns.
 *
 * If an ICU default collation orders a part, its key bytes are those of the text's sort key, a zero
 * byte and the text. The primary index has no such parts.
 *
 * In a sharded index, the shard (range/shard.h) of the parts precedes them. The shard of the
 * primary index is part of the primary key's bytes, wherever these appear.
 *
 * In a REGIONAL BY ROW table (table_regions.h), the row's region label precedes all of that, in
 * every index. The label is also part of the primary key's bytes, and no value repeats the region
 * column.
 *
 * Inverted indexes have an entry for each term (terms.h) of each non-null part:
 *
 *     part's position u8 | term | primary key's bytes -> varint size of these bytes
 *
 * A GiST index on scalars and an interval, such as (desk, during), also has the interval's terms
 * prefixed by the byte fe and the scalars' terms.
 *
 * vector/store.h describes vector indexes.
 *
 * Invariant, checked by table_check(): a PUBLIC index has exactly the entries of the rows that
 * satisfy its predicate, unless it `may_be_stale`. table_build.h has the rules for indexes in other
 * states. */
#ifndef LINERA_SQL_TABLE_TABLE_H
#define LINERA_SQL_TABLE_TABLE_H

#include "base/buf.h"
#include "sql/bind/expr.h"
#include "sql/catalog/descriptor.h"
#include "sql/types/type.h"
#include "txn/txn.h"

/* ---- layout: the immutable, compiled form of a table descriptor ---- */

struct layout_part {
    int16_t            column; /* attnum; 0: expression */
    bool               descending, nulls_first;
    const struct type *type;
    enum term_kind     terms;
    struct expr       *expression; /* bound over the table's columns, as EXPR_COLUMN of entry 0 */
    /* Set if an ICU default collation orders the keys. Equality still works on the plain values. */
    const char        *locale;
    bool               has_other_collator; /* than this node, so its keys cannot be computed */
    const struct layout_part *collated;    /* the same keys, as a part of type `collated` */
};

/* The part as ORDER BY and range conditions see it. */
static inline const struct layout_part *part_in_order(const struct layout_part *p)
{
    return p->collated != NULL ? p->collated : p;
}

struct index_layout {
    const struct index_desc *desc;
    size_t                   part_count;
    struct layout_part      *parts;
    struct expr             *predicate; /* NULL: not partial */
    bool                    *covers;    /* [column number - 1]: the index covers the column */
    slice                    prefix;    /* /table/<storage_id>/<key_id>/ */
    /* See index_versions.h. The row of an entry may have been deleted, or may have another key by
     * now. */
    bool                     may_be_stale;
    /* In a part or the predicate. The session's search path may choose what a routine calls, so a
     * reader must not compute the entries of rows that are hidden from it. */
    bool                     calls_routine;
    bool                     is_outdated;   /* this node computes other keys, so no query uses it */
    bool                     has_other_icu; /* outdated, and this node must not write it either */
    bool cannot_check; /* outdated, and it would have to check new entries for conflicts */
    const struct vector_space *space; /* of a vector index (vector/space.h); else NULL */
};

/* Whether an ICU default collation orders any of the first `count` parts. */
static inline bool index_has_locale(const struct index_layout *ix, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (ix->parts[i].locale != NULL)
            return true;
    return false;
}

/* A set of region partitions, by their labels (range/region_partition.h). */
struct region_partitions {
    const slice *labels;
    size_t       count;
};

struct table_layout {
    const struct table_desc *desc;
    size_t                   column_count; /* dropped ones included */
    const struct type      **types;        /* by column number - 1; NULL for dropped of no type */
    datum                   *missing;      /* for columns added after a row was written */
    bool                    *missing_null;
    size_t                   index_count;
    struct index_layout     *indexes;
    struct region_partitions region_partitions; /* sorted; see table_regions.h */
    uint8_t                 *field_forms;       /* by column: enum field_form of table_internal.h */
    uint16_t                *large_columns;     /* number - 1 of those that may be stored apart */
    size_t                   large_column_count;
    bool                     has_expressions; /* any expression part, predicate or exclusion */
    bool                     has_inverted;    /* a row may have any number of entries */
    bool                     omits_missing;   /* new rows end before values equal to `missing` */
};

/* Build the layout of a stored table in `a`; the descriptor is borrowed. Binds index expressions
 * and predicates. MAY_YIELD. */
status table_layout_new(struct sql_context *c, struct arena *a, const struct table_desc *desc,
                        const struct table_layout **out) MUST_CHECK;

/* Fail unless the part of a new vector index has a suitable number of dimensions. */
status MAY_YIELD table_check_vector_part(struct sql_context *c, struct arena *a,
                                         const struct table_desc *t, const struct index_desc *x)
    MUST_CHECK;

/* ---- rows ---- */

/* A whole row, by column number - 1. Dropped columns are null. */
struct table_row {
    datum   *values;
    bool    *nulls;
    slice    key;    /* the primary key's bytes after the index prefix: the row's identity */
    uint32_t writer; /* of this version; 0: not stored. Set by reading or writing the row itself */
    /* NULL: the stored row has all its values. A changed copy of a row shares this. */
    struct large_refs *large;
};

/* Allocate an all-null row of the table in `a`. */
void table_row_init(const struct table_layout *l, struct arena *a, struct table_row *row);

/* Rewrite a standalone expression in place, so that its column references become slots of such a
 * row. */
void expr_over_row(struct arena *a, const struct table_desc *t, struct expr **e);

/* Mark the columns that the index's parts and predicate read, by number - 1. */
void index_mark_inputs(const struct table_layout *l, const struct index_layout *ix, bool *marks);
/* The same for an expression over a table's columns, or over the slots of its row. Slots beyond
 * `count` are ignored. Accepts NULL. */
void expr_mark_columns(const struct expr *e, bool *marks, size_t count);

/* Whether two values have the same bytes: 1.0 and 1.00 are equal, but not the same. */
bool table_same_image(const struct type *t, datum a, datum b);

/* A table in use by one statement. Lives in the arena it was opened in. */
struct table;

/* Open for reading and writing through c->txn. `a` must outlive the table. */
status table_open(struct sql_context *c, struct arena *a, const struct table_layout *l,
                  struct table **out) MUST_CHECK;
/* Release what does not live in the arena (key buffers). Accepts NULL. */
void   table_close(struct table *t);

/* Whether the column is part of a unique index, so that a foreign key may reference it, or is the
 * region column, whose change moves the row. */
bool table_is_key_column(const struct table_layout *l, int16_t column);

const struct table_layout *table_layout_of(const struct table *t);

/* ---- keys ---- */

/* Append the key bytes of the leading parts of an index. Nulls get their marker. *inexact (may be
 * NULL) is set if a value cannot be recovered from its key. If all parts of a sharded index are
 * given, their shard is prepended; a shorter prefix may be in any shard (table_shards.h). No region
 * label is written. */
void  table_encode_parts(const struct index_layout *ix, const datum *values, const bool *nulls,
                         size_t count, struct buf *out, bool *inexact);
/* The bytes of the row's primary key, in `a`. The table has no row ids. */
slice table_row_key(struct table *t, struct arena *a, const struct table_row *row);
/* Encode a single part. `primary` omits the marker. */
void  table_encode_part(const struct layout_part *p, bool primary, datum value, bool null,
                        struct buf *out, bool *inexact);

/* ---- reading ---- */

/* Decode a primary or secondary entry into `row`: the columns with wanted[i], or all if `wanted` is
 * NULL. A secondary index yields only the columns that it covers. Sets row->key. Slices point into
 * the key and value, or into `a` if a value must be rebuilt. Large values stay unfetched
 * (large_values.h). CORRUPT if the bytes are malformed. */
status table_decode_entry(const struct table_layout *l, const struct index_layout *ix,
                          struct arena *a, slice key, slice value, const bool *wanted,
                          struct table_row *row) MUST_CHECK;

/* Fetch a row by its primary key bytes, from the statement's snapshot and the transaction's own
 * writes. */
status table_get(struct table *t, slice row_key, struct arena *a, const bool *wanted,
                 struct table_row *row, bool *found) MUST_CHECK;
/* The same, but large values stay unfetched. So they do in all functions that lock a row. */
status table_get_stored(struct table *t, slice row_key, struct arena *a, const bool *wanted,
                        struct table_row *row, bool *found) MUST_CHECK;

/* Whether `key` is the whole key that this node computes for `row`, which must have all its
 * columns. */
status MAY_YIELD table_row_has_entry(struct table *t, const struct index_layout *ix,
                                     const struct table_row *row, slice key, bool *out) MUST_CHECK;

/* Lock a row, then read its newest version. *lock gets the txn_row flags. `row` may be NULL. */
status           table_get_for(struct table *t, slice row_key, enum lock_strength strength,
                               enum lock_wait wait, struct arena *a, struct table_row *row,
                               struct txn_row *lock) MUST_CHECK;
/* The same for the row that the statement's snapshot has at *row_key: see txn_get_row_for().
 * With `was_seen`, `row` is set only if it has changed. */
status MAY_YIELD table_get_row_for(struct table *t, slice *row_key, enum lock_strength strength,
                                   enum lock_wait wait, bool was_seen, struct arena *a,
                                   struct table_row *row, struct txn_row *lock) MUST_CHECK;
/* Find the row with these non-null values in a unique index, and lock it FOR KEY SHARE: see
 * txn_lock_key(). *is_seen: the snapshot has such a row, so `row` and *lock are filled in. */
status MAY_YIELD table_lock_key(struct table *t, const struct index_layout *ix, const datum *parts,
                                struct arena *a, struct table_row *row, struct txn_row *lock,
                                bool *is_seen) MUST_CHECK;
/* Follow a moved row: replace the values of a primary key with the row's current ones (see
 * txn_find_moved()). New values are in `a`; NULL means that the row was deleted. For a REGIONAL BY
 * ROW table, the value of the region column follows them. A table with row ids has one value: the
 * key's bytes. */
struct txn_read_point;
status MAY_YIELD table_follow(struct txn *txn, const struct table_layout *l,
                              const struct txn_read_point *seen, bool is_locked, struct arena *a,
                              const datum **key) MUST_CHECK;
/* The row as the transaction last inserted or updated it, including in the running statement. `row`
 * may be NULL. */
status MAY_YIELD table_get_written(struct table *t, slice row_key, struct arena *a,
                                   struct table_row *row, bool *found) MUST_CHECK;
/* Whether the transaction has written or deleted that row. */
status MAY_YIELD table_has_written(struct table *t, slice row_key, bool *out) MUST_CHECK;
/* Call before table_get_row_for() on the rows of a batch, whose keys are in `keys`: see
 * txn_lock_seen_span(). */
status table_lock_seen_batch(struct table *t, const struct batch *b, const struct column *keys)
    MUST_CHECK;

/* Find the row with these part values in a unique index. *found is false if there is none, or if a
 * part is null. */
status table_find_unique(struct table *t, const struct index_layout *ix, const datum *parts,
                         const bool *nulls, struct arena *a, slice *row_key, bool *found)
    MUST_CHECK;

/* A scan of key-values of one index between two encoded bounds (without prefix; empty: open). */
struct table_scan {
    const struct index_layout *index;
    slice                      start, end; /* [start, end) */
    bool                       reverse;
    uint64_t                   limit_hint;
    bool                       is_current; /* as in struct txn_scan */
    struct txn_scan_time      *scan_time;  /* as in txn_scan */
};
status table_scan_open(struct table *t, const struct table_scan *s, struct txn_cursor **out)
    MUST_CHECK;

/* Call before a schema change reads the rows, while it blocks writers. Makes the rows visible that
 * were committed after its snapshot, as txn_catch_up() does. MAY_YIELD. */
status table_catch_up(struct table *t) MUST_CHECK;

/* ---- writing ---- */

/* The caller enforces NOT NULL, CHECK and foreign keys; these functions maintain unique keys and
 * indexes. A row->key that is set here is valid until the next change through the same table. */

/* Insert a row with all its entries. A table without a primary key gives it a row id; row->key is
 * set. UNIQUE_VIOLATION with PostgreSQL's text when a key exists. */
status table_insert(struct table *t, struct table_row *row) MUST_CHECK;

/* From now on, table_insert() takes a row's id from its key instead of choosing one. */
void table_keep_row_ids(struct table *t);

/* Whether the last row that was inserted has the key of one that the transaction had deleted. */
bool table_inserted_successor(const struct table *t);

/* Like table_insert(), for ON CONFLICT. A conflict in one of the arbiter indexes writes nothing: it
 * sets out->found, and returns the conflicting row's key in `a`. `own_command` means that the
 * running statement wrote that row. Conflicts in other indexes are errors. */
struct table_arbiters {
    const uint32_t    *oids;     /* of indexes */
    size_t             count;    /* 0: any */
    enum lock_strength strength; /* of the lock on a conflicting row */
    enum lock_keep     keep;     /* LOCK_KEEP_IF_ABSENT: the caller unlocks a conflicting row */
};
struct table_conflict {
    bool  found;
    bool  own_command;
    slice row_key;
};
status table_insert_or_find(struct table *t, struct table_row *row,
                            const struct table_arbiters *arbiters, struct arena *a,
                            struct table_conflict *out) MUST_CHECK;

/* Replace the row at old->key, which the caller has locked. If the primary key changes, the row
 * moves and row->key is set to the new key. `old` was read from the table. Both may have unfetched
 * values, and any that get fetched are valid as long as the key. */
status table_update(struct table *t, const struct table_row *old, struct table_row *row) MUST_CHECK;
status table_delete(struct table *t, const struct table_row *old) MUST_CHECK;
/* Set the row of this primary key, or delete it, as txn_write_covered() does. The table has no
 * other index. */
status MAY_YIELD table_write_covered(struct table *t, struct table_row *row, bool deletes)
    MUST_CHECK;
/* Between these two calls, only table_delete() may change the table. It may defer the removal of
 * index entries, to write them in sorted order. The second call is allowed without the
 * first. */
void             table_gather_removals(struct table *t);
status MAY_YIELD table_finish_removals(struct table *t) MUST_CHECK;

/* ---- schema changes ---- */

/* Write the entries of a new index for all rows the transaction sees. UNIQUE_VIOLATION ("could not
 * create unique index ...") on duplicates. MAY_YIELD. */
status table_backfill_index(struct sql_context *c, const struct table_desc *desc,
                            size_t index_position) MUST_CHECK;
/* Retire the entries of one index, or all data of a table if `index_position` is SIZE_MAX, as
 * history_retire() does. No descriptor refers to them afterwards. No other transaction may be using
 * the span. */
status table_wipe(struct sql_context *c, const struct table_desc *desc, size_t index_position)
    MUST_CHECK;

/* Format a key as PostgreSQL's error details do: "(id, name)=(1, x)". Errors must consult
 * disclose.h first. */
void        table_describe_key(struct sql_context *c, const struct table_layout *l,
                               const struct index_layout *ix, const datum *parts, const bool *nulls,
                               struct buf *out);
/* Format one value, truncated after `size_max` bytes (0: no limit). */
void        table_describe_value(struct sql_context *c, const struct type *type, datum v, bool null,
                                 size_t size_max, struct buf *out);
/* The name of a table's schema, for error fields. NULL if no catalog is available. */
const char *table_schema_name(struct sql_context *c, const struct table_desc *t);

#endif

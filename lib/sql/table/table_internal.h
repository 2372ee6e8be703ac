/* lib/sql/table/table_internal.h: shared by table*.c only. */
#ifndef LINERA_SQL_TABLE_TABLE_INTERNAL_H
#define LINERA_SQL_TABLE_TABLE_INTERNAL_H

#include "sql/table/entry_batch.h"
#include "sql/eval/eval.h"
#include "sql/table/large_values.h"
#include "sql/table/table_build.h"
#include "sql/table/table_regions.h"
#include "sql/table/terms.h"
#include "sql/xid.h"
#include "txn/batch.h"

/* The first byte of a part of a secondary key. */
enum { MARK_NULL_FIRST = 1, MARK_VALUE = 2, MARK_NULL_LAST = 3 };

/* Evaluators of one index's expressions, over a whole row as slots. */
struct index_evals {
    struct eval **parts; /* NULL where the part is a column */
    struct eval  *predicate;
    struct eval **exclusions; /* by part; compiled when they are first needed */
};

struct table {
    const struct table_layout   *layout;
    struct sql_context          *c;
    struct txn                  *txn;
    struct arena                *arena;
    struct eval_context          eval;
    struct index_evals          *evals;   /* NULL: no expressions */
    struct arena                *scratch; /* memory for one row's change; reset by the next */
    int64_t                      row_id_next;
    bool                         inserted_successor, keeps_row_ids;
    struct buf                   key, value, key_old, value_old; /* being built */
    struct entry_batch           removals; /* its arena is NULL unless removals are batched */
    size_t                       removals_budget; /* bytes that may still be batched */
    struct entry_batch           unique_removals; /* those that are not locked yet */
    size_t                       unique_size;
    struct region_partitions     local_first; /* all region partitions; computed on demand */
    struct known_tree           *known_trees; /* vector/entries.c; by index and region, or NULL */
    /* large_writes.c; by index */
    bool                       **index_inputs; /* computed on demand */
    bool                        *untouched;    /* by this row's change, so skip it; may be NULL */
    /* table_prefetch.c */
    struct txn_duplicate_handler objector;
    uint64_t                     duplicate_tag;
    int64_t                      row_ids_expected; /* up to here */
    size_t                       row_ids_step;
    uint64_t                     row_id_regions; /* bits of the regions that expect these ids */
    unsigned                     remote_uses;
    bool                         is_far;
};

/* Bind the parts and the predicate of an index, which need not belong to `t` yet. */
status MAY_YIELD index_layout_bind(struct sql_context *c, struct arena *a,
                                   const struct table_desc *t, const struct index_desc *d,
                                   struct index_layout *ix) MUST_CHECK;

/* An entry of a secondary index for a row, or the row itself. */
struct entry {
    bool  exists;   /* false: the row does not satisfy the predicate */
    bool  has_null; /* a part is null */
    datum values[INDEX_KEY_PARTS_MAX];
    bool  nulls[INDEX_KEY_PARTS_MAX];
};

/* Values of the index's parts for a row, expressions computed. `row` may be NULL. */
status entry_compute(struct table *t, size_t index, const struct table_row *row, struct entry *out)
    MUST_CHECK;
/* Whether both have the same bytes in all parts, or neither exists. */
bool entries_are_same(const struct index_layout *ix, const struct entry *x, const struct entry *y);
/* Whole key and value of an entry; row->key must be set. */
void entry_encode(const struct table_layout *l, const struct index_layout *ix,
                  const struct entry *e, const struct table_row *row, struct buf *key,
                  struct buf *value);
/* WRONG_STATE if this node cannot compute the index's keys, because its ICU differs. */
status index_check_collator(const struct index_layout *ix) MUST_CHECK;
/* A unique entry's key is complete without the row's key. */
bool   entry_key_is_unique(const struct index_layout *ix, bool has_null);

/* Decode the parts of a whole key of an ordered index, as far as its bytes preserve them; in
 * `a`. */
status entry_of_key(const struct table_layout *l, const struct index_layout *ix, struct arena *a,
                    slice key, struct entry *out) MUST_CHECK;

/* The region label for the values of a row; in `a`. */
slice row_label(const struct table_layout *l, const struct table_row *row, struct arena *a);
/* The key bytes of a row, without the prefix of the primary index. */
void  row_encode_key(const struct table_layout *l, const struct table_row *row, struct buf *out,
                     bool *inexact);
static inline uint32_t writer_of_new_rows(const struct table *t)
{
    return xid_is_stored(t->c) ? (uint32_t)xid_assign(t->c) : 0;
}
/* Mark an encoded row as the successor of a deleted one with the same key. */
void row_mark_successor(struct buf *value);
bool row_is_successor(slice value);

status unique_violation(struct table *t, const struct index_layout *ix, const struct entry *e)
    MUST_CHECK;

/* The same for two rows of an index that is being built. */
status duplicate_in_build(struct table *t, const struct index_layout *ix, const struct entry *e)
    MUST_CHECK;

/* Remove a non-unique entry. The lock on its row protects it. */
status MAY_YIELD remove_covered(struct table *t, slice key) MUST_CHECK;
/* Remove t->key_old, which is the key of `e`. */
status MAY_YIELD remove_old_entry(struct table *t, const struct index_layout *ix,
                                  const struct entry *e) MUST_CHECK;

bool is_arbiter(const struct index_desc *ix, const struct table_arbiters *arbiters);

/* PostgreSQL locks rows, not keys: if there is no row, other transactions may insert one. */
static inline enum lock_keep table_row_keep(const struct table *t)
{
    return txn_isolation(t->txn) == TXN_READ_COMMITTED ? LOCK_KEEP_IF_FOUND : LOCK_KEEP;
}

/* Decode the row that a locking read has found at the whole `key`. */
status decode_locked(struct table *t, struct arena *a, slice key, const struct txn_row *lock,
                     struct table_row *row) MUST_CHECK;

/* With its bounds in t->key and t->key_old. */
struct txn_scan table_scan_bounds(struct table *t, const struct table_scan *s);

/* table_prefetch.c */
/* Insert t->key with t->value. If the key is later found to exist, in any region partition, that is
 * a unique violation. */
status MAY_YIELD insert_unique(struct table *t, const struct index_layout *ix,
                               struct txn_existing *out) MUST_CHECK;
/* Before the next row id is used with this label: expect its lock, and those of the following
 * ids. */
void             expect_row_ids(struct table *t, slice label);

/* table_regions.c */
void   layout_regions(struct arena *a, struct table_layout *l);
/* For a REGIONAL BY ROW table. CHECK_VIOLATION: the row's region is unknown. */
status check_row_region(const struct table *t, const struct table_row *row) MUST_CHECK;
/* The region partitions that a lookup by all parts must search, in search order. */
struct region_partitions regions_to_search(struct table *t, const struct index_layout *ix,
                                           const datum *parts, const bool *nulls);
/* A whole key with another label, in `out`. */
slice key_in_region(const struct index_layout *ix, slice key, slice label, struct buf *out);

/* table_exclusion.c */
bool operator_is_equality(uint32_t oid);

/* How a row stores a column's value. The first two have a faster path. */
enum field_form { FORM_INT, FORM_SIZED, FORM_OTHER, FORM_IN_KEY, FORM_ABSENT };

/* table_codec.c. The layout has its indexes. */
void layout_field_forms(struct arena *a, struct table_layout *l);

/* ---- large values ---- */

struct large_column {
    enum { LARGE_NONE, LARGE_KEPT, LARGE_WRITTEN } state;
    struct large_ref ref;
};

/* What a new version of a row stores apart; in t->scratch. */
struct large_plan {
    const struct large_refs *old;     /* of the version before; may be NULL */
    struct large_column     *columns; /* NULL: neither version has such a value */
};

/* table_codec.c */
void   row_encode_with_refs(const struct table_layout *l, const struct table_row *row,
                            const struct large_column *columns, struct buf *out);
/* Append a stored row, with `values` (by column) in place of its references. */
status row_merge_large(const struct table_layout *l, slice stored, const datum *values,
                       struct buf *out) MUST_CHECK;

uint64_t large_value_hash(slice value);
bool     large_value_matches(struct large_ref ref, slice value);
bool     row_refers_to(slice stored, slice value_key);
void     layout_large_columns(struct arena *a, struct table_layout *l);

/* Encode a row that has its key into t->value. `old` may be NULL. */
status MAY_YIELD large_plan_row(struct table *t, const struct table_row *old,
                                const struct table_row *row, struct large_plan *p) MUST_CHECK;
/* For an `old` with large values: set t->untouched, and fetch what the other indexes need. `row`
 * and `p` are NULL for a deletion. */
status MAY_YIELD large_prepare_indexes(struct table *t, const struct table_row *old,
                                       const struct table_row *row, const struct large_plan *p)
    MUST_CHECK;
/* Write and remove the values. Afterwards those of the old row cannot be fetched. */
status MAY_YIELD large_write(struct table *t, const struct large_plan *p,
                             const struct table_row *row) MUST_CHECK;
/* Iterate over the values to write, for a caller that writes them itself. Start with column 0. */
bool large_next_written(struct table *t, const struct large_plan *p, const struct table_row *row,
                        size_t *column, slice *key, slice *value);
/* Remove a row's values, except for the columns that have one in `stay`, which may be NULL. */
status MAY_YIELD large_remove(struct table *t, const struct large_refs *old,
                              const struct large_column *stay) MUST_CHECK;

/* table_schema.c. Replace whatever is stored at that key of the primary index, and its large values.
 * `row` has all its values, or is NULL for a deletion. */
status MAY_YIELD table_replace_row(struct table *t, slice row_key, const struct table_row *row)
    MUST_CHECK;

static inline bool index_is_untouched(const struct table *t, size_t index)
{
    return UNLIKELY(t->untouched != NULL) && t->untouched[index];
}

/* ---- table_terms.c: inverted indexes ---- */

/* The terms of all parts with their prefixes, sorted and distinct, in t->scratch. */
status MAY_YIELD terms_of_row(struct table *t, size_t index, const struct table_row *row,
                              struct term_list *out) MUST_CHECK;
/* Into t->key and t->value. */
void             term_entry_encode(struct table *t, size_t index, slice term, slice row_key);
/* *out points into the key. May fail with CORRUPT. */
status term_entry_row_key(const struct index_layout *ix, slice key, slice value, slice *out)
    MUST_CHECK;
/* Replace the entries of `old` with those of `row`; either may be NULL. A writer skips the entries
 * that both have. A job cannot assume that these exist. */
status MAY_YIELD terms_change(struct table *t, size_t index, const struct table_row *old,
                              const struct table_row *row, bool by_job) MUST_CHECK;

/* Grouped terms: the terms of one part, prefixed with the values of the grouping parts. */
enum { GROUPED_PART = 0xfe };
size_t grouped_part(const struct index_layout *ix); /* SIZE_MAX: the index has no such terms */
bool   part_is_grouping(const struct index_layout *ix, size_t part);
/* In `a`. `values` are by part. */
slice  group_head(const struct index_layout *ix, const datum *values, struct buf *text,
                  struct arena *a);

/* ---- table_log.c: the duties of writers while a table has a job ---- */

/* Record a change in the change log. `old` is NULL for an insert, `row` for a delete. */
status MAY_YIELD log_change(struct table *t, const struct table_row *old,
                            const struct table_row *row) MUST_CHECK;
/* For an index that `cannot_check`: WRONG_STATE, unless the change adds no entry. */
status MAY_YIELD refuse_unchecked_entry(struct table *t, size_t index, const struct table_row *old,
                                        const struct table_row *row) MUST_CHECK;
/* Whether the row of that key has, in its newest version, an entry with the key `key`. */
status MAY_YIELD entry_is_live(struct table *t, size_t index, slice key, slice row_key, bool *out)
    MUST_CHECK;
/* Replace the entry of `old` by that of `row` in an index that may have stale entries, or lack
 * some. Either may be NULL. */
status MAY_YIELD change_unreliable_entry(struct table *t, size_t index, const struct table_row *old,
                                         const struct table_row *row) MUST_CHECK;

/* An entry as it is stored, in t->scratch; the key is empty if the row has none. */
struct stored_entry {
    slice key, value;
    bool  is_unique; /* the key does not contain the row's key */
};
/* For an ordered secondary index. `row` may be NULL. */
status entry_of_row(struct table *t, size_t index, const struct table_row *row,
                    struct stored_entry *out) MUST_CHECK;

#endif

/* lib/sql/table/vector/store.h: the keys and values of a vector index, and how they are read. For
 * this folder and tests only.
 *
 * Each region partition has its own tree. After the index prefix and the region label:
 *
 *     00              -> header: root u64le | change count | leaf count | draining leaves
 *     01 id           -> inner node: level u8 | 3 zero bytes | origin | { id u64le | code } ...
 *     02 id           -> leaf record: is draining u8 | entries max | witness | centroid
 *     02 id row key   -> entry: the row's code, relative to the leaf's centroid
 *     03 row key      -> locator: id u64le, of the leaf with the row's entry
 *
 * Ids are random, and u64be in keys. Other numbers are varints. An origin or centroid is a point of
 * float32 values; an empty centroid is zero. A draining leaf is listed as its id, u64le, and the
 * sized row key at which draining continues. A witness is a hash, u64le, and a sized row key.
 *
 * A tree without a header is just the leaf FIRST_LEAF, with the centroid zero and no record. So an
 * empty index has no keys. */
#ifndef LINERA_SQL_TABLE_VECTOR_STORE_H
#define LINERA_SQL_TABLE_VECTOR_STORE_H

#include "sql/table/table_internal.h"
#include "sql/table/vector/codes.h"
#include "sql/table/vector/space.h"

enum vector_key_kind { KEY_HEADER, KEY_NODE, KEY_LEAF, KEY_LOCATOR };
enum { FIRST_LEAF = 1, ID_SIZE = 8 };

/* A leaf that has left the tree. It is searched until its entries have moved elsewhere. */
struct draining {
    uint64_t leaf;
    slice    position;
};

struct tree_header {
    uint64_t         root; /* 0: only FIRST_LEAF exists */
    uint64_t         changes, leaf_count;
    struct draining *draining;
    size_t           draining_count, draining_capacity;
};

/* One tree, in use by a transaction. */
struct tree {
    struct table              *table;
    size_t                     position; /* of the index */
    const struct vector_space *space;
    slice                      prefix; /* with the region label */
    /* Reads return all committed data and all own writes, instead of the snapshot. */
    bool                       is_current;
    struct txn_scan_time      *time;   /* of current point reads that were prefetched; else NULL */
    struct tree_header         header; /* after header_read() or header_lock() */
};

/* Its prefix is in `a`. */
struct tree tree_make(struct table *t, size_t position, slice label, bool is_current,
                      struct arena *a);

static inline struct code_format entry_format(const struct tree *t)
{
    return (struct code_format){t->space->size, t->space->bits};
}

status tree_damaged(const struct tree *t, const char *what) MUST_CHECK;

/* ---- keys and reads; all results are in `a` ---- */

/* `id` is ignored for a header or locator. `row_key` may be empty. */
slice tree_key(const struct tree *t, struct arena *a, enum vector_key_kind kind, uint64_t id,
               slice row_key);

struct vector_key {
    slice                label, row_key;
    enum vector_key_kind kind;
    uint64_t             id;
};
/* False: it is not a key of the index. *out points into the key. */
bool vector_key_parse(const struct table_layout *l, const struct index_layout *ix, slice key,
                      struct vector_key *out);

uint64_t tree_new_id(const struct tree *t);

/* Read any key. *value is empty if it is absent. */
status MAY_YIELD tree_get(const struct tree *t, struct arena *a, slice key, slice *value)
    MUST_CHECK;
/* Lock a key, and read its newest value, which may be the transaction's own. NO_DATA: `wait` is
 * LOCK_SKIP, and another transaction has the lock. */
status MAY_YIELD tree_lock(const struct tree *t, struct arena *a, slice key,
                           enum lock_strength strength, enum lock_wait wait, slice *value)
    MUST_CHECK;
/* Set a key, or delete it if `value` is empty. The lock on the header, the locator or the row must
 * cover the write. */
status MAY_YIELD tree_set(const struct tree *t, slice key, slice value) MUST_CHECK;

/* ---- the header ---- */

status MAY_YIELD header_read(struct tree *t, struct arena *a) MUST_CHECK;
/* Its lock permits changes of the tree. NO_DATA as for tree_lock(). */
status MAY_YIELD header_lock(struct tree *t, struct arena *a, enum lock_wait wait) MUST_CHECK;
/* Call before the transaction commits any change of the tree, or any moved entry. */
status MAY_YIELD header_write(struct tree *t, struct arena *a) MUST_CHECK;

/* ---- leaves ---- */

struct leaf {
    uint64_t id;
    bool     is_draining;
    uint64_t entries_max; /* 0: the default */
    /* A row that the centroid was computed from, and point_hash() of its point then. The key is
     * empty if the centroid is zero. */
    slice    witness;
    uint64_t witness_hash;
    float   *centroid;
};

uint64_t point_hash(const struct vector_space *s, const float *point);
/* The leaf is split if it has more entries. */
uint64_t leaf_entries_max(const struct leaf *l);
/* Any leaf is merged if it has fewer. */
uint64_t leaf_entries_min(void);

/* NO_DATA: `value` is empty, and the leaf does not exist. The witness points into `value`. */
status           leaf_decode(const struct tree *t, struct arena *a, uint64_t id, slice value,
                             struct leaf *out) MUST_CHECK;
status MAY_YIELD leaf_read(const struct tree *t, struct arena *a, uint64_t id, struct leaf *out)
    MUST_CHECK;
status MAY_YIELD leaf_write(const struct tree *t, struct arena *a, const struct leaf *l) MUST_CHECK;
/* Ask for its maintenance: now, or when the transaction has committed. */
status leaf_hint(const struct tree *t, struct arena *a, uint64_t id, bool after_commit) MUST_CHECK;

/* The entries of a leaf, in the order of their rows. The transaction must not write while the scan
 * is open. Zero it first, so that it can always be closed. */
struct leaf_scan {
    const struct tree *tree;
    struct txn_cursor *cursor;
    size_t             head_size, code_size;
};
/* Start at the row key `from`, which may be empty. Or if `record` is not NULL, read the leaf's
 * record too, which saves a seek; NO_DATA as for leaf_decode(). */
status MAY_YIELD leaf_scan_open(const struct tree *t, struct arena *a, uint64_t id, slice from,
                                struct leaf *record, struct leaf_scan *out) MUST_CHECK;
/* The results are valid until the next call. NO_DATA after the last entry. */
status MAY_YIELD leaf_scan_next(struct leaf_scan *s, slice *row_key, const char **code) MUST_CHECK;
void             leaf_scan_scoped_end(struct leaf_scan *s);

/* ---- rows ---- */

/* The point of an entry's value, in `a`. NULL: the row is not in the index. */
float *point_of_entry(const struct tree *t, const struct entry *e, struct arena *a);
/* The current points of these rows will be read, at *t->time; and their entries in `leaf`, unless
 * that is 0. */
void   expect_points(const struct tree *t, struct arena *a, const slice *row_keys, size_t count,
                     uint64_t leaf);
/* As point_of_entry(), for a row that is read by its key, and may not exist. Resets the table's scratch. */
status MAY_YIELD point_of_row(const struct tree *t, struct arena *a, slice row_key, float **out)
    MUST_CHECK;

#endif

/* lib/sql/catalog/partition.h: table inheritance and partitioning: parents, children and partition
 * bounds (docs/design/11-catalog.md).
 *
 * A child is a separate table. It has each column of its parents, with the same name, type and
 * collation, at any position. A partition has no other columns.
 *
 * A parent's descriptor lists its children and the sorted bounds of its partitions, so a partition
 * search reads no other descriptor. Adding or removing a child requires TABLE_LOCK_CHANGE on both
 * parent and child, except as partition_change.h describes. A transaction that has locked a parent
 * can lock the children later, and will find them all.
 *
 * Each partition has its own copy of the parent's indexes, keys, foreign keys and row triggers,
 * with `parent_oid` set. The `inbound` list of a referenced table has only the topmost foreign key.
 * A foreign key that references a partitioned table names that table and its index. It applies to
 * all partitions, although their own lists do not have it. */
#ifndef LINERA_SQL_CATALOG_PARTITION_H
#define LINERA_SQL_CATALOG_PARTITION_H

#include "base/buf.h"
#include "sql/catalog/catalog.h"
#include "sql/types/type.h"

/* ---- parents and children ---- */

/* The maximum depth of an inheritance tree, so that recursion over it fits a fiber's stack. */
enum { HIERARCHY_DEPTH_MAX = 32 };

struct table_list {
    const struct table_desc **items;
    size_t                    count, capacity;
};

/* Lock a parent or child of a locked table. SERIALIZATION: it has been dropped. */
status MAY_YIELD hierarchy_lock(struct catalog_view *v, uint32_t oid,
                                enum table_lock_mode lock_mode, const struct table_desc **out)
    MUST_CHECK;
/* Lock and list `t` and all its descendants, breadth first and without duplicates. An array in
 * `a`. */
status MAY_YIELD         hierarchy_lock_all(struct catalog_view *v, struct arena *a,
                                            const struct table_desc *t, enum table_lock_mode lock_mode,
                                            struct table_list *out) MUST_CHECK;
/* The parent of a partition, without a lock; NULL if `t` is not a partition. While the partition is
 * locked, the parent's partition key cannot change. The parent's entries can, unless `t` is the
 * default partition. */
const struct table_desc *partition_parent(const struct catalog_view *v, const struct table_desc *t);
/* The identity column above partition `t` that `column` shares, if the dialect shares these.
 * Otherwise `column`. `t` may be any relation, or NULL. */
const struct column_desc *partition_identity(const struct catalog_view *v,
                                             const struct table_desc   *t,
                                             const struct column_desc  *column);
/* Pin a table until the view closes, without a lock. For estimates. NULL if it does not exist. */
const struct table_desc  *hierarchy_pin(struct catalog_view *v, uint32_t oid);
/* Whether `t` is a descendant of `ancestor`. */
bool     hierarchy_descends(const struct catalog_view *v, const struct table_desc *t,
                            uint32_t ancestor);
/* An array in `a` that maps (column number in `from`) - 1 to the column number in `to`, or to 0 if
 * `to` lacks the column. */
int16_t *hierarchy_column_map(struct arena *a, const struct table_desc *from,
                              const struct table_desc *to);
/* The index of `t` that is the index `oid`, or a partition of it at any depth; NULL: none. */
const struct index_desc *partition_index_of(const struct catalog_view *v,
                                            const struct table_desc *t, uint32_t oid);

/* ---- bounds ----
 *
 * A bound is a list of values. Each is stored as its kind (u8), and after BOUND_VALUE as in a row.
 *
 *     range  the lower value of each part, then the upper value of each   an entry for each partition
 *     list   the values as they were written                              an entry for each value
 *     hash   the modulus and the remainder, as int8                       an entry for each partition
 *
 * Entries are sorted by their values. The default partition has none. */

/* Stored. The values are in sort order. */
enum bound_kind { BOUND_MIN, BOUND_VALUE, BOUND_MAX, BOUND_NULL };

struct bound_value {
    enum bound_kind kind;
    datum           value; /* borrows from the descriptor */
};

enum { BOUND_ENTRY_VALUES_MAX = 2 * INDEX_KEY_PARTS_MAX };

/* The comparator for the bounds of one parent. */
struct partition_order {
    const struct partitioning *of;
    size_t                     count; /* of parts; 2 for hash */
    /* The bounds were sorted, or the rows were placed, with another ICU than this node's. Searches
     * then fail with WRONG_STATE. */
    bool                       has_other_icu;
    struct bound_order {
        const struct type  *type;
        const char         *locale;  /* of ICU; NULL: the type's own order */
        int64_t             flags;   /* func/text/collated.h */
        struct mem_account *account; /* for ICU's memory */
    } * parts;
};

/* The collation of a part of the partition key; 0 if its type is not collatable. */
uint32_t partition_collation(const struct table_desc *parent, size_t part);
/* *out is allocated in `a`, and borrows from `parent`. */
void     partition_order_init(const struct catalog_view *v, struct arena *a,
                              const struct table_desc *parent, struct partition_order *out);

/* WRONG_STATE if o->has_other_icu. */
status partition_check_icu(const struct partition_order *o) MUST_CHECK;

/* Append value number `position` of a bound. */
void   bound_put(const struct partition_order *o, size_t position, const struct bound_value *value,
                 struct buf *out);
/* Decode all values of a stored bound, in `a`. May fail with CORRUPT. */
status bound_read(const struct partition_order *o, struct arena *a, slice bound,
                  struct bound_value **values, size_t *count) MUST_CHECK;
/* Decode one entry. `values` has capacity for BOUND_ENTRY_VALUES_MAX. May fail with CORRUPT. */
status partition_entry(const struct partition_order *o, size_t position, struct bound_value *values)
    MUST_CHECK;
/* Compare the first `count` parts. Values after MINVALUE or MAXVALUE are ignored. */
status bound_compare(const struct partition_order *o, const struct bound_value *a,
                     const struct bound_value *b, size_t count, int *order) MUST_CHECK;
/* Count the entries whose start is less than the `count` values; with `or_equal`, less or equal. */
status partition_search(const struct partition_order *o, const struct bound_value *values,
                        size_t count, bool or_equal, size_t *out) MUST_CHECK;

/* The partition for the values of a list or range key, which may be the default one; 0: none. */
status partition_find(const struct partition_order *o, const datum *values, const bool *nulls,
                      uint32_t *oid) MUST_CHECK;
/* The same for the combined hash of a hash key. */
status partition_find_hash(const struct partition_order *o, uint64_t hash, uint32_t *oid)
    MUST_CHECK;

#endif

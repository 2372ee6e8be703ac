/* lib/sql/table/vector/check.h: what table_check.c needs to verify a vector index. */
#ifndef LINERA_SQL_TABLE_VECTOR_CHECK_H
#define LINERA_SQL_TABLE_VECTOR_CHECK_H

#include "base/hmap.h"
#include "sql/table/table_internal.h"

/* Called with a key that a tree needs, but that is missing or damaged. */
typedef void vector_defect_fn(void *arg, slice key);

/* Add the keys of the headers, nodes and leaf records that belong to the index's trees to `keys`. */
status MAY_YIELD vector_check_trees(struct table *t, size_t index, struct hmap *keys,
                                    vector_defect_fn *defect, void *arg) MUST_CHECK;

/* Whether a key of the index is that of a header, a node or a leaf record. */
bool vector_key_is_structure(const struct table_layout *l, const struct index_layout *ix,
                             slice key);
/* Whether it is the record of the first leaf, which stays after that leaf has left its tree. */
bool vector_key_is_permanent(const struct table_layout *l, const struct index_layout *ix,
                             slice key);
/* The row that an entry or a locator belongs to; *out points into the key. False: it is neither. */
bool vector_key_row(const struct table_layout *l, const struct index_layout *ix, slice key,
                    slice *out);

/* The locator and the entry that a row must have, in t->scratch. The stored locator says which leaf
 * has the entry. If it names none that `keys` has, only a locator is returned, and no stored one
 * matches that. */
struct vector_expected {
    size_t count;
    slice  keys[2], values[2];
};
status MAY_YIELD vector_expected_of(struct table *t, size_t index, const struct table_row *row,
                                    const struct hmap *keys, struct vector_expected *out)
    MUST_CHECK;

#endif

/* lib/sql/table/vector/training.h: computes new leaves from a sample of rows: for a new index, and
 * for a leaf that is replaced. */
#ifndef LINERA_SQL_TABLE_VECTOR_TRAINING_H
#define LINERA_SQL_TABLE_VECTOR_TRAINING_H

#include "sql/table/vector/store.h"

/* Write the trees of an empty index that nothing else writes. Reads the whole table. */
status MAY_YIELD vector_train(struct table *t, size_t index) MUST_CHECK;

/* ---- under the header's lock ---- */

/* Take a leaf out of the tree, and list it as draining. With `has_successors`, leaves that are
 * computed from its rows take its place; *successors is in `a`. Otherwise its entries will go to
 * the other leaves. The caller writes the header. */
status MAY_YIELD retire_leaf(struct tree *t, struct arena *a, struct leaf *leaf,
                             bool has_successors, struct leaf **successors, size_t *count)
    MUST_CHECK;

#endif

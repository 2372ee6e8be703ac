/* lib/sql/table/vector/nodes.h: the inner nodes of a tree. For this folder only.
 *
 * A node has the id and the quantized centroid of each child. It never changes: a change of the
 * tree writes copies of the nodes up to the root, under new ids. So a cached node is always right,
 * and the header alone determines which tree a reader sees. */
#ifndef LINERA_SQL_TABLE_VECTOR_NODES_H
#define LINERA_SQL_TABLE_VECTOR_NODES_H

#include "sql/table/vector/ranking.h"
#include "sql/table/vector/store.h"

enum { TREE_HEIGHT_MAX = 32 };

/* ---- finding leaves ---- */

/* Returns the leaves in roughly ascending distance from a point. At each level it ranks many more
 * children than it has returned, because a parent's centroid says little about its nearest child.
 * The distances are lower bounds. Draining leaves are not returned. */
struct leaf_order {
    const struct tree *tree;
    struct estimator   estimator;
    struct order_level {
        struct ranking waiting;
        size_t         ranked, taken;
    } levels[TREE_HEIGHT_MAX]; /* [0] has the leaves */
    size_t height;
    bool   wants_one;
    bool is_stale; /* a node was missing, because the tree has changed since its header was read */
};

/* Uses t->header.root. `point` is borrowed, and the order's memory is in `a`. */
status MAY_YIELD leaf_order_open(const struct tree *t, struct arena *a, const float *point,
                                 bool is_product, struct leaf_order *out) MUST_CHECK;
/* The first leaf by Euclidean distance, found faster. NO_DATA: the tree is stale. */
status MAY_YIELD leaf_order_first(const struct tree *t, struct arena *a, const float *point,
                                  uint64_t *out) MUST_CHECK;
/* NO_DATA after the last leaf. */
status MAY_YIELD leaf_order_next(struct leaf_order *o, struct ranked *out) MUST_CHECK;

/* ---- changes, under the header's lock; they update t->header, but do not write it ---- */

/* Replace a leaf by any number of others, which are near it. The tree must keep a leaf. */
status MAY_YIELD tree_replace_leaf(struct tree *t, struct arena *a, const struct leaf *old,
                                   const struct leaf *leaves, size_t count) MUST_CHECK;
/* Recompute all nodes from the leaves, so that nothing of earlier leaves remains. */
status MAY_YIELD tree_recompute(struct tree *t, struct arena *a) MUST_CHECK;

/* ---- walks ---- */

/* `is_sound` is false for a node that is missing or damaged. Leaves are not read. */
typedef status MAY_YIELD tree_visit_fn(void *arg, enum vector_key_kind kind, uint64_t id,
                                       bool is_sound);
/* Visit all nodes and leaves below the root, bypassing the cache. */
status MAY_YIELD         tree_walk(const struct tree *t, tree_visit_fn *fn, void *arg) MUST_CHECK;

#endif

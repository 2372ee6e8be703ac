/* lib/repository/merge.h: the newest version of each key among extents of changes. For this folder
 * only. */
#ifndef LINERA_REPOSITORY_MERGE_H
#define LINERA_REPOSITORY_MERGE_H

#include "repository/blocks.h"

/* Extents in order of key. The last key of one may be the first of the next. */
struct layer {
    const struct extent **extents;
    size_t                count, capacity;
};

/* The position of the first extent that has keys at or above `key`. */
size_t layer_find(const struct layer *l, slice key);

struct version {
    slice  key, value;
    hlc_ts ts;
    bool   is_tombstone;
};

struct merge;

/* Over the keys of [start, end); an empty end: no upper end. All is borrowed. Holds one block of
 * each layer. */
struct merge    *merger_new(struct env *env, struct block_cache *cache, const struct layer *layers,
                            size_t count, slice start, slice end);
void             merger_free(struct merge *m);
/* *out lives until the next call, and is NULL at the end. */
status MAY_YIELD merge_next(struct merge *m, const struct version **out) MUST_CHECK;

#endif

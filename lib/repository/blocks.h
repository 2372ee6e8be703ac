/* lib/repository/blocks.h: getting blocks, ahead of their use, and keeping the last ones. For this
 * folder only. Any number of fibers may share a cache. */
#ifndef LINERA_REPOSITORY_BLOCKS_H
#define LINERA_REPOSITORY_BLOCKS_H

#include "repository/piece.h"

struct block_cache;

struct block_cache *blocks_new(struct env *env, struct objstore *store);
/* Before the pieces whose blocks it has. Accepts NULL. */
void MAY_YIELD      blocks_free(struct block_cache *c);

/* *raw lives until blocks_unpin(). */
status MAY_YIELD blocks_pin(struct block_cache *c, struct block *b, slice *raw) MUST_CHECK;
void             blocks_unpin(struct block_cache *c, struct block *b);
/* Begin to get it, if not too many are under way. An error is left for blocks_pin() to meet. */
void MAY_YIELD   blocks_expect(struct block_cache *c, struct block *b);
/* Drop the blocks of a piece that is about to be freed. None may be pinned. */
void MAY_YIELD   blocks_forget(struct block_cache *c, struct piece *p);

/* The entries of one extent after another. */
struct extent_reader {
    struct block_cache *cache;
    struct block       *pinned;
    struct entries      at;
};

struct extent_reader *extent_reader_new(struct block_cache *c);
void                  extent_reader_free(struct extent_reader *r);
/* Stand before the first entry of `x`, which is not empty; entries_next() goes on. */
status MAY_YIELD extent_reader_open(struct extent_reader *r, const struct extent *x) MUST_CHECK;

#endif

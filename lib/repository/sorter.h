/* lib/repository/sorter.h: turns the changes of many links into a few layers, which have only the
 * newest version of a key each. For this folder only.
 *
 * A full buffer becomes a run: a piece in a temporary file that has no name, under a key that is
 * only in memory. Eight runs of one level are merged into one of the next. */
#ifndef LINERA_REPOSITORY_SORTER_H
#define LINERA_REPOSITORY_SORTER_H

#include "repository/merge.h"

struct sorter;

/* `temp_dir` is copied; NULL: the runs stay in memory. */
struct sorter *sorter_new(struct env *env, struct block_cache *cache, const char *temp_dir,
                          size_t buffer_size);
/* Before the cache. Accepts NULL. */
void MAY_YIELD sorter_free(struct sorter *s);

/* Add, of each key of the extent, the newest version in (from, to]. Several fibers may call it. */
status MAY_YIELD sorter_add(struct sorter *s, const struct extent *x, hlc_ts from, hlc_ts to)
    MUST_CHECK;
/* The layers live as long as the sorter. */
status MAY_YIELD sorter_finish(struct sorter *s, const struct layer **layers, size_t *count)
    MUST_CHECK;

#endif

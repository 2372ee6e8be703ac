/* lib/storage/memory/mem.h: the state of the memory engine, which keeps all data in copy-on-write
 * B+trees. Internal to lib/storage. */
#ifndef LINERA_STORAGE_MEMORY_MEM_H
#define LINERA_STORAGE_MEMORY_MEM_H

#include "base/hmap.h"
#include "storage/applied.h"
#include "storage/engine_internal.h"
#include "storage/gc_map.h"
#include "storage/memory/versions.h"

struct mem_engine {
    struct engine    base;
    struct page_pool pool;
    struct versions  data;
    struct tree      meta;
    struct gc_map    gc;
    struct umap      applied; /* range id -> struct applied */
    size_t           readers; /* open iterators and snapshots */
};

struct engine_snapshot {
    struct versions_root data;
    struct page         *meta;
};

static inline struct mem_engine *mem_of(struct engine *e)
{
    return CONTAINER_OF(e, struct mem_engine, base);
}

/* mem_history.c */
void             mem_gc_threshold(struct engine *e, slice start, slice end, hlc_ts threshold);
status MAY_YIELD mem_reclaim(struct engine *e, slice start, slice end) MUST_CHECK;
status           mem_span_bytes(struct engine *e, slice start, slice end, hlc_ts threshold,
                                struct engine_span_bytes *out) MUST_CHECK;

/* mem_iter.c */
status mem_iter_open(struct engine *e, const struct engine_iter_options *options,
                     struct engine_iter **out) MUST_CHECK;
void   mem_iter_close(struct engine_iter *it);
status mem_iter_first(struct engine_iter *it) MUST_CHECK;
status mem_iter_last(struct engine_iter *it) MUST_CHECK;
status mem_iter_seek(struct engine_iter *it, slice key) MUST_CHECK;
status mem_iter_next(struct engine_iter *it) MUST_CHECK;
status mem_iter_prev(struct engine_iter *it) MUST_CHECK;

#endif

/* lib/storage/cuts.h: keys that cut a span into parts of about equal size, for parallel scans. They come
 * from indexes alone, and need not exist. */
#ifndef LINERA_STORAGE_CUTS_H
#define LINERA_STORAGE_CUTS_H

#include "base/arena.h"
#include "base/buf.h"

struct engine;
struct versions_root;

/* Rising, above the start of the span and below its end. */
struct cuts {
    slice *keys;
    size_t count;
};

/* Cut [start, end), which has an end, into at most `parts` parts. A span of few blocks gets fewer.
 * *out is in `a`. */
status MAY_YIELD engine_span_cuts(struct engine *e, slice start, slice end, size_t parts,
                                  struct arena *a, struct cuts *out) MUST_CHECK;

/* ---- for engines ---- */

/* Takes a key after every `step` bytes of a row of sorted sources, which may overlap. */
struct cutter {
    struct arena *arena;
    uint64_t      step, due; /* `due`: bytes until the next key */
    struct cuts   found;     /* in no order */
    size_t        capacity;
};

/* Put the key at about `where` of 2^32 of the source into the empty *key, or leave that empty. */
typedef status MAY_YIELD cut_sample_fn(void *source, uint32_t where, struct buf *key);

/* The source has `size` bytes of the span. */
status MAY_YIELD cutter_add(struct cutter *c, uint64_t size, cut_sample_fn *sample, void *source)
    MUST_CHECK;
/* The same for versions in memory. Does not yield. */
status cutter_add_versions(struct cutter *c, struct versions_root root, slice start, slice end)
    MUST_CHECK;

#endif

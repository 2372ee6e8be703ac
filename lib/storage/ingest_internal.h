/* lib/storage/ingest_internal.h: the base struct of both engines' ingestion builders, and the
 * operations that each implements. Internal to lib/storage. */
#ifndef LINERA_STORAGE_INGEST_INTERNAL_H
#define LINERA_STORAGE_INGEST_INTERNAL_H

#include "storage/ingest.h"

/* Key spaces, in the order in which entries must be added. */
enum builder_space { BUILDER_META, BUILDER_DATA };

/* An entry to add. Its order and sizes have been checked. */
struct builder_entry {
    enum builder_space space;
    slice              key;
    hlc_ts             ts; /* 0 for meta keys */
    bool               is_tombstone;
    slice              value;
};

/* ingest.h documents the contracts. */
struct builder_ops {
    status (*add)(struct engine_builder *b, const struct builder_entry *entry);
    status (*ingest)(struct engine_builder *b, uint64_t range_id, uint64_t index);
    void (*close)(struct engine_builder *b); /* frees the builder */
};

struct engine_builder {
    const struct builder_ops *ops;
    struct engine            *e;
    bool                      has_last, is_ingested;
    enum builder_space        last_space;
    struct buf                last_key;
    hlc_ts                    last_ts;
    uint64_t                  size; /* approximate bytes; the implementation maintains it */
};

/* The bounds of the span at `position` that the gaps leave of [start, end). There is one more span
 * than there are gaps. */
static inline slice gaps_span_start(struct engine_gaps g, size_t position, slice start)
{
    return position > 0 ? g.bounds[2 * position - 1] : start;
}

static inline slice gaps_span_end(struct engine_gaps g, size_t position, slice end)
{
    return position < g.count ? g.bounds[2 * position] : end;
}

/* mem_ingest.c */
status mem_builder_open(struct engine *e, const struct engine_builder_options *options,
                        struct engine_builder **out) MUST_CHECK;

#endif

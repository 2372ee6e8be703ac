/* lib/storage/ingest.h: bulk ingestion for range snapshots, restores and imports, like RocksDB's
 * SstFileWriter and IngestExternalFile().
 *
 * A builder writes sorted entries to SSTables that are not yet part of the engine. Ingestion adds
 * all of them atomically, bypassing the log and the memtable. Ingested data is newer than all
 * earlier commits and older than all later ones. The memory engine has no SSTables, so its builder
 * collects and commits a batch, which is limited to ENGINE_BATCH_SIZE_MAX (LIMIT_EXCEEDED). */
#ifndef LINERA_STORAGE_INGEST_H
#define LINERA_STORAGE_INGEST_H

#include "storage/engine.h"

struct engine_builder;

/* Spans that an ingestion leaves alone. They are sorted, do not touch, and lie strictly within its
 * bounds. Borrowed until the builder is closed. */
struct engine_gaps {
    const slice *bounds; /* the start and the end of each */
    size_t       count;
};

/* The spans of versioned keys and of meta keys that the ingestion atomically replaces. */
struct engine_builder_options {
    bool               replaces;   /* all versions in [start, end); empty `end`: no upper bound */
    slice              start, end; /* borrowed during the call */
    struct engine_gaps gaps;       /* also where SSTables end, even without `replaces` */
    bool               replaces_meta;
    slice              meta_start, meta_end;
    struct engine_gaps meta_gaps; /* likewise */
};

/* Opens an empty builder. On success the caller owns *out, and must close it before the engine. */
status MAY_YIELD engine_builder_open(struct engine *e, const struct engine_builder_options *options,
                                     struct engine_builder **out) MUST_CHECK;

/* Add the meta keys first, then the versioned keys, each in key order, and the versions of a key
 * from newest to oldest. The functions copy their arguments. INVALID_PARAMETER_VALUE: the entry is
 * out of order. LIMIT_EXCEEDED: the key or value is too large. In both cases nothing was added.
 * After DISK_FULL or IO_ERROR the builder can only be closed. */
status MAY_YIELD engine_builder_put_meta(struct engine_builder *b, slice key, slice value)
    MUST_CHECK;
status MAY_YIELD engine_builder_put(struct engine_builder *b, slice key, hlc_ts ts, slice value)
    MUST_CHECK;
/* Adds a tombstone. */
status MAY_YIELD engine_builder_delete(struct engine_builder *b, slice key, hlc_ts ts) MUST_CHECK;

/* Atomically and durably adds the builder's entries to the engine, clears the replaced spans, and
 * sets the range's applied index unless `index` is 0. All earlier commits become durable too.
 * Overlapping memtables are flushed first. Commits continue meanwhile, and wait only during the
 * last step, which takes about as long as a synced write. Existing snapshots and iterators do not
 * see the new data.
 *
 * After success the builder can only be closed. DISK_FULL, IO_ERROR: nothing has changed, and the
 * call may be retried. OUTCOME_UNKNOWN: the store has stopped, and only recovery will show the
 * outcome. */
status MAY_YIELD engine_ingest(struct engine *e, struct engine_builder *b, uint64_t range_id,
                               uint64_t index) MUST_CHECK;

/* Closes the builder and deletes any files that were not ingested. Accepts NULL. */
void MAY_YIELD engine_builder_close(struct engine_builder *b);

#endif

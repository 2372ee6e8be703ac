/* lib/storage/reader.h: reading an engine on other threads (docs/design/32-fast-path.md).
 *
 * An engine belongs to the home of its node (env/worker.h). The home *lends* snapshots. A worker reads
 * them through its *reader*: an engine of its own that has no data, and shares the block cache and
 * the open files. The home never waits for a reader. */
#ifndef LINERA_STORAGE_READER_H
#define LINERA_STORAGE_READER_H

#include "storage/engine.h"

/* ---- at the home; nothing here yields ---- */

struct engine_loan;

/* The present state, for any number of readers. Their scans of [start, end) skip runs of deleted keys
 * as the engine's own do. Never NULL. It holds memory and files back as a snapshot does. */
struct engine_loan *engine_lend(struct engine *e, slice start, slice end);
/* No reader may use it any longer. Accepts NULL. */
void                engine_take_back(struct engine *e, struct engine_loan *loan);

/* Hears of each change of versioned keys before the call that makes it returns. Garbage collection is
 * no change. An empty `end` is no upper end. */
struct engine_listener {
    void (*key)(void *ctx, slice key);
    void (*span)(void *ctx, slice start, slice end);
    void *ctx;
};

/* Zeroes: nobody listens. */
void engine_set_listener(struct engine *e, struct engine_listener listener);

/* ---- on a worker ---- */

/* Never NULL, and does not yield. Close it before `e`. Blocks that it has read stay in the cache, so
 * the worker's heap must outlive `e`. */
struct engine *engine_reader_open(struct env *worker, struct engine *e);
void MAY_YIELD engine_reader_close(struct engine *reader);

/* The snapshot for engine_get() or engine_iter_open() on the reader, which must follow without a
 * yield. A reader has no other state, and takes no call of engine.h but those and the iterators'. */
struct engine_snapshot *engine_reader_use(struct engine *reader, struct engine_loan *loan);
/* As engine_get_since(), of a snapshot. */
status MAY_YIELD        engine_reader_get_since(struct engine *reader, struct engine_snapshot *s,
                                                slice key, hlc_ts since, struct engine_value *out)
    MUST_CHECK;
/* After a scan: tell the engine what the iterators have stepped over. Does not yield. */
void engine_reader_report(struct engine *reader);

#endif

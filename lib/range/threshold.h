/* lib/range/threshold.h: the thresholds of garbage collection that a store keeps in its engine.
 * Below either of them versions may be missing, so nobody may read there. */
#ifndef LINERA_RANGE_THRESHOLD_H
#define LINERA_RANGE_THRESHOLD_H

#include "storage/ingest.h"

enum threshold_kind {
    THRESHOLD_OWN,      /* of this store's collection: lib/kv/store/gc.c */
    THRESHOLD_RECEIVED, /* the highest of the stores that have sent it a snapshot */
};

/* *out is 0 if there is none. */
status MAY_YIELD threshold_load(struct engine *e, struct heap *heap, enum threshold_kind kind,
                                hlc_ts *out) MUST_CHECK;
/* Durable when it returns. */
status MAY_YIELD threshold_save_own(struct engine *e, struct heap *heap, hlc_ts ts) MUST_CHECK;
/* Add it to a snapshot's tables: behind the note of the log, before the keys of the range. */
status MAY_YIELD threshold_put_received(struct engine_builder *b, struct heap *heap, hlc_ts ts)
    MUST_CHECK;

#endif

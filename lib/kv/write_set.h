/* lib/kv/write_set.h: what a transaction's batch writes, for whoever has only the batch: puts and
 * deletes in order of key, behind the spans that it clears. */
#ifndef LINERA_KV_WRITE_SET_H
#define LINERA_KV_WRITE_SET_H

#include "base/arena.h"
#include "kv/store/latch.h"
#include "storage/batch.h"

enum { LATCH_POINTS_MAX = 1024 }; /* larger write sets latch spans */

/* What the batch latches, in `a`; the keys stay where they are. PROTOCOL_VIOLATION: no transaction
 * writes such a batch. Lets others run in between when there is much, as the next one does. */
status MAY_YIELD batch_latch(struct env *env, slice encoded, struct arena *a, struct latch *out)
    MUST_CHECK;
/* Append it to *out with the timestamp `ts`. */
status MAY_YIELD batch_append_at(struct env *env, struct engine_batch *out, slice encoded,
                                 hlc_ts ts) MUST_CHECK;

/* The first key that the latch covers; it covers some. */
slice latch_first_key(const struct latch *latch);

#endif

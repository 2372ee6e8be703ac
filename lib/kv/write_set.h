/* lib/kv/write_set.h: what a transaction's batch writes, for whoever has only the batch: puts and
 * deletes in order of key, behind the spans that it clears. */
#ifndef LINERA_KV_WRITE_SET_H
#define LINERA_KV_WRITE_SET_H

#include "base/arena.h"
#include "env/env.h"
#include "hlc/hlc.h"
#include "range/span.h"
#include "storage/batch.h"

/* One key. `hash` is key_hash(key). The last two fields belong to the latch table. */
struct latch_point {
    slice               key;
    uint64_t            hash;
    bool                leaves_no_garbage; /* the key has no version yet and gets a value */
    bool                is_tombstone;      /* these two count while the latch is open */
    slice               value;
    struct latch       *latch;
    struct latch_point *bucket_next;
};

enum latch_state {
    LATCH_UNDECIDED,
    LATCH_OPEN,   /* committed, and the points have the values */
    LATCH_CLOSED, /* committed, but waiters must have the versions written: see `hasten` */
};

/* The keys of a write set. A store holds it in its table (store/latch.h) while it writes them. */
struct latch {
    /* Set by the caller; points in order of key; both arrays stay in place while the latch is held.
     */
    struct latch_point   *points;
    size_t                point_count;
    const struct kv_span *spans;
    size_t                span_count;
    uint64_t              txn_id;   /* whose writes it covers; 0: nobody's that reads */
    hlc_ts                ts;       /* 0: not known yet */
    bool                  may_pass; /* open latches; its writes will be applied behind theirs */
    /* The table's. */
    uint64_t         serial; /* in order of taking; a latch that keeps its `ts` keeps this too */
    bool             has_passed;
    enum latch_state state;
    struct list      span_link;
    struct list      link;
    struct env_cond  released;
};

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

/* lib/kv/write_set.h: struct latch, which describes the keys of a write set, and functions that
 * derive it from an encoded batch. A transaction's batch has its range clears first, then puts and
 * deletes in key order. */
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
    bool                is_tombstone;      /* this and `value` are valid while the latch is open */
    slice               value;
    struct latch       *latch;
    struct latch_point *bucket_next;
};

enum latch_state {
    LATCH_UNDECIDED,
    LATCH_OPEN,   /* committed; readers take the values from the points */
    LATCH_CLOSED, /* committed, but waiters must get the versions applied first */
};

/* The keys of a write set. A store holds it in its latch table (store/eval/latch.h) while it writes
 * them. */
struct latch {
    /* Set by the caller. Points are in key order. Both arrays must stay valid while the latch is
     * held. */
    struct latch_point   *points;
    size_t                point_count;
    const struct kv_span *spans;
    size_t                span_count;
    uint64_t              txn_id;      /* the writer; 0: a write that has no reads */
    hlc_ts                ts;          /* 0: not fixed yet */
    bool                  may_pass;    /* open latches; its writes are applied after theirs */
    bool                  is_restored; /* from a record, by a new leaseholder */
    /* Owned by the latch table. */
    uint64_t              serial; /* acquisition order; kept as long as `ts` is kept */
    bool                  has_passed;
    enum latch_state      state;
    struct list           span_link;
    struct list           link;
    struct env_cond       released;
};

enum { LATCH_POINTS_MAX = 1024 }; /* larger write sets latch spans */

/* Compute the latch of a batch, in `a`; its keys point into the batch. PROTOCOL_VIOLATION: the
 * batch is not a valid write set. This function and the next yield periodically on large
 * batches. */
status MAY_YIELD batch_latch(struct env *env, slice encoded, struct arena *a, struct latch *out)
    MUST_CHECK;
/* Append the batch to *out with the timestamp `ts`. */
status MAY_YIELD batch_append_at(struct env *env, struct engine_batch *out, slice encoded,
                                 hlc_ts ts) MUST_CHECK;

/* The first key that the latch covers. The latch must not be empty. */
slice latch_first_key(const struct latch *latch);

#endif

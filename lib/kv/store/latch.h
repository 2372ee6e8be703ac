/* lib/kv/store/latch.h: latches: which keys are being written right now, from evaluation until the write
 * is applied.
 *
 * A latch covers the write set of one batch. Writers of a common key queue up; a reader waits only
 * when the batch's timestamp is at or below its own (or not yet known), since what is written above
 * it does not concern it. Readers take none: they record themselves in the timestamp cache first,
 * so that every batch which fixes its timestamp later goes above them.
 *
 * The latch of a staged part (stage.h) stays after its transaction has committed, until the
 * versions are in the engine. Meanwhile it may be *open*: readers take the values from the latch,
 * and writers that ask for it may pass.
 *
 * A span is seldom free of all latches by chance. So whoever waits for spans stands in a *queue*, and
 * later writers of these keys wait behind him.
 *
 * Invariant: once `ts` is set, no reader at or above it passes without the values. It rises only
 * to the commit timestamp. */
#ifndef LINERA_KV_STORE_LATCH_H
#define LINERA_KV_STORE_LATCH_H

#include <stddef.h>
#include <stdint.h>

#include "base/slice.h"
#include "base/status.h"
#include "env/env.h"
#include "hlc/hlc.h"
#include "kv/write_set.h"

struct latches {
    struct env          *env;
    struct list          held, with_spans;
    struct list          queue; /* of those who wait for spans, in order of arrival */
    struct env_cond      dequeued;
    uint64_t             arrivals, next_serial;
    size_t               open_count;
    size_t               point_count; /* all held points */
    struct latch_point **buckets;
    size_t               bucket_count;
    /* Takes the place of a wait for a committed latch. It may return before the latch is gone. */
    status (*MAY_YIELD hasten)(void *ctx, struct latch *latch);
    void         *hasten_ctx;
    struct marks *marks; /* NULL: the node has no workers */
};

/* Whether the latch covers a key of the span. */
bool latch_covers(const struct latch *latch, slice start, slice end);

void latches_init(struct latches *l, struct env *env);
/* None may be held. */
void latches_deinit(struct latches *l);
/* Show all latches in `m`, which is borrowed, from now on. */
void latches_set_marks(struct latches *l, struct marks *m);

/* Take the latch, waiting for those in the way. CANCELLED: not taken. */
status MAY_YIELD latches_acquire(struct latches *l, struct latch *latch) MUST_CHECK;
/* Take it at once, whoever else holds something there: for writes that came first. */
void             latches_force(struct latches *l, struct latch *latch);
void             latches_release(struct latches *l, struct latch *latch);

/* The lowest serial of a latch that covers a key of the span; `next_serial` if there is none. */
uint64_t latches_oldest_serial(const struct latches *l, slice start, slice end);

/* Wait until all these latches of one transaction can be taken with latches_force(). Without
 * `is_patient` wait only for committed writes, which wait for nobody; *is_free is false if anything
 * else is in the way. */
status MAY_YIELD latches_await_free(struct latches *l, struct latch *const *wanted, size_t count,
                                    bool is_patient, bool *is_free) MUST_CHECK;
/* Wait until the latch may be gone or open. */
status MAY_YIELD latches_await(struct latches *l, struct latch *latch) MUST_CHECK;

/* The latch's transaction has committed at `ts`. The latch opens if it has no spans. */
void latches_commit(struct latches *l, struct latch *latch, hlc_ts ts);
void latches_close(struct latches *l, struct latch *latch);
/* Close the open latches that `latch` has passed: its own versions may be in the engine now. */
void latches_close_passed(struct latches *l, const struct latch *latch);

/* The newest value at or below `ts` that an open latch has for the key; NULL: none has one.
 * Borrowed until the caller yields. */
const struct latch_point *latches_value_at(const struct latches *l, slice key, uint64_t hash,
                                           hlc_ts ts);
/* Call `fn`, which must not yield, for all such values in the span, in no order. */
typedef void              latch_value_fn(void *ctx, const struct latch_point *p);
void latches_values_in(const struct latches *l, slice start, slice end, hlc_ts ts,
                       latch_value_fn *fn, void *ctx);

/* Wait until no write at or below `ts` is in flight on the key or in the span. Open latches do not
 * count. */
status MAY_YIELD latches_wait_point(struct latches *l, slice key, uint64_t hash, hlc_ts ts)
    MUST_CHECK;
status MAY_YIELD latches_wait_span(struct latches *l, slice start, slice end, hlc_ts ts) MUST_CHECK;

/* Whether a write of another transaction is in flight on the key or in the span with a timestamp in
 * (from, to]. */
bool latches_written_point(const struct latches *l, uint64_t txn_id, slice key, uint64_t hash,
                           hlc_ts from, hlc_ts to);
bool latches_written_span(const struct latches *l, uint64_t txn_id, slice start, slice end,
                          hlc_ts from, hlc_ts to);

#endif

/* lib/kv/store/eval/latch.h: the latch table, which tracks the keys being written, from evaluation
 * until the write is applied. Like CockroachDB's span latches, but only writers take them.
 *
 * A latch covers the write set of one batch. Writers of the same key wait for each other. A reader
 * waits only if the batch's timestamp is at or below the reader's uncertainty limit, or is not
 * fixed yet. Readers take no latch: they first record themselves in the timestamp cache, so every
 * batch that fixes its timestamp later goes above them.
 *
 * The latch of a staged part (store/durable/stage.h) stays after its transaction has committed,
 * until the versions are in the engine. Meanwhile it is *open*, unless it covers spans: readers
 * take the values from the latch, and writers with `may_pass` do not wait for it.
 *
 * A busy span is seldom free of all latches. To avoid starvation, a writer that waits for spans
 * joins a *queue*, and later writers of these keys wait for it.
 *
 * Invariant: a reader at or above the latch's timestamp waits, or reads the values from the latch.
 * Once set, that timestamp changes only when the commit raises it. latches_commit() asserts that it
 * does not fall. latches() in tests/unit/kv/test_eval.c checks which readers and writers wait for
 * an undecided latch on single keys. */
#ifndef LINERA_KV_STORE_EVAL_LATCH_H
#define LINERA_KV_STORE_EVAL_LATCH_H

#include <stddef.h>
#include <stdint.h>

#include "base/slice.h"
#include "base/status.h"
#include "env/env.h"
#include "hlc/hlc.h"
#include "kv/write_set.h"

/* Is told of released latches that have spans, or a key whose first byte is below `below`. */
struct latch_observer {
    unsigned below; /* 0: there is no observer */
    void (*on_release)(void *ctx, const struct latch *latch);
    void *ctx;
};

struct latches {
    struct env          *env;
    struct list          held, with_spans;
    struct list          queue; /* writers that wait for spans, in order of arrival */
    struct env_cond      dequeued;
    uint64_t             arrivals, next_serial;
    size_t               open_count, restored_count;
    size_t               point_count; /* all held points */
    struct latch_point **buckets;
    size_t               bucket_count;
    /* Called instead of waiting for a committed latch, to get its versions applied. It may return
     * before the latch is released. */
    status (*MAY_YIELD force_apply)(void *ctx, struct latch *latch);
    void                   *force_apply_ctx;
    struct conflict_filter *filter; /* NULL: the node has no workers */
    struct latch_observer   observer;
};

/* Whether the latch covers a key of the span. */
bool latch_covers(const struct latch *latch, slice start, slice end);

void latches_init(struct latches *l, struct env *env);
/* None may be held. */
void latches_deinit(struct latches *l);
/* From now on, mark all latches in the conflict filter `m`, which is borrowed. */
void latches_set_filter(struct latches *l, struct conflict_filter *m);

/* Take the latch, waiting for conflicting ones. CANCELLED: not taken. */
status MAY_YIELD latches_acquire(struct latches *l, struct latch *latch) MUST_CHECK;
/* Take it immediately, even if it conflicts: for writes that came first. */
void             latches_force(struct latches *l, struct latch *latch);
void             latches_release(struct latches *l, struct latch *latch);

/* The lowest serial of a latch that covers a key of the span; `next_serial` if there is none. */
uint64_t latches_oldest_serial(const struct latches *l, slice start, slice end);

/* Wait until all these latches of one transaction can be taken with latches_force(). Without
 * `may_wait`, wait only for committed writes, which cannot deadlock; *is_free is then false if
 * anything else conflicts. */
status MAY_YIELD latches_await_free(struct latches *l, struct latch *const *wanted, size_t count,
                                    bool may_wait, bool *is_free) MUST_CHECK;
/* Wait until the latch may have been released or opened. */
status MAY_YIELD latches_await(struct latches *l, struct latch *latch) MUST_CHECK;

/* The latch's transaction has committed at `ts`. The latch opens if it has no spans. */
void latches_commit(struct latches *l, struct latch *latch, hlc_ts ts);
void latches_close(struct latches *l, struct latch *latch);
/* Close the open latches that `latch` has passed, because its own versions may be in the engine
 * now. */
void latches_close_passed(struct latches *l, const struct latch *latch);

/* The newest value at or below `ts` that an open latch has for the key; NULL: none has one.
 * Borrowed until the caller yields. */
const struct latch_point *latches_value_at(const struct latches *l, slice key, uint64_t hash,
                                           hlc_ts ts);
/* Call `fn`, which must not yield, for all such values in the span, in any order. */
typedef void              latch_value_fn(void *ctx, const struct latch_point *p);
void latches_values_in(const struct latches *l, slice start, slice end, hlc_ts ts,
                       latch_value_fn *fn, void *ctx);

/* Wait until no write at or below `ts` is in flight on the key or in the span. Open latches are
 * ignored. */
status MAY_YIELD latches_wait_point(struct latches *l, slice key, uint64_t hash, hlc_ts ts)
    MUST_CHECK;
status MAY_YIELD latches_wait_span(struct latches *l, slice start, slice end, hlc_ts ts) MUST_CHECK;

/* Wait until no other transaction has an undecided latch on the key or in the span. */
status MAY_YIELD latches_wait_decided_point(struct latches *l, uint64_t txn_id, slice key,
                                            uint64_t hash) MUST_CHECK;
status MAY_YIELD latches_wait_decided_span(struct latches *l, uint64_t txn_id, slice start,
                                           slice end) MUST_CHECK;

/* Wait for the decisions of other transactions' restored latches in the span, whose timestamps are
 * at or below `ts`. Such a timestamp is only that of a part. An earlier leaseholder may have known
 * a higher commit timestamp, and served a read at `ts` without the write. */
status MAY_YIELD latches_wait_restored(struct latches *l, uint64_t txn_id, slice start, slice end,
                                       hlc_ts ts) MUST_CHECK;

/* The latch of another transaction's write that is in flight on the key or in the span, with a
 * timestamp in (from, to]. NULL: there is none. */
const struct latch *latches_written_point(const struct latches *l, uint64_t txn_id, slice key,
                                          uint64_t hash, hlc_ts from, hlc_ts to);
const struct latch *latches_written_span(const struct latches *l, uint64_t txn_id, slice start,
                                         slice end, hlc_ts from, hlc_ts to);
/* The first of the latch's points in the span; empty if it has none there. */
slice               latch_point_in(const struct latch *latch, slice start, slice end);

#endif

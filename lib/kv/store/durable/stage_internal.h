/* lib/kv/store/durable/stage_internal.h: internals of store/durable/stage.h, and the functions that
 * the evaluator calls.
 *
 * - stage.c: stages a per-store write set
 * - stage_record.c: the states of parts; decisions and probes
 * - stage_write.c: proposals, on which pending record changes piggyback */
#ifndef LINERA_KV_STORE_DURABLE_STAGE_INTERNAL_H
#define LINERA_KV_STORE_DURABLE_STAGE_INTERNAL_H

#include "kv/store/durable/durable_latch.h"
#include "kv/store/durable/stage.h"

struct stage {
    struct list pending;
    struct buf  split_keys; /* sized; a split was refused at these, so new parts end there */
    uint64_t    split_until_us;
    void (*urgent)(void *ctx);
    void              *urgent_ctx;
    struct stage_stats stats;
};

/* ---- stage_record.c ---- */

void stage_init(struct evaluator *e);
void stage_deinit(struct evaluator *e);
bool stage_has_bug(const struct evaluator *e, enum stage_bug bug);

/* Append the writes that make the record match the state. */
status staged_encode(struct evaluator *e, const struct durable_latch *p, struct engine_batch *out)
    MUST_CHECK;

/* A part prevents a range split at `key`. A busy range always has parts, so end the next ones at
 * that key, to let the next attempt succeed. */
void stage_avoid_key(struct evaluator *e, slice key);
/* The record is older than KV_DECISION_US. Delete it if it is a refusal, or the marker of a
 * transaction whose parts are all resolved. */
void stage_expire(struct evaluator *e, struct durable_latch *p);
/* Recovery or pending changes should run immediately. */
void stage_signal_urgent(const struct evaluator *e);

/* ---- stage_write.c ---- */

/* Writes of a proposal. Several may share one. */
struct stage_entry {
    struct replicator_proposal *proposal;
    slice                       key;   /* any key of the range */
    struct engine_batch        *batch; /* the proposal's */
    struct latch               *latch; /* NULL: it writes no versions of its own */
};

/* replicator_propose_all(), with the pending changes of each range appended to its batch. */
void MAY_YIELD   stage_propose(struct evaluator *e, struct replicator_proposal *all, size_t count,
                               const struct stage_entry *entries, size_t entry_count);
/* Propose the pending changes of the range of `p`, or wait for the entry that already carries its
 * change. Errors as replicator_propose(). */
status MAY_YIELD stage_write_part(struct evaluator *e, const struct durable_latch *p) MUST_CHECK;
/* The `force_apply` callback of struct latches. */
status MAY_YIELD stage_force_apply(void *evaluator, struct latch *latch) MUST_CHECK;

#endif

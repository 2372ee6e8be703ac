/* lib/kv/store/durable/stage.h: the store's side of parallel commits
 * (docs/design/06-transactions.md). gateway/kv_parallel.h describes the whole protocol.
 *
 * A *part* is a run of a write set's keys in one span of a range. It is *staged* when its record is
 * replicated. The record holds the writes, a timestamp, and the first keys of other parts, so that
 * all parts can be reached from any one. A transaction has committed if and only if all its parts
 * are staged. Its commit timestamp is the highest of theirs.
 *
 * Until a store learns the decision, a reader waits for the part's latch if its uncertainty limit
 * is at or above the part's timestamp. The decision to commit *opens* the latch, which then serves
 * readers (store/eval/latch.h). A later Raft entry of the range *resolves* the part: its versions
 * are written, and a *commit marker* replaces its record. A probe that finds no part writes a
 * *refusal*, so that the part can no longer be staged.
 *
 * Invariants. tests/unit/kv/commits/staged.txt scripts lost coordinators, late parts and new
 * leases, for 2 to 4. tests/sim/test_cluster_txn.c checks only the effect of all five: histories
 * satisfy their isolation level. tests/models/parallel_commit.pml models the protocol.
 * 1. A part is proposed only after all locks of the transaction were confirmed under its latch, and
 *    after the reads were validated up to its timestamp, unless another part does that.
 * 2. A part that may be staged stays latched until its decision is known here, or the lease ends.
 * 3. A probe stores a refusal before it reports a part as missing. The refusal is kept until a late
 *    request for that part can no longer be accepted.
 * 4. A resolved part keeps a commit marker until all parts are resolved.
 * 5. In a range's Raft log, the versions of a part precede every later write of its keys. */
#ifndef LINERA_KV_STORE_DURABLE_STAGE_H
#define LINERA_KV_STORE_DURABLE_STAGE_H

#include "kv/store/eval/eval.h"

struct load;

/* ---- staging ---- */

/* Split the writes into parts, and stage all concurrently. If other stores have parts, a conflict
 * with an undecided latch returns STAGE_BUSY, because waiting could deadlock. So does a refusal.
 * OUTCOME_UNKNOWN: all may be staged. After any other error, some part will never be staged. *load
 * may be NULL, or become NULL during a wait when the node stops. */
status MAY_YIELD stage_writes(struct evaluator *e, struct store_writes *s, struct load *const *load)
    MUST_CHECK;

/* ---- decisions ---- */

/* The transaction has committed at `ts`, or has aborted (0). Its local keys are served immediately.
 * The records are updated by the next Raft entry of their range, or by stage_write_due(). */
status MAY_YIELD stage_decide(struct evaluator *e, uint64_t txn_id, hlc_ts ts) MUST_CHECK;

/* Whether the part at `key`, if there is one, has its versions written. Valid only if the key's
 * lease has been held since before stage_await(). */
bool             stage_is_resolved(const struct evaluator *e, uint64_t txn_id, slice key);
/* Wait until the records at `key` are read, after a lease has begun. */
status MAY_YIELD stage_await(struct evaluator *e, slice key) MUST_CHECK;
/* Wait for the decision of the part at `key`, if there is one. *committed is also false for a part
 * whose marker was deleted; replicator_outcome() remembers those. */
status MAY_YIELD stage_outcome(struct evaluator *e, uint64_t txn_id, slice key, bool *committed)
    MUST_CHECK;

/* A pending record change waits for another entry of its range, until it is *due*: it is old, or
 * delays a split, or one of the next two functions has hastened it. */
void           stage_hasten_part(struct evaluator *e, uint64_t txn_id, slice key);
/* A follower waits for the versions in the span. Signals the listener of stage_on_urgent(). */
void           stage_hasten_span(struct evaluator *e, struct kv_span span);
/* Propose an entry for each range with a change that is due. Changes that fail stay pending. */
void MAY_YIELD stage_write_due(struct evaluator *e);

/* All parts are resolved, and the coordinator knows the decision: delete the local markers. */
void stage_forget(struct evaluator *e, uint64_t txn_id);
/* All parts are resolved, but the coordinator may still probe for KV_DECISION_US. */
void stage_note_all_resolved(struct evaluator *e, uint64_t txn_id);

/* ---- recovery ---- */

/* Report the state of the part at `key`, in `a`. A missing part can no longer be staged. Valid only
 * if the lease is still held afterwards. SERIALIZATION, OUTCOME_UNKNOWN: retry. */
status MAY_YIELD stage_probe(struct evaluator *e, uint64_t txn_id, slice key, struct arena *a,
                             struct stage_probe *out) MUST_CHECK;

/* `fn` is called when recovery or pending changes should run immediately. It must not yield. NULL
 * removes the listener. */
void stage_on_urgent(struct evaluator *e, void (*fn)(void *ctx), void *ctx);

struct stage_stats {
    uint64_t parts;        /* that were staged here */
    uint64_t pushed, busy; /* per-store write sets */
    uint64_t passed;       /* writes that have passed an open latch */
    uint64_t carried;      /* record changes that piggybacked on another entry */
    uint64_t entries;      /* proposed only to change records */
    uint64_t probes, refusals;
};
const struct stage_stats *stage_stats(const struct evaluator *e);

#endif

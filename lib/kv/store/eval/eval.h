/* lib/kv/store/eval/eval.h: the evaluator, a store's MVCC concurrency control. It runs requests
 * against the latches, the lock table, the timestamp cache and the engine, and proposes writes to
 * the replicator. It corresponds to CockroachDB's concurrency manager and batch evaluation.
 *
 * One evaluator serves all ranges of the store. All its state is indexed by key, so a split
 * transfers nothing. The caller finds the lease before a request, and checks afterwards that it is
 * still held; kv_local.c does both.
 *
 * Three rules keep reads and writes consistent. eval_write_latched() asserts rule 3, and that the
 * latch has the timestamp of the write. No assertion covers rule 1.
 * 1. A read at ts is recorded before it reads the engine: in the timestamp cache, or in a running
 *    scan's *guard*, which writers also check. It waits for writes in flight up to its uncertainty
 *    limit: `read->limit`, lowered by the observed timestamp, but not below ts. Reads at a closed
 *    timestamp are neither recorded nor wait, and `untracked` reads are not recorded.
 * 2. A write takes its latch, fixes its timestamp above all recorded reads of its keys by other
 *    transactions, confirms its transaction's locks, refreshes its reads up to that timestamp, and
 *    is then proposed. The latch is held until the write is applied.
 * 3. The clock is at or above every commit timestamp before the write is proposed. So a client that
 *    reads the clock after an acknowledgement reads above the write. */
#ifndef LINERA_KV_STORE_EVAL_EVAL_H
#define LINERA_KV_STORE_EVAL_EVAL_H

#include "base/arena.h"
#include "hlc/hlc.h"
#include "kv/store/eval/latch.h"
#include "kv/lock/lock_table.h"
#include "kv/store/eval/tscache.h"
#include "kv/to_store.h"

struct evaluator;

/* Called when a batch is applied here that no commit of this evaluator has proposed. Must not
 * yield. */
typedef void eval_applied_fn(void *ctx, slice encoded_batch);
/* Passes on an event of struct replicator_events. The listener must update the lock table. */
typedef void eval_lease_fn(void *ctx, const struct lease_event *e);

/* Called when a write has its latch but no timestamp yet: invalidate its keys at followers that
 * hold read leases, and raise *ts above their reads. CANCELLED. */
typedef status MAY_YIELD eval_invalidate_fn(void *ctx, const struct latch *latch, hlc_ts *ts);

/* Callbacks from the evaluator to the rest of its store. */
struct eval_listener {
    eval_applied_fn    *applied;
    eval_invalidate_fn *invalidate;
    eval_lease_fn      *lease_begins, *lease_continues, *lease_ends;
    bool (*is_announcing)(void *ctx, slice start, slice end);
    void *ctx;
};

/* Both structs are copied. May yield, because it reads the GC threshold. */
status MAY_YIELD eval_open(struct env *env, const struct kv_options *options,
                           const struct eval_listener *listener, struct evaluator **out) MUST_CHECK;
/* No request may be running. Stops garbage collection. Accepts NULL. */
void MAY_YIELD   eval_close(struct evaluator *e);

struct env        *eval_env(const struct evaluator *e);
struct lock_table *eval_locks(const struct evaluator *e);

/* ---- reads ---- */

/* Read the newest version of `key` up to the uncertainty limit (read_rules.h). If out->ts is above
 * read->ts, the version is uncertain, and the reader must advance its timestamp to out->ts. *out is
 * borrowed, as from engine_get().
 *
 * If read->ts is below the GC threshold, the error is SERIALIZATION. With `as_of` it is
 * INVALID_PARAMETER_VALUE, or WRONG_STATE while the cluster keeps no history. */
status MAY_YIELD eval_get(struct evaluator *e, const struct kv_read *read, slice key, uint64_t hash,
                          struct engine_value *out) MUST_CHECK;

/* Read the newest version, for the holder of the key's lock. */
status MAY_YIELD eval_get_newest(struct evaluator *e, slice key, uint64_t hash,
                                 struct engine_value *out) MUST_CHECK;

/* The same for a key that has a value at `seen`. If that version is still the newest, *out may lack
 * its value, and may have any timestamp between the version's and `seen`. */
status MAY_YIELD eval_get_newest_seen(struct evaluator *e, slice key, uint64_t hash, hlc_ts seen,
                                      struct engine_value *out) MUST_CHECK;

/* Record a point read without reading. */
void eval_note_read(struct evaluator *e, uint64_t hash, hlc_ts ts, uint64_t txn_id);

status MAY_YIELD eval_scan(struct evaluator *e, const struct kv_read *read, struct kv_scan *scan)
    MUST_CHECK;

/* Record a read of the scan's whole span, and wait for its writes in flight. Until the caller
 * yields, the engine and *out then contain everything that the scan may see. Errors as
 * eval_scan(). */
struct scan_source;
status MAY_YIELD eval_prepare_scan(struct evaluator *e, const struct kv_read *read,
                                   const struct kv_scan *scan, struct scan_source *out) MUST_CHECK;

/* Find a write to a key of the spans in (from, to], and record the spans as read at
 * `to`. The transaction's own writes in flight are ignored. A `from` below the GC threshold counts
 * as a change. */
status MAY_YIELD eval_refresh(struct evaluator *e, uint64_t txn_id, const struct kv_span *spans,
                              size_t count, hlc_ts from, hlc_ts to, struct key_change *change)
    MUST_CHECK;
/* The same for kv_revalidate(). A `from` below the spans' history counts as a change. */
status MAY_YIELD eval_revalidate(struct evaluator *e, const struct kv_read *read,
                                 const struct kv_span *spans, size_t count, hlc_ts from,
                                 struct key_change *change) MUST_CHECK;

/* Estimate the size of the span's live keys, in bytes. */
status MAY_YIELD eval_span_size(struct evaluator *e, slice start, slice end, uint64_t *size)
    MUST_CHECK;

/* ---- writes ---- */

struct eval_commit {
    struct range_lease         lease; /* of the range that contains the whole write set */
    struct latch               latch; /* the keys of the write set, as points and spans */
    uint64_t                   txn_id;
    hlc_ts                     ts; /* in: lower bound, 0: now. Out: the commit timestamp */
    /* Validates the reads from read_ts up to `ts`. NULL: no validation is needed. */
    hlc_ts                     read_ts;
    kv_validate_fn            *validate;
    /* Confirms the locks, once the latch is held and the timestamp is fixed. A transaction that
     * gets one of the locks later waits for these writes, and sees them. NULL: there is nothing to
     * confirm. */
    kv_confirm_fn             *confirm;
    void                      *validate_arg;   /* for both */
    bool                       check_versions; /* read the newest versions, and commit above them */
    kv_encode_fn              *encode;
    void                      *encode_arg;
    const struct write_tables *tables;               /* ingested instead of `encode`; may be NULL */
    const struct commit_decision *decision;          /* set if other ranges have prepared parts */
    struct engine_batch          *batch;             /* the caller's scratch batch; empty */
    bool                          pushed, refreshed; /* out, for statistics */
    bool refused; /* out: the lease refused the proposal, which will never apply */
};

/* Commit a whole transaction in one batch. SERIALIZATION: its read set has changed, or the lease
 * has ended; nothing was written. OUTCOME_UNKNOWN. CANCELLED only before the batch is proposed. */
status MAY_YIELD eval_commit(struct evaluator *e, struct eval_commit *c) MUST_CHECK;

/* ---- two-phase commit ----
 *
 * A *part* is the write set of one range, and the *anchor* is the part with the first key. All
 * other parts are prepared: their keys are latched, their timestamp is fixed, and their writes are
 * replicated as a record. The anchor's commit is the decision (docs/design/05-replication.md). A
 * new leaseholder takes the latches of all prepared records before it serves. */

/* Prepare a part. c->encode is ignored: `batch` has the writes, with arbitrary timestamps. On
 * success c->ts is the lowest timestamp at which the part may commit, and the latch stays until
 * eval_resolve() or the end of the lease. Errors as eval_commit(). No latch is held after an error,
 * except after OUTCOME_UNKNOWN, when the record may exist. `extra_us` postpones the part's recovery. */
status MAY_YIELD eval_prepare(struct evaluator *e, struct eval_commit *c, slice anchor, slice batch,
                              uint64_t extra_us) MUST_CHECK;
/* Resolve the part whose first key is `key`: write its versions at the commit timestamp `ts`, or
 * discard them if `ts` is 0. Idempotent. SERIALIZATION: the lease has moved. */
status MAY_YIELD eval_resolve(struct evaluator *e, const struct range_lease *lease, slice key,
                              uint64_t txn_id, hlc_ts ts) MUST_CHECK;

/* Return the decision. If there is none, record "not committed", so that the transaction can no
 * longer commit. */
status MAY_YIELD eval_decide(struct evaluator *e, const struct range_lease *lease, slice anchor,
                             uint64_t txn_id, bool *committed, hlc_ts *ts) MUST_CHECK;
/* Wait until every proposal under the lease is applied, including those abandoned because of full
 * disks. Errors as replicator_propose(). */
status MAY_YIELD eval_drain_log(struct evaluator *e, const struct range_lease *lease) MUST_CHECK;
/* All parts are resolved and the coordinator knows the outcome, so the decision may be deleted. */
void             eval_forget_decision(struct evaluator *e, slice anchor, uint64_t txn_id);
/* All parts are resolved, but the coordinator may still query the decision. */
void             eval_note_all_resolved(struct evaluator *e, slice anchor, uint64_t txn_id);

/* Whether the store has any durable latch or decision. */
bool             eval_has_records(const struct evaluator *e);
/* Delete the records of decisions that are no longer needed. */
status MAY_YIELD eval_sweep_decisions(struct evaluator *e) MUST_CHECK;

/* ---- counters ---- */

/* The new value is durable on return. NUMERIC_OUT_OF_RANGE: nothing changed. CORRUPT: the key does
 * not hold a counter. Other errors as eval_commit(). */
status MAY_YIELD eval_increment(struct evaluator *e, const struct range_lease *lease,
                                struct kv_increment *i) MUST_CHECK;

/* Read the newest value of a counter. *found is false if it has none. */
status MAY_YIELD eval_counter_get(struct evaluator *e, slice key, int64_t *value, bool *found)
    MUST_CHECK;

/* ---- garbage collection ---- */

/* Start the background fiber. `oldest` is called before each round. */
status         eval_gc_start(struct evaluator *e, kv_oldest_read_fn *oldest, void *ctx) MUST_CHECK;
/* Returns when the fiber has ended. */
void MAY_YIELD eval_gc_stop(struct evaluator *e);
/* Run one round now, up to `threshold`: for tests, and for stores that are low on disk space. */
status MAY_YIELD eval_gc_run(struct evaluator *e, hlc_ts threshold) MUST_CHECK;
/* The GC threshold of keys without history. */
hlc_ts           eval_gc_threshold(const struct evaluator *e);

/* As the functions of kv/retention.h. */
void             eval_await_retention(struct evaluator *e, struct env_cond *wanted);
bool             eval_wants_retention(const struct evaluator *e);
void             eval_set_retention(struct evaluator *e, struct retention *r);
status MAY_YIELD eval_raise_thresholds(struct evaluator *e, struct kv_span span, hlc_ts *threshold)
    MUST_CHECK;
hlc_ts eval_threshold_limit(struct evaluator *e);

struct eval_stats {
    uint64_t commits, gc_dropped;
    uint64_t latches, prepared; /* current: writes in flight, and prepared parts */
};
void eval_stats(const struct evaluator *e, struct eval_stats *out);

#endif

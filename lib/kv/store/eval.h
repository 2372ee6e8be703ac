/* lib/kv/store/eval.h: the evaluator of a store: runs requests for keys whose lease the store holds
 * against latches, locks, timestamp cache and engine, and hands writes to the replicator.
 *
 * There is one evaluator for all ranges of the store. All its state is kept by key, so a split has
 * nothing to hand over. The caller finds the lease before a request, and checks afterwards that it
 * is still held: kv_local.c does both.
 *
 * The rules that make reads and writes at timestamps agree:
 *  1. A read at ts is recorded (timestamp cache, or the guard of a scan under way) before it looks,
 *     and waits for writes in flight at or below ts.
 *  2. A write takes its latch, then fixes its timestamp above every recorded read of others on its
 *     keys, then refreshes what its transaction has read up to there, then is proposed. The latch
 *     is held until it is applied.
 *  3. The clock is at or above every commit timestamp before the write is proposed, so a client
 *     that asks the clock after an acknowledgement reads above it. */
#ifndef LINERA_KV_STORE_EVAL_H
#define LINERA_KV_STORE_EVAL_H

#include "base/arena.h"
#include "hlc/hlc.h"
#include "kv/store/latch.h"
#include "kv/lock/lock_table.h"
#include "kv/store/tscache.h"
#include "kv/to_store.h"

struct evaluator;

/* A batch was applied here that no commit of this evaluator has proposed. Must not yield. */
typedef void eval_applied_fn(void *ctx, slice encoded_batch);
/* An event of struct replicator_events, passed on. The lock table is the listener's to update. */
typedef void eval_lease_fn(void *ctx, const struct lease_event *e);

/* A write has its latch and no timestamp yet: stop the reads of its keys at other stores, and raise
 * *ts above them. CANCELLED. */
typedef status MAY_YIELD eval_warn_fn(void *ctx, const struct latch *latch, hlc_ts *ts);

/* What the evaluator tells the rest of its store. */
struct eval_listener {
    eval_applied_fn *applied;
    eval_warn_fn    *warn;
    eval_lease_fn   *lease_begins, *lease_continues, *lease_ends;
    bool (*is_announcing)(void *ctx, slice start, slice end);
    void *ctx;
};

/* Both structs are copied. May yield: reads the GC threshold. */
status MAY_YIELD eval_open(struct env *env, const struct kv_options *options,
                           const struct eval_listener *listener, struct evaluator **out) MUST_CHECK;
/* No request may be running. Stops garbage collection. Accepts NULL. */
void MAY_YIELD   eval_close(struct evaluator *e);

struct env        *eval_env(const struct evaluator *e);
struct lock_table *eval_locks(const struct evaluator *e);

/* ---- reads ---- */

/* The newest version of `key` at or below read->limit. When out->ts is above read->ts it is
 * uncertain whether the reader must see it: the reader moves its timestamp up to out->ts. *out is
 * borrowed as engine_get() says. read->ts below the GC threshold: SERIALIZATION; with `as_of`,
 * INVALID_PARAMETER_VALUE, or WRONG_STATE while the cluster keeps no history. */
status MAY_YIELD eval_get(struct evaluator *e, const struct kv_read *read, slice key, uint64_t hash,
                          struct engine_value *out) MUST_CHECK;

/* The newest version there is, for the holder of the key's lock. */
status MAY_YIELD eval_get_newest(struct evaluator *e, slice key, uint64_t hash,
                                 struct engine_value *out) MUST_CHECK;

/* The same for a key that has a value at `seen`. If that version is still the newest, *out may lack
 * its value, and have a timestamp between the version's and `seen`. */
status MAY_YIELD eval_get_newest_seen(struct evaluator *e, slice key, uint64_t hash, hlc_ts seen,
                                      struct engine_value *out) MUST_CHECK;

/* Record a point read without reading. */
void eval_note_read(struct evaluator *e, uint64_t hash, hlc_ts ts, uint64_t txn_id);

status MAY_YIELD eval_scan(struct evaluator *e, const struct kv_read *read, struct kv_scan *scan)
    MUST_CHECK;

/* Record a read of the scan's whole span, and wait for its writes. Until the caller yields, the engine
 * and *out then have all that the scan may see. Errors as eval_scan(). */
struct scan_source;
status MAY_YIELD eval_prepare_scan(struct evaluator *e, const struct kv_read *read,
                                   const struct kv_scan *scan, struct scan_source *out) MUST_CHECK;

/* Whether anything in the spans has changed in (from, to]; records them as read at `to`. What the
 * transaction itself is writing does not count. `from` below the GC threshold counts as a change. */
status MAY_YIELD eval_refresh(struct evaluator *e, uint64_t txn_id, const struct kv_span *spans,
                              size_t count, hlc_ts from, hlc_ts to, bool *changed) MUST_CHECK;

/* About how many bytes the live keys of the span take. */
status MAY_YIELD eval_span_size(struct evaluator *e, slice start, slice end, uint64_t *size)
    MUST_CHECK;

/* ---- writes ---- */

struct eval_commit {
    struct range_lease lease; /* of the range that has the whole write set */
    struct latch       latch; /* points and spans set: the write set */
    uint64_t           txn_id;
    hlc_ts             ts; /* in: the lowest that will do, 0: now. Out: the commit timestamp */
    /* What was read at read_ts is proved up to `ts`; NULL: it need not be. */
    hlc_ts             read_ts;
    kv_prove_fn       *prove;
    /* Asked when the latch is held and the timestamp is fixed. A transaction that gets one of the
     * locks later waits for these writes, and sees them. NULL: there is nothing to confirm. */
    kv_confirm_fn     *confirm;
    void              *prove_arg; /* of both */
    bool          check_versions; /* the newest versions are not known: read them and go above */
    kv_encode_fn *encode;
    void         *encode_arg;
    const struct write_tables    *tables;   /* then nothing is encoded; NULL: there are none */
    const struct commit_decision *decision; /* the transaction has prepared parts elsewhere */
    struct engine_batch          *batch;    /* empty; scratch of the caller */
    bool                          pushed, refreshed; /* out, for counting */
    bool refused; /* out: the lease did not take the proposal, which will never apply */
};

/* Commit a whole transaction in one batch. SERIALIZATION: what it has read has changed, or the
 * lease is gone; nothing was written. OUTCOME_UNKNOWN. CANCELLED only before the batch
 * is proposed. */
status MAY_YIELD eval_commit(struct evaluator *e, struct eval_commit *c) MUST_CHECK;

/* ---- parts of a write set -----------------------------------------------------------------------
 * A write set in several ranges is prepared in all of them except the range of its first key, the
 * anchor: its keys are latched, its timestamp is fixed, and its writes are replicated as a record.
 * The anchor's commit is the decision (docs/design/05-replication.md). A new leaseholder takes the
 * latches of all prepared records before it serves. */

/* Prepare a part. c->encode is not used: `batch` has the writes, with any timestamps. On success
 * c->ts is the lowest at which it may commit, and the latch stays until eval_resolve() or the end
 * of the lease. Errors as eval_commit(); nothing is held then, but after OUTCOME_UNKNOWN the record
 * may be there. */
status MAY_YIELD eval_prepare(struct evaluator *e, struct eval_commit *c, slice anchor, slice batch)
    MUST_CHECK;
/* End the part whose first key is `key`: the transaction has committed at `ts`, so write its
 * versions, or has not (0), so drop them. Does nothing if that was done before. SERIALIZATION: the
 * lease has moved. */
status MAY_YIELD eval_resolve(struct evaluator *e, const struct range_lease *lease, slice key,
                              uint64_t txn_id, hlc_ts ts) MUST_CHECK;

/* The decision. If there is none, records "not committed", so that the transaction can no longer
 * commit. */
status MAY_YIELD eval_decide(struct evaluator *e, const struct range_lease *lease, slice anchor,
                             uint64_t txn_id, bool *committed, hlc_ts *ts) MUST_CHECK;
/* Wait until all that was proposed under the lease is applied, also what its proposer has given up
 * on full disks. Errors as replicator_propose(). */
status MAY_YIELD eval_drain_log(struct evaluator *e, const struct range_lease *lease) MUST_CHECK;
/* All parts are resolved and the coordinator knows the outcome: the decision is no longer
 * needed. */
void             eval_forget_decision(struct evaluator *e, slice anchor, uint64_t txn_id);
/* All parts are resolved, but the coordinator may still ask for the decision. */
void             eval_note_told(struct evaluator *e, slice anchor, uint64_t txn_id);

/* Whether there are parts or decisions here at all. */
bool             eval_has_records(const struct evaluator *e);
/* Delete the records of decisions that are no longer needed. */
status MAY_YIELD eval_sweep_decisions(struct evaluator *e) MUST_CHECK;

/* ---- counters ---- */

/* Durable when it returns. NUMERIC_OUT_OF_RANGE: nothing changed. CORRUPT: the key holds something
 * else. Others as eval_commit(). */
status MAY_YIELD eval_increment(struct evaluator *e, const struct range_lease *lease,
                                struct kv_increment *i) MUST_CHECK;

/* The newest value of a counter; *found is false when there is none. */
status MAY_YIELD eval_counter_get(struct evaluator *e, slice key, int64_t *value, bool *found)
    MUST_CHECK;

/* ---- garbage collection ---- */

/* Start the background fiber. `oldest` is asked before each round. */
status         eval_gc_start(struct evaluator *e, kv_oldest_read_fn *oldest, void *ctx) MUST_CHECK;
/* Returns when the fiber has ended. */
void MAY_YIELD eval_gc_stop(struct evaluator *e);
/* Run one round now, as far as `oldest` allows: for tests, and for stores with little room. */
status MAY_YIELD eval_gc_run(struct evaluator *e, hlc_ts threshold) MUST_CHECK;
/* Of the keys without history. */
hlc_ts           eval_gc_threshold(const struct evaluator *e);

/* As the functions of kv/retention.h. */
void             eval_await_retention(struct evaluator *e, struct env_cond *wanted);
void             eval_set_retention(struct evaluator *e, struct retention *r);
status MAY_YIELD eval_raise_thresholds(struct evaluator *e, struct kv_span span, hlc_ts *threshold)
    MUST_CHECK;
hlc_ts eval_threshold_limit(struct evaluator *e);

struct eval_stats {
    uint64_t commits, latch_waits, gc_rounds, gc_dropped, garbage_queued;
    uint64_t latches, prepared; /* now: writes in flight, and writes of undecided transactions */
};
void eval_stats(const struct evaluator *e, struct eval_stats *out);

#endif

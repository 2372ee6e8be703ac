/* lib/kv/store/eval/eval_internal.h: struct evaluator, and the functions that the evaluator's files
 * share. */
#ifndef LINERA_KV_STORE_EVAL_EVAL_INTERNAL_H
#define LINERA_KV_STORE_EVAL_EVAL_INTERNAL_H

#include "kv/store/durable/stage_internal.h"
#include "range/replica/gc_threshold.h"

/* A running scan. Writers treat its whole span as read from the start. The timestamp cache gets the
 * exact span when the scan ends. */
struct scan_guard {
    struct list link;
    slice       start, end;
    hlc_ts      ts;
    uint64_t    owner;
};

/* A key whose older versions are garbage once the GC threshold reaches `ts`. */
struct garbage {
    struct garbage *next;
    hlc_ts          ts;
    uint32_t        key_size;
    char            key[];
};

enum { GARBAGE_MAX = 1 << 20 }; /* queue entries; beyond this, a full sweep takes over */

struct eval_gc {
    struct own_thresholds own;         /* reads below them are refused */
    hlc_ts                saved;       /* the durable value of own.newest */
    bool                  kept_is_new; /* own.kept is not durable yet, or the engine lacks it */
    hlc_ts                written;     /* no version is above it, unless `has_written` */
    bool                  has_written;
    struct env_mutex      mutex; /* held during a round */
    struct garbage       *first, **last;
    size_t                count;
    bool                  sweep; /* visit every key, from `sweep_at` */
    bool                  sweep_again;
    bool                  applied; /* writes were applied as a follower since the last round */
    struct buf            sweep_at;
    struct fiber         *fiber;
    bool                  stopping;
    struct env_cond       wake;
    kv_oldest_read_fn    *oldest;
    void                 *oldest_ctx;
};

/* store/eval/history_check.c */
struct eval_history {
    struct retention     retention;
    struct threshold_map doubts; /* times of clears that are newer than the retention; else 0 */
    struct env_cond      renewed;
    struct env_cond     *wanted; /* of kv_await_retention() */
};

enum { RECORD_DECISION = 'd' };

/* The decision of a two-phase commit, at its anchor range. */
struct decision {
    struct list   link;
    struct arena *arena;
    uint64_t      txn_id;
    slice         anchor;
    slice        *parts;
    size_t        part_count;
    hlc_ts        ts; /* 0: it has aborted */
    hlc_ts        made;
    uint64_t      looked_us;
    bool          is_resolved_everywhere; /* its parts know it; its coordinator may not */
    bool          done, sweeping;
    /* This is only a placeholder: a proposal of the record was abandoned, and may still apply. */
    bool          is_doubtful;
};

/* A span whose lease has begun and whose records are not read yet. */
struct restoring {
    struct list link;
    bool        ended; /* the lease has ended meanwhile */
    slice       start, end;
};

/* A transaction that is being decided. It lives on the deciding fiber's stack. */
struct deciding {
    struct list link;
    uint64_t    txn_id;
};

struct evaluator {
    struct env                *env;
    struct hlc                *clock;
    struct engine             *engine;
    struct replicator         *replicator;
    struct replicator_events   events;
    struct eval_options        options;
    struct eval_listener       listener;
    struct latches             latches;
    struct lock_table         *locks;
    struct tscache            *tscache;
    struct list                guards;
    /* Clock readings from this timestamp on are at or above every write that was acknowledged
     * before them: see uncertainty_limit(). */
    hlc_ts                     certain_from;
    struct list                decisions, deciding, doubts;
    struct list                restoring;
    struct route_map          *unrestored; /* an index of those that have not ended */
    struct durable_latch_table durable;
    struct env_cond            restore, restored, resolved;
    struct fiber              *restorer;
    bool                       closing;
    struct stage               stage;
    struct eval_gc             gc;
    struct eval_history        history;
    struct eval_stats          stats;
    struct fast_path          *fast; /* owned by the store */
};

/* ---- eval_commit.c ---- */
/* With the latch held: fix the timestamp, confirm the locks, validate the reads, encode,
 * propose. */
status MAY_YIELD eval_write_latched(struct evaluator *e, struct eval_commit *c) MUST_CHECK;
void             eval_note_garbage(struct evaluator *e, const struct eval_commit *c);

status eval_reads_changed(const struct key_change *c) MUST_CHECK;

/* ---- eval_in_doubt.c ---- */
/* The latch's proposal has an unknown outcome. Hold a copy of the latch until the proposal is
 * applied or can no longer apply under this lease. */
void MAY_YIELD eval_keep_latch(struct evaluator *e, const struct latch *latch);
/* Call when `closing` is set. */
void MAY_YIELD eval_end_doubts(struct evaluator *e);

/* ---- eval_prepare.c ---- */
enum { EVAL_DECIDE_WITHIN_US = 30 * 1000 * 1000 }; /* from the first part to the commit */
/* The error of a commit that comes too late for one of its parts. */
status           eval_given_up(void) MUST_CHECK;
/* eval_write_latched() for the anchor, unless a decision already exists. */
status MAY_YIELD eval_commit_decision(struct evaluator *e, struct eval_commit *c) MUST_CHECK;
status           eval_encode_decision(const struct eval_commit *c) MUST_CHECK;
/* Load a decision from the value of its record. CORRUPT. */
status eval_restore_decision(struct evaluator *e, slice anchor, uint64_t txn_id, slice value)
    MUST_CHECK;
void eval_drop_decisions(struct evaluator *e, slice start, slice end);

/* ---- restore_records.c ---- */
status           eval_restorer_start(struct evaluator *e) MUST_CHECK;
void MAY_YIELD   eval_restorer_stop(struct evaluator *e);
void             eval_restore(struct evaluator *e, slice start, slice end);
bool             eval_may_split(void *ctx, slice key);
void             eval_drop_records(struct evaluator *e, slice start, slice end);
status MAY_YIELD eval_await_restored(struct evaluator *e, slice start, slice end) MUST_CHECK;

/* Wait until the span's records are read after its lease has begun. An empty `end` is unbounded,
 * and {key, key} is a single key. */
static inline status eval_await_span(struct evaluator *e, slice start, slice end)
{
    return LIKELY(list_empty(&e->restoring)) ? STATUS_OK : eval_await_restored(e, start, end);
}

static inline status eval_await_key(struct evaluator *e, slice key)
{
    return eval_await_span(e, key, key);
}

status MAY_YIELD eval_await_latch(struct evaluator *e, const struct latch *latch) MUST_CHECK;

/* Whether GC may have dropped versions that a read at `ts` needs, for a key without history. */
static inline bool eval_is_too_old(const struct evaluator *e, hlc_ts ts)
{
    return UNLIKELY(ts < e->gc.own.newest || ts < e->replicator->received_threshold);
}

status eval_too_old(void) MUST_CHECK;

/* Load the GC thresholds; and free the queue. */
status eval_gc_init(struct evaluator *e) MUST_CHECK;
void   eval_gc_deinit(struct evaluator *e);
/* A version of `key` was written at `ts`. Older versions are garbage once no reader is below it. */
void   eval_gc_note(struct evaluator *e, slice key, hlc_ts ts);
/* The same for more keys than the queue should hold. */
void   eval_gc_want_sweep(struct evaluator *e);

/* ---- store/eval/history_check.c ---- */
void             eval_history_init(struct evaluator *e);
void             eval_history_deinit(struct evaluator *e);
/* For replicator_events.clears. */
void             eval_note_clear(void *evaluator, slice start, slice end);
/* Whether eval_check_history() would wait. */
bool             eval_history_is_in_doubt(const struct evaluator *e, struct kv_span span);
/* The oldest timestamp at which the span can be read, unless it is in doubt. */
hlc_ts           eval_oldest_readable(const struct evaluator *e, struct kv_span span);
/* Check that all versions exist that a read of the span at `ts` needs. Versions may be dropped
 * during any yield, so call this after the read. INVALID_PARAMETER_VALUE: some are gone;
 * WRONG_STATE instead while the cluster keeps no history. CONNECTION_FAILURE: the retention did not
 * arrive in time. */
status MAY_YIELD eval_check_history(struct evaluator *e, struct kv_span span, hlc_ts ts) MUST_CHECK;

#endif

/* lib/kv/store/stage.h: the staged parts of parallel commits at one store
 * (docs/design/06-transactions.md).
 *
 * A *part* is a run of a write set's keys in one range. It is *staged* when its record is
 * replicated: the writes, a timestamp, and the first keys of further parts. Following these keys
 * from any part leads to all parts. A transaction has committed if and only if all its parts are
 * staged, and its timestamp is the highest of theirs.
 *
 * Invariants:
 * 1. A part is proposed only after all locks of the transaction were confirmed under its latch, and
 *    after the reads were proved up to its timestamp, unless another part has to do that.
 * 2. A part that may be staged is latched until its verdict is known here, or the lease ends.
 * 3. A part is called missing only when a record refuses it, for longer than it can arrive.
 * 4. A part that has its versions written leaves a marker until all parts have.
 * 5. In the log of a range the versions of a part precede every later write of its keys. */
#ifndef LINERA_KV_STORE_STAGE_H
#define LINERA_KV_STORE_STAGE_H

#include "kv/store/eval.h"

struct load;

/* Planted bugs, for eval_options.bugs. Each leaves out a step. Only where LINERA_DEBUG is. */
enum stage_bug {
    STAGE_BUG_NO_PROOF = 1 << 0,     /* a part that was pushed does not prove the reads */
    STAGE_BUG_NO_CONFIRM = 1 << 1,   /* the locks are not confirmed */
    STAGE_BUG_OWN_TS = 1 << 2,       /* a part commits at its own timestamp */
    STAGE_BUG_NO_VALUES = 1 << 3,    /* reads pass an open latch without its values */
    STAGE_BUG_NO_RESTORE = 1 << 4,   /* a new leaseholder does not latch staged parts */
    STAGE_BUG_NO_REFUSAL = 1 << 5,   /* a part that was found missing is staged later */
    STAGE_BUG_NO_MARKER = 1 << 6,    /* a resolved part leaves no marker */
    STAGE_BUG_EARLY_FORGET = 1 << 7, /* markers go before all parts are resolved */
    STAGE_BUG_NO_FOLLOW = 1 << 8,    /* recovery looks at one part only */
    STAGE_BUG_NO_PROBE = 1 << 9,     /* a lost answer counts as "not committed" */
    STAGE_BUG_NO_ORDER = 1 << 10,    /* a write that has passed a latch goes before its versions */
};

/* ---- staging ---- */

struct stage_piece {
    slice batch; /* of the share's */
    bool  is_staged;
};

enum stage_result {
    STAGE_MOVED,    /* nothing was done: some key's lease is not here */
    STAGE_BUSY,     /* nothing was done: a latch is in the way */
    STAGE_PROPOSED, /* see the pieces; one that is not staged never will be by this request */
    STAGE_COMMITTED /* all are staged, and there are no other parts */
};

/* The writes of a transaction that go to one store: puts and deletes in order of key. */
struct stage_share {
    uint64_t            txn_id;
    slice               batch;
    const uint64_t     *fresh; /* ascending positions of the keys that have no version yet */
    size_t              fresh_count;
    const slice        *others; /* first keys of other parts, through which all can be reached */
    size_t              other_count;
    hlc_ts              begun; /* before any part was staged */
    hlc_ts              ts;    /* in: the lowest that will do, 0: now. Out: that of the parts */
    /* Above `proved_ts` the reads must be proved from `read_ts` on. NULL: there are none. */
    hlc_ts              read_ts, proved_ts;
    eval_prove_fn      *prove;
    eval_confirm_fn    *confirm;
    void               *prove_arg; /* of both */
    struct load        *load;      /* may be NULL */
    struct arena       *arena;     /* for the pieces */
    /* Results. */
    enum stage_result   result;
    struct stage_piece *pieces;
    size_t              piece_count;
    bool                pushed, refreshed;
};

/* Cut the share into parts and stage them all at once. Waits for latches only if there are no other
 * parts. OUTCOME_UNKNOWN: all may be staged. After any other error some part never will be. */
status MAY_YIELD stage_share(struct evaluator *e, struct stage_share *s) MUST_CHECK;

/* ---- verdicts ---- */

/* The transaction has committed at `ts`, or never will (0). Its keys here are served at once. The
 * records change with the next entry of their range, or with stage_write_pending(). */
status MAY_YIELD stage_decide(struct evaluator *e, uint64_t txn_id, hlc_ts ts) MUST_CHECK;

/* Whether the part at `key`, if there is one, has its versions written. Counts only if the key's
 * lease has been held since before stage_await(). */
bool             stage_is_resolved(const struct evaluator *e, uint64_t txn_id, slice key);
/* Wait until the records at `key` are read, after a lease has begun. */
status MAY_YIELD stage_await(struct evaluator *e, slice key) MUST_CHECK;
/* Wait for the verdict of the part at `key`, if there is one. False says nothing of a part that is
 * forgotten; replicator_outcome() remembers those. */
status MAY_YIELD stage_outcome(struct evaluator *e, uint64_t txn_id, slice key, bool *committed)
    MUST_CHECK;
/* Propose what is waiting for an entry, in all ranges. What fails waits on. */
void MAY_YIELD stage_write_pending(struct evaluator *e);

/* All parts are resolved, and the coordinator knows the verdict: drop the markers here. */
void stage_forget(struct evaluator *e, uint64_t txn_id);
/* All parts are resolved, but the coordinator may ask for EVAL_DECISION_US. */
void stage_note_told(struct evaluator *e, uint64_t txn_id);

/* ---- recovery ---- */

enum stage_finding { STAGE_IS_MISSING, STAGE_IS_STAGED, STAGE_IS_COMMITTED };

struct stage_probe {
    enum stage_finding finding;
    hlc_ts             ts;
    slice             *others;
    size_t             other_count;
};

/* What there is of the part at `key`, in `a`. A part that is missing can no longer be staged.
 * Counts only if the lease is held afterwards. SERIALIZATION, OUTCOME_UNKNOWN: ask again. */
status MAY_YIELD stage_probe(struct evaluator *e, uint64_t txn_id, slice key, struct arena *a,
                             struct stage_probe *out) MUST_CHECK;

struct stage_leftover {
    uint64_t txn_id;
    slice    key;
};

/* The parts that need recovery, in `a`: staged ones that a new lease has found, and those that the
 * coordinator has left for `min_age_us`. Also lets old markers and refusals expire. */
struct stage_leftover *stage_leftovers(struct evaluator *e, uint64_t min_age_us, struct arena *a,
                                       size_t *count);
/* `fn` is called when leftovers or pending writes should not wait. It must not yield. NULL: nobody
 * listens. */
void                   stage_on_urgent(struct evaluator *e, void (*fn)(void *ctx), void *ctx);

struct stage_stats {
    uint64_t parts;        /* that were staged here */
    uint64_t pushed, busy; /* shares */
    uint64_t passed;       /* writes that have passed an open latch */
    uint64_t carried;      /* changes of records that went with an entry of another purpose */
    uint64_t entries;      /* proposed only to change records */
    uint64_t probes, refusals;
};
const struct stage_stats *stage_stats(const struct evaluator *e);

#endif

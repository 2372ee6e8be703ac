/* lib/kv/store/held.h: latches that outlive their lease (docs/design/06-transactions.md).
 *
 * Prepared parts (eval.h), staged parts (stage.h) and fences (fence.h) each have a *held record*: a
 * meta key of their range, and an entry in this table while the store has the lease.
 *
 *     01 <key> <kind> <transaction> [<hash of a fence's end>]   u8 COMMIT_MARK or 0; Kv__StagedRecord
 *
 * `others` has the anchor of a prepared part, further parts of a staged one, or a fence's bounds.
 * The `batch` of a fence is its secrets.
 *
 * Invariants, asserted by held_check():
 * 1. The table has each record once, and finds it by its transaction.
 * 2. A record that may still lead to versions has its latch, at a timestamp that they will not be
 *    below. Only while a fiber is making the record may either be missing.
 * 3. A latch is committed exactly when its part is, and goes when the versions are applied.
 * 4. Only a staged part is ahead of its record, and then it is on the list of pending changes.
 *
 * A range is not split between a record and the keys of its latch. A merge changes nothing, since the
 * table is kept by key. The end of a lease drops its entries, and the next lease reads them before it
 * serves. */
#ifndef LINERA_KV_STORE_HELD_H
#define LINERA_KV_STORE_HELD_H

#include "base/hmap.h"
#include "kv/kv.pb-c.h"
#include "kv/store/eval.h"
#include "range/commit_mark.h"

/* As they are stored. */
enum held_kind { HELD_PREPARED = 'p', HELD_STAGED = RECORD_STAGED, HELD_FENCE = 'f' };

/*  STAGING ---> STAGED ------> COMMITTED ---> FORGOTTEN
 *     |           '----------------------------^   ^
 *     '-------> DOUBTFUL ----> REFUSED ------------'
 *
 * A doubtful part takes a verdict as a staged one does. A probe of a missing part makes a refused
 * one. */
enum part_state {
    PART_HELD, /* a prepared part or a fence, through its whole life */
    PART_STAGING,
    PART_STAGED,
    PART_DOUBTFUL, /* its proposal may apply or not */
    PART_COMMITTED,
    PART_REFUSED,
    PART_FORGOTTEN,
};

struct held {
    struct list     link;
    struct held    *next;  /* of the same transaction */
    struct arena   *arena; /* has the record and all that it points to, except `start` */
    enum held_kind  kind;
    enum part_state state;
    uint64_t        txn_id;
    slice           key, batch;
    slice          *others;
    size_t          other_count;
    hlc_ts          ts;
    hlc_ts          made; /* its age counts from here */
    struct latch    latch;
    uint64_t        looked_us; /* by recovery */
    bool            has_latch;
    bool            is_busy; /* a fiber makes or ends it; see held_end_work() */
    bool            is_gone; /* its lease has ended */
    bool            is_restored;
    /* Of a fence. */
    struct kv_span  span;
    struct buf      start;
    /* Of a staged part. */
    struct list     pending;                   /* linked while the record is behind the state */
    const struct replicator_proposal *carrier; /* has the pending change; NULL: none yet */
    hlc_ts                            clock;   /* of this store, before anybody knew it as staged */
    bool has_logged; /* its versions are in the log, which may not be applied yet */
    bool is_told;    /* all parts are resolved */
};

struct held_table {
    struct list     all;
    struct umap     by_txn;
    size_t          fence_count;
    struct env_cond changed;
    struct buf      key, value; /* scratch */
};

/* ---- held.c: the table ---- */

void held_init(struct evaluator *e);
/* The table must be empty. */
void held_deinit(struct evaluator *e);

/* These make a record that is not in the table, and whose latch is not held. Slices are copied. */
struct held *held_new(struct evaluator *e, enum held_kind kind, uint64_t txn_id, slice key);
struct held *held_new_fence(struct evaluator *e, uint64_t txn_id, slice key, struct kv_span span);
/* Its key is the first of the batch. Errors as batch_latch(). */
status MAY_YIELD held_new_part(struct evaluator *e, enum held_kind kind, uint64_t txn_id,
                               slice batch, struct held **out) MUST_CHECK;

void         held_add(struct evaluator *e, struct held *p);
/* NULL: there is none. */
struct held *held_find(const struct evaluator *e, enum held_kind kind, uint64_t txn_id, slice key);
/* Release the latch, if it is held. */
void         held_unlatch(struct evaluator *e, struct held *p);
/* Whether it was added or not. */
void         held_free(struct evaluator *e, struct held *p);
/* The fiber that has set `is_busy` is done. Frees the record if it is over, or its lease is. */
void         held_end_work(struct evaluator *e, struct held *p, bool is_over);

/* Wait for the latch, add the record if need be, fix a timestamp from `ts` on (0: now) and propose the
 * record. The caller has set `is_busy`. Errors as replicator_propose(), and CANCELLED. */
status MAY_YIELD held_raise(struct evaluator *e, const struct range_lease *lease, struct held *p,
                            hlc_ts ts) MUST_CHECK;

/* Whether no latch of a record lies across the key. */
bool held_may_split(struct evaluator *e, slice key);
/* The lease of [start, end) has ended; `end` empty: no upper end. */
void held_drop(struct evaluator *e, slice start, slice end);
/* Takes one step for each record. */
void held_check(const struct evaluator *e);

/* ---- held.c: the stored form ---- */

/* Append the record as it is in memory, or its deletion. */
status held_put(struct evaluator *e, const struct held *p, struct engine_batch *out) MUST_CHECK;
status held_delete(struct evaluator *e, const struct held *p, struct engine_batch *out) MUST_CHECK;
/* Propose one of the two by itself. Errors as replicator_propose(). */
status MAY_YIELD held_propose(struct evaluator *e, const struct range_lease *lease,
                              const struct held *p, bool is_kept) MUST_CHECK;

/* ---- held_old.c: prepared parts and fences as releases before GATE_HELD_RECORDS know them ---- */

/* The value of the record, in `a`. */
slice  held_old_pack(const struct held *p, const Kv__StagedRecord *m, struct arena *a);
/* The reverse. CORRUPT. */
status held_old_unpack(enum held_kind kind, slice value, struct arena *a, Kv__StagedRecord *out)
    MUST_CHECK;

#endif

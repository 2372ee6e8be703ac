/* lib/kv/store/durable/durable_latch.h: durable latches: latches with a replicated record, so that
 * they survive a change of leaseholder (docs/design/06-transactions.md). They play the role of
 * CockroachDB's write intents, with one record per range instead of one per key.
 *
 * There are three kinds: prepared parts (store/eval/eval.h), staged parts (store/durable/stage.h)
 * and span latches (store/durable/span_latch.h). Each is a meta key of its range, and has an entry
 * in this table while the store holds the lease.
 *
 *     01 <key> <kind> <transaction> [<hash of a span's end>]
 *         -> u8 COMMIT_MARK or 0; Kv__StagedRecord
 *
 * `others` holds the anchor of a prepared part, other parts for a staged one, or the bounds of a
 * span latch. The `batch` of a span latch holds its *secrets*: the keys that encrypt the staged
 * writes of a bulk commit (gateway/bulk_encrypt.h).
 *
 * Invariants, asserted by durable_latch_check():
 * 1. The table has each record once, indexed by its transaction.
 * 2. A record that may still produce versions holds its latch. The latch's timestamp is at or below
 *    the commit timestamp. The latch or the timestamp may be missing only while a fiber is creating
 *    the record.
 * 3. A latch is committed exactly when its part is, and is released when the versions are applied.
 * 4. Only a staged part can have a newer state than its record, and then it is on the list of
 *    pending changes.
 *
 * A record and the keys of its latch lie in one span of a range, and no split separates them;
 * durable_latch_check() does not check this. A merge changes nothing, since the table is indexed by key. The end of a lease drops
 * its entries, and the next leaseholder reads them before it serves. */
#ifndef LINERA_KV_STORE_DURABLE_DURABLE_LATCH_H
#define LINERA_KV_STORE_DURABLE_DURABLE_LATCH_H

#include "base/hmap.h"
#include "kv/kv.pb-c.h"
#include "kv/store/eval/eval.h"
#include "range/commit_mark.h"

/* These values are stored. */
enum durable_latch_kind {
    DURABLE_PREPARED = 'p',
    DURABLE_STAGED = RECORD_STAGED,
    DURABLE_SPAN = 'f'
};

/*  STAGING ---> STAGED ------> COMMITTED ---> FORGOTTEN
 *     |           '----------------------------^   ^
 *     '-------> DOUBTFUL ----> REFUSED ------------'
 *
 * A doubtful part accepts a decision like a staged one. A probe of a missing part creates a refused
 * one. */
enum part_state {
    PART_LATCHED, /* the only state of a prepared part or a span latch */
    PART_STAGING,
    PART_STAGED,
    PART_DOUBTFUL, /* its proposal may or may not apply */
    PART_COMMITTED,
    PART_REFUSED,
    PART_FORGOTTEN,
};

struct durable_latch {
    struct list             link;
    struct durable_latch   *next;  /* of the same transaction */
    struct arena           *arena; /* contains this struct and all it points to, except `start` */
    enum durable_latch_kind kind;
    enum part_state         state;
    uint64_t                txn_id;
    slice                   key, batch;
    slice                  *others;
    size_t                  other_count;
    hlc_ts                  ts;
    hlc_ts                  made; /* its age counts from here; may lie ahead */
    struct latch            latch;
    uint64_t                looked_us; /* when recovery last tried it */
    bool                    has_latch;
    bool           is_busy; /* a fiber is creating or ending it; see durable_latch_end_work() */
    bool           is_gone; /* its lease has ended */
    bool           is_restored;
    /* Of a span latch. */
    struct kv_span span;
    struct buf     start;
    /* Of a staged part. */
    struct list    pending;                       /* linked while the record lags the state */
    const struct replicator_proposal *carrier;    /* has the pending change; NULL: none yet */
    uint64_t                          changed_us; /* when the pending change was made */
    bool                              is_awaited; /* the change may not wait for another entry */
    hlc_ts                            clock;      /* local time before it was known as staged */
    bool has_logged;             /* its versions are in the Raft log, perhaps not applied yet */
    bool is_resolved_everywhere; /* all parts of its transaction are resolved */
};

struct durable_latch_table {
    struct list     all;
    struct umap     by_txn;
    size_t          span_latch_count;
    struct env_cond changed;
    struct buf      key, value; /* scratch */
};

/* ---- store/durable/durable_latch.c: the table ---- */

void durable_latch_init(struct evaluator *e);
/* The table must be empty. */
void durable_latch_deinit(struct evaluator *e);

/* These create an entry that is not in the table, and whose latch is not held. Slices are
 * copied. */
struct durable_latch *durable_latch_new(struct evaluator *e, enum durable_latch_kind kind,
                                        uint64_t txn_id, slice key);
struct durable_latch *durable_latch_new_span(struct evaluator *e, uint64_t txn_id, slice key,
                                             struct kv_span span);
/* The entry's key is the first key of the batch. Errors as batch_latch(). */
status MAY_YIELD      durable_latch_new_part(struct evaluator *e, enum durable_latch_kind kind,
                                             uint64_t txn_id, slice batch, struct durable_latch **out)
    MUST_CHECK;

void                  durable_latch_add(struct evaluator *e, struct durable_latch *p);
/* NULL: there is none. */
struct durable_latch *durable_latch_find(const struct evaluator *e, enum durable_latch_kind kind,
                                         uint64_t txn_id, slice key);
/* Release the latch, if it is held. */
void                  durable_latch_release(struct evaluator *e, struct durable_latch *p);
/* Free the entry, whether or not it was added. */
void                  durable_latch_free(struct evaluator *e, struct durable_latch *p);
/* The fiber that set `is_busy` is done. Frees the entry if `is_over` is set or its lease has
 * ended. */
void durable_latch_end_work(struct evaluator *e, struct durable_latch *p, bool is_over);

/* Acquire the latch, add the entry if necessary, fix a timestamp from `ts` on (0: now), and propose
 * the record. The caller must have set `is_busy`. Errors as replicator_propose(), and CANCELLED. */
status MAY_YIELD durable_latch_acquire(struct evaluator *e, const struct range_lease *lease,
                                       struct durable_latch *p, hlc_ts ts) MUST_CHECK;

/* Whether a split at the key would leave every record in one range with its latch. */
bool durable_latch_may_split(struct evaluator *e, slice key);
/* The lease of [start, end) has ended. An empty `end` is unbounded. */
void durable_latch_drop(struct evaluator *e, slice start, slice end);
/* Linear in the number of records. */
void durable_latch_check(const struct evaluator *e);

/* ---- store/durable/durable_latch.c: the stored format ---- */

/* Append a write of the record's current state, or its deletion. */
status           durable_latch_put(struct evaluator *e, const struct durable_latch *p,
                                   struct engine_batch *out) MUST_CHECK;
status           durable_latch_delete(struct evaluator *e, const struct durable_latch *p,
                                      struct engine_batch *out) MUST_CHECK;
/* Propose the write (`is_kept`) or the deletion as its own entry. Errors as
 * replicator_propose(). */
status MAY_YIELD durable_latch_propose(struct evaluator *e, const struct range_lease *lease,
                                       const struct durable_latch *p, bool is_kept) MUST_CHECK;

/* ---- old_format.c: the format of releases before cluster version 3 ---- */

/* Decode a record's value, in `a`. CORRUPT. */
status old_format_unpack(enum durable_latch_kind kind, slice value, struct arena *a,
                         Kv__StagedRecord *out) MUST_CHECK;

#endif

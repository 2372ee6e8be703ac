/* lib/kv/store/stage_internal.h: what the files behind stage.h share, and what the evaluator calls.
 *
 * stage.c        staging a share
 * stage_record.c the parts in memory and their records; verdicts, probes, leases
 * stage_write.c  proposals, which take along the changes of records that are pending */
#ifndef LINERA_KV_STORE_STAGE_INTERNAL_H
#define LINERA_KV_STORE_STAGE_INTERNAL_H

#include "base/hmap.h"
#include "kv/store/stage.h"

/*  STAGING ---> STAGED ------> COMMITTED ---> FORGOTTEN
 *     |           '----------------------------^   ^
 *     '-------> DOUBTFUL ----> REFUSED ------------'
 *
 * A doubtful part takes a verdict as a staged one does. A probe of a missing part makes a refused
 * one. */
enum part_state {
    PART_STAGING,
    PART_STAGED,
    PART_DOUBTFUL, /* its proposal may apply or not */
    PART_COMMITTED,
    PART_REFUSED,
    PART_FORGOTTEN,
};

struct staged {
    struct list                       link;
    struct list                       pending; /* linked while the record is behind the state */
    struct staged                    *next;    /* of the same transaction */
    struct arena                     *arena;   /* has the part and all that it points to */
    uint64_t                          txn_id;
    enum part_state                   state;
    slice                             key, batch;
    slice                            *others;
    size_t                            other_count;
    hlc_ts                            ts;
    hlc_ts                            made;  /* its age counts from here */
    hlc_ts                            clock; /* of this store, before anybody knew it as staged */
    struct latch                      latch;
    const struct replicator_proposal *carrier; /* has the pending change; NULL: none yet */
    uint64_t                          looked_us;
    bool                              has_latch;
    bool has_logged; /* its versions are in the log, which may not be applied yet */
    bool is_told;    /* all parts are resolved */
    bool is_restored;
    bool is_gone; /* its lease has ended while it was STAGING: the fiber that stages it frees it */
};

struct stage {
    struct list     parts, pending;
    struct umap     by_txn;
    struct env_cond changed;
    struct buf      key, value; /* scratch */
    struct buf      split_key;  /* where a split was refused: parts are cut there */
    uint64_t        split_until_us;
    void (*urgent)(void *ctx);
    void              *urgent_ctx;
    struct stage_stats stats;
};

/* ---- stage_record.c ---- */

void stage_init(struct evaluator *e);
void stage_deinit(struct evaluator *e);
bool stage_has_bug(const struct evaluator *e, enum stage_bug bug);

/* A part with a copy of `batch`, and a latch that is not held yet. Nobody can find it yet. */
status MAY_YIELD staged_new(struct evaluator *e, uint64_t txn_id, slice batch, struct staged **out)
    MUST_CHECK;
void           staged_add(struct evaluator *e, struct staged *p);
struct staged *staged_find(const struct evaluator *e, uint64_t txn_id, slice key);
void           staged_unlatch(struct evaluator *e, struct staged *p);
/* Whether it was added or not. */
void           staged_free(struct evaluator *e, struct staged *p);
/* Append what makes the record match the state. */
status         staged_encode(struct evaluator *e, const struct staged *p, struct engine_batch *out)
    MUST_CHECK;

/* Nothing is kept if *has_ended, which tells of the lease, becomes true meanwhile. */
status MAY_YIELD stage_restore(struct evaluator *e, uint64_t txn_id, slice key, slice value,
                               const bool *has_ended) MUST_CHECK;
void             stage_drop(struct evaluator *e, slice start, slice end);
bool             stage_may_split(struct evaluator *e, slice key);

/* ---- stage_write.c ---- */

/* What stage_propose() needs besides the proposal. */
struct stage_entry {
    slice                key;   /* of the range */
    struct engine_batch *batch; /* the proposal's */
    struct latch        *latch; /* NULL: it writes no versions of its own */
};

/* replicator_propose_all(), with the pending changes of each range appended to its batch. */
void MAY_YIELD   stage_propose(struct evaluator *e, struct replicator_proposal *all,
                               const struct stage_entry *entries, size_t count);
/* Propose the pending changes of the key's range, or wait for the entry that has that of `p`.
 * Errors as replicator_propose(). */
status MAY_YIELD stage_write_part(struct evaluator *e, const struct staged *p) MUST_CHECK;
/* The `hasten` of struct latches. */
status MAY_YIELD stage_hasten(void *evaluator, struct latch *latch) MUST_CHECK;

#endif

/* lib/kv/fast_path.h: reads and locks that a worker serves itself, without a wait for its home
 * (docs/design/32-fast-path.md). The functions of kv.h try it first; no answer depends on it.
 *
 * The home lends the workers a *view*: a snapshot of the engine, and *promises* for keys. It *marks* the
 * keys that are being written, that were written since the view, and that are locked. A worker reads
 * the view, leaves a *notice* of what it has done, and then looks at the marks.
 *
 * store/fast_worker.c   the worker's side
 * store/fast_home.c     views and notices at the home
 * store/fast_promises.c promises of leases, loans, covers and closed timestamps
 * store/marks.c         the marks
 * gateway/relay.c       chooses between this path and a trip
 *
 * Invariants:
 * 1. The home marks a key, and then takes in the notices, before it fixes the timestamp of a write or
 *    grants a lock that may conflict. So it sees a notice, or the worker sees the mark.
 * 2. A read counts only if its keys have no mark since the view, after its notice was published.
 * 3. Reads and locks count only within the promise of their lease, as those of a loan do (loan.h).
 * 4. All notices of a view are taken in before a lease ends, and before locks on spans begin.
 * 5. The notices of a worker are taken in before any later letter about its transactions.
 * 6. The home blocks a borrowed key, or withdraws the promise of a loan or a cover, and then takes in the
 *    notices, before it answers another store. A worker looks at both after it has published.
 * 7. A promise of the past is true of the snapshot of each view that has it. */
#ifndef LINERA_KV_FAST_PATH_H
#define LINERA_KV_FAST_PATH_H

#include "env/env.h"
#include "kv/request.h"

struct kv;
struct kv_txn;

/* On a worker, before its first transaction. Does not yield. */
void           kv_worker_open(struct kv *kv);
/* After its last one, and before kv_close(). */
void MAY_YIELD kv_worker_close(struct kv *kv);
/* About ten times a second: give back idle snapshots, and have notices taken in. Does not yield. */
void           kv_worker_upkeep(struct kv *kv);

/* On a worker: kv_lock() with l->note. A trip that finds a version above l->read_ts also does the
 * kv_refresh() of `reads` that would follow, from there to l->noted_ts. *proved_ts is that time if they
 * are unchanged, else 0. */
status MAY_YIELD kv_lock_and_refresh(struct kv *kv, struct kv_txn *t, struct kv_lock *l,
                                     const struct kv_span *reads, size_t count, hlc_ts *proved_ts)
    MUST_CHECK;

/* Planted bugs, for simulations that must notice them. */
enum fast_bug {
    FAST_BUG_UNRECORDED = 1 << 0,   /* a write fixes its timestamp without a look at the notices */
    FAST_BUG_OLD_VIEW = 1 << 1,     /* a finished write leaves no mark */
    FAST_BUG_UNSEEN_LOCK = 1 << 2,  /* the home grants a lock without a look at the notices */
    FAST_BUG_NO_PROMISE = 1 << 3,   /* the promises of leases never end */
    FAST_BUG_UNBLOCKED = 1 << 4,    /* workers do not learn of the blocks of a loan */
    FAST_BUG_KEPT_LOAN = 1 << 5,    /* nor that a loan is given up, or blocked as a whole */
    FAST_BUG_UNSEEN_COVER = 1 << 6, /* a lease gives a lock back without a look at the notices */
    FAST_BUG_OLD_PAST = 1 << 7,     /* a newer closed timestamp counts for older views */
};

/* At the home. */
void kv_plant_fast_bugs(struct kv *kv, unsigned bugs);

#endif

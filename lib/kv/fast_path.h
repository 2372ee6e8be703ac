/* lib/kv/fast_path.h: reads and locks that a worker thread serves itself, without a call to the
 * store thread (docs/design/07-gateways.md). The functions of kv.h try this path first, and fall
 * back to a cross-thread call. Results are the same on both paths.
 *
 * The store thread owns the latches, the lock table and the timestamp cache. Workers bypass them
 * optimistically, with five mechanisms:
 * - A *read view* is a snapshot of the engine that the store thread shares with the workers.
 * - A *worker lease* allows workers to serve a span for a short time. It is derived from a range
 *   lease, a read lease, a catalog lease or a closed timestamp.
 * - The *conflict filter* is a shared hash table. It marks the keys that are latched, that were
 *   written since the view, or that are locked. It has false positives, but no false negatives.
 * - A *deferred update* describes a read or a lock that a worker has served. The worker publishes
 *   it in a ring buffer. The store thread *drains* the rings into the timestamp cache and the lock
 *   table.
 * - The *recent rows* are shared copies of frequently written rows, which the view lacks.
 *
 * A point read on a worker:
 * 1. Find a valid worker lease for the key, and check that the filter has no mark for it.
 * 2. Read the key from the view.
 * 3. Publish a deferred update.
 * 4. Check the filter and the lease again. If either has changed, discard the result and call the
 *    store thread.
 *
 * A writer does the opposite: it marks its keys, then drains. As in Dekker's algorithm, at least
 * one side sees the other. Commits always run on the store thread.
 *
 * - store/fast/fast_worker.c: the worker's side
 * - store/fast/fast_store.c: views and deferred updates on the store thread
 * - store/fast/worker_lease.c: worker leases
 * - store/fast/conflict_filter.c: the conflict filter
 * - store/fast/recent_rows.c: the recent rows
 * - gateway/direct_read.c: reads that a worker sends to the fast path of another node
 * - gateway/dispatch.c: chooses between this path and a cross-thread call
 *
 * Invariants. Tests check their effects on reads and locks, and detect the planted violations of 1
 * to 3 and 6 to 8 in enum fast_bug: tests/unit/txn/test_fast_path.c, and test_read_leases.c,
 * test_catalog_lease.c, test_closed_ts.c and test_planted.c in tests/sim. test_early_announcement
 * in the first file checks that a deferred lock follows its lease (4). No direct check: 5.
 * 1. The store thread marks a key, and then drains, before it fixes the timestamp of a write or
 *    grants a lock that may conflict. So it sees the deferred update, or the worker sees the mark.
 * 2. A read is valid only if, after its update was published, its keys have no mark since the view.
 * 3. Reads and locks are valid only within the time and timestamp limits of their worker lease, as
 *    under a read lease (kv/read_lease.h).
 * 4. All updates of a view are drained before a range lease ends, and before span locks are taken.
 * 5. A worker's updates are drained before any later message about its transactions is handled.
 * 6. Before the store thread acknowledges an invalidation or a recall, it stops workers from
 *    serving the key, and then drains. It either blocks the key or withdraws the worker lease. A
 *    worker checks both after it has published.
 * 7. A read view that carries a worker lease for a closed timestamp has every write to the span at
 *    or below that timestamp.
 * 8. A recent row is the newest version of its key. It is removed whenever the key is marked. In 2,
 *    a read of a recent row checks that the row is still there, instead of the key's own mark. */
#ifndef LINERA_KV_FAST_PATH_H
#define LINERA_KV_FAST_PATH_H

#include "env/env.h"
#include "kv/request.h"

struct kv;
struct kv_txn;

/* Call on a worker before its first transaction. Does not yield. */
void           kv_worker_open(struct kv *kv);
/* Call after the worker's last transaction, and before kv_close(). */
void MAY_YIELD kv_worker_close(struct kv *kv);
/* Call about ten times a second: releases idle snapshots and requests a drain. Does not yield. */
void           kv_worker_upkeep(struct kv *kv);

/* On a worker: kv_lock() with l->note set. If the cross-thread call finds a version above
 * l->read_ts, it also refreshes `reads` from l->read_ts to l->noted_ts, which saves a second call.
 * *refreshed_ts is l->noted_ts if they are unchanged, else 0. */
status MAY_YIELD kv_lock_and_refresh(struct kv *kv, struct kv_txn *t, struct kv_lock *l,
                                     const struct kv_span *reads, size_t count,
                                     hlc_ts *refreshed_ts) MUST_CHECK;

/* Planted bugs, which simulations must detect. */
enum fast_bug {
    FAST_BUG_UNRECORDED = 1 << 0,      /* a write fixes its timestamp without draining */
    FAST_BUG_OLD_VIEW = 1 << 1,        /* a finished write leaves no mark */
    FAST_BUG_UNSEEN_LOCK = 1 << 2,     /* the store thread grants a lock without draining */
    FAST_BUG_NO_EXPIRY = 1 << 3,       /* worker leases from range leases never expire */
    FAST_BUG_UNBLOCKED = 1 << 4,       /* workers miss the blocked keys of a read lease */
    FAST_BUG_KEPT_READ_LEASE = 1 << 5, /* they miss that it is dropped or wholly blocked */
    FAST_BUG_UNSEEN_COVER = 1 << 6,    /* a catalog lease releases a lock without draining */
    FAST_BUG_OLD_CLOSED = 1 << 7,      /* a newer closed timestamp applies to older views */
    FAST_BUG_STALE_ROW = 1 << 8,       /* a write leaves the recent row of its key in place */
    FAST_BUG_OLD_OBSERVED = 1 << 9,    /* a direct read uses what an earlier snapshot observed */
};

/* Call on the store thread. */
void kv_plant_fast_bugs(struct kv *kv, unsigned bugs);

#endif

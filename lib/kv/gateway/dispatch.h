/* lib/kv/gateway/dispatch.h: dispatches the requests of a transaction that runs on a worker thread
 * (env/worker.h) to the store thread.
 *
 * The gateway runs on the store thread, and may modify a struct kv_txn at any time, for example
 * when a lease moves. So it works on a *proxy* of the transaction, which only the store thread
 * accesses. Each cross-thread call copies the transaction's changes to the proxy, and copies back
 * the fields that the transaction reads.
 *
 * Reads and locks try the fast path first (kv/fast_path.h), and reads then direct_read.h.
 *
 * Each function corresponds to the one with the prefix kv_ in kv.h, batch.h, advisory.h,
 * kv/remote_read.h, kv/forwarding.h or global.h. */
#ifndef LINERA_KV_GATEWAY_DISPATCH_H
#define LINERA_KV_GATEWAY_DISPATCH_H

#include "env/worker.h"
#include "kv/batch.h"
#include "kv/bulk.h"
#include "kv/forwarding.h"
#include "kv/to_fast_path.h"

/* The worker creates it, and the thread that ends it last frees it. */
struct kv_proxy {
    struct kv_txn            txn;
    struct kv               *kv;
    struct thread_message    end;
    struct fast_worker      *worker; /* may be NULL */
    _Atomic bool             is_over;
    /* Owned by the worker. */
    bool                     needs_message; /* it may have more state than fast_end() can end */
    bool                     is_ended;      /* by its commit: the store thread is done with it */
    uint64_t                 withdrawals;   /* for fast_end() */
    uint32_t                 used_stage;    /* no lock has a later stage */
    uint32_t                 snapshot;      /* the snapshot to which `observed` applies */
    struct fast_observations observed;
    struct kv_traffic        traffic;
    struct visit            *visits; /* direct_read.h; since the last call */
};

/* The transaction's proxy, which is created if necessary. */
struct kv_proxy *dispatch_proxy(struct kv *kv, struct kv_txn *t);

status MAY_YIELD dispatch_get(struct kv *kv, struct kv_txn *t, struct kv_read *read, slice key,
                              uint64_t hash, struct arena *a, struct engine_value *out,
                              struct kv_fetch *fetch) MUST_CHECK;
status MAY_YIELD dispatch_scan(struct kv *kv, struct kv_txn *t, struct kv_read *read,
                               struct kv_scan *scan, struct kv_fetch *fetch) MUST_CHECK;
status MAY_YIELD dispatch_lock(struct kv *kv, struct kv_txn *t, struct kv_lock *l) MUST_CHECK;
status MAY_YIELD dispatch_note_read(struct kv *kv, struct kv_txn *t, const struct kv_lock *l,
                                    hlc_ts ts) MUST_CHECK;
status MAY_YIELD dispatch_try_batch(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                                    struct kv_item *const *items, size_t count, struct arena *a)
    MUST_CHECK;
status MAY_YIELD dispatch_confirm_locks(struct kv *kv, struct kv_txn *t,
                                        enum kv_certainty certainty, bool only_tables) MUST_CHECK;
void MAY_YIELD   dispatch_undo_locks(struct kv *kv, struct kv_txn *t, uint32_t stage);
status MAY_YIELD dispatch_commit(struct kv *kv, struct kv_txn *t, struct kv_commit *c) MUST_CHECK;
void             dispatch_end(struct kv *kv, struct kv_txn *t, bool may_yield);
void MAY_YIELD   dispatch_end_and_wait(struct kv *kv, struct kv_txn *const *txns, size_t count);

/* A scan on the fast path, without a transaction. False: the store thread must serve it. */
bool MAY_YIELD dispatch_scan_here(struct kv *kv, const struct kv_read *read, struct kv_scan *scan);

/* As of the transaction's last cross-thread call. */
struct kv_traffic dispatch_traffic(const struct kv_txn *t);
struct first_key  dispatch_first_key_at(const struct kv_txn *t, uint64_t node);

const slice *dispatch_lease_end(const struct kv *kv, slice key); /* as fast_lease_end() */
bool         dispatch_keeps_waiting(const struct kv *kv, const struct kv_txn *t);
void         dispatch_locks_held_at(struct kv *kv, struct kv_txn *const *txns, size_t count,
                                    uint64_t *held_us);
status       dispatch_confirm_each(struct kv *kv, struct kv_txn *const *txns, size_t count,
                                   enum kv_certainty certainty, size_t *failed);
void   dispatch_mark_global(struct kv *kv, struct kv_txn *t, uint64_t storage_id, bool is_global);
void   dispatch_save_observed(const struct kv_txn *t, struct buf *out);
void   dispatch_restore_observed(struct kv_txn *t, slice saved);
hlc_ts dispatch_observed_at(const struct kv_txn *t, uint64_t node);
void   dispatch_note_observed(struct kv *kv, struct kv_txn *t, uint64_t node, slice key,
                              hlc_ts observed);

status MAY_YIELD dispatch_lock_span(struct kv *kv, struct kv_txn *t, slice first, slice last,
                                    bool *is_granted) MUST_CHECK;
/* As bulk_condense_locks() and bulk_commit(). The store thread reads w->runs. */
status MAY_YIELD dispatch_condense_locks(struct kv *kv, struct bulk *b, struct kv_txn *t)
    MUST_CHECK;
status MAY_YIELD dispatch_bulk_commit(struct kv *kv, struct bulk *b, struct kv_txn *t,
                                      struct kv_commit *c, const struct bulk_writes *w) MUST_CHECK;

/* ---- kv_confirm.c, on the store thread ---- */

/* The age that KV_LOCKS_RECENT allows: less than a new leaseholder waits for a silent gateway. */
enum { RECENT_US = 100 * 1000 };

/* The env_mono_us() until which no other transaction can get a lock that conflicts with one of `t`;
 * 0: unknown. */
uint64_t locks_sure_until_us(struct kv *kv, const struct kv_txn *t);

#endif

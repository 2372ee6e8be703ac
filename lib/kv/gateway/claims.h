/* lib/kv/gateway/claims.h: lock claims, the gateway's records of locks that its transactions hold
 * at other stores, or held under a local lease that has ended. kv/kv_locks.h describes the
 * protocol. A claim on a span is split at the boundaries of the leases that it follows. */
#ifndef LINERA_KV_GATEWAY_CLAIMS_H
#define LINERA_KV_GATEWAY_CLAIMS_H

#include "kv/gateway/gateway.h"

/* ---- kv_grant.c ---- */

/* What this gateway knows about a lease stamp; shared by its transactions. Times are
 * env_mono_us(). */
struct grant {
    struct stamp stamp;
    size_t       users;
    uint64_t     held_us;  /* the stamp's locks were confirmed as of then; 0: unknown */
    uint64_t     heard_us; /* the store keeps them for KEEP_US from then, or until the lease ends */
    uint64_t     safe_until_us; /* catalog leases: no conflicting lock is granted before then */
    bool         is_leased;     /* it is the stamp of a catalog lease */
    bool         is_doubted;    /* the last confirmation failed: the claims must be reclaimed */
};

/* Find or create the grant. Release it with grant_release(). */
struct grant       *grant_acquire(struct kv *kv, const struct stamp *s);
void                grant_release(struct kv *kv, struct grant *g);
/* The store has heard from this gateway at `at_us` or later. `is_held`: it held the lease then. */
void                grant_note(struct grant *g, uint64_t at_us, bool is_held);
/* The store has renewed a catalog lease, at `at_us` or later. */
void                grant_note_lease(struct grant *g, uint64_t at_us, uint64_t until_us);
/* Stop relying on catalog leases, except those that `node` has granted from `epoch` on. */
void                grants_end_guarantees(struct kv *kv, uint64_t node, uint64_t epoch);
/* For claims_check(). */
void                grant_check(const struct kv *kv, const struct grant *g);
/* Ask the store to confirm all its grants, in the background, unless a request is already in
 * flight. `grants_changed` is signalled on the response. */
void                grants_ask(struct kv *kv, uint64_t node);
/* The last reading of a store's clock in a response to any transaction; zeroes: none. */
struct store_clock *grantor_clock(struct kv *kv, uint64_t node);
/* Keep `heard_us` of all grants recent. */
void                grants_upkeep(struct kv *kv);
void                grants_free(struct kv *kv);

/* ---- kv_claim.c ---- */

enum { RECLAIMERS_MAX = 64 }; /* fibers that reclaim the locks of many transactions */

/* The claims of one transaction that have the same stamp. */
struct claim_group {
    struct list   link;
    struct grant *grant;
    size_t        count;
    bool          has_system_lock; /* or it once had one */
    bool          is_needed;       /* the result of claims_mark_needed() */
};

/* Selects the keys that other stores latch in a parallel commit. The store that gets the filter need
 * not confirm their locks. */
struct latched_keys {
    bool (*has)(const void *ctx, slice key);
    const void *ctx;
};

struct claims {
    struct list    link; /* kv.claimants, until the transaction ends */
    struct kv_txn *txn;  /* NULL: it has ended */
    struct list    groups;
    struct claim  *all; /* in the order they were added */
    size_t         count, capacity;
    struct buf     keys;
    size_t         pins;
    struct claims *next_doubted; /* in kv.doubted */
    bool           is_renewing;  /* in that list, or in one of its fibers */
};

/* Record a lock of `t`. The caller sets the times of the returned grant. */
struct grant *claim_add(struct kv *kv, struct kv_txn *t, const struct stamp *stamp, slice key,
                        enum lock_strength strength, uint32_t stage);
/* The same for LOCK_UPDATE on [start, end), in the current stage. */
struct grant *claim_add_span(struct kv *kv, struct kv_txn *t, const struct stamp *stamp,
                             slice start, slice end);
/* Forget the claims from `stage` on. */
void          claims_undo(struct kv *kv, struct kv_txn *t, uint32_t stage);
void          claims_end(struct kv *kv, struct kv_txn *t);
/* A pinned struct outlives its transaction, and its claims keep their positions. */
void          claims_pin(struct claims *c);
void          claims_unpin(struct claims *c);

/* Whether claims_follow() may have anything to do. */
bool             claims_may_follow(const struct claims *c, const Kv__Announce *m);
/* Reclaim at `node` the claims in the leases that it has announced. `c` must be pinned. */
status MAY_YIELD claims_follow(struct kv *kv, struct claims *c, uint64_t node,
                               const Kv__Announce *m) MUST_CHECK;
/* Reclaim the doubted claims at their leaseholders. After an error some have no result. */
status MAY_YIELD claims_renew(struct kv *kv, struct claims *c) MUST_CHECK;
/* The same in the background, for a transaction that is idle. An error is not reported. */
void             claims_renew_soon(struct kv *kv, struct claims *c);
/* The same for all transactions with doubted claims, which may have missed an announcement. */
void             claims_upkeep(struct kv *kv);

/* Set `is_needed` of the groups that have a claim outside `latched`; of all, if that is NULL. */
void claims_mark_needed(struct claims *c, const struct latched_keys *latched);

/* The lowest key from `from` on of a claim with that stamp, borrowed until the caller yields. Empty:
 * there is none. */
slice claims_key_from(const struct claims *c, const struct stamp *stamp, slice from);

/* The store of `stamp` holds these span locks for the transaction. In each span, replace the claims
 * with that stamp by one claim from the first to the last. Does nothing while a reclaim is running.
 * `keeps_spans` is false only for a planted bug. */
void claims_condense(struct kv *kv, struct claims *c, const struct stamp *stamp,
                     const struct span_lock *spans, size_t count, bool keeps_spans);

/* ---- kv_confirm.c ---- */

/* Record that `t` has a lock in the local table under that lease. */
void own_lease_note(struct kv *kv, struct kv_txn *t, struct lease_id id);
/* The same for a lock that was just granted. */
void own_lock_note(struct kv *kv, struct kv_txn *t, const struct kv_lock *l);
void own_leases_forget(struct kv_txn *t);

/* Before a commit, which confirms the locks itself: reclaim those that are known to have moved.
 * Errors as kv_confirm_locks(). */
status MAY_YIELD locks_await_moves(struct kv *kv, struct kv_txn *t) MUST_CHECK;
/* Build the stamps that `store` needs for locks_validate() when `t` commits there. `latched` may be
 * NULL. */
Kv__LockStamps  *locks_put_stamps(struct kv *kv, struct kv_txn *t,
                                  const struct kv_participant *store,
                                  const struct latched_keys *latched, struct arena *a);
/* Confirm the same locks for a commit at the local store, as with KV_LOCKS_CURRENT. */
status MAY_YIELD locks_confirm_unlatched(struct kv *kv, struct kv_txn *t,
                                         const struct latched_keys *latched) MUST_CHECK;

/* Call after a commit with an unknown outcome: invariant 6 of catalog_lease.h. Not cancellable. */
void MAY_YIELD locks_outlast_guarantee(struct kv *kv, const struct kv_txn *t);

/* ---- batch.c ---- */

/* New leases were announced while the batch is in flight: see struct lock_request. */
void batch_note_announce(struct kv_batch *b, const Kv__Announce *m);

#endif

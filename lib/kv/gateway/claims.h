/* lib/kv/gateway/claims.h: the locks that a gateway's transactions hold at other stores, or held
 * under a lease that has ended. ../kv_locks.h has the protocol. A claim on a span is cut where the
 * leases that it follows end. */
#ifndef LINERA_KV_GATEWAY_CLAIMS_H
#define LINERA_KV_GATEWAY_CLAIMS_H

#include "kv/gateway/gateway.h"

/* ---- kv_grant.c ---- */

/* What this gateway knows of a stamp; shared by its transactions. Times are env_mono_us(). */
struct grant {
    struct stamp stamp;
    size_t       users;
    uint64_t     held_us;  /* the lease had all locks of the stamp then, or later; 0: not known */
    uint64_t     heard_us; /* the store kept them for KEEP_US from then, or to the lease's end */
    uint64_t     promised_us; /* of catalog_lease.h: nobody gets a conflicting lock before then */
    bool         is_leased;   /* it is the stamp of such a lease */
    bool         is_doubted;  /* the last question got no yes: the claims must be reclaimed */
};

/* Find or make the grant. To be given back with grant_release(). */
struct grant *grant_acquire(struct kv *kv, const struct stamp *s);
void          grant_release(struct kv *kv, struct grant *g);
/* The store has heard this gateway at `at_us` or later, and held the lease then, or did not. */
void          grant_note(struct grant *g, uint64_t at_us, bool is_held);
/* The store has renewed a lease of catalog_lease.h, at `at_us` or later. */
void          grant_note_lease(struct grant *g, uint64_t at_us, uint64_t until_us);
/* Stop relying on those leases, except the ones that `node` has granted from `era` on. */
void          grants_end_promises(struct kv *kv, uint64_t node, uint64_t era);
/* For claims_check(). */
void          grant_check(const struct kv *kv, const struct grant *g);
/* Ask the store about all its grants in the background, unless a question is under way.
 * `grants_changed` is signalled at the answer. */
void          grants_ask(struct kv *kv, uint64_t node);
/* Keep `heard_us` of all grants recent. */
void          grants_upkeep(struct kv *kv);
void          grants_free(struct kv *kv);

/* ---- kv_claim.c ---- */

/* The claims of one transaction that have the same stamp. */
struct share {
    struct list   link;
    struct grant *grant;
    size_t        count;
};

struct claims {
    struct list    link; /* kv.claimants, until the transaction ends */
    struct kv_txn *txn;  /* NULL: it has ended */
    struct list    shares;
    struct claim  *all; /* in the order they were added */
    size_t         count, capacity;
    struct buf     keys;
    size_t         pins;
};

/* Record a lock of `t`. The caller gives the returned grant its times. */
struct grant *claim_add(struct kv *kv, struct kv_txn *t, const struct stamp *stamp, slice key,
                        enum lock_strength strength, uint32_t stage);
/* Forget the claims from `stage` on. */
void          claims_undo(struct kv *kv, struct kv_txn *t, uint32_t stage);
void          claims_end(struct kv *kv, struct kv_txn *t);
/* A pinned record outlives its transaction, and its claims keep their positions. */
void          claims_pin(struct claims *c);
void          claims_unpin(struct claims *c);

/* Whether claims_follow() may have anything to do. */
bool             claims_may_follow(const struct claims *c, const Kv__Announce *m);
/* Present to `node` the claims in the leases that it has announced. `c` is pinned. */
status MAY_YIELD claims_follow(struct kv *kv, struct claims *c, uint64_t node,
                               const Kv__Announce *m) MUST_CHECK;
/* Present the doubted claims to their leaseholders. After an error some have no verdict. */
status MAY_YIELD claims_renew(struct kv *kv, struct claims *c) MUST_CHECK;

/* The key of a claim in the share, borrowed until the caller yields. */
slice claims_key_of(const struct claims *c, const struct share *s);

/* The store of `stamp` has these spans for the transaction. Replace the claims with that stamp in
 * each span by one, from the first of them to the last. Does nothing while claims are presented.
 * `keeps_spans` is false only for a planted bug. */
void claims_condense(struct kv *kv, struct claims *c, const struct stamp *stamp,
                     const struct span_lock *spans, size_t count, bool keeps_spans);

/* ---- kv_confirm.c ---- */

/* `t` has a lock in this store's table under that lease. */
void own_lease_note(struct kv *kv, struct kv_txn *t, struct lease_id id);
/* The same for a lock that was just granted. */
void own_lock_note(struct kv *kv, struct kv_txn *t, const struct kv_lock *l);
void own_leases_forget(struct kv_txn *t);

/* For a commit at `store`: what that store needs for locks_prove(). */
Kv__LockProof *locks_put_proof(struct kv *kv, struct kv_txn *t, const struct kv_contact *store,
                               struct arena *a);

/* After a commit whose outcome is unknown: invariant 6 of catalog_lease.h. Not cancellable. */
void MAY_YIELD locks_await_promise(struct kv *kv, const struct kv_txn *t);

/* ---- kv_follow.c, batch.c ---- */

/* The lease of `m` that has the key; NULL: none. */
const Kv__NewLease *announcement_find(const Kv__Announce *m, slice key);
/* New leases were announced while the batch is under way: see struct lock_errand. */
void                batch_warn(struct kv_batch *b, const Kv__Announce *m);

#endif

/* lib/kv/kv_locks.h: how locks outlive the lease that granted them
 * (docs/design/06-transactions.md, "Locks and leases").
 *
 * kv_tenure.c   at a store: since when it leads each key, and which claims it accepts
 * kv_announce.c a new leaseholder calls all gateways before it grants a lock; both ends
 * kv_claim.c    at a gateway: the locks of a transaction that are not in this store's table
 * kv_grant.c    at a gateway: the leases that have those locks, and when each was last confirmed
 * kv_confirm.c  proving that a transaction still has all its locks
 *
 * Invariants:
 * 1. Each lock of a transaction is in its gateway's lock table or among its claims, or the
 *    transaction is marked as lost. Stores of the previous release give no claims.
 * 2. A claim passes only to the lease that directly follows its own, before that grants a lock.
 * 3. A lease grants no lock in its first `promise_us`.
 * 4. A store keeps the locks of a gateway for KEEP_US after it has heard the gateway. */
#ifndef LINERA_KV_KV_LOCKS_H
#define LINERA_KV_KV_LOCKS_H

#include "kv/kv_internal.h"

enum { KEEP_US = 2 * 1000 * 1000 };

/* The least that another clock counts while this one counts `us`. */
static inline uint64_t on_any_clock(uint64_t us)
{
    return us - us / 100;
}

/* Under what a lock is held: message Stamp of kv.proto. */
struct stamp {
    uint64_t        node, era;
    struct lease_id lease;
};

/* The version of a lease whose bounds are not known; lease_id_holds() denies it. */
#define VERSION_UNKNOWN UINT64_MAX

static inline struct lease_id lease_id_of(const struct range_lease *l)
{
    return (struct lease_id){l->range_id, l->term, l->version};
}

static inline bool is_same_term(struct lease_id a, struct lease_id b)
{
    return a.range_id == b.range_id && a.term == b.term;
}

static inline bool lease_id_holds(struct kv *kv, struct lease_id id)
{
    struct range_lease lease = {.range_id = id.range_id, .term = id.term, .version = id.version};

    return id.version != VERSION_UNKNOWN && replicator_holds(kv->replicator, &lease);
}

/* ---- kv_tenure.c ---- */

/* Begin a new era of this store, and return its number. */
uint64_t next_era(struct kv *kv);

/* Returns the era of the new tenure, which grants no lock before tenure_open(). */
uint64_t tenure_begin(struct kv *kv, const struct lease_event *e);
void     tenure_open(struct kv *kv, slice start, slice end, uint64_t era);
/* The span continues under the lease of a range that was split off. */
void     tenure_rename(struct kv *kv, const struct lease_event *e);
void     tenure_end(struct kv *kv, const struct lease_event *e);
void     tenures_free(struct kv *kv);

/* Whether the lock table has the locks of `key`: a lease has begun and not ended. */
bool tenure_is_held(const struct kv *kv, slice key);
/* Whether locks on `key` must wait; `tenures_changed` is signalled when that ends. */
bool tenure_is_collecting(const struct kv *kv, slice key);

/* Judge the claims of a transaction, and give `owner` the locks that pass to this store.
 * `kept_from` is the era since which the store has kept all locks of that gateway. */
Kv__Verdicts *tenure_judge(struct kv *kv, struct lock_owner *owner, uint64_t kept_from,
                           const Kv__Reclaim *m, struct arena *a);

/* ---- kv_announce.c ---- */

/* Tell all gateways of the lease in the background, then open the tenure of `era` (0: none). */
void             announce_lease(struct kv *kv, const struct lease_event *e, uint64_t era);
/* Start an announcement for which there was no fiber. */
void             announce_upkeep(struct kv *kv);
/* Wait, for a limited time, until no announcement is under way. */
void MAY_YIELD   announce_await_all(struct kv *kv);
void             announce_free(struct kv *kv);
/* The `is_announcing` of struct replicator_events. */
bool             announce_is_under_way(void *kv, slice start, slice end);
/* Reclaim this node's locks in the leases of `node`. CONNECTION_REFUSED: announce them again. */
status MAY_YIELD announcement_take(struct kv *kv, uint64_t node, const Kv__Announce *m) MUST_CHECK;
/* The lease of `m` that has the key; NULL: none. */
const Kv__NewLease *announcement_find(const Kv__Announce *m, slice key);

/* ---- kv_grant.c ---- */

/* What this gateway knows of a stamp; shared by its transactions. Times are env_mono_us(). */
struct grant {
    struct stamp stamp;
    size_t       users;
    uint64_t     held_us;    /* the lease had all locks of the stamp then, or later; 0: not known */
    uint64_t     heard_us;   /* the store kept them for KEEP_US from then, or to the lease's end */
    bool         is_doubted; /* the last question got no yes: the claims must be reclaimed */
};

Kv__Stamp   *stamp_put(struct arena *a, const struct stamp *s);
struct stamp stamp_take(const Kv__Stamp *m);

/* Find or make the grant. To be given back with grant_release(). */
struct grant    *grant_acquire(struct kv *kv, const struct stamp *s);
void             grant_release(struct kv *kv, struct grant *g);
/* The store has heard this gateway at `at_us` or later, and held the lease then, or did not. */
void             grant_note(struct grant *g, uint64_t at_us, bool is_held);
/* Ask the store about all its grants in the background, unless a question is under way.
 * `grants_changed` is signalled at the answer. */
void             grants_ask(struct kv *kv, uint64_t node);
/* Keep `heard_us` of all grants recent. */
void             grants_upkeep(struct kv *kv);
void             grants_free(struct kv *kv);
/* Send the question. On success *out, in `a`, has an answer for each stamp. */
status MAY_YIELD ask_to_confirm(struct kv *kv, uint64_t node, uint64_t txn_id, Kv__Confirm *m,
                                struct arena *a, const Kv__Confirmed **out) MUST_CHECK;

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
/* Move the locks of this node's transactions from the lock table to their claims, and drop all
 * others of the span. */
void          claims_take_over(struct kv *kv, const struct lease_event *ended);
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

/* ---- kv_confirm.c ---- */

/* `t` has a lock in this store's table under that lease. */
void own_lease_note(struct kv *kv, struct kv_txn *t, struct lease_id id);
void own_leases_forget(struct kv_txn *t);

/* For a commit at `store`: what that store needs for locks_prove(). */
Kv__LockProof *locks_put_proof(struct kv *kv, const struct kv_txn *t,
                               const struct kv_contact *store, struct arena *a);
/* Whether the locks of another node's transaction are held now; may ask other stores. */
bool MAY_YIELD locks_prove(struct kv *kv, uint64_t gateway, uint64_t txn_id,
                           const Kv__LockProof *m);
/* This store's answer to the question; `txn_id` 0: about no transaction in particular. */
Kv__Confirmed *locks_confirm_here(struct kv *kv, uint64_t txn_id, const Kv__Confirm *m,
                                  struct arena *a);

#endif

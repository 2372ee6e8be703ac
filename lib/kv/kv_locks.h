/* lib/kv/kv_locks.h: how in-memory locks survive a change of leaseholder
 * (docs/design/06-transactions.md, "Locks and leases"). The protocol resembles lock reclaim in NFS.
 *
 * A store grants each lock with a *lease stamp*, which identifies the store, the range lease and
 * the store's *lock epoch*. The epoch rises with each new lease, and whenever the store drops the
 * locks of a silent gateway. The gateway records each remote lock as a *claim*: key, strength and
 * stamp.
 *
 * A new leaseholder begins with a *grace period*, in which it grants no locks. It announces its
 * lease to the *claimants*, the gateways that may have locks there. These *reclaim* their locks by
 * presenting the claims. A *tenure* is the time during which one store's lock table has the locks
 * of a key.
 *
 * A gateway that was stalled presents its claims *late*, after the grace period. So for LATE_US a
 * tenure keeps a *lock history*, and accepts a claim that conflicts with no lock in it. A tenure that
 * has ended does so too. A claim that has missed several leases thus passes through each in turn.
 *
 * Before a commit, the stamps are *confirmed*. A confirmation guarantees the locks for another
 * `grace_us`, because no successor grants a lock earlier. In a parallel commit, only the store that
 * latches a key confirms the lock on it. From then on the latch, which is replicated with the
 * staged part, protects the key in place of the lock.
 *
 * - store/kv_tenure.c: tracks the tenures, and accepts or refuses claims
 * - store/kv_announce.c: finds the claimants of a new lease, and announces it to them
 * - store/kv_validate.c: confirms the locks of another node's transaction
 * - gateway/kv_follow.c: handles an announcement
 * - gateway/kv_claim.c: the claims of a transaction
 * - gateway/kv_grant.c: the stamps of all claims, and when each was last confirmed
 * - gateway/kv_confirm.c: confirms the locks of a local transaction
 *
 * Invariants. claims_check() asserts the local state that they rely on:
 * 1. Each lock of a transaction is in the local lock table or among its claims, or the transaction
 *    is marked as lost.
 * 2. Only the next lease accepts a claim, and only if it has never granted a conflicting lock.
 * 3. A lease grants no lock in its first `grace_us`.
 * 4. A store keeps the locks of a gateway for KEEP_US after it last heard from the gateway.
 * 5. A lock request returns only when no other transaction has an undecided staged part on its
 *    keys. Only tests/unit/kv/locks/latched.txt checks this one.
 *
 * tests/models/late_claim.pml and latched_lock.pml are models of the protocol. */
#ifndef LINERA_KV_KV_LOCKS_H
#define LINERA_KV_KV_LOCKS_H

#include "base/search.h"
#include "kv/protocol.h"
#include "range/keys.h"

struct kv;

/* Assert the invariants, as far as one node's state shows them. Does not yield. In builds with
 * DASSERT, the gateway calls it on each report and announcement, so it runs in every simulation. */
void claims_check(const struct kv *kv);

enum {
    KEEP_US = 2 * 1000 * 1000,
    REPORT_US = 500 * 1000,    /* interval of a gateway's reports, and of their review */
    LATE_US = 5 * 1000 * 1000, /* a stall below KEEP_US, and ample time to reclaim after it */
};

/* The minimum time that passes on another clock while `us` pass on this one, given 1% drift. */
static inline uint64_t on_any_clock(uint64_t us)
{
    return us - us / 100;
}

/* Whether the lock is on no row or index entry: a table lock, for example. */
static inline bool is_system_lock(slice key)
{
    return (uint8_t)key.data[0] <= KEY_SPACE_SYSTEM;
}

/* A lease stamp: the lease under which a lock is held. See message Stamp of kv.proto. */
struct stamp {
    uint64_t        node, epoch;
    struct lease_id lease;
};

/* The version of a lease whose bounds are unknown. local_holds() returns false for it. */
#define VERSION_UNKNOWN UINT64_MAX

static inline struct lease_id lease_id_of(const struct range_lease *l)
{
    return (struct lease_id){l->range_id, l->term, l->version};
}

static inline bool is_same_term(struct lease_id a, struct lease_id b)
{
    return a.range_id == b.range_id && a.term == b.term;
}

static inline Kv__Stamp *stamp_put(struct arena *a, const struct stamp *s)
{
    Kv__Stamp *out = ARENA_NEW(a, Kv__Stamp);

    kv__stamp__init(out);
    out->node = s->node;
    out->epoch = s->epoch;
    out->range_id = s->lease.range_id;
    out->term = s->lease.term;
    out->version = s->lease.version;
    return out;
}

static inline struct stamp stamp_take(const Kv__Stamp *m)
{
    return (struct stamp){m->node, m->epoch, {m->range_id, m->term, m->version}};
}

/* The lease in `m` that contains the key; NULL: none. */
static inline const Kv__NewLease *announcement_find(const Kv__Announce *m, slice key)
{
    size_t upto;

    LOWER_BOUND(upto, m->n_leases, slice_cmp(pb_slice(m->leases[upto]->start), key) <= 0);
    return upto > 0 && key_is_below(key, pb_slice(m->leases[upto - 1]->end)) ? m->leases[upto - 1]
                                                                             : NULL;
}

#endif

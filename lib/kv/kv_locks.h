/* lib/kv/kv_locks.h: how locks outlive the lease that granted them
 * (docs/design/06-transactions.md, "Locks and leases").
 *
 * store/kv_tenure.c    since when the store leads each key, and which claims it accepts
 * store/kv_announce.c  a new leaseholder calls all gateways before it grants a lock
 * store/kv_prove.c     whether a transaction of another node still has all its locks
 * gateway/kv_follow.c  the answer to an announcement
 * gateway/kv_claim.c   the locks of a transaction that are not in its own store's table
 * gateway/kv_grant.c   the leases that have those locks, and when each was last confirmed
 * gateway/kv_confirm.c whether a transaction of this node still has all its locks
 *
 * Invariants:
 * 1. Each lock of a transaction is in its own store's lock table or among its claims, or the
 *    transaction is marked as lost. Stores of release 0.1.0 give no claims.
 * 2. A claim passes only to the lease that directly follows its own, before that grants a lock.
 * 3. A lease grants no lock in its first `promise_us`.
 * 4. A store keeps the locks of a gateway for KEEP_US after it has heard the gateway. */
#ifndef LINERA_KV_KV_LOCKS_H
#define LINERA_KV_KV_LOCKS_H

#include "kv/protocol.h"

struct kv;

/* Assert what the state of a node shows of the invariants. Does not yield. Where DASSERT is on, the
 * gateway calls it with each report and each announcement, so it runs in every simulation. */
void claims_check(const struct kv *kv);

enum {
    KEEP_US = 2 * 1000 * 1000,
    REPORT_US = 500 * 1000, /* between two reports of a gateway, and two reviews of them */
};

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

/* The version of a lease whose bounds are not known; local_holds() denies it. */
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
    out->era = s->era;
    out->range_id = s->lease.range_id;
    out->term = s->lease.term;
    out->version = s->lease.version;
    return out;
}

static inline struct stamp stamp_take(const Kv__Stamp *m)
{
    return (struct stamp){m->node, m->era, {m->range_id, m->term, m->version}};
}

#endif

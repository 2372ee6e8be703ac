/* lib/kv/catalog_lease.h: a gateway's lease on the catalog's keys
 * (docs/design/23-far-reads.md). Under it a statement proves the catalog's version, and holds its
 * tables, without a message.
 *
 * The leaseholder of the keys grants it for a time that follows the round trip. It has two parts:
 * - The gateway *watches* the head: it is told before anybody gets a strong lock there.
 * - The gateway has shared locks on descriptors, as a visitor that is no transaction. A transaction
 *   that such a lock *covers* has a claim with the lease's stamp, and no lock of its own.
 *
 * gateway/catalog_lease.c     takes, renews and returns leases
 * gateway/lessees.c           the stored list of the nodes that may have one
 * store/catalog_lease_serve.c grants and recalls them
 *
 * Invariants; a *strong* lock is one above LOCK_SHARE on a descriptor or the head:
 * 1. A lease's lock is released only when each transaction that it covers has its own lock there.
 * 2. A transaction is covered only while the lease lasts, and no new leaseholder of the key has been
 *    announced.
 * 3. The head gets a strong lock only when each watch has been recalled, or has run out.
 * 4. A gateway asks for no longer a lease than the list of lessees shows for it.
 * 5. A new leaseholder grants a strong lock only when each lessee has given up its former leases, or
 *    these have run out. The same holds for the leases of a gateway that has restarted.
 * 6. A transaction that has passed the lease's promise to another store ends only when its outcome is
 *    known, or the promise has run out. */
#ifndef LINERA_KV_CATALOG_LEASE_H
#define LINERA_KV_CATALOG_LEASE_H

#include "kv/kv_locks.h"
#include "kv/options.h"
#include "range/keys.h"
#include "rpc/distance.h"

/* ---- for the catalog ---- */

/* Whether all nodes take part. */
bool     kv_has_catalog_leases(const struct kv *kv);
/* How long a lease lasts that this node asks for now. */
uint64_t kv_catalog_lease_us(const struct kv *kv);

/* Renew the lease, in one round trip, and read the newest version of the head into `a`. Returns the
 * env_mono_us() until which it stays the newest, unless the listener is called from now on. 0: there is
 * no lease at the moment, and *value is not set. For one fiber at a time. */
uint64_t MAY_YIELD kv_watch_head(struct kv *kv, struct arena *a, slice *value);

/* Called when the watch ends early. Must not yield. NULL: nobody listens. */
typedef void kv_head_recall_fn(void *ctx);
void         kv_on_head_recall(struct kv *kv, kv_head_recall_fn *fn, void *ctx);

/* ---- for others that cache what a shared lock protects ---- */

/* Not 0: the lease holds a lock on the key, and has held it since any call that gave the same number. */
uint64_t kv_leased_lock(const struct kv *kv, slice key);

struct lessee {
    uint64_t node, lease_us;
};

/* Have the stored list of lessees show this node; and read that list, into `a`. */
status MAY_YIELD kv_enrol(struct kv *kv) MUST_CHECK;
status MAY_YIELD kv_list_lessees(struct kv *kv, struct arena *a, struct lessee **out, size_t *count)
    MUST_CHECK;

/* ---- for both ends ---- */

/* Subspaces of /system. Formats: docs/formats.md. */
enum { LEASED_DESCRIPTORS = 0x10, LEASED_HEAD = 0x14, LEASE_LESSEES = 0x33 };

enum {
    LEASE_CALL_US = 400 * 1000, /* to wait for an answer of a near node */
    LEASE_STEP_PROMISES = 30,   /* a lease lasts a multiple of so many `promise_us` ... */
    LEASE_STEPS_MAX = 6,        /* ... and less than KEEP_US */
    LEASE_ROUND_TRIPS = 4,      /* it is renewed at half its time, and one answer may be slow */
    LEASE_LOCKS_MAX = 1024,
};

static inline uint64_t lease_max_us(const struct kv_options *o)
{
    return MIN(o->promise_us * LEASE_STEP_PROMISES * LEASE_STEPS_MAX, on_any_clock(KEEP_US));
}

/* The farthest node counts, so the length stays when the keys get another leaseholder. */
static inline uint64_t lease_wanted_us(const struct kv_options *o)
{
    uint64_t step_us = o->promise_us * LEASE_STEP_PROMISES;
    uint64_t far_us = LEASE_ROUND_TRIPS * rpc_farthest_us(o->rpc);

    return MIN(step_us + (far_us + step_us - 1) / step_us * step_us, lease_max_us(o));
}

static inline slice leased_head(void)
{
    static const char key[] = {KEY_SPACE_SYSTEM, LEASED_HEAD};

    return slice_make(key, sizeof key);
}

static inline bool is_leased_descriptor(slice key)
{
    return key.size > 2 && key.data[0] == KEY_SPACE_SYSTEM && key.data[1] == LEASED_DESCRIPTORS;
}

/* Whether a lease may stand in the way of the lock. */
static inline bool lease_may_conflict(slice key, enum lock_strength strength)
{
    return strength > LOCK_SHARE && key.data[0] == KEY_SPACE_SYSTEM &&
           (is_leased_descriptor(key) || slice_eq(key, leased_head()));
}

#endif

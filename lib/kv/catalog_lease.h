/* lib/kv/catalog_lease.h: a gateway's lease on the catalog's keys (docs/design/07-gateways.md).
 * Under it, a statement validates the catalog version and locks its tables without an RPC. The
 * purpose is that of CockroachDB's descriptor leases; the mechanism is lock caching with recalls.
 *
 * The leaseholder of the catalog's range grants the lease, for a duration that grows with the
 * round-trip time. The lease has two parts:
 * - The gateway *watches* the catalog head, the row with the catalog's version. The store recalls
 *   the watch before it grants a strong lock on the head.
 * - The gateway holds shared locks on descriptors, as a remote lock owner that is not a
 *   transaction. Such a lock *covers* local transactions: each gets a lock claim with the lease's
 *   stamp (kv_locks.h) instead of a lock of its own.
 *
 * - gateway/catalog_lease.c: acquires, renews and returns leases
 * - gateway/catalog_holders.c: the stored list of *holders*, the nodes that may have a lease
 * - store/catalog_lease_serve.c: grants and recalls leases
 *
 * Invariants. tests/sim/test_catalog_lease.c checks their effects under faults: no conflicting
 * locks are held together, and no watch misses a write. restart_keeps_guarantee checks the restart
 * in 5. No direct check: 4 and 6. A *strong* lock is one above LOCK_SHARE on a descriptor or the
 * head.
 * 1. Before the lease releases a lock, each transaction that it covers takes its own lock at the
 *    leaseholder.
 * 2. A transaction is covered only while the lease lasts, and no new leaseholder of the key has
 *    been announced.
 * 3. A strong lock on the head is granted only when each watch has been recalled or has expired.
 * 4. A gateway never requests a duration above the one stored for it in the list of holders.
 * 5. A new leaseholder grants a strong lock only when each holder has dropped its earlier leases,
 *    or these have expired. The same applies to the leases of a gateway that has restarted.
 * 6. A transaction that has passed the lease's guarantee (the time before which no conflicting lock
 *    is granted) to another store ends only when its outcome is known, or the guarantee has
 *    expired. */
#ifndef LINERA_KV_CATALOG_LEASE_H
#define LINERA_KV_CATALOG_LEASE_H

#include "kv/kv_locks.h"
#include "kv/options.h"
#include "range/keys.h"
#include "rpc/distance.h"

/* ---- for the catalog ---- */

/* False on a single node. */
bool     kv_has_catalog_leases(const struct kv *kv);
/* The lease duration that this node currently requests. */
uint64_t kv_catalog_lease_us(const struct kv *kv);

/* Renew the lease and read the newest version of the head into `a`, in one round trip. Returns the
 * env_mono_us() until which that version stays the newest, unless the recall listener is called
 * after this call began. 0: there is no lease now, and *value is not set. Only one fiber at a time
 * may call this. */
uint64_t MAY_YIELD kv_watch_head(struct kv *kv, struct arena *a, slice *value);

/* Called when the watch is recalled. Must not yield. NULL removes the listener. */
typedef void kv_head_recall_fn(void *ctx);
void         kv_on_head_recall(struct kv *kv, kv_head_recall_fn *fn, void *ctx);

/* ---- for caches of data that a shared lock protects ---- */

/* Returns a serial number if the lease holds a lock on the key, else 0. Two calls return the same
 * number only if the lock was held all the time in between. */
uint64_t kv_leased_lock(const struct kv *kv, slice key);

struct catalog_holder {
    uint64_t node, lease_us;
};

/* Add this node to the stored list of holders; and read that list into `a`. */
status MAY_YIELD kv_register_holder(struct kv *kv) MUST_CHECK;
status MAY_YIELD kv_list_catalog_holders(struct kv *kv, struct arena *a,
                                         struct catalog_holder **out, size_t *count) MUST_CHECK;

/* ---- for gateway and store ---- */

/* Subspaces of /system. Formats: docs/reference/formats.md. */
enum { LEASED_DESCRIPTORS = 0x10, LEASED_HEAD = 0x14, CATALOG_LEASE_HOLDERS = 0x33 };

enum {
    LEASE_CALL_US = 400 * 1000,    /* timeout of a call to a nearby node */
    LEASE_STEP_GRACE_PERIODS = 30, /* a lease lasts a multiple of this many `grace_us` ... */
    LEASE_STEPS_MAX = 6,           /* ... and less than KEEP_US */
    LEASE_ROUND_TRIPS = 4,         /* it is renewed halfway, and one response may be slow */
    LEASE_LOCKS_MAX = 1024,
};

static inline uint64_t lease_max_us(const struct kv_options *o)
{
    return MIN(o->grace_us * LEASE_STEP_GRACE_PERIODS * LEASE_STEPS_MAX, on_any_clock(KEEP_US));
}

/* Based on the farthest node, so that the duration is the same under any leaseholder. */
static inline uint64_t lease_wanted_us(const struct kv_options *o)
{
    uint64_t step_us = o->grace_us * LEASE_STEP_GRACE_PERIODS;
    uint64_t distant_us = LEASE_ROUND_TRIPS * rpc_farthest_us(o->rpc);

    return MIN(step_us + (distant_us + step_us - 1) / step_us * step_us, lease_max_us(o));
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

/* Whether the lock may conflict with a catalog lease. */
static inline bool lease_may_conflict(slice key, enum lock_strength strength)
{
    return strength > LOCK_SHARE && key.data[0] == KEY_SPACE_SYSTEM &&
           (is_leased_descriptor(key) || slice_eq(key, leased_head()));
}

#endif

/* lib/kv/to_fast_path.h: what a gateway asks of its store for fast_path.h. */
#ifndef LINERA_KV_TO_FAST_PATH_H
#define LINERA_KV_TO_FAST_PATH_H

#include <stdatomic.h>

#include "kv/fast_path.h"
#include "kv/to_store.h"

/* The fast path as one worker has it. */
struct fast_lane;

/* ---- at the home ---- */

/* Take in the notices of the lane. Accepts NULL. Does not yield. */
void fast_gather_lane(struct fast_lane *lane);
void fast_set_switches(struct kv_store *store, bool no_reads, bool no_locks);
void fast_plant(struct kv_store *store, unsigned bugs);

/* ---- on the worker ---- */

/* As the functions of fast_path.h. NULL: there is no memory, and the worker does without. */
struct fast_lane *fast_lane_open(struct kv_store *store);
void MAY_YIELD    fast_lane_close(struct fast_lane *lane);
void              fast_lane_upkeep(struct fast_lane *lane);

/* A hint: the store has held the lease of the key lately. */
bool fast_leads(const struct fast_lane *lane, slice key);

/* As local_get() and local_scan(). False: ask the home, which also reports errors. A large scan may
 * call the home once, for a snapshot. */
bool MAY_YIELD fast_get(struct fast_lane *lane, const struct kv_read *read, slice key,
                        uint64_t hash, struct arena *a, struct engine_value *out);
bool MAY_YIELD fast_scan(struct fast_lane *lane, const struct kv_read *read, struct kv_scan *scan);

/* A transaction that takes a lock. The pointers must last until the home has ended it. */
struct fast_holder {
    struct lock_owner  *owner;   /* only the home follows it */
    const _Atomic bool *is_over; /* it needs its locks no longer */
    uint64_t            id;
    uint32_t            process_id, stage;
};

/* As local_lock(), and local_note_read() if l->note is set. Only a lock that is to be kept is taken.
 * Returns the env_mono_us() until which nobody can get a conflicting lock, whatever happens to the
 * lease. 0: ask the home; the holder may have got the lock all the same. */
uint64_t MAY_YIELD fast_lock(struct fast_lane *lane, const struct fast_holder *h, struct kv_lock *l,
                             enum lock_keep keep);

/* Have the home call gateway_end_proxy() for an owner that has only shared locks on descriptors, all
 * from fast_lock(). The home is woken only if somebody may wait for them. False: send a letter. */
bool fast_end(struct fast_lane *lane, struct lock_owner *owner);

/* ---- from the store to the gateway; neither yields ---- */

/* The owner has got the lock of a notice. Only key, strength and lease are set. */
void gateway_note_fast_lock(struct kv *kv, struct lock_owner *owner, const struct kv_lock *l);
void gateway_end_proxy(struct kv *kv, struct lock_owner *owner);

#endif

/* lib/kv/lock/lock_table.h: the row locks of a store: who holds them, who waits, who would wait forever.
 *
 * In memory and not replicated; kv_locks.h says how locks follow a lease. Waiters of a key are
 * served first come first served; who holds the key already and wants more goes to the front. A
 * deadlock is found when the wait that completes it begins, in a wait-for graph read from the table
 * itself, so that no edge can be stale.
 *
 * Invariants of each lock, checked whenever it changes in tests and in simulation; and of all by
 * lock_table_check():
 * 1. Two holders of one key do not conflict. On an advisory key, a session counts as one holder.
 * 2. The first waiter of a key conflicts with a holder; a key without holders has no waiters.
 * 3. An owner waits for one key at a time. */
#ifndef LINERA_KV_LOCK_LOCK_TABLE_H
#define LINERA_KV_LOCK_LOCK_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/list.h"
#include "base/slice.h"
#include "base/status.h"
#include "env/env.h"
#include "kv/lock/owner.h"

struct lock_table;

struct lock_table *lock_table_new(struct env *env);
/* No lock may be held. Accepts NULL. */
void               lock_table_free(struct lock_table *t);

/* Take `strength` on `key` for `o`; holding as much already is success. LOCK_SKIP and LOCK_NOWAIT
 * do not wait: the first gives OK with *granted false, the second LOCK_NOT_AVAILABLE. A wait ends
 * after `timeout_us` (0: never) with LOCK_NOT_AVAILABLE, by fiber_cancel() with CANCELLED, as the
 * victim of a deadlock with DEADLOCK. When the key's locks were dropped while it waited, it gives
 * OK with neither: who has the lease must be asked anew. */
struct lock_result {
    bool granted, waited, dropped;
};
status MAY_YIELD lock_acquire(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                              enum lock_strength strength, enum lock_wait wait, uint64_t timeout_us,
                              struct lock_result *out) MUST_CHECK;

/* Give `o` a lock that it has held since `stage` in another table. Nobody may wait for the key.
 * False: another owner holds a conflicting lock, or there is no memory. */
bool lock_restore(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                  enum lock_strength strength, uint32_t stage);

/* Give `o` LOCK_UPDATE on all keys of [first, last], which are of one group. The span joins those
 * that lock_table_condense_some() has made. False: others may hold locks there; nothing has
 * changed. */
bool lock_table_take_span(struct lock_table *t, struct lock_owner *o, slice first, slice last,
                          slice (*group)(slice key));

/* Whether somebody other than `o` holds a lock that conflicts with `strength`. */
bool lock_is_held_against(const struct lock_table *t, const struct lock_owner *o, slice key,
                          uint64_t hash, enum lock_strength strength);

/* Whether another owner waits for a lock that `o` holds. */
bool      lock_keeps_waiting(const struct lock_owner *o);
/* The ids of the owners that hold a row lock on the key with `strength` or more, in `a`. */
uint64_t *lock_holders(const struct lock_table *t, slice key, uint64_t hash,
                       enum lock_strength strength, struct arena *a, size_t *count);

/* The keys that `o` has locked, one after the other; false at the end. Start with {owner}. */
struct lock_walk {
    const struct lock_owner *owner;
    const struct lock_hold  *at;
    bool                     begun;
};
bool lock_walk_next(struct lock_walk *w, slice *key);

/* Release at most `max` locks of `o`, handing them to waiters; true when there are more. */
bool lock_release_some(struct lock_table *t, struct lock_owner *o, size_t max);
/* Release the row lock of `o` on the key, if it has one. Takes a step for each lock of `o`. */
void lock_release_key(struct lock_table *t, struct lock_owner *o, slice key);
/* Take back what `o` was granted from `stage` on: new locks go, and locks that became stronger get
 * their former strength. Releases at most `max`; true when there may be more. A span stays if any
 * lock in it is older. */
bool lock_undo_some(struct lock_table *t, struct lock_owner *o, uint32_t stage, size_t max);

/* Called for each strength that a dropped lock got in a stage of its own. True: the lock is
 * recorded elsewhere. Must not yield or use the table. */
typedef bool lock_keep_fn(void *ctx, struct lock_owner *o, slice key, enum lock_strength strength,
                          uint32_t stage);
/* Drop the locks of [start, end) at the end of a lease; waiters start over. Owners of spans, and of
 * locks that `keep` (may be NULL) does not keep, become `lost`. `end` empty: no upper end. */
void lock_table_drop(struct lock_table *t, slice start, slice end, lock_keep_fn *keep, void *ctx);

/* Every lock held and waited for, in order of key, then of owner; in `a`. */
struct lock_info *lock_table_list(const struct lock_table *t, struct arena *a, size_t *count);

/* Who waits for whom. At most LOCK_EDGES_MAX; in `a`. */
enum { LOCK_EDGES_MAX = 10000 };
struct lock_edge *lock_table_edges(const struct lock_table *t, struct arena *a, size_t *count);
/* For deadlocks with waits in other tables: those of waits that have lasted `age_us`, without most
 * edges within queues. If all edges have a cycle, so have these. */
struct lock_edge *lock_table_cycle_edges(const struct lock_table *t, uint64_t age_us,
                                         struct arena *a, size_t *count);
bool              lock_has_waited(const struct lock_table *t, uint64_t age_us);
bool              lock_is_waiting(const struct lock_table *t, uint64_t owner_id, uint64_t wait);
/* Its wait ends with DEADLOCK. */
void              lock_make_victim(struct lock_table *t, uint64_t owner_id);

size_t lock_table_count(const struct lock_table *t);
size_t lock_table_waiter_count(const struct lock_table *t);
void   lock_table_check(const struct lock_table *t);

#endif

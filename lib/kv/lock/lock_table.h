/* lib/kv/lock/lock_table.h: the row lock table of a store: holders, wait queues and deadlock
 * detection.
 *
 * The table is in memory and not replicated; kv_locks.h describes how locks follow a lease. Waiters
 * of a key are served in FIFO order, but a holder that upgrades its lock goes to the front. A
 * request for a row passes the queue if no holder conflicts with it. A deadlock is detected when
 * the wait that closes the cycle begins. The wait-for graph is read from the table itself, so no
 * edge can be stale.
 *
 * Invariants. In tests and simulations lock_check() asserts them whenever a lock changes, and
 * lock_table_check() asserts them for all locks.
 * 1. Two holders of one key do not conflict. On an advisory key, a session counts as one holder.
 * 2. The first waiter of a key conflicts with a holder. A key without holders has no waiters.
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

/* Called for each lock that an owner gets, in any way. A row lock has an empty end. Must not yield
 * or use the table. */
typedef void lock_grant_fn(void *ctx, const struct lock_owner *o, const struct span_lock *lock);
void         lock_table_on_grant(struct lock_table *t, lock_grant_fn *fn, void *ctx);

/* Take `strength` on `key` for `o`. Succeeds if `o` already holds that much.
 *
 * On a conflict, LOCK_SKIP returns OK without `granted`, and LOCK_NOWAIT returns
 * LOCK_NOT_AVAILABLE. A wait ends with LOCK_NOT_AVAILABLE after `timeout_us` (0: never), with
 * CANCELLED on fiber_cancel(), or with DEADLOCK for a victim. If the key's locks are dropped during
 * the wait, it returns OK with `dropped`: retry at the current leaseholder. */
struct lock_result {
    bool granted, waited, dropped;
};
status MAY_YIELD lock_acquire(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                              enum lock_strength strength, enum lock_wait wait, uint64_t timeout_us,
                              struct lock_result *out) MUST_CHECK;

/* Give `o` a lock that it has held since `stage` in another table. It passes any waiters, and
 * searches for no deadlock. False: another owner holds a conflicting lock, or memory is short. */
bool lock_restore(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                  enum lock_strength strength, uint32_t stage);

/* Give `o` LOCK_UPDATE on the keys of [first, last] that are within the lease [start, end), which
 * has `first`. The span is merged with the owner's other spans of that group and lease. False: other
 * owners may hold locks there, and nothing has changed. */
bool lock_table_take_span(struct lock_table *t, struct lock_owner *o, slice first, slice last,
                          slice start, slice end, slice (*group)(slice key));

/* Whether an owner other than `o` holds a lock that conflicts with `strength`. */
bool lock_is_held_against(const struct lock_table *t, const struct lock_owner *o, slice key,
                          uint64_t hash, enum lock_strength strength);

/* The weakest lock that conflicts with `s`. All stronger ones do too. */
enum lock_strength lock_weakest_conflict(enum lock_strength s);

/* Whether another owner waits for a lock that `o` holds. */
bool      lock_keeps_waiting(const struct lock_owner *o);
/* The ids of the owners that hold a row lock on the key with `strength` or more, in `a`. */
uint64_t *lock_holders(const struct lock_table *t, slice key, uint64_t hash,
                       enum lock_strength strength, struct arena *a, size_t *count);

/* An iterator over the keys that `o` has locked; returns false at the end. Start with {owner}. */
struct lock_walk {
    const struct lock_owner *owner;
    const struct lock_hold  *at;
    bool                     begun;
    enum lock_strength       strength; /* of the last key */
};
bool lock_walk_next(struct lock_walk *w, slice *key);

/* Release at most `max` locks of `o`, and grant them to waiters. Returns whether more remain. */
bool lock_release_some(struct lock_table *t, struct lock_owner *o, size_t max);
/* Release the row lock of `o` on the key, if it has one. Linear in the number of locks of `o`. */
void lock_release_key(struct lock_table *t, struct lock_owner *o, slice key);
/* Undo what `o` was granted from `stage` on: release new locks, and downgrade upgraded ones.
 * Releases at most `max`, and returns whether more may remain. A span lock stays if any lock in it
 * is older. */
bool lock_undo_some(struct lock_table *t, struct lock_owner *o, uint32_t stage, size_t max);

/* Called for a dropped lock, once for each strength that it got in a separate stage. It records the
 * lock elsewhere. Must not yield or use the table. */
typedef void lock_keep_fn(void *ctx, struct lock_owner *o, slice key, enum lock_strength strength,
                          uint32_t stage);
/* Drop the locks of [start, end) at the end of a lease; waiters must retry. Owners of span locks
 * become `lost`, and so do the others if `keep` is NULL. An empty `end` is unbounded. */
void lock_table_drop(struct lock_table *t, slice start, slice end, lock_keep_fn *keep, void *ctx);

/* List every held and awaited lock, ordered by key and then by owner; in `a`. */
struct lock_info *lock_table_list(const struct lock_table *t, struct arena *a, size_t *count);

/* List the wait-for edges, at most LOCK_EDGES_MAX; in `a`. */
enum { LOCK_EDGES_MAX = 10000 };
struct lock_edge *lock_table_edges(const struct lock_table *t, struct arena *a, size_t *count);
/* For distributed deadlock detection: the edges of waits that have lasted `age_us`, omitting most
 * edges within queues. If the full graph has a cycle, so does this one. */
struct lock_edge *lock_table_cycle_edges(const struct lock_table *t, uint64_t age_us,
                                         struct arena *a, size_t *count);
bool              lock_has_waited(const struct lock_table *t, uint64_t age_us);
bool              lock_is_waiting(const struct lock_table *t, uint64_t owner_id, uint64_t wait);
/* End the owner's wait with the DEADLOCK error `st`. Takes ownership of `st`. */
void              lock_make_victim(struct lock_table *t, uint64_t owner_id, status st);

size_t lock_table_count(const struct lock_table *t);
size_t lock_table_waiter_count(const struct lock_table *t);
void   lock_table_check(const struct lock_table *t);

#endif

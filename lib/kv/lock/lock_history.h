/* lib/kv/lock/lock_history.h: the locks that a table has granted since some time, released or not.
 *
 * A history may report a conflict that did not happen, but never misses one. It is exact until its
 * owner finds it too large. No function here yields. */
#ifndef LINERA_KV_LOCK_LOCK_HISTORY_H
#define LINERA_KV_LOCK_LOCK_HISTORY_H

#include "base/arena.h"
#include "kv/lock/owner.h"

struct lock_history;

/* An empty history. It lives in `a`, and grows there. */
struct lock_history *lock_history_new(struct arena *a);

/* `o` has got the lock. A row lock has an empty end. With `is_coarse`, a key that is new to the
 * history takes no memory, and counts as a lock on all keys of its key_group(). */
void lock_history_add(struct lock_history *h, const struct lock_owner *o,
                      const struct span_lock *lock, bool is_coarse);

/* Whether another owner has got a lock that conflicts with this one. On an advisory key, the owners
 * of a session count as one. As in the table, a span conflicts with locks of any strength. */
bool lock_history_conflicts(const struct lock_history *h, const struct lock_owner *o,
                            const struct span_lock *lock);

#endif

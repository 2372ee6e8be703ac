/* lib/kv/advisory.h: what advisory locks need of the lock table (docs/design/15-sessions.md).
 *
 * An advisory lock is a lock on a key that is never written. Its owner is a struct kv_txn that has
 * this one lock and no writes. */
#ifndef LINERA_KV_ADVISORY_H
#define LINERA_KV_ADVISORY_H

#include "kv/kv.h"
#include "kv/lock/advisory_key.h"

/* The latest env_mono_us() at which all locks of `t` are known to have been held; 0: nothing is
 * known at the moment. Asks in the background for a later one. Never yields. */
uint64_t kv_locks_held_at(struct kv *kv, struct kv_txn *t);

/* kv_end() for each, and wait until the stores that answer have released the locks. */
void MAY_YIELD kv_end_and_wait(struct kv *kv, struct kv_txn *const *txns, size_t count);

#endif

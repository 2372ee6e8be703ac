/* lib/kv/advisory.h: what advisory locks need of the lock table (docs/design/15-sessions.md).
 *
 * An advisory lock is a lock on a key that is never written. Its owner is a struct kv_txn that has
 * this one lock and no writes. On such keys, owners with one process id never conflict.
 *
 *     key = 04 30 database:4 form:1 number:8       big-endian */
#ifndef LINERA_KV_ADVISORY_H
#define LINERA_KV_ADVISORY_H

#include "kv/kv.h"

enum { ADVISORY_KEY_SIZE = 15 };

struct advisory_name {
    uint32_t database_oid;
    uint8_t  form; /* how many arguments the SQL function had: the two sets of names are apart */
    uint64_t number;
};

void advisory_key_put(char key[ADVISORY_KEY_SIZE], const struct advisory_name *name);
/* False: the key is of another kind. `name` may be NULL. */
bool advisory_key_take(slice key, struct advisory_name *name);

/* The latest env_mono_us() at which all locks of `t` are known to have been held; 0: nothing is
 * known at the moment. Asks in the background for a later one. Never yields. */
uint64_t kv_locks_held_at(struct kv *kv, struct kv_txn *t);

/* kv_end() for each, and wait until the stores that answer have released the locks. */
void MAY_YIELD kv_end_and_wait(struct kv *kv, struct kv_txn *const *txns, size_t count);

#endif

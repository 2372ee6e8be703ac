/* lib/kv/lock/guard_key.h: the keys of guard locks (txn/adaptive.h). A guard key is a prefix of row
 * keys, followed by a suffix, so it lies in the same range as these rows. */
#ifndef LINERA_KV_LOCK_GUARD_KEY_H
#define LINERA_KV_LOCK_GUARD_KEY_H

#include "base/slice.h"

#define GUARD_SUFFIX "\0guard" /* its final zero byte is part of it */

/* Remove the suffix from *key. False, with *key unchanged, if the key is of another kind. */
static inline bool guard_key_take(slice *key)
{
    if (key->size < sizeof GUARD_SUFFIX ||
        memcmp(key->data + key->size - sizeof GUARD_SUFFIX, GUARD_SUFFIX, sizeof GUARD_SUFFIX) != 0)
        return false;
    key->size -= sizeof GUARD_SUFFIX;
    return true;
}

#endif

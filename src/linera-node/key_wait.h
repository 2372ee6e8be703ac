/* src/linera-node/key_wait.h: a store key at the start, from a service that may be away for a while. */
#ifndef LINERA_NODE_KEY_WAIT_H
#define LINERA_NODE_KEY_WAIT_H

#include "client/store_key.h"
#include "env/env.h"

struct key_wait {
    uint64_t           timeout_us; /* of one try, and of all unless `is_endless` */
    bool               is_endless;
    const atomic_bool *give_up;
};

/* store_key_read() on a thread, again after each failure that may pass. The error is the last one. */
status MAY_YIELD key_wait_read(struct env *env, const struct key_wait *w, const char *source,
                               uint8_t key[STORE_KEY_BYTES]) MUST_CHECK;

#endif

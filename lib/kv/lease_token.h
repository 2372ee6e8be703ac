/* lib/kv/lease_token.h: lets any thread of a node check that a local range lease has lasted. A token
 * has the limits of a worker lease (fast_path.h), so it expires after a few milliseconds.
 *
 * Take the token first, then do something that succeeds only under the lease of a key. For as long
 * as the token is valid, no other store has locked or written that key since. */
#ifndef LINERA_KV_LEASE_TOKEN_H
#define LINERA_KV_LEASE_TOKEN_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct kv;

struct lease_token {
    const _Atomic uint64_t *generation; /* the store's; NULL: the token is not valid */
    uint64_t                seen;       /* its value */
    uint64_t                until_us;   /* env_mono_us() */
};

/* On the store thread. The token is never valid if workers may not take locks. It must not be used
 * after kv_close(). Does not yield. */
struct lease_token kv_lease_token(struct kv *kv);

static inline bool lease_token_is_valid(const struct lease_token *t, uint64_t now_us)
{
    return now_us < t->until_us && atomic_load(t->generation) == t->seen;
}

#endif

/* The store's side of kv/lease_token.h. */
#include "kv/store/fast/fast_internal.h"

struct lease_token fast_lease_token(struct kv_store *store)
{
    struct fast_path *f = store->fast;

    if (f == NULL || store->fast_settings.no_locks)
        return (struct lease_token){0};
    return (struct lease_token){&f->generation, atomic_load(&f->generation),
                                env_deadline(store->env, on_any_clock(store->options.grace_us))};
}

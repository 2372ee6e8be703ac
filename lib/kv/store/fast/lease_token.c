/* The store's side of kv/lease_token.h. */
#include "kv/store/fast/fast_internal.h"
#include "rpc/version.h"

/* A leaseholder of release 0.1.0 does not wait for the grace period. */
struct lease_token fast_lease_token(struct kv_store *store)
{
    const struct rpc *rpc = store->options.rpc;
    struct fast_path *f = store->fast;

    if (f == NULL || store->fast_settings.no_locks ||
        (rpc != NULL && !rpc_has_version(rpc, RPC_VERSION_ANY_GATEWAY)))
        return (struct lease_token){0};
    return (struct lease_token){&f->generation, atomic_load(&f->generation),
                                env_deadline(store->env, on_any_clock(store->options.grace_us))};
}

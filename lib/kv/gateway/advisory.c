#include "kv/advisory.h"

#include "kv/gateway/claims.h"
#include "kv/gateway/dispatch.h"
#include "rpc/reachability.h"

/* Bytes per lock, including allocator overhead. tests/programs/resident-memory.bats checks them. */
enum {
    TABLE_COST = 256,        /* its entry and bucket in the lock table */
    PROXY_COST = 320,        /* a worker's proxy on the store thread, without its struct kv_txn */
    CLAIM_COST = 768,        /* the participant and claim, and those of a commit under the lock */
    REMOTE_OWNER_COST = 768, /* its remote lock owner */
};

size_t kv_advisory_cost(const struct kv_txn *t)
{
    bool is_remote = on_worker() ? t->dispatch.has_participants : t->participants != NULL;

    return TABLE_COST + (on_worker() ? sizeof *t + PROXY_COST : 0) +
           (is_remote ? CLAIM_COST + REMOTE_OWNER_COST : 0);
}

/* A store handles the messages of a connection in order, so any response shows that it has seen the
 * End messages. */
static void await_store(struct kv *kv, uint64_t node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    Kv__Confirm                 m = KV__CONFIRM__INIT;
    const Kv__Confirmed        *got;

    m.gateway = kv->options.node_id;
    st_clear(gateway_confirm(kv, node, 0, &m, a, &got));
}

void kv_end_and_wait(struct kv *kv, struct kv_txn *const *txns, size_t count)
{
    struct umap stores;
    uint64_t    node;
    void       *value;

    /* Without peers, any request for the lock reaches the store thread after the message. */
    if (on_worker() && count == 1 && !rpc_has_peers(kv->options.rpc)) {
        dispatch_end(kv, txns[0], false);
        return;
    }
    if (on_worker()) {
        dispatch_end_and_wait(kv, txns, count);
        return;
    }
    umap_init(&stores, env_heap(kv->env));
    for (size_t i = 0; i < count; i++) {
        for (const struct kv_participant *c = txns[i]->participants; c != NULL; c = c->next)
            if (c->locks)
                umap_put(&stores, c->node, kv);
        kv_end(kv, txns[i], false);
    }
    for (size_t at = 0; umap_next(&stores, &at, &node, &value);)
        await_store(kv, node);
    umap_deinit(&stores);
}

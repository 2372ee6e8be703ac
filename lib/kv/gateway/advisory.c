#include "kv/advisory.h"

#include "kv/gateway/claims.h"
#include "kv/gateway/relay.h"

/* A store takes the messages of a connection in order, so any answer shows that it has the news. */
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

    if (on_worker()) {
        relay_end_and_wait(kv, txns, count);
        return;
    }
    umap_init(&stores, env_heap(kv->env));
    for (size_t i = 0; i < count; i++) {
        for (const struct kv_contact *c = txns[i]->contacts; c != NULL; c = c->next)
            if (c->locks)
                umap_put(&stores, c->node, kv);
        kv_end(kv, txns[i], false);
    }
    for (size_t at = 0; umap_next(&stores, &at, &node, &value);)
        await_store(kv, node);
    umap_deinit(&stores);
}

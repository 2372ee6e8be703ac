/* Whether a transaction of another node has held all its locks without a gap. The store vouches for
 * its own stamps. For the others it relies on the gateway's promise, or asks their stores. */
#include "kv/store/kv_store.h"

/* The era since which this store has kept all locks of the gateway. */
static uint64_t kept_from(const struct kv_store *store, uint64_t gateway)
{
    const struct remote_gateway *g = umap_get(&store->gateways, gateway);

    return gateway == store->options.node_id ? 0 : g != NULL ? g->kept_from : UINT64_MAX;
}

static bool stamp_holds(struct kv_store *store, uint64_t gateway, const Kv__Stamp *m)
{
    return m->era >= kept_from(store, gateway) && local_holds(store, stamp_take(m).lease);
}

/* A commit may be evaluated after its gateway has given it up and released the locks. */
static bool is_running(const struct kv_store *store, uint64_t gateway, uint64_t txn_id)
{
    const struct visitor *v = umap_get(&store->visitors, txn_id);

    if (gateway == store->options.node_id)
        return gateway_runs(store->gateway, txn_id);
    return v != NULL && !v->ended;
}

Kv__Confirmed *locks_confirm_here(struct kv_store *store, uint64_t txn_id, const Kv__Confirm *m,
                                  struct arena *a)
{
    Kv__Confirmed *out = ARENA_NEW(a, Kv__Confirmed);
    bool           runs = txn_id == 0 || is_running(store, m->gateway, txn_id);

    kv__confirmed__init(out);
    out->runs = runs;
    out->kept_from = kept_from(store, m->gateway);
    out->n_held = m->n_stamps;
    out->held = ARENA_ARRAY(a, protobuf_c_boolean, m->n_stamps + 1);
    for (size_t i = 0; i < m->n_stamps; i++)
        out->held[i] = runs && stamp_holds(store, m->gateway, m->stamps[i]);
    return out;
}

/* Ask the store of the stamp at `position` about all its stamps, unless that was done before. */
static bool prove_elsewhere(struct kv_store *store, uint64_t gateway, uint64_t txn_id,
                            const Kv__LockProof *proof, size_t position)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    uint64_t                    node = proof->stamps[position]->node;
    Kv__Confirm                 m = KV__CONFIRM__INIT;
    const Kv__Confirmed        *got = NULL;
    size_t                      capacity = 0, held = 0;

    m.gateway = gateway;
    for (size_t i = 0; i < proof->n_stamps; i++) {
        if (proof->stamps[i]->node != node)
            continue;
        if (i < position)
            return true;
        ARENA_GROW(a, m.stamps, m.n_stamps, capacity);
        m.stamps[m.n_stamps++] = proof->stamps[i];
    }
    st_clear(gateway_confirm(store->gateway, node, txn_id, &m, a, &got));
    while (got != NULL && held < got->n_held && got->held[held])
        held++;
    return held == m.n_stamps;
}

/* Ask the gateway. If it runs the transaction now, it has released none of its locks before. */
static bool runs_at_gateway(struct kv_store *store, uint64_t gateway, uint64_t txn_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    Kv__Confirm                 m = KV__CONFIRM__INIT;
    const Kv__Confirmed        *got = NULL;

    m.gateway = gateway;
    st_clear(gateway_confirm(store->gateway, gateway, txn_id, &m, a, &got));
    return got != NULL && got->runs;
}

bool locks_prove(struct kv_store *store, uint64_t gateway, uint64_t txn_id, const Kv__LockProof *m)
{
    bool is_promised = env_mono_us(store->env) < m->until_us, held = true;

    for (size_t i = 0; i < m->n_stamps && held; i++) {
        if (m->stamps[i]->node == store->options.node_id)
            held = stamp_holds(store, gateway, m->stamps[i]);
        else
            held = is_promised || prove_elsewhere(store, gateway, m->is_covered ? 0 : txn_id, m, i);
    }
    return held && (is_promised || !m->is_covered || runs_at_gateway(store, gateway, txn_id));
}

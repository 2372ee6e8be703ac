/* Validates that a transaction of another node has held all its locks without interruption. The
 * store checks its own stamps. For other stamps it relies on the guarantee that the gateway sent,
 * or queries their stores. */
#include "kv/util/fan_out.h"
#include "kv/store/kv_store.h"

/* The epoch since which this store has kept all locks of the gateway. */
static uint64_t kept_from(const struct kv_store *store, uint64_t gateway)
{
    const struct remote_gateway *g = umap_get(&store->gateways, gateway);

    return gateway == store->options.node_id ? 0 : g != NULL ? g->kept_from : UINT64_MAX;
}

static bool stamp_holds(struct kv_store *store, uint64_t gateway, const Kv__Stamp *m)
{
    return m->epoch >= kept_from(store, gateway) && local_holds(store, stamp_take(m).lease);
}

/* A commit may be evaluated after its gateway has abandoned it and released the locks. */
static bool is_running(const struct kv_store *store, uint64_t gateway, uint64_t txn_id)
{
    const struct remote_owner *v = umap_get(&store->remote_owners, txn_id);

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

/* A Confirm request to another node. */
struct question {
    struct kv_store *store;
    uint64_t         node, txn_id;
    Kv__Confirm      m;
    size_t           capacity;
    bool             is_answered; /* positively */
};

struct questions {
    struct question *all;
    size_t           count, capacity;
};

static struct question *add_question(struct questions *list, struct arena *a,
                                     struct kv_store *store, uint64_t node, uint64_t gateway,
                                     uint64_t txn_id)
{
    struct question q = {.store = store, .node = node, .txn_id = txn_id, .m = KV__CONFIRM__INIT};

    q.m.gateway = gateway;
    ARENA_GROW(a, list->all, list->count, list->capacity);
    list->all[list->count] = q;
    return &list->all[list->count++];
}

static void ask_main(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct question            *q = arg;
    const Kv__Confirmed        *got = NULL;

    st_clear(gateway_confirm(q->store->gateway, q->node, q->txn_id, &q->m, a, &got));
    q->is_answered = got != NULL && (got->runs || q->m.n_stamps > 0);
    for (size_t i = 0; q->is_answered && i < got->n_held; i++)
        q->is_answered = got->held[i];
}

/* Query the stores about their stamps, from position `first` on. The store of a catalog lease does
 * not know the transaction, so then query the gateway too: it releases no lock while it runs the
 * transaction. Each response covers all the time before it, so the queries run concurrently. */
static bool validate_elsewhere(struct kv_store *store, uint64_t gateway, uint64_t txn_id,
                               const Kv__LockStamps *m, size_t first)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    struct questions            list = {0};
    size_t                      answered = 0;
    bool                        asks_gateway = m->is_covered && first == 0;

    for (size_t i = first; i < m->n_stamps; i++) {
        uint64_t         node = m->stamps[i]->node;
        struct question *q = NULL;

        if (node == store->options.node_id)
            continue;
        for (size_t k = 0; k < list.count && q == NULL; k++)
            q = list.all[k].node == node ? &list.all[k] : NULL;
        if (q == NULL)
            q = add_question(&list, a, store, node, gateway, asks_gateway ? 0 : txn_id);
        ARENA_GROW(a, q->m.stamps, q->m.n_stamps, q->capacity);
        q->m.stamps[q->m.n_stamps++] = m->stamps[i];
    }
    if (asks_gateway)
        (void)add_question(&list, a, store, gateway, gateway, txn_id);
    fan_out(store->env, "kv confirm", ask_main, list.all, list.count, sizeof *list.all);
    while (answered < list.count && list.all[answered].is_answered)
        answered++;
    return answered == list.count;
}

bool locks_validate(struct kv_store *store, uint64_t gateway, uint64_t txn_id,
                    const Kv__LockStamps *m)
{
    uint64_t now_us = env_mono_us(store->env);

    /* The clock of an earlier incarnation says nothing about this one's. */
    if (m->clock_serial != 0 && m->clock_serial < store->first_owner_serial)
        now_us = UINT64_MAX;
    for (size_t i = 0; i < m->n_stamps; i++) {
        if (m->stamps[i]->node == store->options.node_id &&
            !stamp_holds(store, gateway, m->stamps[i]))
            return false;
    }
    return now_us < m->until_us ||
           validate_elsewhere(store, gateway, txn_id, m,
                              m->is_covered && now_us < m->leased_until_us ? m->leased : 0);
}

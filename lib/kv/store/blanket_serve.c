/* Blankets at the store that grants them. */
#include "kv/blanket.h"
#include "kv/hash.h"
#include "kv/store/kv_store.h"

enum { LOOK_US = 10 * 1000 }; /* at a blanket whose gateway does not answer */

static status malformed(void)
{
    return status_new(ST_PROTOCOL_VIOLATION, "a request about a blanket is malformed");
}

static bool is_shared(uint32_t strength)
{
    return strength == LOCK_KEY_SHARE || strength == LOCK_SHARE;
}

/* NULL: it is being removed. */
static struct visitor *meet(struct kv_store *store, const struct rpc_peer *from, uint64_t id,
                            uint32_t process_id, uint64_t next_report)
{
    Kv__Request q = KV__REQUEST__INIT;

    q.txn_id = id;
    q.process_id = process_id;
    q.next_report = next_report;
    return visitor_meet(store, from, &q);
}

/* ---- granting ---- */

static status serve_take(struct kv_store *store, const struct rpc_peer *from,
                         const Linera__Blanket__Request *q, Linera__Blanket__Answer *out)
{
    slice              key = pb_slice(q->take->key);
    struct range_lease lease;
    struct lock_result got;
    struct visitor    *v;
    uint64_t           leader;

    if (!key_is_system(key) || key.size > ENGINE_KEY_SIZE_MAX || !is_shared(q->take->strength))
        return malformed();
    if (store->recalls > 0 || umap_has(&store->visitors, q->id) ||
        tenure_is_collecting(store, key) ||
        replicator_find(store->replicator, key, &lease, &leader) != RANGE_HERE)
        return STATUS_OK;
    v = meet(store, from, q->id, 0, q->next_report);
    v->is_blanket = true;
    TRY_RETURN(lock_acquire(eval_locks(store->evaluator), &v->owner, key, key_hash(key),
                            (enum lock_strength)q->take->strength, LOCK_SKIP, 0, &got));
    out->done = got.granted;
    out->era = store->era;
    out->range_id = lease.range_id;
    out->term = lease.term;
    out->version = lease.version;
    return STATUS_OK;
}

static bool hand_down(struct kv_store *store, const struct rpc_peer *from,
                      const Linera__Blanket__Request *q, const Linera__Blanket__Cover *c)
{
    slice           key = pb_slice(q->give_back->key);
    struct visitor *v = meet(store, from, c->txn_id, c->process_id, q->next_report);

    if (v == NULL)
        return false;
    v->owner.stage = MAX(v->owner.stage, c->stage_now);
    return lock_restore(eval_locks(store->evaluator), &v->owner, key, key_hash(key),
                        (enum lock_strength)c->strength, c->stage);
}

/* Whether the blanket still has its lock. If not, the stamp of its transactions is void, too. */
static bool is_held(const struct kv_store *store, uint64_t id, slice key)
{
    const struct visitor *v = umap_get(&store->visitors, id);
    struct lock_walk      walk = {.owner = v != NULL ? &v->owner : NULL};
    slice                 held;

    return v != NULL && v->is_blanket && lock_walk_next(&walk, &held) && slice_eq(held, key);
}

static status serve_return(struct kv_store *store, const struct rpc_peer *from,
                           const Linera__Blanket__Request *q, Linera__Blanket__Answer *out)
{
    const Linera__Blanket__Return *m = q->give_back;

    for (size_t i = 0; i < m->n_covers; i++) {
        if (!is_shared(m->covers[i]->strength) || m->covers[i]->txn_id == 0)
            return malformed();
    }
    out->done = true;
    if (!is_held(store, q->id, pb_slice(m->key)))
        return STATUS_OK;
    for (size_t i = 0; i < m->n_covers && out->done; i++)
        out->done = hand_down(store, from, q, m->covers[i]);
    return out->done ? visitor_expel(store, q->id) : STATUS_OK;
}

status blanket_serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                     struct arena *a, ProtobufCMessage **answer)
{
    struct kv_store                *store = ctx;
    const Linera__Blanket__Request *q = (const Linera__Blanket__Request *)request;
    Linera__Blanket__Answer        *out = ARENA_NEW(a, Linera__Blanket__Answer);

    linera__blanket__answer__init(out);
    *answer = &out->base;
    if (q->recall) {
        out->done = true;
        return gateway_recall(store->gateway, q->id);
    }
    if (q->id == 0 || q->next_report == 0 || (q->take == NULL) == (q->give_back == NULL))
        return malformed();
    return q->take != NULL ? serve_take(store, from, q, out) : serve_return(store, from, q, out);
}

/* ---- recalling ---- */

struct recall {
    struct kv_store *store;
    uint64_t         id, node;
    struct fiber    *fiber;
};

static void recall_main(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const struct recall        *r = arg;
    Linera__Blanket__Request    q = LINERA__BLANKET__REQUEST__INIT;
    ProtobufCMessage           *got = NULL;

    q.id = r->id;
    q.recall = true;
    st_clear(rpc_call(r->store->options.rpc, r->node, RPC_BLANKET, &q.base,
                      env_deadline(env, BLANKET_CALL_US), a, &linera__blanket__answer__descriptor,
                      &got));
    if (got != NULL && ((const Linera__Blanket__Answer *)got)->done)
        st_clear(visitor_expel(r->store, r->id));
}

/* Ask all gateways at once. False: there is no blanket on the key. */
static bool MAY_YIELD recall_all(struct kv_store *store, slice key, uint64_t hash)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    size_t                      holders, count = 0;
    uint64_t                   *ids =
        lock_holders(eval_locks(store->evaluator), key, hash, LOCK_KEY_SHARE, a, &holders);
    struct recall *recalls = ARENA_ARRAY(a, struct recall, holders + 1);

    for (size_t i = 0; i < holders; i++) {
        const struct visitor *v = umap_get(&store->visitors, ids[i]);
        struct recall        *r = &recalls[count];

        if (v == NULL || !v->is_blanket)
            continue;
        *r = (struct recall){.store = store, .id = ids[i], .node = v->gateway.node_id};
        st_clear(env_spawn(store->env, "kv recall", recall_main, r, &r->fiber));
        count++;
    }
    for (size_t i = 0; i < count; i++) {
        if (recalls[i].fiber != NULL)
            fiber_join(recalls[i].fiber);
    }
    return count > 0;
}

status blankets_recall(struct kv_store *store, slice key, uint64_t hash, bool until_gone)
{
    status st = STATUS_OK;

    if (umap_count(&store->visitors) == 0)
        return STATUS_OK;
    store->recalls++;
    (void)recall_all(store, key, hash);
    while (until_gone && st_ok(st) && recall_all(store, key, hash))
        st = env_sleep_us(store->env, LOOK_US);
    store->recalls--;
    return st;
}

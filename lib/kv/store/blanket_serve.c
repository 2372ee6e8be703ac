/* Blankets at the store that grants them. */
#include "kv/blanket.h"
#include "kv/hash.h"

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
static struct visitor *meet(struct kv *kv, const struct rpc_peer *from, uint64_t id,
                            uint32_t process_id, uint64_t next_report)
{
    Kv__Request q = KV__REQUEST__INIT;

    q.txn_id = id;
    q.process_id = process_id;
    q.next_report = next_report;
    return visitor_meet(kv, from, &q);
}

/* ---- granting ---- */

static status serve_take(struct kv *kv, const struct rpc_peer *from,
                         const Linera__Blanket__Request *q, Linera__Blanket__Answer *out)
{
    slice              key = pb_slice(q->take->key);
    struct range_lease lease;
    struct lock_result got;
    struct visitor    *v;
    uint64_t           leader;

    if (!key_is_system(key) || key.size > ENGINE_KEY_SIZE_MAX || !is_shared(q->take->strength))
        return malformed();
    if (kv->recalls > 0 || umap_has(&kv->visitors, q->id) || tenure_is_collecting(kv, key) ||
        replicator_find(kv->replicator, key, &lease, &leader) != RANGE_HERE)
        return STATUS_OK;
    v = meet(kv, from, q->id, 0, q->next_report);
    v->is_blanket = true;
    TRY_RETURN(lock_acquire(eval_locks(kv->evaluator), &v->owner, key, key_hash(key),
                            (enum lock_strength)q->take->strength, LOCK_SKIP, 0, &got));
    out->done = got.granted;
    out->era = kv->era;
    out->range_id = lease.range_id;
    out->term = lease.term;
    out->version = lease.version;
    return STATUS_OK;
}

static bool hand_down(struct kv *kv, const struct rpc_peer *from, const Linera__Blanket__Request *q,
                      const Linera__Blanket__Cover *c)
{
    slice           key = pb_slice(q->give_back->key);
    struct visitor *v = meet(kv, from, c->txn_id, c->process_id, q->next_report);

    if (v == NULL)
        return false;
    v->owner.stage = MAX(v->owner.stage, c->stage_now);
    return lock_restore(eval_locks(kv->evaluator), &v->owner, key, key_hash(key),
                        (enum lock_strength)c->strength, c->stage);
}

/* Whether the blanket still has its lock. If not, the stamp of its transactions is void, too. */
static bool is_held(const struct kv *kv, uint64_t id, slice key)
{
    const struct visitor *v = umap_get(&kv->visitors, id);
    struct lock_walk      walk = {.owner = v != NULL ? &v->owner : NULL};
    slice                 held;

    return v != NULL && v->is_blanket && lock_walk_next(&walk, &held) && slice_eq(held, key);
}

static status serve_return(struct kv *kv, const struct rpc_peer *from,
                           const Linera__Blanket__Request *q, Linera__Blanket__Answer *out)
{
    const Linera__Blanket__Return *m = q->give_back;

    for (size_t i = 0; i < m->n_covers; i++) {
        if (!is_shared(m->covers[i]->strength) || m->covers[i]->txn_id == 0)
            return malformed();
    }
    out->done = true;
    if (!is_held(kv, q->id, pb_slice(m->key)))
        return STATUS_OK;
    for (size_t i = 0; i < m->n_covers && out->done; i++)
        out->done = hand_down(kv, from, q, m->covers[i]);
    return out->done ? visitor_expel(kv, q->id) : STATUS_OK;
}

status blanket_serve(struct kv *kv, const struct rpc_peer *from, const Linera__Blanket__Request *q,
                     Linera__Blanket__Answer *out)
{
    if (q->id == 0 || q->next_report == 0 || (q->take == NULL) == (q->give_back == NULL))
        return malformed();
    return q->take != NULL ? serve_take(kv, from, q, out) : serve_return(kv, from, q, out);
}

/* ---- recalling ---- */

struct recall {
    struct kv    *kv;
    uint64_t      id, node;
    struct fiber *fiber;
};

static void recall_main(struct env *env, void *arg)
{
    SCOPED(arena) struct arena    *a = arena_new(env_heap(env), NULL);
    const struct recall           *r = arg;
    Linera__Blanket__Request       q = LINERA__BLANKET__REQUEST__INIT;
    const Linera__Blanket__Answer *got;

    q.id = r->id;
    q.recall = true;
    got = blanket_call(r->kv, r->node, &q, a);
    if (got != NULL && got->done)
        st_clear(visitor_expel(r->kv, r->id));
}

/* Ask all gateways at once. False: there is no blanket on the key. */
static bool MAY_YIELD recall_all(struct kv *kv, slice key, uint64_t hash)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    size_t                      holders, count = 0;
    uint64_t *ids = lock_holders(eval_locks(kv->evaluator), key, hash, LOCK_KEY_SHARE, a, &holders);
    struct recall *recalls = ARENA_ARRAY(a, struct recall, holders + 1);

    for (size_t i = 0; i < holders; i++) {
        const struct visitor *v = umap_get(&kv->visitors, ids[i]);
        struct recall        *r = &recalls[count];

        if (v == NULL || !v->is_blanket)
            continue;
        *r = (struct recall){.kv = kv, .id = ids[i], .node = v->gateway.node_id};
        st_clear(env_spawn(kv->env, "kv recall", recall_main, r, &r->fiber));
        count++;
    }
    for (size_t i = 0; i < count; i++) {
        if (recalls[i].fiber != NULL)
            fiber_join(recalls[i].fiber);
    }
    return count > 0;
}

status blankets_recall(struct kv *kv, slice key, uint64_t hash, bool until_gone)
{
    status st = STATUS_OK;

    if (umap_count(&kv->visitors) == 0)
        return STATUS_OK;
    kv->recalls++;
    (void)recall_all(kv, key, hash);
    while (until_gone && st_ok(st) && recall_all(kv, key, hash))
        st = env_sleep_us(kv->env, LOOK_US);
    kv->recalls--;
    return st;
}

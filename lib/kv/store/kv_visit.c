/* Transactions that use other nodes than their gateway.
 *
 * At the gateway a transaction has a *contact* for each other store that it has used. On such a
 * store it is a *visitor* once it takes locks: a lock owner with a number of its own, by which the
 * gateway notices that the store has lost it. A visitor is removed when its gateway reports the end
 * of the transaction, omits it from a regular report, restarts, or is silent for too long. */
#include "base/assert.h"
#include "base/codec.h"
#include "kv/kv_locks.h"
#include "kv/store/stage.h"
#include "range/pb.h"

enum {
    SECOND_US = 1000 * 1000,
    REPORT_US = SECOND_US / 2,
    SILENCE_US = 5 * SECOND_US, /* a gateway that has not reported for so long is gone */
    RELEASE_BATCH = 4096,       /* locks released between two yields */
};

/* ---- at the gateway ---- */

struct kv_contact *contact_get(const struct kv_txn *t, uint64_t node)
{
    struct kv_contact *c = t->contacts;

    while (c != NULL && c->node != node)
        c = c->next;
    return c;
}

struct kv_contact *contact_add(struct kv *kv, struct kv_txn *t, uint64_t node, slice key)
{
    struct kv_contact *c = contact_get(t, node);

    if (c != NULL)
        return c;
    if (t->contacts == NULL)
        list_push_back(&kv->travellers, &t->link);
    c = heap_must_alloc(env_heap(kv->env), 1, sizeof *c + key.size);
    c->node = node;
    if (key.size > 0)
        memcpy(c + 1, key.data, key.size);
    c->key = slice_make((const char *)(c + 1), key.size);
    c->next = t->contacts;
    t->contacts = c;
    return c;
}

void kv_save_observed(const struct kv_txn *t, struct buf *out)
{
    buf_reset(out);
    for (const struct kv_contact *c = t->contacts; c != NULL; c = c->next) {
        if (c->snapshot != t->snapshot)
            continue;
        buf_put_varint(out, c->node);
        buf_put_varint(out, c->observed);
    }
}

void kv_restore_observed(struct kv_txn *t, slice saved)
{
    uint64_t node, observed;

    t->snapshot++;
    while (take_varint(&saved, &node) && take_varint(&saved, &observed)) {
        struct kv_contact *c = contact_get(t, node);

        if (c == NULL)
            continue;
        c->observed = observed;
        c->snapshot = t->snapshot;
    }
}

void say_ended(struct kv *kv, uint64_t node, uint64_t txn_id)
{
    Kv__End m;

    kv__end__init(&m);
    m.n_ended = 1;
    m.ended = &txn_id;
    (void)rpc_send(kv->options.rpc, node, RPC_KV_END, &m.base); /* lost: the next report says it */
}

void contacts_end(struct kv *kv, struct kv_txn *t)
{
    for (struct kv_contact *c = t->contacts, *next; c != NULL; c = next) {
        next = c->next;
        if (c->locks)
            say_ended(kv, c->node, t->owner.id);
        heap_free(c);
    }
    if (t->contacts != NULL)
        list_remove(&t->link);
    t->contacts = NULL;
}

void contacts_undo(struct kv *kv, const struct kv_txn *t, uint32_t stage)
{
    Kv__Undo undo;
    Kv__End  m;

    kv__undo__init(&undo);
    undo.txn_id = t->owner.id;
    undo.from = stage;
    undo.to = t->owner.stage;
    kv__end__init(&m);
    m.undo = &undo;
    for (const struct kv_contact *c = t->contacts; c != NULL; c = c->next) {
        if (c->locks)
            (void)rpc_send(kv->options.rpc, c->node, RPC_KV_END, &m.base);
    }
}

static void report_to(struct kv *kv, uint64_t node, hlc_ts oldest)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    Kv__End                     m;
    size_t                      count = 0;

    kv__end__init(&m);
    m.is_report = true;
    m.number = kv->reports;
    m.oldest_read = oldest;
    LIST_FOR_EACH (it, &kv->travellers)
        count++;
    m.alive = ARENA_ARRAY(a, uint64_t, count + 1);
    LIST_FOR_EACH (it, &kv->travellers) {
        const struct kv_txn     *t = CONTAINER_OF(it, struct kv_txn, link);
        const struct kv_contact *c = contact_get(t, node);

        if (c != NULL && c->locks)
            m.alive[m.n_alive++] = t->owner.id;
    }
    (void)rpc_send(kv->options.rpc, node, RPC_KV_END, &m.base);
}

static void report(struct kv *kv)
{
    uint64_t nodes[KV_NODES_MAX];
    size_t   count = kv_nodes(kv, nodes, KV_NODES_MAX);
    hlc_ts   oldest = kv->oldest_read != NULL ? kv->oldest_read(kv->oldest_read_ctx) : HLC_TS_MAX;

    kv->reports++;
    for (size_t i = 0; i < count; i++) {
        if (nodes[i] != kv->options.node_id)
            report_to(kv, nodes[i], oldest);
    }
}

void kv_send_hint(struct kv *kv, slice hint)
{
    uint64_t nodes[KV_NODES_MAX];
    size_t   count = kv->options.rpc != NULL ? kv_nodes(kv, nodes, KV_NODES_MAX) : 0;
    Kv__End  m;

    kv__end__init(&m);
    m.hint = pb_bytes(hint);
    for (size_t i = 0; i < count; i++) {
        if (nodes[i] != kv->options.node_id)
            (void)rpc_send(kv->options.rpc, nodes[i], RPC_KV_END, &m.base);
    }
}

void kv_on_hint(struct kv *kv, kv_hint_fn *fn, void *ctx)
{
    kv->on_hint = fn;
    kv->on_hint_ctx = ctx;
}

/* ---- at the store that is visited ---- */

static void visitor_free(struct kv *kv, struct visitor *v)
{
    ASSERT(v->users == 0 && v->fiber == NULL);
    list_remove(&v->link);
    while (lock_release_some(eval_locks(kv->evaluator), &v->owner, RELEASE_BATCH))
        env_yield(kv->env);
    buf_deinit(&v->writes);
    env_cond_deinit(&v->idle);
    heap_free(v);
}

static void visitor_unref(struct kv *kv, struct visitor *v)
{
    if (--v->users == 0 && v->ended && v->fiber == NULL)
        visitor_free(kv, v);
}

/* Remove the visitor. While a request of its transaction is served it can still be found: the
 * request may be a commit, and a question about its outcome must wait for it. */
static void visitor_hide(struct kv *kv, struct visitor *v)
{
    if (v->fiber == NULL)
        umap_remove(&kv->visitors, v->owner.id);
    list_remove(&v->link);
    v->ended = true;
}

static void visitor_dismiss(struct kv *kv, struct visitor *v)
{
    if (v->fiber != NULL)
        fiber_cancel(v->fiber);
    else if (v->users == 0)
        visitor_free(kv, v);
}

static void visitor_end(struct kv *kv, struct visitor *v)
{
    visitor_hide(kv, v);
    visitor_dismiss(kv, v);
}

/* A gateway sends one request at a time for a transaction. So when another request arrives, the
 * gateway has given up the one before, and this node cancels it. *out has not ended.
 */
static status end_earlier_request(struct kv *kv, uint64_t txn_id, struct visitor **out)
{
    for (;;) {
        struct visitor *v = umap_get(&kv->visitors, txn_id);
        status          st;

        *out = v;
        if (v == NULL || v->fiber == NULL)
            return STATUS_OK;
        fiber_cancel(v->fiber);
        v->users++;
        st = env_wait(kv->env, &v->idle, 0);
        visitor_unref(kv, v);
        TRY_RETURN(st);
    }
}

struct gateway *gateway_heard(struct kv *kv, const struct rpc_peer *peer)
{
    struct gateway *g = umap_get(&kv->gateways, peer->node_id);

    if (g == NULL) {
        g = heap_must_alloc(env_heap(kv->env), 1, sizeof *g);
        g->kept_from = kv->era;
        umap_put(&kv->gateways, peer->node_id, g);
    }
    g->peer = *peer;
    g->is_dismissed = false;
    g->heard_us = env_mono_us(kv->env);
    return g;
}

static struct visitor *visitor_new(struct kv *kv, const struct rpc_peer *from, const Kv__Request *q)
{
    struct visitor *v = heap_must_alloc(env_heap(kv->env), 1, sizeof *v);

    v->owner.id = q->txn_id;
    v->owner.process_id = q->process_id;
    v->gateway = *from;
    v->owner.is_visitor = true;
    v->first_report = q->next_report;
    /* begin above the numbers of this store's former lives */
    v->visit = kv->visit_last = MAX(kv->visit_last + 1, hlc_last(kv->options.clock));
    env_cond_init(&v->idle);
    buf_init(&v->writes, env_heap(kv->env));
    umap_put(&kv->visitors, q->txn_id, v);
    list_push_back(&kv->visitor_list, &v->link);
    (void)gateway_heard(kv, from);
    return v;
}

struct visitor *visitor_meet(struct kv *kv, const struct rpc_peer *from, const Kv__Request *q)
{
    struct visitor *v = umap_get(&kv->visitors, q->txn_id);

    return v == NULL ? visitor_new(kv, from, q) : v->ended ? NULL : v;
}

/* Whether the request relies on a visit that is over. Stamps tell a gateway which locks it has, so
 * with them a lock may begin another visit. */
static bool is_too_late(const struct visitor *v, const Kv__Request *q)
{
    if (q->next_report != 0 &&
        (q->of_case == KV__REQUEST__OF_LOCK || q->of_case == KV__REQUEST__OF_BATCH))
        return false;
    return v == NULL ? q->visit != 0 : v->owner.lost || (q->visit != 0 && q->visit != v->visit);
}

status visitor_enter(struct kv *kv, const struct rpc_peer *from, const Kv__Request *q,
                     struct visitor **out)
{
    struct visitor *v;

    TRY_RETURN(end_earlier_request(kv, q->txn_id, &v));
    if (is_too_late(v, q))
        return locks_have_moved();
    if (v == NULL)
        v = visitor_new(kv, from, q);
    v->fiber = fiber_self(kv->env);
    *out = v;
    return STATUS_OK;
}

void visitor_leave(struct kv *kv, struct visitor *v, bool forget)
{
    v->fiber = NULL;
    env_broadcast(kv->env, &v->idle);
    if (v->ended)
        umap_remove(&kv->visitors, v->owner.id);
    else if (forget)
        visitor_hide(kv, v);
    if (v->ended && v->users == 0)
        visitor_free(kv, v);
}

status visitor_expel(struct kv *kv, uint64_t txn_id)
{
    struct visitor *v;

    TRY_RETURN(end_earlier_request(kv, txn_id, &v));
    if (v != NULL)
        visitor_end(kv, v);
    return STATUS_OK;
}

/* ---- reports ---- */

typedef bool visitor_test(const struct visitor *v, const void *arg);

static void visitors_end(struct kv *kv, visitor_test *test, const void *arg)
{
    struct list  gone;
    struct list *link;

    list_init(&gone);
    LIST_FOR_EACH (it, &kv->visitor_list) {
        struct visitor *v = CONTAINER_OF(it, struct visitor, link);

        if (test(v, arg)) {
            visitor_hide(kv, v);
            list_push_back(&gone, &v->link);
        }
    }
    while ((link = list_pop_front(&gone)) != NULL)
        visitor_dismiss(kv, CONTAINER_OF(link, struct visitor, link));
}

struct reported {
    const struct rpc_peer *gateway;
    const struct umap     *alive;
    uint64_t               number;
};

static bool is_not_reported(const struct visitor *v, const void *arg)
{
    const struct reported *r = arg;

    /* After a broken connection a report may arrive later than a request that followed it. */
    return v->gateway.node_id == r->gateway->node_id &&
           (v->gateway.incarnation != r->gateway->incarnation ||
            (r->number >= v->first_report && !umap_has(r->alive, v->owner.id)));
}

static void take_report(struct kv *kv, const struct rpc_peer *from, const Kv__End *m)
{
    struct umap     alive;
    struct reported r = {from, &alive, m->number};
    struct gateway *g = gateway_heard(kv, from);

    g->oldest_read = m->oldest_read;
    g->is_old = m->number == 0;
    kv->has_old_peers |= g->is_old;
    umap_init(&alive, env_heap(kv->env));
    for (size_t i = 0; i < m->n_alive; i++)
        umap_put(&alive, m->alive[i], kv);
    visitors_end(kv, is_not_reported, &r);
    umap_deinit(&alive);
}

/* A request of a later stage may overtake this message and rely on a lock that it finds held.
 * From then on all locks stay. */
static void undo_locks(struct kv *kv, const struct rpc_peer *from, const Kv__Undo *m)
{
    struct visitor *v = umap_get(&kv->visitors, m->txn_id);

    if (v == NULL || v->gateway.node_id != from->node_id)
        return;
    if (v->owner.stage < m->to && v->owner.waiting != NULL)
        fiber_cancel(v->fiber); /* the gateway has given up that request */
    v->users++;
    while (!v->ended && v->owner.stage < m->to &&
           lock_undo_some(eval_locks(kv->evaluator), &v->owner, m->from, RELEASE_BATCH))
        env_yield(kv->env);
    visitor_unref(kv, v);
}

static void on_end(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *message)
{
    struct kv     *kv = ctx;
    const Kv__End *m = (const Kv__End *)message;

    if (m->hint.len > 0 && kv->on_hint != NULL)
        kv->on_hint(kv->on_hint_ctx, pb_slice(m->hint));
    if (m->is_report)
        take_report(kv, from, m);
    if (m->decision != NULL)
        st_clear(stage_decide(kv->evaluator, m->decision->txn_id, m->decision->ts));
    if (m->undo != NULL)
        undo_locks(kv, from, m->undo);
    for (size_t i = 0; i < m->n_ended; i++) {
        struct visitor *v = umap_get(&kv->visitors, m->ended[i]);

        if (v != NULL && !v->ended && v->gateway.node_id == from->node_id)
            visitor_end(kv, v);
    }
}

static bool is_silent(const struct kv *kv, const struct gateway *g, uint64_t us)
{
    return env_mono_us(kv->env) - g->heard_us > us;
}

static bool has_silent_gateway(const struct visitor *v, const void *arg)
{
    const struct kv      *kv = arg;
    const struct gateway *g = umap_get(&kv->gateways, v->gateway.node_id);

    return g == NULL || g->is_dismissed;
}

/* Release the locks of silent gateways. If one is alive after all, the new era tells it so. */
static void review_gateways(struct kv *kv)
{
    uint64_t node;
    void    *value;

    kv->has_old_peers = false;
    for (size_t at = 0; umap_next(&kv->gateways, &at, &node, &value);) {
        struct gateway *g = value;

        kv->has_old_peers |= g->is_old && !is_silent(kv, g, SILENCE_US);
        if (g->is_dismissed || !is_silent(kv, g, KEEP_US))
            continue;
        g->is_dismissed = true;
        g->kept_from = next_era(kv);
    }
    visitors_end(kv, has_silent_gateway, kv);
}

/* A store that has just started does not know yet how far back the others read. */
static bool misses_first_report(const struct kv *kv)
{
    uint64_t nodes[KV_NODES_MAX];
    size_t   count;

    if (kv_is_alone(kv) || env_mono_us(kv->env) - kv->opened_us >= SILENCE_US)
        return false;
    count = kv_nodes(kv, nodes, KV_NODES_MAX);
    for (size_t i = 0; i < count; i++) {
        if (nodes[i] != kv->options.node_id && !umap_has(&kv->gateways, nodes[i]))
            return true;
    }
    return false;
}

hlc_ts visitors_oldest_read(const struct kv *kv)
{
    hlc_ts   oldest = HLC_TS_MAX;
    size_t   pos = 0;
    uint64_t node;
    void    *g;

    if (misses_first_report(kv))
        return 0;
    while (umap_next(&kv->gateways, &pos, &node, &g)) {
        if (!is_silent(kv, g, SILENCE_US))
            oldest = MIN(oldest, ((const struct gateway *)g)->oldest_read);
    }
    return oldest;
}

/* ---- the fiber ---- */

static void upkeep_main(struct env *env, void *arg)
{
    struct kv *kv = arg;

    while (!kv->stopping) {
        if (kv->options.rpc != NULL)
            report(kv);
        review_gateways(kv);
        announce_upkeep(kv);
        grants_upkeep(kv);
        recover_leftovers(kv);
        search_deadlocks(kv);
        if (!kv->stopping)
            st_clear(env_wait(env, &kv->stop, env_deadline(env, REPORT_US)));
    }
}

status visitors_start(struct kv *kv)
{
    umap_init(&kv->visitors, env_heap(kv->env));
    umap_init(&kv->gateways, env_heap(kv->env));
    list_init(&kv->visitor_list);
    env_cond_init(&kv->stop);
    kv->opened_us = env_mono_us(kv->env);
    if (kv->options.rpc != NULL)
        rpc_on_message(kv->options.rpc, RPC_KV_END, &kv__end__descriptor, on_end, kv);
    return env_spawn(kv->env, "kv upkeep", upkeep_main, kv, &kv->upkeep);
}

static bool is_any(const struct visitor *v, const void *arg)
{
    (void)v, (void)arg;
    return true;
}

void visitors_stop(struct kv *kv)
{
    kv->stopping = true;
    env_broadcast(kv->env, &kv->stop);
    if (kv->upkeep != NULL)
        fiber_join(kv->upkeep);
    if (kv->options.rpc != NULL)
        rpc_off(kv->options.rpc, RPC_KV_END);
    visitors_end(kv, is_any, NULL);
    env_cond_deinit(&kv->stop);
}

void visitors_free(struct kv *kv)
{
    size_t   pos = 0;
    uint64_t node;
    void    *g;

    while (umap_next(&kv->gateways, &pos, &node, &g))
        heap_free(g);
    umap_deinit(&kv->gateways);
    umap_deinit(&kv->visitors);
}

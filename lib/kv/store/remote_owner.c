/* Remote lock owners: transactions of other nodes that hold locks here.
 *
 * Each has a unique serial, by which its gateway detects that the store has lost it. An owner is
 * removed when its gateway reports the end of the transaction, omits it from a periodic report,
 * restarts, or is silent for too long. */
#include "base/assert.h"
#include "env/disk_stall.h"
#include "kv/catalog_lease.h"
#include "kv/store/kv_store.h"
#include "kv/store/durable/stage.h"
#include "rpc/reachability.h"

enum { SILENCE_US = 5 * 1000 * 1000 }; /* after this long without a report, a gateway has failed */

/* ---- remote owners ---- */

static void remote_owner_free(struct kv_store *store, struct remote_owner *v)
{
    ASSERT(v->users == 0 && v->fiber == NULL);
    list_remove(&v->link);
    local_release_locks(store, &v->owner, true);
    buf_deinit(&v->writes);
    env_cond_deinit(&v->idle);
    heap_free(v);
}

static void remote_owner_unref(struct kv_store *store, struct remote_owner *v)
{
    if (--v->users == 0 && v->ended && v->fiber == NULL)
        remote_owner_free(store, v);
}

/* Remove the owner. It can still be found while one of its requests is running: that may be a
 * commit, and a query of its outcome must wait for it. */
static void remote_owner_hide(struct kv_store *store, struct remote_owner *v)
{
    if (v->fiber == NULL)
        umap_remove(&store->remote_owners, v->owner.id);
    list_remove(&v->link);
    v->ended = true;
}

static void remote_owner_dismiss(struct kv_store *store, struct remote_owner *v)
{
    if (v->fiber != NULL)
        fiber_cancel(v->fiber);
    else if (v->users == 0)
        remote_owner_free(store, v);
}

static void remote_owner_end(struct kv_store *store, struct remote_owner *v)
{
    remote_owner_hide(store, v);
    remote_owner_dismiss(store, v);
}

/* A gateway sends one request at a time per transaction. So a new request means that the gateway
 * has abandoned the previous one, and this node cancels it. *out has not ended. */
static status end_earlier_request(struct kv_store *store, uint64_t txn_id,
                                  struct remote_owner **out)
{
    for (;;) {
        struct remote_owner *v = umap_get(&store->remote_owners, txn_id);
        status               st;

        *out = v;
        if (v == NULL || v->fiber == NULL)
            return STATUS_OK;
        fiber_cancel(v->fiber);
        v->users++;
        st = env_wait(store->env, &v->idle, 0);
        remote_owner_unref(store, v);
        TRY_RETURN(st);
    }
}

struct remote_gateway *remote_gateway_heard(struct kv_store *store, const struct rpc_peer *peer)
{
    struct remote_gateway *g = umap_get(&store->gateways, peer->node_id);

    if (g == NULL) {
        g = heap_must_alloc(env_heap(store->env), 1, sizeof *g);
        g->kept_from = store->epoch;
        g->reported_us = env_mono_us(store->env);
        umap_put(&store->gateways, peer->node_id, g);
    }
    if (g->peer.incarnation != peer->incarnation) /* invariant 5 of catalog_lease.h */
        store->leases.restarted_until_us = MAX(store->leases.restarted_until_us, g->safe_until_us);
    g->peer = *peer;
    g->is_dismissed = false;
    g->heard_us = env_mono_us(store->env);
    return g;
}

static struct remote_owner *remote_owner_new(struct kv_store *store, const struct rpc_peer *from,
                                             const Kv__Request *q)
{
    struct remote_owner *v = heap_must_alloc(env_heap(store->env), 1, sizeof *v);

    v->owner.id = q->txn_id;
    v->owner.process_id = q->process_id;
    v->gateway = *from;
    v->owner.is_remote = true;
    v->first_report = q->next_report;
    /* Start above the serials of earlier incarnations. */
    v->owner_serial = store->last_owner_serial =
        MAX(store->last_owner_serial + 1, hlc_last(store->options.clock));
    if (store->first_owner_serial == 0)
        store->first_owner_serial = v->owner_serial;
    env_cond_init(&v->idle);
    buf_init(&v->writes, env_heap(store->env));
    umap_put(&store->remote_owners, q->txn_id, v);
    list_push_back(&store->remote_owner_list, &v->link);
    (void)remote_gateway_heard(store, from);
    return v;
}

struct remote_owner *remote_owner_get(struct kv_store *store, const struct rpc_peer *from,
                                      const Kv__Request *q)
{
    struct remote_owner *v = umap_get(&store->remote_owners, q->txn_id);

    return v == NULL ? remote_owner_new(store, from, q) : v->ended ? NULL : v;
}

/* Whether the request relies on an owner that was removed. A gateway knows which locks it has, so
 * its lock requests may create a new owner. */
static bool is_too_late(const struct remote_owner *v, const Kv__Request *q)
{
    if (q->of_case == KV__REQUEST__OF_LOCK || q->of_case == KV__REQUEST__OF_BATCH)
        return false;
    return v == NULL
               ? q->owner_serial != 0
               : v->owner.lost || (q->owner_serial != 0 && q->owner_serial != v->owner_serial);
}

static bool is_superseded(const struct remote_owner *v, uint32_t attempt)
{
    return v != NULL && attempt != 0 && attempt < v->attempt;
}

status remote_owner_enter(struct kv_store *store, const struct rpc_peer *from, const Kv__Request *q,
                          struct remote_owner **out)
{
    struct remote_owner *v = umap_get(&store->remote_owners, q->txn_id);

    if (is_superseded(v, q->attempt)) /* it must not cancel its successor */
        return locks_have_moved();
    TRY_RETURN(end_earlier_request(store, q->txn_id, &v));
    if (is_superseded(v, q->attempt) || is_too_late(v, q))
        return locks_have_moved();
    if (v == NULL)
        v = remote_owner_new(store, from, q);
    v->attempt = MAX(v->attempt, q->attempt);
    ASSERT(v->fiber == NULL && !v->ended); /* one request at a time uses its locks */
    v->fiber = fiber_self(store->env);
    *out = v;
    return STATUS_OK;
}

void remote_owner_leave(struct kv_store *store, struct remote_owner *v, bool forget)
{
    ASSERT(v->fiber == fiber_self(store->env));
    v->fiber = NULL;
    env_broadcast(store->env, &v->idle);
    if (v->ended)
        umap_remove(&store->remote_owners, v->owner.id);
    else if (forget)
        remote_owner_hide(store, v);
    if (v->ended && v->users == 0)
        remote_owner_free(store, v);
}

/* An owner that is created later has another serial, which refuses the commit too. */
status remote_owner_fence(struct kv_store *store, uint64_t txn_id, uint32_t attempt)
{
    struct remote_owner *v = umap_get(&store->remote_owners, txn_id);

    if (is_superseded(v, attempt))
        return STATUS_OK;
    TRY_RETURN(end_earlier_request(store, txn_id, &v));
    if (v != NULL && attempt == 0)
        remote_owner_end(store, v);
    else if (v != NULL)
        v->attempt = MAX(v->attempt, attempt + 1);
    return STATUS_OK;
}

/* ---- holders that may have ended ----
 *
 * A client learns of its commit or rollback while the End messages are still in flight. It may then
 * request the same lock through another node. */

/* SKIP LOCKED meets running holders all the time, so it suspects only those that are committing. A
 * gateway that has restarted denies all transactions, but the guarantees of its catalog leases
 * last. */
static bool may_have_ended(struct kv_store *store, const struct remote_owner *v,
                           const struct kv_lock *l)
{
    const struct remote_gateway *g = umap_get(&store->gateways, v->gateway.node_id);

    return !remote_owner_is_lease(v) && (l->wait == LOCK_NOWAIT || v->has_sent_writes) &&
           local_health(store, v->gateway.node_id) != PEER_SILENT &&
           !(lease_may_conflict(l->key, l->strength) && env_mono_us(store->env) < g->safe_until_us);
}

static bool gateway_denies(struct kv_store *store, uint64_t node, uint64_t txn_id, struct arena *a)
{
    Kv__Confirm          m = KV__CONFIRM__INIT;
    const Kv__Confirmed *got = NULL;

    m.gateway = node;
    st_clear(gateway_confirm(store->gateway, node, txn_id, &m, a, &got));
    return got != NULL && !got->runs;
}

static bool has_ended(struct kv_store *store, uint64_t txn_id, const struct kv_lock *l,
                      struct arena *a)
{
    struct remote_owner *v = umap_get(&store->remote_owners, txn_id);

    if (v == NULL || !may_have_ended(store, v, l) ||
        !gateway_denies(store, v->gateway.node_id, txn_id, a))
        return false;
    v = umap_get(&store->remote_owners, txn_id);
    if (v != NULL && !v->ended)
        remote_owner_end(store, v);
    return true;
}

/* The id of a holder other than `o` whose lock conflicts with the request; 0: there is none. */
static uint64_t find_blocker(struct kv_store *store, const struct lock_owner *o,
                             const struct kv_lock *l, struct arena *a)
{
    size_t          count;
    const uint64_t *ids = lock_holders(eval_locks(store->evaluator), l->key, l->hash,
                                       lock_weakest_conflict(l->strength), a, &count);

    for (size_t i = 0; i < count; i++) {
        if (ids[i] != o->id)
            return ids[i];
    }
    return 0;
}

bool remote_owners_have_ended(struct kv_store *store, const struct lock_owner *o,
                              const struct kv_lock *l)
{
    enum { HOLDERS_MAX = 8 };

    if (umap_count(&store->remote_owners) == 0)
        return false;
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);

    for (int i = 0; i < HOLDERS_MAX; i++) {
        uint64_t id = find_blocker(store, o, l, a);

        if (id == 0 || !has_ended(store, id, l, a))
            return id == 0 && i > 0;
    }
    return true;
}

/* ---- reports ---- */

typedef bool remote_owner_test(const struct remote_owner *v, const void *arg);

static void remote_owners_end(struct kv_store *store, remote_owner_test *test, const void *arg)
{
    struct list  gone;
    struct list *link;

    list_init(&gone);
    LIST_FOR_EACH (it, &store->remote_owner_list) {
        struct remote_owner *v = CONTAINER_OF(it, struct remote_owner, link);

        if (test(v, arg)) {
            remote_owner_hide(store, v);
            list_push_back(&gone, &v->link);
        }
    }
    while ((link = list_pop_front(&gone)) != NULL)
        remote_owner_dismiss(store, CONTAINER_OF(link, struct remote_owner, link));
}

struct reported {
    const struct rpc_peer *gateway;
    const struct umap     *alive;
    uint64_t               number;
};

static bool is_not_reported(const struct remote_owner *v, const void *arg)
{
    const struct reported *r = arg;

    /* After a broken connection, a report may arrive later than a request that was sent after
     * it. */
    return v->gateway.node_id == r->gateway->node_id &&
           (v->gateway.incarnation != r->gateway->incarnation ||
            (r->number >= v->first_report && !umap_has(r->alive, v->owner.id)));
}

static void take_report(struct kv_store *store, const struct rpc_peer *from, const Kv__End *m)
{
    struct umap            alive;
    struct reported        r = {from, &alive, m->number};
    struct remote_gateway *g = remote_gateway_heard(store, from);

    g->oldest_read = m->oldest_read;
    g->reported_us = g->heard_us;
    umap_init(&alive, env_heap(store->env));
    for (size_t i = 0; i < m->n_alive; i++)
        umap_put(&alive, m->alive[i], store);
    remote_owners_end(store, is_not_reported, &r);
    umap_deinit(&alive);
}

/* A request of a later stage may overtake this message, and rely on a lock that it finds held. From
 * then on all locks stay. */
static void undo_locks(struct kv_store *store, const struct rpc_peer *from, const Kv__Undo *m)
{
    struct remote_owner *v = umap_get(&store->remote_owners, m->txn_id);

    if (v == NULL || v->gateway.node_id != from->node_id)
        return;
    if (v->owner.stage < m->to && v->owner.waiting != NULL)
        fiber_cancel(v->fiber); /* the gateway has abandoned that request */
    v->users++;
    while (!v->ended && v->owner.stage < m->to &&
           lock_undo_some(eval_locks(store->evaluator), &v->owner, m->from, RELEASE_BATCH))
        env_yield(store->env);
    remote_owner_unref(store, v);
}

void remote_owners_on_message(void *ctx, const struct rpc_peer *from,
                              const ProtobufCMessage *message)
{
    struct kv_store *store = ctx;
    const Kv__End   *m = (const Kv__End *)message;

    if (m->hint.len > 0)
        gateway_on_hint(store->gateway, pb_slice(m->hint));
    if (m->is_report)
        take_report(store, from, m);
    if (m->decision != NULL)
        st_clear(stage_decide(store->evaluator, m->decision->txn_id, m->decision->ts));
    if (m->undo != NULL)
        undo_locks(store, from, m->undo);
    for (size_t i = 0; i < m->n_ended; i++) {
        struct remote_owner *v = umap_get(&store->remote_owners, m->ended[i]);

        if (v != NULL && !v->ended && v->gateway.node_id == from->node_id)
            remote_owner_end(store, v);
    }
}

static bool is_silent(const struct kv_store *store, const struct remote_gateway *g, uint64_t us)
{
    return env_mono_us(store->env) - g->heard_us > us;
}

/* A node whose disk has just become slow reads its messages late. */
static uint64_t read_delay_us(const struct kv_store *store)
{
    return SYNCS_PER_WRITE * env_disk_delay_us(store->env);
}

static bool has_silent_gateway(const struct remote_owner *v, const void *arg)
{
    const struct kv_store       *store = arg;
    const struct remote_gateway *g = umap_get(&store->gateways, v->gateway.node_id);

    return g == NULL || g->is_dismissed;
}

/* A gateway may stall just before its next report. */
uint64_t review_gateways(struct kv_store *store)
{
    uint64_t patience_us = KEEP_US + REPORT_US + read_delay_us(store), pause_us = REPORT_US;
    uint64_t now_us = env_mono_us(store->env), node;
    void    *value;

    for (size_t at = 0; umap_next(&store->gateways, &at, &node, &value);) {
        struct remote_gateway *g = value;

        if (g->is_dismissed)
            continue;
        if (now_us < g->heard_us + patience_us) {
            pause_us = MIN(pause_us, g->heard_us + patience_us - now_us);
            continue;
        }
        g->is_dismissed = true;
        g->kept_from = next_epoch(store);
    }
    remote_owners_end(store, has_silent_gateway, store);
    return pause_us;
}

void remote_owners_check(const struct kv_store *store)
{
    uint64_t node;
    void    *value;

    for (size_t at = 0; umap_next(&store->gateways, &at, &node, &value);) {
        const struct remote_gateway *g = value;

        ASSERT(!g->is_dismissed || is_silent(store, g, KEEP_US));
        ASSERT(g->kept_from <= store->epoch);
    }
    LIST_FOR_EACH (it, &store->remote_owner_list) {
        const struct remote_owner *v = CONTAINER_OF(it, struct remote_owner, link);

        ASSERT(!v->ended && umap_get(&store->remote_owners, v->owner.id) == v);
        ASSERT(!has_silent_gateway(v, store));
    }
}

/* A store that has just started does not know the oldest reads of other nodes yet. */
static bool misses_first_report(const struct kv_store *store)
{
    uint64_t nodes[KV_NODES_MAX];
    size_t   count;

    if (store->options.rpc == NULL || env_mono_us(store->env) - store->opened_us >= SILENCE_US)
        return false;
    count = options_nodes(&store->options, nodes, KV_NODES_MAX);
    for (size_t i = 0; i < count; i++) {
        if (nodes[i] != store->options.node_id && !umap_has(&store->gateways, nodes[i]))
            return true;
    }
    return false;
}

hlc_ts remote_owners_oldest_read(const struct kv_store *store)
{
    hlc_ts   oldest = HLC_TS_MAX;
    size_t   pos = 0;
    uint64_t node;
    void    *value;

    if (misses_first_report(store))
        return 0;
    while (umap_next(&store->gateways, &pos, &node, &value)) {
        const struct remote_gateway *g = value;

        if (env_mono_us(store->env) - g->reported_us <= SILENCE_US + read_delay_us(store))
            oldest = MIN(oldest, g->oldest_read);
    }
    return oldest;
}

bool local_hears_reports(const struct kv_store *store, uint64_t node_id)
{
    const struct remote_gateway *g = umap_get(&store->gateways, node_id);

    return !rpc_expects_reports(store->options.rpc) ||
           (g != NULL && !is_silent(store, g, REPORT_US + REPORT_US / 2));
}

/* ---- shutdown ---- */

static bool is_any(const struct remote_owner *v, const void *arg)
{
    (void)v, (void)arg;
    return true;
}

void remote_owners_stop(struct kv_store *store)
{
    remote_owners_end(store, is_any, NULL);
}

void remote_owners_free(struct kv_store *store)
{
    size_t   pos = 0;
    uint64_t node;
    void    *g;

    while (umap_next(&store->gateways, &pos, &node, &g))
        heap_free(g);
    umap_deinit(&store->gateways);
    umap_deinit(&store->remote_owners);
}

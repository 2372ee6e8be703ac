/* Grants and recalls catalog leases (kv/catalog_lease.h). */
#include "kv/util/borrowed_value.h"
#include "kv/catalog_lease.h"
#include "kv/catalog_lease.pb-c.h"
#include "kv/util/fan_out.h"
#include "kv/util/hash.h"
#include "kv/store/kv_store.h"
#include "env/spans.h"

enum { POLL_US = 10 * 1000 }; /* for a lock whose gateway does not respond */

static bool is_shared(uint32_t strength)
{
    return strength == LOCK_KEY_SHARE || strength == LOCK_SHARE;
}

static bool are_well_formed(Linera__Lease__Lock *const *locks, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const Linera__Lease__Lock *m = locks[i];

        if (!is_leased_descriptor(pb_slice(m->key)) || m->key.len > ENGINE_KEY_SIZE_MAX ||
            !is_shared(m->strength))
            return false;
        for (size_t j = 0; j < m->n_covers; j++) {
            if (!is_shared(m->covers[j]->strength) || m->covers[j]->txn_id == 0)
                return false;
        }
    }
    return count <= LEASE_LOCKS_MAX;
}

static bool is_well_formed(const struct kv_store *store, const Linera__Lease__Renewal *m)
{
    return m->id != 0 && m->next_report != 0 && m->key.len > 0 &&
           m->lease_us <= lease_max_us(&store->options) && are_well_formed(m->take, m->n_take) &&
           are_well_formed(m->give_back, m->n_give_back);
}

/* ---- granting ---- */

struct renewal {
    struct kv_store              *store;
    const struct rpc_peer        *from;
    const Linera__Lease__Renewal *m;
    struct remote_owner          *remote; /* NULL: the lease has never had a lock */
    struct range_lease            lease;
    struct arena                 *arena;
    Linera__Lease__Answer        *out;
};

/* NULL: it is being removed. */
static struct remote_owner *owner_of(const struct renewal *r, uint64_t id, uint32_t process_id)
{
    Kv__Request q = KV__REQUEST__INIT;

    q.txn_id = id;
    q.process_id = process_id;
    q.next_report = r->m->next_report;
    return remote_owner_get(r->store, r->from, &q);
}

static bool has_lock(const struct remote_owner *v, slice key)
{
    struct lock_walk walk = {.owner = &v->owner};
    slice            held;

    while (lock_walk_next(&walk, &held)) {
        if (slice_eq(held, key))
            return true;
    }
    return false;
}

/* Invariant 1. If the lease has lost the lock, the stamp of its transactions is void too. */
static bool transfer_to_covered(const struct renewal *r, const Linera__Lease__Lock *m)
{
    struct lock_table *locks = eval_locks(r->store->evaluator);
    slice              key = pb_slice(m->key);

    if (r->remote == NULL || !has_lock(r->remote, key))
        return true;
    for (size_t i = 0; i < m->n_covers; i++) {
        const Linera__Lease__Cover *c = m->covers[i];
        struct remote_owner        *v = owner_of(r, c->txn_id, c->process_id);

        if (v == NULL)
            return false;
        v->owner.stage = MAX(v->owner.stage, c->stage_now);
        if (!lock_restore(locks, &v->owner, key, key_hash(key), (enum lock_strength)c->strength,
                          c->stage))
            return false;
    }
    lock_release_key(locks, &r->remote->owner, key);
    return true;
}

/* A lock that blocks another request has missed its recall. */
static bool may_renew(struct renewal *r)
{
    const struct remote_owner *v = r->remote;
    slice                      key = pb_slice(r->m->key);

    if (!find_here(r->store, key, &r->lease) || tenure_is_collecting(r->store, key))
        return false;
    if (v == NULL)
        return r->m->epoch == 0;
    return v->stamp.epoch == r->m->epoch && local_holds(r->store, v->stamp.lease) &&
           !lock_keeps_waiting(&v->owner);
}

/* The lease gets its own epoch, so that no other lock shares its stamp and its guarantee. */
static void create_owner(struct renewal *r)
{
    r->remote = owner_of(r, r->m->id, 0);
    r->remote->stamp.epoch = next_epoch(r->store);
    r->remote->stamp.lease = lease_id_of(&r->lease);
    r->remote->renewals = r->m->number;
    (void)next_epoch(r->store);
}

static bool try_lock(struct kv_store *store, struct lock_owner *o, slice key,
                     enum lock_strength strength)
{
    struct lock_result got = {0};

    st_clear(lock_acquire(eval_locks(store->evaluator), o, key, key_hash(key), strength, LOCK_SKIP,
                          0, &got));
    return got.granted;
}

static void grant_locks(struct renewal *r)
{
    Linera__Lease__Answer *out = r->out;

    out->taken = ARENA_ARRAY(r->arena, protobuf_c_boolean, r->m->n_take + 1);
    for (; out->n_taken < r->m->n_take; out->n_taken++) {
        const Linera__Lease__Lock *m = r->m->take[out->n_taken];
        slice                      key = pb_slice(m->key);

        out->taken[out->n_taken] =
            r->store->leases.lock_recalls == 0 && lease_has(&r->lease, key) &&
            !tenure_is_collecting(r->store, key) &&
            try_lock(r->store, &r->remote->owner, key, (enum lock_strength)m->strength);
    }
    out->epoch = r->remote->stamp.epoch;
    out->range_id = r->lease.range_id;
    out->term = r->lease.term;
    out->version = r->lease.version;
}

/* Invariant 3. The watch begins before the read, which may yield: a later writer recalls it. */
static status watch_head(struct renewal *r, uint64_t until_us)
{
    struct kv_store    *store = r->store;
    struct lock_owner   owner = {.id = r->m->id};
    slice               key = leased_head();
    struct engine_value head;
    uint64_t           *watched_us;
    bool                is_free = store->leases.head_recalls == 0 && lease_has(&r->lease, key) &&
                   !tenure_is_collecting(store, key) && try_lock(store, &owner, key, LOCK_SHARE);

    local_release_locks(store, &owner, false); /* before any yield: the owner is no transaction */
    if (!is_free)
        return STATUS_OK;
    watched_us = umap_get(&store->leases.watches, r->from->node_id);
    if (watched_us == NULL) {
        watched_us = heap_must_alloc(env_heap(store->env), 1, sizeof *watched_us);
        umap_put(&store->leases.watches, r->from->node_id, watched_us);
    }
    *watched_us = MAX(*watched_us, until_us);
    TRY_RETURN(eval_get_newest(store->evaluator, key, key_hash(key), &head));
    if (head.found && !head.tombstone) {
        TRY_RETURN(borrowed_value_keep(r->arena, &head.value));
        r->out->head = pb_bytes(head.value);
    }
    r->out->is_watched = replicator_holds(store->replicator, &r->lease);
    return STATUS_OK;
}

static status serve_renewal(struct renewal *r)
{
    struct kv_store     *store = r->store;
    uint64_t             until_us = env_deadline(store->env, r->m->lease_us);
    struct remote_owner *v = r->remote = umap_get(&store->remote_owners, r->m->id);

    if (v != NULL && (v->ended || !remote_owner_is_lease(v) || v->renewals >= r->m->number))
        return STATUS_OK;
    if (v != NULL)
        v->renewals = r->m->number;
    r->out->has_returned = true;
    for (size_t i = 0; i < r->m->n_give_back && r->out->has_returned; i++)
        r->out->has_returned = transfer_to_covered(r, r->m->give_back[i]);
    /* Local transactions lock directly in the table. */
    if (!may_renew(r) || (r->m->n_take > 0 && r->from->node_id == store->options.node_id))
        return STATUS_OK;
    r->out->is_renewed = true;
    r->out->start = pb_bytes(arena_copy(r->arena, r->lease.start));
    r->out->end = pb_bytes(arena_copy(r->arena, r->lease.end));
    if (v == NULL && r->m->n_take > 0)
        create_owner(r);
    if (r->remote != NULL) {
        struct remote_gateway *g = remote_gateway_heard(store, r->from);

        g->safe_until_us = MAX(g->safe_until_us, until_us);
        grant_locks(r);
    }
    return r->m->watches_head ? watch_head(r, until_us) : STATUS_OK;
}

static status serve_recall(struct kv_store *store, uint64_t node, const Linera__Lease__Recall *m)
{
    if (m->epoch != 0)
        return gateway_recall_former(store->gateway, node, m->epoch,
                                     MIN(m->lease_us, lease_max_us(&store->options)));
    if (m->id != 0)
        return gateway_recall_lock(store->gateway, m->id, pb_slice(m->key));
    gateway_recall_head(store->gateway);
    return STATUS_OK;
}

status local_serve_lease(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                         struct arena *a, ProtobufCMessage **answer)
{
    const Linera__Lease__Request *q = (const Linera__Lease__Request *)request;
    struct renewal                r = {.store = ctx, .from = from, .m = q->renewal, .arena = a};

    *answer = NULL;
    if (q->recall != NULL)
        return serve_recall(r.store, from->node_id, q->recall);
    if (r.m == NULL || !is_well_formed(r.store, r.m))
        return status_new(ST_PROTOCOL_VIOLATION, "a request for the catalog's lease is malformed");
    r.out = ARENA_NEW(a, Linera__Lease__Answer);
    linera__lease__answer__init(r.out);
    TRY_RETURN(serve_renewal(&r));
    *answer = &r.out->base;
    return STATUS_OK;
}

/* ---- recalling ---- */

struct recall {
    struct kv_store      *store;
    uint64_t              node;
    uint64_t              until_us; /* when the recalled lease expires; 0: never */
    Linera__Lease__Recall m;
    bool                  is_done;
};

struct recalls {
    struct arena  *arena;
    struct recall *all;
    size_t         count, capacity;
};

static struct recall *recall_add(struct recalls *s, struct kv_store *store, uint64_t node,
                                 uint64_t until_us)
{
    ARENA_GROW(s->arena, s->all, s->count, s->capacity);
    s->all[s->count] = (struct recall){store, node, until_us, LINERA__LEASE__RECALL__INIT, false};
    return &s->all[s->count++];
}

static bool has_run_out(void *recall)
{
    const struct recall *r = recall;

    return r->until_us != 0 && env_mono_us(r->store->env) >= r->until_us;
}

static void recall_main(struct env *env, void *arg)
{
    struct recall         *r = arg;
    struct rpc_watch       watch = {has_run_out, r};
    Linera__Lease__Request q = LINERA__LEASE__REQUEST__INIT;
    status                 st;

    q.recall = &r->m;
    if (r->node == r->store->options.node_id)
        st = serve_recall(r->store, r->node, &r->m);
    else
        st = rpc_call_watched(r->store->options.rpc, r->node, RPC_CATALOG_LEASE, &q.base,
                              r->until_us != 0 ? r->until_us : env_deadline(env, LEASE_CALL_US),
                              &watch, NULL, NULL, NULL);
    r->is_done = st_ok(st);
    st_clear(st);
}

static status sleep_until(struct env *env, uint64_t until_us)
{
    uint64_t now_us;

    while ((now_us = env_mono_us(env)) < until_us)
        TRY_RETURN(env_pause_us(env, SPAN_EXPIRY, until_us - now_us));
    return STATUS_OK;
}

/* Call all gateways concurrently. For those that do not respond, wait until their leases expire. */
static status send_recalls(struct env *env, const struct recalls *s)
{
    fan_out(env, "kv recall", recall_main, s->all, s->count, sizeof *s->all);
    for (size_t i = 0; i < s->count; i++) {
        if (!s->all[i].is_done)
            TRY_RETURN(sleep_until(env, s->all[i].until_us));
    }
    return STATUS_OK;
}

/* Invariant 5, for a tenure. If the list of holders cannot be read, any node may have the longest
 * lease. */
static status recall_former(struct kv_store *store, uint64_t epoch, uint64_t begun_us)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    uint64_t                    max_us = lease_max_us(&store->options);
    struct recalls              s = {.arena = a};
    struct catalog_holder      *holders;
    size_t                      count;
    status st = gateway_list_catalog_holders(store->gateway, a, &holders, &count);

    if (!st_ok(st)) {
        st_clear(st);
        return sleep_until(store->env, begun_us + max_us);
    }
    for (size_t i = 0; i < count; i++) {
        uint64_t       lease_us = MIN(holders[i].lease_us, max_us);
        struct recall *r;

        if (env_mono_us(store->env) >= begun_us + lease_us)
            continue;
        r = recall_add(&s, store, holders[i].node, begun_us + lease_us);
        r->m.epoch = epoch;
        r->m.lease_us = lease_us;
    }
    return send_recalls(store->env, &s);
}

/* *has_waited: the state may have changed meanwhile. */
static status end_former_leases(struct kv_store *store, slice key, bool *has_waited)
{
    struct catalog_grants *g = &store->leases;
    uint64_t               now_us = env_mono_us(store->env), begun_us;
    uint64_t               epoch = tenure_began(store, key, &begun_us);

    *has_waited = epoch != 0 && !kv_has_bug(&store->options, KV_BUG_FORMER_LEASES);
    if (*has_waited && now_us < g->restarted_until_us && is_leased_descriptor(key))
        return sleep_until(store->env, g->restarted_until_us);
    *has_waited &= epoch > g->recalled_epoch && now_us - begun_us < lease_max_us(&store->options);
    if (!*has_waited)
        return STATUS_OK;
    TRY_RETURN(recall_former(store, epoch, begun_us));
    g->recalled_epoch = MAX(g->recalled_epoch, epoch);
    return STATUS_OK;
}

static status recall_watches(struct kv_store *store)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    struct umap                *watches = &store->leases.watches;
    struct recalls              s = {.arena = a};
    uint64_t                    node, now_us = env_mono_us(store->env);
    void                       *until_us;

    for (size_t at = 0; umap_next(watches, &at, &node, &until_us);) {
        if (now_us < *(uint64_t *)until_us)
            (void)recall_add(&s, store, node, *(uint64_t *)until_us);
    }
    TRY_RETURN(send_recalls(store->env, &s));
    for (size_t i = 0; i < s.count; i++)
        heap_free(umap_remove(watches, s.all[i].node));
    return STATUS_OK;
}

/* *stays: some gateway has not responded. */
static status recall_locks(struct kv_store *store, slice key, bool *stays)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    struct lock_table          *locks = eval_locks(store->evaluator);
    struct recalls              s = {.arena = a};
    size_t                      count;
    const uint64_t *ids = lock_holders(locks, key, key_hash(key), LOCK_KEY_SHARE, a, &count);

    for (size_t i = 0; i < count; i++) {
        const struct remote_owner *v = umap_get(&store->remote_owners, ids[i]);
        struct recall             *r;

        if (v == NULL || !remote_owner_is_lease(v))
            continue;
        r = recall_add(&s, store, v->gateway.node_id, 0);
        r->m.id = ids[i];
        r->m.key = pb_bytes(key);
    }
    TRY_RETURN(send_recalls(store->env, &s));
    *stays = false;
    for (size_t i = 0; i < s.count; i++) {
        struct remote_owner *v = umap_get(&store->remote_owners, s.all[i].m.id);

        if (v != NULL && s.all[i].is_done)
            lock_release_key(locks, &v->owner, key);
        *stays |= !s.all[i].is_done;
    }
    return STATUS_OK;
}

static status recall_granted(struct kv_store *store, slice key, bool until_gone)
{
    bool stays = umap_count(&store->remote_owners) > 0;

    if (!is_leased_descriptor(key))
        return recall_watches(store);
    while (stays) {
        TRY_RETURN(recall_locks(store, key, &stays));
        stays &= until_gone;
        if (stays)
            TRY_RETURN(env_sleep_us(store->env, POLL_US));
    }
    return STATUS_OK;
}

status leases_recall(struct kv_store *store, slice key, bool until_gone)
{
    struct catalog_grants *g = &store->leases;
    size_t *recalls = is_leased_descriptor(key) ? &g->lock_recalls : &g->head_recalls;
    bool    has_waited = store->options.rpc != NULL;

    while (has_waited) {
        status st;

        ++*recalls;
        st = recall_granted(store, key, until_gone);
        --*recalls;
        TRY_RETURN(st);
        TRY_RETURN(end_former_leases(store, key, &has_waited));
    }
    return STATUS_OK;
}

status leases_outlast_restarts(struct kv_store *store, slice key)
{
    return is_leased_descriptor(key) && !kv_has_bug(&store->options, KV_BUG_FORMER_LEASES)
               ? sleep_until(store->env, store->leases.restarted_until_us)
               : STATUS_OK;
}

void leases_granted_free(struct kv_store *store)
{
    uint64_t node;
    void    *until_us;

    for (size_t at = 0; umap_next(&store->leases.watches, &at, &node, &until_us);)
        heap_free(until_us);
    umap_deinit(&store->leases.watches);
}

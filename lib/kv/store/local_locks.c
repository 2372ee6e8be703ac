/* Requests about an owner's locks other than acquiring one, and the listings of all locks. */
#include "kv/catalog_lease.h"
#include "kv/util/hash.h"
#include "kv/holders.pb-c.h"
#include "kv/lock/lock_span.h"
#include "kv/store/kv_store.h"

/* ---- one owner ---- */

bool local_note_read(struct kv_store *store, uint64_t txn_id, const struct kv_lock *l, hlc_ts ts)
{
    eval_note_read(store->evaluator, l->hash, ts, txn_id);
    return replicator_holds(store->replicator, &l->lease);
}

void local_undo_locks(struct kv_store *store, struct lock_owner *o, uint32_t stage)
{
    while (lock_undo_some(eval_locks(store->evaluator), o, stage, RELEASE_BATCH))
        env_yield(store->env);
}

void local_release_locks(struct kv_store *store, struct lock_owner *o, bool may_yield)
{
    while (lock_release_some(eval_locks(store->evaluator), o, RELEASE_BATCH)) {
        if (may_yield)
            env_yield(store->env);
    }
}

bool local_keeps_waiting(const struct kv_store *store, const struct lock_owner *o)
{
    (void)store;
    return lock_keeps_waiting(o);
}

/* ---- its leases ---- */

static bool leases_of_spans(struct kv_store *store, const struct lock_owner *o, lease_id_fn *fn,
                            void *ctx)
{
    const struct list *at = NULL;
    struct span_lock   s;

    while (lock_span_next(eval_locks(store->evaluator), o, &at, &s)) {
        struct range_lease lease = {.end = s.start};

        do {
            if (!find_here(store, lease.end, &lease))
                return false;
            fn(ctx, lease_id_of(&lease));
        } while (span_ends_before(lease.end, s.end));
    }
    return true;
}

bool local_leases_of(struct kv_store *store, const struct lock_owner *o, lease_id_fn *fn, void *ctx)
{
    struct range_lease lease = {0};
    struct lock_walk   walk = {.owner = o};
    bool               known = false;
    slice              key;

    while (lock_walk_next(&walk, &key)) {
        if (known && lease_has(&lease, key))
            continue;
        if (!find_here(store, key, &lease))
            return false;
        known = true;
        fn(ctx, lease_id_of(&lease));
    }
    return leases_of_spans(store, o, fn, ctx);
}

bool local_has_other_lock(const struct kv_store *store, const struct lock_owner *o,
                          lock_test_fn *ignores, const void *ctx)
{
    struct lock_walk   walk = {.owner = o};
    const struct list *at = NULL;
    struct span_lock   span;
    slice              key;

    while (lock_walk_next(&walk, &key)) {
        if (!ignores(ctx, key, walk.strength))
            return true;
    }
    return lock_span_next(eval_locks(store->evaluator), o, &at, &span);
}

Kv__Reclaimed *local_reclaim(struct kv_store *store, struct lock_owner *o, const Kv__Reclaim *m,
                             struct arena *a)
{
    return tenure_reclaim(store, o, 0, m, a);
}

/* ---- the end of a lease ---- */

struct ending {
    struct kv_store *store;
    struct lease_id  lease;
    uint64_t         now_us;
};

static void keep_span(void *ctx, struct lock_owner *o, const struct span_lock *lock)
{
    const struct ending *e = ctx;

    if (o->is_remote) {
        const struct remote_owner *v = CONTAINER_OF(o, struct remote_owner, owner);
        struct remote_gateway     *g = umap_get(&e->store->gateways, v->gateway.node_id);

        g->dropped_us = e->now_us;
    } else {
        gateway_take_lock(e->store->gateway, o, lock, e->lease, e->now_us);
    }
}

static void keep_row(void *ctx, struct lock_owner *o, slice key, enum lock_strength strength,
                     uint32_t stage)
{
    keep_span(ctx, o, &(struct span_lock){key, SLICE_EMPTY, strength, stage});
}

void locks_end_lease(struct kv_store *store, const struct lease_event *ended, uint64_t now_us)
{
    struct ending e = {
        .store = store, .lease = {ended->range_id, ended->term, VERSION_UNKNOWN}, .now_us = now_us};

    lock_spans_take(eval_locks(store->evaluator), ended->start, ended->end, keep_span, &e);
    lock_table_drop(eval_locks(store->evaluator), ended->start, ended->end, keep_row, &e);
}

/* ---- all locks ---- */

struct lock_info *local_list_locks(const struct kv_store *store, struct arena *a, size_t *count)
{
    struct lock_info *all;
    size_t            kept = 0;

    fast_drain(store->fast);
    all = lock_table_list(eval_locks(store->evaluator), a, count);
    for (size_t i = 0; i < *count; i++) {
        const struct remote_owner *v = umap_get(&store->remote_owners, all[i].owner_id);

        if (v == NULL || !remote_owner_is_lease(v))
            all[kept++] = all[i];
    }
    *count = kept;
    return all;
}

struct lock_edge *local_list_waits(const struct kv_store *store, struct arena *a, size_t *count)
{
    return lock_table_edges(eval_locks(store->evaluator), a, count);
}

size_t local_waiter_count(const struct kv_store *store)
{
    return lock_table_waiter_count(eval_locks(store->evaluator));
}

status local_serve_holders(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                           struct arena *a, ProtobufCMessage **answer)
{
    struct kv_store                *store = ctx;
    const Linera__Holders__Request *q = (const Linera__Holders__Request *)request;
    Linera__Holders__Answer        *out = ARENA_NEW(a, Linera__Holders__Answer);
    struct lock_owner               owner = {.id = env_rand64(store->env) | 1};
    struct kv_lock     l = {.key = pb_slice(q->key), .strength = LOCK_KEY_SHARE, .wait = LOCK_SKIP};
    enum lock_strength listed;
    bool               moved = false;
    status             st;

    (void)from;
    if (l.key.size == 0 || q->strength >= LOCK_STRENGTH_COUNT)
        return status_new(ST_PROTOCOL_VIOLATION,
                          "a request for the holders of a lock is malformed");
    /* A lock request waits until the grace period of a new lease has ended. */
    l.hash = key_hash(l.key);
    st = local_lock(store, &owner, &l, &moved);
    local_release_locks(store, &owner, false); /* before any yield: the owner is no transaction */
    TRY_RETURN(st);
    if (is_leased_descriptor(l.key))
        TRY_RETURN(leases_recall(store, l.key, true));
    if (moved || !replicator_holds(store->replicator, &l.lease))
        return status_new(ST_SERIALIZATION, "the lease has moved");
    fast_drain(store->fast);
    /* The caller will not wait for a holder that claims its lock later. So count as granted the
     * weakest lock that conflicts with all that it has asked for. */
    listed = (enum lock_strength)MAX(q->strength, (uint32_t)LOCK_KEY_SHARE);
    tenures_note_grant(
        store, &owner,
        &(struct span_lock){.start = l.key, .strength = lock_weakest_conflict(listed)});
    linera__holders__answer__init(out);
    out->ids = lock_holders(eval_locks(store->evaluator), l.key, l.hash, listed, a, &out->n_ids);
    *answer = &out->base;
    return STATUS_OK;
}

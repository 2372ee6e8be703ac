/* Lock escalation: millions of row locks become a few span locks, separately in each span of a lease. A span lock
 * never extends beyond the lease in which it was created, because the table does not know the locks
 * of other keys. */
#include "kv/store/bulk_condense.h"

#include "kv/lock/lock_span.h"

/* The table keys of the lease, in `a`. Only their locks are condensed. */
static struct kv_span tables_of(const struct range_lease *lease, struct arena *a)
{
    static const char start = KEY_SPACE_TABLE, end = KEY_SPACE_TABLE + 1;

    return (struct kv_span){arena_copy(a, key_max(slice_make(&start, 1), lease->start)),
                            arena_copy(a, end_within(slice_make(&end, 1), lease->end))};
}

/* Returns whether another round is useful. A lease in its grace period does not know all other
 * locks yet. */
static bool condense_some(struct kv_store *store, struct lock_owner *o,
                          const struct range_lease *lease, struct kv_span span)
{
    return slice_cmp(span.start, span.end) < 0 && replicator_holds(store->replicator, lease) &&
           store->collecting == 0 &&
           lock_table_condense_some(eval_locks(store->evaluator), o, span.start, span.end,
                                    bulk_group);
}

/* ---- for this node's gateway ---- */

struct own_lease {
    struct range_lease lease;
    struct kv_span     span;
};

static struct own_lease *find_own_leases(struct kv_store *store, const struct lock_owner *o,
                                         struct arena *a, size_t *count)
{
    struct own_lease  *all = NULL;
    struct range_lease lease = {0};
    struct lock_walk   walk = {.owner = o};
    size_t             capacity = 0;
    uint64_t           leader;
    slice              key;

    while (lock_walk_next(&walk, &key)) {
        size_t i = 0;

        if ((*count > 0 && lease_has(&lease, key)) ||
            replicator_find(store->replicator, key, &lease, &leader) != RANGE_HERE)
            continue;
        while (i < *count && !slice_eq(all[i].lease.start, lease.start))
            i++;
        if (i < *count)
            continue;
        ARENA_GROW(a, all, *count, capacity);
        all[(*count)++] = (struct own_lease){lease, tables_of(&lease, a)};
    }
    return all;
}

void local_condense(struct kv_store *store, struct lock_owner *o)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    size_t                      count = 0;
    const struct own_lease     *all = find_own_leases(store, o, a, &count);

    for (size_t i = 0; i < count; i++) {
        bool more;

        do {
            more = condense_some(store, o, &all[i].lease, all[i].span);
            env_yield(store->env);
        } while (more);
    }
}

/* ---- for other gateways ---- */

/* The response has no spans unless the transaction's locks with the request's stamp are held. */
status bulk_serve_condense(struct kv_store *store, const struct rpc_peer *from,
                           const Bulk__Request *q, const struct range_lease *lease, struct arena *a,
                           Bulk__Answer *out)
{
    struct remote_owner *v = umap_get(&store->remote_owners, q->txn_id);
    Kv__Stamp           *stamp = q->stamp;
    Kv__Confirm          question = KV__CONFIRM__INIT;
    struct kv_span       span = tables_of(lease, a);
    const struct list   *at = NULL;
    struct span_lock     s;
    size_t               capacity = 0;

    if (stamp == NULL)
        return status_new(ST_PROTOCOL_VIOLATION, "a request to condense locks has no stamp");
    question.gateway = from->node_id;
    question.n_stamps = 1;
    question.stamps = &stamp;
    if (v == NULL || stamp->node != store->options.node_id || stamp->range_id != lease->range_id ||
        !locks_confirm_here(store, q->txn_id, &question, a)->held[0])
        return STATUS_OK;
    out->more = condense_some(store, &v->owner, lease, span);
    while (lock_span_next(eval_locks(store->evaluator), &v->owner, &at, &s)) {
        Bulk__SpanLock *m;

        if (slice_cmp(s.start, span.end) >= 0 || slice_cmp(s.end, span.start) <= 0)
            continue;
        m = ARENA_NEW(a, Bulk__SpanLock);
        bulk__span_lock__init(m);
        m->start = pb_bytes(arena_copy(a, s.start));
        m->end = pb_bytes(arena_copy(a, s.end));
        m->strength = s.strength;
        m->stage = s.stage;
        ARENA_GROW(a, out->locks, out->n_locks, capacity);
        out->locks[out->n_locks++] = m;
    }
    return STATUS_OK;
}

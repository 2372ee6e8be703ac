/* Millions of row locks become a few locks on spans, in each lease by itself. A span never reaches
 * beyond the lease in which it was made: the table knows nothing of the locks of other keys. */
#include "kv/bulk_internal.h"
#include "kv/gateway/span_claims.h"
#include "range/keys.h"

/* The keys of tables in the lease, in `a`. Only their locks are condensed. */
static struct kv_span tables_of(const struct range_lease *lease, struct arena *a)
{
    static const char start = KEY_SPACE_TABLE, end = KEY_SPACE_TABLE + 1;

    return (struct kv_span){arena_copy(a, key_max(slice_make(&start, 1), lease->start)),
                            arena_copy(a, end_within(slice_make(&end, 1), lease->end))};
}

/* True: another round is worth it. A lease that collects does not know all locks of others yet. */
static bool condense_some(struct kv *kv, struct lock_owner *o, const struct range_lease *lease,
                          struct kv_span span)
{
    return slice_cmp(span.start, span.end) < 0 && replicator_holds(kv->replicator, lease) &&
           kv->collecting == 0 &&
           lock_table_condense_some(eval_locks(kv->evaluator), o, span.start, span.end, bulk_group);
}

size_t bulk_lock_count(const struct kv_txn *t)
{
    return t->owner.hold_count + (t->claims != NULL ? t->claims->count : 0);
}

/* ---- in this store's table ---- */

struct own_lease {
    struct range_lease lease;
    struct kv_span     span;
};

static struct own_lease *find_own_leases(struct kv *kv, const struct kv_txn *t, struct arena *a,
                                         size_t *count)
{
    struct own_lease  *all = NULL;
    struct range_lease lease = {0};
    struct lock_walk   walk = {.owner = &t->owner};
    size_t             capacity = 0;
    uint64_t           leader;
    slice              key;

    while (lock_walk_next(&walk, &key)) {
        size_t i = 0;

        if ((*count > 0 && lease_has(&lease, key)) ||
            replicator_find(kv->replicator, key, &lease, &leader) != RANGE_HERE)
            continue;
        while (i < *count && all[i].lease.range_id != lease.range_id)
            i++;
        if (i < *count)
            continue;
        ARENA_GROW(a, all, *count, capacity);
        all[(*count)++] = (struct own_lease){lease, tables_of(&lease, a)};
    }
    return all;
}

static void condense_here(struct kv *kv, struct kv_txn *t)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    size_t                      count = 0;
    const struct own_lease     *all = find_own_leases(kv, t, a, &count);

    for (size_t i = 0; i < count; i++) {
        bool more;

        do {
            more = condense_some(kv, &t->owner, &all[i].lease, all[i].span);
            env_yield(kv->env);
        } while (more);
    }
}

bool own_span_leases_note(struct kv *kv, struct kv_txn *t)
{
    const struct list *at = NULL;
    struct span_lock   s;

    while (lock_span_next(eval_locks(kv->evaluator), &t->owner, &at, &s)) {
        struct range_lease lease = {.end = s.start};
        uint64_t           leader;

        do {
            if (replicator_find(kv->replicator, lease.end, &lease, &leader) != RANGE_HERE) {
                own_lease_note(kv, t, (struct lease_id){.version = VERSION_UNKNOWN});
                return false;
            }
            own_lease_note(kv, t, lease_id_of(&lease));
        } while (lease.end.size > 0 && slice_cmp(lease.end, s.end) < 0);
    }
    return true;
}

/* ---- at other stores ---- */

/* The answer has no spans unless the transaction's locks with the request's stamp are held. */
status bulk_serve_condense(struct kv *kv, const struct rpc_peer *from, const Bulk__Request *q,
                           const struct range_lease *lease, struct arena *a, Bulk__Answer *out)
{
    struct visitor    *v = umap_get(&kv->visitors, q->txn_id);
    Kv__Stamp         *stamp = q->stamp;
    Kv__Confirm        question = KV__CONFIRM__INIT;
    struct kv_span     span = tables_of(lease, a);
    const struct list *at = NULL;
    struct span_lock   s;
    size_t             capacity = 0;

    if (stamp == NULL)
        return status_new(ST_PROTOCOL_VIOLATION, "a request to condense locks has no stamp");
    question.gateway = from->node_id;
    question.n_stamps = 1;
    question.stamps = &stamp;
    if (v == NULL || stamp->node != kv->options.node_id || stamp->range_id != lease->range_id ||
        !locks_confirm_here(kv, q->txn_id, &question, a)->held[0])
        return STATUS_OK;
    out->more = condense_some(kv, &v->owner, lease, span);
    while (lock_span_next(eval_locks(kv->evaluator), &v->owner, &at, &s)) {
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

/* The claims of the transaction with one stamp. */
struct remote_lease {
    struct stamp stamp;
    slice        key;
};

static status condense_at(struct bulk *b, struct kv_txn *t, const struct remote_lease *r)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->kv->env), NULL);
    Bulk__Request               q = bulk_request(BULK__REQUEST__KIND__CONDENSE, t->owner.id,
                                                 (struct kv_span){r->key, key_next(a, r->key)});
    const Bulk__Answer         *answer;
    struct span_lock           *spans;

    q.stamp = stamp_put(a, &r->stamp);
    do
        TRY_RETURN(bulk_call(b, &q, a, &answer));
    while (answer->more);
    spans = ARENA_ARRAY(a, struct span_lock, answer->n_locks + 1);
    for (size_t i = 0; i < answer->n_locks; i++) {
        const Bulk__SpanLock *m = answer->locks[i];

        spans[i] = (struct span_lock){pb_slice(m->start), pb_slice(m->end),
                                      (enum lock_strength)m->strength, m->stage};
    }
    claims_condense(b->kv, t->claims, &r->stamp, spans, answer->n_locks,
                    !bulk_has_bug(b, BULK_BUG_NO_SPAN_CLAIMS));
    return STATUS_OK;
}

static status condense_elsewhere(struct bulk *b, struct kv_txn *t)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->kv->env), NULL);
    struct remote_lease        *all = NULL;
    size_t                      count = 0, capacity = 0;

    LIST_FOR_EACH (it, &t->claims->shares) {
        const struct share *s = CONTAINER_OF(it, struct share, link);

        if (s->count < 2)
            continue;
        ARENA_GROW(a, all, count, capacity);
        all[count++] =
            (struct remote_lease){s->grant->stamp, arena_copy(a, claims_key_of(t->claims, s))};
    }
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(condense_at(b, t, &all[i]));
    return STATUS_OK;
}

status bulk_condense_locks(struct bulk *b, struct kv_txn *t)
{
    /* This renews the stamps of ranges whose bounds have changed. */
    TRY_RETURN(kv_confirm_locks(b->kv, t, KV_LOCKS_ASKED));
    condense_here(b->kv, t);
    return t->claims != NULL ? condense_elsewhere(b, t) : STATUS_OK;
}

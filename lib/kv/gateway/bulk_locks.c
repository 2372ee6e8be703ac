/* Lock escalation at the gateway. The stores replace millions of row locks by a few span locks
 * (store/bulk_condense.c), and the claims are replaced to match. */
#include "kv/gateway/bulk_internal.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/dispatch.h"
#include "range/keys.h"

size_t bulk_lock_count(const struct kv_txn *t)
{
    return t->owner.hold_count + (t->claims != NULL ? t->claims->count : t->dispatch.claim_count);
}

static status condense_at(struct bulk *b, struct kv_txn *t, const struct stamp *stamp, slice key)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->kv->env), NULL);
    Bulk__Request               q = bulk_request(BULK__REQUEST__KIND__CONDENSE, t->owner.id,
                                                 (struct kv_span){key, key_next(a, key)});
    const Bulk__Answer         *answer;
    struct span_lock           *spans;

    q.stamp = stamp_put(a, stamp);
    do
        TRY_RETURN(bulk_call(b, &q, a, &answer));
    while (answer->more);
    spans = ARENA_ARRAY(a, struct span_lock, answer->n_locks + 1);
    for (size_t i = 0; i < answer->n_locks; i++) {
        const Bulk__SpanLock *m = answer->locks[i];

        spans[i] = (struct span_lock){pb_slice(m->start), pb_slice(m->end),
                                      (enum lock_strength)m->strength, m->stage};
    }
    claims_condense(b->kv, t->claims, stamp, spans, answer->n_locks,
                    !bulk_has_bug(b, BULK_BUG_NO_SPAN_CLAIMS));
    return STATUS_OK;
}

/* A store condenses one span of a range at a time. */
static status condense_lease(struct bulk *b, struct kv_txn *t, const struct stamp *stamp)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->kv->env), NULL);
    struct kv_span              done = {0};
    slice                       key;

    while ((key = arena_copy(a, claims_key_from(t->claims, stamp, done.end))).size > 0) {
        TRY_RETURN(condense_at(b, t, stamp, key));
        TRY_RETURN(range_bounds(b->kv, key, a, &done));
        if (done.end.size == 0)
            break;
    }
    return STATUS_OK;
}

static status condense_elsewhere(struct bulk *b, struct kv_txn *t)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->kv->env), NULL);
    struct stamp               *all = NULL;
    size_t                      count = 0, capacity = 0;

    LIST_FOR_EACH (it, &t->claims->groups) {
        const struct claim_group *s = CONTAINER_OF(it, struct claim_group, link);

        if (s->count < 2)
            continue;
        ARENA_GROW(a, all, count, capacity);
        all[count++] = s->grant->stamp;
    }
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(condense_lease(b, t, &all[i]));
    return STATUS_OK;
}

status bulk_condense_locks(struct bulk *b, struct kv_txn *t)
{
    if (on_worker())
        return dispatch_condense_locks(b->kv, b, t);
    /* This renews the stamps of ranges whose bounds have changed. */
    TRY_RETURN(kv_confirm_locks(b->kv, t, KV_LOCKS_ASKED));
    local_condense(b->kv->store, &t->owner);
    return t->claims != NULL ? condense_elsewhere(b, t) : STATUS_OK;
}

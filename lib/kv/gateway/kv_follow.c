/* Handles a store's announcement of new leases (store/kv_announce.c): reclaims the locks of this
 * node's transactions there. */
#include "base/assert.h"
#include "kv/gateway/claims.h"
#include "kv/read_lease.h"

/* The previous leaseholder may have granted a lock whose response is still in flight. */
static void note_in_requests(struct kv *kv, const Kv__Announce *m)
{
    LIST_FOR_EACH (it, &kv->distributed_txns) {
        const struct kv_txn *t = CONTAINER_OF(it, struct kv_txn, link);
        struct lock_request *e = t->lock_request;
        const Kv__NewLease  *l = e != NULL ? announcement_find(m, e->ask->key) : NULL;

        if (l != NULL)
            e->announced = (struct lease_id){l->range_id, l->term, VERSION_UNKNOWN};
        if (t->batch != NULL)
            batch_note_announce(t->batch, m);
    }
}

/* The transactions that must reclaim locks. Each advisory lock is a transaction, so they share a
 * few fibers. One fiber each, here and at the leaseholder, would need gigabytes of stack. */
struct reclaimers {
    struct kv          *kv;
    uint64_t            node;
    const Kv__Announce *message;
    struct claims     **all; /* pinned */
    size_t              count, capacity, next, followed;
};

static void reclaimer_main(struct env *env, void *arg)
{
    struct reclaimers *f = arg;

    (void)env;
    while (f->next < f->count) {
        status st = claims_follow(f->kv, f->all[f->next++], f->node, f->message);

        f->followed += st_ok(st);
        st_clear(st);
    }
}

status gateway_follow(struct kv *kv, uint64_t node, const Kv__Announce *m)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct reclaimers           f = {.kv = kv, .node = node, .message = m};
    struct fiber               *fibers[RECLAIMERS_MAX] = {NULL};

    DCHECK(claims_check(kv));
    DCHECK(read_lease_check(kv));
    note_in_requests(kv, m);
    leases_on_announce(kv, m);
    LIST_FOR_EACH (it, &kv->claimants) {
        struct claims *c = CONTAINER_OF(it, struct claims, link);

        if (!claims_may_follow(c, m))
            continue;
        ARENA_GROW(a, f.all, f.count, f.capacity);
        f.all[f.count++] = c;
        claims_pin(c);
    }
    for (size_t i = 0; i < MIN(f.count, (size_t)RECLAIMERS_MAX); i++)
        st_clear(env_spawn(kv->env, "kv reclaim", reclaimer_main, &f, &fibers[i]));
    for (size_t i = 0; i < RECLAIMERS_MAX; i++) {
        if (fibers[i] != NULL)
            fiber_join(fibers[i]);
    }
    for (size_t i = 0; i < f.count; i++)
        claims_unpin(f.all[i]);
    DCHECK(claims_check(kv));
    return f.followed == f.count ? STATUS_OK
                                 : status_new(ST_CONNECTION_REFUSED, "could not reclaim all locks");
}

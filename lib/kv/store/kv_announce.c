/* A new leaseholder collects the locks of all gateways before it grants one.
 *
 *     leaseholder                          gateway
 *     Announce: these leases are mine  ->
 *                                      <-  Reclaim, for each transaction with locks there
 *     Verdicts                         ->
 *                                      <-  the answer to Announce
 *
 * Leases that begin together share a round. Giving up on a gateway is always safe: its claims are
 * refused later, and its transactions fail. */
#include "base/assert.h"
#include "base/sort.h"
#include "kv/batch_internal.h"
#include "kv/blanket.h"

enum {
    MS = 1000,
    LOOK_US = 5 * MS,      /* between two looks at the nodes that have not answered */
    ALIVE_US = 1000 * MS,  /* to wait for a node that answers heartbeats */
    UNKNOWN_US = 200 * MS, /* ... and for a node that gets none from this store */
    ROUND_US = 10000 * MS, /* at most, although claims keep coming */
    OWN_END_US = 100 * MS, /* for this store to notice that it has a successor */
    ROUNDS_AT_ONCE = 4,    /* further rounds gather leases for LOOK_US */
};

struct news {
    Kv__NewLease lease;
    uint64_t     era;
};

struct round {
    struct list     link;
    struct kv      *kv;
    struct arena   *arena; /* has the round itself */
    struct news    *news;
    size_t          count, capacity;
    bool            has_fiber, is_over;
    uint64_t        last_us; /* when its last lease began */
    Kv__Announce    message;
    struct env_cond answered;
};

struct call {
    struct round *round;
    uint64_t      node;
    struct fiber *fiber;
    bool          is_done;
};

/* ---- at the leaseholder ---- */

/* False: another attempt may succeed. */
static bool announce_to(struct round *r, uint64_t node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->kv->env), NULL);
    struct ask                  q;
    enum status_code            code;
    status                      st;

    ask_init(&q, SLICE_EMPTY, a);
    q.request.of_case = KV__REQUEST__OF_ANNOUNCE;
    q.request.announce = &r->message;
    st = ask_node(r->kv, NULL, &q, node, ROUND_US);
    code = status_code(st);
    st_clear(st);
    return (code != ST_CONNECTION_REFUSED && code != ST_OUTCOME_UNKNOWN) ||
           !rpc_is_connected(r->kv->options.rpc, node);
}

static void call_main(struct env *env, void *arg)
{
    struct call *c = arg;

    while (!c->round->is_over && !announce_to(c->round, c->node))
        st_clear(env_sleep_us(env, LOOK_US));
    c->is_done = true;
    env_signal(env, &c->round->answered);
}

static bool is_awaited(const struct call *c)
{
    struct kv            *kv = c->round->kv;
    const struct gateway *g = umap_get(&kv->gateways, c->node);
    uint64_t idle_us = env_mono_us(kv->env) - MAX(c->round->last_us, g != NULL ? g->claimed_us : 0);

    if (c->is_done || env_mono_us(kv->env) - c->round->last_us >= ROUND_US)
        return false;
    switch (replicator_health(kv->replicator, c->node)) {
    case PEER_ALIVE:
        return idle_us < ALIVE_US;
    case PEER_UNKNOWN:
        return idle_us < UNKNOWN_US && (g == NULL || !g->is_dismissed);
    case PEER_SILENT:
        break;
    }
    return false;
}

static void await_calls(struct round *r, const struct call *calls, size_t count)
{
    struct env *env = r->kv->env;
    uint64_t    until_us = r->last_us + r->kv->options.promise_us;

    /* Invariant 3. A node without peers has promised nothing. */
    while (count > 0 && env_mono_us(env) < until_us)
        st_clear(env_wait(env, &r->answered, until_us));
    for (size_t i = 0; i < count; i++) {
        while (!r->kv->stopping && is_awaited(&calls[i]))
            st_clear(env_wait(env, &r->answered, env_deadline(env, LOOK_US)));
    }
}

static struct call *start_calls(struct round *r, size_t *count)
{
    uint64_t    *nodes = ARENA_ARRAY(r->arena, uint64_t, KV_NODES_MAX);
    size_t       node_count = kv_nodes(r->kv, nodes, KV_NODES_MAX);
    struct call *calls = ARENA_ARRAY(r->arena, struct call, node_count + 1);

    *count = 0;
    for (size_t i = 0; i < node_count; i++) {
        struct call *c = &calls[*count];

        if (nodes[i] == r->kv->options.node_id)
            continue;
        *c = (struct call){.round = r, .node = nodes[i]};
        st_clear(env_spawn(r->kv->env, "kv announce", call_main, c, &c->fiber));
        c->is_done = c->fiber == NULL;
        ++*count;
    }
    return calls;
}

static void end_calls(struct round *r, const struct call *calls, size_t count)
{
    r->is_over = true;
    for (size_t i = 0; i < count; i++) {
        if (!calls[i].is_done)
            fiber_cancel(calls[i].fiber);
        if (calls[i].fiber != NULL)
            fiber_join(calls[i].fiber);
    }
}

static int compare_news(const void *x, const void *y, void *ctx)
{
    const struct news *a = x, *b = y;

    (void)ctx;
    return slice_cmp(pb_slice(a->lease.start), pb_slice(b->lease.start));
}

static void put_message(struct round *r)
{
    sort_stable(env_heap(r->kv->env), r->news, r->count, sizeof *r->news, compare_news, NULL);
    kv__announce__init(&r->message);
    r->message.n_leases = r->count;
    r->message.leases = ARENA_ARRAY(r->arena, Kv__NewLease *, r->count);
    for (size_t i = 0; i < r->count; i++)
        r->message.leases[i] = &r->news[i].lease;
}

static void round_main(struct env *env, void *arg)
{
    struct round      *r = arg;
    struct kv         *kv = r->kv;
    const struct call *calls;
    size_t             count;

    if (kv->rounds++ >= ROUNDS_AT_ONCE)
        st_clear(env_sleep_us(env, LOOK_US));
    kv->next_round = NULL;
    put_message(r);
    calls = start_calls(r, &count);
    st_clear(announcement_take(kv, kv->options.node_id, &r->message));
    await_calls(r, calls, count);
    list_remove(&r->link);
    for (const struct news *n = r->news; n < r->news + r->count; n++) {
        if (n->era != 0)
            tenure_open(kv, pb_slice(n->lease.start), pb_slice(n->lease.end), n->era);
    }
    end_calls(r, calls, count);
    arena_free(r->arena);
    kv->rounds--;
    background_end(kv);
}

void announce_upkeep(struct kv *kv)
{
    struct round *r = kv->next_round;

    /* The first leases begin while the evaluator opens. */
    if (r != NULL && !r->has_fiber && kv->upkeep != NULL && !kv->stopping)
        r->has_fiber = background_start(kv, "kv collect locks", round_main, r);
}

void announce_lease(struct kv *kv, const struct lease_event *e, uint64_t era)
{
    struct round *r = kv->next_round;
    struct news   n = {.lease = KV__NEW_LEASE__INIT, .era = era};

    if (r == NULL) {
        struct arena *a = arena_new(env_heap(kv->env), NULL);

        r = kv->next_round = ARENA_NEW(a, struct round);
        *r = (struct round){.kv = kv, .arena = a};
        env_cond_init(&r->answered);
        list_push_back(&kv->open_rounds, &r->link);
    }
    n.lease.start = pb_bytes(arena_copy(r->arena, e->start));
    n.lease.end = pb_bytes(arena_copy(r->arena, e->end));
    n.lease.range_id = e->range_id;
    n.lease.term = e->term;
    ARENA_GROW(r->arena, r->news, r->count, r->capacity);
    r->news[r->count++] = n;
    r->last_us = env_mono_us(kv->env);
    announce_upkeep(kv);
}

bool announce_is_under_way(void *kv, slice start, slice end)
{
    LIST_FOR_EACH (it, &((struct kv *)kv)->open_rounds) {
        const struct round *r = CONTAINER_OF(it, struct round, link);

        for (const struct news *n = r->news; n < r->news + r->count; n++) {
            if (key_is_below(pb_slice(n->lease.start), end) &&
                key_is_below(start, pb_slice(n->lease.end)))
                return true;
        }
    }
    return false;
}

void announce_await_all(struct kv *kv)
{
    for (int waited_us = 0; !list_empty(&kv->open_rounds) && waited_us < ALIVE_US; waited_us += MS)
        st_clear(env_sleep_us(kv->env, MS));
}

void announce_free(struct kv *kv)
{
    if (kv->next_round != NULL)
        arena_free(kv->next_round->arena);
}

/* ---- at a gateway ---- */

static int compare_start(const void *item, const void *key, void *ctx)
{
    const Kv__NewLease *const *x = item;

    (void)ctx;
    return slice_cmp(pb_slice((*x)->start), *(const slice *)key) <= 0 ? -1 : 1;
}

const Kv__NewLease *announcement_find(const Kv__Announce *m, slice key)
{
    size_t upto =
        sort_lower_bound(m->leases, m->n_leases, sizeof(Kv__NewLease *), &key, compare_start, NULL);
    const Kv__NewLease *l = upto > 0 ? m->leases[upto - 1] : NULL;

    return l != NULL && key_is_below(key, pb_slice(l->end)) ? l : NULL;
}

/* The announcement may overtake the Raft message that ends this store's own lease. Only that end
 * turns the locks of this node's transactions into claims. */
static void await_own_ends(struct kv *kv, const Kv__Announce *m)
{
    uint64_t until_us = env_deadline(kv->env, OWN_END_US);
    status   st = STATUS_OK;

    for (size_t i = 0; i < m->n_leases; i++) {
        slice              key = pb_slice(m->leases[i]->start);
        struct range_lease lease;
        uint64_t           leader;

        while (st_ok(st) && lock_table_count(eval_locks(kv->evaluator)) > 0 &&
               tenure_is_held(kv, key) &&
               replicator_find(kv->replicator, key, &lease, &leader) != RANGE_HERE)
            st = env_wait(kv->env, &kv->tenures_changed, until_us);
    }
    st_clear(st);
}

/* The former leaseholder may have granted a lock whose answer is still on its way. */
static void warn_requests(struct kv *kv, const Kv__Announce *m)
{
    LIST_FOR_EACH (it, &kv->travellers) {
        const struct kv_txn *t = CONTAINER_OF(it, struct kv_txn, link);
        struct lock_errand  *e = t->errand;
        const Kv__NewLease  *l = e != NULL ? announcement_find(m, e->key) : NULL;

        if (l != NULL)
            e->announced = (struct lease_id){l->range_id, l->term, VERSION_UNKNOWN};
        if (t->batch != NULL)
            batch_warn(t->batch, m);
    }
}

/* The transactions whose claims follow the leases. Each advisory lock is one, so a few fibers share
 * them: a fiber each, here and at the leaseholder, would take gigabytes of stacks. */
struct followers {
    struct kv          *kv;
    uint64_t            node;
    const Kv__Announce *message;
    struct claims     **all; /* pinned */
    size_t              count, capacity, next, followed;
};

static void follower_main(struct env *env, void *arg)
{
    struct followers *f = arg;

    (void)env;
    while (f->next < f->count) {
        status st = claims_follow(f->kv, f->all[f->next++], f->node, f->message);

        f->followed += st_ok(st);
        st_clear(st);
    }
}

status announcement_take(struct kv *kv, uint64_t node, const Kv__Announce *m)
{
    enum { FIBERS_MAX = 64 };
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct followers            f = {.kv = kv, .node = node, .message = m};
    struct fiber               *fibers[FIBERS_MAX] = {NULL};

    if (node != kv->options.node_id)
        await_own_ends(kv, m);
    warn_requests(kv, m);
    blankets_hear(kv, m);
    LIST_FOR_EACH (it, &kv->claimants) {
        struct claims *c = CONTAINER_OF(it, struct claims, link);

        if (!claims_may_follow(c, m))
            continue;
        ARENA_GROW(a, f.all, f.count, f.capacity);
        f.all[f.count++] = c;
        claims_pin(c);
    }
    for (size_t i = 0; i < MIN(f.count, (size_t)FIBERS_MAX); i++)
        st_clear(env_spawn(kv->env, "kv reclaim", follower_main, &f, &fibers[i]));
    for (size_t i = 0; i < FIBERS_MAX; i++) {
        if (fibers[i] != NULL)
            fiber_join(fibers[i]);
    }
    for (size_t i = 0; i < f.count; i++)
        claims_unpin(f.all[i]);
    return f.followed == f.count ? STATUS_OK
                                 : status_new(ST_CONNECTION_REFUSED, "could not reclaim all locks");
}

/* The grace period of a new lease: the gateways reclaim their locks before the leaseholder grants
 * one.
 *
 *     leaseholder                       gateway
 *     Announce: these leases are mine ->
 *                                    <- Reclaim, for each transaction with locks there
 *     Reclaimed                       ->
 *                                    <- the response to Announce
 *
 * Only the previous leaseholder knows which gateways have locks. So the announcement goes to the
 * range's replicas first, and that one names the other claimants in its response. If it has failed,
 * all nodes are called. After a split or a merge, this store knows the claimants itself.
 *
 * Leases that begin together share a round. It is always safe to omit a gateway, or to stop waiting
 * for one: its claims are late, and fail if a conflicting lock was granted before them. */
#include "base/assert.h"
#include "base/sort.h"
#include "kv/lock/lock_span.h"
#include "kv/store/kv_store.h"
#include "range/replica/closed_ts.h"
#include "rpc/distance.h"
#include "rpc/reachability.h"

enum {
    MS = 1000,
    POLL_US = 5 * MS,        /* between two checks of the nodes that have not responded */
    ALIVE_US = 1000 * MS,    /* to wait for a node that responds to heartbeats */
    UNKNOWN_US = 200 * MS,   /* ... and for a node that gets none from this store */
    ROUND_US = 10000 * MS,   /* the maximum, even if claims keep arriving */
    OWN_END_US = 100 * MS,   /* for this store to notice that it has a successor */
    ROUNDS_AT_ONCE = 4,      /* each further round accumulates leases for POLL_US longer */
    OPEN_BATCH = 1024,       /* tenures opened between two yields */
    SEARCHED_LOCKS_MAX = 64, /* a transaction with more is assumed to have some in any lease */
};

struct new_lease {
    Kv__NewLease lease;
    uint64_t     epoch;    /* 0: the tenure continues */
    bool         is_known; /* the round knows its claimants */
};

struct round {
    struct kv_store  *store;
    struct arena     *arena; /* contains this struct */
    struct new_lease *leases;
    size_t            count, capacity;
    bool              has_fiber, is_over;
    size_t            unknown; /* leases whose claimants are not known */
    uint64_t          last_us; /* when its last lease began */
    uint64_t     first_us; /* the earliest time at which this store may have dropped their locks */
    struct umap  calls;    /* by node */
    Kv__Announce message;
    struct env_cond answered;
};

struct call {
    struct round *round;
    uint64_t      node;
    struct fiber *fiber;
    uint64_t      started_us;
    bool is_claimant; /* otherwise a replica, which is awaited only while claimants are unknown */
    bool is_started, is_done;
};

/* ---- at the previous leaseholder ---- */

static bool may_have_locks_in(struct kv_store *store, const struct lock_owner *o,
                              const Kv__Announce *m)
{
    struct lock_walk   walk = {.owner = o};
    const struct list *at = NULL;
    struct span_lock   span;
    slice              key;

    if (o->hold_count > SEARCHED_LOCKS_MAX ||
        lock_span_next(eval_locks(store->evaluator), o, &at, &span))
        return true;
    while (lock_walk_next(&walk, &key)) {
        if (announcement_find(m, key) != NULL)
            return true;
    }
    return false;
}

/* List the gateways that have locks here in the announced spans, or have had some in a lease that
 * ended at `ended_us` or later. Such a lease may also have accepted claims after its end. */
static void list_claimants(struct kv_store *store, const Kv__Announce *m, uint64_t ended_us,
                           struct arena *a, Kv__Claimants *out)
{
    struct umap holders;
    uint64_t    node;
    void       *value;

    umap_init(&holders, env_heap(store->env));
    LIST_FOR_EACH (it, &store->remote_owner_list) {
        struct remote_owner *v = CONTAINER_OF(it, struct remote_owner, link);

        if (!umap_has(&holders, v->gateway.node_id) && may_have_locks_in(store, &v->owner, m))
            umap_put(&holders, v->gateway.node_id, v);
    }
    out->nodes = ARENA_ARRAY(a, uint64_t, umap_count(&store->gateways) + 1);
    for (size_t at = 0; umap_next(&store->gateways, &at, &node, &value);) {
        const struct remote_gateway *g = value;

        if (umap_has(&holders, node) || MAX(g->dropped_us, g->claimed_us) >= ended_us)
            out->nodes[out->n_nodes++] = node;
    }
    umap_deinit(&holders);
}

/* NULL: this store held none of the previous leases. */
static Kv__Claimants *find_claimants(struct kv_store *store, const Kv__Announce *m, struct arena *a)
{
    Kv__Claimants *out = ARENA_NEW(a, Kv__Claimants);
    uint64_t       ended_us = UINT64_MAX;

    kv__claimants__init(out);
    out->leases = ARENA_ARRAY(a, uint32_t, m->n_leases + 1);
    for (uint32_t i = 0; i < m->n_leases; i++) {
        if (m->leases[i]->previous_term != 0 && tenure_precedes(store, m->leases[i], &ended_us))
            out->leases[out->n_leases++] = i;
    }
    if (out->n_leases == 0)
        return NULL;
    list_claimants(store, m, ended_us, a, out);
    return out;
}

/* ---- at the leaseholder ---- */

static void add_calls(struct round *r, const uint64_t *nodes, size_t count, bool are_claimants)
{
    for (size_t i = 0; i < count; i++) {
        struct call *c = umap_get(&r->calls, nodes[i]);

        if (nodes[i] == r->store->options.node_id)
            continue;
        if (c == NULL) {
            c = ARENA_NEW(r->arena, struct call);
            *c = (struct call){.round = r, .node = nodes[i]};
            umap_put(&r->calls, nodes[i], c);
        }
        c->is_claimant |= are_claimants;
    }
}

static void add_all_nodes(struct round *r)
{
    uint64_t *nodes = ARENA_ARRAY(r->arena, uint64_t, KV_NODES_MAX);

    add_calls(r, nodes, options_nodes(&r->store->options, nodes, KV_NODES_MAX), true);
    r->unknown = 0;
}

static void take_claimants(struct round *r, const Kv__Claimants *m)
{
    for (size_t i = 0; i < m->n_leases && r->unknown > 0; i++) {
        if (m->leases[i] >= r->count || r->leases[m->leases[i]].is_known)
            continue;
        r->leases[m->leases[i]].is_known = true;
        r->unknown--;
    }
    add_calls(r, m->nodes, MIN(m->n_nodes, (size_t)KV_NODES_MAX), true);
}

/* False: a retry may succeed. */
static bool announce_to(struct round *r, uint64_t node)
{
    Kv__Request       q = KV__REQUEST__INIT;
    ProtobufCMessage *answer = NULL;
    enum status_code  code;
    status            st;

    q.of_case = KV__REQUEST__OF_ANNOUNCE;
    q.announce = &r->message;
    metric_add(&r->store->calls.announcements, 1);
    st =
        rpc_call(r->store->options.rpc, node, RPC_KV, &q.base,
                 env_deadline(r->store->env, ROUND_US), r->arena, &kv__answer__descriptor, &answer);
    if (st_ok(st) && !r->is_over && ((Kv__Answer *)answer)->of_case == KV__ANSWER__OF_CLAIMANTS)
        take_claimants(r, ((Kv__Answer *)answer)->claimants);
    code = status_code(st);
    st_clear(st);
    return (code != ST_CONNECTION_REFUSED && code != ST_OUTCOME_UNKNOWN) ||
           !rpc_is_connected(r->store->options.rpc, node);
}

static void call_main(struct env *env, void *arg)
{
    struct call *c = arg;

    while (!c->round->is_over && !announce_to(c->round, c->node))
        st_clear(env_sleep_us(env, POLL_US));
    c->is_done = true;
    env_signal(env, &c->round->answered);
}

/* The time that the network adds to a call with a reclaim. A node whose distance was never measured
 * has no connection yet, in either direction. */
static uint64_t network_us(const struct rpc *rpc, uint64_t node)
{
    return rpc_round_trip_us(rpc, node) != 0 ? 3 * rpc_distance_us(rpc, node)
                                             : 9 * rpc_farthest_us(rpc);
}

static bool is_awaited(const struct call *c)
{
    struct kv_store             *store = c->round->store;
    const struct remote_gateway *g = umap_get(&store->gateways, c->node);
    uint64_t                     now_us = env_mono_us(store->env);
    uint64_t idle_us = now_us - MAX(c->started_us, g != NULL ? g->claimed_us : 0);

    idle_us -= MIN(idle_us, network_us(store->options.rpc, c->node));
    if (c->is_done || now_us - c->round->last_us >= ROUND_US ||
        (!c->is_claimant && c->round->unknown == 0))
        return false;
    switch (local_health(store, c->node)) {
    case PEER_ALIVE:
        return idle_us < ALIVE_US;
    case PEER_UNKNOWN:
        return idle_us < UNKNOWN_US &&
               !(g != NULL && g->is_dismissed && rpc_expects_reports(store->options.rpc));
    case PEER_SILENT:
        break;
    }
    return false;
}

/* Start the calls that were added. Returns whether any call is awaited. */
static bool start_calls(struct round *r)
{
    struct env *env = r->store->env;
    bool        waits = false, lacks_response = false;
    uint64_t    node;
    void       *value;

    for (size_t at = 0; umap_next(&r->calls, &at, &node, &value);) {
        struct call *c = value;

        if (!c->is_started) {
            st_clear(env_spawn(env, "kv announce", call_main, c, &c->fiber));
            c->started_us = env_mono_us(env);
            c->is_started = true;
            c->is_done = c->fiber == NULL;
        }
        if (is_awaited(c))
            waits = true;
        else
            lacks_response |= !c->is_done;
    }
    if (r->unknown == 0 || (waits && !lacks_response))
        return waits;
    /* A silent replica is probably the previous leaseholder. Waiting for the others first would add
     * a round trip to the failover. */
    add_all_nodes(r);
    return start_calls(r);
}

static void await_calls(struct round *r, bool has_peers)
{
    struct env *env = r->store->env;
    uint64_t    until_us = r->last_us + r->store->options.grace_us;

    while (!r->store->background.is_stopping && start_calls(r))
        st_clear(env_wait(env, &r->answered, env_deadline(env, POLL_US)));
    /* Invariant 3 of kv_locks.h. A node without peers has given no guarantee. */
    while (has_peers && env_mono_us(env) < until_us)
        st_clear(env_wait(env, &r->answered, until_us));
    r->is_over = true;
}

static void end_calls(const struct round *r)
{
    uint64_t node;
    void    *value;

    for (size_t at = 0; umap_next(&r->calls, &at, &node, &value);) {
        const struct call *c = value;

        if (c->fiber == NULL)
            continue;
        if (!c->is_done)
            fiber_cancel(c->fiber);
        fiber_join(c->fiber);
    }
}

static int compare_leases(const void *x, const void *y, void *ctx)
{
    const struct new_lease *a = x, *b = y;

    (void)ctx;
    return slice_cmp(pb_slice(a->lease.start), pb_slice(b->lease.start));
}

static void put_message(struct round *r)
{
    sort_stable(env_heap(r->store->env), r->leases, r->count, sizeof *r->leases, compare_leases,
                NULL);
    kv__announce__init(&r->message);
    r->message.n_leases = r->count;
    r->message.leases = ARENA_ARRAY(r->arena, Kv__NewLease *, r->count);
    for (size_t i = 0; i < r->count; i++)
        r->message.leases[i] = &r->leases[i].lease;
}

/* For the leases that continue a tenure of this store. */
static void add_own_claimants(struct round *r)
{
    Kv__Claimants own = KV__CLAIMANTS__INIT;

    list_claimants(r->store, &r->message, r->first_us, r->arena, &own);
    take_claimants(r, &own);
}

static bool knows_peers(const struct kv_store *store)
{
    uint64_t nodes[2];
    size_t   count = options_nodes(&store->options, nodes, ARRAY_LEN(nodes));

    return count > 1 || (count == 1 && nodes[0] != store->options.node_id);
}

static void round_free(struct round *r)
{
    umap_deinit(&r->calls);
    arena_free(r->arena);
}

static void round_main(struct env *env, void *arg)
{
    struct round    *r = arg;
    struct kv_store *store = r->store;
    bool             has_peers;

    if (store->open_rounds > ROUNDS_AT_ONCE)
        st_clear(env_sleep_us(env, (store->open_rounds - ROUNDS_AT_ONCE) * POLL_US));
    store->next_round = NULL;
    has_peers = knows_peers(store);
    put_message(r);
    if (r->unknown < r->count)
        add_own_claimants(r);
    (void)start_calls(r);
    st_clear(gateway_follow(store->gateway, store->options.node_id, &r->message));
    await_calls(r, has_peers);
    for (size_t i = 0; i < r->count; i++) {
        const struct new_lease *n = &r->leases[i];

        tenure_end_announcement(store, pb_slice(n->lease.start), pb_slice(n->lease.end), n->epoch,
                                has_peers);
        if ((i + 1) % OPEN_BATCH == 0)
            env_yield(env);
    }
    store->open_rounds--;
    end_calls(r);
    round_free(r);
    background_end(&store->background);
}

void announce_upkeep(struct kv_store *store)
{
    struct round *r = store->next_round;

    /* The first leases begin while the evaluator opens. */
    if (r != NULL && !r->has_fiber && store->upkeep != NULL && !store->background.is_stopping)
        r->has_fiber = background_start(&store->background, "kv collect locks", round_main, r);
}

static struct round *next_round(struct kv_store *store)
{
    struct arena *a;
    struct round *r = store->next_round;

    if (r != NULL)
        return r;
    a = arena_new(env_heap(store->env), NULL);
    r = store->next_round = ARENA_NEW(a, struct round);
    *r = (struct round){.store = store, .arena = a, .first_us = env_mono_us(store->env)};
    env_cond_init(&r->answered);
    umap_init(&r->calls, env_heap(store->env));
    store->open_rounds++;
    return r;
}

/* Ask the range's replicas for the claimants, unless this store held the previous lease too. */
static void seek_claimants(struct round *r, const struct lease_event *e, struct new_lease *n)
{
    struct closed_ts_tracker *tracker = r->store->replicator->closed_ts;
    uint64_t                  nodes[REPLICAS_MAX];

    n->lease.previous_term = e->previous_term;
    n->lease.parent_range_id = e->parent_range_id;
    n->lease.parent_term = e->parent_term;
    n->is_known = tenure_precedes(r->store, &n->lease, &r->first_us);
    if (!n->is_known && tracker != NULL)
        add_calls(r, nodes, closed_ts_replicas(tracker, e->start, nodes), false);
}

void announce_lease(struct kv_store *store, const struct lease_event *e, bool begins)
{
    struct round    *r = next_round(store);
    struct new_lease n = {.lease = KV__NEW_LEASE__INIT, .is_known = !begins};

    n.lease.start = pb_bytes(arena_copy(r->arena, e->start));
    n.lease.end = pb_bytes(arena_copy(r->arena, e->end));
    n.lease.range_id = e->range_id;
    n.lease.term = e->term;
    if (begins) {
        seek_claimants(r, e, &n);
        n.epoch = tenure_begin(store, e);
    } else {
        tenure_rename(store, e);
    }
    tenure_begin_announcement(store, e->start, e->end);
    ARENA_GROW(r->arena, r->leases, r->count, r->capacity);
    r->leases[r->count++] = n;
    r->unknown += !n.is_known;
    r->last_us = env_mono_us(store->env);
    announce_upkeep(store);
}

void local_await_announcements(struct kv_store *store)
{
    for (int waited_us = 0; store->open_rounds > 0 && waited_us < ALIVE_US; waited_us += MS)
        st_clear(env_sleep_us(store->env, MS));
}

void announce_free(struct kv_store *store)
{
    if (store->next_round != NULL)
        round_free(store->next_round);
}

/* ---- the announcements of other stores ---- */

static bool has_locks(const struct lock_table *t)
{
    return lock_table_count(t) > 0 || lock_table_has_spans(t);
}

/* The announcement may overtake the Raft message that ends this store's own lease. The locks of
 * local transactions become claims only when that lease ends. */
static void await_own_ends(struct kv_store *store, const Kv__Announce *m)
{
    uint64_t until_us = env_deadline(store->env, OWN_END_US);
    status   st = STATUS_OK;

    fast_note_lease(store->fast); /* the table may lack locks that workers have taken */
    for (size_t i = 0; i < m->n_leases; i++) {
        slice              key = pb_slice(m->leases[i]->start);
        struct range_lease lease;
        uint64_t           leader;

        while (st_ok(st) && has_locks(eval_locks(store->evaluator)) &&
               local_keeps_locks_of(store, key) &&
               replicator_find(store->replicator, key, &lease, &leader) != RANGE_HERE)
            st = env_wait(store->env, &store->tenures_changed, until_us);
    }
    st_clear(st);
}

status announcement_serve(struct kv_store *store, uint64_t node, const Kv__Announce *m,
                          struct arena *a, Kv__Answer *answer)
{
    if (node != store->options.node_id)
        await_own_ends(store, m);
    answer->claimants = find_claimants(store, m, a);
    if (answer->claimants != NULL)
        answer->of_case = KV__ANSWER__OF_CLAIMANTS;
    return gateway_follow(store->gateway, node, m);
}

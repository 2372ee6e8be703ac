/* Distributed deadlock detection. Each lock table detects its own deadlocks immediately
 * (lock/deadlock.c). Cycles over several tables are searched for when a transaction has waited
 * long.
 *
 * A store with such a waiter follows its wait-for edges. It asks each blocker's gateway where the
 * blocker waits, and asks that store for its edges. Then it collects the edges of these stores a
 * second time. Locks are held until the end of a transaction, so an edge that is present both times
 * was present in between. All remaining edges therefore existed at the same time, and a cycle among
 * them is no phantom. The victim is the cycle's transaction with the highest id, and the store
 * where it waits ends that wait. So there is one victim, even if several stores find the cycle.
 *
 * A session has a separate owner for each advisory lock, so no table sees a cycle through these.
 * Here an edge leads to whichever owner of the blocker's session is waiting. A wait for an advisory
 * lock is the preferred victim, because only its failure makes a client release its other advisory
 * locks.
 *
 * A store that has broken a cycle is *alert* for a while: it searches after a short wait. It is not
 * always alert, because on a slow link a lock whose release is in flight could then appear to close
 * a cycle. */
#include "base/assert.h"
#include "base/search.h"
#include "base/sort.h"
#include "kv/lock/evidence.h"
#include "kv/util/fan_out.h"
#include "kv/store/kv_store.h"

enum {
    LONG_US = 500 * 1000, /* a wait that triggers a search */
    SHORT_US = 10 * 1000, /* the same while alert; at least NODE_US per node asked */
    NODE_US = 1000,
    ALERT_US = 30 * 1000 * 1000,
    ASK_US = 500 * 1000,
};

struct graph {
    struct arena     *arena;
    struct lock_edge *edges; /* sorted */
    size_t            count, capacity;
};

static int compare_edges(const void *x, const void *y, void *ctx)
{
    const struct lock_edge *a = x, *b = y;

    (void)ctx;
    if (a->waiter != b->waiter)
        return a->waiter < b->waiter ? -1 : 1;
    if (a->wait != b->wait)
        return a->wait < b->wait ? -1 : 1;
    return (a->blocker > b->blocker) - (a->blocker < b->blocker);
}

static void add_edge(struct graph *g, struct lock_edge e)
{
    ARENA_GROW(g->arena, g->edges, g->count, g->capacity);
    g->edges[g->count++] = e;
}

/* ---- the waits at one node ---- */

/* Local waits count from age `age_us` on. */
static Kv__Edges *put_waits(struct kv_store *store, uint64_t age_us, struct arena *a)
{
    Kv__Edges              *out = ARENA_NEW(a, Kv__Edges);
    size_t                  count;
    const struct lock_edge *edges =
        lock_table_cycle_edges(eval_locks(store->evaluator), age_us, a, &count);

    kv__edges__init(out);
    out->waiters = ARENA_ARRAY(a, uint64_t, count + 1);
    out->waits = ARENA_ARRAY(a, uint64_t, count + 1);
    out->blockers = ARENA_ARRAY(a, uint64_t, count + 1);
    out->waiter_processes = ARENA_ARRAY(a, uint32_t, count + 1);
    out->blocker_processes = ARENA_ARRAY(a, uint32_t, count + 1);
    out->are_advisory = ARENA_ARRAY(a, protobuf_c_boolean, count + 1);
    out->keys = ARENA_ARRAY(a, ProtobufCBinaryData, count + 1);
    out->strengths = ARENA_ARRAY(a, uint32_t, count + 1);
    out->blocker_gateways = ARENA_ARRAY(a, uint64_t, count + 1);
    out->n_keys = out->n_strengths = out->n_blocker_gateways = count;
    out->n_waiters = out->n_waits = out->n_blockers = count;
    out->n_waiter_processes = out->n_blocker_processes = out->n_are_advisory = count;
    for (size_t i = 0; i < count; i++) {
        const struct remote_owner *v = umap_get(&store->remote_owners, edges[i].blocker);

        out->waiters[i] = edges[i].waiter;
        out->waits[i] = edges[i].wait;
        out->blockers[i] = edges[i].blocker;
        out->waiter_processes[i] = edges[i].waiter_process;
        out->blocker_processes[i] = edges[i].blocker_process;
        out->are_advisory[i] = edges[i].is_advisory;
        out->keys[i] = pb_bytes(edges[i].key);
        out->strengths[i] = edges[i].strength;
        out->blocker_gateways[i] = v != NULL ? v->gateway.node_id : store->options.node_id;
    }
    gateway_put_waits(store->gateway, a, out);
    return out;
}

Kv__Edges *waits_serve(struct kv_store *store, struct arena *a)
{
    return put_waits(store, 0, a);
}

static size_t edge_count(const Kv__Edges *m)
{
    return MIN(m->n_waiters, MIN(m->n_waits, m->n_blockers));
}

static struct lock_edge take_edge(const Kv__Edges *m, size_t i)
{
    struct lock_edge e = {.waiter = m->waiters[i], .wait = m->waits[i], .blocker = m->blockers[i]};

    if (i < m->n_waiter_processes && i < m->n_blocker_processes && i < m->n_are_advisory) {
        e.waiter_process = m->waiter_processes[i];
        e.blocker_process = m->blocker_processes[i];
        e.is_advisory = m->are_advisory[i];
    }
    if (i < m->n_keys && i < m->n_strengths && m->strengths[i] < LOCK_STRENGTH_COUNT) {
        e.key = pb_slice(m->keys[i]);
        e.strength = (enum lock_strength)m->strengths[i];
    }
    return e;
}

/* ---- following edges ---- */

struct probe {
    struct search   *search;
    uint64_t         node;
    const Kv__Edges *waits; /* NULL: no response */
};

struct search {
    struct kv_store *store;
    struct arena    *arena;
    uint64_t         age_us;
    struct probe    *probes; /* the first is for this node */
    size_t           count, capacity;
    struct umap      nodes;          /* of the probes */
    struct umap      txns, sessions; /* that a local waiter waits for, directly or not */
};

static void add_probe(struct search *s, uint64_t node)
{
    if (s->count == KV_NODES_MAX || umap_put(&s->nodes, node, s) != NULL)
        return;
    ARENA_GROW(s->arena, s->probes, s->count, s->capacity);
    s->probes[s->count++] = (struct probe){.search = s, .node = node};
}

/* Treat a node that does not respond as having no waiters. */
static void send_probe(struct env *env, void *arg)
{
    struct probe     *p = arg;
    struct kv_store  *store = p->search->store;
    Kv__Request       q = KV__REQUEST__INIT;
    Kv__Waits         m = KV__WAITS__INIT;
    ProtobufCMessage *answer = NULL;

    p->waits = NULL;
    if (local_health(store, p->node) == PEER_SILENT)
        return;
    q.of_case = KV__REQUEST__OF_WAITS;
    q.waits = &m;
    metric_add(&store->calls.probes, 1);
    st_clear(rpc_call(store->options.rpc, p->node, RPC_KV, &q.base, env_deadline(env, ASK_US),
                      p->search->arena, &kv__answer__descriptor, &answer));
    if (answer != NULL && ((const Kv__Answer *)answer)->of_case == KV__ANSWER__OF_EDGES)
        p->waits = ((const Kv__Answer *)answer)->edges;
}

static void send_probes(struct search *s, size_t from)
{
    fan_out(s->store->env, "kv waits", send_probe, s->probes + from, s->count - from,
            sizeof *s->probes);
}

static bool is_reached(const struct search *s, uint64_t txn_id, uint32_t process_id)
{
    return umap_has(&s->txns, txn_id) || (process_id != 0 && umap_has(&s->sessions, process_id));
}

static void follow_edges(struct search *s, const Kv__Edges *m, bool is_local)
{
    for (size_t i = 0; i < MIN(edge_count(m), m->n_blocker_gateways); i++) {
        struct lock_edge e = take_edge(m, i);

        if (!is_local && !is_reached(s, e.waiter, e.waiter_process))
            continue;
        umap_put(&s->txns, e.blocker, s);
        umap_put(&s->sessions, e.blocker_process, s);
        add_probe(s, m->blocker_gateways[i]);
    }
    for (size_t i = 0; i < m->n_remote_waits; i++) {
        const Kv__RemoteWait *w = m->remote_waits[i];

        if (is_reached(s, w->txn_id, w->process_id))
            add_probe(s, w->node);
    }
}

/* Add a probe for each node that the responses lead to. */
static void follow_responses(struct search *s)
{
    size_t before;

    do {
        before = umap_count(&s->txns);
        for (size_t i = 0; i < s->count; i++) {
            if (s->probes[i].waits != NULL)
                follow_edges(s, s->probes[i].waits, i == 0);
        }
        env_yield(s->store->env);
    } while (umap_count(&s->txns) > before);
}

static void probe_involved(struct search *s)
{
    add_probe(s, s->store->options.node_id);
    s->probes[0].waits = put_waits(s->store, s->age_us, s->arena);
    follow_responses(s);
    for (size_t asked = 1; asked < s->count; follow_responses(s)) {
        send_probes(s, asked);
        asked = s->count;
    }
}

/* Ask the nodes that had waiters again. */
static void probe_again(struct search *s)
{
    size_t kept = 1;

    for (size_t i = 1; i < s->count; i++) {
        if (s->probes[i].waits != NULL && edge_count(s->probes[i].waits) > 0)
            s->probes[kept++] = s->probes[i];
    }
    s->count = kept;
    send_probes(s, 1);
    s->probes[0].waits = put_waits(s->store, s->age_us, s->arena);
}

/* ---- cycles ---- */

static struct graph graph_of(const struct search *s)
{
    struct graph g = {.arena = s->arena};

    for (const struct probe *p = s->probes; p < s->probes + s->count; p++) {
        for (size_t i = 0; p->waits != NULL && i < edge_count(p->waits); i++)
            add_edge(&g, take_edge(p->waits, i));
    }
    sort_stable(env_heap(s->store->env), g.edges, g.count, sizeof *g.edges, compare_edges, NULL);
    return g;
}

/* Keep only the edges that are also in `other`. */
static void intersect(struct graph *g, const struct graph *other)
{
    size_t kept = 0, at = 0;

    for (size_t i = 0; i < g->count; i++) {
        while (at < other->count && compare_edges(&other->edges[at], &g->edges[i], NULL) < 0)
            at++;
        if (at < other->count && compare_edges(&other->edges[at], &g->edges[i], NULL) == 0)
            g->edges[kept++] = g->edges[i];
    }
    g->count = kept;
}

static void follow_sessions(struct kv_store *store, struct graph *g)
{
    struct umap waits; /* by process id */

    umap_init(&waits, env_heap(store->env));
    for (size_t i = 0; i < g->count; i++)
        if (g->edges[i].waiter_process != 0)
            umap_put(&waits, g->edges[i].waiter_process, &g->edges[i]);
    for (struct lock_edge *e = g->edges; e < g->edges + g->count; e++) {
        const struct lock_edge *next = umap_get(&waits, e->blocker_process);

        if (next != NULL && (e->is_advisory || next->is_advisory))
            e->blocker = next->waiter;
    }
    umap_deinit(&waits);
}

static size_t first_edge_of(const struct graph *g, uint64_t waiter)
{
    size_t at;

    LOWER_BOUND(at, g->count, g->edges[at].waiter < waiter);
    return at;
}

static bool waits_for_advisory(const struct graph *g, uint64_t txn_id)
{
    size_t i = first_edge_of(g, txn_id);

    return i < g->count && g->edges[i].waiter == txn_id && g->edges[i].is_advisory;
}

/* Compare transaction ids without the node number in their upper 16 bits. Otherwise the victim
 * would always be a transaction of the highest node. */
static bool is_below(const struct graph *g, uint64_t txn_id, uint64_t than)
{
    uint64_t a = txn_id << 16, b = than << 16;

    if (waits_for_advisory(g, txn_id) != waits_for_advisory(g, than))
        return waits_for_advisory(g, than);
    return a != b ? a < b : txn_id < than;
}

/* `reached_by` maps each transaction to the edge by which the search found it. */
static status report(const struct graph *g, const struct umap *reached_by,
                     const struct lock_edge *last)
{
    struct graph cycle = {.arena = g->arena};

    for (const struct lock_edge *e = last; e != NULL; e = umap_get(reached_by, e->waiter))
        add_edge(&cycle, *e);
    return deadlock_error(cycle.edges, cycle.count);
}

/* Returns DEADLOCK if `victim` is on a cycle whose other transactions are all lower. */
static status find_cycle_below(struct kv_store *store, const struct graph *g, uint64_t victim)
{
    uint64_t   *queue = ARENA_ARRAY(g->arena, uint64_t, g->count + 2);
    size_t      first = 0, end = 0;
    struct umap reached_by;
    status      st = STATUS_OK;

    umap_init(&reached_by, env_heap(store->env));
    queue[end++] = victim;
    while (first < end && st_ok(st)) {
        uint64_t waiter = queue[first++];

        for (size_t i = first_edge_of(g, waiter);
             i < g->count && g->edges[i].waiter == waiter && st_ok(st); i++) {
            uint64_t blocker = g->edges[i].blocker;

            if (blocker == victim) {
                st = report(g, &reached_by, &g->edges[i]);
            } else if (is_below(g, blocker, victim) && !umap_has(&reached_by, blocker)) {
                umap_put(&reached_by, blocker, &g->edges[i]);
                queue[end++] = blocker;
            }
        }
    }
    umap_deinit(&reached_by);
    return st;
}

/* Returns whether a victim waited at this store. */
static bool break_cycles(struct kv_store *store, const struct graph *g)
{
    struct lock_table *locks = eval_locks(store->evaluator);
    bool               found = false;

    for (size_t i = 0; i < g->count; i++) {
        const struct lock_edge *e = &g->edges[i];
        status                  st;

        if ((i == 0 || e[-1].waiter != e->waiter) && lock_is_waiting(locks, e->waiter, e->wait) &&
            !st_ok(st = find_cycle_below(store, g, e->waiter))) {
            lock_make_victim(locks, e->waiter, st);
            found = true;
        }
    }
    return found;
}

/* *asked is the number of nodes that the search has reached. */
static bool search_once(struct kv_store *store, uint64_t age_us, size_t *asked)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    struct search               s = {.store = store, .arena = a, .age_us = age_us};
    struct graph                first, second;

    umap_init(&s.nodes, env_heap(store->env));
    umap_init(&s.txns, env_heap(store->env));
    umap_init(&s.sessions, env_heap(store->env));
    probe_involved(&s);
    umap_deinit(&s.sessions);
    umap_deinit(&s.txns);
    umap_deinit(&s.nodes);
    *asked = s.count;
    first = graph_of(&s);
    probe_again(&s);
    second = graph_of(&s);
    intersect(&second, &first);
    follow_sessions(store, &second);
    return break_cycles(store, &second);
}

static void search_main(struct env *env, void *arg)
{
    struct kv_store *store = arg;
    uint64_t         age_us = LONG_US, alert_until_us = 0;

    while (!store->background.is_stopping) {
        size_t count = 0;

        if (lock_has_waited(eval_locks(store->evaluator), age_us) &&
            search_once(store, age_us, &count))
            alert_until_us = env_deadline(env, ALERT_US);
        if (store->background.is_stopping || env_mono_us(env) >= alert_until_us)
            break;
        age_us = MIN(MAX((uint64_t)SHORT_US, count * NODE_US), (uint64_t)LONG_US);
        background_pause(&store->background, age_us);
    }
    store->searching = false;
    background_end(&store->background);
}

void search_deadlocks(struct kv_store *store)
{
    if (store->searching || !lock_has_waited(eval_locks(store->evaluator), LONG_US))
        return;
    store->searching = background_start(&store->background, "kv deadlocks", search_main, store);
}

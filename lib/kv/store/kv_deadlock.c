/* Distributed deadlock detection. Each lock table detects its own deadlocks immediately
 * (lock/deadlock.c). Cycles over several tables are searched for when a transaction has waited
 * long.
 *
 * A store with such a waiter collects the wait-for edges of all stores twice. Locks are held until
 * the end of a transaction, so an edge that is present both times was present in between. All
 * remaining edges therefore existed at the same time, and a cycle among them is no phantom. The
 * victim is the cycle's transaction with the highest id, and the store where it waits ends that
 * wait. So there is one victim, even if several stores find the cycle.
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
    SHORT_US = 10 * 1000, /* the same while alert; at least NODE_US per node */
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

static void add_own(struct kv_store *store, uint64_t age_us, struct graph *g)
{
    size_t                  count;
    const struct lock_edge *edges =
        lock_table_cycle_edges(eval_locks(store->evaluator), age_us, g->arena, &count);

    for (size_t i = 0; i < count; i++)
        add_edge(g, edges[i]);
}

struct question {
    struct kv_store *store;
    uint64_t         node;
    struct graph    *graph;
    bool             has_waiters; /* result */
};

/* Treat a node that does not respond as having no waiters. */
static void add_others(struct env *env, void *arg)
{
    struct question  *question = arg;
    struct graph     *g = question->graph;
    Kv__Request       q = KV__REQUEST__INIT;
    Kv__Waits         m = KV__WAITS__INIT;
    ProtobufCMessage *answer = NULL;
    const Kv__Edges  *edges;
    status            st;

    q.of_case = KV__REQUEST__OF_WAITS;
    q.waits = &m;
    st = rpc_call(question->store->options.rpc, question->node, RPC_KV, &q.base,
                  env_deadline(env, ASK_US), g->arena, &kv__answer__descriptor, &answer);
    if (!st_ok(st) || ((const Kv__Answer *)answer)->of_case != KV__ANSWER__OF_EDGES) {
        st_clear(st);
        return;
    }
    edges = ((const Kv__Answer *)answer)->edges;
    question->has_waiters = edges->n_waiters > 0;
    for (size_t i = 0; i < MIN(edges->n_waiters, MIN(edges->n_waits, edges->n_blockers)); i++) {
        struct lock_edge e = {
            .waiter = edges->waiters[i], .wait = edges->waits[i], .blocker = edges->blockers[i]};

        if (i < edges->n_waiter_processes && i < edges->n_blocker_processes &&
            i < edges->n_are_advisory) {
            e.waiter_process = edges->waiter_processes[i];
            e.blocker_process = edges->blocker_processes[i];
            e.is_advisory = edges->are_advisory[i];
        }
        if (i < edges->n_keys && i < edges->n_strengths &&
            edges->strengths[i] < LOCK_STRENGTH_COUNT) {
            e.key = pb_slice(edges->keys[i]);
            e.strength = (enum lock_strength)edges->strengths[i];
        }
        add_edge(g, e);
    }
}

/* Query the nodes, and keep only those that have waiters. Local waits count from age `age_us`
 * on. */
static void collect(struct kv_store *store, uint64_t *nodes, size_t *node_count, uint64_t age_us,
                    struct graph *g)
{
    struct question *questions = ARENA_ARRAY(g->arena, struct question, *node_count + 1);
    size_t           count = 0;

    for (size_t i = 0; i < *node_count; i++) {
        if (nodes[i] != store->options.node_id && local_health(store, nodes[i]) != PEER_SILENT)
            questions[count++] = (struct question){.store = store, .node = nodes[i], .graph = g};
    }
    fan_out(store->env, "kv waits", add_others, questions, count, sizeof *questions);
    *node_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (questions[i].has_waiters)
            nodes[(*node_count)++] = questions[i].node;
    }
    add_own(store, age_us, g);
    sort_stable(env_heap(store->env), g->edges, g->count, sizeof *g->edges, compare_edges, NULL);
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

static bool search_once(struct kv_store *store, uint64_t *nodes, size_t count, uint64_t age_us)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(store->env), NULL);
    struct graph                first = {.arena = a}, second = {.arena = a};

    collect(store, nodes, &count, age_us, &first);
    collect(store, nodes, &count, age_us, &second);
    intersect(&second, &first);
    follow_sessions(store, &second);
    return break_cycles(store, &second);
}

static void search_main(struct env *env, void *arg)
{
    struct kv_store *store = arg;
    uint64_t         nodes[KV_NODES_MAX], age_us = LONG_US, alert_until_us = 0;

    while (!store->background.is_stopping) {
        size_t count =
            store->options.rpc != NULL ? options_nodes(&store->options, nodes, KV_NODES_MAX) : 0;

        if (lock_has_waited(eval_locks(store->evaluator), age_us) &&
            search_once(store, nodes, count, age_us))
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

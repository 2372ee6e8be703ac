/* Ensures that at most one process runs as each node (docs/design/08-cluster.md).
 *
 * Before a store takes part, it requests admission from the nodes that it knows, and from the
 * address where it last listened. No response is required, or a whole cluster could never start.
 * But the store is refused if a single node has seen a newer incarnation of it, or sees it still
 * running. The refusal is saved, and applies to all future starts.
 *
 * A store whose files were copied does need a response from every node, because any of them may be
 * the only one that has seen its original later. */
#include "cluster/claim.h"
#include "cluster/cluster_internal.h"
#include "env/request.h"
#include "storage/store_copy.h"

enum { ADMISSION_US = 1000 * 1000, ASKED_MAX = 300, ASK_AGAIN_US = 200 * 1000 };

/* An address that may object. */
struct witness {
    struct cluster *c;
    const char     *host; /* in the arena */
    uint16_t        port;
    bool            is_of_join; /* listed in --join */
    uint64_t        node_id;    /* of the other node that was last known there; 0: none */
    uint64_t        deadline_us;
    struct fiber   *fiber;
    status          answer;
};

struct witnesses {
    struct arena   *arena;
    struct witness *list;
    size_t          count;
};

static void ask_main(struct env *env, void *arg)
{
    struct witness *w = arg;

    (void)env;
    w->answer = rpc_ask_admission(w->c->options.rpc, w->host, w->port, w->c->cluster_id,
                                  w->c->node_id, w->deadline_us);
}

static bool is_own_address(const struct cluster *c, const char *host, uint16_t port)
{
    return port == rpc_port(c->options.rpc) && strcmp(host, c->options.host) == 0;
}

static void add(struct cluster *c, struct witnesses *all, const char *host, uint16_t port,
                uint64_t node_id, bool is_of_join)
{
    struct witness *w = &all->list[all->count];

    if (all->count == ASKED_MAX || is_own_address(c, host, port))
        return;
    for (size_t i = 0; i < all->count; i++) {
        if (all->list[i].port == port && strcmp(all->list[i].host, host) == 0) {
            all->list[i].is_of_join |= is_of_join;
            all->list[i].node_id = MAX(all->list[i].node_id, node_id);
            return;
        }
    }
    *w = (struct witness){.c = c,
                          .host = arena_strdup(all->arena, host),
                          .port = port,
                          .node_id = node_id,
                          .is_of_join = is_of_join,
                          .deadline_us = env_deadline(c->env, ADMISSION_US)};
    all->count++;
}

static void add_addresses(struct cluster *c, struct witnesses *all)
{
    struct addresses *join = ARENA_NEW(all->arena, struct addresses);
    status            st = parse_addresses(c->options.join, join);

    for (size_t i = 0; st_ok(st) && i < join->count; i++)
        add(c, all, join->list[i].host, join->list[i].port, 0, true);
    st_clear(st);
}

static void find_witnesses(struct cluster *c, struct witnesses *all)
{
    struct cluster_node n;

    all->list = ARENA_ARRAY(all->arena, struct witness, ASKED_MAX + 1);
    if (c->former_host != NULL)
        add(c, all, c->former_host, c->former_port, 0, false);
    for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id) {
        if (n.id != c->node_id && n.state < NODE_LOST)
            add(c, all, n.host, n.port, n.id, false);
    }
    if (c->options.join != NULL)
        add_addresses(c, all);
}

static void ask_all(struct cluster *c, struct witnesses *all)
{
    for (size_t i = 0; i < all->count; i++) {
        struct witness *w = &all->list[i];

        w->answer = env_spawn(c->env, "admission", ask_main, w, &w->fiber);
    }
    for (size_t i = 0; i < all->count; i++) {
        if (all->list[i].fiber != NULL)
            fiber_join(all->list[i].fiber);
    }
}

/* A store that is told to join a different cluster would wait forever for its own, so fail
 * instead. */
static status judge(struct witnesses *all)
{
    const struct witness *stranger = NULL;
    bool                  is_known = false;

    for (size_t i = 0; i < all->count; i++) {
        struct witness *w = &all->list[i];
        status          st = w->answer;

        if (status_code(st) == ST_OBJECT_IN_USE) {
            w->answer = STATUS_OK;
            return st;
        }
        is_known |= st_ok(w->answer);
        if (status_code(w->answer) == ST_INVALID_AUTHORIZATION && w->is_of_join)
            stranger = w;
    }
    if (stranger == NULL || is_known)
        return STATUS_OK;
    return status_hint(
        status_new(ST_WRONG_STATE,
                   "the store belongs to another cluster than %s:%u, which it is to join",
                   stranger->host, (unsigned)stranger->port),
        "Start with an empty directory to join that cluster, or without --join to "
        "continue with the store's own.");
}

static status refuse(struct cluster *c, status reason)
{
    status st;

    c->is_given_up |= rpc_was_declared_lost(reason);
    if (c->refused == NULL)
        c->refused = heap_strdup(env_heap(c->env), status_message(reason));
    st = identity_save(c);
    if (!st_ok(st)) /* others will refuse the next start as well */
        log_warn(env_log(c->env), "could not record that the store was refused", kv_status(st));
    st_clear(st);
    return reason;
}

static bool knows_others(const struct cluster *c)
{
    struct cluster_node n;

    for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id) {
        if (n.id != c->node_id && n.state < NODE_LOST)
            return true;
    }
    return false;
}

/* *silent is a node that has not admitted this store, or 0. */
static status ask_once(struct cluster *c, uint64_t *silent)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    struct witnesses            all = {.arena = a};
    status                      st;

    find_witnesses(c, &all);
    ask_all(c, &all);
    st = judge(&all);
    *silent = 0;
    for (size_t i = 0; i < all.count; i++) {
        if (!st_ok(all.list[i].answer) && *silent == 0)
            *silent = all.list[i].node_id;
        st_clear(all.list[i].answer);
    }
    return st;
}

static status ask_enough(struct cluster *c)
{
    uint64_t silent;

    TRY_RETURN(ask_once(c, &silent));
    if (!engine_is_copy(c->options.engine))
        return STATUS_OK;
    while (silent != 0 && !c->options.trusts_copy) {
        log_warn_limited(
            env_log(c->env), &c->waiting_limit,
            "the store is a copy, and waits until all nodes have confirmed that it is current; "
            "start them, or see --trust-copy in linera-node(1)",
            kv_u64("silent_node", silent));
        TRY_RETURN(env_sleep_us(c->env, ASK_AGAIN_US));
        TRY_RETURN(ask_once(c, &silent));
    }
    engine_adopt_copy(c->options.engine);
    return identity_save(c);
}

static status ask_for_admission(struct cluster *c)
{
    status st = ask_enough(c);

    /* A copy of a single node is its backup, and may start once the original is gone. */
    if (!knows_others(c) && c->options.join == NULL)
        return st;
    return status_code(st) == ST_OBJECT_IN_USE ? refuse(c, st) : st;
}

/* A store that starts at a new address may be a copy whose original is frozen. The store keeps the
 * former address until it is admitted, so every start checks there. */
static status move_in(struct cluster *c)
{
    if (rpc_look_for(c->options.rpc, c->former_host, c->former_port, c->node_id,
                     env_deadline(c->env, ADMISSION_US)) == RPC_PRESENT)
        return status_hint(
            status_new(ST_WRONG_STATE,
                       "node %llu may still run: a process listens at %s:%u and does not answer",
                       (unsigned long long)c->node_id, c->former_host, (unsigned)c->former_port),
            "If this store is a copy, join with an empty one. Otherwise end that process first.");
    TRY_RETURN(ask_for_admission(c));
    heap_free(c->former_host);
    c->former_host = NULL;
    c->claimed_by = 0;
    return identity_save(c);
}

static void add_incarnation(struct cluster *c)
{
    if (c->past_count == RPC_INCARNATIONS_MAX)
        memmove(c->past, c->past + 1, --c->past_count * sizeof *c->past);
    c->incarnation = ++c->incarnations << RPC_INCARNATION_RANDOM_BITS |
                     env_rand_below(c->env, 1u << RPC_INCARNATION_RANDOM_BITS);
    c->past[c->past_count++] =
        (struct rpc_incarnation){.incarnation = c->incarnation, .found = c->options.clock_bound};
}

status incarnation_begin(struct cluster *c)
{
    bool is_first = c->incarnations == 0;

    if (c->is_given_up)
        return rpc_declared_lost_error(c->node_id);
    if (c->refused != NULL)
        return status_hint(
            status_new(ST_OBJECT_IN_USE, "%s", c->refused),
            "The cluster has refused this store for good: linera-dump still reads it; "
            "join with an empty one.");
    add_incarnation(c);
    TRY_RETURN(identity_save(c));
    rpc_set_incarnations(c->options.rpc, c->past, c->past_count);
    rpc_answer_admissions(c->options.rpc);
    if (c->former_host != NULL && !is_own_address(c, c->former_host, c->former_port))
        return move_in(c);
    return is_first ? STATUS_OK : ask_for_admission(c);
}

/* ---- another cluster's claim of the address ---- */

uint64_t cluster_claimant(struct cluster *c)
{
    if (c->claimed_by == 0 && c->incarnations == 1 && c->node_id == 1 && c->member_count <= 1 &&
        (c->claimed_by = rpc_foreign_caller(c->options.rpc)) != 0) {
        c->is_claim_unsaved = true;
        env_signal(c->env, &c->news);
    }
    return c->claimed_by;
}

status cluster_check_claim(struct cluster *c)
{
    if (cluster_claimant(c) == 0)
        return STATUS_OK;
    return status_hint(
        status_new(
            ST_CANNOT_CONNECT_NOW,
            "this node has bootstrapped a new cluster at the address of a node of another cluster"),
        "Start it with its own directory, or with a new one and --join. To keep the new cluster, "
        "start it with another --rpc address.");
}

void incarnation_keep_claim(struct cluster *c)
{
    status st;

    if (!c->is_claim_unsaved)
        return;
    c->is_claim_unsaved = false;
    st = identity_save(c);
    if (!st_ok(st))
        log_warn(env_log(c->env), "could not record the claim of another cluster", kv_status(st));
    st_clear(st);
}

/* ---- refusal while running ---- */

static void refuse_main(struct env *env, void *arg)
{
    struct cluster *c = arg;
    status          reason = refuse(c, status_new(ST_OBJECT_IN_USE, "%s", c->refused));

    (void)env;
    if (c->options.expelled != NULL && !c->is_given_up)
        c->options.expelled(c->options.ctx, reason);
    st_clear(reason);
}

void incarnation_refused(void *ctx, status reason)
{
    struct cluster *c = ctx;
    status          st;

    if (c->refused != NULL) /* report it only once */
        return;
    events_add(c->events, EVENT_PROBLEM, c->node_id, 0, "%s", status_message(reason));
    c->refused = heap_strdup(env_heap(c->env), status_message(reason));
    c->is_given_up = rpc_was_declared_lost(reason);
    st = env_spawn_service(c->env, "refused", refuse_main, c, &c->refuser);
    /* A node that was declared lost shuts down gracefully, so it waits for that fiber. */
    if ((!st_ok(st) || c->is_given_up) && c->options.expelled != NULL)
        c->options.expelled(c->options.ctx, reason);
    st_clear(st);
}

/* Joining or bootstrapping a cluster.
 *
 * A store without a cluster polls the addresses of --join in rounds, until a node admits it.
 *
 * New stores that expect each other bootstrap a cluster as follows. Suppose that in one round all
 * addresses respond, all are new stores, and there are as many as expected. The set of their ids
 * then becomes the store's *view*, which it includes in every response. The store with the lowest
 * id in its view bootstraps when a later round finds the same set again, and every store in it
 * reports the same view.
 *
 * So at most one store bootstraps. Two would have different views, and in its last round each must
 * have received its own view from the other. But a store keeps its view during a round, and is a
 * node after the round in which it bootstraps. None of this state needs to survive a restart.
 *
 * A store may ask for a node id. One that asks for id 1 takes precedence over the lowest store id,
 * and the view then also names the chosen store. Any other is admitted only after the node with the
 * previous id, so the counter of ids reaches the wanted id.
 *
 * An operator's order (bootstrap.h) takes one round. The store reports VIEW_ORDERED from before
 * that round on, and bootstraps if every other store reports the view 0. Of two stores that poll
 * each other, the later one sees the other's view, so they never both bootstrap. */
#include <stdio.h>

#include "cluster/cluster_internal.h"
#include "cluster/bootstrap.h"
#include "cluster/claim.h"
#include "storage/store_format.h"

enum {
    ROUND_FIRST_US = 50 * 1000, /* between rounds; doubled while nothing changes */
    ROUND_MAX_US = 1000 * 1000,
    ANSWER_US = 5 * 1000 * 1000, /* the node must agree on a new id with the others */
    VIEW_ORDERED = 1,
};

/* ---- requests ---- */

static ProtobufCBinaryData id_data(uint8_t *id)
{
    return (ProtobufCBinaryData){CLUSTER_ID_SIZE, id};
}

static status ask(struct cluster *c, const struct address *a, struct arena *arena,
                  Cluster__JoinAnswer **out)
{
    Cluster__JoinRequest request = CLUSTER__JOIN_REQUEST__INIT;
    ProtobufCMessage    *answer;

    request.store_id = id_data(c->store_id);
    request.wanted_id = c->options.wanted_id;
    if (c->node_id != 0)
        request.known = gossip_copy(c, arena);
    TRY_RETURN(rpc_call_address(c->options.rpc, a->host, a->port, RPC_JOIN, &request.base,
                                env_deadline(c->env, ANSWER_US), arena,
                                &cluster__join_answer__descriptor, &answer));
    *out = (Cluster__JoinAnswer *)answer;
    if ((*out)->store_id.len == CLUSTER_ID_SIZE)
        return STATUS_OK;
    return status_new(ST_PROTOCOL_VIOLATION, "a store has answered without its id");
}

void join_ask_again(struct cluster *c)
{
    struct addresses *all = heap_must_alloc(env_heap(c->env), 1, sizeof *all);
    status            st = parse_addresses(c->options.join, all);

    for (size_t i = 0; st_ok(st) && i < all->count && !env_cancelled(c->env); i++) {
        SCOPED(arena) struct arena *arena = arena_new(env_heap(c->env), NULL);
        Cluster__JoinAnswer        *answer;
        status                      asked = ask(c, &all->list[i], arena, &answer);

        if (st_ok(asked) && answer->known != NULL)
            gossip_merge(c, answer->known);
        st_clear(asked);
    }
    st_clear(st);
    heap_free(all);
}

/* ---- bootstrap ---- */

/* The new stores seen in one round, including this one, sorted by id. */
struct round {
    size_t   count;
    uint8_t  ids[ADDRESSES_MAX + 1][CLUSTER_ID_SIZE];
    bool     has_volunteer;              /* a store asks to become node 1 */
    uint8_t  volunteer[CLUSTER_ID_SIZE]; /* the lowest id of those */
    uint64_t view;                       /* the view that all of them report, */
    bool     disagree;                   /* unless they disagree */
    status   error;          /* of the last address that failed; NULL if all responded */
    size_t   asked, refused; /* addresses; refused because of a bad or missing certificate */
    bool     has_competitor; /* another store may bootstrap, or an address returned an error */
};

static void newcomer_add(struct round *r, const uint8_t *id, uint64_t view, bool is_volunteer)
{
    size_t at = 0;

    if (is_volunteer && (!r->has_volunteer || memcmp(id, r->volunteer, CLUSTER_ID_SIZE) < 0))
        memcpy(r->volunteer, id, CLUSTER_ID_SIZE);
    r->has_volunteer |= is_volunteer;
    r->disagree |= r->count > 0 && view != r->view;
    r->view = view;
    while (at < r->count && memcmp(r->ids[at], id, CLUSTER_ID_SIZE) < 0)
        at++;
    if (at < r->count && memcmp(r->ids[at], id, CLUSTER_ID_SIZE) == 0)
        return; /* it has two addresses */
    memmove(r->ids[at + 1], r->ids[at], (r->count - at) * CLUSTER_ID_SIZE);
    memcpy(r->ids[at], id, CLUSTER_ID_SIZE);
    r->count++;
}

static void become(struct cluster *c, const uint8_t *cluster_id, uint64_t node_id)
{
    memcpy(c->cluster_id, cluster_id, CLUSTER_ID_SIZE);
    c->node_id = node_id;
}

static void create_cluster(struct cluster *c)
{
    uint8_t id[CLUSTER_ID_SIZE];

    env_random(c->env, id, sizeof id);
    become(c, id, 1);
    events_add(c->events, EVENT_CLUSTER_FOUNDED, 1, 0, "%s", "");
}

/* Called when no address belonged to an existing node. */
static void bootstrap_if_agreed(struct cluster *c, const struct round *r)
{
    const uint8_t *chosen = r->has_volunteer ? r->volunteer : r->ids[0];
    uint64_t       seed = r->has_volunteer ? hash_bytes(chosen, CLUSTER_ID_SIZE, 0) : 0;
    uint64_t       view = hash_bytes(r->ids, r->count * CLUSTER_ID_SIZE, seed);

    if (c->options.expect == 0 || r->count < c->options.expect || !st_ok(r->error))
        c->view = 0;
    else if (r->disagree || r->view != view)
        c->view = view;
    else if (memcmp(chosen, c->store_id, CLUSTER_ID_SIZE) == 0)
        create_cluster(c);
}

static void bootstrap_by_order(struct cluster *c, const struct round *r)
{
    struct bootstrap *f = c->options.bootstrap;

    if (!r->has_competitor && (st_ok(r->error) || f->force)) {
        create_cluster(c);
        f->state = BOOTSTRAP_DONE;
        return;
    }
    if (r->has_competitor)
        snprintf(f->refusal, sizeof f->refusal,
                 "another node is bootstrapping a cluster, or is in one; see linera-admin status");
    else
        snprintf(f->refusal, sizeof f->refusal,
                 "an address of --join does not answer, and may belong to a cluster (%.250s); "
                 "start its node, or use --force",
                 status_message(r->error));
    f->state = BOOTSTRAP_WAITING;
    c->view = 0;
}

/* ---- rounds ---- */

static bool is_silence(status st)
{
    return status_code(st) == ST_CONNECTION_REFUSED || status_code(st) == ST_CONNECTION_FAILURE ||
           status_code(st) == ST_TIMED_OUT;
}

/* The response either admits this store, or identifies another new store. */
static void ask_one(struct cluster *c, const struct address *a, struct round *r)
{
    SCOPED(arena) struct arena *arena = arena_new(env_heap(c->env), NULL);
    Cluster__JoinAnswer        *answer;
    status                      st = ask(c, a, arena, &answer);

    r->asked++;
    r->refused += status_code(st) == ST_INSUFFICIENT_PRIVILEGE;
    if (!st_ok(st)) {
        r->has_competitor |= !is_silence(st);
        st_clear(r->error);
        r->error = st;
        return;
    }
    if (answer->cluster_id.len != CLUSTER_ID_SIZE || answer->node_id == 0) {
        r->has_competitor |=
            answer->view != 0 && memcmp(answer->store_id.data, c->store_id, CLUSTER_ID_SIZE) != 0;
        newcomer_add(r, answer->store_id.data, answer->view, answer->wants_first_id);
        return;
    }
    become(c, answer->cluster_id.data, answer->node_id);
    if (answer->known != NULL)
        gossip_merge(c, answer->known);
}

static bool is_own(const struct cluster *c, const struct address *a)
{
    return a->port == rpc_port(c->options.rpc) && strcmp(a->host, c->options.host) == 0;
}

static status run_round(struct cluster *c, const struct addresses *all, struct round *r)
{
    size_t start = env_rand_below(c->env, all->count);
    bool   is_ordered =
        c->options.bootstrap != NULL && c->options.bootstrap->state == BOOTSTRAP_ORDERED;

    if (is_ordered)
        c->view = VIEW_ORDERED;
    newcomer_add(r, c->store_id, c->view, c->options.wanted_id == 1);
    for (size_t i = 0; i < all->count && c->node_id == 0; i++) {
        const struct address *a = &all->list[(start + i) % all->count];

        if (env_cancelled(c->env))
            return status_new(ST_CANCELLED, "the store was stopped before it joined a cluster");
        if (!is_own(c, a))
            ask_one(c, a, r);
    }
    if (r->refused > 0 && r->refused == r->asked)
        return status_wrap(status_copy(r->error), "cannot join the cluster");
    if (c->node_id == 0 && is_ordered)
        bootstrap_by_order(c, r);
    else if (c->node_id == 0)
        bootstrap_if_agreed(c, r);
    return STATUS_OK;
}

static status tell_waiting(struct cluster *c, const struct round *r)
{
    log_warn_limited(env_log(c->env), &c->waiting_limit, "waiting for a cluster to join",
                     kv_str("join", c->options.join), kv_u64("new_stores", r->count),
                     kv_u64("expected", c->options.expect), kv_status(r->error));
    if (c->options.bootstrap == NULL)
        return STATUS_OK;
    c->options.bootstrap->stores = r->count;
    return c->options.waiting(c->options.ctx);
}

static status join_in_rounds(struct cluster *c, const struct addresses *all, struct round *r)
{
    uint64_t pause_us = ROUND_FIRST_US;
    size_t   seen = 0, in_view = 0;

    for (;;) {
        status st;

        *r = (struct round){0};
        st = run_round(c, all, r);
        if (st_ok(st) && c->node_id == 0)
            st = tell_waiting(c, r);
        st_clear(r->error);
        if (c->node_id != 0 && c->options.bootstrap != NULL)
            c->options.bootstrap->stores = in_view;
        if (!st_ok(st) || c->node_id != 0)
            return st;
        in_view = c->view != 0 ? r->count : in_view;
        pause_us = r->count != seen || c->view != 0 ? ROUND_FIRST_US
                                                    : MIN(2 * pause_us, (uint64_t)ROUND_MAX_US);
        seen = r->count;
        TRY_RETURN(env_sleep_us(c->env, pause_us / 2 + env_rand_below(c->env, pause_us)));
    }
}

status join_or_bootstrap(struct cluster *c)
{
    struct addresses *all;
    struct round     *r;
    status            st;

    if (c->options.join == NULL) {
        create_cluster(c);
        return STATUS_OK;
    }
    all = heap_must_alloc(env_heap(c->env), 1, sizeof *all);
    r = heap_must_alloc(env_heap(c->env), 1, sizeof *r);
    st = parse_addresses(c->options.join, all);
    if (st_ok(st) && c->options.expect > all->count + 1)
        st = status_new(ST_INVALID_PARAMETER_VALUE,
                        "%u stores are expected, but there are addresses of %zu others",
                        c->options.expect, all->count);
    if (st_ok(st))
        st = join_in_rounds(c, all, r);
    if (st_ok(st) && c->options.bootstrap != NULL && c->options.bootstrap->state != BOOTSTRAP_DONE)
        c->options.bootstrap->state = BOOTSTRAP_JOINED;
    heap_free(r);
    heap_free(all);
    return st;
}

/* ---- serving ---- */

static status admit(struct cluster *c, uint64_t wanted_id, Cluster__JoinAnswer *a)
{
    struct cluster_node previous;

    TRY_RETURN(cluster_check_claim(c));
    if (wanted_id > 2 && !cluster_next_node(c, wanted_id - 2, &previous))
        return status_new(ST_CANNOT_CONNECT_NOW, "node %llu can join only after node %llu",
                          (unsigned long long)wanted_id, (unsigned long long)wanted_id - 1);
    if (c->allocate == NULL)
        return status_new(ST_CANNOT_CONNECT_NOW, "node %llu is starting",
                          (unsigned long long)c->node_id);
    return c->allocate(c->allocate_ctx, &a->node_id);
}

status join_serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *message,
                  struct arena *arena, ProtobufCMessage **answer)
{
    struct cluster             *c = ctx;
    const Cluster__JoinRequest *request = (const Cluster__JoinRequest *)message;
    Cluster__JoinAnswer        *a = ARENA_NEW(arena, Cluster__JoinAnswer);

    cluster__join_answer__init(a);
    a->store_id = id_data(c->store_id);
    *answer = &a->base;
    if (!c->is_node) {
        a->view = c->view;
        a->wants_first_id = c->options.wanted_id == 1;
        return STATUS_OK;
    }
    if (from->node_id == 0)
        TRY_RETURN(admit(c, request->wanted_id, a));
    else if (request->known != NULL)
        gossip_merge(c, request->known);
    a->cluster_id = id_data(c->cluster_id);
    a->known = gossip_copy(c, arena);
    return STATUS_OK;
}

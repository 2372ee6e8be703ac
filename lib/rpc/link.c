/* Outbound connections: one link for each node and class, from its first use until the node is
 * expelled. Each link has a fiber that dials, reads, and dials again. */
#include <inttypes.h>
#include <stdio.h>

#include "env/error_counts.h"
#include "rpc/rpc_internal.h"

enum {
    PAUSE_FIRST_US = 10 * 1000,
    HELLO_ROUND_TRIPS = 4,   /* for TLS, the hello, and lost packets */
    STABLE_US = 1000 * 1000, /* a connection that lasted this long is redialled immediately */
};

/* ---- nodes ---- */

static struct node *node_new(struct rpc *r, uint64_t id)
{
    struct node *n = heap_must_alloc(env_heap(r->env), 1, sizeof *n);

    n->rpc = r;
    n->id = id;
    n->refs = 1;
    for (int i = 0; i < RPC_CLASS_COUNT; i++) {
        n->links[i].node = n;
        n->links[i].class = (enum rpc_class)i;
        env_cond_init(&n->links[i].changed);
        env_cond_init(&n->links[i].wake);
    }
    return n;
}

struct node *node_get_or_add(struct rpc *r, uint64_t id)
{
    struct node *n = umap_get(&r->nodes, id);

    if (n == NULL) {
        n = node_new(r, id);
        umap_put(&r->nodes, id, n);
    }
    return n;
}

void node_unref(struct node *n)
{
    if (--n->refs > 0)
        return;
    for (int i = 0; i < RPC_CLASS_COUNT; i++) {
        st_clear(n->links[i].error);
        env_cond_deinit(&n->links[i].changed);
        env_cond_deinit(&n->links[i].wake);
    }
    heap_free(n->host);
    heap_free(n->region);
    heap_free(n);
}

/* The link's fiber dials when it runs; calls wait for it meanwhile. */
static void link_wake(struct link *l)
{
    if (l->state != LINK_PAUSED)
        return;
    l->state = LINK_DIALLING;
    env_signal(l->node->rpc->env, &l->wake);
}

void node_wake(struct node *n)
{
    for (int i = 0; i < RPC_CLASS_COUNT; i++)
        link_wake(&n->links[i]);
}

static void link_interrupt(struct link *l)
{
    l->failures = 0;
    if (l->state == LINK_DIALLING && l->fiber != NULL)
        fiber_cancel(l->fiber);
    else if (l->state == LINK_UP)
        channel_stop(l->channel);
    link_wake(l);
}

void node_interrupt(struct node *n)
{
    for (int i = 0; i < RPC_CLASS_COUNT; i++)
        link_interrupt(&n->links[i]);
}

void node_note_incarnation(struct node *n, uint64_t incarnation)
{
    struct rpc_peer peer = {.node_id = n->id, .incarnation = incarnation};

    if (incarnation <= n->incarnation)
        return;
    for (int i = 0; i < RPC_CLASS_COUNT; i++) {
        struct link *l = &n->links[i];

        if (l->state == LINK_UP && l->channel->peer.incarnation < incarnation)
            channel_stop(l->channel);
    }
    inbound_stop(n->rpc, n->id, incarnation);
    workers_disconnect(n->rpc, n->id);
    n->incarnation = incarnation;
    if (incarnation == UINT64_MAX)
        distance_review(n->rpc);
    rpc_tell_state(n->rpc, &peer, false);
}

/* ---- one connection attempt ---- */

/* A node that was never measured may be too distant for the usual timeout. */
static uint64_t hello_extra_us(const struct link *l)
{
    if (!l->node->measured && l->failures > 0)
        return HELLO_ROUND_TRIPS * (uint64_t)RPC_DISTANCE_MAX_US / 2;
    return HELLO_ROUND_TRIPS * distance_of(l->node->trips.least_us);
}

static status link_dial(struct link *l, uint64_t deadline_us, struct channel *ch)
{
    struct rpc   *r = l->node->rpc;
    struct stream stream;
    char         *host = heap_strdup(env_heap(r->env), l->node->host); /* it may change meanwhile */
    status        st = stream_dial(r->env, host, l->node->port, deadline_us, &stream);

    heap_free(host);
    TRY_RETURN(st);
    deadline_us += hello_extra_us(l);
    channel_init(ch, r, l->class, stream);
    ch->dialled = true;
    ch->node = l->node;
    st = hello_ask(ch, l->node->id, deadline_us);
    if (!st_ok(st))
        channel_deinit(ch);
    return st;
}

static void link_set(struct link *l, enum link_state state, struct channel *ch, status error)
{
    st_clear(l->error);
    l->error = error;
    l->state = state;
    l->channel = ch;
    env_broadcast(l->node->rpc->env, &l->changed);
}

static void link_tell(struct link *l, const struct rpc_peer *peer, bool connected)
{
    if (l->class == RPC_CLASS_RAFT)
        rpc_tell_state(l->node->rpc, peer, connected);
}

static void count_break(const struct link *l, status st)
{
    struct rpc        *r = l->node->rpc;
    struct error_cause x = error_cause_of("link", st);
    char               peer[24], cause[96];

    snprintf(peer, sizeof peer, "%" PRIu64, l->node->id);
    snprintf(cause, sizeof cause,
             "a connection between nodes %" PRIu64 " and %" PRIu64 " has ended",
             MIN(r->self.node_id, l->node->id), MAX(r->self.node_id, l->node->id));
    x.cause = cause;
    x.hint = NULL;
    x.object = peer;
    env_count_error(r->env, &x);
}

static void link_serve(struct link *l, struct channel *ch)
{
    struct rpc     *r = l->node->rpc;
    struct rpc_peer peer = ch->peer;
    status          st;

    metric_add(&ch->metrics->connects, 1);
    log_info(env_log(r->env), "connected", kv_u64("to", l->node->id),
             kv_str("class", class_name(l->class)));
    link_set(l, LINK_UP, ch, STATUS_OK);
    link_tell(l, &peer, true);
    r->links_up++;
    st = channel_run(ch);
    r->links_up--;
    metric_add(&ch->metrics->broken, 1);
    count_break(l, st);
    log_warn_limited(env_log(r->env), &r->broken_limit, "connection ended",
                     kv_u64("to", l->node->id), kv_str("class", class_name(l->class)),
                     kv_status(st));
    link_set(l, LINK_DIALLING, NULL, st);
    link_tell(l, &peer, false);
}

/* 0 for the first, then about 10 ms, 20 ms, 40 ms ... */
static uint64_t pause_us(struct rpc *r, unsigned failures)
{
    uint64_t us = (uint64_t)PAUSE_FIRST_US << MIN(failures, 20u) >> 1;

    us = MIN(us, r->options.retry_max_us);
    return failures == 0 ? 0 : us / 2 + env_rand_below(r->env, us / 2 + 1);
}

static void link_pause(struct link *l, unsigned failures)
{
    struct env *env = l->node->rpc->env;
    uint64_t    us = pause_us(l->node->rpc, failures);

    if (us == 0)
        return;
    l->state = LINK_PAUSED;
    env_broadcast(env, &l->changed);
    st_clear(env_wait(env, &l->wake, env_deadline(env, us)));
}

static bool link_is_wanted(const struct link *l)
{
    return l->node->incarnation != UINT64_MAX && !l->node->rpc->stopping;
}

/* Dial once, and serve the connection until it ends. */
static void link_attempt(struct link *l)
{
    struct rpc    *r = l->node->rpc;
    struct channel ch;
    uint64_t       start_us = env_mono_us(r->env);
    status         st;

    link_set(l, LINK_DIALLING, NULL, STATUS_OK);
    st = link_dial(l, start_us + r->options.connect_timeout_us, &ch);
    if (!st_ok(st)) {
        metric_add(&r->by_class[l->class].connect_errors, 1);
        log_warn_limited(env_log(r->env), &r->broken_limit, "could not connect",
                         kv_u64("to", l->node->id), kv_status(st));
        l->error = st;
        link_pause(l, ++l->failures);
        return;
    }
    link_serve(l, &ch);
    channel_deinit(&ch);
    if (env_mono_us(r->env) - start_us >= STABLE_US)
        l->failures = 0;
    if (link_is_wanted(l))
        link_pause(l, l->failures++);
}

static void link_main(struct env *env, void *arg)
{
    struct link *l = arg;
    struct rpc  *r = l->node->rpc;

    l->fiber = fiber_self(env);
    fiber_set_priority(l->fiber, class_priority(l->class));
    while (link_is_wanted(l)) {
        link_attempt(l);
        env_cancel_clear(env);
    }
    l->fiber = NULL;
    link_set(l, LINK_IDLE, NULL, STATUS_OK);
    node_unref(l->node);
    rpc_leave(r);
}

/* ---- for senders ---- */

void link_want(struct link *l)
{
    struct rpc *r = l->node->rpc;
    status      st;

    if (l->state != LINK_IDLE || l->node->host == NULL || r->self.node_id == 0 ||
        !link_is_wanted(l))
        return;
    l->state = LINK_DIALLING;
    l->node->refs++;
    rpc_enter(r);
    st = env_spawn_service(r->env, "rpc link", link_main, l, NULL);
    if (st_ok(st))
        return;
    l->node->refs--;
    rpc_leave(r);
    link_set(l, LINK_IDLE, NULL, st);
}

struct channel *link_channel(const struct link *l)
{
    return l->state == LINK_UP && l->channel->open ? l->channel : NULL;
}

static const char *why_not(const struct link *l)
{
    if (!st_ok(l->error))
        return status_message(l->error);
    if (l->node->host == NULL)
        return "its address is not known";
    return l->node->rpc->self.node_id == 0 ? "this node belongs to no cluster" : "not connected";
}

status link_await(struct link *l, uint64_t deadline_us, struct channel **out)
{
    status st = STATUS_OK, refused;

    while ((*out = link_channel(l)) == NULL && (l->state == LINK_DIALLING || l->state == LINK_UP) &&
           st_ok(st))
        st = env_wait(l->node->rpc->env, &l->changed, deadline_us);
    if (*out != NULL) {
        st_clear(st);
        return STATUS_OK;
    }
    refused =
        status_new(ST_CONNECTION_REFUSED, "could not reach node %llu: %s",
                   (unsigned long long)l->node->id, st_ok(st) ? why_not(l) : status_message(st));
    st_clear(st);
    return refused;
}

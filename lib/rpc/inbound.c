/* Inbound connections. Each is in the pre-authentication list until it has passed the hello, so
 * unidentified peers evict each other and cannot lock a node out. */
#include "rpc/rpc_internal.h"
#include "rpc/worker.h"

struct inbound {
    struct list          link; /* in rpc->inbound */
    struct preauth_entry waiting;
    struct channel       channel;
    bool                 is_link; /* the peer's one connection of its class */
    bool                 is_anon_call;
};

static void log_refused(struct rpc *r, const struct inbound *g, status st)
{
    /* Connections that merely broke must not hide a refused certificate or token. */
    struct log_limit *limit =
        status_code(st) == ST_INSUFFICIENT_PRIVILEGE ? &r->denied_limit : &r->refused_limit;

    if (r->primary != NULL && status_code(st) != ST_INSUFFICIENT_PRIVILEGE)
        return;
    metric_add(&g->channel.metrics->refused, 1);
    log_warn_limited(env_log(r->env), limit, "connection of a node refused",
                     kv_str("peer", conn_peer(g->channel.stream.conn)), kv_status(st));
}

static void log_ended(struct rpc *r, const struct inbound *g, status st)
{
    if (status_code(st) == ST_CONNECTION_FAILURE) /* the other side logs the details */
        return;
    metric_add(&g->channel.metrics->broken, 1);
    log_warn_limited(env_log(r->env), &r->broken_limit, "connection of a node ended",
                     kv_u64("from", g->channel.peer.node_id),
                     kv_str("class", class_name(g->channel.class)), kv_status(st));
}

/* An earlier connection of the same node and class. The list is in order of arrival. */
static struct inbound *find_predecessor(struct rpc *r, const struct inbound *g)
{
    LIST_FOR_EACH (it, &r->inbound) {
        struct inbound *old = CONTAINER_OF(it, struct inbound, link);

        if (old == g)
            break;
        if (old->is_link && old->channel.class == g->channel.class &&
            old->channel.peer.node_id == g->channel.peer.node_id)
            return old;
    }
    return NULL;
}

/* A node's messages are served in order, even across a reconnect, so the old connection must end
 * first. */
static void replace_predecessor(struct rpc *r, const struct inbound *g)
{
    struct inbound *old;

    while (g->channel.open && (old = find_predecessor(r, g)) != NULL) {
        channel_stop(&old->channel);
        env_wait_uncancelled(r->env, &r->changed);
    }
}

static status inbound_serve(struct rpc *r, struct inbound *g)
{
    struct channel *ch = &g->channel;
    uint64_t        deadline_us = env_deadline(r->env, r->options.connect_timeout_us);
    enum opening    opening;
    status          st = secure_accept(ch, deadline_us, &opening);

    g->is_anon_call = opening == OPENING_ANON_CALL;
    if (opening == OPENING_FOR_WORKER)
        workers_take(r, &ch->stream);
    else if (st_ok(st))
        st = g->is_anon_call ? anon_call_serve(ch, deadline_us)
                             : hello_answer(ch, deadline_us, &g->is_link);
    preauth_remove(&r->preauth, &g->waiting);
    if (!st_ok(st))
        log_refused(r, g, st);
    if (!st_ok(st) || opening != OPENING_HELLO)
        return st;
    if (ch->is_question) {
        hello_welcome(ch);
        return channel_flush(ch, env_deadline(r->env, r->options.connect_timeout_us));
    }
    if (ch->peer.node_id != 0 && ch->peer.node_id != r->self.node_id && r->primary == NULL) {
        ch->node = node_get_or_add(r, ch->peer.node_id);
        ch->node->refs++;
    }
    g->is_link &= ch->node != NULL; /* a peer without an id has no old connection to replace */
    if (g->is_link) {
        replace_predecessor(r, g);
        node_wake(ch->node);
    }
    fiber_set_priority(fiber_self(r->env), class_priority(ch->class));
    hello_welcome(ch);
    st = channel_run(ch);
    if (r->primary != NULL)
        return st;
    if (status_code(st) == ST_OBJECT_IN_USE && ch->peer.node_id != 0)
        rpc_tell_refused(r, st);
    log_ended(r, g, st);
    return st;
}

static void inbound_main(struct env *env, void *arg)
{
    struct inbound *g = arg;
    struct rpc     *r = g->channel.rpc;

    (void)env;
    st_clear(inbound_serve(r, g));
    if (g->channel.node != NULL)
        node_unref(g->channel.node);
    channel_deinit(&g->channel);
    list_remove(&g->link);
    r->inbound_count--;
    heap_free(g);
    rpc_leave(r);
}

void inbound_start(struct rpc *r, struct conn *conn)
{
    struct inbound *g = heap_must_alloc(env_heap(r->env), 1, sizeof *g);
    status          st;

    if (r->preauth.count == (r->primary != NULL ? RPC_WORKER_INBOUND_MAX / 2 : RPC_PREAUTH_MAX))
        channel_stop(&CONTAINER_OF(preauth_evict(&r->preauth), struct inbound, waiting)->channel);
    preauth_add(&r->preauth, &g->waiting, conn_peer(conn));
    channel_init(&g->channel, r, RPC_CLASS_KV, (struct stream){.conn = conn});
    list_push_back(&r->inbound, &g->link);
    r->inbound_count++;
    rpc_enter(r);
    st = env_spawn(r->env, "rpc inbound", inbound_main, g, NULL);
    if (st_ok(st))
        return;
    preauth_remove(&r->preauth, &g->waiting);
    log_refused(r, g, st);
    st_clear(st);
    channel_deinit(&g->channel);
    list_remove(&g->link);
    r->inbound_count--;
    heap_free(g);
    rpc_leave(r);
}

void acceptor_main(struct env *env, void *arg)
{
    struct rpc *r = arg;

    while (!r->stopping) {
        struct conn *conn;
        status       st = env_accept(r->listener, &conn);

        if (st_ok(st) && r->inbound_count < RPC_INBOUND_MAX) {
            inbound_start(r, conn);
        } else if (st_ok(st)) {
            conn_close(conn);
        } else { /* stopping, or out of descriptors: let some connections end first */
            st_clear(st);
            st_clear(env_sleep_us(env, 10 * 1000));
        }
    }
}

void inbound_stop(struct rpc *r, uint64_t node_id, uint64_t incarnation)
{
    LIST_FOR_EACH (it, &r->inbound) {
        struct inbound *g = CONTAINER_OF(it, struct inbound, link);

        if (node_id == 0 ||
            (g->channel.peer.node_id == node_id && g->channel.peer.incarnation < incarnation))
            channel_stop(&g->channel);
    }
}

bool inbound_has_node(const struct rpc *r, uint64_t node_id)
{
    LIST_FOR_EACH (it, &r->inbound) {
        if (CONTAINER_OF(it, struct inbound, link)->channel.peer.node_id == node_id)
            return true;
    }
    return false;
}

bool inbound_stop_anon_calls(struct rpc *r)
{
    bool found = false;

    LIST_FOR_EACH (it, &r->inbound) {
        struct inbound *g = CONTAINER_OF(it, struct inbound, link);

        if (g->is_anon_call)
            channel_stop(&g->channel);
        found |= g->is_anon_call;
    }
    return found;
}

/* Each worker has an instance of struct rpc without a listener or nodes, which mirrors the settings
 * of the store thread's. Only refused certificates are logged: the store thread's own connections
 * report the other causes. */
#include "rpc/worker.h"

#include "env/spans.h"
#include "env/store_thread.h"
#include "env/tls/tls_worker.h"
#include "rpc/rpc_internal.h"

enum {
    MISSES_PER_DIAL = 32,
    IDLE_US = 10 * 1000 * 1000,   /* an unused connection is closed */
    STABLE_US = 10 * 1000 * 1000, /* a connection that lasted this long resets the backoff */
    BACKOFF_US = 500 * 1000,
    BACKOFF_DOUBLINGS_MAX = 6,
};

/* Its backoff also applies to other nodes, which bounds a worker's rate of attempts. */
struct worker_link {
    struct rpc_worker *worker;
    uint64_t           node_id;
    bool               is_running, is_up;
    struct fiber      *fiber;   /* NULL until it runs */
    struct channel    *channel; /* NULL until the socket is connected */
    uint64_t           used_us, answered_us, retry_us;
    unsigned           failures;
};

struct rpc_worker {
    struct worker_subscriber  subscriber; /* in primary->workers */
    struct rpc               *primary, *own;
    struct rpc_worker_service service;
    _Atomic size_t            arriving; /* connections that it has yet to adopt */
    unsigned                  misses;
    struct worker_link        links[RPC_WORKER_LINKS_MAX];
};

static struct rpc_worker *worker_of(void *subscriber)
{
    return CONTAINER_OF(subscriber, struct rpc_worker, subscriber);
}

/* ---- following the store thread ---- */

struct settings {
    uint8_t             cluster_id[16];
    struct rpc_peer     self;
    struct rpc_versions versions;
    enum rpc_plain      plain;
    uint64_t            connect_timeout_us;
};

static struct settings settings_of(const struct rpc *r)
{
    struct settings s = {.self = r->self,
                         .versions = r->versions,
                         .plain = r->plain,
                         .connect_timeout_us = r->options.connect_timeout_us};

    memcpy(s.cluster_id, r->cluster_id, sizeof s.cluster_id);
    return s;
}

static void take_settings(struct rpc *r, const struct settings *s)
{
    memcpy(r->cluster_id, s->cluster_id, sizeof r->cluster_id);
    r->self = s->self;
    r->versions = s->versions;
    r->plain = s->plain;
    r->options.connect_timeout_us = s->connect_timeout_us;
}

static void on_settings(void *subscriber, slice data)
{
    take_settings(worker_of(subscriber)->own, (const struct settings *)(const void *)data.data);
}

void workers_tell_settings(struct rpc *r)
{
    struct settings s = settings_of(r);

    subscribers_notify(&r->workers, on_settings, slice_make(&s, sizeof s));
}

static void link_stop(const struct worker_link *l)
{
    if (l->channel != NULL)
        channel_stop(l->channel);
    else if (l->fiber != NULL)
        fiber_cancel(l->fiber);
}

static void disconnect(struct rpc_worker *w, uint64_t node_id)
{
    for (const struct worker_link *l = w->links; l < w->links + ARRAY_LEN(w->links); l++) {
        if (node_id == 0 || l->node_id == node_id)
            link_stop(l);
    }
    inbound_stop(w->own, node_id, UINT64_MAX);
}

static void on_disconnect(void *subscriber, slice data)
{
    disconnect(worker_of(subscriber), *(const uint64_t *)(const void *)data.data);
}

void workers_disconnect(struct rpc *r, uint64_t node_id)
{
    subscribers_notify(&r->workers, on_disconnect, slice_make(&node_id, sizeof node_id));
}

static bool allows_workers(const struct rpc *r)
{
    return r->faults == NULL && r->options.distances == NULL;
}

static bool admits(const struct rpc *r, struct rpc_peer peer)
{
    const struct node *n = umap_get(&r->nodes, peer.node_id);

    return allows_workers(r) && n != NULL && n->met != 0 && n->met == peer.incarnation &&
           n->incarnation == peer.incarnation;
}

STORE_THREAD_CALL(bool, admits, (const struct rpc *, r), (struct rpc_peer, peer));

/* The channel has its peer during the call, so a later workers_disconnect() finds it. */
status worker_check_peer(struct channel *ch, const Rpc__Hello *h)
{
    ch->peer = (struct rpc_peer){.node_id = h->node_id, .incarnation = h->incarnation};
    if (admits_on_store_thread(ch->rpc->primary, ch->peer))
        return STATUS_OK;
    return status_new(ST_CONNECTION_REFUSED, "the workers do not talk to node %llu now",
                      (unsigned long long)h->node_id);
}

/* ---- accepting ---- */

static void on_connection(void *subscriber, slice data)
{
    struct rpc_worker *w = worker_of(subscriber);
    struct conn       *conn;
    status             st =
        conn_adopt(w->own->env, *(const struct conn_handoff *)(const void *)data.data, &conn);

    if (st_ok(st))
        inbound_start(w->own, conn);
    st_clear(st);
    w->arriving--;
}

void workers_take(struct rpc *r, struct stream *s)
{
    struct rpc_worker  *chosen = NULL;
    size_t              least = RPC_WORKER_INBOUND_MAX;
    struct conn_handoff handoff;

    LIST_FOR_EACH (it, &r->workers) {
        struct rpc_worker *w = worker_of(CONTAINER_OF(it, struct worker_subscriber, link));
        size_t             count = w->arriving + w->own->inbound_count;

        if (count < least) {
            least = count;
            chosen = w;
        }
    }
    if (chosen == NULL || !allows_workers(r) || conn_is_over_limit(s->conn))
        return;
    /* Among equals, the next connection goes to another worker: this one may be blocked. */
    list_remove(&chosen->subscriber.link);
    list_push_back(&r->workers, &chosen->subscriber.link);
    chosen->arriving++;
    handoff = conn_release(s->conn);
    s->conn = NULL;
    env_notify(chosen->subscriber.env, on_connection, &chosen->subscriber,
               slice_make(&handoff, sizeof handoff));
}

/* ---- dialling ---- */

/* In `a`. NULL: the node is not to be dialled. */
static const char *address_of(const struct rpc *r, uint64_t node_id, struct arena *a,
                              uint16_t *port)
{
    const struct node *n = umap_get(&r->nodes, node_id);

    if (!allows_workers(r) || n == NULL || link_channel(&n->links[RPC_CLASS_KV]) == NULL)
        return NULL;
    *port = n->port;
    return arena_copy(a, slice_make(n->host, strlen(n->host) + 1)).data;
}

STORE_THREAD_CALL(const char *, address_of, (const struct rpc *, r), (uint64_t, node_id),
                  (struct arena *, a), (uint16_t *, port));

static status MAY_YIELD link_dial(const struct worker_link *l, uint64_t deadline_us,
                                  struct stream *out)
{
    struct env                 *env = l->worker->own->env;
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    uint16_t                    port = 0;
    const char *host = address_of_on_store_thread(l->worker->primary, l->node_id, a, &port);

    if (host == NULL || l->worker->own->stopping || env_short_of_descriptors(env))
        return status_new(ST_CONNECTION_REFUSED, "the node is not dialled now");
    return stream_dial(env, host, port, deadline_us, out);
}

/* The hello names no node, so that it can never replace the store thread's link. */
static status MAY_YIELD link_serve(struct worker_link *l)
{
    struct rpc    *r = l->worker->own;
    uint64_t       deadline_us = env_deadline(r->env, r->options.connect_timeout_us);
    struct stream  stream = {0};
    struct channel ch;
    status         st;

    TRY_RETURN(link_dial(l, deadline_us, &stream));
    channel_init(&ch, r, method_info(l->worker->service.method)->class, stream);
    ch.dialled = true;
    l->channel = &ch;
    st = hello_ask(&ch, RPC_NODE_UNKNOWN, deadline_us);
    l->is_up = st_ok(st) && ch.peer.node_id == l->node_id;
    l->used_us = env_mono_us(r->env);
    if (l->is_up)
        st = channel_run(&ch);
    l->is_up = false;
    l->channel = NULL;
    channel_deinit(&ch);
    return st;
}

static void link_main(struct env *env, void *arg)
{
    struct worker_link *l = arg;
    uint64_t            start_us = env_mono_us(env);

    l->fiber = fiber_self(env);
    fiber_set_priority(l->fiber, class_priority(method_info(l->worker->service.method)->class));
    st_clear(link_serve(l));
    if (env_mono_us(env) - start_us >= STABLE_US)
        l->failures = 0;
    l->retry_us = env_deadline(env, (uint64_t)BACKOFF_US << l->failures);
    l->failures += l->failures < BACKOFF_DOUBLINGS_MAX;
    l->fiber = NULL;
    l->is_running = false;
    rpc_leave(l->worker->own);
}

static struct worker_link *link_to(struct rpc_worker *w, uint64_t node_id)
{
    for (struct worker_link *l = w->links; l < w->links + ARRAY_LEN(w->links); l++) {
        if (l->node_id == node_id)
            return l;
    }
    return NULL;
}

static bool is_free(const struct worker_link *l, uint64_t now_us)
{
    return !l->is_running && now_us >= l->retry_us;
}

static void link_start(struct rpc_worker *w, uint64_t node_id)
{
    struct env         *env = w->own->env;
    uint64_t            now_us = env_mono_us(env);
    struct worker_link *l = link_to(w, node_id);
    status              st;

    if (l == NULL)
        l = link_to(w, RPC_NODE_UNKNOWN);
    for (size_t i = 0; l == NULL && i < ARRAY_LEN(w->links); i++)
        l = is_free(&w->links[i], now_us) ? &w->links[i] : NULL;
    if (l == NULL || !is_free(l, now_us))
        return;
    l->worker = w;
    l->node_id = node_id;
    st = env_spawn_service(env, "rpc worker link", link_main, l, NULL);
    l->is_running = st_ok(st);
    if (l->is_running)
        rpc_enter(w->own);
    st_clear(st);
}

static bool is_usable(const struct worker_link *l)
{
    return l != NULL && l->is_up && l->channel->open;
}

/* Sampling the misses favours the nodes that are called most. */
bool rpc_worker_reaches(struct rpc_worker *w, uint64_t node_id)
{
    ASSERT(node_id != RPC_NODE_UNKNOWN);
    if (is_usable(link_to(w, node_id)))
        return true;
    if (++w->misses >= MISSES_PER_DIAL && env_rand_below(w->own->env, 2) == 0) {
        w->misses = 0;
        link_start(w, node_id);
    }
    return false;
}

status rpc_worker_call(struct rpc_worker *w, uint64_t node_id, const ProtobufCMessage *request,
                       uint64_t deadline_us, struct arena *arena, ProtobufCMessage **out)
{
    struct env         *env = w->own->env;
    struct worker_link *l = link_to(w, node_id);
    struct request      q = {.method = w->service.method,
                             .message = request,
                             .deadline_us = deadline_us,
                             .arena = arena,
                             .answer_type = w->service.answer};
    uint64_t            start_us = env_mono_us(env);
    struct span_timer   timer;
    status              st;

    if (!is_usable(l))
        return status_new(ST_CONNECTION_REFUSED, "this worker is not connected to node %llu",
                          (unsigned long long)node_id);
    l->used_us = start_us;
    call_begin(w->own, node_id, &q, &timer);
    st = channel_call(l->channel, &q);
    if (st_ok(st))
        l->answered_us = env_mono_us(env);
    else if (env_mono_us(env) >= deadline_us && l->answered_us < start_us)
        link_stop(l); /* not only this call is slow */
    return call_finish(w->own, &q, &timer, st, start_us, out);
}

void rpc_worker_upkeep(struct rpc_worker *w)
{
    uint64_t now_us = env_mono_us(w->own->env);

    for (const struct worker_link *l = w->links; l < w->links + ARRAY_LEN(w->links); l++) {
        if (l->is_up && now_us - l->used_us >= IDLE_US)
            link_stop(l);
    }
}

/* ---- lifecycle ---- */

/* One call, so that the worker misses no change of the settings. */
static struct settings join(struct rpc_worker *w, struct tls **tls)
{
    list_push_back(&w->primary->workers, &w->subscriber.link);
    *tls = w->primary->tls;
    return settings_of(w->primary);
}

STORE_THREAD_CALL_SYNC(struct settings, join, (struct rpc_worker *, w), (struct tls **, tls));

struct rpc_worker *rpc_worker_open(struct rpc *primary, struct rpc_worker_service service)
{
    struct env        *env = running_worker;
    struct rpc_worker *w = heap_must_alloc(env_heap(env), 1, sizeof *w);
    struct tls        *tls;
    struct settings    s;

    w->subscriber.env = env;
    w->primary = primary;
    w->service = service;
    w->own = rpc_new(env, &(struct rpc_options){.clock = rpc_clock(primary)});
    w->own->primary = primary;
    rpc_on_call(w->own, service.method, service.request, service.fn, service.ctx);
    s = join_on_store_thread(w, &tls);
    take_settings(w->own, &s);
    if (tls != NULL)
        w->own->tls = tls_new_for_worker(env, tls);
    return w;
}

void rpc_worker_close(struct rpc_worker *w)
{
    struct tls *tls;

    if (w == NULL)
        return;
    tls = w->own->tls;
    subscriber_remove(&w->subscriber);
    disconnect(w, 0);
    rpc_stop(w->own);
    tls_free(tls);
    heap_free(w);
}

#include "rpc/rpc.h"

#include <stdio.h>

#include "env/cross_region.h"
#include "env/fiber_stop.h"
#include "env/store_thread.h"
#include "env/spans.h"
#include "rpc/distance.h"
#include "rpc/rpc_internal.h"

enum {
    QUEUE_MAX = 64 << 20,
    CONNECT_TIMEOUT_US = 1000 * 1000,
    RETRY_MAX_US = 1000 * 1000,
    CALL_ROUND_TRIPS = 3, /* one for the response, two for lost packets or the callee's own calls */
    /* A call with a shorter timeout is a probe, or an attempt that its caller repeats. */
    COMMIT_TIMEOUT_LEAST_US = 1500 * 1000,
    LOG_INTERVAL_US = 10 * 1000 * 1000,
    DENIED_INTERVAL_US = 1000 * 1000,
};

/* ---- the table of methods ---- */

enum method_kind { KIND_SEND, KIND_CALL };
enum method_users { BY_NODE, BY_ANY };

const struct method_info *method_info(uint64_t method)
{
    static const struct method_info methods[RPC_METHOD_MAX] = {
#define X(name, number, class, kind, by, help)                                                     \
    [number] = {#name, RPC_CLASS_##class, KIND_##kind == KIND_CALL, BY_##by == BY_ANY},
        RPC_METHODS(X)
#undef X
    };

    return &methods[method < RPC_METHOD_MAX ? method : 0];
}

enum env_priority class_priority(enum rpc_class class)
{
    return class == RPC_CLASS_RAFT || class == RPC_CLASS_LIVENESS ? ENV_PRIORITY_IO
                                                                  : ENV_PRIORITY_SQL;
}

const char *class_name(enum rpc_class class)
{
    static const char *const names[RPC_CLASS_COUNT] = {"raft", "kv", "snapshot", "liveness"};

    return names[class];
}

/* ---- lifecycle ---- */

void rpc_enter(struct rpc *r)
{
    r->users++;
}

void rpc_leave(struct rpc *r)
{
    r->users--;
    env_broadcast(r->env, &r->changed);
}

static void set_defaults(struct rpc_options *o)
{
    if (o->queue_max == 0)
        o->queue_max = QUEUE_MAX;
    if (o->connect_timeout_us == 0)
        o->connect_timeout_us = CONNECT_TIMEOUT_US;
    if (o->retry_max_us == 0)
        o->retry_max_us = RETRY_MAX_US;
}

struct rpc *rpc_new(struct env *env, const struct rpc_options *options)
{
    struct rpc *r = heap_must_alloc(env_heap(env), 1, sizeof *r);

    r->env = env;
    r->options = *options;
    r->versions = (struct rpc_versions){
        .oldest = RPC_VERSION_MIN, .newest = RPC_VERSION_MAX, .active = RPC_VERSION_MAX};
    r->active_version = r->versions.active;
    set_defaults(&r->options);
    r->refused_limit.interval_us = r->broken_limit.interval_us = LOG_INTERVAL_US;
    r->denied_limit.interval_us = DENIED_INTERVAL_US;
    umap_init(&r->nodes, env_heap(env));
    list_init(&r->inbound);
    preauth_init(&r->preauth, env_heap(env));
    list_init(&r->oneshots);
    list_init(&r->listeners);
    list_init(&r->workers);
    message_types_init(&r->types, env_heap(env));
    env_cond_init(&r->changed);
    rpc_on_call(r, RPC_ROUND_TRIPS, &rpc__round_trips__descriptor, distance_serve, r);
    return r;
}

static void rpc_free(struct rpc *r)
{
    struct list *link;

    while ((link = list_pop_front(&r->listeners)) != NULL)
        heap_free(CONTAINER_OF(link, struct state_listener, link));
    listener_close(r->listener);
    preauth_deinit(&r->preauth);
    env_cond_deinit(&r->changed);
    message_types_deinit(&r->types);
    umap_deinit(&r->nodes);
    heap_free(r->region);
    heap_free(r);
}

status rpc_start(struct env *env, const struct rpc_options *options, struct rpc **out)
{
    struct rpc *r = rpc_new(env, options);
    status      st;

    if (options->host != NULL) {
        TRY(st, env_listen(env, options->host, options->port, &r->listener), fail);
        TRY(st, env_spawn(env, "rpc acceptor", acceptor_main, r, &r->acceptor), fail);
    }
    *out = r;
    return STATUS_OK;

fail:
    rpc_free(r);
    return st;
}

static void nodes_stop(struct rpc *r)
{
    size_t   pos = 0;
    uint64_t id;
    void    *value;

    while (umap_next(&r->nodes, &pos, &id, &value)) {
        node_interrupt(value);
        umap_remove(&r->nodes, id);
        node_unref(value);
    }
}

void rpc_stop(struct rpc *r)
{
    if (r == NULL)
        return;
    r->stopping = true;
    env_broadcast(r->env, &r->changed);
    fiber_stop(r->acceptor);
    inbound_stop(r, 0, 0);
    oneshots_stop(r);
    for (int i = 0; i < RPC_CLASS_COUNT; i++) {
        if (r->loops[i] != NULL)
            channel_stop(r->loops[i]);
    }
    nodes_stop(r);
    while (r->users > 0)
        env_wait_uncancelled(r->env, &r->changed);
    nodes_stop(r); /* those that inbound connections added meanwhile */
    for (int i = 0; i < RPC_CLASS_COUNT && r->metrics != NULL; i++)
        metrics_remove(r->metrics, &r->by_class[i]);
    rpc_free(r);
}

uint16_t rpc_port(const struct rpc *r)
{
    return r->listener != NULL ? listener_port(r->listener) : 0;
}

struct hlc *rpc_clock(const struct rpc *r)
{
    return r->options.clock;
}

/* ---- identities and addresses ---- */

void rpc_set_identity(struct rpc *r, const uint8_t cluster_id[16], uint64_t node_id,
                      uint64_t incarnation)
{
    ASSERT(node_id != 0);
    ASSERT(r->self.node_id == 0);
    memcpy(r->cluster_id, cluster_id, sizeof r->cluster_id);
    r->self = (struct rpc_peer){.node_id = node_id, .incarnation = incarnation};
    workers_tell_settings(r);
}

void rpc_set_address(struct rpc *r, uint64_t node_id, const char *host, uint16_t port)
{
    struct node *n = node_get_or_add(r, node_id);

    ASSERT(node_id != 0);
    if (node_id != r->self.node_id)
        r->has_peers = true;
    if (n->host != NULL && strcmp(n->host, host) == 0 && n->port == port)
        return;
    heap_free(n->host);
    n->host = heap_strdup(env_heap(r->env), host);
    n->port = port;
    node_interrupt(n);
}

void rpc_on_refused(struct rpc *r, rpc_refused_fn *fn, void *ctx)
{
    r->on_refused = fn;
    r->on_refused_ctx = ctx;
}

void rpc_tell_refused(struct rpc *r, status reason)
{
    log_error(env_log(r->env), "this node must stop", kv_status(reason));
    if (r->on_refused == NULL)
        return;
    env_no_yield_begin(r->env);
    r->on_refused(r->on_refused_ctx, reason);
    env_no_yield_end(r->env);
}

void rpc_on_state(struct rpc *r, rpc_state_fn *fn, void *ctx)
{
    struct state_listener *l = heap_must_alloc(env_heap(r->env), 1, sizeof *l);

    l->fn = fn;
    l->ctx = ctx;
    list_push_back(&r->listeners, &l->link);
}

void rpc_off_state(struct rpc *r, rpc_state_fn *fn, void *ctx)
{
    LIST_FOR_EACH (it, &r->listeners) {
        struct state_listener *l = CONTAINER_OF(it, struct state_listener, link);

        if (l->fn != fn || l->ctx != ctx)
            continue;
        list_remove(it);
        heap_free(l);
    }
}

void rpc_tell_state(struct rpc *r, const struct rpc_peer *peer, bool connected)
{
    env_no_yield_begin(r->env);
    LIST_FOR_EACH (it, &r->listeners) {
        const struct state_listener *l = CONTAINER_OF(it, struct state_listener, link);

        l->fn(l->ctx, peer, connected);
    }
    env_no_yield_end(r->env);
}

bool rpc_is_connected(const struct rpc *r, uint64_t node_id)
{
    const struct node *n = umap_get(&r->nodes, node_id);

    return n != NULL && link_channel(&n->links[RPC_CLASS_RAFT]) != NULL;
}

STORE_THREAD_CALL_SYNC(bool, rpc_measured, (const struct rpc *, r), (uint64_t, node_id),
                       (uint64_t *, round_trip_us), (int64_t *, clock_offset_us));

bool rpc_measured(const struct rpc *r, uint64_t node_id, uint64_t *round_trip_us,
                  int64_t *clock_offset_us)
{
    const struct node *n;

    if (on_worker())
        return rpc_measured_on_store_thread(r, node_id, round_trip_us, clock_offset_us);
    n = umap_get(&r->nodes, node_id);
    if (n == NULL || !n->measured)
        return false;
    *round_trip_us = n->round_trip_us;
    *clock_offset_us = n->clock_offset_us;
    return true;
}

/* ---- loopback ---- */

static void loop_main(struct env *env, void *arg)
{
    struct channel *ch = arg;
    struct rpc     *r = ch->rpc;

    fiber_set_priority(fiber_self(env), class_priority(ch->class));
    st_clear(channel_run(ch));
    r->loops[ch->class] = NULL;
    channel_deinit(ch);
    heap_free(ch);
    rpc_leave(r);
}

static struct channel *loop_get(struct rpc *r, enum rpc_class class)
{
    struct channel *ch = r->loops[class];
    status          st;

    if (ch != NULL || r->stopping)
        return ch != NULL && ch->open ? ch : NULL;
    ch = heap_must_alloc(env_heap(r->env), 1, sizeof *ch);
    channel_init(ch, r, class, (struct stream){.conn = NULL});
    ch->peer = r->self;
    ch->reader.payload_max = RPC_MESSAGE_MAX;
    rpc_enter(r);
    st = env_spawn_service(r->env, "rpc loop", loop_main, ch, NULL);
    if (st_ok(st)) {
        r->loops[class] = ch;
        return ch;
    }
    st_clear(st);
    channel_deinit(ch);
    heap_free(ch);
    rpc_leave(r);
    return NULL;
}

/* ---- sending ---- */

static struct channel *channel_to(struct rpc *r, uint64_t node_id, enum rpc_class class)
{
    struct node *n;

    if (node_id == r->self.node_id && node_id != 0)
        return loop_get(r, class);
    n = umap_get(&r->nodes, node_id);
    if (n == NULL)
        return NULL;
    link_want(&n->links[class]);
    return link_channel(&n->links[class]);
}

bool rpc_send(struct rpc *r, uint64_t node_id, enum rpc_method method,
              const ProtobufCMessage *message)
{
    enum rpc_class class = method_info(method)->class;
    struct channel *ch = channel_to(r, node_id, class);
    size_t          size = protobuf_c_message_get_packed_size(message);

    ASSERT(!on_worker());
    if (ch == NULL || size > RPC_MESSAGE_MAX || !channel_has_capacity(ch, size)) {
        metric_add(&r->by_class[class].dropped, 1);
        return false;
    }
    (void)channel_put(ch, FRAME_MESSAGE, (uint16_t)method, 0, message);
    return true;
}

void rpc_set_piggyback(struct rpc *r, enum rpc_method method, rpc_piggyback_fn *fn, void *ctx)
{
    ASSERT(!method_info(method)->is_call);
    r->piggyback = fn;
    r->piggyback_ctx = ctx;
    r->piggyback_method = method;
}

static status call_node(struct rpc *r, uint64_t node_id, struct request *q)
{
    enum rpc_class class = method_info(q->method)->class;
    struct channel *ch = channel_to(r, node_id, class);
    struct node    *n = umap_get(&r->nodes, node_id);
    status          st;

    if (ch == NULL && n == NULL)
        return status_new(ST_CONNECTION_REFUSED, "node %llu is not known",
                          (unsigned long long)node_id);
    if (n != NULL)
        n->refs++;
    st = ch != NULL ? STATUS_OK : link_await(&n->links[class], q->deadline_us, &ch);
    if (st_ok(st))
        st = channel_call(ch, q);
    if (n != NULL)
        node_unref(n);
    return st;
}

status call_ended(struct rpc *r, enum rpc_method method, status st, uint64_t start_us)
{
    struct rpc_metrics *m = metrics_of(r, method_info(method)->class);

    metric_observe(&m->call_us, env_mono_us(r->env) - start_us);
    if (!st_ok(st))
        metric_add(&m->call_errors, 1);
    rpc_leave(r);
    return st;
}

void call_begin(struct rpc *r, uint64_t node_id, struct request *q, struct span_timer *timer)
{
    buf_init(&q->spans, env_heap(r->env));
    rpc_enter(r);
    span_begin_for(r->env, timer, SPAN_CALL, node_id);
    timer->span.method = (uint16_t)q->method;
}

status call_finish(struct rpc *r, struct request *q, struct span_timer *timer, status st,
                   uint64_t start_us, ProtobufCMessage **out)
{
    if (q->spans.size > 0)
        span_adopt(r->env, timer, buf_slice(&q->spans));
    buf_deinit(&q->spans);
    span_end(r->env, timer, !st_ok(st));
    if (st_ok(st) && out != NULL)
        *out = q->answer;
    return call_ended(r, q->method, st, start_us);
}

bool rpc_was_refused(status st)
{
    return status_code(st) == ST_CONNECTION_REFUSED || status_code(st) == ST_CANNOT_CONNECT_NOW ||
           status_code(st) == ST_ADMIN_SHUTDOWN;
}

status rpc_call(struct rpc *r, uint64_t node_id, enum rpc_method method,
                const ProtobufCMessage *request, uint64_t deadline_us, struct arena *arena,
                const ProtobufCMessageDescriptor *answer, ProtobufCMessage **out)
{
    return rpc_call_watched(r, node_id, method, request, deadline_us, NULL, arena, answer, out);
}

status rpc_call_watched(struct rpc *r, uint64_t node_id, enum rpc_method method,
                        const ProtobufCMessage *request, uint64_t deadline_us,
                        const struct rpc_watch *watch, struct arena *arena,
                        const ProtobufCMessageDescriptor *answer, ProtobufCMessage **out)
{
    struct request    q = {.method = method,
                           .message = request,
                           .deadline_us = deadline_us,
                           .watch = watch,
                           .arena = arena,
                           .answer_type = answer};
    uint64_t          start_us = env_mono_us(r->env);
    struct span_timer timer;
    status            st;

    ASSERT(!on_worker());
    env_add_cross_region_waits(r->env, rpc_is_in_other_region(r, node_id));
    q.may_commit = deadline_us >= start_us + COMMIT_TIMEOUT_LEAST_US;
    if (deadline_us != 0 && deadline_us < UINT64_MAX / 2)
        q.deadline_us += CALL_ROUND_TRIPS * rpc_distance_us(r, node_id);
    call_begin(r, node_id, &q, &timer);
    st = call_node(r, node_id, &q);
    return call_finish(r, &q, &timer, st, start_us, out);
}

/* ---- serving ---- */

static struct handler *handler_new(struct rpc *r, enum rpc_method method, bool is_call,
                                   const ProtobufCMessageDescriptor *type, void *ctx)
{
    struct handler *h = &r->handlers[method];

    ASSERT(method_info(method)->is_call == is_call);
    ASSERT(h->type == NULL || h->off);
    *h = (struct handler){.type = type, .ctx = ctx};
    return h;
}

void rpc_on_message(struct rpc *r, enum rpc_method method, const ProtobufCMessageDescriptor *type,
                    rpc_message_fn *fn, void *ctx)
{
    handler_new(r, method, false, type, ctx)->on_message = fn;
}

void rpc_on_call(struct rpc *r, enum rpc_method method, const ProtobufCMessageDescriptor *type,
                 rpc_call_fn *fn, void *ctx)
{
    handler_new(r, method, true, type, ctx)->on_call = fn;
}

void rpc_off(struct rpc *r, enum rpc_method method)
{
    struct handler *h = &r->handlers[method];

    h->off = true;
    while (h->running > 0)
        env_wait_uncancelled(r->env, &r->changed);
}

/* ---- metrics ---- */

size_t rpc_serving(const struct rpc *r)
{
    size_t count = 0;

    for (size_t i = 0; i < RPC_METHOD_MAX; i++)
        count += r->handlers[i].running;
    return count;
}

void rpc_register_metrics(struct rpc *r, struct metrics *m, const char *labels)
{
#define X(...) METRIC_DESC(struct rpc_metrics, __VA_ARGS__)
    static const struct metric_desc descs[] = {RPC_METRICS(X)};
#undef X
    bool has_labels = labels != NULL && labels[0] != '\0';

    r->metrics = m;
    for (int i = 0; i < RPC_CLASS_COUNT; i++) {
        char all[200];

        snprintf(all, sizeof all, "%s%sclass=\"%s\"", has_labels ? labels : "",
                 has_labels ? "," : "", class_name((enum rpc_class)i));
        metrics_add(m, descs, ARRAY_LEN(descs), &r->by_class[i], all);
    }
}

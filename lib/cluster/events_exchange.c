/* Exchange of events that only one node has seen. A node fetches them from the others only when an
 * operator requests events, so they cost nothing otherwise. */
#include "cluster/cluster_internal.h"
#include "cluster/events.pb-c.h"
#include "cluster/events_exchange.h"
#include "kv/util/fan_out.h"

enum {
    NEWS_MAX = 200, /* per node, to leave space in the ring for the others */
    PATIENCE_US = 750 * 1000,
};

typedef Linera__Events__Cursor cursor_message;
typedef Linera__Events__Event  event_message;
typedef Linera__Events__News   news_message;

struct events_exchange {
    struct cluster *cluster;
    uint64_t        incarnation;
    struct arena   *arena;
    struct umap     cursors; /* node id -> cursor_message, in `arena` */
};

/* Every node observes the other kinds itself. */
static bool has_one_witness(enum event_kind kind)
{
    return kind == EVENT_RANGE_SPLIT || kind == EVENT_RANGE_MERGED || kind == EVENT_RANGE_MOVED ||
           kind == EVENT_RANGE_REPAIRED || kind == EVENT_LEASE_MOVED ||
           kind == EVENT_HISTORY_SHRUNK || kind == EVENT_JOB || kind == EVENT_PROBLEM;
}

/* ---- serving ---- */

static event_message *message_of(struct arena *a, const struct event *e)
{
    event_message *m = ARENA_NEW(a, event_message);

    linera__events__event__init(m);
    m->serial = e->serial;
    m->wall_us = e->wall_us;
    m->kind = arena_strdup(a, event_kind_name(e->kind));
    m->node_id = e->node_id;
    m->range_id = e->range_id;
    m->text = arena_strdup(a, e->text);
    return m;
}

static status serve(void *exchange, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    const struct events_exchange *x = exchange;
    const cursor_message         *cursor = (const cursor_message *)request;
    uint64_t      after = cursor->incarnation == x->incarnation ? cursor->serial : 0;
    news_message *news = ARENA_NEW(a, news_message);
    size_t        capacity = 0;

    (void)from;
    linera__events__news__init(news);
    news->incarnation = x->incarnation;
    for (struct event e = {0}; events_next(x->cluster->events, e.id, &e);) {
        if (e.serial <= after || !has_one_witness(e.kind))
            continue;
        ARENA_GROW(a, news->events, news->n_events, capacity);
        news->events[news->n_events++] = message_of(a, &e);
    }
    if (news->n_events > NEWS_MAX) {
        news->events += news->n_events - NEWS_MAX;
        news->n_events = NEWS_MAX;
    }
    *answer = &news->base;
    return STATUS_OK;
}

struct events_exchange *events_exchange_start(struct cluster *c)
{
    struct events_exchange *x = heap_must_alloc(env_heap(c->env), 1, sizeof *x);

    *x = (struct events_exchange){.cluster = c,
                                  .incarnation = env_wall_us(c->env),
                                  .arena = arena_new(env_heap(c->env), NULL)};
    umap_init(&x->cursors, env_heap(c->env));
    rpc_on_call(c->options.rpc, RPC_EVENTS, &linera__events__cursor__descriptor, serve, x);
    return x;
}

void events_exchange_stop(struct events_exchange *x)
{
    if (x == NULL)
        return;
    rpc_off(x->cluster->options.rpc, RPC_EVENTS);
    umap_deinit(&x->cursors);
    arena_free(x->arena);
    heap_free(x);
}

/* ---- fetching ---- */

struct question {
    struct events_exchange *exchange;
    uint64_t                node_id;
};

static cursor_message *cursor_of(struct events_exchange *x, uint64_t node_id)
{
    cursor_message *cursor = umap_get(&x->cursors, node_id);

    if (cursor == NULL) {
        cursor = ARENA_NEW(x->arena, cursor_message);
        linera__events__cursor__init(cursor);
        umap_put(&x->cursors, node_id, cursor);
    }
    return cursor;
}

/* A concurrent request may already have added some of these events. */
static void take_news(struct events *all, cursor_message *cursor, const news_message *news)
{
    if (cursor->incarnation != news->incarnation)
        cursor->serial = 0;
    cursor->incarnation = news->incarnation;
    for (size_t i = 0; i < news->n_events; i++) {
        const event_message *m = news->events[i];
        struct event         e = {
                    .wall_us = m->wall_us, .node_id = m->node_id, .range_id = m->range_id, .text = m->text};

        if (m->serial > cursor->serial && event_kind_find(m->kind, &e.kind))
            events_insert(all, &e);
        cursor->serial = MAX(cursor->serial, m->serial);
    }
}

static void ask(struct env *env, void *question)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const struct question      *q = question;
    const struct cluster       *c = q->exchange->cluster;
    cursor_message             *cursor = cursor_of(q->exchange, q->node_id), request = *cursor;
    ProtobufCMessage           *news;
    status                      st =
        rpc_call(c->options.rpc, q->node_id, RPC_EVENTS, &request.base,
                 env_deadline(env, PATIENCE_US), a, &linera__events__news__descriptor, &news);

    if (st_ok(st))
        take_news(c->events, cursor, (const news_message *)news);
    st_clear(st);
}

void events_exchange_fetch(struct cluster *c)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    struct question            *all = ARENA_ARRAY(a, struct question, cluster_node_count(c) + 1);
    struct cluster_node         n;
    size_t                      count = 0;

    for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id)
        if (n.live && n.id != c->node_id && n.state < NODE_LOST)
            all[count++] = (struct question){c->exchange, n.id};
    if (count > 0)
        fan_out(c->env, "events", ask, all, count, sizeof *all);
}

#include "cluster/membership.h"

#include "cluster/cluster_internal.h"
#include "cluster/events_exchange.h"
#include "cluster/version.h"
#include "env/fiber_stop.h"

enum { GOSSIP_US = 1000 * 1000, EVENTS_MAX = 1000, LOG_INTERVAL_US = 10 * 1000 * 1000 };

const char *node_state_name(enum node_state state)
{
    static const char *const names[] = {
#define X(name, text) text,
        NODE_STATES(X)
#undef X
    };

    return names[state];
}

static void *allocator_alloc(void *ctx, size_t size)
{
    return heap_alloc(ctx, size);
}

static void allocator_free(void *ctx, void *p)
{
    (void)ctx;
    heap_free(p);
}

static struct cluster *cluster_new(struct env *env, const struct cluster_options *options)
{
    struct cluster *c = heap_must_alloc(env_heap(env), 1, sizeof *c);

    c->env = env;
    c->options = *options;
    if (c->options.gossip_us == 0)
        c->options.gossip_us = GOSSIP_US;
    if (c->options.program_version == 0)
        c->options.program_version = CLUSTER_VERSION_NEWEST;
    c->allocator = (ProtobufCAllocator){allocator_alloc, allocator_free, env_heap(env)};
    memcpy(c->store_id, engine_identity(options->engine)->incarnation, sizeof c->store_id);
    env_cond_init(&c->news);
    env_mutex_init(&c->upgrade.lock);
    list_init(&c->listeners);
    hmap_init(&c->lasting_texts, env_heap(env));
    c->events = events_new(env, EVENTS_MAX);
    c->waiting_limit.interval_us = LOG_INTERVAL_US;
    return c;
}

/* The store has been admitted: no node that could object has done so. */
static void take_part(struct cluster *c)
{
    rpc_on_refused(c->options.rpc, incarnation_refused, c);
    rpc_on_state(c->options.rpc, gossip_note_connection, c);
    rpc_on_call(c->options.rpc, RPC_UPGRADE, &cluster__upgrade_request__descriptor, upgrade_serve,
                c);
    c->exchange = events_exchange_start(c);
    rpc_set_identity(c->options.rpc, c->cluster_id, c->node_id, c->incarnation);
    c->is_node = true;
    gossip_put_self(c);
}

/* Load the stored knowledge of other nodes before sending or serving any request. */
static status remember(struct cluster *c)
{
    TRY_RETURN(identity_load(c));
    upgrade_apply(c);
    if (c->node_id == 0)
        return STATUS_OK;
    TRY_RETURN(witness_load(c));
    return knowledge_load(c);
}

status cluster_open(struct env *env, const struct cluster_options *options, struct cluster **out)
{
    struct cluster *c = cluster_new(env, options);
    status          st;

    rpc_on_call(options->rpc, RPC_JOIN, &cluster__join_request__descriptor, join_serve, c);
    rpc_on_message(options->rpc, RPC_GOSSIP, &cluster__gossip__descriptor, gossip_serve, c);
    TRY(st, remember(c), fail);
    if (c->node_id == 0)
        TRY(st, join_or_bootstrap(c), fail);
    if (c->incarnations == 0)
        TRY(st, upgrade_follow(c), fail);
    TRY(st, incarnation_begin(c), fail);
    take_part(c);
    TRY(st, env_spawn(env, "gossip", gossip_main, c, &c->gossip_fiber), fail);
    TRY(st, upgrade_old_store(c), fail);
    log_info(env_log(env), "node of a cluster", kv_u64("node", c->node_id),
             kv_key("cluster", slice_make(c->cluster_id, sizeof c->cluster_id)));
    *out = c;
    return STATUS_OK;

fail:
    cluster_close(c);
    return st;
}

void cluster_close(struct cluster *c)
{
    struct list *link;
    slice        text;
    void        *copy;

    if (c == NULL)
        return;
    rpc_off(c->options.rpc, RPC_JOIN);
    rpc_off(c->options.rpc, RPC_GOSSIP);
    rpc_off(c->options.rpc, RPC_UPGRADE);
    events_exchange_stop(c->exchange);
    rpc_off_state(c->options.rpc, gossip_note_connection, c);
    rpc_on_refused(c->options.rpc, NULL, NULL);
    fiber_stop(c->gossip_fiber);
    if (c->refuser != NULL)
        fiber_join(c->refuser);
    while ((link = list_pop_front(&c->listeners)) != NULL)
        heap_free(CONTAINER_OF(link, struct change_listener, link));
    gossip_free(c);
    for (size_t at = 0; hmap_next(&c->lasting_texts, &at, &text, &copy);)
        heap_free(copy);
    hmap_deinit(&c->lasting_texts);
    events_free(c->events);
    heap_free(c->own_sql_address);
    heap_free(c->own_http_address);
    heap_free(c->former_host);
    heap_free(c->refused);
    env_cond_deinit(&c->news);
    env_mutex_deinit(&c->upgrade.lock);
    heap_free(c);
}

const uint8_t *cluster_id(const struct cluster *c)
{
    return c->cluster_id;
}

uint64_t cluster_self(const struct cluster *c)
{
    return c->node_id;
}

void cluster_accept_joins(struct cluster *c, cluster_allocate_fn *fn, void *ctx)
{
    if (fn == NULL)
        rpc_off(c->options.rpc, RPC_JOIN);
    c->allocate = fn;
    c->allocate_ctx = ctx;
}

static char *copy_text(struct cluster *c, const char *s)
{
    size_t size = strlen(s) + 1;
    char  *copy = heap_must_alloc(env_heap(c->env), 1, size);

    return memcpy(copy, s, size);
}

void cluster_set_addresses(struct cluster *c, const char *sql_address, const char *http_address)
{
    heap_free(c->own_sql_address);
    heap_free(c->own_http_address);
    c->options.sql_address = c->own_sql_address = copy_text(c, sql_address);
    c->options.http_address = c->own_http_address = copy_text(c, http_address);
    gossip_put_self(c);
}

void cluster_set_draining(struct cluster *c, bool draining)
{
    c->draining = draining;
    gossip_put_self(c);
}

void cluster_on_change(struct cluster *c, cluster_change_fn *fn, void *ctx)
{
    struct change_listener *l = heap_must_alloc(env_heap(c->env), 1, sizeof *l);

    l->fn = fn;
    l->ctx = ctx;
    list_push_back(&c->listeners, &l->link);
}

void cluster_off_change(struct cluster *c, const void *ctx)
{
    LIST_FOR_EACH (it, &c->listeners) {
        struct change_listener *l = CONTAINER_OF(it, struct change_listener, link);

        if (l->ctx == ctx) {
            list_remove(it);
            heap_free(l);
        }
    }
}

struct events *cluster_events(struct cluster *c)
{
    return c->events;
}

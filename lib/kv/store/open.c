/* The lifecycle of a store, and the events of its leases. */
#include "kv/bulk.pb-c.h"
#include "kv/catalog_lease.pb-c.h"
#include "kv/feed.pb-c.h"
#include "kv/holders.pb-c.h"
#include "kv/store/kv_store.h"
#include "kv/store/durable/stage.h"

enum { PERMIT_US = 10 * 1000 * 1000 }; /* how long an unused write permit is kept */

/* ---- events ---- */

void notify_system_writes(struct kv_store *store, slice encoded)
{
    static const char first[] = {KEY_SPACE_SYSTEM}, behind[] = {KEY_SPACE_SYSTEM + 1};
    struct batch_op   op;

    while (batch_take_op(&encoded, &op)) {
        bool is_point = op.kind == BATCH_PUT || op.kind == BATCH_DELETE;

        if (!is_point && op.kind != BATCH_CLEAR_RANGE)
            continue;
        if (slice_cmp(op.key, slice_make(behind, 1)) >= 0) {
            if (is_point)
                return; /* points are sorted, and follow the spans */
        } else if (is_point && op.key.data[0] == KEY_SPACE_SYSTEM) {
            gateway_on_system_write(store->gateway, op.key);
        } else if (!is_point && (op.end.size == 0 || slice_cmp(op.end, slice_make(first, 1)) > 0)) {
            gateway_on_system_write(store->gateway, SLICE_EMPTY);
        }
    }
}

static void on_applied(void *ctx, slice encoded_batch)
{
    notify_system_writes(ctx, encoded_batch);
    caches_note_applied(ctx, encoded_batch);
}

static void on_lease_begins(void *ctx, const struct lease_event *e)
{
    static const char first[] = {KEY_SPACE_SYSTEM}, behind[] = {KEY_SPACE_SYSTEM + 1};
    struct kv_store  *store = ctx;

    fast_note_lease(store->fast);
    meta_index_lead(store->meta_index, e->start, e->end);
    if (store->options.rpc != NULL) {
        announce_lease(store, e, true);
        store->closing.highest = hlc_last(store->options.clock);
        read_leases_presume(store, e->start, e->end);
        caches_presume(store, e->start, e->end);
    }
    if (slice_cmp(e->start, slice_make(behind, 1)) < 0 &&
        (e->end.size == 0 || slice_cmp(e->end, slice_make(first, 1)) > 0))
        gateway_on_system_write(store->gateway, SLICE_EMPTY);
}

/* The locks stay where they are, but the next lease will accept only stamps of the new range. */
static void on_lease_continues(void *ctx, const struct lease_event *e)
{
    struct kv_store *store = ctx;

    meta_index_lead(store->meta_index, e->start, e->end);
    announce_lease(store, e, false);
}

static void on_lease_ends(void *ctx, const struct lease_event *e)
{
    struct kv_store *store = ctx;
    uint64_t         now_us = env_mono_us(store->env);

    fast_note_lease(store->fast);
    meta_index_leave(store->meta_index, e->start, e->end);
    locks_end_lease(store, e, now_us);
    tenure_end(store, e, now_us);
    subscriptions_end_lease(store, e);
}

static void on_urgent(void *store)
{
    recover_leftovers(store);
}

/* ---- other nodes ---- */

/* The RPCs that a store serves. Each handler gets the store as its context. */
static const struct service {
    enum rpc_method                   method;
    const ProtobufCMessageDescriptor *request;
    rpc_call_fn                      *serve;
} services[] = {
    {RPC_KV_BULK, &bulk__request__descriptor, local_serve_bulk},
    {RPC_CATALOG_LEASE, &linera__lease__request__descriptor, local_serve_lease},
    {RPC_KV, &kv__request__descriptor, serve_request},
    {RPC_RANGE_LOOKUP, &kv__lookup__descriptor, serve_lookup},
    {RPC_LOCK_HOLDERS, &linera__holders__request__descriptor, local_serve_holders},
    {RPC_LOAN, &linera__read_lease__request__descriptor, local_serve_read_lease},
    {RPC_FEED, &linera__feed__request__descriptor, local_serve_feed},
};

static void serve_others(struct kv_store *store)
{
    stage_on_urgent(store->evaluator, on_urgent, store);
    rpc_on_message(store->options.rpc, RPC_KV_END, &kv__end__descriptor, remote_owners_on_message,
                   store);
    for (const struct service *s = services; s < services + ARRAY_LEN(services); s++)
        rpc_on_call(store->options.rpc, s->method, s->request, s->serve, store);
}

/* ---- opening ---- */

static void upkeep_main(struct env *env, void *arg)
{
    struct kv_store *store = arg;

    (void)env;
    while (!store->background.is_stopping) {
        uint64_t pause_us = review_gateways(store);

        tenures_upkeep(store);
        announce_upkeep(store);
        recover_leftovers(store);
        search_deadlocks(store);
        bulk_expire_permits(store, PERMIT_US);
        subscriptions_upkeep(store);
        global_forget(store, env_mono_us(store->env));
        background_pause(&store->background, pause_us);
    }
}

static status open_meta_index(struct kv_store *store)
{
    const struct kv_options  *o = &store->options;
    struct meta_index_options index = {o->rpc, o->node_id, o->nodes, o->nodes_ctx, true};

    if (o->rpc == NULL || o->nodes == NULL)
        return STATUS_OK;
    return meta_index_open(store->env, &index, &store->meta_index);
}

static struct kv_store *store_new(struct env *env, const struct kv_options *options,
                                  struct kv *gateway)
{
    struct kv_store *store = heap_must_alloc(env_heap(env), 1, sizeof *store);

    store->env = env;
    store->options = *options;
    store->gateway = gateway;
    store->replicator = options->replicator;
    background_init(&store->background, env);
    umap_init(&store->remote_owners, env_heap(env));
    umap_init(&store->gateways, env_heap(env));
    umap_init(&store->leases.watches, env_heap(env));
    umap_init(&store->global, env_heap(env));
    list_init(&store->remote_owner_list);
    tenures_init(store);
    list_init(&store->read_leases);
    list_init(&store->presumed);
    list_init(&store->bulk_txns);
    env_cond_init(&store->tenures_changed);
    env_cond_init(&store->bulk_txn_idle);
    subscriptions_init(store);
    return store;
}

status local_open(struct env *env, const struct kv_options *options, struct kv *gateway,
                  struct kv_store **out)
{
    struct kv_store     *store = store_new(env, options, gateway);
    struct eval_listener listener = {.applied = on_applied,
                                     .invalidate = read_leases_invalidate,
                                     .lease_begins = on_lease_begins,
                                     .lease_continues = on_lease_continues,
                                     .lease_ends = on_lease_ends,
                                     .is_announcing = tenure_is_announcing,
                                     .ctx = store};
    status               st;

    TRY(st, open_meta_index(store), fail);
    TRY(st, eval_open(env, options, &listener, &store->evaluator), fail);
    if (options->rpc != NULL)
        lock_table_on_grant(eval_locks(store->evaluator), tenures_note_grant, store);
    (void)next_epoch(store);
    store->opened_us = env_mono_us(env);
    TRY(st, closing_start(store), fail);
    TRY(st, env_spawn(env, "kv upkeep", upkeep_main, store, &store->upkeep), fail);
    if (options->rpc != NULL)
        serve_others(store);
    *out = store;
    return STATUS_OK;

fail:
    local_close(store);
    return st;
}

void local_stop(struct kv_store *store)
{
    struct rpc *rpc = store->options.rpc;

    subscriptions_stop(store);
    for (size_t i = 0; i < ARRAY_LEN(services) && rpc != NULL; i++)
        rpc_off(rpc, services[i].method);
    if (store->registry != NULL) {
        metrics_remove(store->registry, &store->metrics);
        metrics_remove(store->registry, &store->calls);
        metrics_remove(store->registry, &store->closing.metrics);
        metrics_remove(store->registry, &store->subscriptions.metrics);
        metrics_remove(store->registry, &store->fast_settings.metrics);
    }
    background_stop(&store->background);
    fiber_join(store->upkeep);
    if (rpc != NULL)
        rpc_off(rpc, RPC_KV_END);
    remote_owners_stop(store);
    background_await(&store->background);
}

void local_close(struct kv_store *store)
{
    background_stop(&store->background);
    if (store->closing.fiber != NULL)
        fiber_join(store->closing.fiber);
    eval_close(store->evaluator);
    subscriptions_deinit(store);
    fast_free(store->fast);
    meta_index_close(store->meta_index);
    bulk_expire_permits(store, 0);
    read_leases_free(store);
    caches_free(store);
    global_forget(store, UINT64_MAX);
    umap_deinit(&store->global);
    leases_granted_free(store);
    remote_owners_free(store);
    announce_free(store);
    tenures_free(store);
    heap_free(store);
}

/* ---- garbage collection ---- */

static hlc_ts oldest_read(void *ctx)
{
    const struct kv_store *store = ctx;

    return MIN(gateway_oldest_read(store->gateway), remote_owners_oldest_read(store));
}

status local_gc_start(struct kv_store *store)
{
    return eval_gc_start(store->evaluator, oldest_read, store);
}

void local_gc_stop(struct kv_store *store)
{
    eval_gc_stop(store->evaluator);
}

void local_await_retention(struct kv_store *store, struct env_cond *wanted)
{
    eval_await_retention(store->evaluator, wanted);
}

bool local_wants_retention(struct kv_store *store)
{
    return eval_wants_retention(store->evaluator);
}

void local_set_retention(struct kv_store *store, struct retention *r)
{
    eval_set_retention(store->evaluator, r);
}

status local_raise_thresholds(struct kv_store *store, struct kv_span span, hlc_ts *threshold)
{
    return eval_raise_thresholds(store->evaluator, span, threshold);
}

hlc_ts local_threshold_limit(struct kv_store *store)
{
    return eval_threshold_limit(store->evaluator);
}

/* ---- statistics ---- */

struct local_work local_work(const struct kv_store *store)
{
    const struct lock_table *locks = eval_locks(store->evaluator);
    struct eval_stats        stats;
    uint64_t                 leases = 0, leased = 0;

    fast_drain(store->fast);
    eval_stats(store->evaluator, &stats);
    LIST_FOR_EACH (it, &store->remote_owner_list) {
        const struct remote_owner *v = CONTAINER_OF(it, struct remote_owner, link);

        leases += remote_owner_is_lease(v);
        leased += remote_owner_is_lease(v) ? v->owner.hold_count : 0;
    }
    return (struct local_work){.locks =
                                   lock_table_count(locks) - MIN(leased, lock_table_count(locks)),
                               .leased = leased,
                               .waiters = lock_table_waiter_count(locks),
                               .latches = stats.latches,
                               .prepared = stats.prepared,
                               .remote_owners = umap_count(&store->remote_owners) - leases,
                               .background = store->background.count,
                               .span_latches = store->span_latches,
                               .condensed = store->condensed,
                               .void_permits = store->void_permits};
}

void local_set_load(struct kv_store *store, struct load *l)
{
    store->load = l;
}

void local_register_metrics(struct kv_store *store, struct metrics *m)
{
#define X(...) METRIC_DESC(struct grantor_metrics, __VA_ARGS__)
    static const struct metric_desc read_leases[] = {GRANTOR_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct closing_metrics, __VA_ARGS__)
    static const struct metric_desc closing[] = {CLOSING_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct fast_metrics, __VA_ARGS__)
    static const struct metric_desc fast[] = {FAST_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct call_metrics, __VA_ARGS__)
    static const struct metric_desc calls[] = {CALL_METRICS(X)};
#undef X

    store->registry = m;
    metrics_add(m, read_leases, ARRAY_LEN(read_leases), &store->metrics, NULL);
    metrics_add(m, calls, ARRAY_LEN(calls), &store->calls, NULL);
    metrics_add(m, closing, ARRAY_LEN(closing), &store->closing.metrics, NULL);
    metrics_add(m, fast, ARRAY_LEN(fast), &store->fast_settings.metrics, NULL);
    subscriptions_register_metrics(store, m);
}

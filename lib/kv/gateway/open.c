/* The lifecycle of a gateway, and its services for higher layers other than transactions. */
#include "base/assert.h"
#include "env/store_thread.h"
#include "kv/clocks.pb-c.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/direct_read.h"
#include "kv/load.h"
#include "kv/read_lease.h"
#include "kv/to_fast_path.h"

enum {
    RETRY_TIMEOUT_US = 10 * 1000 * 1000,
    GRACE_US = 10 * 1000,
    CLOSED_LAG_US = 400 * 1000, /* a new closing limit must reach all stores within it */
    CLOSED_ROUND_US = 125 * 1000,
};

/* ---- opening ---- */

static void upkeep_main(struct env *env, void *arg)
{
    struct kv *kv = arg;

    (void)env;
    while (!kv->background.is_stopping) {
        participants_report(kv);
        grants_upkeep(kv);
        claims_upkeep(kv);
        DCHECK(claims_check(kv));
        DCHECK(read_lease_check(kv));
        background_pause(&kv->background, REPORT_US);
    }
}

static void gateway_free(struct kv *kv)
{
    leases_free(kv);
    follower_free(kv);
    row_cache_free(kv);
    routes_free(kv);
    grants_free(kv);
    umap_deinit(&kv->reportees);
    heap_free(kv);
}

static status start_reporting(struct kv *kv)
{
    rpc_on_call(kv->options.rpc, RPC_CLOCK, &linera__clocks__poll__descriptor, clocks_serve, kv);
    return env_spawn(kv->env, "kv reports", upkeep_main, kv, &kv->upkeep);
}

status kv_open(struct env *env, const struct kv_options *options, struct kv **out)
{
    struct kv        *kv = heap_must_alloc(env_heap(env), 1, sizeof *kv);
    struct kv_options o = *options;
    status            st;

    if (o.retry_timeout_us == 0)
        o.retry_timeout_us = RETRY_TIMEOUT_US;
    if (o.grace_us == 0)
        o.grace_us = GRACE_US;
    if (o.closed_lag_us == 0)
        o.closed_lag_us = CLOSED_LAG_US;
    if (o.closed_round_us == 0)
        o.closed_round_us = CLOSED_ROUND_US;
    kv->env = env;
    kv->opened_us = env_mono_us(env);
    kv->options = o;
    kv->options.engine = NULL;
    kv->options.replicator = NULL;
    background_init(&kv->background, env);
    list_init(&kv->distributed_txns);
    list_init(&kv->claimants);
    umap_init(&kv->reportees, env_heap(env));
    umap_init(&kv->grantors, env_heap(env));
    env_cond_init(&kv->grants_changed);
    if (!kv_is_alone(kv))
        leases_start(kv);
    st = local_open(env, &o, kv, &kv->store);
    if (!st_ok(st)) {
        gateway_free(kv);
        return st;
    }
    if (!kv_is_alone(kv))
        st = start_reporting(kv);
    if (st_ok(st))
        *out = kv;
    else
        kv_close(kv);
    return st;
}

void kv_close(struct kv *kv)
{
    if (kv == NULL)
        return;
    local_await_announcements(kv->store); /* the next leases accept only locks that these have */
    leases_stop(kv);
    ASSERT(list_empty(&kv->distributed_txns));
    if (!kv_is_alone(kv))
        rpc_off(kv->options.rpc, RPC_CLOCK);
    if (kv->registry != NULL) {
        metrics_remove(kv->registry, &kv->follower_metrics);
        metrics_remove(kv->registry, &kv->lock_metrics);
    }
    row_cache_stop(kv);
    background_stop(&kv->background);
    local_stop(kv->store); /* first, since its requests start fibers here */
    if (kv->upkeep != NULL)
        fiber_join(kv->upkeep);
    follower_stop(kv);
    background_await(&kv->background);
    local_close(kv->store);
    gateway_free(kv);
}

/* ---- the node ---- */

struct kv_store *gateway_store(const struct kv *kv)
{
    return kv->store;
}

struct rpc *kv_rpc(const struct kv *kv)
{
    return kv->options.rpc;
}

uint64_t kv_node_id(const struct kv *kv)
{
    return kv->options.node_id;
}

bool kv_is_alone(const struct kv *kv)
{
    return kv->options.rpc == NULL;
}

STORE_THREAD_CALL_SYNC(size_t, kv_nodes, (const struct kv *, kv), (uint64_t *, nodes),
                       (size_t, max));

size_t kv_nodes(const struct kv *kv, uint64_t *nodes, size_t max)
{
    if (on_worker())
        return kv_nodes_on_store_thread(kv, nodes, max);
    return options_nodes(&kv->options, nodes, max);
}

/* ---- workers ---- */

void kv_worker_open(struct kv *kv)
{
    struct fast_worker **worker = &kv->workers[worker_number(running_worker)];

    ASSERT(*worker == NULL);
    *worker = fast_worker_open(kv->store);
    direct_open(kv);
}

void kv_worker_close(struct kv *kv)
{
    struct fast_worker **worker = &kv->workers[worker_number(running_worker)];

    direct_close(kv);
    if (*worker != NULL)
        fast_worker_close(*worker);
    *worker = NULL;
}

void kv_worker_upkeep(struct kv *kv)
{
    struct fast_worker *worker = kv->workers[worker_number(running_worker)];

    if (worker != NULL)
        fast_worker_upkeep(worker);
    direct_upkeep(kv);
}

/* ---- notifications ---- */

void kv_on_system_write(struct kv *kv, kv_system_write_fn *fn, void *ctx)
{
    kv->system_write = fn;
    kv->system_write_ctx = ctx;
}

void gateway_on_system_write(struct kv *kv, slice key)
{
    if (kv->system_write != NULL)
        kv->system_write(kv->system_write_ctx, key);
}

void kv_send_hint(struct kv *kv, slice hint)
{
    uint64_t nodes[KV_NODES_MAX];
    size_t   count = kv->options.rpc != NULL ? kv_nodes(kv, nodes, KV_NODES_MAX) : 0;
    Kv__End  m;

    kv__end__init(&m);
    m.hint = pb_bytes(hint);
    for (size_t i = 0; i < count; i++) {
        if (nodes[i] != kv->options.node_id)
            (void)rpc_send(kv->options.rpc, nodes[i], RPC_KV_END, &m.base);
    }
}

void kv_on_hint(struct kv *kv, kv_hint_fn *fn, void *ctx)
{
    kv->on_hint = fn;
    kv->on_hint_ctx = ctx;
}

void gateway_on_hint(struct kv *kv, slice hint)
{
    if (kv->on_hint != NULL)
        kv->on_hint(kv->on_hint_ctx, hint);
}

/* ---- garbage collection ---- */

hlc_ts gateway_oldest_read(const struct kv *kv)
{
    return kv->oldest_read != NULL ? kv->oldest_read(kv->oldest_read_ctx) : HLC_TS_MAX;
}

status kv_gc_start(struct kv *kv, kv_oldest_read_fn *oldest, void *ctx)
{
    kv->oldest_read = oldest;
    kv->oldest_read_ctx = ctx;
    return local_gc_start(kv->store);
}

void kv_gc_stop(struct kv *kv)
{
    local_gc_stop(kv->store);
    kv->oldest_read = NULL;
}

void kv_await_retention(struct kv *kv, struct env_cond *wanted)
{
    local_await_retention(kv->store, wanted);
}

bool kv_wants_retention(struct kv *kv)
{
    return local_wants_retention(kv->store);
}

void kv_set_retention(struct kv *kv, struct retention *r)
{
    local_set_retention(kv->store, r);
}

status kv_raise_thresholds(struct kv *kv, struct kv_span span, hlc_ts *threshold)
{
    return local_raise_thresholds(kv->store, span, threshold);
}

hlc_ts kv_threshold_limit(struct kv *kv)
{
    return local_threshold_limit(kv->store);
}

/* ---- statistics ---- */

void kv_work(const struct kv *kv, struct kv_work *out)
{
    struct local_work store = local_work(kv->store);

    *out = (struct kv_work){.locks = store.locks,
                            .waiters = store.waiters,
                            .latches = store.latches,
                            .prepared = store.prepared,
                            .remote_owners = store.remote_owners,
                            .leased = store.leased,
                            .background = store.background + kv->background.count};
    LIST_FOR_EACH (it, &kv->distributed_txns)
        out->distributed_txns++;
    out->distributed_txns -= leases_with_participants(kv);
    out->background -= follower_long_renewals(kv);
}

struct lock_edge *kv_list_waits(const struct kv *kv, struct arena *a, size_t *count)
{
    return local_list_waits(kv->store, a, count);
}

size_t kv_waiter_count(const struct kv *kv)
{
    return local_waiter_count(kv->store);
}

uint64_t kv_read_lease_reads(const struct kv *kv)
{
    return metric_get(&kv->follower_metrics.reads);
}

void kv_set_switches(struct kv *kv, struct kv_switches switches)
{
    if (memcmp(&kv->switches, &switches, sizeof switches) != 0)
        fast_set_switches(kv->store, switches);
    kv->switches = switches;
    kv->no_batches = switches.no_batches;
    local_set_closing(kv->store, !switches.no_closed_timestamps);
}

void kv_plant_fast_bugs(struct kv *kv, unsigned bugs)
{
    kv->fast_bugs = bugs;
    fast_plant(kv->store, bugs);
}

void kv_set_load(struct kv *kv, struct load *l)
{
    local_set_load(kv->store, l);
}

void kv_register_metrics(struct kv *kv, struct metrics *m)
{
#define X(...) METRIC_DESC(struct follower_metrics, __VA_ARGS__)
    static const struct metric_desc read_leases[] = {FOLLOWER_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct lock_metrics, __VA_ARGS__)
    static const struct metric_desc locks[] = {LOCK_METRICS(X)};
#undef X

    kv->registry = m;
    metrics_add(m, read_leases, ARRAY_LEN(read_leases), &kv->follower_metrics, NULL);
    local_register_metrics(kv->store, m);
    metrics_add(m, locks, ARRAY_LEN(locks), &kv->lock_metrics, NULL);
}

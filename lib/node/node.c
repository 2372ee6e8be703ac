/* The life of a node: creating it, restarting it with a new store, and stopping its layers. */
#include "node/node.h"

#include "audit/audit.h"
#include "backup/flush.h"
#include "base/log.h"
#include "base/metrics.h"
#include "cluster/membership.h"
#include "cluster/quorum_recovery.h"
#include "cluster/placement/repair.h"
#include "cluster/zones/zones.h"
#include "cluster/store_keys.h"
#include "control/autoscale/autoscaler.h"
#include "control/doctor/findings_metric.h"
#include "control/faults.h"
#include "control/plane.h"
#include "control/refusals.h"
#include "control/monitor/throughput_copier.h"
#include "control/remote.h"
#include "control/monitor/sizes.h"
#include "control/monitor/survey.h"
#include "control/shard_spreader.h"
#include "env/env.h"
#include "env/fiber_stop.h"
#include "env/time_slices.h"
#include "retention/erasure.h"
#include "retention/service.h"
#include "hlc/hlc.h"
#include "node/workers.h"
#include "kv/kv.h"
#include "kv/row_cache.h"
#include "range/replicator.h"
#include "range/replica/store.h"
#include "login/login.h"
#include "node/certificates.h"
#include "node/node_internal.h"
#include "pgwire/server.h"
#include "forward/forward.h"
#include "sql/catalog/catalog.h"
#include "sql/exec/distributed/task_server.h"
#include "sql/session/session.h"
#include "storage/engine.h"
#include "trace/tracer.h"
#include "txn/txn.h"

static struct node *node_new(struct env *env, const struct node_options *options)
{
    struct node *n = heap_must_alloc(env_heap(env), 1, sizeof *n);

    n->env = env;
    n->options = *options;
    n->metrics = metrics_new(env_heap(env));
    n->texts = arena_new(env_heap(env), NULL);
    n->refusals = refusals_new(env);
    control_plane_init(&n->control, env);
    buf_init(&n->peers, env_heap(env));
    env_cond_init(&n->upkeep_wake);
    env_mutex_init(&n->catalog_use);
    n->shed_limit.interval_us = LOG_INTERVAL_US;
    env_register_metrics(env, n->metrics, NULL);
    n->options.backup.metrics = &n->objstore_metrics;
    objstore_metrics_show(&n->objstore_metrics, n->metrics);
    return n;
}

static void take_place_of(struct node *n, const struct former *former)
{
    n->former = *former;
    n->options.join = former->join;
    n->options.expect = 0;
}

/* Restart the node with an empty store, in place of one that is damaged or was declared lost.
 * Returns false if no other nodes can fill it. */
static bool restart_with_new_store(struct node **n, status reason)
{
    struct env         *env = (*n)->env;
    struct node_options o = (*n)->options;
    struct node        *next = node_new(env, &o);
    struct former       former = {0};
    status              st;

    node_stop(*n, 0);
    *n = next;
    st = rebuild_begin(env, o.store, rpc_was_declared_lost(reason) ? "lost" : "damaged",
                       next->texts, &former);
    if (st_ok(st)) {
        take_place_of(next, &former);
        log_error(env_log(env), "the store was set aside; beginning with a new one",
                  kv_u64("former_node", next->former.node_id), kv_str("directory", former.aside),
                  kv_status(reason));
    } else if (status_code(st) != ST_UNDEFINED_FILE) {
        log_error(env_log(env),
                  "could not set the store aside; move its files elsewhere, and start with --join",
                  kv_status(st));
    }
    st_clear(st);
    return next->former.node_id != 0;
}

static status open_store(struct node *n)
{
    struct former former = {0};

    if (is_in_memory(n))
        return node_start_layers(n);
    if (rebuild_is_marked(n->env, n->options.store))
        return status_new(ST_CORRUPT, "tables were found damaged");
    TRY_RETURN(rebuild_resume(n->env, n->options.store, n->texts, &former));
    if (former.node_id != 0)
        take_place_of(n, &former);
    return node_start_layers(n);
}

status node_start(struct env *env, const struct node_options *options, struct node **out)
{
    struct node *n = node_new(env, options);
    status       st = open_store(n);

    if (!st_ok(st) && !is_in_memory(n) &&
        (node_is_own_damage(n, st) || rpc_was_declared_lost(st)) &&
        restart_with_new_store(&n, st)) {
        st_clear(st);
        st = node_start_layers(n);
    }
    n->is_started = st_ok(st);
    if (st_ok(st))
        *out = n;
    else
        node_stop(n, 0);
    return st;
}

/* The fiber that maintains the clock runs until the end, and also uses these two. The store queries
 * the cluster for its nodes until it is closed, especially while it transfers its leases. */
static void close_replication(struct node *n, bool transfer_leases)
{
    struct store   *store = n->store;
    struct cluster *cluster = n->cluster;

    n->store = NULL;
    store_close(store, transfer_leases);
    n->cluster = NULL;
    if (cluster != NULL)
        cluster_off_change(cluster, n);
    cluster_close(cluster);
}

static void close_catalog(struct node *n)
{
    struct catalog *catalog = n->catalog;
    bool            cancellable = env_set_cancellable(n->env, false);

    n->catalog = NULL;
    st_clear(env_mutex_lock(n->env, &n->catalog_use, 0)); /* cannot fail */
    env_mutex_unlock(n->env, &n->catalog_use);
    env_set_cancellable(n->env, cancellable);
    catalog_close(catalog);
}

/* SQL over HTTP gets the same grace period as the SQL port. No session may outlive the
 * forwarder. */
static void end_sql_requests(struct node *n, uint64_t deadline_us)
{
    enum { POLL_US = 10 * 1000 };
    status st = STATUS_OK;

    while (n->control.sql_request_count > 0 && env_mono_us(n->env) < deadline_us && st_ok(st))
        st = env_sleep_us(n->env, POLL_US);
    st_clear(st);
    if (n->control.sql_request_count == 0)
        return;
    http_server_stop(n->http);
    n->http = NULL;
}

void node_stop(struct node *n, uint64_t grace_us)
{
    if (n == NULL)
        return;
    node_release_ports(n);
    fiber_stop(n->successor);
    if (n->cluster != NULL)
        cluster_set_draining(n->cluster, true);
    n->control.is_stopping = true;
    if (n->sql != NULL)
        sql_server_drain(n->sql);
    uint64_t deadline_us = env_deadline(n->env, grace_us);

    if (n->pgwire != NULL)
        pgwire_server_stop(n->pgwire, grace_us);
    n->pgwire = NULL; /* the upkeep fiber is still running */
    end_sql_requests(n, deadline_us);
    forwarder_stop(n->forwarder, deadline_us);
    if (grace_us > 0)
        backups_flush_archives(n->backups);
    findings_metric_stop(n->control.findings);
    workers_close(n);
    task_server_stop(n->task_server);
    http_server_stop(n->http);
    autoscaler_stop(n->autoscaler);
    copier_stop(n->copier);
    remote_stop(&n->control);
    survey_stop(&n->control);
    sizes_stop(n->control.sizes);
    spreader_stop(n->spreader);
    fiber_stop(n->rebuilder);
    login_free(n->login);
    faults_stop(n->faults);
    refusals_guard(n->refusals, NULL);
    lost_nodes_stop(n);
    fiber_stop(n->index_watcher);
    subscriber_stop(n->subscriber);
    backups_close(n->backups);
    if (n->sql != NULL)
        kv_account_row_cache(n->kv, NULL);
    sql_server_free(n->sql);
    n->sql = NULL; /* the upkeep fiber is still running */
    tracer_stop(n->tracer);
    audit_close(n->audit);
    erasures_stop(n->erasures);
    refusals_part(n->refusals);
    certs_close(n->certs);
    repair_stop(n->repair);
    recovery_stop(n->recovery);
    store_keys_close(n->keys);
    ranges_close(n->ranges);
    placement_close(n->placement);
    n->placement = NULL; /* gossip continues */
    if (n->store != NULL)
        store_on_lease_move(n->store, NULL, NULL);
    if (n->cluster != NULL)
        cluster_accept_joins(n->cluster, NULL, NULL);
    if (n->txns != NULL)
        txn_system_on_system_write(n->txns, NULL, NULL);
    close_catalog(n);
    if (n->zones != NULL)
        kv_confine_row_cache(n->kv, NULL, NULL);
    zones_close(n->zones);
    history_close(n->history);
    txn_system_free(n->txns);
    kv_close(n->kv);
    replicator_free(n->local);
    close_replication(n, grace_us > 0);
    rpc_stop(n->rpc);
    fiber_stop(n->upkeep);
    node_clock_stop(n);
    if (n->engine != NULL)
        metrics_remove(n->metrics, engine_metrics(n->engine));
    engine_close(n->engine);
    workers_stop(n); /* not earlier: the block cache used their memory */
    tls_free(n->tls);
    if (n->clock != NULL)
        metrics_remove(n->metrics, hlc_metrics(n->clock));
    hlc_free(n->clock);
    metrics_remove(n->metrics, env_metrics(n->env));
    metrics_free(n->metrics);
    buf_deinit(&n->peers);
    env_cond_deinit(&n->upkeep_wake);
    env_mutex_deinit(&n->catalog_use);
    arena_free(n->texts);
    control_plane_deinit(&n->control);
    refusals_free(n->refusals);
    crash_unwatch();
    if (n->is_started)
        log_info(env_log(n->env), "node stopped");
    heap_free(n);
}

struct catalog *node_catalog(const struct node *n)
{
    return n->catalog;
}

struct sql_server *node_sql(const struct node *n)
{
    return n->sql;
}

uint16_t node_sql_port(const struct node *n)
{
    return pgwire_server_port(n->pgwire);
}

uint16_t node_http_port(const struct node *n)
{
    return n->http != NULL ? http_server_port(n->http) : 0;
}

uint16_t node_rpc_port(const struct node *n)
{
    return rpc_port(n->rpc);
}

uint64_t node_id(const struct node *n)
{
    return cluster_self(n->cluster);
}

struct engine *node_engine(const struct node *n)
{
    return n->engine;
}

struct store *node_store(const struct node *n)
{
    return n->store;
}

struct cluster *node_cluster(const struct node *n)
{
    return n->cluster;
}

struct placement *node_placement(const struct node *n)
{
    return n->placement;
}

struct kv *node_kv(const struct node *n)
{
    return n->kv;
}

struct certs *node_certs(const struct node *n)
{
    return n->certs;
}

struct rpc *node_rpc(const struct node *n)
{
    return n->rpc;
}

struct backups *node_backups(const struct node *n)
{
    return n->backups;
}

struct txn_system *node_txns(const struct node *n)
{
    return n->txns;
}

struct control_plane *node_control(struct node *n)
{
    return &n->control;
}

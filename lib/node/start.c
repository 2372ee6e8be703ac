/* Starts the layers of a node, from the bottom up. After a failure, node_stop() stops those that
 * have started. */
#include "control/index_rebuilder.h"
#include "node/node.h"
#include "audit/audit.h"
#include "backup/flush.h"
#include "base/log.h"
#include "base/version.h"
#include "cluster/identity.h"
#include "cluster/membership.h"
#include "cluster/quorum_recovery.h"
#include "cluster/placement/repair.h"
#include "cluster/zones/zones.h"
#include "cluster/settings.h"
#include "cluster/store_keys.h"
#include "control/autoscale/autoscaler.h"
#include "control/faults.h"
#include "control/plane.h"
#include "control/refusals.h"
#include "control/monitor/throughput_copier.h"
#include "control/remote.h"
#include "control/monitor/survey.h"
#include "control/shard_spreader.h"
#include "env/env.h"
#include "env/file.h"
#include "env/memory.h"
#include "env/net.h"
#include "env/worker.h"
#include "retention/erasure.h"
#include "retention/service.h"
#include "hlc/hlc.h"
#include "node/workers.h"
#include "range/keys.h"
#include "kv/kv.h"
#include "kv/row_cache.h"
#include "range/replicator.h"
#include "range/replica/store.h"
#include "login/login.h"
#include "node/certificates.h"
#include "node/crash_notes.h"
#include "node/node_internal.h"
#include "pgwire/server.h"
#include "forward/forward.h"
#include "txn/adaptive.h"
#include "rpc/reachability.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/placement/hot_keys.h"
#include "sql/catalog/cache/workers.h"
#include "sql/exec/distributed/task_server.h"
#include "sql/session/session.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/server/workers.h"
#include "sql/statement/background.h"
#include "sql/statement/result_cache.h"
#include "storage/engine.h"
#include "storage/rekey.h"
#include "trace/tracer.h"
#include "txn/txn.h"
#include "sql/parse/parse.h"
#include "sql/system/cluster.h"
#include "upgrade/index_verifier.h"
#include "upgrade/upgrade.h"

enum {
    STARTUP_TIMEOUT_US = 60 * 1000 * 1000,
    CATALOG_RETRY_US = 250 * 1000,
    COPIES_LOOK_US = 20 * 1000,
    SCRUB_RATE = 8 << 20, /* bytes per second: 1.5 % of a core, and negligible disk load */
};

/* ---- ports and storage ---- */

static status hold_port(struct node *n, const char *flag, const struct node_address *at,
                        struct listener **out)
{
    status st = at->host != NULL ? env_listen(n->env, at->host, at->port, out) : STATUS_OK;

    if (status_code(st) == ST_OBJECT_IN_USE)
        st = status_hint(st, "is another node running there? choose another address with --%s",
                         flag);
    return st;
}

/* Just before the real listener takes the port. */
static void release_port(struct listener **held)
{
    listener_close(*held);
    *held = NULL;
}

void node_release_ports(struct node *n)
{
    release_port(&n->held_sql);
    release_port(&n->held_http);
    release_port(&n->held_rpc);
}

/* A start that cannot listen must not leave a store, a CA or a cluster behind, or the next start
 * could not join. A joining node may wait for long, and refuses clients meanwhile. */
static status hold_ports(struct node *n)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(n->env), NULL);
    const struct node_options  *o = &n->options;

    if (is_in_memory(n) || env_file_exists(n->env, arena_printf(a, "%s/identity", o->store)))
        return STATUS_OK;
    TRY_RETURN(status_wrap(hold_port(n, "http", &o->http, &n->held_http), "HTTP"));
    TRY_RETURN(hold_port(n, "sql", &o->sql, &n->held_sql));
    if (!o->rpc_may_move)
        TRY_RETURN(hold_port(n, "rpc", &o->rpc, &n->held_rpc));
    if (o->join != NULL)
        node_release_ports(n);
    return STATUS_OK;
}

static status start_storage(struct node *n)
{
    struct engine_options o = n->options.engine;

    if (o.cache_size == 0)
        o.cache_size = env_memory_size() / 8;
    if (o.scrub_rate == 0)
        o.scrub_rate = SCRUB_RATE;
    o.path = n->options.store;
    o.on_stop = damage_on_store_stopped;
    o.on_stop_ctx = n;
    TRY_RETURN(engine_open(n->env, &o, &n->engine));
    engine_register_metrics(n->engine, n->metrics, NULL);
    TRY_RETURN(crashes_begin(n->env, is_in_memory(n) ? NULL : n->options.store,
                             n->options.temp_dir != NULL ? n->options.temp_dir : "/tmp",
                             &n->previous_process));
    TRY_RETURN(node_clock_start(n));
    return env_spawn(n->env, "upkeep", node_upkeep, n, &n->upkeep);
}

/* ---- the cluster ---- */

static void tell_load(void *ctx, struct cluster_load *out)
{
    struct node        *n = ctx;
    struct engine_stats stats;

    engine_stats(n->engine, &stats);
    *out = (struct cluster_load){.capacity = stats.disk_size + n->disk_free,
                                 .used = stats.disk_size,
                                 .available = n->disk_free,
                                 .disk_size = n->disk_size,
                                 .cannot_flush = stats.cannot_flush,
                                 .clock_stopped = n->clock != NULL && hlc_is_stopped(n->clock),
                                 .sync_us = env_disk_sync_us(n->env),
                                 .health = health_of_node(n->control.health)};
    if (engine_state(n->engine) == ENGINE_READ_ONLY)
        out->available = 0; /* space that the file system reserves for others is unusable */
    if (n->store != NULL) {
        out->ranges = store_range_count(n->store);
        out->leases = store_lease_count(n->store);
        if (n->placement != NULL)
            placement_tell_load(n->placement, out);
    } else if (is_in_memory(n)) {
        *out = (struct cluster_load){.used = stats.memory_size, .ranges = 1, .leases = 1};
    }
}

/* Whether the node has never had peers. A first start that was refused leaves such a store too. */
static bool MAY_YIELD is_newcomer(const struct node *n)
{
    return n->former.node_id == 0 && identity_is_missing(n->engine);
}

/* Before any fiber serves a connection. */
static status start_certificates(struct node *n, bool is_new)
{
    struct rpc          *rpc = is_in_memory(n) ? NULL : n->rpc;
    struct certs_options o;

    if (!certificates_are_wanted(n->env, &n->options)) {
        if (rpc != NULL)
            certificates_do_without(&n->options, rpc);
        return STATUS_OK;
    }
    TRY_RETURN(certificates_options(n->env, &n->options, n->texts, &o));
    o.tls = n->tls = tls_new(n->env);
    o.rpc = rpc;
    o.is_new = is_new;
    return certs_open(n->env, &o, &n->certs);
}

static status start_rpc(struct node *n)
{
    const struct node_address *at = &n->options.rpc;
    struct rpc_options         o = {.clock = n->clock,
                                    .host = at->host != NULL ? at->host : "127.0.0.1",
                                    .port = at->port,
                                    .distances = n->options.distances};

    status st;

    release_port(&n->held_rpc);
    st = rpc_start(n->env, &o, &n->rpc);
    if (status_code(st) == ST_OBJECT_IN_USE && n->options.rpc_may_move) {
        st_clear(st);
        o.port = 0;
        st = rpc_start(n->env, &o, &n->rpc);
        if (st_ok(st))
            log_info(env_log(n->env), "the port for other nodes is taken, using a free one",
                     kv_u64("taken", at->port), kv_u64("port", rpc_port(n->rpc)));
    }
    TRY_RETURN(st);
    rpc_register_metrics(n->rpc, n->metrics, NULL);
    return STATUS_OK;
}

/* The nodes to query for a key's location or a range's fate: all other nodes. */
static size_t nodes_to_ask(void *ctx, uint64_t *nodes, size_t max)
{
    struct node        *n = ctx;
    struct cluster_node other;
    size_t              count = 0;

    for (uint64_t id = 0; count < max && cluster_next_node(n->cluster, id, &other); id = other.id)
        if (other.id != cluster_self(n->cluster) && other.state < NODE_LOST)
            nodes[count++] = other.id;
    return count;
}

static bool is_suspect(void *ctx, uint64_t node_id)
{
    const struct node  *n = ctx;
    struct cluster_node other;

    return n->cluster != NULL && cluster_node(n->cluster, node_id, &other) && !other.live;
}

static void list_names(struct node *n)
{
    const struct node_options *o = &n->options;
    const char                *given[] = {o->advertise, o->rpc.host, o->sql.host, o->http.host};
    const char               **names =
        ARENA_ARRAY(n->texts, const char *, ARRAY_LEN(given) + o->machine_name_count);
    size_t count = 0;

    for (size_t i = 0; i < ARRAY_LEN(given); i++)
        if (given[i] != NULL)
            names[count++] = given[i];
    for (size_t i = 0; i < o->machine_name_count; i++)
        names[count++] = o->machine_names[i];
    n->control.names = names;
    n->control.name_count = count;
}

static bool is_exposed(const struct node_options *o)
{
    const char *hosts[] = {o->sql.host, o->http.host, o->rpc.host};

    for (size_t i = 0; i < ARRAY_LEN(hosts); i++)
        if (hosts[i] != NULL && !host_is_loopback(hosts[i]))
            return true;
    return false;
}

/* Runs once, when the node has joined its cluster or begins to wait for one. */
static status start_http(void *ctx)
{
    struct node        *n = ctx;
    struct http_options o = {.host = n->options.http.host,
                             .port = n->options.http.port,
                             .tls = n->tls,
                             .serve = control_plane_serve,
                             .ctx = &n->control};

    if (n->login != NULL)
        return STATUS_OK;
    n->login =
        login_new(n->env, &(struct login_options){.is_insecure = n->options.insecure,
                                                  .is_admin_only = n->options.admin_only,
                                                  .has_certificates = n->tls != NULL,
                                                  .is_exposed = is_exposed(&n->options),
                                                  .awaits_password = n->options.password != NULL,
                                                  .metrics = n->metrics});
    login_set_cluster(n->login, n->cluster);
    n->control.metrics = n->metrics;
    n->control.clock = n->clock;
    n->control.engine = n->engine;
    n->control.refusals = n->refusals;
    n->control.certs = n->certs;
    n->control.tls = n->tls;
    n->control.login = n->login;
    n->control.path = n->options.store;
    list_names(n);
    if (o.host == NULL)
        return STATUS_OK;
    release_port(&n->held_http);
    TRY_RETURN(http_server_start(n->env, &o, &n->http));
    if (n->cluster == NULL)
        log_info(env_log(n->env), "the control plane is open for \"linera-admin init\"",
                 kv_u64("http_port", node_http_port(n)));
    return STATUS_OK;
}

static status start_replication(struct node *n)
{
    const struct node_options *o = &n->options;
    struct cluster_options     c = {.engine = n->engine,
                                    .join = o->join,
                                    .expect = o->expect,
                                    .host = o->advertise != NULL  ? o->advertise
                                            : o->rpc.host != NULL ? o->rpc.host
                                                                  : "127.0.0.1",
                                    .locality = o->locality,
                                    .machine = o->machine,
                                    .version = LINERA_VERSION,
                                    .clock_bound = n->clock_bound_found,
                                    .load = tell_load,
                                    .expelled = damage_on_expelled,
                                    .trusts_copy = o->trusts_copy,
                                    .without_nodes = o->without_nodes,
                                    .ctx = n};
    struct store_options       s = {.clock = n->clock,
                                    .engine = n->engine,
                                    .support_us = o->support_us,
                                    .bugs = o->bugs,
                                    .on_apply = o->on_apply,
                                    .on_apply_ctx = o->on_apply_ctx,
                                    .nodes = nodes_to_ask,
                                    .nodes_ctx = n};
    bool is_new = is_newcomer(n); /* may yield, so call it before the port opens */

    TRY_RETURN(start_rpc(n));
    TRY_RETURN(start_certificates(n, is_new));
    c.rpc = s.rpc = n->rpc;
    if (n->former.node_id == 0) { /* a replacement store never bootstraps a cluster */
        c.bootstrap = &n->control.bootstrap;
        c.waiting = start_http;
        c.wanted_id = o->wanted_id;
    }
    TRY_RETURN(cluster_open(n->env, &c, &n->cluster));
    cluster_on_change(n->cluster, node_on_cluster_change, n);
    n->peers_are_stale = true;
    s.node_id = cluster_self(n->cluster);
    if (o->wanted_id != 0 && o->wanted_id != s.node_id)
        log_warn(env_log(n->env),
                 "--node-id is ignored: the cluster has given this store another id",
                 kv_u64("wanted", o->wanted_id), kv_u64("node", s.node_id));
    TRY_RETURN(store_open(n->env, &s, s.node_id == 1, &n->store));
    store_register_metrics(n->store, n->metrics, NULL);
    return STATUS_OK;
}

/* An in-memory node is a single-node cluster that no node can join, so it needs no Raft. */
static status start_alone(struct node *n)
{
    struct cluster_options c = {.engine = n->engine,
                                .host = "",
                                .locality = n->options.locality,
                                .machine = n->options.machine,
                                .version = LINERA_VERSION,
                                .load = tell_load,
                                .ctx = n};

    TRY_RETURN(rpc_start(n->env, &(struct rpc_options){.clock = n->clock}, &n->rpc));
    TRY_RETURN(start_certificates(n, true));
    c.rpc = n->rpc;
    TRY_RETURN(cluster_open(n->env, &c, &n->cluster));
    cluster_put_setting(n->cluster, "range.replicas", "1", 0);
    return replicator_local_new(n->env, n->engine, &n->local);
}

static status start_history(struct node *n)
{
    struct history_options o = {.txns = n->txns,
                                .cluster = n->cluster,
                                .rpc = n->rpc,
                                .engine = n->engine,
                                .path = is_in_memory(n) ? NULL : n->options.store,
                                .memory_size = env_memory_left(),
                                .metrics = n->metrics,
                                .check_storage = lost_nodes_check_storage,
                                .ctx = n,
                                .ignores_pins = n->options.ignores_pins};

    return history_open(n->env, &o, &n->history);
}

static bool may_cache(void *zones, slice start, slice end)
{
    return zones_allow_here(zones, start, end);
}

static status start_transactions(struct node *n)
{
    struct kv_options o = {.clock = n->clock,
                           .engine = n->engine,
                           .bugs = n->options.bugs,
                           .read_lease_bugs = n->options.read_lease_bugs,
                           .eager_read_leases = n->options.eager_read_leases,
                           .nodes = nodes_to_ask,
                           .nodes_ctx = n,
                           .damaged = damage_on_read,
                           .damaged_ctx = n};

    if (is_in_memory(n)) {
        TRY_RETURN(start_alone(n));
        o.replicator = n->local;
    } else {
        TRY_RETURN(start_replication(n));
        o.replicator = store_replicator(n->store);
        o.rpc = n->rpc;
        rpc_set_detector(n->rpc, is_suspect, n);
        o.node_id = cluster_self(n->cluster);
    }
    TRY_RETURN(kv_open(n->env, &o, &n->kv));
    TRY_RETURN(kv_start_row_cache(n->kv));
    kv_register_metrics(n->kv, n->metrics);
    TRY_RETURN(txn_system_new(n->env, n->clock, n->kv, &n->txns));
    TRY_RETURN(start_history(n));
    TRY_RETURN(zones_open(n->env, n->txns, n->cluster, &n->zones));
    kv_confine_row_cache(n->kv, may_cache, n->zones);
    return STATUS_OK;
}

/* Node 1 bootstrapped the cluster. The counter under /system is the number of nodes added since. */
/* Set the slots of transaction ids that members use, and return their number. */
static size_t find_taken_slots(const struct cluster *c, bool is_taken[XID_SLOTS])
{
    size_t count = 0;

    for (struct cluster_node m = {0}; cluster_next_node(c, m.id, &m);) {
        if (m.state == NODE_DECOMMISSIONED)
            continue;
        count += !is_taken[m.id % XID_SLOTS];
        is_taken[m.id % XID_SLOTS] = true;
    }
    return count;
}

static status allocate_node_id(void *ctx, uint64_t *node_id)
{
    struct node           *n = ctx;
    SCOPED(buf) struct buf key = {0};
    int64_t                count;
    bool                   is_taken[XID_SLOTS] = {false};

    if (find_taken_slots(n->cluster, is_taken) == XID_SLOTS)
        return status_hint(status_new(ST_LIMIT_EXCEEDED, "the cluster has %d nodes, maximum is %d",
                                      XID_SLOTS, XID_SLOTS),
                           "Decommission a node first.");
    buf_init(&key, env_heap(n->env));
    key_append_system(&key);
    buf_append_cstr(&key, "nodes");
    do { /* a recovery may have taken the counter back */
        TRY_RETURN(txn_system_increment(n->txns, buf_slice(&key), 1, &count));
        *node_id = (uint64_t)count + 1;
    } while (is_taken[*node_id % XID_SLOTS] ||
             cluster_node(n->cluster, *node_id, &(struct cluster_node){0}));
    return STATUS_OK;
}

static const char *on_ascending(void *ctx, struct arena *a, slice key)
{
    const struct node *n = ctx;

    return n->control.catalog != NULL ? hot_keys_report(n->control.catalog, a, key) : NULL;
}

static status look_after_cluster(struct node *n)
{
    struct placement_options p = {.store = n->store,
                                  .cluster = n->cluster,
                                  .rpc = n->rpc,
                                  .kv = n->kv,
                                  .engine = n->engine,
                                  .metrics = n->metrics,
                                  .zones = n->zones,
                                  .on_ascending = on_ascending,
                                  .ctx = n};
    struct repair_options    o = {0};

    if (!is_in_memory(n))
        n->placement = o.placement = placement_open(n->env, &p);
    n->ranges = ranges_open(n->env, n->rpc, n->cluster, n->store, n->placement);
    n->keys = store_keys_open(n->env,
                              &(struct store_keys_options){.rpc = n->rpc,
                                                           .engine = n->engine,
                                                           .read_key = n->options.read_store_key,
                                                           .ctx = n->options.on_store_stopped_ctx});
    if (is_in_memory(n))
        return STATUS_OK;
    if (n->certs != NULL)
        certs_attach(n->certs, n->cluster, n->txns);
    cluster_accept_joins(n->cluster, allocate_node_id, n);
    o.ranges = n->ranges;
    o.txns = n->txns;
    TRY_RETURN(recovery_start(n->env, n->cluster, n->store, n->ranges, n->txns, &n->recovery));
    return repair_start(n->env, &o, &n->repair);
}

static status start_erasures(struct node *n)
{
    struct erasures_options o = {.txns = n->txns,
                                 .cluster = n->cluster,
                                 .rpc = n->rpc,
                                 .engine = n->engine,
                                 .store = n->store,
                                 .ranges = n->ranges};

    return erasures_start(n->env, &o, &n->erasures);
}

static status start_audit(struct node *n)
{
    struct audit_options o = {.store = is_in_memory(n) ? NULL : n->options.store,
                              .keyring = engine_keyring(n->engine),
                              .cluster = n->cluster,
                              .rpc = n->rpc,
                              .txns = n->txns,
                              .metrics = n->metrics};

    return audit_open(n->env, &o, &n->audit);
}

static status start_tracer(struct node *n)
{
    struct tracer_options o = {.cluster = n->cluster,
                               .rpc = n->rpc,
                               .metrics = n->metrics,
                               .endpoint = n->options.otlp_endpoint};

    return n->options.traces ? tracer_start(n->env, &o, &n->tracer) : STATUS_OK;
}

/* Starts before SQL, so that a waiting node can report which nodes it is waiting for. */
static status start_control(struct node *n)
{
    refusals_join(n->refusals, n->cluster);
    refusals_learn(n->refusals, &n->previous_process, node_id(n));
    if (n->options.chaos)
        TRY_RETURN(faults_start(n->env, n->rpc, &n->faults));
    n->control.rpc = n->rpc;
    n->control.cluster = n->cluster;
    n->control.ranges = n->ranges;
    n->control.txns = n->txns;
    n->control.keys = n->keys;
    n->control.audit = n->audit;
    n->control.tracer = n->tracer;
    n->control.store = n->store;
    n->control.faults = n->faults;
    remote_start(&n->control);
    n->control.placement = n->placement;
    survey_start(&n->control);
    TRY_RETURN(start_http(n));
    if (n->http != NULL && !is_in_memory(n))
        TRY_RETURN(copier_start(&n->control, &n->copier));
    if (!is_in_memory(n))
        n->autoscaler = autoscaler_start(&n->control);
    login_set_cluster(n->login, n->cluster);
    login_set_audit(n->login, n->audit);
    return STATUS_OK;
}

static void on_system_write(void *ctx, slice key)
{
    catalog_see_write(ctx, key);
}

bool node_is_own_damage(const struct node *n, status st)
{
    return status_code(st) == ST_CORRUPT && (n->txns == NULL || damage_count(n) > 0);
}

/* Whether the error may be transient. This node may be the first to restart, or still be
 * partitioned, or have queried a node whose store is damaged. That node can be replaced once enough
 * others are up. */
static bool may_pass(const struct node *n, status st)
{
    return status_code(st) == ST_CONNECTION_FAILURE ||
           (!is_in_memory(n) && status_code(st) == ST_CORRUPT && !node_is_own_damage(n, st));
}

status node_open_catalog(const struct node *n, struct env *env, struct txn_system *txns,
                         struct catalog **out)
{
    struct log_limit     limit = {.interval_us = LOG_INTERVAL_US};
    struct first_choices first = {.superuser = n->options.user,
                                  .isolation = n->options.default_isolation,
                                  .dialect = n->options.default_dialect != NULL
                                                 ? dialect_by_name(n->options.default_dialect)
                                                 : DIALECT_15};

    for (;;) {
        status st = env == n->env ? catalog_open_in_cluster(env, txns, n->cluster, &first, out)
                                  : catalog_open_for_worker(env, txns, n->catalog, out);

        if (env == n->env ? !may_pass(n, st) : status_code(st) != ST_CONNECTION_FAILURE)
            return st;
        log_warn_limited(env_log(env), &limit, "waiting for the other nodes", kv_status(st));
        st_clear(st);
        TRY_RETURN(env_sleep_us(env, CATALOG_RETRY_US));
    }
}

static status start_catalog(struct node *n)
{
    TRY_RETURN(node_open_catalog(n, n->env, n->txns, &n->catalog));
    if (!is_in_memory(n))
        TRY_RETURN(txn_system_keep_contention(n->txns));
    if (is_in_memory(n) && n->options.workers <= 1)
        return STATUS_OK;
    catalog_share(n->catalog);
    if ((n->options.bugs & NODE_BUG_STALE_CATALOG) != 0)
        catalog_plant_stale_lease(n->catalog);
    txn_system_on_system_write(n->txns, on_system_write, n->catalog);
    return STATUS_OK;
}

/* Temporary files go in the store, or in the system's temporary directory. A crash between creating
 * and unlinking a file may have left one behind. */
static status temp_dir_ready(struct node *n, struct arena *a, const char **out)
{
    const char *dir, **names;
    size_t      count;

    if (is_in_memory(n)) {
        *out = n->options.temp_dir != NULL ? n->options.temp_dir : "/tmp";
        return STATUS_OK;
    }
    *out = dir = arena_printf(a, "%s/tmp", n->options.store);
    if (!env_file_exists(n->env, dir))
        return STATUS_OK;
    TRY_RETURN(env_list_dir(n->env, dir, a, &names, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(env_unlink(n->env, arena_printf(a, "%s/%s", dir, names[i])));
    return STATUS_OK;
}

/* Logins on loopback may be decided by this node's copy of the rules. */
static void refresh_rules(struct node *n)
{
    status st = n->http != NULL && !is_in_memory(n)
                    ? cluster_refresh_setting(n->cluster, n->txns, RULES_SETTING)
                    : STATUS_OK;

    if (!st_ok(st))
        log_warn(env_log(n->env), "could not read the rules for logins", kv_status(st));
    st_clear(st);
}

static status start_backups(struct node *n)
{
    struct backups_options o = {.txns = n->txns,
                                .catalog = n->catalog,
                                .sql = n->sql,
                                .cluster = n->cluster,
                                .rpc = n->rpc,
                                .metrics = n->metrics,
                                .ranges = n->ranges,
                                .access = n->options.backup,
                                .is_encrypted = n->options.engine.store_key != NULL,
                                .tiny_chunks = n->options.tiny_jobs,
                                .bugs = n->options.backup_bugs};

    return backups_open(n->env, &o, &n->backups);
}

static void start_distributed(struct node *n)
{
    const struct background *b = sql_server_background(n->sql);

    n->task_server =
        task_server_start(&(struct thread_resources){b->env, b->txns, b->account, b->time_zones},
                          b->worker_pool, n->kv);
}

/* The catalog is usable without its migrations, which are repeated later. So neither a client's lock
 * nor a full disk keeps the node from starting. */
static status migrate_catalog(struct node *n)
{
    struct log_limit limit = {.interval_us = LOG_INTERVAL_US};
    status           st;

    while (may_pass(n, st = upgrade_migrate(sql_server_background(n->sql))) ||
           status_code(st) == ST_OUTCOME_UNKNOWN) {
        log_warn_limited(env_log(n->env), &limit, "waiting for the other nodes", kv_status(st));
        st_clear(st);
        TRY_RETURN(env_sleep_us(n->env, CATALOG_RETRY_US));
    }
    if (status_code(st) == ST_CANCELLED || node_is_own_damage(n, st))
        return st;
    if (!st_ok(st))
        log_warn(env_log(n->env), "a migration is postponed", kv_status(st));
    st_clear(st);
    return index_verifier_start(n->sql, &n->index_watcher);
}

static status start_sql(struct node *n)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(n->env), NULL);
    struct sql_server_options   o = {
          .sql_memory = n->options.sql_memory,
          .connections_max = n->options.connections_max,
          .port = n->options.sql.port,
          .offers_tls = n->tls != NULL,
          /* It may sort rows that must not be stored in its region. */
          .temp_is_encrypted = n->options.engine.store_key != NULL ||
                               (n->options.locality != NULL && n->options.locality[0] != '\0'),
          .tiny_jobs = n->options.tiny_jobs,
          .auto_analyze = true,
          .audit = n->audit,
          .erasures = n->erasures};
    struct pgwire_options p = {.host = n->options.sql.host,
                               .port = n->options.sql.port,
                               .connections_max = n->options.connections_max,
                               .startup_timeout_us = STARTUP_TIMEOUT_US,
                               .login = n->login,
                               .tls = n->tls,
                               .has_workers = n->options.workers > 1};

    if (o.sql_memory == 0)
        o.sql_memory = env_memory_size() / 4;
    TRY_RETURN(temp_dir_ready(n, a, &o.temp_dir));
    TRY_RETURN(sql_server_new(n->env, n->catalog, n->txns, &o, &n->sql));
    kv_account_row_cache(n->kv, sql_server_background(n->sql)->account);
    TRY_RETURN(migrate_catalog(n));
    result_cache_register_metrics(sql_server_result_cache(n->sql), n->metrics);
    if (p.has_workers)
        sql_server_expect_workers(n->sql, n->options.workers);
    if (n->tracer != NULL)
        sql_server_start_timing(n->sql, n->tracer, n->metrics);
    if (n->store != NULL)
        store_on_lease_move(n->store, sequences_on_lease_transfer, n->catalog);
    refusals_guard(n->refusals, n->sql);
    login_set_sql(n->login, sql_server_background(n->sql));
    if (n->options.password != NULL)
        TRY_RETURN(login_set_first_password(n->login, n->options.user, n->options.password));
    else if (n->options.user_is_given) /* only for the warning */
        st_clear(login_set_first_password(n->login, n->options.user, NULL));
    n->subscriber = subscriber_start(n->sql, n->options.sources, n->metrics);
    if (!kv_is_alone(n->kv)) {
        TRY_RETURN(forwarder_start(n->env, n->sql, o.connections_max,
                                   p.has_workers ? n->options.workers : 0, &n->forwarder));
        p.router = forwarder_router(n->forwarder);
        start_distributed(n);
    }
    system_show_cluster(n->catalog, n->cluster, n->ranges);
    TRY_RETURN(start_backups(n));
    TRY_RETURN(lost_nodes_start(n));
    TRY_RETURN(node_clock_catch_up(n));
    release_port(&n->held_sql);
    TRY_RETURN(pgwire_server_start(n->env, n->sql, &p, &n->pgwire));
    TRY_RETURN(workers_start(n));
    n->control.catalog = n->catalog;
    n->control.backups = n->backups;
    n->control.sql = n->sql;
    if (is_in_memory(n))
        return STATUS_OK;
    TRY_RETURN(spreader_start(&n->control, &n->spreader));
    return env_spawn(n->env, "index rebuilder", index_rebuilder_main, &n->control, &n->rebuilder);
}

static const char *reached_at(const struct node_options *o, const char *host)
{
    return host_is_wildcard(host) && o->advertise != NULL ? o->advertise : host;
}

static void tell_addresses(struct node *n)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(n->env), NULL);
    const struct node_options  *o = &n->options;

    cluster_set_addresses(
        n->cluster, arena_printf(a, "%s:%u", reached_at(o, o->sql.host), node_sql_port(n)),
        n->http != NULL ? arena_printf(a, "%s:%u", reached_at(o, o->http.host), node_http_port(n))
                        : "");
}

/* New stores that were started together are ready once the data can survive the loss of one of
 * them. */
static status await_copies(struct node *n)
{
    struct log_limit limit = {.interval_us = LOG_INTERVAL_US};
    size_t           nodes = MAX((size_t)n->options.expect, n->control.bootstrap.stores);
    status           st;

    if (is_in_memory(n) || n->options.expect == 0 || !engine_identity(n->engine)->is_new)
        return STATUS_OK;
    while (!st_ok(st = ranges_check_copies(n->ranges, nodes))) {
        log_warn_limited(env_log(n->env), &limit, "the data waits for its copies", kv_status(st));
        st_clear(st);
        TRY_RETURN(env_sleep_us(n->env, COPIES_LOOK_US));
    }
    return STATUS_OK;
}

static status check_workers(const struct node *n)
{
    if (n->options.workers > WORKERS_MAX)
        return status_new(ST_CONFIG_ERROR, "--workers is %u, maximum is %d", n->options.workers,
                          WORKERS_MAX);
    return STATUS_OK;
}

status node_start_layers(struct node *n)
{
    TRY_RETURN(check_workers(n));
    TRY_RETURN(env_reserve_big_stack(n->env)); /* for the parser */
    TRY_RETURN(hold_ports(n));
    TRY_RETURN(start_storage(n));
    TRY_RETURN(start_transactions(n));
    TRY_RETURN(look_after_cluster(n));
    TRY_RETURN(start_erasures(n));
    TRY_RETURN(start_audit(n));
    TRY_RETURN(start_tracer(n));
    TRY_RETURN(start_control(n));
    TRY_RETURN(start_catalog(n));
    TRY_RETURN(first_start_report_options(n));
    refresh_rules(n);
    if (engine_identity(n->engine)->is_new) /* so that the first statement already has history */
        st_clear(history_settle(n->txns));
    TRY_RETURN(start_sql(n));
    tell_addresses(n);
    TRY_RETURN(await_copies(n));
    if (n->former.node_id != 0)
        TRY_RETURN(env_spawn(n->env, "successor", damage_retire_former, n, &n->successor));
    log_info(env_log(n->env), "node started", kv_str("store", n->options.store),
             kv_u64("sql_port", node_sql_port(n)), kv_u64("http_port", node_http_port(n)),
             kv_u64("workers", MAX(n->worker_count, 1U)));
    return STATUS_OK;
}

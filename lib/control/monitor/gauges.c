#include "control/monitor/gauges.h"

#include <inttypes.h>

#include "base/metrics.h"
#include "certs/certs.h"
#include "cluster/placement/allocator.h"
#include "cluster/settings.h"
#include "cluster/zones/zones.h"
#include "control/monitor/replica_lag.h"
#include "control/state.h"
#include "env/process.h"
#include "env/spans.h"
#include "kv/kv.h"
#include "rpc/distance.h"
#include "sql/session/monitor/cluster_activity.h"
#include "sql/session/session.h"
#include "sql/session/monitor/timing.h"

enum { RANGES_A_TURN = 1000 };

#define PROCESS_METRICS(X)                                                                         \
    X(COUNTER, cpu_us, "linera_process_cpu_us_total", "CPU time of all threads.")                  \
    X(GAUGE, cores, "linera_process_cores", "Cores that the process may use.")                     \
    X(GAUGE, threads, "linera_process_threads", "Threads of the process.")                         \
    X(GAUGE, resident_bytes, "linera_process_resident_memory_bytes", "Memory in use.")             \
    X(GAUGE, virtual_bytes, "linera_process_virtual_memory_bytes", "Address space in use.")        \
    X(GAUGE, memory_limit_bytes, "linera_process_max_memory_bytes",                                \
      "Memory of the machine, or the lower limit of the process.")                                 \
    X(GAUGE, open_fds, "linera_process_open_fds", "Open files and sockets.")                       \
    X(GAUGE, max_fds, "linera_process_max_fds", "Limit of open files and sockets.")

#define NODE_METRICS(X)                                                                            \
    X(GAUGE, serving, "linera_node_serving",                                                       \
      "1 if the node accepts clients, and neither its store nor its clock has stopped.")           \
    X(GAUGE, start_us, "linera_node_start_time_us", "When the node started, since 1970.")          \
    X(GAUGE, max_offset_us, "linera_node_max_clock_offset_us",                                     \
      "Maximum allowed clock offset between two nodes.")                                           \
    X(GAUGE, nodes, "linera_cluster_nodes", "Members of the cluster.")                             \
    X(GAUGE, silent, "linera_cluster_silent_nodes", "Members that this node does not hear from.")

#define IDENTITY_METRICS(X)                                                                        \
    X(GAUGE, one, "linera_node_info", "Always 1; the labels say which node this is.")

#define DISK_METRICS(X)                                                                            \
    X(GAUGE, used, "linera_store_used_bytes", "Size of the store's files.")                        \
    X(GAUGE, available, "linera_store_available_bytes", "Free space on its disk.")                 \
    X(GAUGE, disk_size, "linera_store_disk_bytes", "Size of its disk; 0 if that is not known.")    \
    X(GAUGE, writable, "linera_store_writable", "0 if the disk is full or has failed; else 1.")    \
    X(GAUGE, sync_us, "linera_store_sync_us",                                                      \
      "Recent time of a sync of the log; it includes a sync that still hangs.")                    \
    X(GAUGE, unavailable, "linera_ranges_unavailable",                                             \
      "Replicas here whose range has no quorum among the nodes that this one hears from.")         \
    X(GAUGE, under_replicated, "linera_ranges_under_replicated",                                   \
      "Ranges led here that have fewer live voters than they should.")                             \
    X(GAUGE, apply_lag, "linera_replica_apply_lag_entries",                                        \
      "Committed entries that the replicas here have not applied yet.")

#define PEER_METRICS(X)                                                                            \
    X(GAUGE, live, "linera_peer_live", "1 if this node hears from the peer.")                      \
    X(GAUGE, round_trip_us, "linera_peer_round_trip_us",                                           \
      "Round trip to the peer, without queues and losses.")                                        \
    X(GAUGE, offset_us, "linera_peer_clock_offset_us", "How far the peer's clock is ahead.")       \
    X(GAUGE, lag, "linera_replica_lag_entries",                                                    \
      "Committed entries of the ranges led here that the peer has not acknowledged.")              \
    X(GAUGE, lag_us, "linera_replica_lag_us",                                                      \
      "Age of the oldest entry that the peer lacks, from the first scrape that saw it.")

#define SESSION_METRICS(X)                                                                         \
    X(GAUGE, limit, "linera_sql_sessions_limit", "Client connections that the node admits.")       \
    X(GAUGE, oldest_us, "linera_sql_oldest_transaction_us",                                        \
      "Age of the oldest transaction that a client of this node has open.")                        \
    X(GAUGE, waiters, "linera_sql_lock_waiters", "Requests that wait for a lock on this node.")    \
    X(GAUGE, longest_wait_us, "linera_sql_longest_lock_wait_us",                                   \
      "Age of the oldest wait for a lock, here or of a statement that runs here.")

#define CERTIFICATE_METRICS(X)                                                                     \
    X(GAUGE, remaining_us, "linera_certificate_remaining_us",                                      \
      "Time until the node's certificate, or the first of the authorities, expires.")

#define TENANT_METRICS(X)                                                                          \
    X(COUNTER, cpu_us, "linera_tenant_cpu_us_total",                                               \
      "Time that this node's threads have run for the tenant.")                                    \
    X(GAUGE, connections, "linera_tenant_connections", "The tenant's connections to this node.")   \
    X(GAUGE, memory_bytes, "linera_tenant_memory_bytes", "Memory of the tenant's sessions here.")  \
    X(GAUGE, queued, "linera_tenant_queued", "The tenant's transactions in the admission queue.")  \
    X(COUNTER, queued_us, "linera_tenant_queued_us_total", "Time that they have waited there.")    \
    X(COUNTER, rejected, "linera_tenant_rejected_total",                                           \
      "Transactions that found the queue full, or waited too long.")                               \
    X(GAUGE, stored_bytes, "linera_tenant_stored_bytes",                                           \
      "The tenant's current rows and index entries in this store.")                                \
    X(GAUGE, history_bytes, "linera_tenant_history_bytes",                                         \
      "The tenant's old row versions and dropped tables in this store.")

struct tenant_gauges {
    TENANT_METRICS(METRIC_FIELD)
};
struct process_gauges {
    PROCESS_METRICS(METRIC_FIELD)
};
struct node_gauges {
    NODE_METRICS(METRIC_FIELD)
};
struct identity_gauges {
    IDENTITY_METRICS(METRIC_FIELD)
};
struct disk_gauges {
    DISK_METRICS(METRIC_FIELD)
};
struct peer_gauges {
    PEER_METRICS(METRIC_FIELD)
};
struct session_gauges {
    SESSION_METRICS(METRIC_FIELD)
};
struct certificate_gauges {
    CERTIFICATE_METRICS(METRIC_FIELD)
};

#define X(...) METRIC_DESC(struct process_gauges, __VA_ARGS__)
static const struct metric_desc process_descs[] = {PROCESS_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct node_gauges, __VA_ARGS__)
static const struct metric_desc node_descs[] = {NODE_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct identity_gauges, __VA_ARGS__)
static const struct metric_desc identity_descs[] = {IDENTITY_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct disk_gauges, __VA_ARGS__)
static const struct metric_desc disk_descs[] = {DISK_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct peer_gauges, __VA_ARGS__)
static const struct metric_desc peer_descs[] = {PEER_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct session_gauges, __VA_ARGS__)
static const struct metric_desc session_descs[] = {SESSION_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct certificate_gauges, __VA_ARGS__)
static const struct metric_desc certificate_descs[] = {CERTIFICATE_METRICS(X)};
#undef X
#define X(...) METRIC_DESC(struct tenant_gauges, __VA_ARGS__)
static const struct metric_desc tenant_descs[] = {TENANT_METRICS(X)};
#undef X

struct gauges {
    const struct control_plane *plane;
    struct arena               *arena;
    struct cluster_node        *nodes;
    struct peer_gauges         *peers; /* one for each node */
    size_t                      node_count, member_count;
    uint64_t                    now_us; /* 0: the clock is not read */
    struct disk_gauges          disk;
    const void                **shown;
    size_t                      shown_count, shown_capacity;
};

static void show(struct gauges *g, const struct metric_desc *descs, size_t count, const void *base,
                 const char *labels)
{
    metrics_add(g->plane->metrics, descs, count, base, labels);
    ARENA_GROW(g->arena, g->shown, g->shown_count, g->shown_capacity);
    g->shown[g->shown_count++] = base;
}

/* Without the characters that would need an escape. */
static const char *label_value(struct arena *a, slice text)
{
    char *copy = arena_cstr(a, text);

    for (char *c = copy; *c != '\0'; c++)
        if (*c < ' ' || *c > '~' || *c == '"' || *c == '\\')
            *c = '_';
    return copy;
}

/* ---- ranges ---- */

static struct peer_gauges *peer_of(const struct gauges *g, uint64_t node_id)
{
    for (size_t i = 0; i < g->node_count; i++)
        if (g->nodes[i].id == node_id)
            return &g->peers[i];
    return NULL;
}

static void add_lag(const struct gauges *g, struct peer_gauges *peer, struct lagging x)
{
    uint64_t us = g->now_us != 0 ? lags_note(g->plane->lags, x, g->now_us) : 0;

    metric_gauge_add(&peer->lag, (int64_t)(x.commit - x.match));
    metric_set(&peer->lag_us, MAX((int64_t)peer->lag_us.value, (int64_t)us));
}

static void add_lags(struct gauges *g, const struct range_info *r)
{
    struct raft_peer all[REPLICAS_MAX];
    size_t           count = store_range_peers(g->plane->store, r->desc->id, all, ARRAY_LEN(all));

    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < r->desc->replica_count; k++) {
            const struct replica_desc *d = &r->desc->replicas[k];
            struct peer_gauges *peer = d->replica_id == all[i].id ? peer_of(g, d->node_id) : NULL;

            if (peer != NULL && all[i].match < r->raft.commit)
                add_lag(g, peer,
                        (struct lagging){r->desc->id, d->node_id, all[i].match, r->raft.commit});
        }
    }
}

/* As in the doctor: a range with a zone rule is assumed to have the right number of voters. */
static bool lacks_voters(const struct gauges *g, const struct range_desc *d, size_t wanted)
{
    struct voters v = state_count_voters(g->plane->cluster, d, REPLICA_INCOMING);

    if (zone_map_find(zones_map(zones_of(g->plane->txns)), d->start)->rule != NULL)
        wanted = v.all;
    return v.live < wanted;
}

static void MAY_YIELD look_at_ranges(struct gauges *g)
{
    const struct control_plane *p = g->plane;
    SCOPED(buf) struct buf      position = {.heap = arena_heap(g->arena)};
    size_t                      wanted =
        allocator_voters(cluster_setting_number(p->cluster, "range.replicas"), g->member_count);
    struct range_info r;

    if (p->tracer != NULL) /* each clock read changes the course of a simulation */
        g->now_us = env_mono_us(p->env);
    for (size_t seen = 1; store_next_range(p->store, &position, &r); seen++) {
        metric_gauge_add(&g->disk.unavailable, !state_has_quorum(p->cluster, r.desc));
        metric_gauge_add(&g->disk.apply_lag,
                         (int64_t)(r.raft.commit - MIN(r.raft.commit, r.raft.applied)));
        if (r.raft.role == RAFT_LEADER) {
            metric_gauge_add(&g->disk.under_replicated, lacks_voters(g, r.desc, wanted));
            add_lags(g, &r);
        }
        if (seen % RANGES_A_TURN == 0)
            env_yield(p->env);
    }
    lags_forget(p->lags, g->now_us);
}

/* ---- the groups ---- */

static void show_process(struct gauges *g)
{
    struct process_usage   usage = env_process_usage(g->plane->env);
    struct process_gauges *m = ARENA_NEW(g->arena, struct process_gauges);

#define X(kind, field, ...) m->field.value = usage.field;
    PROCESS_METRICS(X)
#undef X
    show(g, process_descs, ARRAY_LEN(process_descs), m, NULL);
}

static void show_disk(struct gauges *g, const struct cluster_node *self)
{
    const struct control_plane *p = g->plane;

    metric_set(&g->disk.used, (int64_t)self->load.used);
    metric_set(&g->disk.available, (int64_t)self->load.available);
    metric_set(&g->disk.disk_size, (int64_t)self->load.disk_size);
    metric_set(&g->disk.writable, engine_state(p->engine) == ENGINE_RUNNING &&
                                      !store_has_failed(p->store) && !state_is_full(self));
    metric_set(&g->disk.sync_us, (int64_t)self->load.sync_us);
    show(g, disk_descs, ARRAY_LEN(disk_descs), &g->disk, NULL);
}

static void show_self(struct gauges *g, const struct cluster_node *self)
{
    struct identity_gauges *m = ARENA_NEW(g->arena, struct identity_gauges);

    metric_set(&m->one, 1);
    show(g, identity_descs, ARRAY_LEN(identity_descs), m,
         arena_printf(g->arena, "node=\"%" PRIu64 "\",region=\"%s\",version=\"%s\"", self->id,
                      label_value(g->arena, locality_region(self->locality)),
                      label_value(g->arena, slice_cstr(self->version))));
    if (g->plane->store != NULL)
        show_disk(g, self);
}

static void show_peer(struct gauges *g, const struct cluster_node *n, struct peer_gauges *m)
{
    uint64_t rtt_us;
    int64_t  offset_us;

    metric_set(&m->live, n->live);
    metric_set(&m->round_trip_us, (int64_t)rpc_round_trip_us(g->plane->rpc, n->id));
    if (n->live && rpc_measured(g->plane->rpc, n->id, &rtt_us, &offset_us))
        metric_set(&m->offset_us, offset_us);
    show(g, peer_descs, ARRAY_LEN(peer_descs), m,
         arena_printf(g->arena, "peer=\"%" PRIu64 "\",peer_region=\"%s\"", n->id,
                      label_value(g->arena, locality_region(n->locality))));
}

static bool is_serving(const struct control_plane *p)
{
    return p->sql != NULL && !p->is_stopping && engine_state(p->engine) != ENGINE_STOPPED &&
           !hlc_is_stopped(p->clock) && (p->store == NULL || !store_has_failed(p->store));
}

static void show_nodes(struct gauges *g)
{
    const struct control_plane *p = g->plane;
    struct node_gauges         *m = ARENA_NEW(g->arena, struct node_gauges);

    metric_set(&m->serving, is_serving(p));
    if (p->clock != NULL)
        metric_set(&m->max_offset_us, (int64_t)hlc_max_offset_us(p->clock));
    for (size_t i = 0; i < g->node_count; i++) {
        const struct cluster_node *n = &g->nodes[i];

        if (n->state >= NODE_LOST)
            continue;
        metric_gauge_add(&m->nodes, 1);
        metric_gauge_add(&m->silent, !n->live);
        if (n->id == cluster_self(p->cluster)) {
            metric_set(&m->start_us, (int64_t)n->started_us);
            show_self(g, n);
        } else {
            show_peer(g, n, &g->peers[i]);
        }
    }
    show(g, node_descs, ARRAY_LEN(node_descs), m, NULL);
}

static void show_sessions(struct gauges *g)
{
    struct session_gauges *m = ARENA_NEW(g->arena, struct session_gauges);

    metric_set(&m->limit, (int64_t)sql_server_sessions_limit(g->plane->sql));
    metric_set(&m->oldest_us, (int64_t)sql_server_oldest_transaction_us(g->plane->sql));
    metric_set(&m->waiters, (int64_t)kv_waiter_count(sql_server_kv(g->plane->sql)));
    metric_set(&m->longest_wait_us, (int64_t)env_longest_lock_wait_us(g->plane->env));
    show(g, session_descs, ARRAY_LEN(session_descs), m, NULL);
}

static void show_certificates(struct gauges *g, const char *pem, const char *labels)
{
    struct certificate_gauges *m = ARENA_NEW(g->arena, struct certificate_gauges);
    struct certificate        *all = NULL;
    size_t                     count = 0;
    int64_t                    first_s = INT64_MAX;

    if (pem != NULL)
        st_clear(certificates_read(g->arena, pem, &all, &count));
    if (all == NULL || count == 0)
        return;
    for (size_t i = 0; i < count; i++)
        first_s = MIN(first_s, all[i].not_after_s);
    metric_set(&m->remaining_us, (first_s - wall_s(g->plane->env)) * 1000000);
    show(g, certificate_descs, ARRAY_LEN(certificate_descs), m, labels);
}

/* Names must stay distinct, so they are escaped. */
static const char *tenant_label(struct arena *a, const char *name)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    for (; *name != '\0'; name++)
        buf_printf(&text, "%s%c", strchr("\"\\\n", *name) != NULL ? "\\" : "",
                   *name == '\n' ? 'n' : *name);
    return arena_printf(a, "tenant=\"%s\"", buf_cstr(&text));
}

static void show_tenant(struct gauges *g, const struct tenant_info *t)
{
    struct tenant_gauges *m = ARENA_NEW(g->arena, struct tenant_gauges);

#define X(kind, field, ...) m->field.value = t->used.field;
    TENANT_METRICS(X)
#undef X
    show(g, tenant_descs, ARRAY_LEN(tenant_descs), m, tenant_label(g->arena, t->name));
}

struct gauges *gauges_show(const struct control_plane *p, struct arena *a)
{
    struct gauges      *g = ARENA_NEW(a, struct gauges);
    struct tenant_info *tenants = NULL;
    size_t              tenant_count = 0;
    status              st =
        p->sql != NULL ? sql_server_node_tenants(p->sql, a, &tenants, &tenant_count) : STATUS_OK;

    g->plane = p;
    g->arena = a;
    g->nodes = state_list_nodes(p, a, &g->node_count);
    g->peers = ARENA_ARRAY(a, struct peer_gauges, g->node_count + 1);
    for (size_t i = 0; i < g->node_count; i++)
        g->member_count += g->nodes[i].state <= NODE_DRAINING;
    if (p->store != NULL)
        look_at_ranges(g);
    show_process(g);
    show_nodes(g);
    for (size_t i = 0; st_ok(st) && i < tenant_count; i++)
        show_tenant(g, &tenants[i]);
    st_clear(st);                            /* partial counters would look like a restart */
    if (p->sql != NULL && p->tracer != NULL) /* these read the clock, which affects a simulation */
        show_sessions(g);
    if (p->certs != NULL) {
        show_certificates(g, certs_own_certificate(p->certs), "holder=\"node\"");
        show_certificates(g, certs_authorities(p->certs), "holder=\"authority\"");
    }
    return g;
}

void gauges_hide(struct gauges *g)
{
    for (size_t i = 0; i < g->shown_count; i++)
        metrics_remove(g->plane->metrics, g->shown[i]);
}

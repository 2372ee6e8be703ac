/* The endpoints for load balancers and monitoring systems. */
#include "base/metrics.h"
#include "cluster/claim.h"
#include "cluster/ranges.h"
#include "control/call.h"
#include "control/doctor/findings_metric.h"
#include "control/monitor/gauges.h"
#include "control/state.h"
#include "env/file.h"
#include "env/disk_stall.h"
#include "kv/remote_read.h"
#include "sql/exec/parallel/worker_pool.h"
#include "sql/session/server/workers.h"
#include "sql/statement/background.h"
#include "txn/txn.h"
#include "range/system_keys.h"

enum { STALLED_COMMIT_US = 5 * 1000 * 1000 };

status serve_health(struct call *c)
{
    http_add_text(c->answer, "status", "ok");
    return STATUS_OK;
}

static bool hears_everybody(const struct cluster *c)
{
    struct cluster_node n;

    for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id)
        if (!n.live && n.state < NODE_LOST)
            return false;
    return true;
}

/* *end is the end of the section's range, in `a`. */
static status check_section(const struct control_plane *p, struct arena *a,
                            enum system_section section, slice *end)
{
    struct kv_span      span = system_section_span(section);
    struct range_state *first;
    size_t              count;

    TRY_RETURN(ranges_list(p->ranges, a, span.start, span.end, 1, &first, &count));
    if (count == 0 || !range_desc_has(&first->desc, span.start) ||
        !state_has_quorum(p->cluster, &first->desc))
        return status_new(ST_CANNOT_CONNECT_NOW, "the node does not reach a quorum");
    *end = arena_copy(a, first->span.end);
    return STATUS_OK;
}

/* Every session needs the descriptors and the catalog head, which usually share a range. */
static status check_quorum(const struct control_plane *p)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    slice                       end = SLICE_EMPTY;

    if (hears_everybody(p->cluster))
        return STATUS_OK;
    TRY_RETURN(check_section(p, a, SECTION_DESCRIPTORS, &end));
    if (key_is_below(system_section_span(SECTION_CATALOG_HEAD).start, end))
        return STATUS_OK;
    return check_section(p, a, SECTION_CATALOG_HEAD, &end);
}

/* A full disk does not count: reads and deletes still work. */
static status check_able(const struct control_plane *p)
{
    uint64_t sync_us = env_disk_sync_us(p->env);
    uint64_t waited_us = p->store_waits_us != 0 ? env_mono_us(p->env) - p->store_waits_us : 0;

    if (engine_state(p->engine) == ENGINE_STOPPED)
        return status_new(ST_CANNOT_CONNECT_NOW, "the store has stopped");
    if (hlc_is_stopped(p->clock))
        return status_new(ST_CANNOT_CONNECT_NOW, "the clock has stopped after a jump");
    if (env_disk_is_stalled(p->env))
        return status_new(ST_CANNOT_CONNECT_NOW, "the disk stalls: a sync of the log takes %llu ms",
                          (unsigned long long)sync_us / 1000);
    if (waited_us >= STALLED_COMMIT_US + SYNCS_PER_WRITE * env_peer_disk_delay_us(p->env))
        return status_new(ST_CANNOT_CONNECT_NOW,
                          "the store stalls: a commit has waited for %llu ms",
                          (unsigned long long)waited_us / 1000);
    return check_quorum(p);
}

/* Until the data is fully replicated, losing one node may lose all of it. After that, missing
 * replicas are no reason to send clients elsewhere: the doctor reports them. */
static status check_ready(struct control_plane *p, uint64_t nodes)
{
    status st;

    if (p->is_stopping)
        return status_new(ST_ADMIN_SHUTDOWN, "the node is stopping");
    if (p->sql == NULL)
        return status_new(ST_CANNOT_CONNECT_NOW, "the node waits for its cluster");
    TRY_RETURN(cluster_check_claim(p->cluster));
    TRY_RETURN(check_able(p));
    if (p->had_copies && nodes == 0)
        return STATUS_OK;
    st = ranges_check_copies(p->ranges, nodes);
    p->had_copies |= st_ok(st);
    return status_wrap(st, "the data waits for its copies");
}

status serve_ready(struct call *c)
{
    status st = check_ready(c->plane, call_number(c, "nodes", 0));

    if (st_ok(st))
        http_add_text(c->answer, "status", "ready");
    else
        http_problem(c->reply, 503, "not ready", "%s", status_message(st));
    st_clear(st);
    return STATUS_OK;
}

#define SQL_METRICS(X)                                                                             \
    X(GAUGE, sessions, "linera_sql_sessions", "Client connections.")                               \
    X(COUNTER, statements, "linera_sql_statements_total", "Statements run.")                       \
    X(COUNTER, errors, "linera_sql_errors_total", "Statements that failed.")                       \
    X(COUNTER, rows, "linera_sql_rows_total", "Rows returned or changed.")                         \
    X(GAUGE, memory_bytes, "linera_sql_memory_bytes", "Memory held by sessions and statements.")   \
    X(COUNTER, forwarded, "linera_sql_shipped_total",                                              \
      "Transactions that were forwarded to another node.")                                         \
    X(COUNTER, forwarded_lost, "linera_sql_shipped_lost_total",                                    \
      "Forwarded transactions whose node was lost.")                                               \
    X(COUNTER, hosted, "linera_sql_hosted_total",                                                  \
      "Transactions that other nodes have forwarded here.")                                        \
    X(COUNTER, replays_attempted, "linera_sql_replays_attempted_total",                            \
      "Transparent retries of a transaction after a conflict.")                                    \
    X(COUNTER, replays_succeeded, "linera_sql_replays_succeeded_total",                            \
      "Conflicts after which the transaction continued.")                                          \
    X(COUNTER, replays_diverged, "linera_sql_replays_diverged_total",                              \
      "Conflicts after which the client would have seen other results.")

#define TXN_METRICS(X)                                                                             \
    X(COUNTER, guard_waits, "linera_sql_adaptive_lock_waits_total", "Waits for an adaptive lock.") \
    X(COUNTER, guard_timeouts, "linera_sql_adaptive_lock_timeouts_total",                          \
      "Waits after which a statement continued without its adaptive lock.")

#define CREW_METRICS(X)                                                                            \
    X(COUNTER, pipelines, "linera_sql_parallel_scans_total",                                       \
      "Scans that were offered to other workers.")                                                 \
    X(COUNTER, repeated_morsels, "linera_sql_parallel_morsels_repeated_total",                     \
      "Parts of parallel scans whose result was dropped.")

#define DELEGATION_METRICS(X)                                                                      \
    X(COUNTER, fragments, "linera_sql_distributed_scans_total",                                    \
      "Scans that this node has distributed to the leaseholders.")                                 \
    X(COUNTER, repeated_tasks, "linera_sql_distributed_pieces_repeated_total",                     \
      "Remote tasks of these scans that were retried.")

struct sql_metrics {
    SQL_METRICS(METRIC_FIELD)
    CREW_METRICS(METRIC_FIELD)
    DELEGATION_METRICS(METRIC_FIELD)
    TXN_METRICS(METRIC_FIELD)
};

#define X(...) METRIC_DESC(struct sql_metrics, __VA_ARGS__)
static const struct metric_desc sql_descs[] = {SQL_METRICS(X) TXN_METRICS(X) CREW_METRICS(X)
                                                   DELEGATION_METRICS(X)};
#undef X

static const struct metric_desc statement_us_desc = {
    METRIC_HISTOGRAM, "linera_sql_statement_duration_us", "Time that a statement ran.", 0};

static void copy_shared_work(const struct sql_server *sql, struct sql_metrics *copy)
{
    const struct pool_member          *worker_pool = sql_server_background(sql)->worker_pool;
    const struct remote_read_counters *delegations = kv_remote_read_counters(sql_server_kv(sql));

#define X(kind, field, ...) copy->field.value = metric_get(&delegations->field);
    DELEGATION_METRICS(X)
#undef X
    if (worker_pool == NULL)
        return;
#define X(kind, field, ...)                                                                        \
    copy->field.value = metric_get(&worker_pool_counters(worker_pool)->field);
    CREW_METRICS(X)
#undef X
}

/* The server counts in plain fields. A copy of them is registered while the metrics are printed. */
static status print_metrics(struct call *c)
{
    struct gauges      *gauges = gauges_show(c->plane, c->arena);
    struct metrics     *m = c->plane->metrics;
    struct sql_counters n = {0};
    struct txn_stats    txns;
    struct sql_metrics  copy = {0};

    if (c->plane->sql != NULL) {
        sql_server_counters(c->plane->sql, &n);
#define X(kind, field, ...) copy.field.value = n.field;
        SQL_METRICS(X)
#undef X
        txn_system_stats(c->plane->txns, &txns);
#define X(kind, field, ...) copy.field.value = txns.field;
        TXN_METRICS(X)
#undef X
        copy_shared_work(c->plane->sql, &copy);
        metrics_add(m, sql_descs, ARRAY_LEN(sql_descs), &copy, NULL);
        metrics_add(m, &statement_us_desc, 1, n.statement_us, NULL);
    }
    findings_metric_show(c->plane);
    c->reply->code = 200;
    c->reply->content_type = "text/plain; version=0.0.4";
    metrics_print(m, &c->reply->body);
    metrics_remove(m, n.statement_us);
    metrics_remove(m, &copy);
    findings_metric_hide(c->plane);
    gauges_hide(gauges);
    return STATUS_OK;
}

status serve_metrics(struct call *c)
{
    if (c->plane->sql != NULL)
        sql_server_collect_reports(c->plane->sql);
    return print_metrics(c);
}

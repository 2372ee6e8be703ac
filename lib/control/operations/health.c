/* What load balancers and monitoring systems ask. */
#include "base/metrics.h"
#include "cluster/ranges.h"
#include "control/call.h"
#include "sql/session/session.h"

status serve_health(struct call *c)
{
    http_add_text(c->answer, "status", "ok");
    return STATUS_OK;
}

/* Until the data has its copies the loss of one node may be that of all. Once it had them, replicas
 * that are missing are no reason to send clients elsewhere: the doctor tells of them. */
static status check_ready(struct control_plane *p, uint64_t nodes)
{
    status st;

    if (p->is_stopping)
        return status_new(ST_ADMIN_SHUTDOWN, "the node is stopping");
    if (p->sql == NULL)
        return status_new(ST_CANNOT_CONNECT_NOW, "the node waits for its cluster");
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

static void print_sql_metrics(struct sql_server *sql, struct buf *out)
{
    struct sql_counters c;

    sql_server_counters(sql, &c);
    buf_printf(
        out,
        "# HELP sql_sessions Client connections.\n# TYPE sql_sessions gauge\nsql_sessions %llu\n"
        "# HELP sql_statements_total Statements run.\n# TYPE sql_statements_total "
        "counter\nsql_statements_total %llu\n"
        "# HELP sql_errors_total Statements that failed.\n# TYPE sql_errors_total "
        "counter\nsql_errors_total %llu\n"
        "# HELP sql_rows_total Rows returned or changed.\n# TYPE sql_rows_total "
        "counter\nsql_rows_total %llu\n"
        "# HELP sql_memory_bytes Memory held by sessions and statements.\n# TYPE sql_memory_bytes "
        "gauge\n"
        "sql_memory_bytes %llu\n"
        "# HELP sql_replays_attempted_total Tries to run a transaction again unseen after a "
        "conflict.\n# TYPE sql_replays_attempted_total counter\nsql_replays_attempted_total %llu\n"
        "# HELP sql_replays_succeeded_total Conflicts after which the transaction went on.\n"
        "# TYPE sql_replays_succeeded_total counter\nsql_replays_succeeded_total %llu\n"
        "# HELP sql_replays_diverged_total Conflicts after which the client would have seen other "
        "results.\n# TYPE sql_replays_diverged_total counter\nsql_replays_diverged_total %llu\n",
        (unsigned long long)c.sessions, (unsigned long long)c.statements,
        (unsigned long long)c.errors, (unsigned long long)c.rows,
        (unsigned long long)c.memory_bytes, (unsigned long long)c.replays_attempted,
        (unsigned long long)c.replays_succeeded, (unsigned long long)c.replays_diverged);
}

status serve_metrics(struct call *c)
{
    c->reply->code = 200;
    c->reply->content_type = "text/plain; version=0.0.4";
    metrics_print(c->plane->metrics, &c->reply->body);
    if (c->plane->sql != NULL)
        print_sql_metrics(c->plane->sql, &c->reply->body);
    return STATUS_OK;
}

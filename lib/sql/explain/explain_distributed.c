/* Where the steps of a distributed query have run, and what they have sent. The output calls a task
 * a "piece". */
#include "sql/exec/distributed/report.h"
#include "sql/explain/document.h"
#include "sql/explain/explain_internal.h"

/* Describes the work that was pushed down; NULL: none for this node. */
static const char *distributed_work(const struct op_stats *s)
{
    static const char *const by_top[] = {[TOP_ROWS] = "rows",
                                         [TOP_PARTIALS] = "partial aggregates",
                                         [TOP_FIRST] = "first rows of the sort"};

    if (s != NULL && s->tasks != NULL)
        return by_top[s->tasks->top];
    return s != NULL && s->in_tasks ? "in the pieces above" : NULL;
}

/* The counts would reveal rows that a policy hides. */
static const struct distributed_report *shown_report(const struct explain  *x,
                                                     const struct op_stats *s)
{
    return x->has_secrets ? NULL : s->tasks;
}

static int worker_count(const struct node_report *r)
{
    return __builtin_popcountll(r->workers);
}

static void put_node_line(struct buf *out, const struct node_report *r, bool is_gateway, int indent)
{
    buf_printf(out, "%*sNode %llu%s: pieces=%llu read=%llu", indent, "",
               (unsigned long long)r->node, is_gateway ? " (gateway)" : "",
               (unsigned long long)r->tasks, (unsigned long long)r->rows_read);
    if (!is_gateway)
        buf_printf(out, " received=%llu sent=%llu (%llukB)", (unsigned long long)r->rows_received,
                   (unsigned long long)r->rows_sent,
                   (unsigned long long)(r->bytes_sent + 1023) / 1024);
    else if (r->rows_received > 0)
        buf_printf(out, " received=%llu", (unsigned long long)r->rows_received);
    if (r->keys_probed > 0)
        buf_printf(out, " probed=%llu (%llukB)", (unsigned long long)r->keys_probed,
                   (unsigned long long)(r->bytes_probed + 1023) / 1024);
    if (worker_count(r) > 1)
        buf_printf(out, " workers=%d", worker_count(r));
    buf_append_cstr(out, r->has_failed ? " failed\n" : "\n");
}

void explain_distributed(struct explain *x, const struct plan_node *n, int indent)
{
    const struct op_stats           *s = explain_stats(x, n);
    const struct distributed_report *r;

    if (distributed_work(s) == NULL)
        return;
    buf_printf(x->out, "%*sDistributed: %s\n", indent, "", distributed_work(s));
    r = shown_report(x, s);
    if (r == NULL)
        return;
    for (size_t i = 0; i < r->node_count; i++)
        put_node_line(x->out, &r->nodes[i], r->nodes[i].node == r->gateway, indent + 2);
    if (r->retries > 0)
        buf_printf(x->out, "%*sPieces Repeated: %llu\n", indent + 2, "",
                   (unsigned long long)r->retries);
}

static void put_node_fields(struct document *d, const struct node_report *r, bool is_gateway)
{
    struct group node = document_open(d, NULL, "Node", '{');

    document_number(d, "Node", (double)r->node, 0);
    document_bool(d, "Gateway", is_gateway);
    document_bool(d, "Failed", r->has_failed);
    document_number(d, "Pieces", (double)r->tasks, 0);
    document_number(d, "Rows Read", (double)r->rows_read, 0);
    document_number(d, "Rows Received", (double)r->rows_received, 0);
    document_number(d, "Rows Sent", (double)r->rows_sent, 0);
    document_number(d, "Bytes Sent", (double)r->bytes_sent, 0);
    document_number(d, "Keys Probed", (double)r->keys_probed, 0);
    document_number(d, "Bytes Probed", (double)r->bytes_probed, 0);
    document_number(d, "Workers Used", worker_count(r), 0);
    document_close(d, node);
}

void explain_distributed_fields(struct explain *x, const struct plan_node *n, struct document *d)
{
    const struct op_stats           *s = explain_stats(x, n);
    const struct distributed_report *r;
    struct group                     nodes;

    if (distributed_work(s) == NULL)
        return;
    document_string(d, "Distributed", distributed_work(s));
    r = shown_report(x, s);
    if (r == NULL)
        return;
    document_number(d, "Pieces Repeated", (double)r->retries, 0);
    nodes = document_open(d, "Nodes", "Nodes", '[');
    for (size_t i = 0; i < r->node_count; i++)
        put_node_fields(d, &r->nodes[i], r->nodes[i].node == r->gateway);
    document_close(d, nodes);
}

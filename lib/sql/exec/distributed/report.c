#include "sql/exec/distributed/report.h"

struct node_report *report_of_node(struct distributed_report *r, uint64_t node, struct arena *a)
{
    size_t at = 0;

    while (at < r->node_count && r->nodes[at].node < node)
        at++;
    if (at == r->node_count || r->nodes[at].node != node) {
        ARENA_GROW(a, r->nodes, r->node_count, r->node_capacity);
        memmove(&r->nodes[at + 1], &r->nodes[at], (r->node_count++ - at) * sizeof *r->nodes);
        r->nodes[at] = (struct node_report){.node = node};
    }
    return &r->nodes[at];
}

void report_add(struct distributed_report *to, const struct distributed_report *from,
                struct arena *a)
{
    to->gateway = from->gateway;
    to->retries += from->retries;
    for (size_t i = 0; i < from->node_count; i++) {
        const struct node_report *n = &from->nodes[i];
        struct node_report       *sum = report_of_node(to, n->node, a);

        sum->tasks += n->tasks;
        sum->rows_read += n->rows_read;
        sum->rows_sent += n->rows_sent;
        sum->bytes_sent += n->bytes_sent;
        sum->rows_received += n->rows_received;
        sum->keys_probed += n->keys_probed;
        sum->bytes_probed += n->bytes_probed;
        sum->workers |= n->workers;
        sum->has_failed |= n->has_failed;
    }
}

/* lib/sql/exec/distributed/report.h: per-node statistics of a distributed operator, for EXPLAIN
 * ANALYZE. They live as long as the execution. */
#ifndef LINERA_SQL_EXEC_DISTRIBUTED_REPORT_H
#define LINERA_SQL_EXEC_DISTRIBUTED_REPORT_H

#include "sql/exec/distributed/fragment.h"

/* Network traffic includes that of tasks that were retried. */
struct node_report {
    uint64_t node;
    uint64_t tasks; /* whose rows were used */
    uint64_t rows_read;
    uint64_t rows_sent, bytes_sent; /* to the gateway */
    uint64_t rows_received;         /* of the right sides of joins */
    uint64_t keys_probed;           /* that its tasks have sent to other nodes */
    uint64_t bytes_probed;          /* of these keys and their matches */
    uint64_t workers;               /* a bit for each one that has run one of `tasks` */
    /* For the dispatcher. */
    unsigned running, window; /* calls in flight, and their limit if it is above 2 */
    bool     has_failed;      /* it gets no further task of this scan */
};

struct distributed_report {
    enum fragment_top   top;
    uint64_t            gateway;
    uint64_t            retries;
    struct node_report *nodes; /* sorted by id */
    size_t              node_count, node_capacity;
};

/* Adds the node if it is new, in `a`. Valid until the next call. */
struct node_report *report_of_node(struct distributed_report *r, uint64_t node, struct arena *a);
/* Add the counts of `from` to *to. */
void                report_add(struct distributed_report *to, const struct distributed_report *from,
                               struct arena *a);

#endif

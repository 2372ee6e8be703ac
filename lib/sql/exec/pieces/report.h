/* lib/sql/exec/pieces/report.h: where the pieces of an operator have run, for EXPLAIN ANALYZE. It lives
 * as long as the execution. */
#ifndef LINERA_SQL_EXEC_PIECES_REPORT_H
#define LINERA_SQL_EXEC_PIECES_REPORT_H

#include "sql/exec/pieces/fragment.h"

/* Rows and bytes that cross the network count also for pieces that were repeated. */
struct node_report {
    uint64_t node;
    uint64_t pieces; /* whose rows were used */
    uint64_t rows_read;
    uint64_t rows_sent, bytes_sent; /* to the gateway */
    uint64_t rows_received;         /* of the right sides of joins */
    uint64_t keys_probed;           /* that its pieces have sent to other nodes */
    uint64_t bytes_probed;          /* of these keys and of their partners */
    bool     has_failed;            /* it gets no further piece of this scan */
};

struct piece_report {
    enum fragment_top   top;
    uint64_t            gateway;
    uint64_t            retries;
    struct node_report *nodes; /* in the order of their ids */
    size_t              node_count, node_capacity;
};

/* Adds the node if it is new, in `a`. Valid until the next call. */
struct node_report *report_of_node(struct piece_report *r, uint64_t node, struct arena *a);

#endif

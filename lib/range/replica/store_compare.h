/* lib/range/replica/store_compare.h: the replica consistency check. It compares the replicas of a
 * range at one log index, while the range keeps serving. Any node can run it, with or without a
 * replica. */
#ifndef LINERA_RANGE_REPLICA_STORE_COMPARE_H
#define LINERA_RANGE_REPLICA_STORE_COMPARE_H

#include "range/replica/store.h"

enum { REPLICA_DIFFERENCES_MAX = 100 };

/* How a replica differs from most others; without a majority, from the leaseholder. */
struct replica_difference {
    enum replica_problem { REPLICA_KEY_MISSING, REPLICA_KEY_SURPLUS, REPLICA_KEY_WRONG } problem;
    uint64_t node_id, other_node_id;
    slice    key;
};

/* A replica that was not compared to the end. */
struct replica_failure {
    uint64_t         node_id;
    enum status_code code; /* CORRUPT: it is damaged */
    const char      *message;
};

struct comparison {
    uint64_t range_id;
    uint64_t nodes[REPLICAS_MAX]; /* the leaseholder first */
    size_t   node_count;
    slice    start, end;   /* the comparison also ends with the span of `start` */
    bool     with_meta;    /* also the range's descriptor and commit records */
    bool     is_last_span; /* for the caller: no later comparison concerns this range */

    /* Results. The caller zeroes them, except for failures that it already knows. */
    uint64_t                  keys;
    struct replica_difference differences[REPLICA_DIFFERENCES_MAX];
    size_t                 difference_count; /* at the maximum the rest of the range is skipped */
    struct replica_failure failures[REPLICAS_MAX];
    size_t                 failure_count;
    bool                   is_partial; /* the time limit was reached: `resume` is in this range */
    slice                  resume;     /* otherwise the end, which may be empty */
};

/* Compare for about a second at most; slices and texts of the results are in `a`. An error means
 * that nothing was compared, e.g. because the lease has moved. Must return before store_close(). */
status MAY_YIELD store_compare(struct store *s, struct arena *a, struct comparison *c) MUST_CHECK;

#endif

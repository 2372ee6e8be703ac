/* lib/cluster/ranges_internal.h: for the files that implement ranges.h. */
#ifndef LINERA_CLUSTER_RANGES_INTERNAL_H
#define LINERA_CLUSTER_RANGES_INTERNAL_H

#include "cluster/ranges.h"
#include "cluster/placement/allocator.h"
#include "cluster/ranges.pb-c.h"

enum { NODES_MAX = ALLOCATOR_NODES_MAX, RANGES_PATIENCE_US = 3 * 1000 * 1000 };

struct ranges {
    struct env       *env;
    struct rpc       *rpc;
    struct cluster   *cluster;
    struct store     *store;
    struct placement *placement;
    struct fiber     *scatterer; /* NULL, or one that may have ended */
    bool              is_scattering;
};

/* ---- ranges.c ---- */

/* Have the range's leader execute the request. Retries transient failures for a few seconds, and
 * then returns the last one. */
status MAY_YIELD ranges_request_change(struct ranges *r, const Cluster__RangeRequest *q) MUST_CHECK;

/* The WRONG_STATE error for a range without a leader. */
status ranges_no_leader(uint64_t range_id) MUST_CHECK;

/* ---- ranges_directory.c ---- */

/* Errors as rpc_call(). The answer is in `a`. */
status MAY_YIELD ranges_ask(struct ranges *r, struct arena *a, uint64_t node,
                            const Cluster__RangeRequest *q, uint64_t timeout_us,
                            Cluster__RangeAnswer **out) MUST_CHECK;

struct range_calls {
    struct range_call {
        uint64_t              node;
        bool                  is_skipped; /* by the next ranges_call() only */
        bool                  is_late;    /* a call has timed out, so later ones skip the node */
        Cluster__RangeAnswer *answer;     /* of the last ranges_call(); may be NULL */
    } * items;                            /* in order of node */
    size_t count;
};

/* One item for each other live node, in `a`. */
struct range_calls ranges_plan_calls(struct ranges *r, struct arena *a);
/* Send the request to the nodes concurrently. */
void MAY_YIELD     ranges_call(struct ranges *r, struct arena *a, struct range_calls c,
                               const Cluster__RangeRequest *q, uint64_t timeout_us);
/* Answer a request for a list, or for one range. */
void MAY_YIELD     ranges_serve_states(struct ranges *r, struct arena *a,
                                       const Cluster__RangeRequest *q, Cluster__RangeAnswer *out);

/* ---- ranges_health.c ---- */

/* The field `healthy` of the answer, in `a`. */
slice MAY_YIELD ranges_serve_survey(struct ranges *r, struct arena *a,
                                    const Cluster__RangeSurvey *q);

/* ---- ranges_relocate.c ---- */

/* Wait for the fiber of the last scatter, if there is one. */
void MAY_YIELD ranges_join_scatterer(struct ranges *r);

#endif

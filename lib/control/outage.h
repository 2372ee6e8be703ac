/* lib/control/outage.h: keys and regions that do not answer, for the doctor and the checks. */
#ifndef LINERA_CONTROL_OUTAGE_H
#define LINERA_CONTROL_OUTAGE_H

#include "cluster/membership.h"
#include "control/plane.h"
#include "rpc/rpc.h"

/* ---- keys of which no node that answers has a replica ---- */

struct gap {
    slice       start, end; /* an empty `end` is the end of all keys */
    const char *tables;     /* their names; NULL: none, or not known */
    bool        is_lost;    /* nodes were given up, and all others are live */
    bool        is_unused;  /* it is lost, and has neither a table nor the system's keys */
};

/* All in `a`. */
struct gap MAY_YIELD outage_judge_gap(const struct control_plane *p, struct arena *a, slice start,
                                      slice end);

struct gaps {
    struct gap *items;
    size_t      count, capacity;
};

/* Add the gaps of [start, end), in `a`, up to a hundred in all. An empty `end` is the end of all keys. A
 * split that is under way leaves a gap too. The errors are those of ranges_list(). */
status MAY_YIELD outage_add_gaps(const struct control_plane *p, struct arena *a, slice start,
                                 slice end, struct gaps *out) MUST_CHECK;

/* For the doctor. Each returns false if it has nothing to say; the texts are in `a`. */
bool outage_describe_gaps(struct arena *a, const struct gaps *gaps, const char **what,
                          const char **advice);
bool outage_describe_unused(const struct gaps *gaps, const char **what, const char **advice);

/* ---- regions ---- */

struct outage_nodes {
    const struct cluster_node *all;   /* in order of id */
    const enum rpc_presence   *found; /* of each: who is there, if it is silent */
    size_t                     count;
    uint64_t                   self;
};

/* Whether all nodes of some region are silent. */
bool outage_has_silent_region(const struct outage_nodes *nodes);
/* Says so only for the first node of such a region. */
bool outage_describe_region(struct arena *a, const struct outage_nodes *nodes,
                            const struct cluster_node *n, const char **what, const char **advice);

#endif

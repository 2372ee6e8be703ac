/* lib/control/autoscale/removal.h: the order in which a region's nodes leave, and how many must
 * stay. These are pure functions. */
#ifndef LINERA_CONTROL_AUTOSCALE_REMOVAL_H
#define LINERA_CONTROL_AUTOSCALE_REMOVAL_H

#include "cluster/membership.h"
#include "cluster/zones/zone_rule.h"

enum { REMOVALS_MAX = 32 }; /* in one decision; bounds the work in a large cluster */

struct removal_input {
    struct cluster_node     *nodes; /* of all regions, in order of id; leaving ones are ignored */
    size_t                   node_count;
    const struct zone_rule **rules;
    size_t                   rule_count;
    unsigned                 replicas; /* the setting range.replicas */
};

/* Whether the node is in the region, and is not leaving. */
bool                 removal_is_member(const struct cluster_node *n, const char *region);
/* The member that leaves next; NULL: the region is empty. If all hosts are pods of one StatefulSet
 * (NAME-0, NAME-1 ...), that is the highest ordinal. Otherwise it is the newest node. */
struct cluster_node *removal_next(const struct removal_input *in, const char *region);
/* The smallest size to which the region can shrink in that order, so that every rule can be met as
 * well as now, and up to three of its zones remain. It is at most REMOVALS_MAX below the current
 * size. Uses `a` for scratch memory. */
uint32_t removal_floor(const struct removal_input *in, struct arena *a, const char *region);

#endif

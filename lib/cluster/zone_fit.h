/* lib/cluster/zone_fit.h: how far a range is from its zone rule, and the next step towards it
 * (docs/design/22-placement.md). Pure, as allocator.h is. */
#ifndef LINERA_CLUSTER_ZONE_FIT_H
#define LINERA_CLUSTER_ZONE_FIT_H

#include "cluster/allocator.h"

/* Whether the functions below decide for the range: it has a rule, or has had one. */
bool zone_governs(const struct allocator_input *in);
/* The next change of replicas or of the lease. False: no step brings the range closer. */
bool zone_decide(const struct allocator_input *in, struct allocator_decision *out);

/* Whether the range fits as well when `to` takes the place and the role of `from`. */
bool   zone_allows_swap(const struct allocator_input *in, uint64_t from,
                        const struct allocator_node *to);
/* How little the rule wants the lease on the node; 0: most. */
size_t zone_lease_rank(const struct allocator_input *in, const struct allocator_node *n);

struct zone_violation {
    bool        is_must;
    bool        lacks_nodes; /* no move would help: it lasts until the nodes or the rule change */
    const char *field;       /* of the rule: "voters_in=region=eu:2" */
    const char *what;        /* "has 1 voter there" */
    const char *why;         /* it is still so */
};

enum { ZONE_VIOLATIONS_MAX = 2 * REPLICAS_MAX + 2 * ZONE_PLACES_MAX + 4 };

/* What the range lacks of in->rule, the musts first; returns how many. The texts are in `a`. */
size_t zone_list_violations(const struct allocator_input *in, struct arena *a,
                            struct zone_violation out[ZONE_VIOLATIONS_MAX]);

#endif

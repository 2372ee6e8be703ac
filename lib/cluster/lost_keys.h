/* lib/cluster/lost_keys.h: keys whose replicas were all on nodes that were given up. They never get a
 * range again, so whoever goes through all keys must pass over them (docs/design/09-failures.md). */
#ifndef LINERA_CLUSTER_LOST_KEYS_H
#define LINERA_CLUSTER_LOST_KEYS_H

#include "base/arena.h"
#include "cluster/membership.h"
#include "range/span.h"
#include "rpc/rpc.h"

struct lost_keys {
    struct kv_span *spans; /* in order of key */
    size_t          count, capacity;
};

/* All of them, in `a`. Asks nobody if no node was given up, and takes a second if keys are lost.
 * Errors of rpc_call(): a node that was not given up does not answer. OBJECT_IN_USE: ranges are
 * changing; ask again. */
status MAY_YIELD lost_keys_list(struct env *env, struct rpc *rpc, const struct cluster *c,
                                struct arena *a, struct lost_keys *out) MUST_CHECK;

/* Whether all keys of `span` are lost. */
bool lost_keys_cover(const struct lost_keys *lost, struct kv_span span);
/* Take the next part that is not lost off the front of *span, which has an end. False: none is left. */
bool lost_keys_take_part(const struct lost_keys *lost, struct kv_span *span, struct kv_span *part);

#endif

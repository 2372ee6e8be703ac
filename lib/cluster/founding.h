/* lib/cluster/founding.h: between a new store that waits in cluster_open() and an operator who
 * orders it to found the cluster. join.c has the rules.
 *
 *     waiting -> ordered -> founded, or waiting again with a refusal
 *     waiting, ordered -> joined */
#ifndef LINERA_CLUSTER_FOUNDING_H
#define LINERA_CLUSTER_FOUNDING_H

#include "env/env.h"

enum founding_state { FOUNDING_WAITING, FOUNDING_ORDERED, FOUNDING_FOUNDED, FOUNDING_JOINED };

/* Zeroed at first. */
struct founding {
    enum founding_state state;
    size_t              stores;       /* new ones that the last round has seen, this one included */
    bool                force;        /* of the order */
    char                refusal[400]; /* of the last order */
};

/* Order the store to found a cluster, and wait for its decision. WRONG_STATE: it is a node already,
 * another store is founding, or an address does not answer. `force` accepts the last. */
status MAY_YIELD founding_order(struct env *env, struct founding *f, bool force) MUST_CHECK;

#endif

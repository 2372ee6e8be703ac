/* lib/cluster/bootstrap.h: manual cluster bootstrap, like `cockroach init`. This is the state
 * shared by a new store that waits in cluster_open() and an operator who orders it to create the
 * cluster. join.c has the protocol.
 *
 *     waiting -> ordered -> done, or waiting again with a refusal
 *     waiting, ordered -> joined */
#ifndef LINERA_CLUSTER_BOOTSTRAP_H
#define LINERA_CLUSTER_BOOTSTRAP_H

#include "env/env.h"

enum bootstrap_state { BOOTSTRAP_WAITING, BOOTSTRAP_ORDERED, BOOTSTRAP_DONE, BOOTSTRAP_JOINED };

/* Initialise with zeroes. */
struct bootstrap {
    enum bootstrap_state state;
    /* New stores, including this one: those seen in the last round, and after the wait those that
     * agreed to bootstrap the cluster. */
    size_t               stores;
    bool                 force;        /* of the order */
    char                 refusal[400]; /* of the last order */
};

/* Order the store to bootstrap a cluster, and wait for its decision. WRONG_STATE: it is already a
 * node, another store is bootstrapping, or an address does not respond. `force` ignores the last
 * case. */
status MAY_YIELD bootstrap_order(struct env *env, struct bootstrap *f, bool force) MUST_CHECK;

#endif

/* lib/cluster/node_state.h: changes a node's state atomically with other writes. For a change on
 * its own, see cluster_change_node_state(). */
#ifndef LINERA_CLUSTER_NODE_STATE_H
#define LINERA_CLUSTER_NODE_STATE_H

#include "cluster/membership.h"
#include "txn/txn.h"

/* Lock the stored state and gossip it, so that cluster_node() is exact until `t` ends. `t` must not
 * have written that state. */
status MAY_YIELD node_state_lock(struct cluster *c, struct txn *t, uint64_t node_id) MUST_CHECK;
/* Write the state. It takes effect when a later transaction calls node_state_lock(). WRONG_STATE:
 * the node is decommissioned. */
status MAY_YIELD node_state_put(struct txn *t, uint64_t node_id, enum node_state state) MUST_CHECK;

#endif

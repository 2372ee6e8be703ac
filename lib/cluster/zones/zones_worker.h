/* lib/cluster/zones/zones_worker.h: a worker's own copy of the zone rules (env/worker.h). */
#ifndef LINERA_CLUSTER_ZONES_ZONES_WORKER_H
#define LINERA_CLUSTER_ZONES_ZONES_WORKER_H

#include "cluster/zones/zones.h"

/* Like zones_open(), on the worker whose transactions are `txns`. Close it before `primary`. */
status MAY_YIELD zones_open_for_worker(struct env *env, struct txn_system *txns,
                                       struct zones *primary, struct zones **out) MUST_CHECK;

/* Bring a worker's copy up to date with the store thread's. Does nothing on the store thread.
 * Accepts NULL. */
status MAY_YIELD zones_sync_worker(struct zones *z) MUST_CHECK;

/* The node's region; empty if it has none. A worker remembers the last result for 100 ms, because
 * each new row of a regional table needs it. Valid until the next yield. */
slice zones_region_of_node(struct zones *z, uint64_t node_id);

#endif

/* lib/control/monitor/latency.h: the matrix of round-trip times between all nodes, as measured by
 * each node. */
#ifndef LINERA_CONTROL_MONITOR_LATENCY_H
#define LINERA_CONTROL_MONITOR_LATENCY_H

#include "control/state.h"
#include "rpc/distance.h"

/* A row for each of the nodes, in their order. */
struct latency_row;

/* Query all live nodes concurrently; `nodes` must be in an arena. A node that does not respond in
 * time has an empty row. */
struct latency_row *MAY_YIELD latency_survey(const struct control_plane *p, struct arena *a,
                                             const struct cluster_node *nodes, size_t count);
/* From the node at that position to the node with that id; 0: not known. */
uint64_t latency_us(const struct latency_row *rows, size_t position, uint64_t node_id);
/* All that the node at that position has measured. */
const struct rpc_round_trip *latency_links(const struct latency_row *rows, size_t position,
                                           size_t *count);

#endif

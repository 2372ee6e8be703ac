/* lib/control/latency.h: the round trips between all nodes, as each of them has measured its own. */
#ifndef LINERA_CONTROL_LATENCY_H
#define LINERA_CONTROL_LATENCY_H

#include "control/state.h"

/* A row for each of the nodes, in their order. */
struct latency_row;

/* Ask all live nodes at once; `nodes` must be in an arena. One that does not answer in time has an
 * empty row. */
struct latency_row *MAY_YIELD latency_survey(const struct control_plane *p, struct arena *a,
                                             const struct cluster_node *nodes, size_t count);
/* From the node at that position to the node with that id; 0: not known. */
uint64_t latency_us(const struct latency_row *rows, size_t position, uint64_t node_id);

#endif

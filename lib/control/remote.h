/* lib/control/remote.h: the console's calls to other nodes: fetching their throughput, and
 * injecting faults.
 *
 * Each call also accepts this node's id. Errors are those of rpc_call(). */
#ifndef LINERA_CONTROL_REMOTE_H
#define LINERA_CONTROL_REMOTE_H

#include "control/faults.h"
#include "control/plane.h"
#include "control/monitor/throughput.h"

/* Start serving other nodes; p->rpc must be set. */
void           remote_start(struct control_plane *p);
/* Accepts a plane that was not started. */
void MAY_YIELD remote_stop(struct control_plane *p);

/* What a node may use; 0: unknown. */
struct remote_limits {
    uint64_t cores, memory_bytes, connections;
};

struct remote_slots {
    uint64_t              step_us, first;
    uint32_t              count;    /* at most THROUGHPUT_COARSE_SLOTS */
    uint64_t              owner_id; /* whose samples; 0: those of the queried node */
    struct remote_limits *limits;   /* receives those of the queried node; may be NULL */
};

/* Fill in out[i] for the slot `first + i`. The other items are unchanged. */
status MAY_YIELD remote_throughput(struct control_plane *p, uint64_t node_id,
                                   const struct remote_slots *slots, struct throughput_sample *out)
    MUST_CHECK;

/* UNDEFINED_OBJECT: that node runs without --chaos. Only the peers and `for_ms` of `f` are used. */
status MAY_YIELD remote_cut(struct control_plane *p, uint64_t node_id, const struct node_fault *f)
    MUST_CHECK;
status MAY_YIELD remote_heal(struct control_plane *p, uint64_t node_id) MUST_CHECK;
status MAY_YIELD remote_kill(struct control_plane *p, uint64_t node_id) MUST_CHECK;

#endif

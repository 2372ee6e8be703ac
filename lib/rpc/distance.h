/* lib/rpc/distance.h: the round-trip times to other nodes, and their regions
 * (docs/design/08-cluster.md). A node is nearby if its round trip is below RPC_NEAR_US, and
 * distant otherwise.
 *
 * The times come from the pings of connections. They decrease immediately, increase within four
 * pings, and are kept when a node is gone. Functions that do not yield accept NULL for `r`. */
#ifndef LINERA_RPC_DISTANCE_H
#define LINERA_RPC_DISTANCE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/status.h"

struct rpc;

enum {
    RPC_NEAR_US = 10 * 1000,           /* a node with a shorter round trip is nearby */
    RPC_DISTANCE_MAX_US = 1000 * 1000, /* longer round trips are capped to this */
};

/* The network's round-trip time to the node, without queueing and losses. 0: this node itself, or
 * never measured. */
uint64_t rpc_round_trip_us(const struct rpc *r, uint64_t node_id);
/* The same for a distant node, and 0 for a nearby one. Add a multiple of this to a timeout that
 * must grow with distance; a local cluster then keeps the base timeout. */
uint64_t rpc_distance_us(const struct rpc *r, uint64_t node_id);
/* The highest distance among the nodes that were not expelled. Takes constant time. */
uint64_t rpc_farthest_us(const struct rpc *r);
/* The highest round-trip time to a connected node. Takes linear time. */
uint64_t rpc_longest_round_trip_us(const struct rpc *r);
/* Whether a distant node has been silent for longer than packet loss explains. For nodes that
 * exchange no heartbeats with this one. Without rpc_expects_reports(), it must be suspected. */
bool     rpc_is_distant_and_silent(const struct rpc *r, uint64_t node_id);

/* The value of the tier "region", or else of the first tier. Points into `locality`. */
slice       locality_region(const char *locality);
/* Set the locality of a node, which may be this one; "" or NULL: it has none. */
void        rpc_set_locality(struct rpc *r, uint64_t node_id, const char *locality);
/* "": not known. Borrowed until the caller yields. */
const char *rpc_region(const struct rpc *r, uint64_t node_id);
/* Whether both nodes name the same region. */
bool        rpc_share_region(const struct rpc *r, uint64_t a, uint64_t b);
/* Whether that node and this one name different regions. If one names none: whether the node is
 * distant. */
bool        rpc_is_in_other_region(const struct rpc *r, uint64_t node_id);

struct rpc_round_trip {
    uint64_t node_id, us;
    uint32_t late_percent; /* of recent pings, which took as long as a retransmission */
};

/* The shortest round trip within this node's region, and the lowest share of late pings to any
 * node. If these are bad, the cause is at this node. 0: it has no such connection. */
struct rpc_round_trip rpc_best_links(const struct rpc *r);

/* ---- what other nodes have measured ---- */

/* Get the round-trip times from that node, which may be this one, to all nodes that it has
 * measured. Errors as rpc_call(). *count is 0 after an error. */
status MAY_YIELD rpc_ask_round_trips(struct rpc *r, uint64_t node_id, uint64_t deadline_us,
                                     struct arena *a, struct rpc_round_trip **out, size_t *count)
    MUST_CHECK;

/* ---- simulated distances, for tests on one machine ---- */

/* Data that this node sends to a node of such a region is delayed by half the round trip. */
struct rpc_distances {
    size_t count;
    struct {
        char     region[64];
        uint64_t round_trip_us;
    } to[16];
};

/* "us-east-1=60,eu-west-1=140", in milliseconds. INVALID_PARAMETER_VALUE. */
status rpc_parse_distances(const char *text, struct rpc_distances *out) MUST_CHECK;

#endif

/* lib/rpc/reachability.h: hints on whether another node is reachable, and so worth waiting for. */
#ifndef LINERA_RPC_REACHABILITY_H
#define LINERA_RPC_REACHABILITY_H

#include "rpc/rpc.h"

/* Whether that incarnation of a node has ended, or has sent nothing for `silence_us`. Only time in
 * which it is pinged once a second counts. A hint; false for this node. */
bool rpc_is_gone(const struct rpc *r, const struct rpc_peer *peer, uint64_t silence_us);

/* Connect to the node if necessary, and ping it within a second even if the connection is idle.
 * That updates rpc_is_connected() and rpc_measured(). Does nothing for this node. */
void rpc_ping_soon(struct rpc *r, uint64_t node_id);

/* Whether there is no connection to or from the node, after one has broken or could not be made.
 * A call would only wait for the next attempt. A hint; false for this node. */
bool rpc_is_down(const struct rpc *r, uint64_t node_id);

/* Whether the cluster's failure detector suspects the node, and this node has not heard from it
 * lately either. It also covers nodes without heartbeats to this one. A hint; accepts NULL. */
bool rpc_is_suspected(const struct rpc *r, uint64_t node_id);
/* Set that failure detector, which must not yield. NULL: no node is suspected. */
void rpc_set_detector(struct rpc *r, bool (*suspects)(void *ctx, uint64_t node_id), void *ctx);

/* Whether all nodes send to this one twice a second, so that a short silence is a sign of failure.
 * True at first. */
void rpc_expect_reports(struct rpc *r, bool expects);
bool rpc_expects_reports(const struct rpc *r);

/* The highest clock reading in a frame from the node, or 0. It may omit the frames that arrived
 * before this node started. */
hlc_ts rpc_clock_seen(const struct rpc *r, uint64_t node_id);

/* Whether this node has learned the address of any other node since it started. Any thread may call
 * it. Accepts NULL. */
bool rpc_has_peers(const struct rpc *r);

#endif

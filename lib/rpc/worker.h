/* lib/rpc/worker.h: connections between the workers of two nodes, which bypass both store threads.
 *
 * They carry calls of one method, and are only an optimization: a caller must be able to repeat
 * its call through the store thread. A worker dials the node's usual port and sends a preamble, at
 * which that store thread passes the connection to one of its workers. TLS, the hello and the
 * frames are as on any connection, so the calls of a worker's fibers share their writes.
 *
 * Only the store threads judge incarnations. A worker talks to the incarnation that its store
 * thread has met, and disconnects when that learns of a newer one. A node with injected network
 * faults or simulated distances has no such connections. */
#ifndef LINERA_RPC_WORKER_H
#define LINERA_RPC_WORKER_H

#include "rpc/rpc.h"

/* The connections of one worker. All functions are for that worker. */
struct rpc_worker;

/* The most connections that a worker dials, and that it accepts. */
enum { RPC_WORKER_LINKS_MAX = 16, RPC_WORKER_INBOUND_MAX = 32 };

/* The method, as in rpc_on_call(). Its handler runs on the worker. */
struct rpc_worker_service {
    enum rpc_method                   method;
    const ProtobufCMessageDescriptor *request, *answer;
    rpc_call_fn                      *fn;
    void                             *ctx;
};

/* `primary` is the store thread's instance. Does not yield. */
struct rpc_worker *rpc_worker_open(struct rpc *primary, struct rpc_worker_service service);
/* As rpc_stop(), which it must precede. Accepts NULL. */
void MAY_YIELD     rpc_worker_close(struct rpc_worker *w);
/* Call about once a second or more often: closes idle connections. Does not yield. */
void               rpc_worker_upkeep(struct rpc_worker *w);

/* Whether the worker is connected to the node. If not, this counts as demand for a connection,
 * which is made in the background. Requires RPC_VERSION_6. Does not yield. */
bool rpc_worker_reaches(struct rpc_worker *w, uint64_t node_id);

/* As rpc_call(), but fails with CONNECTION_REFUSED if there is no connection. A call that is not
 * answered by its deadline closes the connection, unless others were answered meanwhile. */
status MAY_YIELD rpc_worker_call(struct rpc_worker *w, uint64_t node_id,
                                 const ProtobufCMessage *request, uint64_t deadline_us,
                                 struct arena *arena, ProtobufCMessage **out) MUST_CHECK;

#endif

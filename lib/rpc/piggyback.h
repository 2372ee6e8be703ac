/* lib/rpc/piggyback.h: a one-way message that is added to a write which other traffic causes, so it
 * needs no system call and wakes no thread. It may travel on any connection between the two nodes.
 * So it may wait behind that connection's traffic, and arrive out of order. */
#ifndef LINERA_RPC_PIGGYBACK_H
#define LINERA_RPC_PIGGYBACK_H

#include "rpc/rpc.h"

/* Called before each small write to a node. Returns a message to add, which must stay valid until
 * the next call, or NULL. Must not yield, and needs RPC_VERSION_6 to return a message. */
typedef const ProtobufCMessage *rpc_piggyback_fn(void *ctx, uint64_t node_id);

/* The messages go to the method's handler, which must not yield for them. There is one source; NULL
 * removes it. */
void rpc_set_piggyback(struct rpc *r, enum rpc_method method, rpc_piggyback_fn *fn, void *ctx);

#endif

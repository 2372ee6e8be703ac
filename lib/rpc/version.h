/* lib/rpc/version.h: protocol versions: which releases a node talks to, and which messages it may
 * send. The numbers are cluster versions (cluster/version.h). */
#ifndef LINERA_RPC_VERSION_H
#define LINERA_RPC_VERSION_H

#include <stdbool.h>
#include <stdint.h>

struct rpc;

enum { RPC_VERSION_MIN = 5, RPC_VERSION_6, RPC_VERSION_MAX = RPC_VERSION_6 };

struct rpc_versions {
    uint32_t oldest; /* a peer that cannot speak this one is refused */
    uint32_t newest;
    uint32_t active; /* all nodes permanently support it: its formats may be stored and sent */
};

/* A connection of a version below `oldest` serves no further frame. Until the first call all
 * versions are spoken, and the newest is active. */
void     rpc_set_versions(struct rpc *r, struct rpc_versions versions);
/* Accepts NULL: a node in memory has the newest. */
uint32_t rpc_active_version(const struct rpc *r);

/* False if the node is known to support this node's newest version. */
bool rpc_may_be_older(const struct rpc *r, uint64_t node_id);

/* Whether messages of that version may be sent. */
static inline bool rpc_has_version(const struct rpc *r, uint32_t version)
{
    return rpc_active_version(r) >= version;
}

#endif

/* lib/rpc/absence.h: whether the node that has left something here may still come back for it. */
#ifndef LINERA_RPC_ABSENCE_H
#define LINERA_RPC_ABSENCE_H

#include "rpc/rpc.h"

/* Whether that life of a node has ended, or has sent nothing for so long. Nodes ping each other
 * once a second. A hint; false for this node. */
bool rpc_is_gone(const struct rpc *r, const struct rpc_peer *peer, uint64_t silence_us);

#endif

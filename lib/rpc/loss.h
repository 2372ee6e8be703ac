/* lib/rpc/loss.h: when a node was last declared lost. Gossip stores the time here, where any
 * thread can read it, like the cluster version (cluster/loss.h). */
#ifndef LINERA_RPC_LOSS_H
#define LINERA_RPC_LOSS_H

#include <stdint.h>

struct rpc;

void     rpc_note_loss(struct rpc *r, uint64_t wall_us);
/* Accepts NULL. */
uint64_t rpc_last_loss_us(const struct rpc *r);

#endif

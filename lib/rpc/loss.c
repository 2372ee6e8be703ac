#include "rpc/loss.h"

#include "rpc/rpc_internal.h"

void rpc_note_loss(struct rpc *r, uint64_t wall_us)
{
    if (wall_us > r->last_loss_us)
        r->last_loss_us = wall_us;
}

uint64_t rpc_last_loss_us(const struct rpc *r)
{
    return r != NULL ? r->last_loss_us : 0;
}

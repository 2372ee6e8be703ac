/* lib/rpc/vitals.h: a health probe that reads another node's disk latency and clock over a one-shot
 * connection. It works when regular connections do not: they adopt the sender's clock, which may
 * wait for a slow disk, and they refuse a clock that is too far off. */
#ifndef LINERA_RPC_VITALS_H
#define LINERA_RPC_VITALS_H

#include "rpc/rpc.h"

struct rpc_vitals {
    bool     is_known; /* false: no response */
    bool     clock_stopped;
    uint64_t sync_us;         /* env_disk_sync_us() */
    int64_t  clock_offset_us; /* its wall clock minus this one, +/- half the round trip */
    uint64_t round_trip_us;
};

struct rpc_vitals MAY_YIELD rpc_ask_vitals(struct rpc *r, const char *host, uint16_t port,
                                           uint64_t node_id, uint64_t deadline_us);

#endif

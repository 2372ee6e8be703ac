/* lib/forward/peers.h: the distance and health of the nodes to which a server may forward
 * transactions. All of it is a hint. A worker has to query the store thread, so it caches each
 * result briefly. */
#ifndef LINERA_FORWARD_PEERS_H
#define LINERA_FORWARD_PEERS_H

#include <stdbool.h>
#include <stdint.h>

struct env;
struct kv;

struct peer_facts {
    uint64_t node_id, distance_us; /* as rpc_distance_us() */
    bool     is_silent;
    bool     may_be_older; /* its release might answer a statement differently */
};

/* One per server. `known` starts zeroed. */
struct peers {
    struct env *env;
    struct kv  *kv;
    struct known_peer {
        struct peer_facts facts;
        uint64_t          until_us;
    } known[16];
};

struct peer_facts peers_facts(struct peers *p, uint64_t node_id);
/* Any other node that is not silent, preferably one that shares a range with this one; 0: none. */
uint64_t          peers_any(struct peers *p);

#endif

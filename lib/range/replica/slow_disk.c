#include "range/replica/slow_disk.h"

#include "env/disk_stall.h"
#include "raft/quorum.h"
#include "range/replica/store_internal.h"

bool store_has_slow_disk(const struct store *s, uint64_t node_id)
{
    return liveness_is_slow(s->live, node_id);
}

/* The disk delay of the fastest majority of these voters; 0 if no majority is reachable. */
static uint64_t quorum_delay_us(const struct replica *r, const uint64_t *ids, size_t count)
{
    const struct store *s = r->s;
    uint64_t            speeds[RAFT_MEMBERS_MAX], speed;

    for (size_t i = 0; i < count; i++) {
        uint64_t node_id = replica_node_of(r, ids[i]);
        bool     counts = node_id == s->o.node_id || liveness_is_reachable(s->live, node_id);

        speeds[i] = counts ? UINT64_MAX - liveness_disk_delay_us(s->live, node_id) : 0;
    }
    speed = quorum_reached(speeds, count);
    return speed != 0 ? UINT64_MAX - speed : 0;
}

uint32_t replica_disk_ticks(void *replica)
{
    const struct replica   *r = replica;
    const struct raft_conf *c = raft_conf(r->raft);
    uint64_t                own_us = env_disk_delay_us(r->s->env);
    uint64_t                incoming_us = quorum_delay_us(r, c->voters, c->voter_count);
    uint64_t                outgoing_us = quorum_delay_us(r, c->outgoing, c->outgoing_count);
    uint64_t                quorum_us = MAX(incoming_us, outgoing_us);

    return (uint32_t)(SYNCS_PER_COMMIT * MAX(own_us, quorum_us) / r->s->o.tick_us);
}

/* Relaying: a distant region receives each entry only once (docs/design/08-cluster.md).
 *
 *     leader  -- APPEND with entries, and a copy without them -->  relay  -- the copy, with entries -->  follower
 *     leader  <------------------------------- acknowledgements of both ---------------------------------
 *
 * Raft tolerates any loss, delay and duplication, so a failing relay costs only time. */
#include "range/replica/store_internal.h"

enum { DIRECT_US = 10 * 1000 * 1000 }; /* for a follower that its relay cannot reach */

static bool is_sent_directly(const struct store *s, uint64_t node_id)
{
    return (uint64_t)(uintptr_t)umap_get(&s->direct_until_s, node_id) >
           env_mono_us(s->env) / 1000000;
}

/* A relay that has died holds up its whole region, so it is dropped long before its support
 * ends. */
static bool may_relay(const struct store *s, uint64_t node_id)
{
    return liveness_is_reachable(s->live, node_id) && !is_sent_directly(s, node_id) &&
           liveness_silence_us(s->live, node_id) <
               s->o.support_us + rpc_distance_us(s->o.rpc, node_id) / 2 &&
           liveness_health(s->live, node_id) == PEER_ALIVE;
}

uint64_t relay_for(const struct replica *r, uint64_t node_id)
{
    const struct store        *s = r->s;
    const struct replica_desc *first = NULL;

    if (LIKELY(rpc_distance_us(s->o.rpc, node_id) == 0) || r->desc == NULL ||
        !rpc_is_in_other_region(s->o.rpc, node_id) || is_sent_directly(s, node_id))
        return node_id;
    /* Raft sends in the order of replica ids, so the message with the entries is the relay's
     * own. */
    for (size_t i = 0; i < r->desc->replica_count; i++) {
        const struct replica_desc *d = &r->desc->replicas[i];

        if ((first == NULL || d->replica_id < first->replica_id) &&
            (d->node_id == node_id ||
             (rpc_share_region(s->o.rpc, d->node_id, node_id) && may_relay(s, d->node_id))))
            first = d;
    }
    return first != NULL ? first->node_id : node_id;
}

static void pass_on(struct store *s, uint64_t from_node, Kv__RaftMessage message)
{
    Kv__RaftMessages m = KV__RAFT_MESSAGES__INIT, refusal = KV__RAFT_MESSAGES__INIT;
    uint64_t         to_node = message.to_node;

    message.to_node = message.n_copies = 0;
    m.from_node = from_node;
    m.messages = (Kv__RaftMessage *[]){&message};
    m.n_messages = 1;
    if (rpc_send(s->o.rpc, to_node, RPC_RAFT, &m.base) &&
        liveness_health(s->live, to_node) != PEER_SILENT)
        return;
    refusal.out_of_reach = &to_node;
    refusal.n_out_of_reach = 1;
    rpc_send(s->o.rpc, from_node, RPC_RAFT, &refusal.base);
}

void relay_pass_on(struct store *s, uint64_t from_node, const Kv__RaftMessage *m)
{
    if (m->to_node != 0)
        pass_on(s, from_node, *m);
    for (size_t i = 0; i < m->n_copies; i++) {
        Kv__RaftMessage copy = *m->copies[i];

        copy.entries = m->entries;
        copy.n_entries = m->n_entries;
        if (copy.to_node != 0)
            pass_on(s, from_node, copy);
    }
}

void relay_take_refusals(struct store *s, const Kv__RaftMessages *m)
{
    for (size_t i = 0; i < m->n_out_of_reach; i++) {
        uintptr_t until_s = (uintptr_t)(env_deadline(s->env, DIRECT_US) / 1000000);

        if (liveness_health(s->live, m->out_of_reach[i]) != PEER_UNKNOWN)
            umap_put(&s->direct_until_s, m->out_of_reach[i], (void *)until_s);
    }
}

/* Pings, which detect dead connections and measure round trips and clock offsets.
 *
 * The side that dialled pings once a second while the connection is in use. Idle connections share
 * a fixed rate, so a node with many of them pauses between their pings. A ping announces the pause
 * that may follow it, and the other side tolerates that much more silence. Any traffic ends the
 * pause. */
#include "env/disk_stall.h"
#include "rpc/reachability.h"
#include "rpc/rpc_internal.h"

enum {
    FIRST_PINGS = 4, /* have no pause: a distance is the minimum of several round trips */
    PAUSE_MAX_US = 600 * 1000 * 1000,
};

/* ---- the side that dialled ---- */

/* An occasional message, such as gossip, is followed by one ping and then by the next pause. */
static uint64_t next_pause_us(const struct channel *ch, uint64_t now_us)
{
    uint64_t interval_us = ch->rpc->links_up * (uint64_t)RPC_PING_US / RPC_IDLE_PINGS;
    bool     is_busy = ch->ping.is_used && now_us - ch->ping.sent_us < 2 * RPC_PING_US;

    if (interval_us <= RPC_PING_US || is_busy || umap_count(&ch->calls) > 0 ||
        ch->ping.count < FIRST_PINGS)
        return 0;
    /* The jitter spreads the pings of connections that were opened together. */
    return MIN(interval_us - RPC_PING_US + env_rand_below(ch->rpc->env, interval_us / 4),
               (uint64_t)PAUSE_MAX_US);
}

static uint64_t due_us(const struct pings *p)
{
    return p->count == 0 ? 0 : p->sent_us + RPC_PING_US + (p->is_used ? 0 : p->pause_us);
}

uint64_t ping_if_due(struct channel *ch)
{
    struct pings *p = &ch->ping;
    uint64_t      now_us;

    if (!ch->dialled)
        return 0;
    now_us = env_mono_us(ch->rpc->env);
    if (now_us >= due_us(p)) {
        Rpc__Ping m = RPC__PING__INIT;

        m.pause_us = p->pause_us = next_pause_us(ch, now_us);
        (void)channel_put(ch, FRAME_PING, 0, now_us, &m.base);
        p->count++;
        p->sent_us = now_us;
        p->expects_from_us = MIN(p->expects_from_us, now_us);
        p->is_used = false;
    }
    return due_us(p);
}

/* The ping's number is the time when it was sent. */
status ping_take_answer(struct channel *ch, const struct frame *f, slice payload)
{
    struct env       *env = ch->rpc->env;
    uint64_t          now_us = env_mono_us(env), round_trip_us = now_us - f->call;
    ProtobufCMessage *message;
    uint64_t          then_us;

    if (f->call > now_us)
        return status_new(ST_PROTOCOL_VIOLATION,
                          "received the answer to a ping that was never sent");
    arena_reset(ch->scratch);
    TRY_RETURN(
        message_unpack(&ch->rpc->types, &rpc__clock__descriptor, payload, ch->scratch, &message));
    if (ch->ping.pause_us > 0 && f->call == ch->ping.sent_us)
        ch->ping.expects_from_us = UINT64_MAX;
    metric_observe(&ch->metrics->round_trip_us, round_trip_us);
    if (ch->node == NULL || ch->class == RPC_CLASS_SNAPSHOT) /* bulk traffic delays its pings */
        return STATUS_OK;
    then_us = env_wall_us(env) - round_trip_us / 2;
    distance_note(ch->node, f->call, now_us);
    /* A ping that was retransmitted in one direction would look like a clock offset of half the
     * delay. */
    if (ch->node->measured && rpc_distance_us(ch->rpc, ch->node->id) > 0 &&
        round_trip_us > ch->node->trips.least_us * 3 / 2)
        return STATUS_OK;
    ch->node->measured = true;
    ch->node->round_trip_us = round_trip_us;
    ch->node->clock_offset_us = (int64_t)(((Rpc__Clock *)message)->wall_us - then_us);
    return STATUS_OK;
}

void rpc_ping_soon(struct rpc *r, uint64_t node_id)
{
    struct node    *n = umap_get(&r->nodes, node_id);
    struct channel *ch;

    if (n == NULL || node_id == r->self.node_id)
        return;
    link_want(&n->links[RPC_CLASS_RAFT]);
    ch = link_channel(&n->links[RPC_CLASS_RAFT]);
    if (ch == NULL)
        return;
    ch->ping.is_used = true;
    env_signal(r->env, &ch->work);
}

/* ---- the side that accepted ---- */

status ping_answer(struct channel *ch, const struct frame *f, slice payload)
{
    Rpc__Clock        clock = RPC__CLOCK__INIT;
    ProtobufCMessage *message;

    arena_reset(ch->scratch);
    TRY_RETURN(
        message_unpack(&ch->rpc->types, &rpc__ping__descriptor, payload, ch->scratch, &message));
    ch->ping.pause_us = MIN(((Rpc__Ping *)message)->pause_us, (uint64_t)PAUSE_MAX_US);
    clock.wall_us = env_wall_us(ch->rpc->env);
    if (channel_has_capacity(ch, FRAME_HEADER_SIZE))
        (void)channel_put(ch, FRAME_PONG, 0, f->call, &clock.base);
    return STATUS_OK;
}

/* ---- silence ---- */

/* When all disks become slow, the peer reads nothing until it has synced its clock's bound. */
bool ping_tolerates_silence(struct channel *ch)
{
    uint64_t limit_us = RPC_SILENCE_US + SYNCS_PER_WRITE * env_disk_delay_us(ch->rpc->env);

    if (ch->dialled && ch->ping.expects_from_us == UINT64_MAX)
        return true;
    if (!ch->dialled && umap_count(&ch->served) == 0)
        limit_us += ch->ping.pause_us;
    return ++ch->silence * (uint64_t)RPC_PING_US < limit_us;
}

uint64_t node_silence_us(const struct node *n)
{
    uint64_t now_us = env_mono_us(n->rpc->env), from_us = now_us;
    bool     is_pinged = false;

    for (int i = 0; i < RPC_CLASS_COUNT; i++) {
        const struct channel *ch = link_channel(&n->links[i]);

        if (i == RPC_CLASS_SNAPSHOT)
            continue;
        if (ch != NULL) {
            is_pinged = true;
            from_us = MIN(from_us, ch->ping.expects_from_us);
        } else if (n->links[i].failures > 1) { /* it could not be reconnected */
            from_us = 0;
        }
    }
    return now_us - MAX(n->heard_us, is_pinged ? from_us : 0);
}

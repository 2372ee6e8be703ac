/* Move reservations. A leaseholder decides from gossip that is seconds old, and all other
 * leaseholders decide concurrently. So before it moves anything, it requests a reservation from the
 * nodes that would gain and lose load. Each checks the move against its own statistics, which
 * include its other reservations. */
#include "cluster/placement/placement_internal.h"
#include "kv/forwarding.h"
#include "range/pb.h"

enum {
    ANSWER_US = 300 * 1000,
    EXPECT_US = 5 * 1000 * 1000, /* how long to expect a lease after its load history */
    RECENT_SAMPLES = 192,
    OLDER_SAMPLES = 64,
    TRACKED_MAX = 1 << 20,
    TEXT_SIZE_MAX = 256,
};

/* Clamp values from other nodes, so that their sums cannot overflow. */
static uint64_t bounded(uint64_t figure)
{
    return MIN(figure, UINT64_C(1) << 44);
}

/* ---- statistics and moves as messages ---- */

static Cluster__Figures *figures_pack(struct arena *a, const struct allocator_node *n)
{
    Cluster__Figures *m = ARENA_NEW(a, Cluster__Figures);

    cluster__figures__init(m);
    m->ranges = n->ranges;
    m->leases = n->leases;
    m->cpu_us = n->cpu_us;
    m->lasting_cpu_us = n->lasting_cpu_us;
    m->writes = n->writes;
    m->used = n->bytes_used;
    m->available = n->bytes_available;
    m->strained = n->strained;
    return m;
}

static void figures_unpack(const Cluster__Figures *m, struct allocator_node *n)
{
    n->ranges = bounded(m->ranges);
    n->leases = bounded(m->leases);
    n->cpu_us = bounded(m->cpu_us);
    n->lasting_cpu_us = bounded(m->lasting_cpu_us);
    n->writes = bounded(m->writes);
    n->bytes_used = m->used;
    n->bytes_available = m->available;
    n->strained = m->strained;
}

/* A move is sent as CPU time, because the two nodes may have different capacities. */
static Cluster__Move *move_pack(const struct gauge *g, struct arena *a,
                                const struct allocator_move *move)
{
    Cluster__Move *m = ARENA_NEW(a, Cluster__Move);

    cluster__move__init(m);
    m->motive = move->motive;
    m->replica = move->replica;
    m->lease = move->lease;
    m->cpu_us = gauge_cpu_of(g, move->cpu_us);
    m->lasting_cpu_us = gauge_cpu_of(g, move->lasting_cpu_us);
    m->writes = move->writes;
    m->bytes = move->bytes;
    return m;
}

static struct allocator_move move_unpack(const struct gauge *g, const Cluster__Move *m)
{
    return (struct allocator_move){
        .motive = m->motive <= MOTIVE_COUNT ? (enum allocator_motive)m->motive : MOTIVE_NEED,
        .replica = m->replica,
        .lease = m->lease,
        .cpu_us = bounded(gauge_load_of(g, bounded(m->cpu_us))),
        .lasting_cpu_us = bounded(gauge_load_of(g, bounded(m->lasting_cpu_us))),
        .writes = bounded(m->writes),
        .bytes = bounded(m->bytes)};
}

/* ---- the load history of a range ---- */

static Cluster__Sample *sample_pack(struct arena *a, const struct load_sample *s)
{
    Cluster__Sample *m = ARENA_NEW(a, Cluster__Sample);

    cluster__sample__init(m);
    m->key = pb_bytes(load_key_slice(&s->key));
    m->low = pb_bytes(load_key_slice(&s->low));
    m->high = pb_bytes(load_key_slice(&s->high));
    m->age_us = s->age_us;
    m->client = s->client;
    m->weight_us = s->weight_us;
    m->cost_us = s->cost_us;
    m->bytes = s->bytes;
    return m;
}

static void sample_unpack(const Cluster__Sample *m, struct load_sample *s)
{
    load_key_set(&s->key, pb_slice(m->key));
    load_key_set(&s->low, pb_slice(m->low));
    load_key_set(&s->high, pb_slice(m->high));
    s->age_us = bounded(m->age_us);
    s->client = m->client;
    s->weight_us = MIN(m->weight_us, (uint64_t)UINT32_MAX);
    s->cost_us = MAX(bounded(m->cost_us), (uint64_t)1);
    s->bytes = MIN(m->bytes, 1024 * s->cost_us);
}

/* Clocks differ between nodes, so times are sent as ages. 0 stays 0. */
static uint64_t age_of(uint64_t now_us, uint64_t at_us)
{
    return at_us != 0 ? now_us - at_us + 1 : 0;
}

static uint64_t time_of(uint64_t now_us, uint64_t age_us)
{
    return age_us != 0 ? now_us - MIN(age_us, now_us - 1) : 0;
}

static Cluster__LoadHistory *history_pack(struct placement *p, struct arena *a,
                                          const struct range_desc *d)
{
    const struct tracked_range *n = placement_track(p, d->id);
    Cluster__LoadHistory       *m = ARENA_NEW(a, Cluster__LoadHistory);
    struct load_sample         *samples =
        ARENA_ARRAY(a, struct load_sample, RECENT_SAMPLES + OLDER_SAMPLES);
    uint64_t now_us = env_mono_us(p->env);

    cluster__load_history__init(m);
    m->start = pb_bytes(arena_copy(a, d->start));
    m->end = pb_bytes(arena_copy(a, d->end));
    m->known_us = age_of(now_us, n->known_us);
    m->manual_us = age_of(now_us, n->manual_us);
    m->hold_us = n->held_until_us - MIN(n->held_until_us, now_us);
    m->moved_us = age_of(now_us, n->moved_us);
    m->moves = n->moves;
    m->last = arena_strdup(a, n->last != NULL ? n->last : "");
    m->n_samples = load_pick(p->load, d, true, samples, RECENT_SAMPLES);
    m->n_samples += load_pick(p->load, d, false, samples + m->n_samples, OLDER_SAMPLES);
    m->samples = ARENA_ARRAY(a, Cluster__Sample *, m->n_samples + 1);
    for (size_t i = 0; i < m->n_samples; i++)
        m->samples[i] = sample_pack(a, &samples[i]);
    return m;
}

static void adopt_history(struct placement *p, struct arena *a, uint64_t range_id,
                          const Cluster__LoadHistory *m)
{
    size_t                count = MIN(m->n_samples, (size_t)RECENT_SAMPLES + OLDER_SAMPLES);
    struct load_sample   *samples = ARENA_ARRAY(a, struct load_sample, count + 1);
    uint64_t              now_us = env_mono_us(p->env);
    struct range_info     info;
    struct tracked_range *n;

    if (umap_count(&p->tracked) >= TRACKED_MAX ||
        (store_range(p->o.store, range_id, &info) && info.leaseholder))
        return;
    n = placement_track(p, range_id);
    n->is_led = false;
    n->has_come = true;
    n->told_until_us = now_us + EXPECT_US;
    n->known_us = time_of(now_us, MAX(m->known_us, (uint64_t)1));
    n->manual_us = time_of(now_us, m->manual_us);
    n->held_until_us = now_us + MIN(m->hold_us, p->settings.window_us);
    n->moved_us = time_of(now_us, m->moved_us);
    n->moves = bounded(m->moves);
    placement_set_text(p, &n->last,
                       m->last[0] != '\0' && strlen(m->last) < TEXT_SIZE_MAX ? m->last : NULL);
    for (size_t i = 0; i < count; i++)
        sample_unpack(m->samples[i], &samples[i]);
    load_replace(p->load, store_range(p->o.store, range_id, &info) ? info.desc : NULL, samples,
                 count);
}

/* ---- serving ---- */

static bool agrees(struct placement *p, uint64_t range_id, const Cluster__Reservation *reservation)
{
    const struct allocator_node *self = placement_node(p, p->self);
    struct allocator_move        move = move_unpack(&p->gauge, reservation->move);
    struct allocator_node        other = {0};

    if (self == NULL || reservation->other == NULL)
        return false;
    figures_unpack(reservation->other, &other);
    if (!allocator_is_beneficial(&p->policy, &move, reservation->gains ? &other : self,
                                 reservation->gains ? self : &other))
        return false;
    if (reservation->gains && move.motive == MOTIVE_LOAD)
        p->gained_us = env_mono_us(p->env);
    return gauge_reserve(&p->gauge, range_id, &move, reservation->gains);
}

Cluster__ReservationAnswer *placement_consider(struct placement *p, struct arena *a,
                                               uint64_t                    range_id,
                                               const Cluster__Reservation *reservation)
{
    Cluster__ReservationAnswer  *out = ARENA_NEW(a, Cluster__ReservationAnswer);
    const struct allocator_node *self;

    cluster__reservation_answer__init(out);
    if (reservation->history != NULL)
        adopt_history(p, a, range_id, reservation->history);
    if (reservation->withdraws || reservation->move != NULL)
        gauge_withdraw(&p->gauge, range_id);
    out->agrees = reservation->move == NULL || agrees(p, range_id, reservation) ||
                  kv_is_planted(p->o.kv, PLACEMENT_BUG_AGREES);
    if ((self = placement_node(p, p->self)) != NULL)
        out->figures = figures_pack(a, self);
    return out;
}

/* ---- requesting ---- */

static bool ask(struct placement *p, struct arena *a, uint64_t node_id, uint64_t range_id,
                Cluster__Reservation *reservation)
{
    Cluster__RangeRequest             q = CLUSTER__RANGE_REQUEST__INIT;
    ProtobufCMessage                 *message = NULL;
    const Cluster__ReservationAnswer *answer;
    struct allocator_node            *n = placement_node(p, node_id);
    status                            st;

    if (n == NULL || !n->live)
        return false;
    q.range_id = range_id;
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_RESERVATION;
    q.reservation = reservation;
    st = rpc_call(p->o.rpc, node_id, RPC_RANGE_ADMIN, &q.base, env_deadline(p->env, ANSWER_US), a,
                  &cluster__range_answer__descriptor, &message);
    answer = st_ok(st) ? ((Cluster__RangeAnswer *)message)->reservation : NULL;
    st_clear(st);
    if (answer != NULL && answer->figures != NULL && (n = placement_node(p, node_id)) != NULL) {
        figures_unpack(answer->figures, n);
        placement_keep(p, n);
    }
    return answer != NULL && answer->agrees;
}

static bool ask_about(struct placement *p, uint64_t range_id, const struct allocator_move *move,
                      uint64_t node_id, const struct allocator_node *other, bool gains)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    Cluster__Reservation        reservation = CLUSTER__RESERVATION__INIT;

    if (other == NULL)
        return false;
    reservation.move = move_pack(&p->gauge, a, move);
    reservation.other = figures_pack(a, other);
    reservation.gains = gains;
    return ask(p, a, node_id, range_id, &reservation);
}

static void withdraw_from(struct placement *p, uint64_t range_id, uint64_t node_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    Cluster__Reservation        reservation = CLUSTER__RESERVATION__INIT;

    reservation.withdraws = true;
    (void)ask(p, a, node_id, range_id, &reservation);
}

/* Each node receives the other's statistics from before the move. The gaining node gets the count
 * that the losing node has just returned. With stale counts, both could agree to a move that is
 * later reversed. */
static bool reserve_replica_move(struct placement *p, uint64_t range_id,
                                 const struct allocator_decision *d)
{
    const struct allocator_node *known = placement_node(p, d->from);
    struct allocator_node        from;

    if (known == NULL)
        return false;
    from = *known;
    if (!ask_about(p, range_id, &d->move, d->from, placement_node(p, d->to), false))
        return false;
    if ((known = placement_node(p, d->from)) != NULL)
        from.ranges = known->ranges + 1;
    if (ask_about(p, range_id, &d->move, d->to, &from, true))
        return true;
    withdraw_from(p, range_id, d->from);
    return false;
}

/* If the lease moves, this node is the losing one, even if the new replica replaces a follower. */
bool reserve_move(struct placement *p, uint64_t range_id, const struct allocator_decision *d,
                  uint64_t lease_cpu_us)
{
    struct allocator_move loss = d->move;

    if (!d->move.lease)
        return reserve_replica_move(p, range_id, d);
    if (!ask_about(p, range_id, &d->move, d->to, placement_node(p, p->self), true))
        return false;
    loss.replica = false;
    loss.cpu_us = lease_cpu_us;
    loss.writes = loss.bytes = 0;
    (void)gauge_reserve(&p->gauge, range_id, &loss, false);
    return true;
}

void cancel_reservation(struct placement *p, uint64_t range_id, const struct allocator_decision *d)
{
    if (d->move.lease)
        gauge_withdraw(&p->gauge, range_id);
    else
        withdraw_from(p, range_id, d->from);
    withdraw_from(p, range_id, d->to);
}

void send_load_history(struct placement *p, uint64_t range_id, uint64_t node_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    Cluster__Reservation        reservation = CLUSTER__RESERVATION__INIT;
    struct range_info           info;

    if (!p->is_active || node_id == p->self || !store_range(p->o.store, range_id, &info))
        return;
    reservation.history = history_pack(p, a, info.desc);
    (void)ask(p, a, node_id, range_id, &reservation);
}

void placement_hold(struct placement *p, uint64_t range_id, uint64_t to, bool is_brief)
{
    uint64_t          nodes[REPLICAS_MAX + 1];
    size_t            count = 0;
    struct range_info info;

    if (!store_range(p->o.store, range_id, &info) || !info.leaseholder)
        return;
    if (is_brief)
        placement_track(p, range_id)->held_until_us = env_deadline(p->env, p->settings.window_us);
    else
        placement_track(p, range_id)->manual_us = env_mono_us(p->env);
    for (size_t i = 0; i < info.desc->replica_count; i++)
        nodes[count++] = info.desc->replicas[i].node_id;
    if (to != 0 && range_desc_on_node(info.desc, to) == NULL)
        nodes[count++] = to;
    for (size_t i = 0; i < count; i++)
        send_load_history(p, range_id, nodes[i]);
}

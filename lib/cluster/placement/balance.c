/* The allocator's rules 5 and later: optional moves that improve balance and locality. */
#include "base/search.h"
#include "cluster/placement/allocator_internal.h"
#include "cluster/zones/zone_fit.h"

enum {
    ABOVE_PERCENT = 115,  /* of the mean CPU: above this, a node is overloaded */
    FAIR_PERCENT = 120,   /* ... but a move may bring its target up to this */
    CLEAR_PERCENT = 130,  /* below this an excess may be chance, and a node keeps its only lease */
    FULL_US = 650000,     /* a mean load: see allocator_is_full() */
    GATHER_US = 650000,   /* up to this load a node attracts ranges that are used together */
    SMALL_PARTS = 50,     /* a load below mean / SMALL_PARTS is not worth a move */
    WRITES_PERCENT = 125, /* of the mean */
    WRITES_MIN = 1000,    /* fewer writes are not balanced ... */
    BUSY_WRITES_MIN = 10, /* ... unless the cluster is busy */
    FEW_WRITES_PERCENT = 175, /* for such low rates, which vary more */
    FILL_POINTS = 10,         /* percentage points by which disk usage may differ */
    BYTES_MIN = 1 << 20,
    BYTES_CHEAP = 32 << 20, /* a range up to this size is cheap to copy */
    GIVING_PERCENT = 85,    /* of the mean number of ranges */
    SPREAD_MIN = 2,         /* nodes may differ by this many ranges or leases ... */
    SPREAD_PERCENT = 5,     /* ... or by this fraction of their count */
};

/* ---- statistics ---- */

void allocator_survey(struct allocator_policy *p, const struct allocator_node *nodes, size_t count)
{
    uint64_t active = 0, cpu_us = 0, lasting_cpu_us = 0, writes = 0, ranges = 0;

    for (const struct allocator_node *n = nodes; n < nodes + count; n++) {
        if (!is_active(n) || n->outlier)
            continue;
        active++;
        cpu_us += n->cpu_us;
        lasting_cpu_us += n->lasting_cpu_us;
        writes += n->writes;
        ranges += n->ranges;
    }
    active = MAX(active, (uint64_t)1);
    p->mean_cpu_us = cpu_us / active;
    p->mean_lasting_cpu_us = lasting_cpu_us / active;
    p->mean_writes = writes / active;
    /* A node below the mean that gave a range could need one back. But in a large cluster, a new
     * node is filled by its neighbors, which must give more than their surplus. */
    p->giving_ranges = active > COPYSETS_SMALL_CLUSTER ? ranges / active * GIVING_PERCENT / 100
                                                       : (ranges + active - 1) / active;
}

bool allocator_is_full(const struct allocator_policy *p)
{
    return p->mean_cpu_us >= FULL_US;
}

bool allocator_is_above(const struct allocator_policy *p, const struct allocator_node *n)
{
    return n->cpu_us >= p->busy_cpu_us && n->cpu_us > p->mean_cpu_us * ABOVE_PERCENT / 100;
}

bool allocator_is_clearly_above(const struct allocator_policy *p, const struct allocator_node *n)
{
    return n->cpu_us > p->mean_cpu_us * CLEAR_PERCENT / 100 ||
           n->lasting_cpu_us > p->mean_lasting_cpu_us * ABOVE_PERCENT / 100;
}

bool allocator_is_overloaded(const struct allocator_policy *p, const struct allocator_node *n)
{
    return n->strained && allocator_is_above(p, n);
}

static void shift(uint64_t *figure, uint64_t by, bool gains)
{
    *figure = gains ? *figure + by : *figure - MIN(*figure, by);
}

void allocator_count(struct allocator_node *n, const struct allocator_move *m, bool gains)
{
    shift(&n->ranges, m->replica, gains);
    shift(&n->leases, m->lease, gains);
    shift(&n->cpu_us, m->cpu_us, gains);
    shift(&n->lasting_cpu_us, m->lasting_cpu_us, gains);
    shift(&n->writes, m->writes, gains);
    if (n->bytes_available > m->bytes && n->bytes_used > (gains ? 0 : m->bytes)) {
        shift(&n->bytes_used, m->bytes, gains);
        shift(&n->bytes_available, m->bytes, !gains);
    }
}

/* ---- whether a move is beneficial ---- */

/* The threshold scales down, because a node with a thousand equal ranges has only small ones to
 * shed. */
static bool matters(const struct allocator_policy *p, const struct allocator_move *m,
                    const struct allocator_node *from)
{
    return m->cpu_us > MIN(p->mean_cpu_us / SMALL_PARTS, from->cpu_us / (4 * from->ranges + 1));
}

/* The target must stay below the source's current load by a quarter of the move. Estimates are
 * imprecise, and a move that only swaps the two nodes' roles would be reversed. A move also must
 * not transfer most of an overload, or the range would bounce between nodes and never be split. */
static bool relieves(const struct allocator_policy *p, const struct allocator_move *m,
                     const struct allocator_node *from, const struct allocator_node *to)
{
    uint64_t after_us = to->cpu_us + m->cpu_us;

    return to->cpu_us < p->mean_cpu_us && after_us + m->cpu_us / 4 <= from->cpu_us &&
           (after_us + m->cpu_us <= from->cpu_us ||
            after_us <= p->mean_cpu_us * FAIR_PERCENT / 100);
}

static bool has_cpu_for(const struct allocator_policy *p, const struct allocator_move *m,
                        const struct allocator_node *to)
{
    return m->cpu_us <= p->mean_cpu_us / SMALL_PARTS / SMALL_PARTS ||
           to->cpu_us + m->cpu_us <= MAX(p->mean_cpu_us, p->busy_cpu_us) ||
           (!m->lease && allocator_is_full(p));
}

static uint64_t writes_min(const struct allocator_policy *p)
{
    return p->balance_load && p->mean_cpu_us >= p->busy_cpu_us ? BUSY_WRITES_MIN : WRITES_MIN;
}

static bool has_writes_for(const struct allocator_policy *p, const struct allocator_move *m,
                           const struct allocator_node *to)
{
    return m->writes == 0 || to->writes + m->writes <= MAX(p->mean_writes, writes_min(p));
}

static bool has_space_for(const struct allocator_move *m, const struct allocator_node *from,
                          const struct allocator_node *to)
{
    return m->bytes < BYTES_MIN || allocator_fill_percent(to, 2 * m->bytes) <=
                                       allocator_fill_percent(from, 0) + FILL_POINTS / 2;
}

static bool writes_much(const struct allocator_policy *p, const struct allocator_node *n)
{
    unsigned percent = n->writes > WRITES_MIN ? WRITES_PERCENT : FEW_WRITES_PERCENT;

    return n->writes > MAX(p->mean_writes * percent / 100, writes_min(p));
}

/* Whether moving one from a node with `many` to one with `few` is worth it. */
static bool is_uneven(uint64_t many, uint64_t few)
{
    return many > few + MAX((uint64_t)SPREAD_MIN, many * SPREAD_PERCENT / 100);
}

/* A quick check that needs only the source node. */
static bool would_give(const struct allocator_policy *p, const struct allocator_move *m,
                       const struct allocator_node *from)
{
    switch (m->motive) {
    case MOTIVE_LOAD:
        return allocator_is_overloaded(p, from) && matters(p, m, from);
    case MOTIVE_SPACE:
        return m->bytes >= BYTES_MIN && allocator_fill_percent(from, 0) > FILL_POINTS;
    case MOTIVE_WRITES:
        return writes_much(p, from) && m->writes > 0;
    case MOTIVE_COUNT:
        return !m->replica || from->ranges >= p->giving_ranges;
    default:
        return true;
    }
}

bool allocator_is_beneficial(const struct allocator_policy *p, const struct allocator_move *m,
                             const struct allocator_node *from, const struct allocator_node *to)
{
    if (!would_give(p, m, from))
        return false;
    switch (m->motive) {
    case MOTIVE_PARTNER:
        return to->cpu_us + m->cpu_us <= GATHER_US;
    case MOTIVE_LOAD:
        return relieves(p, m, from, to) && (m->lease || !allocator_is_full(p));
    case MOTIVE_SPACE:
        return allocator_fill_percent(from, 0) >
                   allocator_fill_percent(to, 2 * m->bytes) + FILL_POINTS &&
               has_cpu_for(p, m, to) && has_writes_for(p, m, to);
    case MOTIVE_WRITES:
        return has_writes_for(p, m, to) && has_cpu_for(p, m, to) && has_space_for(m, from, to);
    case MOTIVE_COUNT:
        return (m->replica ? is_uneven(from->ranges, to->ranges)
                           : is_uneven(from->leases, to->leases)) &&
               has_cpu_for(p, m, to) && has_writes_for(p, m, to) && has_space_for(m, from, to);
    default:
        return true;
    }
}

/* ---- choosing nodes ---- */

static struct allocator_move move_of(const struct allocator_input *in, enum allocator_motive motive,
                                     bool replica, bool lease)
{
    const struct allocator_load *l = &in->load;

    return (struct allocator_move){
        .motive = motive,
        .replica = replica,
        .lease = lease,
        .cpu_us = (replica ? l->replica_cpu_us : 0) + (lease ? l->lease_cpu_us : 0),
        .lasting_cpu_us = lease ? l->lasting_cpu_us : 0,
        .writes = replica ? l->writes : 0,
        .bytes = replica ? l->bytes : 0,
    };
}

/* The statistic that the move is meant to balance. */
static uint64_t figure_of(const struct allocator_move *m, const struct allocator_node *n)
{
    switch (m->motive) {
    case MOTIVE_SPACE:
        return allocator_fill_percent(n, 0);
    case MOTIVE_WRITES:
        return n->writes;
    case MOTIVE_COUNT:
        return m->replica ? n->ranges : n->leases;
    default:
        return n->cpu_us;
    }
}

/* NULL if the replica is the leaseholder's, which moves only after its lease, or if its node is
 * unresponsive. */
static const struct allocator_node *follower_at(const struct allocator_input *in, size_t i)
{
    const struct allocator_node *n = find_node(in, in->range->replicas[i].node_id);

    return n != NULL && n->live && n->id != in->leaseholder ? n : NULL;
}

static bool keeps_domains(const struct allocator_input *in, const struct allocator_node *from,
                          const struct allocator_node *to)
{
    return allocator_locality_overlap(in, to, from->id) <=
               allocator_locality_overlap(in, from, from->id) &&
           zone_allows_swap(in, from->id, to);
}

/* The busiest follower that `to` can replace, or NULL. */
static const struct allocator_node *follower_to_replace(const struct allocator_input *in,
                                                        const struct allocator_node  *to)
{
    const struct allocator_node *best = NULL;

    if (in->range->replica_count == 1)
        return NULL;
    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct allocator_node *n = follower_at(in, i);

        if (n != NULL && allocator_votes(in, n->id) && keeps_domains(in, n, to) &&
            (best == NULL || n->cpu_us > best->cpu_us))
            best = n;
    }
    return best;
}

static bool suits(const struct allocator_input *in, const struct allocator_move *m,
                  const struct allocator_node *from, const struct allocator_node *to)
{
    if (!is_active(to) || to == from || is_disk_full(to) ||
        !allocator_is_beneficial(&in->policy, m, from, to))
        return false;
    if (m->lease && (zone_lease_rank(in, to) > zone_lease_rank(in, from) ||
                     (to->outlier && m->motive != MOTIVE_PIN)))
        return false;
    if (!m->replica)
        return allocator_votes(in, to->id);
    if (!allocator_can_take(in, to) || allocator_has_absent_replica(in))
        return false;
    return m->lease ? (in->range->replica_count == 1 && zone_allows_swap(in, from->id, to)) ||
                          follower_to_replace(in, to) != NULL
                    : keeps_domains(in, from, to);
}

static const struct allocator_node *find_target(const struct allocator_input *in,
                                                const struct allocator_move  *m,
                                                const struct allocator_node  *from,
                                                bool                          only_neighbors)
{
    const struct allocator_node *best = NULL;
    uint64_t                     best_rank = UINT64_MAX;
    size_t                       count = m->replica ? in->node_count : in->range->replica_count;

    if (!would_give(&in->policy, m, from))
        return NULL;
    for (size_t i = 0; i < count; i++) {
        const struct allocator_node *n = m->replica ? &in->nodes[i] : follower_at(in, i);
        uint64_t rank = n != NULL ? allocator_rank(in, n, figure_of(m, n)) : UINT64_MAX;

        if (rank < best_rank && suits(in, m, from, n) &&
            (!only_neighbors || allocator_non_neighbors(in, n, from->id) == 0)) {
            best = n;
            best_rank = rank;
        }
    }
    return best;
}

/* Why the lease must not be moved for balance; NULL if it may be. */
static const char *why_lease_is_bound(const struct allocator_input *in)
{
    if (in->policy.pinned != 0)
        return in->policy.pinned == in->leaseholder
                   ? "range.pin_leases names this node"
                   : "range.pin_leases names a node that cannot take the lease";
    if (in->policy.follow_clients && in->load.client == in->leaseholder)
        return "its clients are at this node";
    if (in->load.is_tied && (in->policy.keeps_ties || !in->policy.is_saturated))
        return "its transactions also use other ranges of this node";
    return NULL;
}

/* ---- copysets ---- */

static bool is_neighbor_of_all(const struct allocator_input *in, uint64_t id, const uint64_t *nodes,
                               size_t count)
{
    while (count > 0 && copysets_are_neighbors(in->copysets, id, nodes[count - 1]))
        count--;
    return count == 0;
}

/* The replicas that stay, which are all neighbors. Newer ones have precedence, so a range follows a
 * replica that has moved to another copyset. A lease that must stay has precedence over all. */
static size_t list_staying(const struct allocator_input *in, uint64_t nodes[REPLICAS_MAX + 1])
{
    size_t count = 0;

    if (why_lease_is_bound(in) != NULL)
        nodes[count++] = in->leaseholder;
    for (size_t i = in->range->replica_count; i-- > 0;) {
        if (is_neighbor_of_all(in, in->range->replicas[i].node_id, nodes, count))
            nodes[count++] = in->range->replicas[i].node_id;
    }
    return count;
}

/* The next move that brings the replicas into one copyset. Each such move adds a replica that
 * stays, so they end. The leaseholder's replica moves last. Returns the target; NULL: there is no
 * move. */
static const struct allocator_node *next_gathering(const struct allocator_input *in,
                                                   const struct allocator_node **from)
{
    const struct allocator_node *best = NULL;
    uint64_t                     staying[REPLICAS_MAX + 1], best_rank = UINT64_MAX;
    size_t                       count = list_staying(in, staying);

    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct allocator_node *n = find_node(in, in->range->replicas[i].node_id);

        if (n == NULL || u64s_contain(staying, count, n->id))
            continue;
        for (const struct allocator_node *to = in->nodes; to < in->nodes + in->node_count; to++) {
            uint64_t rank =
                allocator_rank(in, to, to->ranges) + ((uint64_t)(n->id == in->leaseholder) << 62);

            if (rank < best_rank && is_neighbor_of_all(in, to->id, staying, count) &&
                allocator_can_take(in, to) && keeps_domains(in, n, to)) {
                *from = n;
                best = to;
                best_rank = rank;
            }
        }
    }
    return best;
}

/* Like a replica change, this puts the new replica last. */
static void swap_replica(struct range_desc *d, uint64_t from, uint64_t to)
{
    size_t              at = (size_t)(range_desc_on_node(d, from) - d->replicas);
    struct replica_desc r = {.node_id = to, .type = d->replicas[at].type};

    memmove(&d->replicas[at], &d->replicas[at + 1], (d->replica_count - at - 1) * sizeof r);
    d->replicas[d->replica_count - 1] = r;
}

/* A replica that leaves its copyset takes the others along. Each of those moves must be beneficial
 * too, or another range would move in the opposite direction. */
static bool may_others_follow(const struct allocator_input *in, const struct allocator_move *m,
                              const struct allocator_node *from, const struct allocator_node *to)
{
    struct range_desc      range = *in->range;
    struct allocator_input after = *in;

    after.range = &range;
    if (why_lease_is_bound(in) != NULL)
        return false;
    for (size_t i = 0; i < range.replica_count && to != NULL; i++) {
        if (!allocator_is_beneficial(&in->policy, m, from, to))
            return false;
        swap_replica(&range, from->id, to->id);
        to = next_gathering(&after, &from);
    }
    return true;
}

static const struct allocator_node *best_target(const struct allocator_input *in,
                                                const struct allocator_move  *m,
                                                const struct allocator_node  *from)
{
    const struct allocator_node *to = find_target(in, m, from, false);

    if (to == NULL || m->lease || allocator_non_neighbors(in, to, from->id) == 0 ||
        may_others_follow(in, m, from, to))
        return to;
    return find_target(in, m, from, true);
}

/* ---- the rules ---- */

/* If the lease moves to a node without a replica, the new replica replaces a follower or the only
 * replica. */
static bool decide(const struct allocator_input *in, const struct allocator_move *m,
                   const struct allocator_node *from, const struct allocator_node *to,
                   const char *reason, struct allocator_decision *out)
{
    if (to == NULL)
        return false;
    if (m->replica && m->lease && follower_to_replace(in, to) != NULL)
        from = follower_to_replace(in, to);
    out->action = m->replica ? ALLOCATOR_CHANGE_REPLICAS : ALLOCATOR_MOVE_LEASE;
    out->from = from->id;
    out->to = to->id;
    out->adds_non_voter = m->replica && !allocator_votes(in, from->id);
    out->move = *m;
    out->reason = reason;
    return true;
}

static bool send_lease(const struct allocator_input *in, enum allocator_motive motive, uint64_t id,
                       const char *reason, struct allocator_decision *out)
{
    const struct allocator_node *holder = find_node(in, in->leaseholder), *to = find_node(in, id);
    struct allocator_move m = move_of(in, motive, range_desc_on_node(in->range, id) == NULL, true);

    return suits(in, &m, holder, to) && decide(in, &m, holder, to, reason, out);
}

static bool spread_lease(const struct allocator_input *in, enum allocator_motive motive,
                         const char *reason, struct allocator_decision *out)
{
    const struct allocator_node *holder = find_node(in, in->leaseholder);
    struct allocator_move        m = move_of(in, motive, false, true);

    return decide(in, &m, holder, best_target(in, &m, holder), reason, out);
}

static bool spread_replica(const struct allocator_input *in, enum allocator_motive motive,
                           const char *reason, struct allocator_decision *out)
{
    struct allocator_move        m = move_of(in, motive, true, false);
    const struct allocator_node *from = NULL, *to = NULL;

    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct allocator_node *n = follower_at(in, i), *target;

        if (n == NULL || n->id == in->load.favourite ||
            (from != NULL && figure_of(&m, n) <= figure_of(&m, from)) ||
            (target = best_target(in, &m, n)) == NULL)
            continue;
        from = n;
        to = target;
    }
    return decide(in, &m, from, to, reason, out);
}

static bool spread_domains(const struct allocator_input *in, struct allocator_decision *out)
{
    struct allocator_move m = move_of(in, MOTIVE_DOMAINS, true, false);

    if (allocator_has_absent_replica(in))
        return false;
    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct allocator_node *n = follower_at(in, i), *to;
        size_t crowd = n != NULL ? allocator_locality_overlap(in, n, n->id) : 0;

        if (crowd > 0 && (to = allocator_best_target(in, n->id, crowd)) != NULL)
            return decide(in, &m, n, to, "another replica is in the same failure domain", out);
    }
    return false;
}

static bool gather_replicas(const struct allocator_input *in, struct allocator_decision *out)
{
    struct allocator_move        m = move_of(in, MOTIVE_DOMAINS, true, false);
    const struct allocator_node *from = NULL, *to;

    if (in->copysets == NULL || allocator_has_absent_replica(in))
        return false;
    to = next_gathering(in, &from);
    return decide(in, &m, from, to, "the other replicas are in another copyset", out);
}

static bool follow(const struct allocator_input *in, struct allocator_decision *out)
{
    if (in->policy.follow_clients && in->load.client != 0)
        return send_lease(in, MOTIVE_CLIENTS, in->load.client, "its clients are at that node", out);
    return in->policy.balance_load && in->load.partner != 0 &&
           send_lease(in, MOTIVE_PARTNER, in->load.partner,
                      "its transactions also use ranges of that node", out);
}

static const char *why_not_shed(const struct allocator_input *in)
{
    const struct allocator_node *holder = find_node(in, in->leaseholder);
    struct allocator_move        m = move_of(in, MOTIVE_LOAD, false, true);

    if (!in->policy.balance_load)
        return "range.balance_by_load is off";
    if (holder->cpu_us < in->policy.busy_cpu_us)
        return "the node is not busy: it uses less than range.busy_cpu_us";
    if (!allocator_is_above(&in->policy, holder))
        return "the node is about as busy as the others";
    if (!holder->strained)
        return "the node has not been overloaded for long enough";
    if (!matters(&in->policy, &m, holder))
        return "the node is overloaded, but this range is a small part of its load";
    return "the node is overloaded, but another would be as overloaded with this range";
}

/* Such a range must be split, which a long copy would delay. This does not rely on the conversion
 * of work into load, which lags when the load changes. */
static bool is_too_large_to_copy(const struct allocator_input *in)
{
    return in->load.is_dominant && in->load.bytes > BYTES_CHEAP;
}

static const char too_busy[] = "the node is busier than others";

/* Prefer the node of many of its clients. Then prefer a follower, unless the range is small and
 * another node is clearly less busy. */
static bool shed_lease(const struct allocator_input *in, struct allocator_decision *out)
{
    const struct allocator_node *holder = find_node(in, in->leaseholder);
    struct allocator_move        lease = move_of(in, MOTIVE_LOAD, false, true);
    struct allocator_move        both = move_of(in, MOTIVE_LOAD, true, true);
    const struct allocator_node *near = best_target(in, &lease, holder);
    const struct allocator_node *far =
        is_too_large_to_copy(in) ? NULL : best_target(in, &both, holder);

    if (holder->leases <= 1 && holder->cpu_us <= in->policy.mean_cpu_us * CLEAR_PERCENT / 100)
        return false;
    if (in->policy.follow_clients && find_node(in, in->load.favourite) != NULL &&
        both.bytes <= BYTES_CHEAP && send_lease(in, MOTIVE_LOAD, in->load.favourite, too_busy, out))
        return true;
    if (near == NULL ||
        (far != NULL && both.bytes <= BYTES_CHEAP && far->cpu_us + both.cpu_us / 8 < near->cpu_us))
        return decide(in, &both, holder, far, too_busy, out);
    return decide(in, &lease, holder, near, too_busy, out);
}

/* The range alone has more load than the mean of all nodes, so it will be split as soon as
 * possible. A copy would delay that. */
static bool awaits_split(const struct allocator_input *in)
{
    return is_too_large_to_copy(in) ||
           (allocator_is_above(&in->policy, find_node(in, in->leaseholder)) &&
            in->load.lease_cpu_us > in->policy.mean_cpu_us);
}

/* A follower gains little by losing one of several ranges that commit together. */
static bool shed_load(const struct allocator_input *in, bool is_free,
                      struct allocator_decision *out)
{
    if (is_free && shed_lease(in, out))
        return true;
    return !awaits_split(in) && (!in->load.is_tied || in->load.bytes <= BYTES_CHEAP) &&
           spread_replica(in, MOTIVE_LOAD, too_busy, out);
}

/* On a busy node, counts say little about ranges that have load. Ranges that commit together keep
 * their followers, which can then write all parts of a commit in one batch. A family's ranges are
 * alike, so their followers are counted even then. Their leases are not, because one that has just
 * changed hands has no samples yet. */
static bool even_out(const struct allocator_input *in, bool is_free, struct allocator_decision *out)
{
    bool is_busy =
        in->policy.balance_load && find_node(in, in->leaseholder)->cpu_us >= in->policy.busy_cpu_us;

    if (spread_replica(in, MOTIVE_SPACE, "the node's disk is fuller than others", out))
        return true;
    if (in->load.is_misplaced || (is_busy && (in->load.is_tied || awaits_split(in))))
        return false;
    if (spread_replica(in, MOTIVE_WRITES, "the node writes more than others", out))
        return true;
    if (in->load.is_family && in->policy.balance_load &&
        (is_busy || in->policy.mean_cpu_us >= in->policy.busy_cpu_us))
        return in->load.lease_cpu_us > 0 &&
               spread_replica(in, MOTIVE_COUNT, "the node has more ranges than others", out);
    if (is_busy && in->load.lease_cpu_us > in->policy.mean_cpu_us / SMALL_PARTS)
        return false;
    return spread_replica(in, MOTIVE_COUNT, "the node has more ranges than others", out) ||
           (is_free && spread_lease(in, MOTIVE_COUNT, "the node has more leases than others", out));
}

void balance_decide(const struct allocator_input *in, struct allocator_decision *out)
{
    const struct allocator_policy *p = &in->policy;
    const char                    *bond;
    bool                           is_overloaded;

    out->why_replicas = out->why_lease = "the leaseholder is leaving the cluster";
    if (find_node(in, in->leaseholder) == NULL)
        return;
    bond = why_lease_is_bound(in);
    out->why_lease = bond != NULL ? bond : why_not_shed(in);
    out->why_replicas =
        p->balance ? "no move would make the nodes more alike" : "range.balance is off";
    if (p->pinned != 0 &&
        send_lease(in, MOTIVE_PIN, p->pinned, "range.pin_leases names that node", out))
        return;
    if (in->is_manual) {
        out->why_replicas = out->why_lease =
            "it was placed by hand, and stays for a while: 10 minutes, "
            "unless the setting range.hold_ms is changed";
        return;
    }
    /* A range that is about to be shed would be gathered in the wrong copyset. */
    is_overloaded = p->balance_load && allocator_is_overloaded(p, find_node(in, in->leaseholder));
    if (p->balance && (spread_domains(in, out) || (!is_overloaded && gather_replicas(in, out))))
        return;
    if (p->has_slow_disks) {
        out->why_replicas = out->why_lease = "balancing is paused while most disks are very slow";
        return;
    }
    if (in->is_resting) {
        out->why_replicas = out->why_lease = "it moved recently, and is in its cool-down";
        return;
    }
    if ((p->pinned == 0 && follow(in, out)) ||
        (p->balance_load && shed_load(in, bond == NULL, out)))
        return;
    if (p->balance && !(is_overloaded && !awaits_split(in) && gather_replicas(in, out)))
        even_out(in, bond == NULL, out);
}

#include "cluster/placement/allocator.h"

#include <string.h>

#include "base/hmap.h"
#include "base/sort.h"
#include "cluster/placement/allocator_internal.h"
#include "cluster/zones/zone_fit.h"

enum {
    REPLICAS_WANTED = 3,
    FULL_PERCENT = 95, /* a disk this full takes no more replicas */
    FEW_NODES = 8,
    BLUR_MIN = 2, /* jitter of a rank, plus a sixteenth of the rank */
    MACHINE_OVERLAP = 1 << 16,
};

static int compare_to_id(const void *element, const void *key, void *ctx)
{
    const struct allocator_node *n = element;

    return sort_compare_u64(&n->id, key, ctx);
}

const struct allocator_node *allocator_find(const struct allocator_node *nodes, size_t count,
                                            uint64_t id)
{
    size_t at = sort_lower_bound(nodes, count, sizeof *nodes, &id, compare_to_id, NULL);

    return at < count && nodes[at].id == id ? &nodes[at] : NULL;
}

/* A node that is not a member of the cluster is permanently gone. */
static bool is_given_up(const struct allocator_node *n)
{
    return n == NULL || n->dead || n->leaving;
}

static bool has_replica(const struct range_desc *d, uint64_t node_id)
{
    return range_desc_on_node(d, node_id) != NULL;
}

uint64_t allocator_fill_percent(const struct allocator_node *n, uint64_t more)
{
    uint64_t size = n->bytes_used + n->bytes_available;

    return size > 0 ? (n->bytes_used + more) / (size / 100 + 1) : 0;
}

bool allocator_can_take(const struct allocator_input *in, const struct allocator_node *n)
{
    return is_active(n) && allocator_fill_percent(n, 0) < FULL_PERCENT &&
           !has_replica(in->range, n->id);
}

/* "region=a,zone=b" and "region=a,zone=c" share one. */
static size_t shared_tiers(const char *a, const char *b)
{
    size_t count = 0;

    while (*a != '\0') {
        size_t size = locality_tier_size(a);

        if (locality_tier_size(b) != size || memcmp(a, b, size) != 0)
            break;
        count++;
        a += size + (a[size] == ',');
        b += size + (b[size] == ',');
    }
    return count;
}

size_t allocator_locality_overlap(const struct allocator_input *in, const struct allocator_node *n,
                                  uint64_t leaving)
{
    size_t count = 0;

    if ((n->locality == NULL || n->locality[0] == '\0') && !is_same_machine(n->machine, n->machine))
        return 0;
    for (size_t i = 0; i < in->range->replica_count; i++) {
        uint64_t                     id = in->range->replicas[i].node_id;
        const struct allocator_node *other = find_node(in, id);

        if (id == leaving || id == n->id || other == NULL)
            continue;
        if (n->locality != NULL && other->locality != NULL)
            count += shared_tiers(n->locality, other->locality);
        if (is_same_machine(n->machine, other->machine) && allocator_votes(in, id))
            count += MACHINE_OVERLAP;
    }
    return count;
}

uint64_t allocator_rank(const struct allocator_input *in, const struct allocator_node *n,
                        uint64_t figure)
{
    if (in->node_count <= FEW_NODES)
        return figure;
    return figure * 256 + hash_u64(in->range->id << 20 ^ n->id) % (BLUR_MIN * 256 + figure * 16);
}

size_t allocator_non_neighbors(const struct allocator_input *in, const struct allocator_node *n,
                               uint64_t leaving)
{
    size_t count = 0;

    for (size_t i = 0; in->copysets != NULL && i < in->range->replica_count; i++) {
        uint64_t id = in->range->replicas[i].node_id;

        count += id != leaving && !copysets_are_neighbors(in->copysets, n->id, id);
    }
    return count;
}

uint64_t allocator_target_rank(const struct allocator_input *in, const struct allocator_node *n,
                               uint64_t leaving)
{
    return ((uint64_t)allocator_non_neighbors(in, n, leaving) << 56) +
           allocator_rank(in, n, n->ranges);
}

const struct allocator_node *allocator_best_target(const struct allocator_input *in,
                                                   uint64_t leaving, size_t crowd_below)
{
    const struct allocator_node *best = NULL;
    size_t                       best_crowd = 0;
    uint64_t                     best_rank = 0;

    for (size_t i = 0; i < in->node_count; i++) {
        const struct allocator_node *n = &in->nodes[i];
        size_t                       c;
        uint64_t                     rank;

        if (!allocator_can_take(in, n))
            continue;
        c = allocator_locality_overlap(in, n, leaving);
        if (c >= crowd_below)
            continue;
        rank = allocator_target_rank(in, n, leaving);
        if ((best == NULL || c < best_crowd || (c == best_crowd && rank < best_rank)) &&
            zone_allows_swap(in, leaving, n)) {
            best = n;
            best_crowd = c;
            best_rank = rank;
        }
    }
    return best;
}

size_t allocator_voters(size_t wanted, size_t nodes)
{
    size_t n = MIN(wanted != 0 ? wanted : REPLICAS_WANTED, nodes);

    return n > 1 && n % 2 == 0 ? n - 1 : MAX(n, (size_t)1);
}

/* ---- the rules ---- */

struct allocator_decision allocator_change_replicas(const struct allocator_input *in, uint64_t from,
                                                    uint64_t to, const char *reason)
{
    return (struct allocator_decision){.action = ALLOCATOR_CHANGE_REPLICAS,
                                       .from = from,
                                       .to = to,
                                       .move = {.replica = true,
                                                .cpu_us = in->load.replica_cpu_us,
                                                .writes = in->load.writes,
                                                .bytes = in->load.bytes},
                                       .reason = reason};
}

struct allocator_decision allocator_move_lease(const struct allocator_input *in, uint64_t to,
                                               const char *reason)
{
    return (struct allocator_decision){.action = ALLOCATOR_MOVE_LEASE,
                                       .from = in->leaseholder,
                                       .to = to,
                                       .move = {.lease = true,
                                                .cpu_us = in->load.lease_cpu_us,
                                                .lasting_cpu_us = in->load.lasting_cpu_us},
                                       .reason = reason};
}

static bool drop_learner(const struct allocator_input *in, struct allocator_decision *out)
{
    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct replica_desc *r = &in->range->replicas[i];

        if (r->type != REPLICA_LEARNER)
            continue;
        *out =
            allocator_change_replicas(in, r->node_id, 0, "the node that was adding it has stopped");
        return true;
    }
    return false;
}

/* The number of nodes that have, or could take, a permanent replica of the range; at most
 * REPLICAS_MAX. */
static size_t count_eligible(const struct allocator_input *in)
{
    size_t count = 0;

    for (size_t i = 0; i < in->node_count && count < REPLICAS_MAX; i++) {
        const struct allocator_node *n = &in->nodes[i];

        count += allocator_can_take(in, n) || (has_replica(in->range, n->id) && !is_given_up(n));
    }
    return count;
}

static size_t voters_wanted(const struct allocator_input *in)
{
    return allocator_voters(in->replicas_wanted, count_eligible(in));
}

/* The number of replicas on nodes that are neither dead nor leaving. */
static size_t sound_replicas(const struct allocator_input *in)
{
    size_t count = 0;

    for (size_t i = 0; i < in->range->replica_count; i++)
        count += !is_given_up(find_node(in, in->range->replicas[i].node_id));
    return count;
}

/* Whether this replica should be removed even without a replacement. A dead node may return with
 * all its data. Until then, its voter is harmful only if the other voters are odd in number,
 * because removing it would then make the quorum smaller. */
static bool is_burden(const struct allocator_input *in, const struct allocator_node *n)
{
    return is_given_up(n) && (n == NULL || n->leaving || sound_replicas(in) % 2 == 1);
}

static bool substitute(const struct allocator_input *in, struct allocator_decision *out)
{
    bool enough = sound_replicas(in) >= voters_wanted(in);

    for (size_t i = 0; i < in->range->replica_count; i++) {
        uint64_t                     id = in->range->replicas[i].node_id;
        const struct allocator_node *n = find_node(in, id), *target;

        if (!is_given_up(n))
            continue;
        target = enough ? NULL : allocator_best_target(in, id, SIZE_MAX);
        /* The leaseholder's replica is removed later, after its lease has moved to the replica that
         * is added now. */
        if (target == NULL && (!enough || !is_burden(in, n) || id == in->leaseholder))
            continue;
        *out = allocator_change_replicas(
            in, id != in->leaseholder ? id : 0, target != NULL ? target->id : 0,
            n != NULL && n->leaving ? "the node is to leave" : "the node is dead");
        return true;
    }
    return false;
}

/* Choose a replica to remove, never the leaseholder's. Prefer one on a dead or leaving node, then
 * the one with the most locality overlap, then the one on the node with the most ranges. */
static uint64_t least_useful(const struct allocator_input *in)
{
    const struct allocator_node *worst = NULL;
    size_t                       worst_crowd = 0;

    for (size_t i = 0; i < in->range->replica_count; i++) {
        uint64_t                     id = in->range->replicas[i].node_id;
        const struct allocator_node *n = find_node(in, id);
        size_t                       c;

        if (id == in->leaseholder)
            continue;
        if (is_given_up(n))
            return id;
        c = allocator_locality_overlap(in, n, id);
        if (worst == NULL || c > worst_crowd || (c == worst_crowd && n->ranges > worst->ranges)) {
            worst = n;
            worst_crowd = c;
        }
    }
    return worst != NULL ? worst->id : 0;
}

bool allocator_may_add_voter(const struct allocator_input *in)
{
    size_t all = 0, live = 0;

    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct allocator_node *n = find_node(in, in->range->replicas[i].node_id);

        if (in->range->replicas[i].type != REPLICA_VOTER)
            continue;
        all++;
        live += n != NULL && n->live;
    }
    return live == all || live > (all + 1) / 2;
}

static bool fit_number(const struct allocator_input *in, struct allocator_decision *out)
{
    size_t                       want = voters_wanted(in);
    size_t                       have = in->range->replica_count;
    const struct allocator_node *target;
    uint64_t                     gone;

    if (have < want && allocator_may_add_voter(in) &&
        (target = allocator_best_target(in, 0, SIZE_MAX)) != NULL) {
        *out = allocator_change_replicas(in, 0, target->id, "the range has too few replicas");
        return true;
    }
    /* Do not reduce fault tolerance because nodes are temporarily unavailable. Remove only a
     * harmful replica, or one beyond the configured number. */
    if (have <= want || (gone = least_useful(in)) == 0)
        return false;
    if (!is_burden(in, find_node(in, gone)) &&
        have <= allocator_voters(in->replicas_wanted, SIZE_MAX))
        return false;
    *out = allocator_change_replicas(in, gone, 0, "the range has too many replicas");
    return true;
}

static bool separate_voters(const struct allocator_input *in, struct allocator_decision *out)
{
    if (allocator_has_absent_replica(in))
        return false;
    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct allocator_node *n = find_node(in, in->range->replicas[i].node_id), *target;
        size_t others = allocator_locality_overlap(in, n, n->id) / MACHINE_OVERLAP;

        if (others == 0 || n->id == in->leaseholder ||
            (target = allocator_best_target(in, n->id, others * MACHINE_OVERLAP)) == NULL)
            continue;
        *out = allocator_change_replicas(in, n->id, target->id, ALLOCATOR_SHARED_MACHINE);
        return true;
    }
    return false;
}

/* Prefer a node with free disk space, then one that the zone rule prefers, then one that is no
 * outlier, then the one with fewer leases. */
static bool suits_lease_better(const struct allocator_input *in, const struct allocator_node *x,
                               const struct allocator_node *y)
{
    if (is_disk_full(x) != is_disk_full(y))
        return is_disk_full(y);
    if (zone_lease_rank(in, x) != zone_lease_rank(in, y))
        return zone_lease_rank(in, x) < zone_lease_rank(in, y);
    return x->outlier != y->outlier ? y->outlier : x->leases < y->leases;
}

/* A voter's node, other than the leaseholder's. */
static const struct allocator_node *next_leaseholder(const struct allocator_input *in)
{
    const struct allocator_node *best = NULL;

    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct allocator_node *n = find_node(in, in->range->replicas[i].node_id);

        if (n == NULL || n->id == in->leaseholder || !n->live || n->draining || n->leaving ||
            !allocator_votes(in, n->id))
            continue;
        if (best == NULL || suits_lease_better(in, n, best))
            best = n;
    }
    return best;
}

static bool rescue_lease(const struct allocator_input *in, struct allocator_decision *out)
{
    const struct allocator_node *holder = find_node(in, in->leaseholder);
    const struct allocator_node *next = next_leaseholder(in);
    const char                  *reason;

    if (holder == NULL || next == NULL)
        return false;
    if (holder->slow)
        reason = "the leaseholder's disk is slow";
    else if (holder->draining || holder->leaving)
        reason = "the leaseholder is about to stop";
    else if (is_disk_full(holder) && !is_disk_full(next))
        reason = "the leaseholder's disk is full";
    else if (holder->outlier && !next->outlier && !is_disk_full(next) &&
             in->policy.pinned != holder->id &&
             zone_lease_rank(in, next) <= zone_lease_rank(in, holder))
        reason = "the leaseholder is much slower than the other nodes";
    else
        return false;
    *out = allocator_move_lease(in, next->id, reason);
    return true;
}

bool allocator_has_absent_replica(const struct allocator_input *in)
{
    for (size_t i = 0; i < in->range->replica_count; i++) {
        const struct allocator_node *n = find_node(in, in->range->replicas[i].node_id);

        if ((n == NULL || !n->live) && in->range->replicas[i].type != REPLICA_NON_VOTER)
            return true;
    }
    return false;
}

/* Describe a problem of the replicas that no rule can fix now; NULL if there is no such problem. */
static const char *name_shortage(const struct allocator_input *in)
{
    if (!zone_governs(in) && sound_replicas(in) < allocator_voters(in->replicas_wanted, SIZE_MAX))
        return "the range has too few replicas, and too few nodes can take one";
    if (allocator_has_absent_replica(in))
        return "a replica's node is silent; it is replaced after node.dead_after_ms";
    return NULL;
}

static bool repair_replicas(const struct allocator_input *in, struct allocator_decision *out)
{
    if (in->has_border)
        return false;
    return zone_governs(in)
               ? zone_decide(in, out)
               : substitute(in, out) || fit_number(in, out) || separate_voters(in, out);
}

struct allocator_decision allocator_decide(const struct allocator_input *in)
{
    struct allocator_decision out = {0};
    const char               *shortage;

    if (in->is_changing || range_desc_is_joint(in->range)) {
        out.why_replicas = out.why_lease = "a change of the range is under way";
        return out;
    }
    if (drop_learner(in, &out) || rescue_lease(in, &out) || repair_replicas(in, &out)) {
        out.why_replicas = out.why_lease = "the range is being repaired";
    } else if (in->has_border) {
        out.why_replicas = out.why_lease = "its keys have different zone rules: it is split first";
    } else {
        balance_decide(in, &out);
        if ((shortage = name_shortage(in)) != NULL)
            out.why_replicas = shortage;
    }
    if (out.move.replica)
        out.why_replicas = out.reason;
    if (out.move.lease)
        out.why_lease = out.reason;
    return out;
}

/* Manual changes that relocate ranges step by step: a merge, which needs both ranges on the same
 * nodes, and a scatter. */
#include "cluster/ranges.h"

#include "base/log.h"
#include "cluster/ranges.pb-c.h"
#include "cluster/placement/scatter.h"
#include "cluster/ranges_internal.h"
#include "env/request.h"
#include "range/keys.h"
#include "range/region_partition.h"

enum {
    STEPS_MAX = 4 * REPLICAS_MAX,
    FAILURES_MAX = 3, /* failed steps per range during a scatter */
    SCATTER_MAX = 10000,
};

/* ---- relocating a range to the nodes of `goal` ---- */

static bool has_role(const struct range_desc *d, uint64_t node, bool is_non_voter)
{
    const struct replica_desc *r = range_desc_on_node(d, node);

    return r != NULL && (r->type == REPLICA_NON_VOTER) == is_non_voter;
}

/* A node other than `except` that has that role in `d` but not in `other`; or 0. */
static uint64_t node_in_role(const struct range_desc *d, const struct range_desc *other,
                             uint64_t except, bool is_non_voter)
{
    for (size_t i = 0; i < d->replica_count; i++) {
        uint64_t node = d->replicas[i].node_id;

        if (node != except && has_role(d, node, is_non_voter) &&
            !has_role(other, node, is_non_voter))
            return node;
    }
    return 0;
}

static uint64_t node_apart(const struct range_desc *d, const struct range_desc *other,
                           uint64_t except)
{
    return node_in_role(d, other, except, false);
}

static bool has_arrived(const struct range_state *s, const struct range_desc *goal,
                        uint64_t leaseholder)
{
    return s->leaseholder == leaseholder && node_apart(&s->desc, goal, 0) == 0 &&
           node_apart(goal, &s->desc, 0) == 0 && node_in_role(&s->desc, goal, 0, true) == 0 &&
           node_in_role(goal, &s->desc, 0, true) == 0;
}

/* The voter that `to` replaces. One on the same machine comes first, so that no step leaves two
 * voters there. */
static uint64_t replaced_by(const struct ranges *r, const struct range_state *s,
                            const struct range_desc *goal, uint64_t to)
{
    uint64_t            from = node_apart(&s->desc, goal, s->leaseholder);
    struct cluster_node added, n;

    for (size_t i = 0; i < s->desc.replica_count && cluster_node(r->cluster, to, &added); i++) {
        uint64_t id = s->desc.replicas[i].node_id;

        if (has_role(&s->desc, id, false) && !has_role(goal, id, false) &&
            cluster_node(r->cluster, id, &n) && is_same_machine(n.machine, added.machine))
            return id;
    }
    return from != 0 ? from : node_apart(&s->desc, goal, 0);
}

/* Take one step. The future leaseholder gets its replica first and then the lease, so a leaseholder
 * seldom has to remove itself. No step adds a surplus replica or only removes one, because the
 * allocator would concurrently remove another. */
static status approach(struct ranges *r, const struct range_state *s, const struct range_desc *goal,
                       uint64_t leaseholder, enum ranges_hold hold)
{
    uint64_t to = node_apart(goal, &s->desc, 0), from = replaced_by(r, s, goal, to);

    if (!has_role(&s->desc, leaseholder, false))
        return ranges_move(r, s->desc.id, replaced_by(r, s, goal, leaseholder), leaseholder, hold);
    if (s->leaseholder != leaseholder)
        return ranges_transfer_lease(r, s->desc.id, leaseholder, hold);
    if (from == 0 && to == 0) {
        from = node_in_role(&s->desc, goal, 0, true);
        to = node_in_role(goal, &s->desc, 0, true);
        if (from == 0) /* the allocator adds one */
            return status_new(ST_OBJECT_IN_USE, "range %llu lacks a non-voter",
                              (unsigned long long)s->desc.id);
    }
    if (to == 0)
        return status_new(ST_OBJECT_IN_USE, "range %llu has more replicas than its left neighbour",
                          (unsigned long long)s->desc.id);
    return ranges_move(r, s->desc.id, from, to, hold);
}

static status keeps_moving(uint64_t range_id)
{
    return status_new(ST_OBJECT_IN_USE, "range %llu keeps moving", (unsigned long long)range_id);
}

/* ---- merges ---- */

/* Sets *out if the range that has the keys from `end` on begins after `own`. */
static status find_after(struct ranges *r, struct arena *a, const struct range_desc *own, slice end,
                         uint64_t *out)
{
    struct range_state *next;
    size_t              count;

    if (*out != 0 || end.size == 0)
        return STATUS_OK;
    TRY_RETURN(ranges_list(r, a, end, key_next(a, end), 1, &next, &count));
    if (count == 0 || !slice_eq(next->span.start, end))
        return status_new(ST_WRONG_STATE,
                          "the range after range %llu has changed, or does not answer",
                          (unsigned long long)own->id);
    *out = slice_cmp(next->desc.start, own->start) > 0 ? next->desc.id : 0;
    return STATUS_OK;
}

/* A boundary between rows comes first, and then the last span. The gaps between spans hold other
 * families. */
static status find_neighbour(struct ranges *r, uint64_t range_id, uint64_t *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
    struct range_state          own;
    struct span_list            keys;

    TRY_RETURN(ranges_get(r, a, range_id, &own));
    keys = range_desc_spans(a, &own.desc);
    for (size_t i = 0; i < keys.count; i++) {
        if (key_head_size(keys.spans[i].end) < keys.spans[i].end.size)
            TRY_RETURN(find_after(r, a, &own.desc, keys.spans[i].end, out));
    }
    for (size_t i = keys.count; i-- > 0;)
        TRY_RETURN(find_after(r, a, &own.desc, keys.spans[i].end, out));
    if (*out != 0)
        return STATUS_OK;
    return status_new(ST_WRONG_STATE,
                      own.desc.end.size == 0
                          ? "range %llu is the last one"
                          : "the keys after range %llu belong to an earlier range",
                      (unsigned long long)range_id);
}

static status find_pair(struct ranges *r, struct arena *a, uint64_t range_id, uint64_t other_id,
                        struct range_state *left, struct range_state *right)
{
    TRY_RETURN(ranges_get(r, a, range_id, left));
    TRY_RETURN(ranges_get(r, a, other_id, right));
    if (slice_cmp(left->desc.start, right->desc.start) > 0) {
        struct range_state lower = *right;

        *right = *left;
        *left = lower;
    }
    return left->leaseholder != 0 ? STATUS_OK : ranges_no_leader(left->desc.id);
}

static status merge_there(struct ranges *r, uint64_t range_id, uint64_t right_id)
{
    Cluster__RangeRequest q = CLUSTER__RANGE_REQUEST__INIT;
    Cluster__RangeMerge   merge = CLUSTER__RANGE_MERGE__INIT;

    merge.right_id = right_id;
    q.range_id = range_id;
    q.what_case = CLUSTER__RANGE_REQUEST__WHAT_MERGE;
    q.merge = &merge;
    return ranges_request_change(r, &q);
}

status ranges_merge(struct ranges *r, uint64_t range_id, uint64_t other_id)
{
    if (other_id == 0)
        TRY_RETURN(find_neighbour(r, range_id, &other_id));
    for (unsigned steps = 0; steps < STEPS_MAX; steps++) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
        struct range_state          left, right;

        TRY_RETURN(find_pair(r, a, range_id, other_id, &left, &right));
        if (r->placement != NULL)
            TRY_RETURN(placement_check_merge(r->placement, &left.desc, &right.desc));
        if (has_arrived(&right, &left.desc, left.leaseholder))
            return merge_there(r, left.desc.id, right.desc.id);
        TRY_RETURN(approach(r, &right, &left.desc, left.leaseholder, HOLD_BRIEF));
    }
    return keeps_moving(other_id);
}

/* ---- scatter ---- */

struct scattering {
    struct ranges       *r;
    struct scatter_plan *plans;
    size_t               count;
};

/* The allocator may have moved the range since the plan was made, and may continue until the first
 * step marks it as manually placed. So each step starts from the range's current location. The last
 * step only sets that mark. */
static status follow_plan(struct ranges *r, const struct scatter_plan *p)
{
    struct range_desc goal = {.replica_count = p->count};
    unsigned          failures = 0;

    for (size_t i = 0; i < p->count; i++)
        goal.replicas[i].node_id = p->nodes[i];
    for (unsigned steps = 0; steps < STEPS_MAX; steps++) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
        struct range_state          now;
        status                      st;

        TRY_RETURN(ranges_get(r, a, p->range_id, &now));
        if (has_arrived(&now, &goal, p->leaseholder))
            return ranges_transfer_lease(r, p->range_id, p->leaseholder, HOLD_MANUAL);
        st = approach(r, &now, &goal, p->leaseholder, HOLD_MANUAL);
        if (!st_ok(st) && (++failures == FAILURES_MAX || status_code(st) == ST_TIMED_OUT))
            return st;
        st_clear(st);
    }
    return keeps_moving(p->range_id);
}

/* Plans start from the voters that will remain after a change in progress. */
static void settle_replicas(struct range_desc *d)
{
    size_t kept = 0;

    for (size_t i = 0; i < d->replica_count; i++) {
        if (d->replicas[i].type != REPLICA_VOTER && d->replicas[i].type != REPLICA_INCOMING)
            continue;
        d->replicas[kept] = d->replicas[i];
        d->replicas[kept++].type = REPLICA_VOTER;
    }
    d->replica_count = kept;
}

/* The allocator would undo most of a plan for such a range. */
static bool has_places(const struct ranges *r, const struct range_desc *d)
{
    const struct zone_rule *rule =
        r->placement != NULL ? placement_spans(r->placement, d->start, d->end, &(size_t){0})->rule
                             : NULL;

    return rule != NULL &&
           (zone_rule_has_constraints(rule) || rule->survive > SURVIVE_NODE ||
            rule->voters_in.count + rule->replicas_in.count + rule->leases.count > 0 ||
            zone_rule_voters(rule, 1) < zone_rule_replicas(rule, 1));
}

static void scatter_main(struct env *env, void *arg)
{
    struct scattering *s = arg;

    for (size_t i = 0; i < s->count && !env_cancelled(env); i++) {
        status st = s->plans[i].count > 0 ? follow_plan(s->r, &s->plans[i]) : STATUS_OK;

        if (!st_ok(st))
            log_warn(env_log(env), "could not put a range where it was to be",
                     kv_u64("range", s->plans[i].range_id), kv_status(st));
        st_clear(st);
    }
    s->r->is_scattering = false;
    heap_free(s->plans);
    heap_free(s);
}

static size_t staying_nodes(const struct ranges *r, struct scatter_node *nodes)
{
    struct cluster_node n;
    size_t              count = 0;

    for (uint64_t id = 0; count < NODES_MAX && cluster_next_node(r->cluster, id, &n); id = n.id)
        if (n.live && n.state == NODE_ACTIVE)
            nodes[count++] = (struct scatter_node){n.id, n.machine};
    return count;
}

void ranges_join_scatterer(struct ranges *r)
{
    if (r->scatterer != NULL)
        fiber_join(r->scatterer);
    r->scatterer = NULL;
}

status ranges_scatter(struct ranges *r, slice start, slice end, uint64_t *changes)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
    struct scattering          *s;
    struct range_state         *states;
    struct scatter_node        *nodes = ARENA_ARRAY(a, struct scatter_node, NODES_MAX);
    size_t                      count;
    status                      st;

    if (r->is_scattering)
        return status_new(ST_WRONG_STATE, "another table is still being scattered");
    r->is_scattering = true;
    ranges_join_scatterer(r);
    s = heap_must_alloc(env_heap(r->env), 1, sizeof *s);
    *s = (struct scattering){.r = r};
    st = ranges_list(r, a, start, end, SCATTER_MAX, &states, &count);
    if (st_ok(st)) {
        s->plans = heap_must_alloc(env_heap(r->env), count + 1, sizeof *s->plans);
        for (size_t i = 0; i < count; i++) {
            settle_replicas(&states[i].desc);
            if (ranges_is_first_entry(&states[i], start) && !has_places(r, &states[i].desc))
                states[s->count++] = states[i];
        }
        *changes = scatter_make_plans(states, s->count, nodes, staying_nodes(r, nodes), s->plans);
        st = env_spawn_service(r->env, "scatter", scatter_main, s, &r->scatterer);
    }
    if (st_ok(st))
        return st;
    r->is_scattering = false;
    heap_free(s->plans);
    heap_free(s);
    return st;
}

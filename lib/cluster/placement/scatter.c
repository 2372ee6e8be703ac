#include "cluster/placement/scatter.h"

#include "base/search.h"

/* The number of replicas or leases on each node, under the plans so far. */
struct tally {
    const struct scatter_node *nodes;
    size_t                     count;
    size_t                     of[SCATTER_NODES_MAX];
};

/* t->count: the node is leaving or unresponsive, so anything on it may be moved. */
static size_t position_of(const struct tally *t, uint64_t node)
{
    size_t at = 0;

    while (at < t->count && t->nodes[at].id != node)
        at++;
    return at;
}

static void note(struct tally *t, uint64_t node, int by)
{
    size_t at = position_of(t, node);

    if (at < t->count)
        t->of[at] = (size_t)((ptrdiff_t)t->of[at] + by);
}

static size_t tally_of(const struct tally *t, uint64_t node)
{
    size_t at = position_of(t, node);

    return at < t->count ? t->of[at] : SIZE_MAX;
}

static bool has(const struct scatter_plan *p, uint64_t node)
{
    return u64s_contain(p->nodes, p->count, node);
}

static void begin(const struct range_state *r, struct scatter_plan *p)
{
    *p = (struct scatter_plan){
        .range_id = r->desc.id, .leaseholder = r->leaseholder, .was_leaseholder = r->leaseholder};
    for (size_t i = 0; i < r->desc.replica_count; i++) {
        if (r->desc.replicas[i].type != REPLICA_VOTER) {
            p->count = 0; /* it is being changed */
            return;
        }
        p->nodes[p->count] = p->was[p->count] = r->desc.replicas[i].node_id;
        p->count++;
    }
}

/* The plan's replicas on that machine, other than the one at `except`. */
static size_t count_on(const struct scatter_plan *p, const char *const *machines, size_t except,
                       const char *machine)
{
    size_t count = 0;

    for (size_t i = 0; i < p->count; i++)
        count += i != except && is_same_machine(machines[i], machine);
    return count;
}

/* Move one replica from a node with many to a node with few, but not to a machine with more of the
 * range's replicas. Returns false if no move would help. */
static bool improve(struct scatter_plan *p, struct tally *t)
{
    const char *machines[REPLICAS_MAX];
    size_t      from = 0, to = t->count, best_gap = 1;

    for (size_t i = 0; i < p->count; i++) {
        size_t at = position_of(t, p->nodes[i]);

        machines[i] = at < t->count ? t->nodes[at].machine : NULL;
    }
    for (size_t i = 0; i < p->count; i++) {
        size_t many = tally_of(t, p->nodes[i]), sharing = count_on(p, machines, i, machines[i]);

        for (size_t k = 0; k < t->count; k++) {
            if (many <= t->of[k] || many - t->of[k] <= best_gap || has(p, t->nodes[k].id) ||
                count_on(p, machines, i, t->nodes[k].machine) > sharing)
                continue;
            from = i;
            to = k;
            best_gap = many - t->of[k];
        }
    }
    if (to == t->count)
        return false;
    note(t, p->nodes[from], -1);
    t->of[to]++;
    p->nodes[from] = t->nodes[to].id;
    return true;
}

static void place_lease(struct scatter_plan *p, struct tally *t)
{
    uint64_t best = p->leaseholder;

    for (size_t i = 0; i < p->count; i++) {
        if (!has(p, best) || tally_of(t, p->nodes[i]) < tally_of(t, best))
            best = p->nodes[i];
    }
    p->leaseholder = best;
    note(t, best, 1);
}

static size_t count_changes(const struct scatter_plan *p)
{
    size_t changes = p->leaseholder != p->was_leaseholder;

    for (size_t i = 0; i < p->count; i++)
        changes += p->nodes[i] != p->was[i];
    return changes;
}

size_t scatter_make_plans(const struct range_state *ranges, size_t count,
                          const struct scatter_node *nodes, size_t node_count,
                          struct scatter_plan *plans)
{
    struct tally replicas = {.nodes = nodes, .count = MIN(node_count, (size_t)SCATTER_NODES_MAX)};
    struct tally leases = replicas;
    size_t       changes = 0;
    bool         improved = true;

    for (size_t i = 0; i < count; i++) {
        begin(&ranges[i], &plans[i]);
        for (size_t k = 0; k < plans[i].count; k++)
            note(&replicas, plans[i].nodes[k], 1);
    }
    while (improved) {
        improved = false;
        for (size_t i = 0; i < count; i++)
            improved |= improve(&plans[i], &replicas);
    }
    for (size_t i = 0; i < count; i++) {
        place_lease(&plans[i], &leases);
        changes += count_changes(&plans[i]);
    }
    return changes;
}

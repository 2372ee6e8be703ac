#include "control/monitor/outage.h"

#include <inttypes.h>

#include "cluster/ranges.h"
#include "cluster/zones/zone_rule.h"
#include "control/timeout.h"
#include "control/tables.h"
#include "range/keys.h"

enum { RANGES_A_STEP = 500, GAPS_MAX = 100 };

/* ---- keys ---- */

struct absences {
    size_t silent, lost;
};

static struct absences count_absences(const struct cluster *c)
{
    struct absences     count = {0};
    struct cluster_node n;

    for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id) {
        count.silent += n.state < NODE_LOST && !n.live;
        count.lost += n.state == NODE_LOST;
    }
    return count;
}

struct naming {
    const struct control_plane *plane;
    struct arena               *a;
    struct gap                 *gap;
};

static status name_newest(void *arg)
{
    const struct naming *n = arg;
    struct tables       *t;

    TRY_RETURN(tables_open_newest(n->plane->catalog, n->a, &t));
    n->gap->tables = tables_names_in(t, n->a, n->gap->start, n->gap->end);
    tables_close(t);
    return STATUS_OK;
}

struct gap outage_judge_gap(const struct control_plane *p, struct arena *a, slice start, slice end)
{
    struct absences absent = count_absences(p->cluster);
    struct tables  *cached = tables_open(p->catalog, a);
    struct gap      g = {arena_copy(a, start), arena_copy(a, end),
                         tables_names_in(cached, a, start, end),
                         .is_lost = absent.lost > 0 && absent.silent == 0};

    tables_close(cached);
    if (g.is_lost && p->catalog != NULL && start.size > 0 && start.data[0] == KEY_SPACE_TABLE)
        g.is_unused =
            timeout_run(p->env, name_newest, &(struct naming){p, a, &g}) && g.tables == NULL;
    return g;
}

static void add_gap(const struct control_plane *p, struct arena *a, slice start, slice end,
                    struct gaps *out)
{
    if (out->count == GAPS_MAX)
        return;
    ARENA_GROW(a, out->items, out->count, out->capacity);
    out->items[out->count++] = outage_judge_gap(p, a, start, end);
}

static bool reaches(slice key, slice end)
{
    return key.size == 0 || (end.size > 0 && slice_cmp(key, end) >= 0);
}

status outage_add_gaps(const struct control_plane *p, struct arena *a, slice start, slice end,
                       struct gaps *out)
{
    SCOPED(arena) struct arena *step = arena_new(env_heap(p->env), NULL);
    SCOPED(buf) struct buf      from = {.heap = env_heap(p->env)};
    struct range_state         *ranges;
    size_t                      count;

    buf_set(&from, start);
    do {
        arena_reset(step);
        TRY_RETURN(
            ranges_list(p->ranges, step, buf_slice(&from), end, RANGES_A_STEP, &ranges, &count));
        for (size_t i = 0; i < count; i++) {
            if (slice_cmp(ranges[i].span.start, buf_slice(&from)) > 0)
                add_gap(p, a, buf_slice(&from), ranges[i].span.start, out);
            buf_set(&from, ranges[i].span.end);
        }
        env_yield(p->env);
    } while (count == RANGES_A_STEP && !reaches(buf_slice(&from), end));
    if (count == 0 || !reaches(buf_slice(&from), end))
        add_gap(p, a, buf_slice(&from), end, out);
    return STATUS_OK;
}

bool outage_describe_gaps(struct arena *a, const struct gaps *gaps, const char **what,
                          const char **advice)
{
    const struct gap *shown = NULL;

    for (const struct gap *g = gaps->items; g != NULL && g < gaps->items + gaps->count; g++)
        if (!g->is_unused && (shown == NULL || (shown->tables == NULL && g->tables != NULL)))
            shown = g;
    if (shown == NULL)
        return false;
    *what = "some keys have no replica on any reachable node";
    if (shown->tables != NULL)
        *what = arena_printf(a, "%s, including those of %s", *what, shown->tables);
    *advice = shown->is_lost ? "nodes were declared lost; linera-admin recover --dry-run lists the "
                               "keys; see \"Keys that are lost\" in the runbook"
                             : "restart the nodes that are down, with their stores: they have the "
                               "only copies; linera-admin recover --dry-run lists the keys";
    return true;
}

bool outage_describe_unused(const struct gaps *gaps, const char **what, const char **advice)
{
    *what = "some keys were lost with nodes that were declared lost; they belong to no table";
    *advice = "no action is needed; see \"Keys that are lost\" in the runbook";
    for (size_t i = 0; i < gaps->count; i++)
        if (gaps->items[i].is_unused)
            return true;
    return false;
}

/* ---- regions ---- */

static bool is_in(const struct cluster_node *n, slice region)
{
    return n->state < NODE_LOST && slice_eq(locality_value(n->locality, "region"), region);
}

static bool is_first_of_silent_region(const struct outage_nodes *nodes,
                                      const struct cluster_node *n)
{
    slice region = locality_value(n->locality, "region");

    if (region.size == 0 || n->live || n->state >= NODE_LOST)
        return false;
    for (const struct cluster_node *m = nodes->all; m < nodes->all + nodes->count; m++)
        if (is_in(m, region) && (m->live || m < n))
            return false;
    return true;
}

bool outage_has_silent_region(const struct outage_nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (is_first_of_silent_region(nodes, &nodes->all[i]))
            return true;
    return false;
}

bool outage_describe_region(struct arena *a, const struct outage_nodes *nodes,
                            const struct cluster_node *n, const char **what, const char **advice)
{
    slice       region = locality_value(n->locality, "region");
    const char *ids = NULL;
    bool        is_there = false;

    if (!is_first_of_silent_region(nodes, n))
        return false;
    for (const struct cluster_node *m = n; m < nodes->all + nodes->count; m++) {
        if (!is_in(m, region))
            continue;
        ids = ids != NULL ? arena_printf(a, "%s, %" PRIu64, ids, m->id)
                          : arena_printf(a, "%" PRIu64, m->id);
        is_there |= nodes->found[m - nodes->all] == RPC_PRESENT;
    }
    *what = arena_printf(a, "region %.*s is %s node %" PRIu64 ": all its nodes are silent (%s)",
                         (int)region.size, region.data,
                         is_there ? "cut off from" : "down, or cut off from", nodes->self, ids);
    *advice =
        arena_printf(a, "%s; do not change any zone rule; see \"A region fails\" in the runbook",
                     is_there ? "repair the network connection to it"
                              : "restart its nodes, or repair the network connection to it");
    return true;
}

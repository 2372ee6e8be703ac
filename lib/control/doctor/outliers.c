/* The doctor's rules on nodes and links that are much worse than their peers (cluster/health.h). */
#include <inttypes.h>

#include "base/sort.h"
#include "control/doctor/rules.h"

static const struct {
    const char *figure, *advice;
} texts[INDICATOR_COUNT] = {
    [INDICATOR_LAG] =
        {"is short of CPU time: its timers fire late by",
         "look for other processes, a CPU limit, swapping or a paused VM on its machine"},
    [INDICATOR_SYNC] = {"has a slower disk than the others: a sync of its log takes",
                        "check that disk (iostat -x, the kernel log)"},
    [INDICATOR_ROUND_TRIP] =
        {"has a slower network than the others: a round trip to its nearest peer takes",
         "check the bandwidth and the errors of its network interface and its switch; if it is far "
         "away, restart it with the right --locality"},
    [INDICATOR_LOSS] = {"loses packets, or its network stalls: its pings are late in",
                        "check its network interface and its switch (ip -s link, ss -ti)"},
};

static const char *value_text(const struct facts *s, enum indicator i, uint32_t value)
{
    return i == INDICATOR_LOSS ? arena_printf(s->a, "%" PRIu32 "%% of cases", value)
                               : doctor_duration(s, value);
}

static enum indicator worst_of(const struct facts *s, const struct cluster_node *n, uint32_t *usual)
{
    return n->live && n->state < NODE_LOST
               ? health_compare(s->cluster, n->id, &n->load.health, usual)
               : INDICATOR_COUNT;
}

size_t doctor_finds_outliers(const struct facts *s, struct finding *out)
{
    size_t count = 0;

    for (const struct cluster_node *n = s->nodes;
         n < s->nodes + s->node_count && count < WORKLOAD_SHOWN; n++) {
        uint32_t       usual;
        enum indicator i = worst_of(s, n, &usual);

        if (i == INDICATOR_COUNT ||
            vitals_of(s, n)->sync_us >= SLOW_SYNC_US) /* that is slow-disk */
            continue;
        out[count++] = (struct finding){
            .node = n->id,
            .what =
                arena_printf(s->a, "node %" PRIu64 " %s %s, against %s at the other nodes%s", n->id,
                             texts[i].figure, value_text(s, i, n->load.health.indicators[i]),
                             value_text(s, i, usual),
                             n->load.health.is_outlier
                                 ? "; it keeps only leases that a pin or a zone rule demands"
                                 : ""),
            .advice = texts[i].advice};
    }
    return count;
}

/* ---- links ---- */

/* Between two live nodes that are no outliers. It has the better figures of its two directions. */
struct link {
    uint64_t from, to;
    uint32_t values[INDICATOR_COUNT];
};

static const struct rpc_round_trip *measurement(const struct facts        *s,
                                                const struct cluster_node *from, uint64_t to)
{
    size_t                       count;
    const struct rpc_round_trip *all =
        latency_links(s->latencies, (size_t)(from - s->nodes), &count);

    for (size_t i = 0; i < count; i++)
        if (all[i].node_id == to)
            return &all[i];
    return NULL;
}

static struct link *list_links(const struct facts *s, size_t *count)
{
    bool        *is_usual = ARENA_ARRAY(s->a, bool, s->node_count + 1);
    struct link *links = NULL;
    size_t       capacity = 0;
    uint32_t     usual;

    *count = 0;
    for (const struct cluster_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        is_usual[n - s->nodes] = n->live && n->load.health.is_known &&
                                 worst_of(s, n, &usual) == INDICATOR_COUNT &&
                                 vitals_of(s, n)->sync_us < SLOW_SYNC_US;
        for (const struct cluster_node *m = s->nodes; m < n && is_usual[n - s->nodes]; m++) {
            const struct rpc_round_trip *there =
                is_usual[m - s->nodes] ? measurement(s, m, n->id) : NULL;
            const struct rpc_round_trip *back = there != NULL ? measurement(s, n, m->id) : NULL;
            bool is_local = slice_eq(locality_region(m->locality), locality_region(n->locality));

            if (back == NULL)
                continue;
            ARENA_GROW(s->a, links, *count, capacity);
            links[(*count)++] = (struct link){
                m->id,
                n->id,
                {[INDICATOR_ROUND_TRIP] = is_local ? (uint32_t)MIN(there->us, back->us) : 0,
                 [INDICATOR_LOSS] = MIN(there->late_percent, back->late_percent)}};
        }
    }
    return links;
}

static int compare_links(const void *a, const void *b, void *indicator)
{
    uint32_t x = ((const struct link *)a)->values[*(enum indicator *)indicator],
             y = ((const struct link *)b)->values[*(enum indicator *)indicator];

    return (x < y) - (x > y);
}

/* A loss needs no comparison. A round trip is compared with the lower median of its region's kind. */
size_t doctor_finds_slow_links(const struct facts *s, struct finding *out)
{
    size_t       link_count, count = 0;
    struct link *links = list_links(s, &link_count);

    for (enum indicator i = INDICATOR_ROUND_TRIP; i <= INDICATOR_LOSS && link_count > 0; i++) {
        size_t measured = 0;

        sort_stable(arena_heap(s->a), links, link_count, sizeof *links, compare_links, &i);
        while (measured < link_count && links[measured].values[i] > 0)
            measured++;
        for (const struct link *l = links; l < links + measured && count < WORKLOAD_SHOWN; l++) {
            if (!indicator_is_bad(i, l->values[i],
                                  i == INDICATOR_LOSS ? 0 : links[measured / 2].values[i]))
                break;
            out[count++] = (struct finding){
                .what = arena_printf(
                    s->a, "the network between nodes %" PRIu64 " and %" PRIu64 " %s %s", l->from,
                    l->to,
                    i == INDICATOR_LOSS ? "loses packets, or stalls: pings are late in"
                                        : "is slower than between the others: a round trip takes",
                    value_text(s, i, l->values[i])),
                .advice = "check the route between these two machines; " COMMAND(
                    "linera-admin node latency") " shows all round trips"};
        }
    }
    return count;
}

/* The doctor's rules on ranges and their replicas. */
#include <inttypes.h>

#include "cluster/placement/allocator.h"
#include "cluster/zones/zones.h"
#include "control/doctor/rules.h"

/* "2, 3": the nodes of the replicas that are live, or are not. */
static const char *list_nodes(const struct facts *s, const struct range_state *r, bool live)
{
    const char *text = "";

    for (size_t i = 0; i < r->desc.replica_count; i++) {
        if (state_is_live(s->cluster, r->desc.replicas[i].node_id) == live)
            text = arena_printf(s->a, "%s%s%" PRIu64, text, text[0] != '\0' ? ", " : "",
                                r->desc.replicas[i].node_id);
    }
    return text;
}

/* Declaring a node lost that is only cut off would discard the commits that it has acknowledged. */
static const char *advise_on_quorum(const struct facts *s, const struct range_state *r)
{
    const char *missing = list_nodes(s, r, false), *cut_off = facts_list_found(s, RPC_PRESENT);

    if (cut_off[0] != '\0')
        return arena_printf(
            s->a, "these nodes are cut off, not lost: %s; repair the network connection to them",
            cut_off);
    if (facts_list_found(s, RPC_FOREIGN)[0] != '\0')
        return arena_printf(s->a, "these nodes are no longer at their addresses: %s", missing);
    return arena_printf(s->a,
                        "start these nodes again, with their stores: %s; if those are permanently "
                        "lost: " COMMAND("linera-admin recover"),
                        missing);
}

bool doctor_has_lost_quorum(const struct facts *s, const struct range_state *r, struct finding *out)
{
    struct voters v = state_count_voters(s->cluster, &r->desc, REPLICA_INCOMING);

    if (state_has_quorum(s->cluster, &r->desc))
        return false;
    out->what =
        arena_printf(s->a, "range %" PRIu64 " is unavailable: %zu of its %zu voters are live",
                     r->desc.id, v.live, v.all);
    out->advice = advise_on_quorum(s, r);
    return true;
}

bool doctor_has_no_leader(const struct facts *s, const struct range_state *r, struct finding *out)
{
    if (r->leaseholder != 0 || !state_has_quorum(s->cluster, &r->desc))
        return false;
    out->what = arena_printf(s->a, "range %" PRIu64 " has no leader", r->desc.id);
    out->advice = arena_printf(s->a,
                               "an election takes less than a second, so check again; if this "
                               "persists, look for slow disks, and see the logs of nodes %s",
                               list_nodes(s, r, true));
    return true;
}

static size_t member_nodes(const struct facts *s)
{
    size_t nodes = 0;

    for (size_t i = 0; i < s->node_count; i++)
        nodes += s->nodes[i].state <= NODE_DRAINING;
    return nodes;
}

/* The allocator's target, which is lower in a cluster with few nodes. */
static size_t voters_wanted(const struct facts *s)
{
    return allocator_voters(s->replicas_wanted, member_nodes(s));
}

/* One finding for all ranges: none of them can have its replicas. */
bool doctor_has_few_nodes(const struct facts *s, struct finding *out)
{
    size_t copies = voters_wanted(s), nodes = member_nodes(s);

    if (s->replicas_wanted == 1 && nodes >= 3) {
        out->what = arena_printf(
            s->a, "the data has 1 copy although there are %zu nodes: range.replicas is 1", nodes);
        out->advice =
            "one failure loses data; run: " COMMAND("linera-admin settings reset range.replicas");
        return true;
    }
    if (copies >= s->replicas_wanted)
        return false;
    out->what =
        arena_printf(s->a, "the data has %zu cop%s instead of %" PRIu64 ": there %s %zu node%s",
                     copies, copies == 1 ? "y" : "ies", s->replicas_wanted,
                     nodes == 1 ? "is" : "are", nodes, nodes == 1 ? "" : "s");
    out->advice =
        arena_printf(s->a, "add %" PRIu64 " with linera-node --join%s", s->replicas_wanted - nodes,
                     s->plane->certs != NULL ? " and --token" : "");
    if (copies > 1) /* the setting would stay at one copy when the cluster grows */
        out->advice = arena_printf(
            s->a,
            "%s; if this is intended: " COMMAND("linera-admin settings set range.replicas %zu"),
            out->advice, copies);
    return true;
}

static size_t live_nodes(const struct facts *s)
{
    size_t live = 0;

    for (size_t i = 0; i < s->node_count; i++)
        live += s->nodes[i].live && s->nodes[i].state <= NODE_DRAINING;
    return live;
}

bool doctor_lacks_replicas(const struct facts *s, const struct range_state *r, struct finding *out)
{
    struct voters v = state_count_voters(s->cluster, &r->desc, REPLICA_INCOMING);
    bool has_rule = zone_map_find(zones_map(zones_of(s->plane->txns)), r->desc.start)->rule != NULL;
    size_t wanted = has_rule ? v.all : voters_wanted(s); /* zone-unmet covers the rest */

    if (v.live >= wanted || !state_has_quorum(s->cluster, &r->desc))
        return false;
    out->what = arena_printf(s->a, "range %" PRIu64 " has %zu live replicas instead of %zu",
                             r->desc.id, v.live, wanted);
    if (live_nodes(s) > v.live)
        out->advice = "a replacement is created automatically; " COMMAND(
            "linera-admin events") " shows the progress";
    else if (facts_list_found(s, RPC_PRESENT)[0] != '\0')
        out->advice =
            arena_printf(s->a, "these nodes are silent, not down: %s; follow the advice for them",
                         facts_list_found(s, RPC_PRESENT));
    else
        out->advice = "restart the nodes that are down, or add a node";
    return true;
}

/* A range that is already moving to satisfy a preference needs no operator. */
static bool violates_rule(const struct facts *s, const struct range_state *r, bool is_must,
                          struct finding *out)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), NULL);
    struct zone_violation       v[ZONE_VIOLATIONS_MAX];

    if (ranges_list_violations(s->plane->ranges, a, r, v) == 0 || v->is_must != is_must ||
        (!is_must && !v->lacks_nodes))
        return false;
    out->what = arena_printf(s->a, "range %" PRIu64 " %s, which violates %s: %s", r->desc.id,
                             v->what, v->field, v->why);
    out->advice =
        !v->lacks_nodes
            ? "it moves automatically; " COMMAND("linera-admin zone check") " shows when it is done"
        : live_nodes(s) < member_nodes(s) ? "first bring back the silent nodes; " COMMAND(
                                                "linera-admin zone check") " lists all violations"
                                          : "add nodes there, or change the rule; " COMMAND(
                                                "linera-admin zone check") " lists all violations";
    return true;
}

bool doctor_breaks_constraint(const struct facts *s, const struct range_state *r,
                              struct finding *out)
{
    return violates_rule(s, r, true, out);
}

/* While a region is silent, most ranges miss a preference for that reason. */
bool doctor_misses_preference(const struct facts *s, const struct range_state *r,
                              struct finding *out)
{
    struct outage_nodes nodes = facts_nodes(s);

    return !outage_has_silent_region(&nodes) && violates_rule(s, r, false, out);
}

bool doctor_has_ascending_keys(const struct facts *s, const struct range_state *r,
                               struct finding *out)
{
    if (r->load == NULL || r->load->advice[0] == '\0')
        return false;
    out->what = arena_printf(s->a, "range %" PRIu64 " is busy, and no split can divide its load",
                             r->desc.id);
    out->advice = arena_strdup(s->a, r->load->advice);
    return true;
}

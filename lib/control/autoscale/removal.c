#include "control/autoscale/removal.h"

#include <stdlib.h>
#include <string.h>

#include "base/ascii.h"
#include "rpc/distance.h"

enum { ZONES_KEPT = 3 };

bool removal_is_member(const struct cluster_node *n, const char *region)
{
    return n->state < NODE_DECOMMISSIONING && slice_eq_cstr(locality_region(n->locality), region);
}

/* "db-" for "db-12.example"; empty if the host has no ordinal. */
static slice pod_prefix(const char *host)
{
    size_t end = strcspn(host, "."), size = end;

    while (size > 0 && ascii_is_digit(host[size - 1]))
        size--;
    return slice_make(host, size > 0 && size < end && host[size - 1] == '-' ? size : 0);
}

static uint64_t ordinal(const struct cluster_node *n)
{
    return strtoull(n->host + pod_prefix(n->host).size, NULL, 10);
}

struct cluster_node *removal_next(const struct removal_input *in, const char *region)
{
    struct cluster_node *newest = NULL, *highest = NULL;
    bool                 are_pods = true;

    for (struct cluster_node *n = in->nodes; n < in->nodes + in->node_count; n++) {
        if (!removal_is_member(n, region))
            continue;
        are_pods = are_pods && pod_prefix(n->host).size > 0 &&
                   (newest == NULL || slice_eq(pod_prefix(n->host), pod_prefix(newest->host)));
        if (are_pods && (highest == NULL || ordinal(n) >= ordinal(highest)))
            highest = n;
        newest = n;
    }
    return are_pods ? highest : newest;
}

/* How many of the place's replicas find a node, with at most `per_domain` in a failure domain. */
static size_t count_seats(const struct removal_input *in, const struct zone_rule *r,
                          struct zone_place place, size_t per_domain)
{
    slice  taken[ZONE_REPLICAS_MAX];
    size_t count = 0, wanted = MIN((size_t)place.count, ARRAY_LEN(taken));

    for (size_t i = 0; i < in->node_count && count < wanted; i++) {
        const char *locality = in->nodes[i].locality;
        size_t      there = 0;

        if (in->nodes[i].state >= NODE_DECOMMISSIONING || !locality_is_in(locality, place.tiers) ||
            !locality_is_allowed(locality, r))
            continue;
        if (r->survive > SURVIVE_NODE) {
            taken[count] = locality_domain(locality, r->survive);
            for (size_t k = 0; k < count; k++)
                there += slice_eq(taken[k], taken[count]);
        }
        count += there < per_domain;
    }
    return count;
}

static size_t score_rule(const struct removal_input *in, const struct zone_rule *r)
{
    unsigned voters = zone_rule_voters(r, in->replicas), minority = MAX(voters / 2, 1U);
    size_t   sum =
        count_seats(in, r, (struct zone_place){"", zone_rule_replicas(r, in->replicas)}, SIZE_MAX);

    sum += count_seats(in, r, (struct zone_place){"", voters}, minority);
    for (size_t i = 0; i < r->voters_in.count; i++)
        sum += count_seats(in, r, r->voters_in.items[i], SIZE_MAX) +
               count_seats(in, r, r->voters_in.items[i], minority);
    for (size_t i = 0; i < r->replicas_in.count; i++)
        sum += count_seats(in, r, r->replicas_in.items[i], SIZE_MAX);
    for (size_t i = 0; i < r->leases.count; i++)
        sum += count_seats(in, r, (struct zone_place){r->leases.items[i].tiers, 1}, SIZE_MAX);
    return sum;
}

/* No term rises when a node leaves, so the sum falls if any requirement suffers. */
static size_t score(const struct removal_input *in, const char *region_tier)
{
    static const struct zone_rule plain = {0}, zoned = {.survive = SURVIVE_ZONE};
    size_t                        sum = score_rule(in, &plain) +
                 count_seats(in, &zoned, (struct zone_place){region_tier, ZONES_KEPT}, 1);

    for (size_t i = 0; i < in->rule_count; i++)
        sum += score_rule(in, in->rules[i]);
    return sum;
}

uint32_t removal_floor(const struct removal_input *in, struct arena *a, const char *region)
{
    const char          *tier = arena_printf(a, "region=%s", region);
    struct removal_input rest = *in;
    size_t               full = score(in, tier);
    uint32_t             size = 0;

    rest.nodes = ARENA_ARRAY(a, struct cluster_node, in->node_count + 1);
    for (size_t i = 0; i < in->node_count; i++) {
        rest.nodes[i] = in->nodes[i];
        size += removal_is_member(&in->nodes[i], region);
    }
    for (size_t i = 0; i < REMOVALS_MAX && size > 1; i++, size--) {
        removal_next(&rest, region)->state = NODE_DECOMMISSIONING;
        if (score(&rest, tier) < full)
            break;
    }
    return size;
}

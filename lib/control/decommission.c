#include "control/decommission.h"

#include "cluster/settings.h"
#include "control/state.h"
#include "range/system_keys.h"

/* Node states are stored with the settings. Without their quorum the request would wait, and take
 * effect just when the missing node is back and needed. */
static status check_quorum(const struct control_plane *p, uint64_t node_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    struct kv_span              settings = system_section_span(SECTION_SETTINGS);
    struct range_state         *first;
    size_t                      count;

    TRY_RETURN(ranges_list(p->ranges, a, settings.start, settings.end, 1, &first, &count));
    if (count > 0 && range_desc_has(&first->desc, settings.start) &&
        state_has_quorum(p->cluster, &first->desc))
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "the cluster has no quorum, and may need node %llu for one",
                                  (unsigned long long)node_id),
                       "Restore the quorum first; see linera-admin doctor.");
}

status decommission_begin(const struct control_plane *p, uint64_t node_id, bool underreplicated)
{
    uint64_t            wanted = cluster_setting_number(p->cluster, "range.replicas");
    struct cluster_node n;
    size_t              left = 0;

    if (!cluster_node(p->cluster, node_id, &n))
        return status_new(ST_UNDEFINED_OBJECT, "there is no node %llu",
                          (unsigned long long)node_id);
    for (uint64_t id = 0; cluster_next_node(p->cluster, id, &n); id = n.id)
        left += n.id != node_id && n.state == NODE_ACTIVE;
    if (!underreplicated && left < wanted)
        return status_hint(
            status_new(ST_WRONG_STATE,
                       "only %zu other nodes would be left for %llu replicas of each range", left,
                       (unsigned long long)wanted),
            "Add a node first, or allow ranges to be underreplicated.");
    TRY_RETURN(check_quorum(p, node_id));
    return cluster_change_node_state(p->cluster, p->txns, node_id, NODE_DECOMMISSIONING);
}

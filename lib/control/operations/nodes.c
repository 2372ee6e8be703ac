/* The nodes and their stores. A change responds with the node's new state. */
#include <inttypes.h>

#include "cluster/settings.h"
#include "control/call.h"
#include "control/decommission.h"
#include "control/monitor/latency.h"
#include "control/state.h"
#include "control/monitor/survey.h"
#include "rpc/distance.h"

static void add_known_text(cJSON *o, const char *name, const char *text)
{
    http_add_text(o, name, cstr_or_null(text));
}

static void add_addresses(cJSON *o, const struct call *c, const struct cluster_node *n)
{
    uint64_t silence_us = n->live ? 0 : n->silence_us, round_trip_us = 0;
    int64_t  offset_us = 0;
    bool     known = n->id == cluster_self(c->plane->cluster) ||
                 rpc_measured(c->plane->rpc, n->id, &round_trip_us, &offset_us);

    http_add_number(o, "silence_ms", silence_us != UINT64_MAX ? silence_us / 1000 : HTTP_UNKNOWN);
    cJSON_AddRawToObject(o, "clock_offset_us",
                         known ? arena_printf(c->arena, "%" PRId64, offset_us) : "null");
    http_add_number(o, "round_trip_us", known ? round_trip_us : HTTP_UNKNOWN);
}

static cJSON *describe_node(const struct call *c, const struct cluster_node *n)
{
    struct store_state store = state_of_store(c->plane, n);
    uint64_t           now_us = env_wall_us(c->plane->env);
    bool               is_up = n->live && n->started_us > 0 && n->started_us < now_us;
    cJSON             *o = cJSON_CreateObject();

    http_add_number(o, "id", n->id);
    http_add_text(o, "state", node_state_name(n->state));
    cJSON_AddBoolToObject(o, "live", n->live);
    add_known_text(o, "sql", n->sql_address);
    http_add_text(o, "rpc", state_rpc_address(c->arena, n));
    add_known_text(o, "http", n->http_address);
    add_known_text(o, "locality", n->locality);
    add_known_text(o, "machine", n->machine);
    add_known_text(o, "version", n->version);
    http_add_text(o, "store", store.path);
    cJSON_AddBoolToObject(o, "connected",
                          n->id == cluster_self(c->plane->cluster) ||
                              rpc_is_connected(c->plane->rpc, n->id));
    add_addresses(o, c, n);
    http_add_number(o, "ranges", n->load.ranges);
    http_add_number(o, "leases", n->live ? n->load.leases : 0);
    http_add_number(o, "disk_used_bytes", store.used);
    http_add_number(o, "disk_available_bytes", store.available);
    http_add_time(o, "started", n->started_us);
    http_add_number(o, "uptime_us", is_up ? now_us - n->started_us : HTTP_UNKNOWN);
    return o;
}

static cJSON *describe_store(const struct call *c, const struct cluster_node *n)
{
    static const char *const states[] = {[ENGINE_RUNNING] = "running",
                                         [ENGINE_READ_ONLY] = "read-only",
                                         [ENGINE_STOPPED] = "stopped"};
    struct store_state       store = state_of_store(c->plane, n);
    cJSON                   *o = cJSON_CreateObject();

    http_add_number(o, "node", n->id);
    http_add_number(o, "id", n->id);
    http_add_text(o, "path", store.path);
    http_add_text(o, "state", states[store.state]);
    http_add_number(o, "used_bytes", store.used);
    http_add_number(o, "available_bytes", store.available);
    return o;
}

static status list_each(struct call *c, const char *name,
                        cJSON *(*describe)(const struct call *, const struct cluster_node *))
{
    size_t                     count;
    const struct cluster_node *nodes = state_list_nodes(c->plane, c->arena, &count);
    cJSON                     *list = cJSON_AddArrayToObject(c->answer, name);

    for (size_t i = 0; i < count; i++)
        cJSON_AddItemToArray(list, describe(c, &nodes[i]));
    return STATUS_OK;
}

status serve_nodes(struct call *c)
{
    return list_each(c, "nodes", describe_node);
}

status serve_stores(struct call *c)
{
    return list_each(c, "stores", describe_store);
}

static void add_region(const struct call *c, cJSON *o, const char *name,
                       const struct cluster_node *n)
{
    slice region = locality_region(n->locality);

    add_known_text(o, name, arena_printf(c->arena, "%.*s", (int)region.size, region.data));
}

status serve_latencies(struct call *c)
{
    size_t                     count;
    const struct cluster_node *nodes = state_list_nodes(c->plane, c->arena, &count);
    const struct latency_row  *rows = latency_survey(c->plane, c->arena, nodes, count);
    cJSON                     *list = cJSON_AddArrayToObject(c->answer, "latencies");

    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < count && nodes[i].state < NODE_LOST; k++) {
            uint64_t us = latency_us(rows, i, nodes[k].id);
            cJSON   *o;

            if (nodes[k].state >= NODE_LOST)
                continue;
            o = cJSON_CreateObject();
            http_add_number(o, "from", nodes[i].id);
            add_region(c, o, "from_region", &nodes[i]);
            http_add_number(o, "to", nodes[k].id);
            add_region(c, o, "to_region", &nodes[k]);
            http_add_number(o, "round_trip_us",
                            i == k || (us > 0 && nodes[k].live) ? us : HTTP_UNKNOWN);
            cJSON_AddItemToArray(list, o);
        }
        env_yield(c->plane->env);
    }
    return STATUS_OK;
}

static uint64_t node_of(const struct call *c)
{
    return call_number(c, "node", 0);
}

static status answer_with_node(struct call *c)
{
    size_t                     count;
    const struct cluster_node *nodes = state_list_nodes(c->plane, c->arena, &count);

    for (size_t i = 0; i < count; i++) {
        if (nodes[i].id == node_of(c)) {
            cJSON_AddItemToObject(c->answer, "node", describe_node(c, &nodes[i]));
            return STATUS_OK;
        }
    }
    return status_new(ST_UNDEFINED_OBJECT, "there is no node %" PRIu64, node_of(c));
}

/* Only the node itself knows its workers. */
status serve_node(struct call *c)
{
    const Survey__Answer *m;

    TRY_RETURN(answer_with_node(c));
    m = survey_node(c->plane, c->arena, node_of(c));
    http_add_number(cJSON_GetObjectItem(c->answer, "node"), "workers",
                    m != NULL && m->workers > 0 ? m->workers : HTTP_UNKNOWN);
    return STATUS_OK;
}

/* ---- changes ---- */

static status change_state(struct call *c, enum node_state state)
{
    const struct control_plane *p = c->plane;

    if (state != NODE_ACTIVE && p->store == NULL && node_of(c) == cluster_self(p->cluster))
        return status_new(ST_WRONG_STATE, "the cluster has no other node");
    if (state == NODE_DECOMMISSIONING)
        TRY_RETURN(decommission_begin(p, node_of(c), call_flag(c, "allow_underreplicated")));
    else if (state == NODE_LOST)
        TRY_RETURN(cluster_give_up_node(p->cluster, node_of(c)));
    else
        TRY_RETURN(cluster_change_node_state(p->cluster, p->txns, node_of(c), state));
    return answer_with_node(c);
}

status serve_node_drain(struct call *c)
{
    return change_state(c, NODE_DRAINING);
}

status serve_node_activate(struct call *c)
{
    return change_state(c, NODE_ACTIVE);
}

status serve_node_decommission(struct call *c)
{
    return change_state(c, NODE_DECOMMISSIONING);
}

status serve_node_give_up(struct call *c)
{
    return change_state(c, NODE_LOST);
}

#include "control/state.h"

#include "env/file.h"

struct store_state state_of_store(const struct control_plane *p, const struct cluster_node *n)
{
    struct store_state s = {
        .state = ENGINE_RUNNING, .used = n->load.used, .available = n->load.available};

    if (n->id != cluster_self(p->cluster)) {
        if (state_is_full(n))
            s.state = ENGINE_READ_ONLY;
        return s;
    }
    s.path = p->path;
    s.state = engine_state(p->engine);
    if (p->store == NULL) {
        s.available = UINT64_MAX;
        return s;
    }
    if (store_has_failed(p->store))
        s.state = ENGINE_STOPPED;
    st_clear(env_disk_free(p->env, p->path, &s.available));
    return s;
}

struct cluster_node *state_list_nodes(const struct control_plane *p, struct arena *a, size_t *count)
{
    struct cluster_node *nodes, n;

    *count = 0;
    if (p->cluster == NULL)
        return NULL;
    nodes = ARENA_ARRAY(a, struct cluster_node, cluster_node_count(p->cluster) + 1);
    for (uint64_t id = 0; cluster_next_node(p->cluster, id, &n); id = n.id) {
        n.host = arena_strdup(a, n.host);
        n.sql_address = arena_strdup(a, n.sql_address);
        n.http_address = arena_strdup(a, n.http_address);
        n.locality = arena_strdup(a, n.locality);
        n.machine = arena_strdup(a, n.machine);
        n.version = arena_strdup(a, n.version);
        if (n.id == cluster_self(p->cluster) && p->store != NULL) { /* newer than its gossip */
            n.load.ranges = store_range_count(p->store);
            n.load.leases = store_lease_count(p->store);
        }
        nodes[(*count)++] = n;
    }
    return nodes;
}

const char *state_rpc_address(struct arena *a, const struct cluster_node *n)
{
    return n->port != 0 ? arena_printf(a, "%s:%u", n->host, n->port) : NULL;
}

/* Rolling upgrades. */
#include "cluster/upgrade.h"
#include "control/call.h"
#include "retention/service.h"
#include "sql/session/session.h"
#include "upgrade/upgrade.h"

static const char *state_of(struct node_versions v, uint32_t wanted)
{
    if (v.program < wanted)
        return "old";
    if (v.active == v.program)
        return "finalized";
    return v.store == v.program ? "pinned" : "moved";
}

status serve_upgrade(struct call *c)
{
    const struct cluster *cluster = c->plane->cluster;
    uint32_t              wanted = cluster_node_versions(cluster, cluster_self(cluster)).program;
    cJSON                *list = cJSON_AddArrayToObject(c->answer, "nodes");
    struct cluster_node   n;

    for (uint64_t id = 0; cluster_next_node(cluster, id, &n); id = n.id) {
        struct node_versions v = cluster_node_versions(cluster, n.id);
        cJSON               *o;

        if (n.state >= NODE_LOST)
            continue;
        cJSON_AddItemToArray(list, o = cJSON_CreateObject());
        http_add_number(o, "node", n.id);
        cJSON_AddBoolToObject(o, "live", n.live);
        http_add_text(o, "release", n.version);
        http_add_number(o, "program_version", v.program);
        http_add_number(o, "active_version", v.active);
        http_add_text(o, "state", state_of(v, wanted));
    }
    return STATUS_OK;
}

/* The hybrid clock may lead the wall clock, for example after a start. What clients do after the
 * upgrade must also be later by the wall clock, which dates tokens. */
static status await_wall_clock(struct env *env, hlc_ts ts)
{
    enum { WAIT_MAX_US = 1000 * 1000 };
    uint64_t now_us = env_wall_us(env);

    if (hlc_wall_us(ts) <= now_us)
        return STATUS_OK;
    return env_sleep_us(env, MIN(hlc_wall_us(ts) - now_us, (uint64_t)WAIT_MAX_US));
}

status serve_upgrade_finalize(struct call *c)
{
    TRY_RETURN(cluster_finalize(c->plane->cluster));
    st_clear(history_settle(c->plane->txns)); /* otherwise history begins as soon as it can */
    if (c->plane->sql != NULL) /* or else the node is starting, and is about to migrate */
        TRY_RETURN(status_hint(upgrade_migrate(sql_server_background(c->plane->sql)),
                               "The cluster is finalized, and keeps trying. Repeat the command to "
                               "see whether it has succeeded."));
    TRY_RETURN(await_wall_clock(c->plane->env, history_beginning(c->plane->txns)));
    return serve_upgrade(c);
}

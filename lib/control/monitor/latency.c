#include "control/monitor/latency.h"

#include "kv/util/fan_out.h"
#include "rpc/distance.h"

enum { TIMEOUT_US = 500 * 1000 };

struct latency_row {
    struct rpc            *rpc;
    struct arena          *arena;
    uint64_t               node_id; /* 0: it is not queried */
    struct rpc_round_trip *round_trips;
    size_t                 count;
};

static void ask(struct env *env, void *arg)
{
    struct latency_row *r = arg;

    if (r->node_id != 0)
        st_clear(rpc_ask_round_trips(r->rpc, r->node_id, env_deadline(env, TIMEOUT_US), r->arena,
                                     &r->round_trips, &r->count));
}

struct latency_row *latency_survey(const struct control_plane *p, struct arena *a,
                                   const struct cluster_node *nodes, size_t count)
{
    struct latency_row *rows = ARENA_ARRAY(a, struct latency_row, count + 1);

    for (size_t i = 0; i < count; i++)
        rows[i] = (struct latency_row){p->rpc, a, .node_id = nodes[i].live ? nodes[i].id : 0};
    if (count > 1)
        fan_out(p->env, "latency", ask, rows, count, sizeof *rows);
    return rows;
}

uint64_t latency_us(const struct latency_row *rows, size_t position, uint64_t node_id)
{
    const struct latency_row *r = &rows[position];

    for (size_t i = 0; i < r->count; i++) {
        if (r->round_trips[i].node_id == node_id)
            return r->round_trips[i].us;
    }
    return 0;
}

const struct rpc_round_trip *latency_links(const struct latency_row *rows, size_t position,
                                           size_t *count)
{
    *count = rows[position].count;
    return rows[position].round_trips;
}

#include "simulation/eager_placement.h"

#include "base/assert.h"
#include "cluster/membership.h"
#include "cluster/placement/placement.h"

enum { LINK_US = 300 * 1000 };

/* Ranges are split by load at the first sign of it, and merge after two quiet seconds. */
static const struct {
    const char *name, *eager, *calm;
} settings[] = {
    {"range.busy_cpu_us", "1500", "1000000"}, {"range.straddle_percent", "100", "30"},
    {"range.hold_ms", "500", "600000"},       {"range.split_kib", "96", "0"},
    {"range.split_table_kib", "64", "0"},     {"range.merge_kib", "32", "0"},
    {"range.follow_clients", "1", "0"},       {"range.keep_splits_ms", "0", "86400000"},
};

static bool is_wanted(const struct simulation *s)
{
    return hash_u64(s->o.seed) % 3 != 0 || s->workload == &workload_owners;
}

/* Only "owners" has a family of its own. Any list of families must be harmless, so half of the other
 * eager seeds get arbitrary ones. */
static void link_main(struct env *env, void *arg)
{
    struct member *m = arg;
    status         st = STATUS_OK;

    while (!m->s->load_over && st_ok(st = env_sleep_us(env, LINK_US)) && member_serves(m))
        placement_link_any(node_placement(m->node));
    st_clear(st);
}

/* These settings are only gossiped, not stored in a range. The higher version spreads to nodes that
 * start later.
 *
 * Every seed ends with a short load window. Ties last for 20 windows, and cool-downs for up to 64.
 * A lease may move when they end, and that must happen before verify_rest() checks. */
void eager_begin(struct member *m)
{
    struct cluster *c = node_cluster(m->node);
    bool            is_over = m->s->load_over;
    uint64_t        version = is_over ? 2 : 1;
    /* Across regions, a shorter window would not contain a whole transaction. */
    const char     *window_ms = is_over ? "150" : m->s->o.topology != NULL ? "400" : "100";

    if (is_over || is_wanted(m->s))
        cluster_put_setting(c, "range.load_window_ms", window_ms, version);
    for (size_t i = 0; i < ARRAY_LEN(settings) && is_wanted(m->s); i++)
        cluster_put_setting(c, settings[i].name, is_over ? settings[i].calm : settings[i].eager,
                            version);
    if (!is_over && hash_u64(m->s->o.seed) % 3 == 1 && m->s->workload != &workload_owners)
        simulation_spawn(sim_node_env(m->machine), "links", link_main, m);
}

static void end_main(struct env *env, void *arg)
{
    struct member *m = arg;

    (void)env;
    if (m->node != NULL)
        eager_begin(m);
}

void eager_end(struct simulation *s)
{
    for (size_t i = 0; i < s->member_count; i++) {
        if (member_serves(&s->members[i]))
            simulation_spawn(sim_node_env(s->members[i].machine), "calm", end_main, &s->members[i]);
    }
}

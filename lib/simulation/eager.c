#include "simulation/eager.h"

#include "base/assert.h"
#include "cluster/membership.h"

/* Ranges are split by load at the first sign of it, and merge after two quiet seconds. The window stays
 * short: a range rests for up to 64 windows after a move, and that must end before verify_rest() looks. */
static const struct {
    const char *name, *eager, *calm;
} settings[] = {
    {"range.load_window_ms", "100", "150"},  {"range.busy_cpu_us", "1500", "1000000"},
    {"range.straddle_percent", "100", "30"}, {"range.hold_ms", "500", "600000"},
    {"range.split_kib", "96", "0"},          {"range.split_table_kib", "64", "0"},
    {"range.merge_kib", "32", "0"},          {"range.follow_clients", "1", "0"},
};

/* These are copies that no range has. The higher version spreads to nodes that start later. */
static void put_settings(struct member *m, bool is_eager)
{
    for (size_t i = 0; i < ARRAY_LEN(settings); i++)
        cluster_put_setting(node_cluster(m->node), settings[i].name,
                            is_eager ? settings[i].eager : settings[i].calm, is_eager ? 1 : 2);
}

static bool is_wanted(const struct simulation *s)
{
    return hash_u64(s->o.seed) % 3 != 0;
}

void eager_begin(struct member *m)
{
    if (is_wanted(m->s))
        put_settings(m, !m->s->load_over);
}

static void end_main(struct env *env, void *arg)
{
    struct member *m = arg;

    (void)env;
    if (m->node != NULL)
        put_settings(m, false);
}

void eager_end(struct simulation *s)
{
    for (size_t i = 0; i < s->member_count && is_wanted(s); i++) {
        if (member_serves(&s->members[i]))
            simulation_spawn(sim_node_env(s->members[i].machine), "calm", end_main, &s->members[i]);
    }
}

/* Assigns machines to regions, and injects faults into whole regions. A client is always close to
 * the node that it is connected to. */
#include <stdio.h>

#include "simulation/simulation_internal.h"

enum { OUTAGE_US = 5 * SECOND_US, SLOWER_US = 200 * MS };

static void lay_link(struct member *a, struct member *b)
{
    const struct simulation    *s = a->s;
    const struct topology_link *l = &s->o.topology->links[a->region][b->region];
    struct sim_distance         d = {
                .us = (l->round_trip_us + s->slower_us[a->region] + s->slower_us[b->region]) / 2,
                .jitter_us = l->jitter_us,
                .loss_ppm = l->loss_ppm};

    if (a->region == b->region)
        return;
    sim_link_distance(a->machine, b->machine, d);
    sim_link_distance(b->machine, a->machine, d);
}

static void lay_links(struct simulation *s)
{
    for (size_t i = 0; i < s->member_count; i++) {
        for (size_t j = 0; j < i; j++)
            lay_link(&s->members[i], &s->members[j]);
    }
}

static const char *name_of(const struct simulation *s, size_t region)
{
    return s->o.topology->regions[region].name;
}

void region_take_member(struct member *m)
{
    struct simulation *s = m->s;
    int                zone = 0;

    if (s->o.topology == NULL)
        return;
    m->region = topology_region_of(s->o.topology, m->number - 1);
    for (const struct member *other = s->members; other < m; other++)
        zone += other->region == m->region;
    snprintf(m->locality, sizeof m->locality, "region=%s,zone=%c", name_of(s, m->region),
             'a' + zone % ('z' - 'a' + 1));
    for (struct member *other = s->members; other < m; other++)
        lay_link(m, other);
}

void region_kill(struct simulation *s, size_t region, uint64_t for_us)
{
    simulation_say(s, "region %s loses its power", name_of(s, region));
    for (struct member *m = s->members; m < s->members + s->member_count; m++) {
        if (m->region != region)
            continue;
        m->down_until_us = sim_now_us(s->sim) + for_us;
        member_crash(m, SIM_POWER_LOSS);
    }
}

void region_cut(struct simulation *s, size_t region)
{
    simulation_say(s, "region %s is cut off", name_of(s, region));
    for (size_t i = 0; i < s->member_count; i++) {
        for (size_t j = 0; j < s->member_count; j++) {
            if ((s->members[i].region == region) != (s->members[j].region == region))
                sim_link_cut(s->members[i].machine, s->members[j].machine, true);
        }
    }
}

void region_slow(struct simulation *s, size_t region, uint64_t us)
{
    simulation_say(s, "region %s is %llu us further away", name_of(s, region),
                   (unsigned long long)us);
    s->slower_us[region] = us;
    lay_links(s);
}

void regions_heal(struct simulation *s)
{
    if (s->o.topology == NULL)
        return;
    memset(s->slower_us, 0, sizeof s->slower_us);
    for (size_t i = 0; i < s->member_count; i++)
        s->members[i].down_until_us = 0;
    lay_links(s);
}

/* ---- for the nemesis ---- */

static size_t any_region(struct simulation *s)
{
    return sim_rand_below(s->sim, s->o.topology->region_count);
}

void region_kill_any(struct simulation *s)
{
    size_t region = any_region(s);

    region_kill(s, region, sim_rand_below(s->sim, OUTAGE_US));
}

void region_cut_any(struct simulation *s)
{
    region_cut(s, any_region(s));
}

void region_slow_any(struct simulation *s)
{
    size_t region = any_region(s);

    region_slow(s, region, sim_rand_below(s->sim, SLOWER_US));
}

#include "cluster/placement/load_gauge.h"

#include "base/assert.h"
#include "kv/load.h"

enum { FULL_CORE_US = 800000, SATURATED_US = 850000 };
enum {
    LEASE_US = 3 * 1000 * 1000,
    REPLICA_US = 70 * 1000 * 1000
};                                         /* until a reservation expires */
enum { SCALE_MAX = 16, DOUBT_PARTS = 16 }; /* a variance of mean^2 / DOUBT_PARTS counts as noise */

/* The slope of CPU over estimated work, across nodes. The plain ratio would be too high, because it
 * includes gateway work, which stays when a range moves. If all nodes are alike there is no slope.
 * The ratio is used then, which errs towards fewer moves. */
double gauge_fit_scale(const struct gauge_fit *f)
{
    double ratio, mean, doubt, slope;

    if (f->work < 1)
        return 1;
    ratio = f->cpu / f->work;
    mean = f->work / f->count;
    doubt = f->work * mean / DOUBT_PARTS;
    slope = (f->products - f->cpu * mean + doubt * ratio) / (f->squares - f->work * mean + doubt);
    return MIN(MAX(MIN(slope, ratio), MAX(ratio / 4, 0.5)), (double)SCALE_MAX);
}

uint64_t gauge_fit_load(const struct gauge_fit *f, uint64_t work_us, uint64_t used_us)
{
    double mean_us, by_work_us, weight;

    if (f->work < 1)
        return used_us;
    mean_us = f->cpu / f->count;
    by_work_us =
        mean_us + MIN(f->cpu / f->work, (double)SCALE_MAX) * ((double)work_us - f->work / f->count);
    weight = MIN(mean_us, (double)SATURATED_US) / CORE_US; /* the mean is blended too */
    return (uint64_t)((1 - weight) * (double)used_us + weight * MAX(by_work_us, 0.0));
}

void gauge_fit_add(struct gauge_fit *f, uint64_t work_us, uint64_t cpu_us)
{
    double work = (double)work_us, cpu = (double)cpu_us;

    f->count++;
    f->work += work;
    f->cpu += cpu;
    f->squares += work * work;
    f->products += work * cpu;
}

/* Smoothed values lag behind a bursty load. This node's own values show by how much. */
bool gauge_fills_host(const struct gauge *g, uint64_t sum_us, unsigned cores)
{
    double lag = MIN((double)g->last_cpu_us / (double)(g->smoothed.cpu_us + 1), 3.0);

    return (double)gauge_cpu_of(g, sum_us) * lag >= FULL_CORE_US * MAX(cores - 1.0, 0.5);
}

static uint64_t count_applied(const struct gauge *g)
{
    struct store_stats stats;

    store_stats(g->store, &stats);
    return stats.applied;
}

void gauge_init(struct gauge *g, struct env *env, struct store *store)
{
    *g = (struct gauge){
        .env = env, .store = store, .read_us = env_mono_us(env), .cpu = env_cpu_reading(env)};
    g->capacity_us = MIN(g->cpu.allowance_us, (uint64_t)CORE_US);
    g->applied = count_applied(g);
}

/* An exponential moving average of a rate per second. */
static void smooth(uint64_t *rate, uint64_t amount, uint64_t passed_us, uint64_t memory_us)
{
    *rate = (uint64_t)(((double)*rate * (double)memory_us + (double)amount * 1e6) /
                       (double)(memory_us + passed_us));
}

uint64_t gauge_load_of(const struct gauge *g, uint64_t cpu_us)
{
    return (uint64_t)((double)cpu_us * CORE_US / (double)g->capacity_us);
}

uint64_t gauge_cpu_of(const struct gauge *g, uint64_t load_us)
{
    return (uint64_t)((double)load_us * (double)g->capacity_us / CORE_US);
}

/* Returns the load since the last reading. The store thread may be the limit before the allowance
 * is. The capacity then depends on that thread's share of the work. */
static uint64_t measure(struct gauge *g, uint64_t work_us, uint64_t passed_us, uint64_t window_us)
{
    struct cpu_reading now = env_cpu_reading(g->env), then = g->cpu;
    uint64_t           process_us = now.process_us - then.process_us;
    double             cores = (double)now.allowance_us / CORE_US;
    double             store_us = (double)(now.store_us - then.store_us);
    uint64_t           used_us = (uint64_t)MAX((double)process_us / cores, store_us);

    g->cpu = now;
    smooth(&g->threads_us, now.process_us != 0 ? now.threads_us - then.threads_us : work_us,
           passed_us, window_us / 2);
    if (process_us == 0 || used_us == 0) /* a simulation */
        return work_us;
    smooth(&g->capacity_us, (uint64_t)((double)process_us / (double)used_us * (double)passed_us),
           passed_us, window_us / 2);
    g->capacity_us = MAX(MIN(g->capacity_us, now.allowance_us), (uint64_t)1);
    return used_us;
}

uint64_t gauge_advance(struct gauge *g, uint64_t served_us, uint64_t window_us)
{
    uint64_t now_us = env_mono_us(g->env), passed_us = MAX(now_us - g->read_us, (uint64_t)1);
    uint64_t writes = count_applied(g) - g->applied, work_us = served_us + writes * GAUGE_APPLY_US;
    uint64_t used_us = measure(g, work_us, passed_us, window_us);
    uint64_t load_us = gauge_fit_load(&g->cluster, gauge_load_of(g, work_us) * CORE_US / passed_us,
                                      used_us * CORE_US / passed_us) *
                       passed_us / CORE_US;

    smooth(&g->used_us, used_us, passed_us, window_us / 2);
    smooth(&g->last_cpu_us, load_us, passed_us, 1);
    smooth(&g->smoothed.cpu_us, load_us, passed_us, window_us / 2);
    smooth(&g->smoothed.lasting_cpu_us, load_us, passed_us, LOAD_WINDOWS * window_us);
    smooth(&g->smoothed.writes, writes, passed_us, window_us / 2);
    smooth(&g->work_us, gauge_load_of(g, work_us), passed_us, window_us / 2);
    g->read_us = now_us;
    g->applied += writes;
    return work_us;
}

bool gauge_is_saturated(const struct gauge *g)
{
    return g->used_us >= SATURATED_US;
}

/* The part of the move that is not yet visible in the store. */
static struct allocator_move rest_of(const struct gauge *g, const struct gauge_reservation *p)
{
    struct allocator_move rest = p->move;
    struct range_info     info;
    bool                  is_here = store_range(g->store, p->range_id, &info);

    rest.replica &= is_here != p->gains;
    rest.lease &= (is_here && info.leaseholder) != p->gains;
    return rest;
}

void gauge_read(struct gauge *g, struct allocator_node *self)
{
    uint64_t now_us = env_mono_us(g->env);
    size_t   kept = 0;

    for (size_t i = 0; i < g->reservation_count; i++) {
        const struct gauge_reservation *p = &g->reservations[i];
        struct allocator_move           rest = rest_of(g, p);

        if (!rest.replica && !rest.lease)
            allocator_count(&g->smoothed, &rest, p->gains);
        else if (now_us < p->until_us)
            g->reservations[kept++] = *p;
    }
    g->reservation_count = kept;
    self->ranges = store_range_count(g->store);
    self->leases = store_lease_count(g->store);
    self->cpu_us = g->smoothed.cpu_us;
    self->lasting_cpu_us = g->smoothed.lasting_cpu_us;
    self->writes = g->smoothed.writes;
    for (size_t i = 0; i < g->reservation_count; i++) {
        struct allocator_move rest = rest_of(g, &g->reservations[i]);

        rest.bytes = 0; /* the caller keeps its disk statistics between calls */
        allocator_count(self, &rest, g->reservations[i].gains);
    }
}

void gauge_withdraw(struct gauge *g, uint64_t range_id)
{
    for (size_t i = 0; i < g->reservation_count; i++) {
        if (g->reservations[i].range_id == range_id) {
            g->reservations[i] = g->reservations[--g->reservation_count];
            return;
        }
    }
}

bool gauge_reserve(struct gauge *g, uint64_t range_id, const struct allocator_move *m, bool gains)
{
    gauge_withdraw(g, range_id);
    if (g->reservation_count == GAUGE_RESERVATIONS_MAX)
        return false;
    /* A lease that this node loses may have to wait for a copy. */
    g->reservations[g->reservation_count++] = (struct gauge_reservation){
        range_id, env_deadline(g->env, m->replica || !gains ? REPLICA_US : LEASE_US), *m, gains};
    return true;
}

#include "control/autoscale/autoscaler.h"

#include <inttypes.h>

#include "base/sort.h"
#include "cluster/settings.h"
#include "control/autoscale/plan.h"
#include "control/monitor/survey.h"
#include "control/state.h"
#include "env/fiber_stop.h"
#include "env/request.h"
#include "rpc/distance.h"

/* A region that holds no leases has no samples, although it is a gateway and a follower for hot
 * rows elsewhere. So the samples of other regions count a little. */
#define OTHER_REGION_WEIGHT 0.05
/* Gossip has space for 4,096 nodes, including former ones. The rest is kept for growth. */
enum { KNOWN_NODES_MAX = 3000 };

struct reading {
    struct arena       *arena;
    struct node_survey *nodes; /* in order of id */
    size_t              count;
};

struct autoscaler {
    const struct control_plane *plane;
    struct fiber               *fiber;
    struct reading              before, now;
};

static const Survey__Usage *usage_of(const struct reading *r, uint64_t id)
{
    size_t at = sort_lower_bound(r->nodes, r->count, sizeof *r->nodes, &id, sort_compare_u64, NULL);

    _Static_assert(offsetof(struct node_survey, node_id) == 0, "the id is the sort key");
    return at < r->count && r->nodes[at].node_id == id && r->nodes[at].answer != NULL
               ? r->nodes[at].answer->usage
               : NULL;
}

/* Rates need two readings from one process. */
static const char *find_unmeasured(const struct autoscaler *x, const struct scaling *s)
{
    for (size_t i = 0; i < s->cluster.node_count; i++) {
        uint64_t             id = s->cluster.nodes[i].id;
        const Survey__Usage *before = usage_of(&x->before, id), *now = usage_of(&x->now, id);

        if (before == NULL || now == NULL || before->incarnation != now->incarnation)
            return arena_printf(s->arena, "on hold: node %" PRIu64 " has not reported its load",
                                id);
    }
    return NULL;
}

/* The load of a leaving node counts, because the `size` members will take it over. */
static void measure(const struct autoscaler *x, const struct scaling *s, Autoscale__Region *r,
                    uint32_t size)
{
    uint64_t *queues = ARENA_ARRAY(s->arena, uint64_t, size); /* in thousandths */
    size_t    count = 0;
    double    cpu = 0, cores = 0, used = 0, capacity = 0, work = 0, hot_work = 0;

    for (size_t i = 0; i < s->cluster.node_count; i++) {
        const struct cluster_node *n = &s->cluster.nodes[i];
        const Survey__Usage *before = usage_of(&x->before, n->id), *now = usage_of(&x->now, n->id);
        uint64_t             passed_us = now->clock_us - before->clock_us + 1;
        bool                 is_here = slice_eq_cstr(locality_region(n->locality), r->name);

        work += (double)now->work_us * (is_here ? 1 : OTHER_REGION_WEIGHT);
        hot_work += (double)now->hot_work_us * (is_here ? 1 : OTHER_REGION_WEIGHT);
        if (is_here) {
            cpu += (double)(now->cpu_us - before->cpu_us) / (double)passed_us;
            used += (double)n->load.used;
        }
        if (removal_is_member(n, r->name)) {
            cores += now->cores;
            capacity += (double)n->load.capacity;
            queues[count++] = (now->queued_us - before->queued_us) * 1000 / passed_us;
        }
    }
    sort_stable(arena_heap(s->arena), queues, count, sizeof *queues, sort_compare_u64, NULL);
    r->cpu = size * cpu / MAX(cores, 1.0);
    r->disk = size * used / MAX(capacity, 1.0);
    r->queue = (double)queues[(count - 1) / 2] / 1000;
    r->hot = hot_work / (work + 1);
}

static void evaluate_region(const struct autoscaler *x, struct scaling *s, Autoscale__Region *r,
                            uint32_t size)
{
    const struct cluster    *c = s->plane->cluster;
    const struct size_policy policy = {
        .bounds = scaling_bounds(s, r->name),
        .rule_nodes = scaling_floor(s, r->name),
        .cpu = (double)cluster_setting_number(c, AUTOSCALE_CPU) / 100,
        .disk = (double)cluster_setting_number(c, AUTOSCALE_DISK) / 100,
        .queue = (double)cluster_setting_number(c, AUTOSCALE_QUEUE),
        .grow_after_us = cluster_setting_number(c, AUTOSCALE_GROW) * 1000,
        .shrink_after_us = cluster_setting_number(c, AUTOSCALE_SHRINK) * 1000};

    measure(x, s, r, size);
    size_policy_apply(&policy, s->arena, r, size, s->now_us);
    if (cluster_node_count(c) >= KNOWN_NODES_MAX && (r->target < size || r->shrink_to != 0))
        size_policy_hold(s->arena, r, size, "on hold: the cluster has too many former nodes");
    for (; size > r->target; size--) /* the next regions must not count on these nodes */
        removal_next(&s->cluster, r->name)->state = NODE_DECOMMISSIONING;
}

static status evaluate(struct scaling *s, void *autoscaler)
{
    const char *hold = s->hold != NULL ? s->hold : find_unmeasured(autoscaler, s);

    s->plan->evaluated_us = s->now_us;
    for (size_t i = 0; i < s->plan->n_regions; i++) {
        Autoscale__Region *r = s->plan->regions[i];
        uint32_t           size = scaling_size(s, r->name);

        if (hold != NULL)
            size_policy_hold(s->arena, r, size, hold);
        else if (size > 0 && scaling_bounds(s, r->name).max > 0)
            evaluate_region(autoscaler, s, r, size);
        env_yield(s->plane->env);
    }
    return STATUS_OK;
}

/* After a failure the plan becomes outdated, which its readers report. */
static void run_round(struct autoscaler *x)
{
    const struct control_plane *p = x->plane;
    Survey__Request             request = SURVEY__REQUEST__INIT;
    struct range_info           first;

    arena_free(x->before.arena);
    x->before = x->now;
    x->now = (struct reading){0};
    if (!scaling_is_on(p->cluster) || !store_range(p->store, RANGE_FIRST, &first) ||
        !first.leaseholder)
        return;
    request.usage = true;
    x->now.arena = arena_new(env_heap(p->env), NULL);
    x->now.nodes = survey_nodes(p, x->now.arena, &request, &x->now.count);
    if (x->before.count > 0)
        st_clear(scaling_update(&(struct scaling){.plane = p, .arena = x->before.arena}, false,
                                evaluate, x));
}

static void autoscaler_main(struct env *env, void *autoscaler)
{
    struct autoscaler *x = autoscaler;

    while (!env_cancelled(env)) {
        run_round(x);
        st_clear(env_sleep_us(env, scaling_period_us(x->plane->cluster)));
    }
}

/* If the fiber cannot start, the next change tries again. */
static void on_change(void *autoscaler, UNUSED uint64_t node_id, UNUSED const char *setting)
{
    struct autoscaler *x = autoscaler;

    if (x->fiber == NULL && scaling_is_on(x->plane->cluster))
        st_clear(env_spawn_service(x->plane->env, "autoscaler", autoscaler_main, x, &x->fiber));
}

struct autoscaler *autoscaler_start(const struct control_plane *p)
{
    struct autoscaler *x = heap_must_alloc(env_heap(p->env), 1, sizeof *x);

    x->plane = p;
    cluster_on_change(p->cluster, on_change, x);
    on_change(x, 0, NULL);
    return x;
}

void autoscaler_stop(struct autoscaler *x)
{
    if (x == NULL)
        return;
    cluster_off_change(x->plane->cluster, x);
    fiber_stop(x->fiber);
    arena_free(x->before.arena);
    arena_free(x->now.arena);
    heap_free(x);
}

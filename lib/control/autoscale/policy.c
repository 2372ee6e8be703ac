#include "control/autoscale/policy.h"

#include <math.h>

#define AMPLE      0.75      /* of a target: the highest usage after shrinking */
#define MOSTLY_HOT 0.5       /* from this share of the work, hot rows explain a queue */
enum { BURST_PERCENT = 10 }; /* of the time before shrinking */
enum { QUEUE_MEMORY = 48 };  /* times shrink_after_us: a day by default */

struct size {
    uint32_t    nodes;
    const char *reason;
};

static const char queueing[] = "transactions are queueing";

static uint32_t tenth(uint32_t nodes)
{
    return MAX(nodes / 10, 1U);
}

static void raise_to(struct size *s, double nodes, const char *reason)
{
    if (nodes > s->nodes)
        *s = (struct size){(uint32_t)ceil(fmin(nodes, UINT16_MAX)), reason};
}

/* At least the current size. */
static struct size needed_size(const struct size_policy *p, const Autoscale__Region *r)
{
    struct size s = {r->nodes, NULL};
    bool        has_queue = p->queue > 0 && r->queue >= p->queue;

    if (has_queue || r->cpu / p->cpu > r->nodes)
        s.reason = "more nodes would not help hot rows; see linera-admin range list --hot";
    raise_to(&s, r->cpu * (1 - r->hot) / p->cpu, "CPU usage is above its target");
    raise_to(&s, r->disk / p->disk, "disk usage is above its target");
    if (has_queue && r->hot < MOSTLY_HOT)
        raise_to(&s, r->nodes + tenth(r->nodes), queueing);
    s.nodes = MIN(s.nodes, 2 * r->nodes);
    raise_to(&s, p->bounds.min, "below the minimum size");
    return s;
}

static struct size ample_size(const struct size_policy *p, const Autoscale__Region *r,
                              uint64_t now_us)
{
    struct size s = {p->bounds.min, "at the minimum size"};

    raise_to(&s, r->cpu / (AMPLE * p->cpu), "CPU usage needs these nodes");
    raise_to(&s, r->disk / (AMPLE * p->disk), "disk usage needs these nodes");
    if (p->queue > 0 && r->queue >= p->queue / 2)
        raise_to(&s, r->nodes, queueing);
    if (p->queue > 0 && r->queue_cpu > 0 &&
        now_us < r->queued_us + QUEUE_MEMORY * p->shrink_after_us)
        raise_to(&s, r->cpu / (AMPLE * r->queue_cpu),
                 "with fewer nodes, transactions had to queue");
    if (s.nodes < r->nodes)
        s = (struct size){MAX(s.nodes, r->nodes - tenth(r->nodes)), "usage is low"};
    if (r->nodes > p->bounds.max)
        s = (struct size){p->bounds.max, "above the maximum size"};
    /* Data and replicas take precedence over the maximum. */
    raise_to(&s, r->disk / p->disk, "disk usage needs these nodes");
    raise_to(&s, p->rule_nodes,
             p->rule_nodes < r->nodes ? s.reason : "replication and zone rules need these nodes");
    s.nodes = MIN(s.nodes, r->nodes);
    return s;
}

/* The size that the latest measurements ask for. */
static struct size wanted_size(const struct size_policy *p, struct arena *a,
                               const Autoscale__Region *r, uint64_t now_us)
{
    struct size s = needed_size(p, r);

    if (s.reason == NULL || r->nodes > p->bounds.max)
        return ample_size(p, r, now_us);
    if (s.nodes > p->bounds.max)
        s = (struct size){p->bounds.max,
                          arena_printf(a, "%s; limited by the maximum size", s.reason)};
    return s;
}

/* The value between `from` and `to`, in either order, that is nearest to `x`. */
static uint32_t between(uint32_t x, uint32_t from, uint32_t to)
{
    uint32_t low = MIN(from, to), high = MAX(from, to);

    return x < low ? low : MIN(x, high);
}

/* A dip only sets the timer back, because queues come and go within seconds. */
static void time_growth(const struct size_policy *p, Autoscale__Region *r, uint32_t wanted,
                        uint64_t passed_us)
{
    if (wanted <= r->nodes) {
        r->grow_to = r->grow_us > passed_us ? r->grow_to : 0;
        r->grow_us -= MIN(r->grow_us, passed_us);
        return;
    }
    r->grow_us = r->grow_to != 0 ? r->grow_us + passed_us : 0;
    r->grow_to = r->grow_to != 0 ? MIN(r->grow_to, wanted) : wanted;
    if (r->grow_us < p->grow_after_us)
        return;
    r->target = r->grow_to;
    r->grow_to = r->shrink_to = 0;
    if (p->queue > 0 && r->queue >= p->queue) {
        r->queue_cpu = r->cpu / r->nodes;
        r->queued_us = r->applied_us;
    }
}

/* Bursts only pause the timer. Otherwise a short periodic job would keep the peak size forever. */
static void time_shrinking(const struct size_policy *p, Autoscale__Region *r, uint32_t wanted,
                           uint64_t passed_us)
{
    if (r->shrink_to == 0)
        r->shrink_us = r->busy_us = passed_us = 0;
    if (wanted >= r->nodes) {
        r->busy_us += passed_us;
        if (r->busy_us * 100 > p->shrink_after_us * BURST_PERCENT)
            r->shrink_to = 0;
        return;
    }
    r->shrink_us += passed_us;
    r->shrink_to = MAX(r->shrink_to, wanted);
    if (r->shrink_us >= (r->nodes > p->bounds.max ? p->grow_after_us : p->shrink_after_us))
        r->target = r->shrink_to;
}

void size_policy_hold(struct arena *a, Autoscale__Region *r, uint32_t nodes, const char *reason)
{
    r->nodes = r->target = nodes;
    r->grow_to = r->shrink_to = 0;
    r->reason = arena_strdup(a, reason);
}

void size_policy_apply(const struct size_policy *p, struct arena *a, Autoscale__Region *r,
                       uint32_t nodes, uint64_t now_us)
{
    struct size wanted;
    uint64_t    passed_us = now_us - MIN(r->applied_us, now_us);

    r->applied_us = now_us;
    if (nodes != r->nodes)
        r->grow_to = 0;
    if (nodes > r->nodes || nodes <= r->shrink_to)
        r->shrink_to = 0;
    if (between(nodes, r->nodes, r->target) != nodes) /* an operator has changed the size */
        r->target = nodes;
    r->nodes = nodes;
    wanted = wanted_size(p, a, r, now_us);
    r->target = between(r->target, nodes, wanted.nodes);
    time_growth(p, r, wanted.nodes, passed_us);
    time_shrinking(p, r, wanted.nodes, passed_us);
    r->reason = arena_printf(a, "%s%s", wanted.reason,
                             r->target != nodes || wanted.nodes == nodes ? ""
                             : wanted.nodes > nodes                      ? "; waiting to grow"
                                                                         : "; waiting to shrink");
}

#include "control/autoscale/steps.h"

#include <inttypes.h>

#include "cluster/node_state.h"
#include "cluster/ranges.h"
#include "cluster/zones/zones.h"

enum { JOIN_US = 10 * 60 * 1000 * 1000 }; /* after that, a successful add command is repeated */

/* A plan that was made for other sizes is not acted on. */
static bool is_current(const struct scaling *s)
{
    for (size_t i = 0; i < s->plan->n_regions; i++)
        if (s->plan->regions[i]->nodes != scaling_size(s, s->plan->regions[i]->name))
            return false;
    return s->hold == NULL;
}

static bool is_leaving(const struct scaling *s, const Autoscale__Step *step)
{
    return step != NULL && step->node_id != 0 &&
           !cluster_has_left(s->plane->cluster, step->node_id);
}

static void begin_step(struct scaling *s, Autoscale__Region *r, uint32_t nodes)
{
    r->step = ARENA_NEW(s->arena, Autoscale__Step);
    autoscale__step__init(r->step);
    r->step->nodes = nodes;
}

/* Once its command may have started machines, the step waits for them even if the load has ended.
 * Otherwise a pod could be decommissioned while a higher ordinal is still starting. */
static void advance_growth(struct scaling *s, Autoscale__Region *r)
{
    uint32_t max = scaling_bounds(s, r->name).max, size = scaling_size(s, r->name);

    if (r->step != NULL && (r->step->has_succeeded || s->now_us >= r->step->retry_us)) {
        r->step->nodes = MIN(r->step->nodes, max);
        if (size >= r->step->nodes)
            r->step = NULL;
    }
    if (r->step == NULL && is_current(s) && MIN(r->target, max) > size)
        begin_step(s, r, MIN(r->target, max));
}

/* The step of a recommissioned node stays for a while: a node that has not heard of the change may
 * still complete the decommissioning. */
static status advance_removal(struct scaling *s, Autoscale__Region *r)
{
    struct cluster_node n;

    if (!cluster_node(s->plane->cluster, r->step->node_id, &n) || n.state > NODE_DECOMMISSIONING)
        return STATUS_OK;
    if (n.state == NODE_DECOMMISSIONING) {
        r->step->leaving_us = s->now_us;
        if (r->nodes == scaling_size(s, r->name) && r->target > r->nodes)
            return node_state_put(s->txn, n.id, NODE_ACTIVE);
    } else if (s->now_us > r->step->leaving_us + scaling_lease_us(s->plane->cluster)) {
        r->step = NULL;
        size_policy_hold(s->arena, r, r->nodes, "on hold: a node was recommissioned");
    }
    return STATUS_OK;
}

static status begin_removal(struct scaling *s, Autoscale__Region *r)
{
    const struct cluster_node *n = removal_next(&s->cluster, r->name);
    status                     st = ranges_check_copies(s->plane->ranges, 0);

    if (!st_ok(st)) {
        r->reason = arena_printf(s->arena, "on hold: %s", status_message(st));
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(zones_refresh(zones_of(s->plane->txns)));
    if (r->nodes <= scaling_floor(s, r->name) || r->nodes <= scaling_bounds(s, r->name).min)
        return STATUS_OK;
    begin_step(s, r, r->nodes - 1);
    r->step->node_id = n->id;
    r->step->host = arena_strdup(s->arena, n->host);
    r->step->leaving_us = s->now_us;
    return node_state_put(s->txn, n->id, NODE_DECOMMISSIONING);
}

/* A decommissioned node is removed even during a hold: its pod would block a rolling update. */
static bool is_runnable(const struct scaling *s, const Autoscale__Step *step)
{
    return step != NULL && s->now_us >= step->retry_us &&
           (step->node_id != 0 ? !is_leaving(s, step) : s->hold == NULL);
}

static status advance(struct scaling *s, void *leased)
{
    Autoscale__Region *next = NULL, *shrinking = NULL;
    bool               may_shrink = is_current(s);

    for (size_t i = 0; i < s->plan->n_regions; i++) {
        Autoscale__Region *r = s->plan->regions[i];

        if (r->step != NULL && r->step->node_id != 0)
            TRY_RETURN(advance_removal(s, r));
        else
            advance_growth(s, r);
        may_shrink &= !is_leaving(s, r->step);
        if (r->step == NULL && r->target < r->nodes)
            shrinking = r;
        /* Regions take turns, so a failing command does not block the others. */
        if (is_runnable(s, r->step) && (next == NULL || r->step->attempt < next->step->attempt))
            next = r;
    }
    *(const Autoscale__Region **)leased = next;
    if (next == NULL)
        return may_shrink && shrinking != NULL ? begin_removal(s, shrinking) : STATUS_OK;
    next->step->attempt = ++s->plan->attempts;
    next->step->retry_us = s->now_us + scaling_lease_us(s->plane->cluster);
    next->step->has_succeeded = false;
    return STATUS_OK;
}

static status change_nothing(UNUSED struct scaling *s, UNUSED void *arg)
{
    return STATUS_OK;
}

status scaling_advance(struct scaling *s, bool is_dry, const Autoscale__Region **leased)
{
    TRY_RETURN(scaling_update(s, is_dry, advance, leased));
    if (is_dry)
        *leased = NULL;
    else if (*leased == NULL) /* gossip a node's new state now, not at the next update */
        st_clear(scaling_update(&(struct scaling){.plane = s->plane, .arena = s->arena}, true,
                                change_nothing, NULL));
    return STATUS_OK;
}

struct report {
    uint64_t attempt;
    bool     has_succeeded;
};

static status take_report(struct scaling *s, void *arg)
{
    const struct report *report = arg;

    for (size_t i = 0; i < s->plan->n_regions; i++) {
        Autoscale__Step *step = s->plan->regions[i]->step;

        if (step == NULL || step->attempt != report->attempt)
            continue;
        step->has_succeeded |= report->has_succeeded;
        step->retry_us =
            s->now_us + (step->has_succeeded ? JOIN_US : scaling_lease_us(s->plane->cluster));
        if (step->has_succeeded && step->node_id != 0)
            s->plan->regions[i]->step = NULL;
        return STATUS_OK;
    }
    return status_new(ST_WRONG_STATE, "attempt %" PRIu64 " does not hold the lease on any step",
                      report->attempt);
}

status scaling_report(struct scaling *s, uint64_t attempt, bool has_succeeded)
{
    return scaling_update(s, false, take_report, &(struct report){attempt, has_succeeded});
}

const char *scaling_describe_step(const struct scaling *s, const Autoscale__Region *r)
{
    if (r->step == NULL)
        return NULL;
    if (r->step->node_id == 0)
        return arena_printf(s->arena, "%s %u nodes",
                            r->step->has_succeeded ? "wait for" : "grow to", r->step->nodes);
    return arena_printf(s->arena, "%s node %" PRIu64,
                        is_leaving(s, r->step) ? "decommission" : "remove", r->step->node_id);
}

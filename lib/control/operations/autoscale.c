/* Autoscaling. Every response lists the regions. */
#include "control/autoscale/steps.h"
#include "control/call.h"

static cJSON *describe_region(const struct scaling *s, const Autoscale__Region *r)
{
    struct size_bounds b = scaling_bounds(s, r->name);
    double             nodes = MAX(r->nodes, 1U);
    const struct {
        const char *name;
        double      value;
    } figures[] = {{"min", b.min},
                   {"max", b.max},
                   {"cpu_percent", 100 * r->cpu / nodes},
                   {"hot_percent", 100 * r->hot},
                   {"disk_percent", 100 * r->disk / nodes},
                   {"queue_length", r->queue}};
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "region", r->name);
    http_add_number(o, "nodes", r->nodes);
    http_add_number(o, "target", r->target);
    for (size_t i = 0; i < ARRAY_LEN(figures); i++)
        http_add_number(o, figures[i].name,
                        b.max > 0 ? (uint64_t)(figures[i].value + 0.5) : HTTP_UNKNOWN);
    http_add_text(o, "step", scaling_describe_step(s, r));
    http_add_text(o, "reason", r->reason);
    return o;
}

static status answer_with_regions(struct call *c, const struct scaling *s)
{
    cJSON *list = cJSON_AddArrayToObject(c->answer, "regions");

    for (size_t i = 0; i < s->plan->n_regions; i++)
        cJSON_AddItemToArray(list, describe_region(s, s->plan->regions[i]));
    http_add_number(c->answer, "poll_us", scaling_period_us(c->plane->cluster));
    http_add_number(c->answer, "lease_us", scaling_lease_us(c->plane->cluster));
    return STATUS_OK;
}

status serve_autoscale(struct call *c)
{
    struct scaling s = {.plane = c->plane, .arena = c->arena};

    scaling_read(&s);
    return answer_with_regions(c, &s);
}

status serve_autoscale_advance(struct call *c)
{
    struct scaling           s = {.plane = c->plane, .arena = c->arena};
    const Autoscale__Region *r;

    TRY_RETURN(scaling_advance(&s, call_flag(c, "dry_run"), &r));
    if (r != NULL) {
        cJSON *o = cJSON_AddObjectToObject(c->answer, "command");

        http_add_text(o, "action", r->step->node_id != 0 ? "remove" : "add");
        http_add_text(o, "region", r->name);
        http_add_number(o, "nodes", r->step->nodes);
        http_add_number(o, "node", r->step->node_id != 0 ? r->step->node_id : HTTP_UNKNOWN);
        http_add_text(o, "host", cstr_or_null(r->step->host));
        http_add_number(o, "attempt", r->step->attempt);
    }
    return answer_with_regions(c, &s);
}

status serve_autoscale_report(struct call *c)
{
    struct scaling s = {.plane = c->plane, .arena = c->arena};

    TRY_RETURN(scaling_report(&s, call_number(c, "attempt", 0), call_flag(c, "succeeded")));
    return answer_with_regions(c, &s);
}

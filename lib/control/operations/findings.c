/* The doctor's findings and budgets, as JSON. */
#include <inttypes.h>

#include "control/call.h"
#include "control/doctor/examination.h"
#include "control/doctor/findings_metric.h"
#include "range/keys.h"

static void add_advice(struct arena *a, cJSON *o, const char *advice)
{
    const char *start = strstr(advice, COMMAND_START), *command = NULL;
    const char *end = start != NULL ? strrchr(start, (unsigned char)COMMAND_END[0]) : NULL;

    if (end != NULL) {
        command = arena_cstr(a, slice_make(start + 1, (size_t)(end - start - 1)));
        advice = arena_printf(a, "%.*s%s%s", (int)(start - advice), advice, command, end + 1);
    }
    http_add_text(o, "advice", advice);
    http_add_text(o, "command", command);
}

static cJSON *describe_finding(struct arena *a, const struct finding *f)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddStringToObject(o, "severity", doctor_rule(f->rule).severity);
    cJSON_AddStringToObject(o, "rule", doctor_rule(f->rule).name);
    http_add_number(o, "node", f->node > 0 ? f->node : HTTP_UNKNOWN);
    http_add_number(o, "range", f->range > 0 ? f->range : HTTP_UNKNOWN);
    http_add_number(o, "session", f->session > 0 ? f->session : HTTP_UNKNOWN);
    http_add_text(o, "statement",
                  f->statement != 0 ? arena_printf(a, "%016" PRIx64, f->statement) : NULL);
    cJSON_AddStringToObject(o, "what", f->what);
    add_advice(a, o, f->advice);
    return o;
}

static void add_gaps(struct call *c, const struct gaps *gaps)
{
    cJSON *list = cJSON_AddArrayToObject(c->answer, "gaps");

    for (size_t i = 0; i < gaps->count; i++) {
        const struct gap *g = &gaps->items[i];
        cJSON            *o = cJSON_CreateObject();

        http_add_text(o, "start_key", g->start.size > 0 ? key_print(c->arena, g->start) : NULL);
        http_add_text(o, "tables", g->tables);
        cJSON_AddItemToArray(list, o);
    }
}

static status examine(struct call *c, struct examination *out)
{
    const struct tls_info *tls = c->request != NULL ? c->request->tls : NULL;

    return doctor_examine(c->plane, c->arena, tls != NULL ? &tls->peer : NULL, out);
}

status serve_findings(struct call *c)
{
    struct examination all;

    cJSON_AddArrayToObject(c->answer, "findings");
    cJSON_AddArrayToObject(c->answer, "workload");
    cJSON_AddArrayToObject(c->answer, "notes");
    TRY_RETURN(examine(c, &all));
    findings_metric_note(c->plane->findings, &all);
    for (const struct finding *f = all.findings;
         all.finding_count > 0 && f < all.findings + all.finding_count; f++)
        cJSON_AddItemToArray(cJSON_GetObjectItem(c->answer, doctor_rule(f->rule).list),
                             describe_finding(c->arena, f));
    add_gaps(c, c->is_admin ? &all.gaps : &(struct gaps){0}); /* a key may contain row values */
    return STATUS_OK;
}

static cJSON *describe_budget(struct arena *a, const struct budget *b)
{
    static const char *const  units[] = {"bytes", "items", "percent", NULL};
    const struct budget_kind *kind = budget_kind(b->id);
    bool                      has_amount = kind->unit != BUDGET_EXPIRY;
    cJSON                    *o = cJSON_CreateObject();

    http_add_text(o, "budget", kind->name);
    http_add_text(o, "holder", cstr_or_null(b->holder));
    http_add_text(o, "unit", units[kind->unit]);
    http_add_number(o, "used", has_amount ? (uint64_t)b->used : HTTP_UNKNOWN);
    http_add_number(o, "limit", has_amount ? (uint64_t)b->limit : HTTP_UNKNOWN);
    http_add_number(o, "percent", has_amount ? budget_percent(b) : HTTP_UNKNOWN);
    http_add_number(o, "left_us",
                    b->left_s != BUDGET_LASTS ? (uint64_t)MAX(b->left_s, 0) * 1000000
                                              : HTTP_UNKNOWN);
    add_advice(a, o, budget_remedy(a, b->id, b->holder));
    return o;
}

status serve_budgets(struct call *c)
{
    cJSON             *list = cJSON_AddArrayToObject(c->answer, "budgets");
    struct examination all;

    TRY_RETURN(examine(c, &all));
    for (size_t i = 0; i < MIN(all.budget_count, call_limit(c)); i++)
        cJSON_AddItemToArray(list, describe_budget(c->arena, &all.budgets[i]));
    return STATUS_OK;
}

/* The traces that the nodes keep. */
#include <inttypes.h>

#include "control/call.h"
#include "trace/tracer.h"

enum { STATEMENTS_MAX = 100 };

static void add_unless_zero(cJSON *o, const char *name, uint64_t number)
{
    http_add_number(o, name, number != 0 ? number : HTTP_UNKNOWN);
}

static cJSON *add_item(cJSON *list)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddItemToArray(list, o);
    return o;
}

static void add_trace_id(cJSON *o, const trace_record *r)
{
    struct trace_id id;
    char            text[TRACE_ID_TEXT_SIZE];

    memcpy(id.bytes, r->trace_id.data, TRACE_ID_SIZE);
    trace_id_print(&id, text);
    http_add_text(o, "id", text);
}

static void add_statement(struct call *c, cJSON *list, const trace_record *r)
{
    cJSON *o = add_item(list), *phases;

    add_trace_id(o, r);
    http_add_number(o, "node", r->node);
    add_unless_zero(o, "gateway", r->gateway);
    http_add_time(o, "started", r->started_us);
    http_add_number(o, "duration_us", r->duration_us);
    http_add_text(o, "kind", r->kind);
    http_add_text(o, "statement", r->text);
    http_add_text(o, "database", r->database);
    http_add_text(o, "user", r->user);
    http_add_text(o, "reason", r->reason);
    http_add_text(o, "sqlstate", cstr_or_null(r->sqlstate));
    http_add_number(o, "span_count", r->span_count);
    http_add_number(o, "dropped_spans", r->dropped_spans);
    phases = cJSON_AddObjectToObject(o, "phases");
    for (size_t p = 0; p < PHASE_COUNT; p++)
        http_add_number(phases, arena_printf(c->arena, "%s_us", phase_name((enum phase)p)),
                        p < r->n_phase_us ? r->phase_us[p] : 0);
}

static void add_span(struct call *c, cJSON *list, const trace_span *s, uint64_t offset_us)
{
    cJSON *o = add_item(list);

    http_add_text(o, "id", arena_printf(c->arena, "%016" PRIx64, s->id));
    http_add_text(o, "parent",
                  s->parent != 0 ? arena_printf(c->arena, "%016" PRIx64, s->parent) : NULL);
    http_add_number(o, "depth", s->depth);
    http_add_text(o, "name", s->name);
    http_add_text(o, "phase", cstr_or_null(s->phase));
    http_add_number(o, "node", s->node);
    add_unless_zero(o, "peer", s->peer);
    add_unless_zero(o, "range", s->range);
    http_add_number(o, "start_us", offset_us + s->start_us);
    http_add_number(o, "duration_us", s->duration_us);
    cJSON_AddBoolToObject(o, "failed", s->failed);
}

static struct trace_survey MAY_YIELD survey(struct call *c, const struct trace_query *query)
{
    cJSON              *missing = cJSON_AddArrayToObject(c->answer, "missing_nodes");
    struct trace_survey found = {0};

    if (c->plane->tracer != NULL)
        found = tracer_survey(c->plane->tracer, c->arena, query);
    for (size_t i = 0; i < found.missing_count; i++)
        cJSON_AddItemToArray(missing, cJSON_CreateNumber((double)found.missing[i]));
    return found;
}

status serve_traces(struct call *c)
{
    struct trace_query  query = {.least_us = (uint64_t)call_number(c, "min_us", 0),
                                 .limit = call_limit(c)};
    cJSON              *list = cJSON_AddArrayToObject(c->answer, "traces");
    struct trace_survey found = survey(c, &query);

    for (size_t i = 0; i < found.count; i++)
        add_statement(c, list, found.records[i]);
    return STATUS_OK;
}

/* The oldest statement first. */
static void add_trace(struct call *c, const struct trace_survey *found)
{
    const trace_record *first = found->records[found->count - 1];
    cJSON              *statements = cJSON_AddArrayToObject(c->answer, "statements");
    cJSON              *spans = cJSON_AddArrayToObject(c->answer, "spans");
    uint64_t            duration_us = 0;

    for (size_t i = found->count; i-- > 0;) {
        const trace_record *r = found->records[i];
        uint64_t            offset_us = r->started_us - first->started_us;

        add_statement(c, statements, r);
        for (size_t k = 0; k < r->n_spans; k++)
            add_span(c, spans, r->spans[k], offset_us);
        duration_us = MAX(duration_us, offset_us + r->duration_us);
        if (i > 0)
            env_yield(c->plane->env);
    }
    add_trace_id(c->answer, first);
    http_add_time(c->answer, "started", first->started_us);
    http_add_number(c->answer, "duration_us", duration_us);
}

status serve_trace(struct call *c)
{
    struct trace_id     id;
    struct trace_survey found;

    if (!trace_id_parse(slice_cstr(call_text(c, "id")), &id))
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "the id of a trace has 32 hexadecimal digits, not all of them 0");
    found = survey(c, &(struct trace_query){.id = &id, .limit = STATEMENTS_MAX});
    if (found.count == 0)
        return status_new(
            ST_UNDEFINED_OBJECT,
            "no node%s has trace %s: it was not sampled, or newer ones have replaced it",
            found.missing_count > 0 ? " that answers" : "", call_text(c, "id"));
    add_trace(c, &found);
    return STATUS_OK;
}

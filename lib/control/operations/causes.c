/* The wait history and the error counts of all nodes, as JSON. */
#include <inttypes.h>
#include <math.h>

#include "control/call.h"
#include "env/spans.h"
#include "sql/session/monitor/cluster_activity.h"

enum { WAITS_SHOWN = 20, SECOND_US = 1000 * 1000 };

static status survey(struct call *c, struct activity_query q, struct activity *out)
{
    TRY_RETURN(sql_server_survey(c->plane->sql, c->arena, &q, out));
    call_add_missing(c, out->missing, out->missing_count);
    return STATUS_OK;
}

/* In the order of the choices of "window". The last step is the one in progress. */
static size_t window_steps(const struct call *c)
{
    static const size_t steps[] = {6, 60, TIME_STEPS};

    return steps[call_choice(c, "window")];
}

static uint64_t window_start_us(const struct call *c, uint64_t now_us)
{
    return (now_us / TIME_STEP_US + 1 - window_steps(c)) * TIME_STEP_US;
}

static const char *id_text(struct arena *a, uint64_t id)
{
    return id != 0 ? arena_printf(a, "%016" PRIx64, id) : NULL;
}

static void add_client(cJSON *o, uint64_t node, const char *database, const char *role,
                       const char *application)
{
    http_add_number(o, "node", node != 0 ? node : HTTP_UNKNOWN);
    http_add_text(o, "database", cstr_or_null(database));
    http_add_text(o, "user", cstr_or_null(role));
    http_add_text(o, "application_name", cstr_or_null(application));
}

static cJSON *describe_time(struct arena *a, const struct time_fact *x, uint64_t window_us)
{
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "class", x->wait_class);
    http_add_text(o, "culprit", cstr_or_null(x->culprit));
    http_add_number(o, "time_us", x->us);
    cJSON_AddNumberToObject(o, "sessions", round(100 * (double)x->us / (double)window_us) / 100);
    add_client(o, x->node, x->database, x->role, x->application);
    http_add_text(o, "id", id_text(a, x->statement));
    http_add_text(o, "statement", cstr_or_null(x->text));
    return o;
}

static bool is_chosen(const char *choice, const char *value)
{
    return choice == NULL || (value != NULL && strcmp(choice, value) == 0);
}

status serve_waits(struct call *c)
{
    uint64_t now_us = env_wall_us(c->plane->env),
             from_us = (uint64_t)call_number(c, "from", 0) * SECOND_US;
    uint64_t since_us = from_us != 0 ? from_us : window_start_us(c, now_us);
    uint64_t length_us =
        from_us != 0 ? (uint64_t)call_number(c, "seconds", TIME_STEP_US / SECOND_US) * SECOND_US
                     : now_us - since_us;
    struct time_query q = {TIMES_SUMMED, since_us, from_us != 0 ? from_us + length_us : 0};
    size_t            left = (size_t)call_number(c, "limit", WAITS_SHOWN);
    cJSON            *list = cJSON_AddArrayToObject(c->answer, "waits");
    struct activity   all;

    TRY_RETURN(survey(c, (struct activity_query){.times = q}, &all));
    for (size_t i = 0; i < all.time_count && left > 0; i++) {
        const struct time_fact *x = &all.times[i];

        if (x->us == 0 || !is_chosen(call_text(c, "class"), x->wait_class) ||
            !is_chosen(call_text(c, "statement"), id_text(c->arena, x->statement)))
            continue;
        cJSON_AddItemToArray(list, describe_time(c->arena, x, length_us));
        left--;
    }
    return STATUS_OK;
}

static void add_class(struct call *c, cJSON *list, const struct activity *all, const char *name,
                      uint64_t start_us)
{
    double *times = ARENA_ARRAY(c->arena, double, window_steps(c));
    cJSON  *o = cJSON_CreateObject();

    for (size_t i = 0; i < all->time_count; i++) {
        uint64_t step = (all->times[i].start_us - start_us) / TIME_STEP_US;

        if (step < window_steps(c) && strcmp(all->times[i].wait_class, name) == 0)
            times[step] += (double)all->times[i].us;
    }
    http_add_text(o, "class", name);
    cJSON_AddItemToObject(o, "time_us", cJSON_CreateDoubleArray(times, (int)window_steps(c)));
    cJSON_AddItemToArray(list, o);
}

status serve_wait_classes(struct call *c)
{
    uint64_t        start_us = window_start_us(c, env_wall_us(c->plane->env));
    struct activity all;
    cJSON          *list;

    TRY_RETURN(
        survey(c, (struct activity_query){.times = {TIMES_BY_CLASS, .since_us = start_us}}, &all));
    http_add_time(c->answer, "start", start_us);
    http_add_number(c->answer, "step_us", TIME_STEP_US);
    list = cJSON_AddArrayToObject(c->answer, "classes");
    add_class(c, list, &all, "cpu", start_us);
    for (enum phase p = 0; p < PHASE_COUNT; p++)
        add_class(c, list, &all, phase_name(p), start_us);
    return STATUS_OK;
}

static cJSON *describe_error(struct arena *a, const struct error_fact *e)
{
    const struct error_count *x = &e->count;
    cJSON                    *o = cJSON_CreateObject();

    http_add_text(o, "source", x->of.source);
    http_add_text(o, "sqlstate", x->of.sqlstate);
    http_add_text(o, "cause", x->of.cause);
    http_add_text(o, "budget", cstr_or_null(x->of.budget));
    http_add_text(o, "object", cstr_or_null(x->of.object));
    http_add_number(o, "recent", x->recent);
    http_add_number(o, "total", x->total);
    http_add_time(o, "first_seen", x->first_us);
    http_add_time(o, "last_seen", x->last_us);
    add_client(o, e->node, x->of.database, x->of.role, x->of.application);
    http_add_text(o, "statement_id", id_text(a, x->of.statement));
    return o;
}

status serve_errors(struct call *c)
{
    cJSON          *list = cJSON_AddArrayToObject(c->answer, "errors");
    struct activity all;

    TRY_RETURN(survey(c, (struct activity_query){.errors = true}, &all));
    for (size_t i = 0; i < MIN(all.error_count, call_limit(c)); i++)
        cJSON_AddItemToArray(list, describe_error(c->arena, &all.errors[i]));
    return STATUS_OK;
}

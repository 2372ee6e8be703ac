#include "control/plane.h"

#include "audit/audit.h"
#include "cluster/health.h"
#include "control/doctor/findings_metric.h"
#include "control/guard.h"
#include "control/monitor/replica_lag.h"
#include "control/monitor/sizes.h"
#include "control/monitor/throughput.h"
#include "control/monitor/trends.h"
#include "env/env.h"
#include "http/idempotency.h"
#include "login/login.h"

void control_plane_init(struct control_plane *p, struct env *env)
{
    *p = (struct control_plane){.env = env,
                                .done = idempotency_new(env_heap(env)),
                                .throughput = throughput_new(env_heap(env)),
                                .lags = lags_new(env_heap(env)),
                                .sizes = sizes_new(env),
                                .health = health_new(env),
                                .trends = trends_new(env_heap(env)),
                                .findings = findings_metric_new(env)};
}

void control_plane_deinit(struct control_plane *p)
{
    findings_metric_free(p->findings);
    trends_free(p->trends);
    health_free(p->health);
    sizes_free(p->sizes);
    lags_free(p->lags);
    throughput_free(p->throughput);
    idempotency_free(p->done);
}

/* The first matching entry. NULL: none matches, and `out` has the error. */
static const struct operation *find_route(const struct http_request *r, struct http_reply *out)
{
    unsigned allowed = 0;

    for (size_t i = 0; i < control_operation_count; i++) {
        const struct operation *o = &control_operations[i];

        if (!call_matches(o, r->path))
            continue;
        if (o->method == r->method)
            return o;
        allowed |= o->method;
    }
    if (allowed == 0)
        http_problem(out, 404, "not found", "there is no such page; /openapi.yaml lists them");
    else
        http_problem(out, 405, "method not allowed", "%s does not take this method", r->path);
    out->allowed = allowed;
    return NULL;
}

static status check_need(const struct control_plane *p, enum operation_need need)
{
    if ((need == NEEDS_CLUSTER && p->cluster == NULL) || (need == NEEDS_SQL && p->sql == NULL))
        return status_new(ST_CANNOT_CONNECT_NOW, "the node waits for its cluster");
    return STATUS_OK;
}

static void run(struct call *c)
{
    status st;

    if (!call_read_parameters(c))
        return;
    st = check_need(c->plane, c->operation->need);
    if (st_ok(st))
        st = call_handler_of(c->operation)(c);
    if (!st_ok(st)) {
        http_problem_of(c->reply, st);
    } else if (c->reply->code == 0) {
        http_json(c->reply, c->answer);
        c->answer = NULL;
        if (c->operation->code != 0)
            c->reply->code = c->operation->code;
    }
}

/* A write that is retried with the same Idempotency-Key gets the first response. */
static void run_once(struct call *c)
{
    const struct http_request *r = c->request;
    const char                *caller = c->role != NULL ? c->role : "";

    if (r->method == HTTP_GET || r->idempotency_key == NULL) {
        run(c);
    } else if (c->operation->needs_credential) { /* the response is a session token, or is large */
        http_problem(c->reply, 400, "invalid key", "%s takes no Idempotency-Key", r->path);
    } else if (strlen(r->idempotency_key) > HTTP_KEY_MAX) {
        http_problem(c->reply, 400, "invalid key", "an Idempotency-Key has %d characters at most",
                     HTTP_KEY_MAX);
    } else if (idempotency_begin(c->plane->done, r, caller, c->reply)) {
        run(c);
        idempotency_end(c->plane->done, r, caller, c->reply);
    }
}

static void guard_and_run(struct call *c)
{
    status st = guard_site(c->plane, c->request);

    if (st_ok(st)) {
        c->operation = find_route(c->request, c->reply);
        if (c->operation == NULL)
            return;
        st = guard_caller(c);
    }
    if (st_ok(st))
        run_once(c);
    else
        http_problem_of(c->reply, st);
}

/* Only parameters that hold names are recorded: others may be passwords or keys of rows. */
static const char *list_objects(const struct call *c)
{
    static const char *const names[] = {"name", "role", "setting", "table", "schema", "database"};
    const char *list = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(c->values, "url"));

    if (c->reply->code >= 300) /* a refused URL may contain credentials */
        list = NULL;
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *text =
            cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(c->values, names[i]));

        if (text != NULL)
            list = list != NULL ? arena_printf(c->arena, "%s, %s", list, text) : text;
    }
    for (const cJSON *what =
             cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(c->values, "what"), 0);
         list != NULL && cJSON_IsString(what); what = what->next) /* granted roles or privileges */
        list = arena_printf(c->arena, "%s, %s", list, what->valuestring);
    return list;
}

/* A request without valid credentials (401) is recorded as a login. */
static void record(const struct call *c, unsigned classes)
{
    const struct http_request *r = c->request;
    const char                *verb = c->operation != NULL ? c->operation->verb : NULL;
    int                        code = c->reply->code;
    struct audit_event         e = {.class = AUDIT_CLASS_CONTROL,
                                    .outcome = code == 403   ? AUDIT_REFUSED
                                               : code >= 400 ? AUDIT_FAILED
                                                             : AUDIT_ALLOWED,
                                    .user =
                                c->role != NULL ? c->role : login_client_of(r->peer, r->tls).name,
                                    .role = c->role,
                                    .peer = r->peer};

    if (code != 403 && (c->operation == NULL || r->method == HTTP_GET || code == 401))
        return;
    if (!audit_is_wanted(classes, &e))
        return;
    e.objects = list_objects(c);
    e.action = arena_printf(c->arena, "%s%s%s %s", verb != NULL ? verb : "",
                            verb != NULL ? ": " : "", http_method_name(r->method), r->path);
    audit_record(c->plane->audit, &e);
}

void control_plane_serve(void *ctx, const struct http_request *r, struct http_reply *out)
{
    struct call c = {.plane = ctx, .request = r, .reply = out};
    unsigned    classes = audit_classes(c.plane->audit); /* the request may switch them off */

    out->code = 0;
    c.arena = arena_new(env_heap(c.plane->env), NULL);
    c.values = cJSON_CreateObject();
    c.answer = http_document();
    guard_and_run(&c);
    record(&c, classes | audit_classes(c.plane->audit));
    cJSON_Delete(c.answer);
    cJSON_Delete(c.values);
    arena_free(c.arena);
}

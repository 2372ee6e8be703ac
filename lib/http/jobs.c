/* The pages of jobs. */
#include "env/env.h"
#include "http/http_internal.h"
#include "jobs/job.h"

static cJSON *describe(const job_record *j)
{
    cJSON *o = cJSON_CreateObject();
    status error = job_error(j);

    http_add_number(o, "id", j->id);
    http_add_text(o, "kind", j->kind);
    http_add_text(o, "state", job_state_name(j));
    http_add_number(o, "node", j->node != 0 ? j->node : HTTP_UNKNOWN);
    http_add_text(o, "phase", j->phase[0] != '\0' ? j->phase : NULL);
    http_add_number(o, "rows_done", j->done);
    http_add_number(o, "rows_total", j->total != 0 ? j->total : HTTP_UNKNOWN);
    http_add_time(o, "created", j->created_us);
    http_add_time(o, "updated", j->updated_us);
    http_add_text(o, "statement", j->description);
    http_add_text(o, "sqlstate", st_ok(error) ? NULL : status_sqlstate(error));
    http_add_text(o, "error", st_ok(error) ? NULL : status_message(error));
    http_add_text(o, "detail", st_ok(error) ? NULL : status_fields(error)->detail);
    st_clear(error);
    return o;
}

void http_page_jobs(struct http_server *s, const struct http_request *r, struct http_reply *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    job_record                **jobs = NULL;
    size_t                      count = 0;
    status                      st =
        s->options.txns != NULL ? job_list(s->options.txns, true, a, &jobs, &count) : STATUS_OK;
    cJSON *o, *list;

    (void)r;
    if (!st_ok(st)) {
        http_problem_of(out, st);
        return;
    }
    o = http_document();
    list = cJSON_AddArrayToObject(o, "jobs");
    for (size_t i = 0; i < count; i++)
        cJSON_AddItemToArray(list, describe(jobs[i]));
    http_json(out, o);
}

/* Show one job, after `order` unless that is NULL. */
static void answer(struct http_server *s, const struct http_request *r, const enum job_order *order,
                   struct http_reply *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    struct txn_system          *txns = s->options.txns;
    job_record                 *j = NULL;
    uint64_t                    id;
    status                      st;
    cJSON                      *o;

    if (!http_parse_item(r, "job", &id, out))
        return;
    if (txns == NULL)
        st = http_unsupported("jobs");
    else
        st = order != NULL ? job_order(s->env, txns, id, *order, a, &j) : job_get(txns, id, a, &j);
    if (!st_ok(st)) {
        http_problem_of(out, st);
        return;
    }
    o = http_document();
    cJSON_AddItemToObject(o, "job", describe(j));
    http_json(out, o);
}

void http_page_job(struct http_server *s, const struct http_request *r, struct http_reply *out)
{
    answer(s, r, NULL, out);
}

void http_pause_job(struct http_server *s, const struct http_request *r, struct http_reply *out)
{
    answer(s, r, &(enum job_order){JOB_PAUSE}, out);
}

void http_resume_job(struct http_server *s, const struct http_request *r, struct http_reply *out)
{
    answer(s, r, &(enum job_order){JOB_RESUME}, out);
}

void http_cancel_job(struct http_server *s, const struct http_request *r, struct http_reply *out)
{
    answer(s, r, &(enum job_order){JOB_CANCEL}, out);
}

/* The handlers for jobs. */
#include "cluster/membership.h"
#include "control/operations/backups/backup_values.h"
#include "jobs/job.h"

/* An error may quote a row. */
static cJSON *describe(const struct call *c, const job_record *j)
{
    cJSON *o = cJSON_CreateObject(), *warnings;
    status error = job_error(j);

    http_add_number(o, "id", j->id);
    http_add_text(o, "kind", j->kind);
    http_add_text(o, "state", job_state_name(j));
    http_add_number(o, "node", j->node != 0 ? j->node : HTTP_UNKNOWN);
    http_add_text(o, "phase", cstr_or_null(j->phase));
    http_add_number(o, "rows_done", j->done);
    http_add_number(o, "rows_total", j->total != 0 ? j->total : HTTP_UNKNOWN);
    http_add_time(o, "created", j->created_us);
    http_add_time(o, "updated", j->updated_us);
    http_add_text(o, "statement", call_statement(c, j->description));
    http_add_text(o, "sqlstate", st_ok(error) ? NULL : status_sqlstate(error));
    http_add_text(o, "error", st_ok(error) || !c->is_admin ? NULL : status_message(error));
    http_add_text(o, "detail", st_ok(error) || !c->is_admin ? NULL : status_fields(error)->detail);
    http_add_text(o, "hint", st_ok(error) || !c->is_admin ? NULL : status_fields(error)->hint);
    warnings = cJSON_AddArrayToObject(o, "warnings");
    for (size_t i = 0; c->is_admin && i < j->n_warnings; i++)
        cJSON_AddItemToArray(warnings, cJSON_CreateString(j->warnings[i]));
    st_clear(error);
    return o;
}

status serve_jobs(struct call *c)
{
    cJSON       *list = cJSON_AddArrayToObject(c->answer, "jobs");
    job_record **jobs;
    size_t       count;

    TRY_RETURN(job_list(c->plane->txns, true, c->arena, &jobs, &count));
    for (size_t i = 0; i < count; i++)
        cJSON_AddItemToArray(list, describe(c, jobs[i]));
    return STATUS_OK;
}

status answer_job(struct call *c, uint64_t id)
{
    job_record *j;

    TRY_RETURN(job_get(c->plane->txns, id, c->arena, &j));
    cJSON_AddItemToObject(c->answer, "job", describe(c, j));
    return STATUS_OK;
}

status serve_job(struct call *c)
{
    return answer_job(c, call_number(c, "job", 0));
}

static status send_command(struct call *c, enum job_command command)
{
    static const char *const done[] = {
        [JOB_PAUSE] = "paused", [JOB_RESUME] = "resumed", [JOB_CANCEL] = "cancelled"};
    job_record *j;

    TRY_RETURN(job_send_command(c->plane->env, c->plane->txns, call_number(c, "job", 0), command,
                                c->arena, &j));
    events_add(cluster_events(c->plane->cluster), EVENT_JOB, 0, 0,
               "an operator has %s job %llu (%s)", done[command], (unsigned long long)j->id,
               j->kind);
    cJSON_AddItemToObject(c->answer, "job", describe(c, j));
    return STATUS_OK;
}

status serve_job_pause(struct call *c)
{
    return send_command(c, JOB_PAUSE);
}

status serve_job_resume(struct call *c)
{
    return send_command(c, JOB_RESUME);
}

status serve_job_cancel(struct call *c)
{
    return send_command(c, JOB_CANCEL);
}

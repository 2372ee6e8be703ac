/* Replication slots and subscriptions, as JSON. */
#include "control/call.h"
#include "jobs/job.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/replication/slot.h"
#include "sql/catalog/replication/subscription.h"

static void add_database(cJSON *o, const struct catalog_view *v, uint32_t oid)
{
    const struct database_desc *d = catalog_peek_database(v, oid);

    http_add_text(o, "database", d != NULL ? d->name : NULL);
}

static cJSON *describe_slot(const struct catalog_view *v, const struct slot_info *s,
                            uint64_t now_us)
{
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "name", s->record->name);
    add_database(o, v, s->record->database_oid);
    http_add_text(o, "plugin", s->record->plugin);
    http_add_text(o, "state", slot_state_name(s));
    http_add_number(o, "behind_us",
                    s->record->resume_lsn != 0
                        ? now_us - MIN(now_us, hlc_wall_us(lsn_covers(s->record->resume_lsn)))
                        : HTTP_UNKNOWN);
    http_add_time(o, "expires", s->expires_us);
    http_add_number(o, "transactions", s->record->transactions);
    http_add_number(o, "bytes", s->record->bytes);
    return o;
}

static status add_subscription(struct call *c, const struct catalog_view *v, cJSON *list,
                               const job_record *j)
{
    const struct named_desc *desc;
    struct subscription_info s;
    status                   error;
    cJSON                   *o;

    TRY_RETURN(progress_decode(j, c->arena, &s.progress));
    if ((desc = catalog_peek_named(v, s.progress->subscription_oid)) == NULL)
        return STATUS_OK;
    TRY_RETURN(subscription_describe(c->plane->txns, desc, c->arena, &s));
    error = s.progress->error.len > 0 ? error_get(NULL, pb_slice(s.progress->error)) : STATUS_OK;
    cJSON_AddItemToArray(list, o = cJSON_CreateObject());
    http_add_text(o, "name", desc->name);
    add_database(o, v, desc->database_oid);
    http_add_number(o, "job", j->id);
    http_add_text(o, "state", subscription_state_name(v, &s));
    http_add_number(o, "rows_written", s.job->done);
    http_add_number(o, "lag_us",
                    j->state == JOB_RUNNING && s.progress->is_streaming ? s.progress->lag_us
                                                                        : HTTP_UNKNOWN);
    http_add_text(o, "sqlstate", !st_ok(error) ? status_sqlstate(error) : NULL);
    http_add_text(o, "error", !st_ok(error) && c->is_admin ? status_message(error) : NULL);
    st_clear(error);
    return STATUS_OK;
}

static status add_all(struct call *c, const struct catalog_view *v)
{
    cJSON            *list = cJSON_AddArrayToObject(c->answer, "slots");
    struct slot_info *slots;
    job_record      **jobs;
    size_t            count;

    TRY_RETURN(slots_list(c->plane->env, c->plane->txns, c->arena, &slots, &count));
    for (size_t i = 0; i < count; i++)
        cJSON_AddItemToArray(list, describe_slot(v, &slots[i], env_wall_us(c->plane->env)));
    list = cJSON_AddArrayToObject(c->answer, "subscriptions");
    TRY_RETURN(job_list(c->plane->txns, false, c->arena, &jobs, &count));
    for (size_t i = 0; i < count; i++)
        if (strcmp(jobs[i]->kind, SUBSCRIPTION_JOB_KIND) == 0)
            TRY_RETURN(add_subscription(c, v, list, jobs[i]));
    return STATUS_OK;
}

status serve_replication(struct call *c)
{
    struct catalog_view *v;
    status               st;

    TRY_RETURN(catalog_view_open_cached(c->plane->catalog, &v));
    st = add_all(c, v);
    catalog_view_close(v);
    return st;
}

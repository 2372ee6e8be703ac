/* linera_start_schedules() and linera_stop_schedules(): for those of the current database that the
 * current user owns. Each returns how many it has changed. */
#include "sql/session/scheduler/internal.h"

#include "sql/access/access.h"
#include "sql/func/implement.h"

static status change(struct fn_call *call, started_schedule s, bool starts, datum *count)
{
    struct txn       *t = call->context->txn;
    started_schedule *now;

    TRY_RETURN(upkeep_get(t, call->arena, UPKEEP_SCHEDULE, upkeep_id_of(&s), &now));
    if ((now->relation != 0) == starts)
        return STATUS_OK;
    count->i++;
    return starts ? schedule_start(t, call->arena, s)
                  : schedule_stop(t, call->arena, upkeep_id_of(&s));
}

static status change_all(struct fn_call *call, bool starts, bool in_others, datum *count)
{
    struct sql_context       *c = call->context;
    const struct table_desc **tables;
    started_schedule         *jobs;
    size_t                    table_count, job_count;

    count->i = 0;
    TRY_RETURN(catalog_list_tables(c->catalog, call->arena, &tables, &table_count));
    const struct database_desc *database = catalog_own_database(c->catalog);

    if (starts && database != NULL && database->is_standby)
        return status_new(ST_READ_ONLY_TRANSACTION, "a standby cannot run schedules");
    for (size_t i = 0; i < table_count; i++)
        if (relation_has_schedule(tables[i]) &&
            access_has_role(c->catalog, c->user_oid, tables[i]->owner_oid))
            TRY_RETURN(change(call, relation_schedule(tables[i]), starts, count));
    TRY_RETURN(cron_list_own(c, call->arena, in_others, &jobs, &job_count));
    for (size_t i = 0; i < job_count; i++)
        TRY_RETURN(change(call, jobs[i], starts, count));
    return STATUS_OK;
}

/* The jobs of a copy name the original database, where they would then run twice. */
FN(linera_start_schedules)
{
    return change_all(call, true, args[0].b, out);
}

FN(linera_stop_schedules)
{
    return change_all(call, false, true, out);
}

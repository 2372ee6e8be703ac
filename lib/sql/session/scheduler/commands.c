/* linera_start_schedules() and linera_stop_schedules(): for those of the current database that the
 * current user owns. Each returns how many it has changed. */
#include "sql/session/scheduler/internal.h"

#include "sql/access/access.h"
#include "sql/func/datetime/datetime.h"
#include "sql/func/implement.h"

struct command {
    bool             starts, in_others;
    uint64_t         since_us; /* 0: now */
    struct upkeep_id only;     /* 0 in either field: any */
};

static status change(struct fn_call *call, const struct command *k, started_schedule s,
                     datum *count)
{
    struct txn       *t = call->context->txn;
    started_schedule *now;

    if ((k->only.relation != 0 && k->only.relation != s.relation) ||
        (k->only.job != 0 && k->only.job != s.job))
        return STATUS_OK;
    TRY_RETURN(upkeep_get(t, call->arena, UPKEEP_SCHEDULE, upkeep_id_of(&s), &now));
    if ((now->relation != 0) == k->starts)
        return STATUS_OK;
    count->i++;
    s.since_us = k->since_us;
    return k->starts ? schedule_start(t, call->arena, s)
                     : schedule_stop(t, call->arena, upkeep_id_of(&s));
}

static status change_all(struct fn_call *call, const struct command *k, datum *count)
{
    struct sql_context       *c = call->context;
    const struct table_desc **tables;
    started_schedule         *jobs;
    size_t                    table_count, job_count;

    count->i = 0;
    TRY_RETURN(catalog_list_tables(c->catalog, call->arena, &tables, &table_count));
    const struct database_desc *database = catalog_own_database(c->catalog);

    if (k->starts && database != NULL && database->is_standby)
        return status_new(ST_READ_ONLY_TRANSACTION, "a standby cannot run schedules");
    for (size_t i = 0; i < table_count; i++)
        if (relation_has_schedule(tables[i]) &&
            access_has_role(c->catalog, c->user_oid, tables[i]->owner_oid))
            TRY_RETURN(change(call, k, relation_schedule(tables[i]), count));
    TRY_RETURN(cron_list_own(c, call->arena, k->in_others, &jobs, &job_count));
    for (size_t i = 0; i < job_count; i++)
        TRY_RETURN(change(call, k, jobs[i], count));
    return STATUS_OK;
}

/* The jobs of a copy name the original database, where they would then run twice. */
FN(linera_start_schedules)
{
    uint64_t since_us = nulls[1] ? 0 : (uint64_t)MAX(args[1].i, INT64_C(0)) + UNIX_EPOCH_US;

    return change_all(call,
                      &(struct command){.starts = true,
                                        .in_others = !nulls[0] && args[0].b,
                                        .since_us = since_us},
                      out);
}

FN(linera_stop_schedules)
{
    struct upkeep_id only = {nulls[0] ? 0 : (uint32_t)args[0].i,
                             nulls[1] ? 0 : (uint64_t)args[1].i};

    return change_all(call, &(struct command){.in_others = true, .only = only}, out);
}

/* The doctor's rules on replication slots and subscriptions. */
#include <inttypes.h>

#include "control/doctor/rules.h"
#include "control/timeout.h"
#include "sql/catalog/replication/subscription.h"

enum {
    SECOND_US = 1000 * 1000,
    BEHIND_S = 600,
    LAG_S = 30,
    CONSUMER_LAG_S = 90 /* some consumers confirm once a minute */
};

static status read_slots(void *facts)
{
    struct facts *s = facts;

    return slots_list(s->plane->env, s->plane->txns, s->a, &s->slots, &s->slot_count);
}

void facts_read_slots(struct facts *s)
{
    if (!timeout_run(s->plane->env, read_slots, s))
        s->slot_count = 0;
}

static uint64_t behind_us_of(const struct facts *s, const struct slot_info *x)
{
    uint64_t now_us = env_wall_us(s->plane->env);

    return now_us - MIN(now_us, hlc_wall_us(lsn_covers(x->record->resume_lsn)));
}

/* After ten minutes, or half of the time that it may fall behind. */
bool doctor_is_slot_behind(const struct facts *s, const struct slot_info *x, struct finding *out)
{
    uint64_t now_us = env_wall_us(s->plane->env), behind_us = behind_us_of(s, x);

    if (x->expires_us <= now_us || x->record->is_temporary)
        return false;
    out->what = arena_printf(
        s->a,
        "replication slot %s is %s behind%s; it retains history, and will be "
        "invalidated in %s, or when a disk runs low",
        x->record->name, doctor_duration(s, (double)(behind_us / SECOND_US * SECOND_US)),
        x->holder != NULL ? "" : " and has no consumer",
        doctor_duration(s, (double)((x->expires_us - now_us) / SECOND_US * SECOND_US)));
    out->advice = arena_printf(
        s->a, "check its consumer, or: " COMMAND("SELECT pg_drop_replication_slot('%s')"),
        x->record->name);
    return behind_us > MIN((uint64_t)BEHIND_S * SECOND_US, x->expires_us - now_us);
}

bool doctor_is_slot_lost(const struct facts *s, const struct slot_info *x, struct finding *out)
{
    out->what = arena_printf(s->a, "replication slot %s has been invalidated", x->record->name);
    out->advice =
        arena_printf(s->a,
                     COMMAND("SELECT pg_drop_replication_slot('%s')") "; its consumer needs a new "
                                                                      "slot and a new copy",
                     x->record->name);
    return x->expires_us == 0;
}

bool doctor_is_subscription_stopped(const struct facts *s, const job_record *j, struct finding *out)
{
    out->what =
        arena_printf(s->a, "%s (job %" PRIu64 ") is %s; its slot retains data at the source",
                     j->description, j->id, j->is_stalled ? j->phase : "disabled");
    out->advice = j->is_stalled
                      ? "for the cause: " COMMAND("SELECT * FROM linera_catalog.subscriptions")
                      : "ALTER SUBSCRIPTION name ENABLE, or DROP SUBSCRIPTION name";
    return strcmp(j->kind, SUBSCRIPTION_JOB_KIND) == 0 &&
           (j->state == JOB_PAUSED || (j->is_stalled && !job_has_ended(j)));
}

bool doctor_has_schema_differences(const struct facts *s, const job_record *j, struct finding *out)
{
    if (strcmp(j->kind, SUBSCRIPTION_JOB_KIND) != 0 || job_has_ended(j) || j->n_warnings == 0)
        return false;
    out->what = arena_printf(s->a, "%s (job %" PRIu64 ") finds different schemas: %s",
                             j->description, j->id, j->warnings[0]);
    out->advice = "apply the primary's changes: " COMMAND("linera-admin migrate sync");
    return true;
}

/* 0: the job is no subscription that streams. */
static uint64_t lag_us_of(const struct facts *s, const job_record *j)
{
    progress_record *p;
    status           st =
        strcmp(j->kind, SUBSCRIPTION_JOB_KIND) == 0 && j->state == JOB_RUNNING && !j->is_stalled
                      ? progress_decode(j, s->a, &p)
                      : STATUS_NO_DATA;
    uint64_t us = st_ok(st) && p->is_streaming ? p->lag_us : 0;

    st_clear(st);
    return us;
}

size_t doctor_finds_replication_lag(const struct facts *s, struct finding *out)
{
    size_t count = 0;

    for (size_t i = 0; i < s->job_count && count < WORKLOAD_SHOWN; i++) {
        const job_record *j = s->jobs[i];
        uint64_t          us = lag_us_of(s, j);

        if (us < LAG_S * SECOND_US)
            continue;
        out[count] = (struct finding){
            .what = arena_printf(s->a, "%s (job %" PRIu64 ") is %s behind its source",
                                 j->description, j->id, doctor_duration(s, (double)us)),
            .advice =
                "if the lag does not shrink, check the source and the clocks of both servers"};
        doctor_add_job_waits(s, j->id, &out[count++]);
    }
    for (const struct slot_info *x = s->slots;
         s->slot_count > 0 && x < s->slots + s->slot_count && count < WORKLOAD_SHOWN; x++)
        if (x->holder != NULL && x->record->resume_lsn != 0 &&
            behind_us_of(s, x) >= CONSUMER_LAG_S * SECOND_US &&
            !doctor_is_slot_behind(s, x, &(struct finding){0}))
            out[count++] = (struct finding){
                .what =
                    arena_printf(s->a,
                                 "the consumer of replication slot %s is connected, but has "
                                 "confirmed nothing of the last %s",
                                 x->record->name, doctor_duration(s, (double)behind_us_of(s, x))),
                .advice = "check the consumer: it is stuck, or slower than the writers"};
    return count;
}

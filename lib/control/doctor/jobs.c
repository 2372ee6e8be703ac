/* The doctor's rules on jobs. */
#include <inttypes.h>

#include "control/doctor/rules.h"
#include "retention/erasure.h"
#include "sql/catalog/replication/subscription.h"

bool doctor_is_paused(const struct facts *s, const job_record *j, struct finding *out)
{
    out->what = arena_printf(s->a, "job %" PRIu64 " (%s) is paused", j->id, j->kind);
    out->advice = arena_printf(s->a,
                               "statements may be waiting for it: " COMMAND(
                                   "linera-admin job resume %" PRIu64) ", or job cancel %" PRIu64,
                               j->id, j->id);
    return j->state == JOB_PAUSED && strcmp(j->kind, SUBSCRIPTION_JOB_KIND) != 0;
}

/* Without its statement and message, which may quote rows. */
bool doctor_has_failed(const struct facts *s, const job_record *j, struct finding *out)
{
    out->what =
        arena_printf(s->a, "job %" PRIu64 " (%s) has failed within the last hour", j->id, j->kind);
    out->advice = arena_printf(
        s->a,
        "its work has been rolled back; for the reason: " COMMAND("linera-admin job show %" PRIu64),
        j->id);
    return j->state == JOB_FAILED;
}

bool doctor_is_erasure_waiting(const struct facts *s, const job_record *j, struct finding *out)
{
    out->what = arena_printf(s->a, "job %" PRIu64 " has not erased its data yet%s%s", j->id,
                             j->phase[0] != '\0' ? ": " : "", j->phase);
    out->advice =
        "see \"Erasing data with PURGE\" in docs/guides/history.md for what each phase needs";
    return j->state == JOB_RUNNING && strcmp(j->kind, ERASURE_JOB_KIND) == 0;
}

bool doctor_is_backup_stalled(const struct facts *s, const job_record *j, struct finding *out)
{
    out->what = arena_printf(s->a, "job %" PRIu64 " (%s) is %s", j->id, j->kind, j->phase);
    out->advice = arena_printf(
        s->a, "fix the cause, and it continues; or: " COMMAND("linera-admin job cancel %" PRIu64),
        j->id);
    return j->state == JOB_RUNNING && strcmp(j->kind, ERASURE_JOB_KIND) != 0 &&
           strcmp(j->kind, SUBSCRIPTION_JOB_KIND) != 0;
}

bool doctor_is_erasure_cancelled(const struct facts *s, const job_record *j, struct finding *out)
{
    out->what = arena_printf(
        s->a,
        "job %" PRIu64
        " (erasure) was cancelled within the last day: its data may still be in the files",
        j->id);
    out->advice =
        arena_printf(s->a,
                     COMMAND("linera-admin job show %" PRIu64) " names the table; to erase it "
                                                               "anyway: ALTER TABLE name PURGE",
                     j->id);
    return j->state == JOB_CANCELLED;
}

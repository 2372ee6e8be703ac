/* The doctor's rules on replication slots and subscriptions. */
#include <inttypes.h>

#include "base/format.h"
#include "control/doctor/rules.h"
#include "control/timeout.h"
#include "sql/catalog/replication/subscription.h"

enum { SECOND_US = 1000 * 1000, BEHIND_S = 600 };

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

static const char *duration_text(struct arena *a, uint64_t us)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    format_duration_us(&text, us / SECOND_US * SECOND_US);
    return arena_cstr(a, buf_slice(&text));
}

/* After ten minutes, or half of the time that it may fall behind. */
bool doctor_is_slot_behind(const struct facts *s, const struct slot_info *x, struct finding *out)
{
    uint64_t now_us = env_wall_us(s->plane->env);
    uint64_t behind_us = now_us - MIN(now_us, hlc_wall_us(lsn_covers(x->record->resume_lsn)));

    if (x->expires_us <= now_us || x->record->is_temporary)
        return false;
    out->what = arena_printf(s->a,
                             "replication slot %s is %s behind%s; it retains history, and will be "
                             "invalidated in %s, or when a disk runs low",
                             x->record->name, duration_text(s->a, behind_us),
                             x->holder != NULL ? "" : " and has no consumer",
                             duration_text(s->a, x->expires_us - now_us));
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
    out->advice =
        "make the columns equal, and adopt new tables: " COMMAND("linera-admin migrate start");
    return true;
}

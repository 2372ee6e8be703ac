/* The doctor's rules on archives and backup schedules. */
#include <inttypes.h>

#include "base/format.h"
#include "control/doctor/rules.h"

enum {
    GAP_SHOWN_S = DAY_S,
    VANISHED_SHOWN_S = 30 * DAY_S, /* then a location without a schedule counts as retired */
    LATE_S = 600,                  /* tolerated delay, even for a schedule with a shorter period */
};

static const char *time_text(const struct facts *s, uint64_t wall_us)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(s->a)};

    format_time_us(&text, wall_us);
    return arena_strdup(s->a, buf_cstr(&text));
}

static uint64_t seconds_since(const struct facts *s, uint64_t wall_us)
{
    uint64_t now_us = env_wall_us(s->plane->env);

    return (now_us - MIN(now_us, wall_us)) / 1000000;
}

bool doctor_has_stalled(const struct facts *s, const struct location_state *x, struct finding *out)
{
    if (x->archive != ARCHIVE_STALLED)
        return false;
    out->what = arena_printf(s->a, "the archive at %s has stalled: %s", x->location.url,
                             x->location.archive_error);
    out->advice = arena_printf(
        s->a,
        "fix the cause; the archive then continues, with a gap if its history has expired. If its "
        "files are permanently lost: " COMMAND(
            "linera-admin job cancel %llu") ", and start the archive again",
        (unsigned long long)x->location.archive_job);
    if (strstr(x->location.archive_error, "--with-restricted") != NULL)
        out->advice =
            arena_printf(s->a,
                         "if those rows may be stored there: " COMMAND(
                             "linera-admin job cancel %" PRIu64) ", and start the archive again "
                                                                 "with --with-restricted",
                         x->location.archive_job);
    return true;
}

bool doctor_lags(const struct facts *s, const struct location_state *x, struct finding *out)
{
    if (x->archive != ARCHIVE_LAGGING)
        return false;
    out->what = arena_printf(s->a, "at %s %s", x->location.url, x->location.archive_error);
    out->advice = "a bulk load or a backlog takes time to archive; otherwise check the job's node";
    return true;
}

bool doctor_is_archive_paused(const struct facts *s, const struct location_state *x,
                              struct finding *out)
{
    out->what = arena_printf(s->a, "the archive at %s is paused", x->location.url);
    out->advice =
        arena_printf(s->a,
                     "if this cluster should write there: " COMMAND(
                         "linera-admin job resume %" PRIu64) "; otherwise job cancel %" PRIu64,
                     x->location.archive_job, x->location.archive_job);
    return x->archive == ARCHIVE_PAUSED;
}

/* A gap that has no end yet lasts until its backup is complete. */
bool doctor_has_archive_gap(const struct facts *s, const struct location_state *x,
                            struct finding *out)
{
    const struct backup_location *p = &x->location;
    bool                          is_open = p->gap_to <= p->gap_from;

    if (p->gap_from == 0 || x->archive == ARCHIVE_NONE ||
        (!is_open && seconds_since(s, hlc_wall_us(p->gap_to)) > GAP_SHOWN_S))
        return false;
    out->what = arena_printf(s->a, "the archive at %s cannot restore the times from %s to %s",
                             p->url, time_text(s, hlc_wall_us(p->gap_from)),
                             is_open ? "now" : time_text(s, hlc_wall_us(p->gap_to)));
    out->advice =
        "it continues from a new backup; " COMMAND("linera-admin events") " shows the cause";
    return true;
}

bool doctor_is_failing(const struct facts *s, const schedule_record *x, struct finding *out)
{
    const char *name = x->plan->name;

    if (x->is_paused)
        return false;
    if (x->error[0] != '\0') {
        out->what = arena_printf(s->a, "schedule \"%s\" has failed %" PRIu32 " time%s: %s", name,
                                 x->failures, x->failures == 1 ? "" : "s", x->error);
        out->advice = arena_printf(s->a,
                                   "fix the cause; to retry immediately: " COMMAND(
                                       "linera-admin backup schedule resume %s"),
                                   doctor_shell_word(s, name));
        if (strstr(x->error, "--with-restricted") != NULL)
            out->advice =
                arena_printf(s->a,
                             "if those rows may be stored there: " COMMAND(
                                 "linera-admin backup schedule remove %s") ", and create it again "
                                                                           "with --with-restricted",
                             doctor_shell_word(s, name));
        return true;
    }
    out->what = arena_printf(s->a, "schedule \"%s\" could not remove old backups: %s", name,
                             x->retention_error);
    out->advice = "fix the cause; it retries after its next backup";
    return x->retention_error[0] != '\0';
}

bool doctor_is_late(const struct facts *s, const schedule_record *x, struct finding *out)
{
    if (x->is_paused || x->job == 0 || seconds_since(s, x->next_us) < LATE_S)
        return false;
    out->what = arena_printf(s->a, "schedule \"%s\" is late: its backup of %s has not finished",
                             x->plan->name, time_text(s, x->started_us));
    out->advice = arena_printf(
        s->a,
        "see " COMMAND(
            "linera-admin job show %" PRIu64) "; if it is only slow, choose a longer period",
        x->job);
    return true;
}

bool doctor_is_schedule_paused(const struct facts *s, const schedule_record *x, struct finding *out)
{
    out->what = arena_printf(s->a, "schedule \"%s\" is paused", x->plan->name);
    out->advice =
        arena_printf(s->a,
                     "if this cluster should write to %s: " COMMAND(
                         "linera-admin backup schedule resume %s") "; otherwise remove it",
                     x->plan->url, doctor_shell_word(s, x->plan->name));
    return x->is_paused;
}

static bool is_in_use(const struct facts *s, const struct location_state *x)
{
    for (size_t i = 0; i < s->backups.schedule_count; i++)
        if (strcmp(s->backups.schedules[i]->plan->url, x->location.url) == 0)
            return true;
    return x->archive != ARCHIVE_NONE ||
           seconds_since(s, hlc_wall_us(x->location.last.to)) < VANISHED_SHOWN_S;
}

bool doctor_has_unchecked_backup(const struct facts *s, const struct location_state *x,
                                 struct finding *out)
{
    out->what = arena_printf(
        s->a,
        "the last backup at %s was not checked: its files could not be listed within a second",
        x->location.url);
    out->advice = "run doctor again; if this persists, check that the nodes can read that location";
    return x->is_unchecked && is_in_use(s, x);
}

size_t doctor_finds_vanished_backups(const struct facts *s, struct finding *out)
{
    size_t count = 0;

    for (size_t i = 0; i < s->backups.location_count && count < WORKLOAD_SHOWN; i++) {
        const struct location_state *x = &s->backups.locations[i];

        if (x->vanished == NULL || !is_in_use(s, x))
            continue;
        out[count++] = (struct finding){
            .what = arena_printf(s->a, "the last backup at %s, of %s, has vanished: %s",
                                 x->location.url, time_text(s, hlc_wall_us(x->location.last.to)),
                                 x->vanished),
            .advice =
                arena_printf(s->a,
                             "check the mount, or the bucket's lifecycle rules; if the files "
                             "are lost, back up now: " COMMAND("linera-admin backup create %s"),
                             doctor_shell_word(s, x->location.url))};
    }
    return count;
}

/* The URL of an active schedule or archive that the node may not use; NULL if it may use all. */
static const char *find_forbidden_location(const struct facts *s, const Survey__Answer *m)
{
    const struct backup_survey  *b = &s->backups;
    const struct objstore_access access = {.prefixes = (const char *const *)m->backup_prefixes,
                                           .prefix_count = m->n_backup_prefixes};

    for (size_t i = 0; i < b->schedule_count; i++) {
        if (!b->schedules[i]->is_paused && !objstore_allows(&access, b->schedules[i]->plan->url))
            return b->schedules[i]->plan->url;
    }
    for (size_t i = 0; i < b->location_count; i++) {
        const struct location_state *x = &b->locations[i];

        if (x->archive != ARCHIVE_NONE && x->archive != ARCHIVE_PAUSED &&
            !objstore_allows(&access, x->location.url))
            return x->location.url;
    }
    return NULL;
}

/* 0: none. */
static uint64_t find_node_with_prefix(const struct facts *s)
{
    for (size_t i = 0; i < s->survey_count; i++) {
        if (s->surveys[i].answer != NULL && s->surveys[i].answer->n_backup_prefixes > 0)
            return s->surveys[i].node_id;
    }
    return 0;
}

bool doctor_lacks_backups(const struct facts *s, struct finding *out)
{
    out->what = s->lack_of_backups;
    out->advice = arena_printf(
        s->a, "%s" COMMAND("linera-admin backup schedule create nightly URL --every 1d"),
        find_node_with_prefix(s) == 0 ? "start the nodes with --backup-to, then: " : "run: ");
    return s->lack_of_backups != NULL;
}

bool doctor_lacks_backup_prefix(const struct facts *s, const struct cluster_node *n,
                                struct finding *out)
{
    const Survey__Answer *m = survey_of(s, n);

    if (m == NULL || m->workers == 0)
        return false;
    const char *url = find_forbidden_location(s, m);
    uint64_t    other = m->n_backup_prefixes == 0 ? find_node_with_prefix(s) : 0;

    out->what =
        url != NULL
            ? arena_printf(s->a, "node %" PRIu64 " has no --backup-to that allows %s", n->id, url)
            : arena_printf(s->a, "node %" PRIu64 " has no --backup-to, unlike node %" PRIu64, n->id,
                           other);
    out->advice =
        "any node may have to write a backup; restart it with the same --backup-to as the others";
    return url != NULL || other != 0;
}

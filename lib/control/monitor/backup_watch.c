#include "control/monitor/backup_watch.h"

#include "base/format.h"
#include "cluster/membership.h"
#include "control/monitor/survey.h"
#include "control/timeout.h"
#include "jobs/job.h"
#include "kv/util/fan_out.h"
#include "range/keys.h"

#define SECOND_US UINT64_C(1000000)
#define RECENT_US (8 * 86400 * SECOND_US) /* a weekly backup, and a day to finish it */

enum { MUCH_DATA = 8 << 20 };

const char *archive_state_name(enum archive_state state)
{
    static const char *const names[] = {NULL,      "starting", "current",
                                        "lagging", "stalled",  "paused"};

    return names[state];
}

static uint64_t age_us(const struct control_plane *p, hlc_ts ts)
{
    uint64_t now_us = env_wall_us(p->env);

    return now_us - MIN(now_us, hlc_wall_us(ts));
}

static enum archive_state judge_archive(const struct location_state *s, const job_record *j)
{
    if (j->state == JOB_PAUSED)
        return ARCHIVE_PAUSED;
    if (j->state != JOB_RUNNING)
        return ARCHIVE_NONE;
    if (s->location.archive_error != NULL)
        return s->location.has_failed_step ? ARCHIVE_STALLED : ARCHIVE_LAGGING;
    return s->location.archived_to == 0 ? ARCHIVE_STARTING : ARCHIVE_CURRENT;
}

status backup_watch_locations(const struct control_plane *p, struct arena *a,
                              struct location_state **out, size_t *count)
{
    struct backup_location *locations;
    job_record            **jobs;
    size_t                  job_count;

    TRY_RETURN(backup_list_locations(p->backups, a, &locations, count));
    TRY_RETURN(job_list(p->txns, false, a, &jobs, &job_count));
    *out = ARENA_ARRAY(a, struct location_state, *count + 1);
    for (size_t i = 0; i < *count; i++) {
        struct location_state *s = &(*out)[i];

        *s = (struct location_state){.location = locations[i],
                                     .lag_us = age_us(p, locations[i].archived_to)};
        for (size_t k = 0; k < job_count; k++) {
            if (jobs[k]->id == locations[i].archive_job)
                s->archive = judge_archive(s, jobs[k]);
        }
    }
    return STATUS_OK;
}

/* ---- vanished backups ---- */

struct probe {
    const struct control_plane *p;
    struct arena               *a;
    const char                 *url;
    uint64_t                    id, only_node;
    const char                 *missing;
    bool                        is_unchecked;
};

static status check_chain(void *arg)
{
    struct probe    *x = arg;
    struct objstore *store;
    status           st;

    TRY_RETURN(backups_open_store(x->p->backups, x->url, OBJSTORE_WRITER, &store));
    st = repository_check_chain(x->p->env, store, x->id);
    if (status_code(st) == ST_UNDEFINED_OBJECT || status_code(st) == ST_UNDEFINED_FILE ||
        status_code(st) == ST_CORRUPT)
        x->missing =
            arena_printf(x->a, "node %llu reports: %s",
                         (unsigned long long)cluster_self(x->p->cluster), status_message(st));
    objstore_close(store);
    return st;
}

const char *backup_watch_probe_here(const struct control_plane *p, struct arena *a, const char *url,
                                    uint64_t id, bool *is_unchecked)
{
    struct probe x = {.p = p, .a = a, .url = url, .id = id};
    bool         is_complete = p->backups != NULL && timeout_run(p->env, check_chain, &x);

    *is_unchecked = !is_complete && x.missing == NULL;
    return x.missing;
}

static void probe_main(UNUSED struct env *env, void *arg)
{
    struct probe         *x = arg;
    Survey__Request       q = SURVEY__REQUEST__INIT;
    Survey__Backup        backup;
    const Survey__Answer *m;

    if (x->id == 0)
        return;
    if (x->only_node == 0) {
        x->missing = backup_watch_probe_here(x->p, x->a, x->url, x->id, &x->is_unchecked);
        return;
    }
    survey__backup__init(&backup);
    backup.url = arena_strdup(x->a, x->url);
    backup.id = x->id;
    q.backup = &backup;
    m = survey_ask(x->p, x->a, x->only_node, &q);
    x->missing = m != NULL && m->backup_missing[0] != '\0' ? m->backup_missing : NULL;
    x->is_unchecked = m == NULL || m->backup_unchecked;
}

void backup_watch_probe(const struct control_plane *p, struct arena *a,
                        struct location_state *locations, size_t count)
{
    struct probe *probes = ARENA_ARRAY(a, struct probe, count + 1);

    for (size_t i = 0; i < count; i++) {
        const struct backup_location *x = &locations[i].location;

        probes[i] = (struct probe){p, a, x->url, x->last.id, x->only_node, NULL, false};
    }
    if (count > 0)
        fan_out(p->env, "backup probe", probe_main, probes, count, sizeof *probes);
    for (size_t i = 0; i < count; i++) {
        locations[i].vanished = probes[i].missing;
        locations[i].is_unchecked = probes[i].is_unchecked;
    }
}

/* ---- for the doctor ---- */

struct reading {
    const struct control_plane *p;
    struct arena               *a;
    struct backup_survey        survey;
    uint64_t                    size;
};

static status read_survey(void *arg)
{
    struct reading       *r = arg;
    struct backup_survey *s = &r->survey;

    TRY_RETURN(backup_watch_locations(r->p, r->a, &s->locations, &s->location_count));
    return schedule_list(r->p->backups, r->a, &s->schedules, &s->schedule_count);
}

bool backup_watch_survey(const struct control_plane *p, struct arena *a, struct backup_survey *out)
{
    struct reading r = {.p = p, .a = a};
    bool           is_known = p->backups != NULL && timeout_run(p->env, read_survey, &r);

    *out = is_known ? r.survey : (struct backup_survey){0};
    return is_known;
}

/* The size of the tables takes a call for each range. With many, estimate it from the stores. */
static status read_size(void *arg)
{
    enum { MEASURED_RANGES_MAX = 500 };
    struct reading     *r = arg;
    struct cluster_node n;
    uint64_t            leases = 0;

    for (uint64_t id = 0; cluster_next_node(r->p->cluster, id, &n); id = n.id) {
        leases += n.load.leases;
        r->size += n.load.used / MAX(n.load.ranges, (uint64_t)1) * n.load.leases;
    }
    if (leases > MEASURED_RANGES_MAX)
        return STATUS_OK;
    return txn_system_span_size(r->p->txns, slice_make((const char[]){KEY_SPACE_TABLE}, 1),
                                slice_make((const char[]){KEY_SPACE_END}, 1), &r->size);
}

/* A backup of one table does not protect the cluster, but an operator may need only one
 * database. */
const char *backup_watch_lack(const struct control_plane *p, struct arena *a,
                              const struct backup_survey *s)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};
    struct reading         r = {.p = p};
    hlc_ts                 newest = 0;

    for (size_t i = 0; i < s->location_count; i++) {
        const struct backup_location *location = &s->locations[i].location;

        if (location->last.scope.table_oid == 0)
            newest = MAX(newest, MAX(location->last.to, location->archived_to));
    }
    if (p->store == NULL || (newest != 0 && age_us(p, newest) < RECENT_US) ||
        !timeout_run(p->env, read_size, &r) || r.size < MUCH_DATA)
        return NULL;
    buf_append_cstr(&text, "the cluster has about ");
    format_size(&text, r.size);
    buf_append_cstr(&text,
                    newest == 0 ? " of data and no backup" : " of data, and its last backup is ");
    if (newest != 0) {
        format_duration_us(&text, age_us(p, newest));
        buf_append_cstr(&text, " old");
    }
    return arena_strdup(a, buf_cstr(&text));
}

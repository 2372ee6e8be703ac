/* The operators that create backups, run the archive, and forget backups. */
#include <stdlib.h>

#include "cluster/settings.h"
#include "retention/erasure.h"
#include "retention/service.h"
#include "simulation/backup.h"

enum {
    PAUSE_US = 600 * MS,
    POLL_US = 50 * MS,
    INTERVAL_US = 400 * MS,
    KEEP_HISTORY_US = 3 * SECOND_US,
};

static void nap(struct env *env, uint64_t us)
{
    st_clear(env_sleep_us(env, env_rand_below(env, us)));
}

static struct backup_public_key key_of(const struct drill *d)
{
    return d->secret != NULL ? backup_public_key_of(d->secret) : (struct backup_public_key){0};
}

static status open_place(struct drill *d, struct env *env, enum objstore_role role,
                         struct objstore **out)
{
    return objstore_open(env, &d->access, DRILL_URL, &(struct objstore_options){.role = role}, out);
}

status drill_list(struct drill *d, struct env *env, struct repository_contents *out)
{
    struct objstore *store;
    status           st;

    TRY_RETURN(open_place(d, env, OBJSTORE_WRITER, &store));
    st = repository_list(env, store, d->s->arena, out);
    objstore_close(store);
    if (st_ok(st) && out->fault_count > 0)
        simulation_fail(d->s, "%s: %s", out->faults[0].object, out->faults[0].message);
    return st;
}

/* ---- backups ---- */

struct backup_order {
    struct backup_request request;
    uint64_t              job_id, backup_id;
};

static status start_backup(struct env *env, struct node *node, void *order)
{
    struct backup_order *o = order;

    (void)env;
    return backup_start(node_backups(node), &o->request, &o->job_id, &o->backup_id);
}

/* Its time may leave the retention window before it is restored. */
static void find_backup(struct drill *d, struct env *env, uint64_t id)
{
    struct layer_header header = {0};
    struct objstore    *store = NULL;
    status              st = open_place(d, env, OBJSTORE_WRITER, &store);

    if (st_ok(st))
        st = repository_find(env, store, id, d->s->arena, &header);
    objstore_close(store);
    if (st_ok(st) && d->is_forgetful)
        (void)state_recall(d, env, drill_instant(d, header.to));
    if (status_code(st) == ST_UNDEFINED_OBJECT && d->has_forgotten)
        st_clear(st);
    else
        drill_excuse(d, "a backup that has succeeded", st);
}

static void judge_backup(struct drill *d, const struct backup_request *request,
                         const struct job_progress *j, bool was_cancelled)
{
    if (status_code(j->error) == ST_UNDEFINED_TABLE && request->table != NULL)
        return; /* it was dropped after its name was resolved, but before the backup's time */
    if (status_cause(j->error) == CAUSE_HISTORY_LOST && d->s->had_full_disk)
        return; /* its pin was broken for lack of disk space */
    if (j->state == JOB_CANCELLED && was_cancelled)
        drill_count(d, EXERCISE_BACKUP_CANCELLED);
    else if (j->state != JOB_SUCCEEDED && !drill_excuses_job(d, j->error))
        simulation_fail(d->s, "the backup of job %llu has failed: %s (%s)",
                        (unsigned long long)j->id, status_message(j->error),
                        status_sqlstate(j->error));
}

/* Returns whether it succeeded. */
static bool back_up(struct drill *d, struct env *env, struct backup_request request, bool cancels)
{
    struct backup_order o = {.request = request};
    struct job_progress j = {.cancels = cancels};
    status              st;

    o.request.url = DRILL_URL;
    o.request.key = key_of(d);
    st = drill_call(env, drill_member(d, env), start_backup, &o);
    simulation_say(d->s, "backup %016llx of %s %s, job %llu: %s", (unsigned long long)o.backup_id,
                   request.database != NULL ? request.database : "the cluster",
                   request.table != NULL ? request.table : "", (unsigned long long)o.job_id,
                   st_ok(st) ? "begun" : status_message(st));
    if (status_code(st) == ST_UNDEFINED_TABLE || status_code(st) == ST_OBJECT_IN_USE) {
        st_clear(st);
        return false;
    }
    if (!st_ok(st)) {
        drill_excuse(d, "the start of a backup", st);
        return false;
    }
    for (j.id = o.job_id; !j.has_ended; drill_poll_job(d, env, NULL, &j))
        nap(env, 2 * POLL_US);
    judge_backup(d, &request, &j, cancels);
    st_clear(j.error);
    if (j.state == JOB_SUCCEEDED)
        find_backup(d, env, o.backup_id);
    return j.state == JOB_SUCCEEDED;
}

/* Each seed uses only two scopes, so that backup chains grow. */
void backups_main(struct env *env, void *drill)
{
    static const char *const tables[] = {NULL, NULL, "a", "still"};
    struct drill            *d = drill;
    const char              *table = tables[env_rand_below(env, ARRAY_LEN(tables))];

    if (table != NULL && d->s->workload == &workload_owners)
        table = "chaos_owners_0";
    for (; !d->s->load_over; nap(env, PAUSE_US)) {
        bool is_partial = env_rand_below(env, 2) == 0;

        (void)back_up(d, env,
                      (struct backup_request){
                          .database = is_partial ? "postgres" : NULL,
                          .table = is_partial ? table : NULL,
                          .is_incremental = env_rand_below(env, 6) != 0,
                          .keep_history_us = env_rand_below(env, 4) == 0 ? KEEP_HISTORY_US : 0},
                      env_rand_below(env, 8) == 0);
    }
    d->operators--;
}

/* ---- the archive ---- */

static status start_archive(struct env *env, struct node *node, void *drill)
{
    struct drill *d = drill;

    (void)env;
    return archive_start(
        node_backups(node),
        &(struct archive_request){.url = DRILL_URL, .key = key_of(d), .interval_us = INTERVAL_US},
        &d->archive_job);
}

static status shorten_window(struct env *env, struct node *node, void *milliseconds)
{
    (void)env;
    TRY_RETURN(
        cluster_change_setting(node_cluster(node), node_txns(node), WINDOW_SETTING, milliseconds));
    return history_settle(node_txns(node));
}

/* After a lost response, an archive job may be running whose id is unknown. */
static void begin_archive(struct drill *d, struct env *env)
{
    status st = drill_call(env, drill_member(d, env), start_archive, d);

    simulation_say(d->s, "archive, job %llu: %s", (unsigned long long)d->archive_job,
                   st_ok(st) ? "begun" : status_message(st));
    if (!st_ok(st))
        d->archive_job = 0;
    if (status_code(st) == ST_OBJECT_IN_USE || status_code(st) == ST_DUPLICATE_OBJECT)
        st_clear(st);
    else
        drill_excuse(d, "the start of the archive", st);
}

static void watch_archive(struct drill *d, struct env *env, bool cancels)
{
    struct job_progress j = {.id = d->archive_job, .cancels = cancels};

    do {
        nap(env, POLL_US);
        drill_poll_job(d, env, NULL, &j);
    } while (cancels && !j.has_ended);
    if (j.has_ended && !cancels)
        simulation_fail(d->s, "the archive has ended by itself: %s", status_message(j.error));
    st_clear(j.error);
    if (j.has_ended)
        d->archive_job = 0;
}

void archive_main(struct env *env, void *drill)
{
    struct drill *d = drill;
    char          window_ms[] = "2000";

    if (d->is_forgetful && env_rand_below(env, 2) == 0)
        st_clear(drill_call(env, drill_member(d, env), shorten_window, window_ms));
    for (nap(env, PAUSE_US); !d->s->load_over; nap(env, 2 * PAUSE_US)) {
        if (d->archive_job == 0)
            begin_archive(d, env);
        else
            watch_archive(d, env, env_rand_below(env, 10) == 0);
        if (d->is_forgetful && d->instant_count > 0)
            (void)state_recall(d, env, d->instants[d->instant_count - 1]);
    }
    d->operators--;
}

/* ---- forgetting ---- */

/* The newest backup of a scope may be the parent of one that is being created. */
static const struct layer_header *pick_victim(struct env                       *env,
                                              const struct repository_contents *all)
{
    const struct layer_header *x = &all->backups[env_rand_below(env, all->backup_count)];

    for (const struct layer_header *y = x + 1; y < all->backups + all->backup_count; y++)
        if (y->scope.database_oid == x->scope.database_oid &&
            y->scope.table_oid == x->scope.table_oid)
            return x;
    return NULL;
}

static status forget(struct drill *d, struct env *env, struct objstore *store)
{
    struct forget_request      request = {.keep.last = 1 + (uint32_t)env_rand_below(env, 3)};
    struct repository_contents all;
    struct forget_decision    *decisions;
    struct prune_result        pruned;
    size_t                     count;

    TRY_RETURN(drill_list(d, env, &all));
    if (all.backup_count > 0 && env_rand_below(env, 2) == 0) {
        const struct layer_header *victim = pick_victim(env, &all);

        request.ids = victim != NULL ? &victim->id : NULL;
        request.id_count = victim != NULL;
    }
    d->has_forgotten = true;
    TRY_RETURN(repository_forget(env, store, &request, d->s->arena, &decisions, &count));
    for (size_t i = 0; i < count; i++) {
        if (decisions[i].is_kept)
            continue;
        simulation_say(d->s, "backup %016llx is forgotten",
                       (unsigned long long)decisions[i].backup.id);
        drill_count(d, EXERCISE_FORGOTTEN);
    }
    TRY_RETURN(repository_prune_forgotten(env, store, decisions, count, &pruned));
    d->s->result->exercised[EXERCISE_PRUNED] += pruned.objects;
    return STATUS_OK;
}

void drill_forget(struct drill *d, struct env *env)
{
    struct objstore *store = NULL;
    status           st = open_place(d, env, OBJSTORE_RETENTION, &store);

    if (st_ok(st))
        st = forget(d, env, store);
    objstore_close(store);
    simulation_say(d->s, "forget and prune: %s", st_ok(st) ? "done" : status_message(st));
    if (status_code(st) == ST_DEPENDENT_OBJECTS)
        st_clear(st);
    else
        drill_excuse(d, "forget and prune", st);
}

/* ---- final checks ---- */

/* An erasure takes minutes, so most seeds cancel it. */
static status end_jobs(struct env *env, struct node *node, void *drill)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const struct drill         *d = drill;
    job_record                **jobs, *ordered;
    size_t                      count;
    bool                        waits = simulation_may_erase(d->s->o.seed);

    TRY_RETURN(job_list(node_txns(node), false, a, &jobs, &count));
    for (size_t i = 0; i < count; i++) {
        bool is_erasure = strcmp(jobs[i]->kind, ERASURE_JOB_KIND) == 0;

        if (is_erasure && waits) /* the archive must not prevent it from finishing */
            return status_new(ST_WRONG_STATE, "an erasure is %s", jobs[i]->phase);
    }
    for (size_t i = 0; i < count; i++)
        if (strcmp(jobs[i]->kind, ERASURE_JOB_KIND) == 0 ||
            strcmp(jobs[i]->kind, ARCHIVE_JOB_KIND) == 0)
            TRY_RETURN(
                job_send_command(env, node_txns(node), jobs[i]->id, JOB_CANCEL, a, &ordered));
    return count == 0 ? STATUS_OK
                      : status_new(ST_WRONG_STATE, "job \"%s\" is %s: %s", jobs[0]->description,
                                   job_state_name(jobs[0]), jobs[0]->phase);
}

/* The pin of a job that has never committed stays until it expires. */
static status find_pins(struct env *env, struct node *node, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const struct history_pin   *pins;
    job_record                **jobs;
    size_t                      pin_count, job_count;

    (void)arg;
    TRY_RETURN(job_list(node_txns(node), true, a, &jobs, &job_count));
    TRY_RETURN(history_refresh(node_txns(node)));
    pins = history_list_pins(node_txns(node), a, &pin_count);
    for (const struct history_pin *p = pins; p < pins + pin_count; p++)
        for (size_t i = 0; i < job_count && strncmp(p->holder, "job ", 4) == 0; i++)
            if (jobs[i]->id == strtoull(p->holder + 4, NULL, 10))
                return status_new(ST_WRONG_STATE, "\"%s\" is %s, and has left its pin",
                                  jobs[i]->description, job_state_name(jobs[i]));
    return STATUS_OK;
}

static void insist(struct drill *d, struct env *env, member_call_fn *fn)
{
    status st;

    while (!st_ok(st = drill_call(env, drill_member(d, env), fn, d))) {
        d->obstacle = arena_strdup(d->s->arena, status_message(st));
        st_clear(st);
        nap(env, 4 * POLL_US);
    }
    d->obstacle = NULL;
}

static status archive_has_caught_up(struct env *env, struct node *node, void *drill)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const struct drill         *d = drill;
    struct backup_location     *places;
    size_t                      count;

    TRY_RETURN(backup_list_locations(node_backups(node), a, &places, &count));
    for (const struct backup_location *p = places; p < places + count; p++)
        if (p->archive_job != 0 && hlc_wall_us(p->archived_to) < d->healed_us)
            return status_new(ST_WRONG_STATE, "the archive stays behind: %s",
                              p->archive_error != NULL ? p->archive_error : "no error");
    return STATUS_OK;
}

static void verify_repository(struct drill *d, struct env *env)
{
    struct repository_report summary;
    struct objstore         *store = NULL;
    status                   st = open_place(d, env, OBJSTORE_WRITER, &store);

    if (st_ok(st))
        st = repository_verify(env, store, 0, d->secret, d->s->arena, &summary);
    objstore_close(store);
    if (!st_ok(st))
        simulation_fail(d->s, "the repository cannot be verified: %s", status_message(st));
    else if (summary.fault_count > 0)
        simulation_fail(d->s, "%s: %s", summary.faults[0].object, summary.faults[0].message);
    st_clear(st);
}

void backups_end(struct drill *d, struct env *env)
{
    d->healed_us = env_wall_us(env);
    d->obstacle = "no backup succeeds";
    while (!back_up(d, env, (struct backup_request){.is_incremental = true}, false) &&
           !d->s->result->failed)
        nap(env, PAUSE_US);
    insist(d, env, archive_has_caught_up);
    insist(d, env, end_jobs);
    insist(d, env, find_pins);
    verify_repository(d, env);
}

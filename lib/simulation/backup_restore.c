/* The operator that restores and compares. Restored objects get new names, and are never
 * written. */
#include "hlc/time_text.h"
#include "objstore/sim.h"
#include "simulation/backup.h"

enum { PAUSE_US = 400 * MS, POLL_US = 200 * MS, LAST_RESTORES = 2, PICKS_MAX = 8 };

struct restoring {
    struct backup_restore_request request;
    const struct state           *then;
    hlc_ts                        ts, base_ts; /* base_ts: of the full backup that it starts from */
    const struct layer_header    *backup;      /* NULL: a point in the archive */
    bool        is_in_gap, is_before_backups;  /* the latter: the object had no backup yet */
    const char *label;
    uint64_t    job_id;
    bool        is_unknown; /* unknown whether its job exists */
    bool        was_seen;
};

/* ---- choosing a restore point ---- */

static hlc_ts base_of(const struct repository_contents *all, const struct layer_header *x)
{
    for (size_t i = all->backup_count; i-- > 0;)
        if (all->backups[i].id == x->parent)
            x = &all->backups[i];
    return x->to;
}

static bool pick_backup(struct env *env, const struct repository_contents *all, bool is_whole,
                        struct restoring *r)
{
    size_t count = all->backup_count;

    if (count == 0)
        return false;
    r->backup = &all->backups[MAX(env_rand_below(env, count), env_rand_below(env, count))];
    r->request.point.backup_id = r->backup->id;
    r->ts = r->backup->to;
    r->base_ts = base_of(all, r->backup);
    return !is_whole || r->backup->scope.database_oid == 0;
}

static bool is_archived(const struct repository_contents *all, hlc_ts ts)
{
    for (const struct archive_run *x = all->runs; x < all->runs + all->run_count; x++)
        if (x->restorable_from != 0 && x->restorable_from <= ts && ts <= x->to)
            return true;
    return false;
}

static bool pick_time(struct drill *d, struct env *env, const struct repository_contents *all,
                      struct restoring *r)
{
    hlc_ts from, to;

    if (all->run_count == 0)
        return false;
    from = all->runs[0].from;
    to = all->runs[all->run_count - 1].to;
    r->ts = from + env_rand_below(env, to - from + 1);
    for (int i = d->is_forgetful || env_rand_below(env, 2) == 0 ? PICKS_MAX : 0;
         i > 0 && d->instant_count > 0; i--) {
        const struct instant *x = d->instants[env_rand_below(env, d->instant_count)];

        if (from <= x->ts && x->ts <= to && (!d->is_forgetful || x->state != NULL))
            r->ts = x->ts;
    }
    r->request.point.as_of = r->base_ts = r->ts;
    r->is_in_gap = !is_archived(all, r->ts);
    for (const struct layer_header *x = all->backups; x < all->backups + all->backup_count; x++)
        if (x->scope.database_oid == 0 && x->to <= r->ts)
            r->base_ts = base_of(all, x);
    /* In a gap, the end of a microsecond selects a backup layer that ends in that microsecond. */
    return !r->is_in_gap || hlc_logical(r->ts) != HLC_LOGICAL_MAX;
}

static const char *table_of(const struct backup_scope *scope)
{
    const char *dot = strchr(scope->table, '.');

    return dot != NULL ? dot + 1 : scope->table;
}

static bool has_backup_of(const struct repository_contents   *all,
                          const struct restore_point_request *m)
{
    for (size_t i = 0; i < all->backup_count; i++) {
        const struct backup_scope *scope = &all->backups[i].scope;

        if (scope->database_oid == 0 || m->database == NULL)
            return true;
        if (strcmp(scope->database, m->database) == 0 &&
            (scope->table_oid == 0 || (m->table != NULL && strcmp(table_of(scope), m->table) == 0)))
            return true;
    }
    return false;
}

static bool pick_object(struct drill *d, struct env *env, struct restoring *r)
{
    const struct backup_scope *scope =
        r->backup != NULL ? &r->backup->scope : &(struct backup_scope){0};
    const struct part            *p = &r->then->parts[env_rand_below(env, r->then->count)];
    struct restore_point_request *m = &r->request.point;

    m->database =
        scope->database_oid != 0 || env_rand_below(env, 2) == 0 ? "postgres" : p->database;
    if (scope->table_oid != 0)
        m->table = table_of(scope);
    else if (env_rand_below(env, 3) == 0 && strcmp(p->database, "postgres") == 0 &&
             p->text != NULL && p->name[0] != '\0')
        m->table = p->name;
    m->database = m->table != NULL ? "postgres" : m->database;
    r->request.into = arena_printf(d->s->arena, "r%zu", d->restore_count);
    return state_find(r->then, m->database, m->table != NULL ? m->table : "") != NULL;
}

/* NULL: there is nothing to restore, or nothing to compare it with. */
static struct restoring *pick(struct drill *d, struct env *env, bool is_whole)
{
    struct arena              *a = d->s->arena;
    struct repository_contents all;
    status                     st = drill_list(d, env, &all);

    if (!st_ok(st)) {
        drill_excuse(d, "the list of backups", st);
        return NULL;
    }
    for (int i = 0; i < PICKS_MAX; i++) {
        struct restoring             *r = ARENA_NEW(a, struct restoring);
        struct restore_point_request *m = &r->request.point;
        struct instant               *x;

        r->request = (struct backup_restore_request){.url = DRILL_URL, .point.secret = d->secret};
        if (env_rand_below(env, 2) == 0 ? !pick_backup(env, &all, is_whole, r)
                                        : !pick_time(d, env, &all, r))
            continue;
        x = drill_instant(d, r->ts);
        if (!state_recall(d, env, x))
            continue;
        r->then = x->state;
        if (is_whole ? r->is_in_gap : !pick_object(d, env, r))
            continue;
        r->is_before_backups = !has_backup_of(&all, m);
        r->label =
            arena_printf(a, "the restore of %s%s%s at %s (%s %016llx) as %s",
                         is_whole ? "the cluster" : m->database, m->table != NULL ? "." : "",
                         m->table != NULL ? m->table : "", hlc_to_text(a, r->ts),
                         r->backup != NULL ? "backup" : "archive", (unsigned long long)m->backup_id,
                         is_whole ? "it was" : r->request.into);
        ARENA_GROW(a, d->restores, d->restore_count, d->restore_capacity);
        d->restores[d->restore_count++] = r;
        return r;
    }
    return NULL;
}

/* ---- comparing ---- */

static void count_events(struct drill *d, const struct restoring *r)
{
    const char *database = r->request.point.database;
    size_t      left = 0;

    if (r->request.point.table != NULL || (database != NULL && strcmp(database, "postgres") != 0))
        return;
    for (size_t i = 0; i < d->event_count; i++) {
        const struct drill_event x = d->events[i];
        bool makes_database = x.what >= EXERCISE_TEMPLATE && x.what <= EXERCISE_RESTORE_CANCELLED;

        if (x.wall_us > hlc_wall_us(r->base_ts) && x.wall_us < hlc_wall_us(r->ts) &&
            (database == NULL || !makes_database))
            drill_count(d, x.what);
        else
            d->events[left++] = x;
    }
    d->event_count = left;
}

static void count_comparison(struct drill *d, const struct restoring *r)
{
    const struct restore_point_request *m = &r->request.point;

    drill_count(d, r->backup == NULL               ? EXERCISE_FROM_ARCHIVE
                   : r->backup->kind == LAYER_FULL ? EXERCISE_FROM_FULL
                                                   : EXERCISE_FROM_INCREMENT);
    drill_count(d, m->table != NULL      ? EXERCISE_OF_TABLE
                   : m->database != NULL ? EXERCISE_OF_DATABASE
                                         : EXERCISE_OF_CLUSTER);
    drill_count(d, d->secret != NULL ? EXERCISE_WITH_KEY : EXERCISE_WITHOUT_KEY);
    if (r->backup != NULL && r->backup->scope.database_oid != 0)
        drill_count(d, r->backup->scope.table_oid != 0 ? EXERCISE_TABLE_BACKUP
                                                       : EXERCISE_DATABASE_BACKUP);
    count_events(d, r);
}

static status compare_cluster(struct drill *d, struct env *env, const struct restoring *r)
{
    struct state now = {0};

    TRY_RETURN(state_read_all(d, env, &d->fresh, 0, &now));
    if (now.count == 0)
        return STATUS_NO_DATA;
    /* Each database had its own snapshot, and the restore may have committed between two. */
    now = (struct state){0};
    TRY_RETURN(state_read_all(d, env, &d->fresh, 0, &now));
    if (strcmp(now.databases, r->then->databases) != 0)
        simulation_fail(d->s, "%s has the databases %s, AS OF has %s", r->label, now.databases,
                        r->then->databases);
    for (const struct part *p = r->then->parts; p < r->then->parts + r->then->count; p++)
        state_compare_part(d, r->label, p, state_find(&now, p->database, p->name));
    return STATUS_OK;
}

/* NO_DATA: no restored object is visible. */
static status compare(struct drill *d, struct env *env, const struct restoring *r)
{
    const struct restore_point_request *m = &r->request.point;
    const char                         *into = r->request.into;
    struct state                        now = {0};

    if (m->database == NULL)
        return compare_cluster(d, env, r);
    if (m->table != NULL) {
        TRY_RETURN(state_read(d, env, drill_member(d, env), m->database, into, 0, &now));
        state_compare_part(d, r->label, state_find(r->then, m->database, m->table), &now.parts[0]);
        return STATUS_OK;
    }
    TRY_RETURN(state_read(d, env, drill_member(d, env), into, NULL, 0, &now));
    state_compare_database(d, r->label, r->then, m->database, &now, into);
    return STATUS_OK;
}

/* Whatever is visible must be complete. Returns false if that could not be determined. */
static bool look(struct drill *d, struct env *env, struct restoring *r)
{
    status st = r->was_seen ? STATUS_OK : compare(d, env, r);
    bool   is_known = st_ok(st) || st == STATUS_NO_DATA;

    if (st_ok(st) && !r->was_seen)
        count_comparison(d, r);
    if (!is_known)
        d->obstacle = arena_strdup(d->s->arena, status_message(st));
    r->was_seen = st_ok(st);
    st_clear(st);
    return is_known;
}

/* ---- one restore ---- */

static status start(struct env *env, struct node *node, void *restoring)
{
    struct restoring *r = restoring;

    (void)env;
    return backup_restore_start(node_backups(node), &r->request, &r->job_id);
}

static bool begin(struct drill *d, struct env *env, struct member *m, struct restoring *r)
{
    status st = drill_call(env, m, start, r);

    simulation_say(d->s, "%s, job %llu: %s", r->label, (unsigned long long)r->job_id,
                   st_ok(st) ? "begun" : status_message(st));
    if (st_ok(st))
        return true;
    if (r->is_in_gap && (status_code(st) == ST_INVALID_PARAMETER_VALUE ||
                         (r->is_before_backups && status_code(st) == ST_UNDEFINED_OBJECT))) {
        drill_count(d, EXERCISE_GAP_REFUSED);
        st_clear(st);
        return false;
    }
    r->is_unknown = true;
    drill_excuse(d, r->label, st);
    return false;
}

static void judge(struct drill *d, struct env *env, const struct restoring *r,
                  const struct job_progress *j, bool was_cancelled)
{
    simulation_say(d->s, "%s: %s", r->label, st_ok(j->error) ? "done" : status_message(j->error));
    if (r->was_seen != (j->state == JOB_SUCCEEDED))
        simulation_fail(d->s, "%s %s", r->label,
                        r->was_seen ? "was seen, and has not succeeded"
                                    : "has succeeded, and is not there");
    else if (j->state == JOB_SUCCEEDED || (j->state == JOB_CANCELLED && was_cancelled))
        drill_note(d, env, EXERCISE_RESTORE + (j->state == JOB_CANCELLED));
    else if (!drill_excuses_job(d, j->error))
        simulation_fail(d->s, "%s has failed: %s (%s)", r->label, status_message(j->error),
                        status_sqlstate(j->error));
}

/* A NULL `m` means the main cluster. */
static void follow(struct drill *d, struct env *env, struct member *m, struct restoring *r,
                   bool cancels)
{
    struct job_progress j = {.id = r->job_id, .cancels = cancels};

    for (bool is_known = false; !(j.has_ended && is_known) && !d->s->result->failed;) {
        st_clear(env_sleep_us(env, env_rand_below(env, POLL_US)));
        if (!j.has_ended)
            drill_poll_job(d, env, m, &j);
        is_known = look(d, env, r);
    }
    if (!d->s->result->failed)
        judge(d, env, r, &j, cancels);
    st_clear(j.error);
}

static void drop(struct drill *d, struct env *env, const struct restoring *r)
{
    st_clear(drill_execute(d, env, drill_member(d, env),
                           arena_printf(d->s->arena, "drop %s if exists %s",
                                        r->request.point.table != NULL ? "table" : "database",
                                        r->request.into)));
}

/* Restored objects stay for a while, so that backups include them. */
static void restore_something(struct drill *d, struct env *env)
{
    struct restoring *r = pick(d, env, false);

    if (r == NULL || !begin(d, env, drill_member(d, env), r))
        return;
    follow(d, env, NULL, r, env_rand_below(env, 5) == 0);
    if (!r->was_seen)
        return;
    if (d->last_restored != NULL)
        drop(d, env, d->last_restored);
    d->last_restored = r;
}

/* This operator never forgets a backup that one of its own restores is reading. */
void restores_main(struct env *env, void *drill)
{
    struct drill *d = drill;

    while (!d->s->load_over && !d->s->result->failed) {
        st_clear(env_sleep_us(env, env_rand_below(env, PAUSE_US)));
        if (env_rand_below(env, 6) == 0)
            drill_forget(d, env);
        else
            restore_something(d, env);
    }
    d->operators--;
}

/* ---- final restores ---- */

static void kill_fresh(struct sim *sim, void *member)
{
    struct member *m = member;

    (void)sim;
    simulation_say(m->s, "%s is killed", member_name(m));
    member_crash(m, SIM_POWER_LOSS);
    sim_restart(m->machine);
}

/* The new cluster also has the archive job, which must not write alongside the original's. */
static void restore_cluster(struct drill *d, struct env *env)
{
    struct restoring *r = pick(d, env, true);
    uint64_t          puts = objstore_sim_counts(d->access.sim).puts;

    while (!member_serves(&d->fresh))
        st_clear(env_sleep_us(env, POLL_US));
    if (r == NULL || !begin(d, env, &d->fresh, r))
        return;
    if (d->s->o.faults != 0 && env_rand_below(env, 2) == 0)
        sim_after_us(d->s->sim, env_rand_below(env, 2 * POLL_US), kill_fresh, &d->fresh);
    follow(d, env, &d->fresh, r, false);
    st_clear(env_sleep_us(env, SECOND_US));
    if (objstore_sim_counts(d->access.sim).puts != puts)
        simulation_fail(d->s, "the restored cluster has written to the repository");
}

void restores_end(struct drill *d, struct env *env)
{
    for (size_t i = 0; i < d->restore_count; i++)
        while (d->restores[i]->is_unknown && !look(d, env, d->restores[i]))
            st_clear(env_sleep_us(env, POLL_US));
    if (env_rand_below(env, 2) == 0)
        drill_forget(d, env);
    for (int i = 0; i < LAST_RESTORES && !d->s->result->failed; i++)
        restore_something(d, env);
    if (!d->s->result->failed)
        restore_cluster(d, env);
}

/* The job of a full or incremental backup, which writes one layer. */
#include "backup/capture.h"

#include "backup/schedule_internal.h"
#include "cluster/membership.h"
#include "sql/catalog/catalog.h"
#include "sql/ddl/restore/catalog_restore.h"
#include "sql/ddl/salvage/orphans.h"
#include "sql/statement/background.h"

#define TIMEOUT_US (3600 * CAPTURE_SECOND_US) /* for an unreachable location or node */

enum { BACKUP_TIMES_MAX = 64 };

static bool is_of_cluster(const header_record *h)
{
    return h->database_oid == 0;
}

/* ---- the scope ---- */

struct search {
    const struct backup_request *request;
    header_record               *h;
    struct arena                *a;
};

static status find_database(struct sql_context *c, struct arena *a, void *search)
{
    struct search              *s = search;
    const struct database_desc *d;

    (void)a;
    TRY_RETURN(catalog_database_by_name(c->catalog, s->request->database, &d));
    if (d == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "database \"%s\" does not exist",
                          s->request->database);
    s->h->database_oid = d->oid;
    s->h->database = arena_strdup(s->a, d->name);
    return STATUS_OK;
}

static status take_oid(void *oid, const struct batch *b)
{
    *(uint32_t *)oid = (uint32_t)b->columns[0].values[0].i;
    return STATUS_OK;
}

static status find_table(struct sql_context *c, struct arena *a, void *search)
{
    struct search           *s = search;
    const struct table_desc *t;
    struct background_sql    sql = {.text = "SELECT $1::text::regclass::oid",
                                    .params = &s->request->table,
                                    .param_count = 1,
                                    .sink = take_oid,
                                    .sink_arg = &s->h->table_oid};

    (void)a;
    TRY_RETURN(background_execute(c, &sql, NULL));
    t = catalog_peek_table(c->catalog, s->h->table_oid);
    if (t == NULL || t->kind != RELATION_TABLE || t->is_temporary || t->virtual_table != NULL ||
        t->database_oid != s->h->database_oid)
        return status_new(ST_WRONG_OBJECT_TYPE, "cannot back up \"%s\": it is not a stored table",
                          s->request->table);
    s->h->table = arena_strdup(s->a, t->name);
    s->h->schema = arena_strdup(s->a, catalog_peek_schema(c->catalog, t->schema_oid)->name);
    return STATUS_OK;
}

static status find_scope(struct backups *b, struct search *s)
{
    struct background_options o = {.read_only = true};

    if (s->request->database == NULL && s->request->table != NULL)
        return status_hint(
            status_new(ST_INVALID_PARAMETER_VALUE, "a backup of a table needs its database"),
            "Name it with --database.");
    if (s->request->database != NULL)
        TRY_RETURN(background_run(b->background, &o, find_database, s));
    o.database_oid = s->h->database_oid;
    return s->request->table != NULL ? background_run(b->background, &o, find_table, s) : STATUS_OK;
}

/* ---- starting ---- */

/* The description is the same for all backups of one scope and URL. */
static slice describe(struct arena *a, const checkpoint_record *c)
{
    const header_record *h = c->layer->header;

    if (h->table_oid != 0)
        return slice_cstr(arena_printf(a, "backup of table %s in database %s to %s", h->table,
                                       h->database, c->url));
    if (h->database_oid != 0)
        return slice_cstr(arena_printf(a, "backup of database %s to %s", h->database, c->url));
    return slice_cstr(arena_printf(a, "backup of the cluster to %s", c->url));
}

static void note_time(location_record *p, hlc_ts ts, struct arena *a)
{
    size_t  kept = MIN(p->n_backup_times, (size_t)BACKUP_TIMES_MAX - 1);
    hlc_ts *times = ARENA_ARRAY(a, hlc_ts, kept + 1);

    for (size_t i = 0; i < kept; i++)
        times[i + 1] = p->backup_times[i];
    times[0] = ts;
    p->backup_times = times;
    p->n_backup_times = kept + 1;
}

/* `only` NULL: all tables. */
static status pin(struct backups *b, struct arena *a, uint64_t job_id, const header_record *h,
                  const struct plan *only)
{
    struct capture_pin_request r = {capture_pin_name(a, job_id, PIN_OF_JOB), h->to,
                                    env_wall_us(b->env) + CAPTURE_PIN_US, only};

    TRY_RETURN(capture_pin(b, &r, NULL));
    r.holder = capture_pin_name(a, job_id, PIN_OF_PARENT);
    r.ts = h->from;
    return h->kind == LAYER_INCREMENTAL ? capture_pin(b, &r, NULL) : STATUS_OK;
}

static status write_job(struct backups *b, struct txn *t, struct arena *a, checkpoint_record *c,
                        job_record *j)
{
    j->database_oid = c->layer->header->database_oid;
    j->table_oid = c->layer->header->table_oid;
    j->phase = arena_strdup(a, "starting");
    j->checkpoint = pb_bytes(message_pack(&c->base, a));
    return job_write(b->env, t, a, j);
}

/* The archive's pin protects the timestamp until the first step pins it. */
status backup_begin_base(struct backups *b, struct txn *t, struct arena *a,
                         const checkpoint_record *archive, hlc_ts ts, location_record *location,
                         job_record **out)
{
    checkpoint_record *c = checkpoint_new(b, a, archive->url, archive->key);

    c->with_restricted = archive->with_restricted;
    c->origin_node = archive->origin_node;
    c->marker = archive->marker;
    TRY_RETURN(layer_new(b, a, c->key, &c->layer));
    c->layer->header->from = c->layer->header->to = ts;
    note_time(location, ts, a);
    TRY_RETURN(job_new(b->env, b->txns, a, BACKUP_JOB_KIND, describe(a, c), out));
    return write_job(b, t, a, c, *out);
}

/* Archive segments refer to the last backup, so both must be readable with one key. */
static status check_archive_key(const location_record *p, const checkpoint_record *c)
{
    if (p->archive_job == 0 || slice_eq(pb_slice(p->archive_key), pb_slice(c->key)))
        return STATUS_OK;
    return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                  "the archive at \"%s\" has another key than this backup", c->url),
                       "Use the same key or another URL, or cancel job %llu.",
                       (unsigned long long)p->archive_job);
}

static status choose_parent(struct backups *b, struct arena *a,
                            const struct backup_request *request, checkpoint_record *c,
                            struct objstore *store)
{
    header_record   *h = c->layer->header;
    location_record *p;
    bool             has_parent = false;

    ASSERT(h->kind == LAYER_FULL);
    TRY_RETURN(location_read(b, c->url, h, a, &p));
    TRY_RETURN(check_archive_key(p, c));
    if (request->is_incremental)
        TRY_RETURN(location_has_backup(b, p, store, c->key, &has_parent));
    if (has_parent) {
        h->kind = LAYER_INCREMENTAL;
        h->parent = p->last->id;
        h->from = p->last->to;
    }
    return STATUS_OK;
}

static status commit_job(struct backups *b, struct txn *t, struct arena *a,
                         const struct backup_request *request, checkpoint_record *c, job_record *j)
{
    const header_record *h = c->layer->header;
    location_record     *p;

    if (is_of_cluster(h)) {
        TRY_RETURN(location_lock(t, c->url, NULL, a, &p));
        TRY_RETURN(check_archive_key(p, c));
        note_time(p, h->to, a);
        TRY_RETURN(location_write(t, NULL, p, a));
    }
    ASSERT(h->kind == LAYER_INCREMENTAL || h->from == h->to);
    TRY_RETURN(write_job(b, t, a, c, j));
    if (request->with_job != NULL)
        TRY_RETURN(request->with_job(request->arg, t, j->id, h->id));
    return txn_commit(t);
}

static status start_job(struct backups *b, struct arena *a, const struct backup_request *request,
                        checkpoint_record *c, job_record *j)
{
    header_record *h = c->layer->header;
    struct txn    *t;
    status         st;

    TRY_RETURN(capture_now(b, &h->to));
    TRY_RETURN(plan_check_restricted(b, c, h->database_oid, h->to));
    if (h->kind == LAYER_FULL)
        h->from = h->to;
    TRY_RETURN(pin(b, a, j->id, h, NULL));
    TRY_RETURN(txn_begin(b->txns, NULL, &t));
    st = commit_job(b, t, a, request, c, j);
    txn_free(t);
    return st;
}

static status start_in(struct backups *b, struct arena *a, const struct backup_request *request,
                       struct objstore *store, uint64_t *job_id, uint64_t *backup_id)
{
    checkpoint_record *c = checkpoint_new(b, a, objstore_url(store),
                                          pb_bytes(slice_make(&request->key, sizeof request->key)));
    job_record        *j;
    status             st;

    c->keep_history_us = request->keep_history_us;
    if (c->keep_history_us != 0)
        c->schedule = arena_strdup(a, request->schedule);
    c->with_restricted = request->with_restricted;
    TRY_RETURN(layer_new(b, a, c->key, &c->layer));
    TRY_RETURN(find_scope(b, &(struct search){request, c->layer->header, a}));
    TRY_RETURN(choose_parent(b, a, request, c, store));
    TRY_RETURN(job_new(b->env, b->txns, a, BACKUP_JOB_KIND, describe(a, c), &j));
    TRY_RETURN(checkpoint_set_origin(b, c, store, c->layer->header->id));
    st = start_job(b, a, request, c, j);
    if (!st_ok(st) && status_code(st) != ST_OUTCOME_UNKNOWN) {
        st_clear(capture_unpin(b, a, j->id, c->layer->header->kind == LAYER_INCREMENTAL));
        st_clear(layer_abandon(store, c->marker));
    }
    TRY_RETURN(st);
    job_runner_run(b->jobs, j);
    *job_id = j->id;
    *backup_id = c->layer->header->id;
    return STATUS_OK;
}

status backup_start(struct backups *b, const struct backup_request *request, uint64_t *job_id,
                    uint64_t *backup_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    struct objstore            *store;
    status                      st;

    TRY_RETURN(capture_check_request(b, request->url, &request->key, &store));
    st = start_in(b, a, request, store, job_id, backup_id);
    objstore_close(store);
    return st;
}

/* ---- steps ---- */

/* The spans that a backup of a database or table pins. */
static const struct plan *pinned_of(const struct step *k)
{
    return is_of_cluster(k->c->layer->header) ? NULL : &k->run->plan;
}

static status write_manifest(struct step *k)
{
    const header_record *h = k->c->layer->header;
    slice                extras;

    TRY_RETURN(capture_extras(k->b, is_of_cluster(h), NULL, k->a, &extras));
    return layer_complete(k, extras);
}

static status keep_history(struct step *k)
{
    struct capture_pin_request r = {schedule_pin_name(k->a, k->c->schedule),
                                    k->c->layer->header->to,
                                    env_wall_us(k->b->env) + k->c->keep_history_us, pinned_of(k)};

    if (k->c->keep_history_us == 0)
        return STATUS_OK;
    TRY_RETURN(capture_pin(k->b, &r, NULL));
    return schedule_unpin_if_removed(k->b, k->c->schedule);
}

static status work(struct step *k, bool *is_complete)
{
    header_record *h = k->c->layer->header;

    TRY_RETURN(step_reach_location(k));
    if (!layer_has_all_data(k->c->layer) || k->c->keep_history_us != 0)
        TRY_RETURN(plan_make(k->b, h, &k->run->plan));
    if (layer_has_all_data(k->c->layer)) {
        TRY_RETURN(keep_history(k));
        TRY_RETURN(write_manifest(k));
        *is_complete = true;
        return STATUS_OK;
    }
    if (k->run->plan.has_lost_history)
        k->c->layer->lost_histories = k->run->plan.count;
    TRY_RETURN(pin(k->b, k->a, k->s->id, h, pinned_of(k)));
    return layer_advance(k);
}

static void report_lost_histories(struct step *k)
{
    job_record *j = k->s->job;

    if (k->c->layer->lost_histories == 0)
        return;
    j->warnings = ARENA_NEW(k->a, char *);
    j->warnings[0] = arena_strdup(k->a, "some tables were copied whole, because their history "
                                        "since the last backup is gone");
    j->n_warnings = 1;
    log_warn(env_log(k->b->env), "an incremental backup has copied tables whose history is gone",
             kv_u64("job", j->id), kv_u64("spans", k->c->layer->lost_histories));
}

static status report_orphans(struct sql_context *c, struct arena *a, void *arg)
{
    struct step                    *k = arg;
    const header_record            *h = k->c->layer->header;
    struct catalog_restore_warnings warnings = {k->s->job->warnings, k->s->job->n_warnings};
    struct salvage                  found;

    TRY_RETURN(orphans_find(c, a, &found));
    for (size_t i = 0; i < found.finding_count; i++) {
        const struct salvage_finding *f = &found.findings[i];

        if ((i == 0 || f[-1].oid != f->oid) &&
            (h->database_oid == 0 || h->database_oid == f->database_oid) &&
            (h->table_oid == 0 || h->table_oid == f->oid))
            catalog_restore_warn(
                &warnings, k->a,
                arena_printf(a,
                             SALVAGE_WARNING_PREFIX
                             "%s: run \"linera-admin catalog repair\", and back up again",
                             salvage_describe(a, f)));
    }
    k->s->job->warnings = warnings.texts;
    k->s->job->n_warnings = warnings.count;
    return STATUS_OK;
}

static status end_well(struct step *k)
{
    header_record   *h = k->c->layer->header;
    bool             has_excluded_nodes = layer_has_excluded_nodes(k);
    location_record *p;

    ASSERT(layer_has_all_data(k->c->layer));
    TRY_RETURN(location_lock(k->t, k->c->url, h, k->a, &p));
    if ((p->last == NULL || p->last->to <= h->to) &&
        (p->archive_job == 0 || slice_eq(pb_slice(p->archive_key), pb_slice(k->c->key)))) {
        p->last = h;
        p->last_key = k->c->key;
        p->only_node = has_excluded_nodes ? cluster_self(k->b->cluster) : 0;
        TRY_RETURN(location_write(k->t, h, p, k->a));
    }
    report_lost_histories(k);
    /* The backup is complete even if this check fails. */
    st_clear(background_run(k->b->background, &(struct background_options){.read_only = true},
                            report_orphans, k));
    k->s->job->phase = arena_strdup(k->a, "");
    job_end(k->s->job);
    return layer_forget(k);
}

static status end_badly(struct step *k)
{
    status st = step_reach_location(k);
    bool   has_location = st_ok(st);

    ASSERT(k->s->job->state == JOB_REVERTING);
    if (st == STATUS_NO_DATA)
        return STATUS_OK;
    st_clear(st);
    TRY_RETURN(layer_abort(k, has_location));
    job_end(k->s->job);
    metric_add(&k->b->capture->metrics.failures, k->s->job->state == JOB_FAILED);
    return STATUS_OK;
}

static bool is_transient(const struct step *k, status st)
{
    if (status_code(st) == ST_WRONG_STATE && layer_has_all_data(k->c->layer))
        return false; /* the parent is gone */
    return (job_error_is_transient(st) || objstore_error_is_temporary(st)) &&
           (k->c->failing_us == 0 || env_wall_us(k->b->env) < k->c->failing_us + TIMEOUT_US);
}

static status step(struct step *k)
{
    job_record *j = k->s->job;
    bool        is_complete = false;
    status      st;

    if (k->c->layer == NULL)
        return status_new(ST_CORRUPT, "the checkpoint of a backup is damaged");
    if (j->state == JOB_REVERTING)
        return end_badly(k);
    st = work(k, &is_complete);
    j->done = k->c->layer->size;
    if (st == STATUS_NO_DATA)
        return STATUS_OK;
    if (env_cancelled(k->b->env) && !st_ok(st))
        return st;
    if (st_ok(st)) {
        step_note_progress(k);
        j->phase = arena_strdup(k->a, "copying");
    } else if (is_transient(k, st)) {
        step_note_stall(k, st);
    } else {
        if (is_lost_history(st))
            st = status_hint(
                status_wrap(status_with_cause(st, CAUSE_HISTORY_LOST),
                            "the time of the backup is no longer kept"),
                "It was paused for too long, or a node ran low on space. Start it again.");
        log_error(env_log(k->b->env), "a backup has failed", kv_u64("job", j->id), kv_status(st));
        job_revert(j, st, k->a);
    }
    st_clear(st);
    return is_complete ? end_well(k) : STATUS_OK;
}

status backup_step(void *backups, struct job_step *s)
{
    return step_run(backups, s, step);
}

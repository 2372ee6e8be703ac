/* The archive job. It writes one archive segment after another until it is cancelled. Errors never
 * end it. */
#include "backup/capture.h"

#include "backup/contents.pb-c.h"
#include "cluster/shutdown.h"
#include "txn/historical.h"

#define SEGMENT_US_MAX  (300 * CAPTURE_SECOND_US)  /* while catching up */
#define DATA_KEY_US     (3600 * CAPTURE_SECOND_US) /* limits what a stolen store can decrypt */
#define INTERVAL_US_MIN (CAPTURE_SECOND_US / 10)
#define INTERVAL_US_MAX (1800 * CAPTURE_SECOND_US) /* well below the lifetime of a pin */

enum {
    INTERVAL_US = 2 * 1000 * 1000,
    STOPPING_INTERVAL_US = 200 * 1000,
    TRAIL_US = 1000 * 1000, /* a segment ends at least this long ago */
    PAUSE_US_MIN = 100 * 1000,
    PAUSE_US_MAX = 1000 * 1000,       /* other nodes adopt a job that is idle for longer */
    PIN_STEP_US = 10 * 1000 * 1000,   /* moving a pin makes all nodes reload the rules */
    BASE_RETRY_US = 60 * 1000 * 1000, /* between two backups that the archive starts */
};

static hlc_ts span_of(uint64_t us)
{
    return hlc_make(us, 0);
}

/* ---- runs ---- */

static status pin(struct backups *b, struct arena *a, uint64_t job_id, checkpoint_record *c,
                  bool *is_kept)
{
    return capture_pin(b,
                       &(struct capture_pin_request){capture_pin_name(a, job_id, PIN_OF_JOB),
                                                     c->pin_ts, c->progress_us + CAPTURE_PIN_US,
                                                     NULL},
                       is_kept);
}

/* `before` is the archive's previous position, or NULL. */
static chain_record *run_at(struct arena *a, const chain_record *before, hlc_ts ts)
{
    chain_record *run = ARENA_NEW(a, chain_record);

    linera__capture__chain__init(run);
    run->to = run->run_from = ts;
    if (before != NULL)
        run->gap_from = before->segment != 0 ? before->to : before->gap_from;
    return run;
}

static status begin_run_now(struct backups *b, struct arena *a, uint64_t job_id,
                            checkpoint_record *c, const chain_record *before)
{
    hlc_ts now;

    TRY_RETURN(capture_now(b, &now));
    c->chain = run_at(a, before, now);
    c->pin_ts = now;
    c->progress_us = env_wall_us(b->env);
    c->extras_hash = 0;
    return pin(b, a, job_id, c, NULL);
}

/* Continue an earlier archive at the location, or else its last backup, if the history is still
 * there. */
static status begin_first_run(struct backups *b, struct arena *a, uint64_t job_id,
                              checkpoint_record *c, struct objstore *store)
{
    location_record *p;
    bool             has_backup, is_kept = false;

    TRY_RETURN(location_read(b, c->url, NULL, a, &p));
    TRY_RETURN(location_has_backup(b, p, store, c->key, &has_backup));
    c->progress_us = env_wall_us(b->env);
    if (has_backup) {
        bool is_later = p->chain != NULL && p->chain->to > p->last->to;

        c->chain = is_later ? p->chain : run_at(a, p->chain, p->last->to);
        c->pin_ts = c->chain->to;
        if (c->chain->run_from <= p->last->to &&
            (!is_later || slice_eq(pb_slice(p->archive_key), pb_slice(c->key))))
            TRY_RETURN(pin(b, a, job_id, c, &is_kept));
    }
    if (is_kept)
        return STATUS_OK;
    c->chain = NULL;
    return begin_run_now(b, a, job_id, c, p->chain);
}

/* ---- the record of the location ---- */

static bool has_base(const checkpoint_record *c, const location_record *p)
{
    return p->last != NULL && p->last->to >= c->chain->run_from;
}

/* A run is useless without a base backup. *error, in `a`: why it has none. *started may stay
 * NULL. */
static status ensure_base(struct backups *b, struct txn *t, struct arena *a, checkpoint_record *c,
                          location_record *p, const char **error, job_record **started)
{
    uint64_t now_us = env_wall_us(b->env);
    hlc_ts   ts = c->chain->to;

    if (has_base(c, p))
        return STATUS_OK;
    if (c->base_job != 0) {
        job_record *j = NULL;
        status      st = job_get(b->txns, c->base_job, a, &j);

        if (status_code(st) != ST_UNDEFINED_OBJECT)
            TRY_RETURN(st);
        st_clear(st);
        if (j != NULL && !job_has_ended(j))
            return STATUS_OK;
        if (j != NULL && j->state != JOB_SUCCEEDED)
            *error = arena_printf(a, "the archive has no backup to begin with: job %llu is %s",
                                  (unsigned long long)j->id, job_state_name(j));
    }
    if (c->base_job != 0 && now_us < c->base_job_us + BASE_RETRY_US)
        return STATUS_OK;
    if (c->chain->segment != 0 || c->layer != NULL)
        TRY_RETURN(capture_now(b, &ts));
    TRY_RETURN(backup_begin_base(b, t, a, c, ts, p, started));
    c->base_job = (*started)->id;
    c->base_job_us = now_us;
    return STATUS_OK;
}

static void show_chain(const checkpoint_record *c, location_record *p)
{
    if (!has_base(c, p))
        c->chain->base_ts = 0; /* the backup may have been lost or forgotten */
    p->chain = c->chain;
    if (c->chain->gap_from != 0) {
        p->gap_from = c->chain->gap_from;
        p->gap_to = c->chain->base_ts; /* 0 while the gap is open */
    }
    if (c->chain->base_ts != 0 && c->chain->base_ts <= c->chain->to)
        p->archived_to = c->chain->to;
}

/* ---- starting ---- */

/* The location's record is locked. */
static status write_job(struct backups *b, struct txn *t, struct arena *a, checkpoint_record *c,
                        job_record *j, location_record *p)
{
    p->archive_job = j->id;
    p->archive_key = c->key;
    p->archive_interval_us = c->interval_us;
    p->archive_with_restricted = c->with_restricted;
    p->archive_error = arena_strdup(a, "");
    j->phase = arena_strdup(a, "starting");
    j->checkpoint = pb_bytes(message_pack(&c->base, a));
    TRY_RETURN(location_write(t, NULL, p, a));
    return job_write(b->env, t, a, j);
}

static status new_job(struct backups *b, struct arena *a, const char *url, job_record **out)
{
    return job_new(b->env, b->txns, a, ARCHIVE_JOB_KIND,
                   slice_cstr(arena_printf(a, "archive to %s", url)), out);
}

static status check_is_free(const location_record *p)
{
    if (p->archive_job == 0)
        return STATUS_OK;
    return status_hint(status_new(ST_OBJECT_IN_USE, "job %llu archives to \"%s\" already",
                                  (unsigned long long)p->archive_job, p->url),
                       "To change its key, its interval or another option, cancel it first.");
}

static status commit_job(struct backups *b, struct txn *t, struct arena *a, checkpoint_record *c,
                         job_record *j, struct objstore *store)
{
    location_record *p;
    job_record      *base = NULL;

    ASSERT(c->chain == NULL);
    TRY_RETURN(location_lock(t, c->url, NULL, a, &p));
    TRY_RETURN(check_is_free(p));
    TRY_RETURN(checkpoint_set_origin(b, c, store, capture_new_id(b)));
    TRY_RETURN(begin_first_run(b, a, j->id, c, store));
    TRY_RETURN(ensure_base(b, t, a, c, p, &(const char *){NULL}, &base));
    show_chain(c, p);
    TRY_RETURN(write_job(b, t, a, c, j, p));
    TRY_RETURN(txn_commit(t));
    job_runner_run(b->jobs, j);
    if (base != NULL)
        job_runner_run(b->jobs, base);
    return STATUS_OK;
}

status archive_start(struct backups *b, const struct archive_request *request, uint64_t *job_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    uint64_t           interval_us = request->interval_us != 0 ? request->interval_us : INTERVAL_US;
    struct objstore   *store;
    struct txn        *t = NULL;
    checkpoint_record *c;
    job_record        *j;
    hlc_ts             now;
    status             st;

    if (interval_us < INTERVAL_US_MIN || interval_us > INTERVAL_US_MAX)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "the interval of an archive must be between 100ms and 30min");
    TRY_RETURN(capture_check_request(b, request->url, &request->key, &store));
    c = checkpoint_new(b, a, objstore_url(store),
                       pb_bytes(slice_make(&request->key, sizeof request->key)));
    c->interval_us = interval_us;
    c->with_restricted = request->with_restricted;
    TRY(st, capture_now(b, &now), done);
    TRY(st, plan_check_restricted(b, c, 0, now), done);
    TRY(st, new_job(b, a, c->url, &j), done);
    TRY(st, txn_begin(b->txns, NULL, &t), done);
    st = commit_job(b, t, a, c, j, store);
    if (st_ok(st))
        *job_id = j->id;
    else if (status_code(st) != ST_OUTCOME_UNKNOWN && c->pin_ts != 0)
        st_clear(capture_unpin(b, a, j->id, false));
done:
    txn_free(t);
    objstore_close(store);
    return st;
}

status archive_restore(struct backups *b, struct txn *t, struct arena *a, slice request)
{
    const Linera__Backup__ArchiveRequest *r;
    ProtobufCMessage                     *m;
    checkpoint_record                    *c;
    location_record                      *p;
    job_record                           *j;

    TRY_RETURN(message_from_row(&linera__backup__archive_request__descriptor, request,
                                "the request of an archive", a, &m));
    r = (Linera__Backup__ArchiveRequest *)m;
    TRY_RETURN(
        capture_take_key(r->key, &(struct backup_public_key){0}, sizeof(struct backup_public_key)));
    TRY_RETURN(location_lock(t, r->url, NULL, a, &p));
    if (p->archive_job != 0)
        return STATUS_OK;
    c = checkpoint_new(b, a, r->url, r->key);
    c->interval_us = MIN(MAX(r->interval_us, INTERVAL_US_MIN), INTERVAL_US_MAX);
    c->with_restricted = r->with_restricted;
    TRY_RETURN(new_job(b, a, c->url, &j));
    j->state = JOB_PAUSED;
    return write_job(b, t, a, c, j, p);
}

/* ---- segments ---- */

/* The bucket may be emptied, or another cluster may forget the backup. ensure_base() then replaces
 * it. */
static status check_base(struct step *k)
{
    location_record *p;
    status           st, away;

    TRY_RETURN(location_read(k->b, k->c->url, NULL, k->a, &p));
    if (!has_base(k->c, p))
        return STATUS_OK;
    st = repository_find(k->b->env, k->run->store, p->last->id, k->a, &(struct layer_header){0});
    if (!is_lost_backup(st))
        return st;
    /* The directory may have been unmounted since this step checked it. */
    away = capture_check_marker(k->run->store, k->c->marker);
    if (!st_ok(away)) {
        st_clear(st);
        return away;
    }
    events_add(cluster_events(k->b->cluster), EVENT_PROBLEM, cluster_self(k->b->cluster), 0,
               "the archive at %s has lost its last backup, and makes a full one: %s", k->c->url,
               status_message(st));
    st_clear(st);
    return location_drop_last(k->b, p, k->a);
}

/* A node that is stopping waits for its last commits to be archived: see flush.h. */
static uint64_t current_interval_us(const struct step *k)
{
    if (cluster_take_census(k->b->cluster).stopping == 0)
        return k->c->interval_us;
    return MIN(k->c->interval_us, (uint64_t)STOPPING_INTERVAL_US);
}

/* Leaves the checkpoint without a layer if no segment is due. */
static status begin_segment(struct step *k)
{
    const chain_record *chain = k->c->chain;
    hlc_ts              due = chain->to + span_of(current_interval_us(k)), to;
    layer_record       *l;

    ASSERT(k->c->layer == NULL);
    TRY_RETURN(kv_feed_choose_ts(txn_system_kv(k->b->txns), TRAIL_US, &to));
    if (to < due) {
        k->s->pause_us =
            MIN(MAX(hlc_wall_us(due - to), (uint64_t)PAUSE_US_MIN), (uint64_t)PAUSE_US_MAX);
        return STATUS_OK;
    }
    TRY_RETURN(check_base(k));
    TRY_RETURN(layer_new(k->b, k->a, k->c->key, &l));
    if (k->c->data_key.len == 0 || env_wall_us(k->b->env) >= k->c->data_key_us + DATA_KEY_US) {
        k->c->data_key = l->data_key;
        k->c->data_key_us = env_wall_us(k->b->env);
    }
    l->data_key = k->c->data_key;
    l->header->kind = LAYER_ARCHIVE;
    l->header->parent = chain->segment;
    l->header->gap_from = chain->segment == 0 ? chain->gap_from : 0;
    l->header->from = chain->to;
    l->header->to = MIN(to, MAX(due, chain->to + span_of(SEGMENT_US_MAX)));
    k->c->layer = l;
    return STATUS_OK;
}

/* The base is a part of the manifest's name, so it commits before the manifest is written. */
static status name_base(struct step *k)
{
    layer_record    *l = k->c->layer;
    location_record *p;

    ASSERT(layer_has_all_data(l));
    k->run->fresh_layer = l->header->id;
    TRY_RETURN(location_read(k->b, k->c->url, NULL, k->a, &p));
    if (has_base(k->c, p)) {
        l->header->base_id = p->last->id;
        l->base_ts = p->last->to;
    }
    return STATUS_OK;
}

/* *is_lost (may be NULL): the segment can never be completed, because its files are gone. */
static status end_segment(struct step *k, bool *is_lost)
{
    const layer_record *l = k->c->layer;
    chain_record       *chain = k->c->chain;
    uint64_t            hash = k->c->extras_hash;
    bool                is_first_try = k->run->fresh_layer == l->header->id;
    slice               extras;
    status              st;

    k->run->fresh_layer = 0;
    TRY_RETURN(capture_extras(k->b, true, &hash, k->a, &extras));
    st = layer_complete(k, extras);
    if (is_lost != NULL)
        *is_lost = status_code(st) == ST_UNDEFINED_FILE || status_code(st) == ST_CORRUPT;
    TRY_RETURN(st);
    TRY_RETURN(layer_forget(k));
    if (chain->base_ts == 0)
        chain->base_ts = l->base_ts;
    chain->to = l->header->to;
    chain->segment = l->header->id;
    k->c->extras_hash =
        is_first_try ? hash : 0; /* after a retry the manifest may have older extras */
    k->s->job->done += l->size;
    return STATUS_OK;
}

/* The pin moves only to a position that has committed. */
static status move_pin(struct step *k)
{
    checkpoint_record *c = k->c;
    bool               is_kept;

    if (c->progress_us + CAPTURE_PIN_US <= env_wall_us(k->b->env))
        return STATUS_OK;
    if (c->chain->to >= c->pin_ts + span_of(PIN_STEP_US))
        c->pin_ts = c->chain->to;
    TRY_RETURN(pin(k->b, k->a, k->s->id, c, &is_kept));
    if (!is_kept)
        c->pin_ts = c->chain->to;
    return STATUS_OK;
}

static status begin_again(struct step *k)
{
    /* Only consecutive gaps delay their backup. */
    if (k->c->chain->gap_from == 0)
        k->c->base_job_us = 0;
    TRY_RETURN(layer_abort(k, true));
    return begin_run_now(k->b, k->a, k->s->id, k->c, k->c->chain);
}

/* Consumes `why`. */
static status leave_gap(struct step *k, status why, const char *cause)
{
    SCOPED(buf) struct buf from = {.heap = arena_heap(k->a)};

    hlc_print(&from, k->c->chain->to);
    metric_add(&k->b->capture->metrics.gaps, 1);
    log_error(env_log(k->b->env), "the archive has a gap, and begins again with a full backup",
              kv_u64("job", k->s->id), kv_str("from", buf_cstr(&from)), kv_status(why));
    events_add(cluster_events(k->b->cluster), EVENT_PROBLEM, cluster_self(k->b->cluster), 0,
               "the archive at %s has a gap from %s: %s; it begins again with a full backup",
               k->c->url, buf_cstr(&from), cause);
    st_clear(why);
    return begin_again(k);
}

static status advance(struct step *k)
{
    status st = layer_advance(k);

    if (st_ok(st) && layer_has_all_data(k->c->layer))
        return name_base(k);
    return is_lost_history(st) ? leave_gap(k, st, "the history is gone") : st;
}

/* An earlier attempt may have written the manifest. A second segment for the same interval would
 * fork the timeline. */
static status finish(struct step *k)
{
    bool   is_lost = false;
    status st = end_segment(k, &is_lost), away;

    if (!is_lost)
        return st;
    away = capture_check_marker(k->run->store,
                                k->c->marker); /* if it is unmounted, the files may return */
    if (st_ok(away))
        return leave_gap(k, st, "files of its last segment are gone");
    st_clear(st);
    return away;
}

/* ---- steps ---- */

static status work(struct step *k)
{
    checkpoint_record *c = k->c;

    if (c->chain != NULL)
        TRY_RETURN(move_pin(k));
    TRY_RETURN(step_reach_location(k));
    if (c->chain == NULL)
        return begin_first_run(k->b, k->a, k->s->id, c, k->run->store);
    if (c->layer != NULL && layer_has_all_data(c->layer))
        return finish(k);
    if (c->layer == NULL)
        TRY_RETURN(begin_segment(k));
    return c->layer != NULL ? advance(k) : STATUS_OK;
}

/* `error` NULL: the step succeeded. */
static status update_location(struct step *k, const char *error)
{
    location_record *p;
    job_record      *started = NULL;
    slice            before;

    TRY_RETURN(location_lock(k->t, k->c->url, NULL, k->a, &p));
    before = message_pack(&p->base, k->a);
    if (error == NULL)
        TRY_RETURN(ensure_base(k->b, k->t, k->a, k->c, p, &error, &started));
    if (k->c->chain != NULL)
        show_chain(k->c, p);
    p->archive_error = arena_strdup(k->a, error != NULL ? error : "");
    if (k->c->failing_us == 0)
        k->s->job->phase =
            arena_strdup(k->a, has_base(k->c, p) ? "archiving" : "waiting for a full backup");
    return slice_eq(before, message_pack(&p->base, k->a)) ? STATUS_OK
                                                          : location_write(k->t, NULL, p, k->a);
}

/* A later archive continues the chain, so this one must find out whether its last manifest
 * exists. */
static status end(struct step *k)
{
    status           st = step_reach_location(k);
    bool             has_location = st_ok(st), is_certain = true;
    location_record *p;

    if (st == STATUS_NO_DATA)
        return STATUS_OK;
    st_clear(st);
    if (k->c->layer != NULL && layer_has_all_data(k->c->layer)) {
        st = has_location ? end_segment(k, NULL) : STATUS_OK;
        st_clear(st);
        is_certain = k->c->layer == NULL;
    }
    if (k->c->layer != NULL)
        TRY_RETURN(is_certain ? layer_abort(k, has_location) : layer_forget(k));
    TRY_RETURN(location_lock(k->t, k->c->url, NULL, k->a, &p));
    if (k->c->chain != NULL)
        show_chain(k->c, p);
    if (!is_certain)
        p->chain->run_from = HLC_TS_MAX; /* it has no base backup, so it cannot be continued */
    p->archive_job = p->archive_interval_us = 0;
    p->archive_error = arena_strdup(k->a, "");
    ASSERT(k->c->layer == NULL);
    job_end(k->s->job);
    return location_write(k->t, NULL, p, k->a);
}

static status step(struct step *k)
{
    const char *error = NULL;
    status      st;

    if (k->s->job->state == JOB_REVERTING)
        return end(k);
    st = work(k);
    if (st == STATUS_NO_DATA)
        return STATUS_OK;
    if (env_cancelled(k->b->env) && !st_ok(st))
        return st;
    if (st_ok(st)) {
        step_note_progress(k);
    } else {
        step_note_stall(k, st);
        error = arena_strdup(k->a, status_message(st));
    }
    st_clear(st);
    return update_location(k, error);
}

status archive_step(void *backups, struct job_step *s)
{
    struct backups *b = backups;
    status          st = step_run(b, s, step);

    if (st_ok(st) || st == STATUS_NO_DATA || job_error_is_transient(st))
        return st;
    /* The step could not record its error, and the job runner would fail the job if it saw it. */
    log_warn(env_log(b->env), "a step of the archive has failed, and is repeated",
             kv_u64("job", s->id), kv_status(st));
    metric_add(&b->capture->metrics.stalls, 1);
    s->pause_us = PAUSE_US_MAX;
    st_clear(st);
    return STATUS_OK;
}

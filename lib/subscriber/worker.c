/* The job of a subscription. Its step lasts as long as the subscription runs on this node. A second
 * fiber does the work, while the step's own writes the job's record regularly: so other nodes do not
 * adopt the job, and a pause or a change stops even a long copy. */
#include "base/log.h"
#include "env/fiber_stop.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/access/access.h"
#include "sql/session/job_notify.h"
#include "sql/session/job_settings.h"
#include "sql/session/server/worker_jobs.h"
#include "sql/session/server/workers_internal.h"
#include "sql/statement/retry.h"
#include "subscriber/subscriber_internal.h"

enum {
    BEAT_US = 500 * 1000,
    RETRY_US = 1000 * 1000,
    HEALTHY_US = 3 * 1000 * 1000, /* an attempt that has run this long clears the last error */
};

#define SILENCE_MAX_US (UINT64_C(24) * 3600 * 1000 * 1000)

/* What outlives an attempt. */
struct job_run {
    const struct subscriber_node *subscriber;
    struct job_step              *step;
    uint64_t                      single_until_lsn;
    uint64_t silence_us; /* grows, because a busy source may need long to create a slot */
};

/* ---- the job's record ---- */

static status transact(struct apply_worker *w, background_fn *fn, void *arg)
{
    struct background_options o = {.database_oid = w->step->database_oid,
                                   .isolation = TXN_READ_COMMITTED};

    return background_run(&w->server->background, &o, fn, arg);
}

/* NO_DATA: the worker must stop. */
static status lock_job(const struct apply_worker *w, struct sql_context *c, struct arena *a,
                       job_record **job, progress_record **stored)
{
    struct job_step step = *w->step; /* several fibers may be here */

    TRY_RETURN(job_step_begin(&step, c->txn, a));
    *job = step.job;
    TRY_RETURN(progress_decode(*job, a, stored));
    if (w->progress != NULL &&
        ((*stored)->generation != w->progress->generation || (*job)->state != JOB_RUNNING))
        return STATUS_NO_DATA;
    return STATUS_OK;
}

/* The phase is visible to monitoring roles, so it has only the code of an error. */
static status write_job(const struct apply_worker *w, struct sql_context *c, struct arena *a,
                        job_record *j, const progress_record *p)
{
    status          error = p->error.len > 0 ? error_get(NULL, pb_slice(p->error)) : STATUS_OK;
    progress_record stored = *p;

    j->is_stalled = !st_ok(error);
    j->done = w->rows + w->rows_copying;
    j->phase = arena_strdup(a, j->state == JOB_PAUSED ? "stopped"
                               : j->is_stalled        ? "retrying"
                               : p->is_streaming      ? "streaming"
                               : w->is_copying        ? "copying"
                                                      : "connecting");
    if (j->is_stalled)
        j->phase = arena_printf(a, "%s after error %s", j->phase, status_sqlstate(error));
    st_clear(error);
    stored.differences = arena_cstr(a, buf_slice(&w->differences));
    stored.difference_count = w->difference_count;
    j->n_warnings = w->difference_count > 0;
    j->warnings = ARENA_NEW(a, char *);
    j->warnings[0] = arena_printf(
        a, "%.*s%s", (int)strcspn(stored.differences, "\n"), stored.differences,
        w->difference_count > 1 ? arena_printf(a, " (and %zu more)", w->difference_count - 1) : "");
    return progress_write(w->env, c->txn, a, j, &stored);
}

/* A batch may have committed without the worker's knowledge: just now, or with an unknown outcome. */
static void keep_newer(progress_record *p, const progress_record *stored)
{
    if (stored->applied_lsn <= p->applied_lsn)
        return;
    p->applied_lsn = stored->applied_lsn;
    p->skip_lsn = stored->skip_lsn;
    p->missing_rows = stored->missing_rows;
    p->limits_slot = stored->limits_slot;
}

status worker_checkpoint(struct apply_worker *w, struct sql_context *c, struct arena *a,
                         const progress_record *p)
{
    job_record      *job;
    progress_record *stored, newest;

    ASSERT(p->generation == w->progress->generation);
    TRY_RETURN(lock_job(w, c, a, &job, &stored));
    TRY_RETURN(gaps_check_recovery(w));
    newest = *p;
    keep_newer(&newest, stored);
    /* The runner counts adoptions to stop a job that crashes each node in turn. */
    if (txn_has_writes(c->txn) || (w->is_healthy && !w->is_copying && w->batch_count == 0))
        job->adoptions = 0;
    return write_job(w, c, a, job, &newest);
}

/* ---- transactions with rows ---- */

struct replica_work {
    struct apply_worker *w;
    background_fn       *fn;
    void                *arg;
};

static status run_as_replica(struct sql_context *c, struct arena *a, void *work)
{
    struct replica_work     *x = work;
    const struct named_desc *n;
    status                   st;

    TRY_RETURN(catalog_view_validate(c->catalog));
    n = catalog_peek_named(c->catalog, x->w->progress->subscription_oid);
    TRY_RETURN(job_take_settings(c, a, n != NULL ? n->owner_oid : 0));
    TRY_RETURN(job_override_setting(c, "xmloption", "content")); /* it accepts all stored values */
    job_allow_notify(c, a, x->w->server);
    c->settings.skips_foreign_keys = true;
    c->settings.row_security = true;
    c->deferred = deferred_checks_new(arena_heap(a));
    access_look_up_as(c->catalog, &c->user_oid);
    st = applier_check_deferred(c);
    if (st_ok(st))
        st = x->fn(c, a, x->arg);
    if (st_ok(st))
        st = job_prepare_notifications(c);
    deferred_checks_free(c->deferred);
    c->deferred = NULL;
    return st;
}

status worker_transact(struct apply_worker *w, background_fn *fn, void *arg)
{
    struct background_options o = {
        .database_oid = w->step->database_oid, .isolation = TXN_READ_COMMITTED, .runs_once = true};
    struct replica_work x = {w, fn, arg};
    status              st = background_run(&w->server->background, &o, run_as_replica, &x);

    server_note_commit(w->server, 0);
    auto_analyze_wake(w->server);
    return st;
}

/* ---- one attempt ---- */

/* Cancelling the job would lose the position, so it only disables the subscription. */
static status settle_without_work(struct apply_worker *w, struct sql_context *c, struct arena *a,
                                  job_record *job, progress_record *p, bool exists)
{
    if (exists) {
        p->error = job->error;
        job->error.len = 0;
        job->state = JOB_PAUSED;
    } else {
        job_end(job);
    }
    return write_job(w, c, a, job, p);
}

static status load(struct sql_context *c, struct arena *a, void *worker)
{
    struct apply_worker     *w = worker;
    const struct named_desc *n;
    subscribed_table       **tables;
    job_record              *job;
    progress_record         *p;
    size_t                   count;

    w->progress = NULL;
    TRY_RETURN(lock_job(w, c, w->arena, &job, &p));
    w->rows = job->done;
    background_step(c); /* to see the change whose lock it has waited for */
    TRY_RETURN(catalog_view_validate(c->catalog));
    n = catalog_pin_named(c->catalog, p->subscription_oid);
    if (n != NULL)
        TRY_RETURN(subscription_decode(n, w->arena, &w->record));
    if (n != NULL && w->record->compares_schemas) {
        buf_set(&w->differences, slice_cstr(p->differences));
        differences_set_count(w, p->difference_count);
    }
    if (n == NULL || job->state != JOB_RUNNING || w->record->slot[0] == '\0')
        return settle_without_work(w, c, a, job, p, n != NULL);
    TRY_RETURN(subscribed_tables_read(c->txn, n->oid, w->arena, &tables, &count));
    umap_reset(&w->tables);
    for (size_t i = 0; i < count; i++)
        umap_put(&w->tables, tables[i]->oid, tables[i]);
    w->source_options = source_options_of(w->subscriber, c, w->arena, n, w->record);
    w->owner_oid = n->owner_oid;
    p->generation++;
    p->is_streaming = false;
    if (p->checked_us == 0)
        gaps_accept(w->env, w->server->txns, p);
    w->stored_lsn = p->applied_lsn;
    w->progress = p;
    return write_job(w, c, a, job, p);
}

static status beat(struct sql_context *c, struct arena *a, void *worker)
{
    struct apply_worker     *w = worker;
    const struct named_desc *n;

    TRY_RETURN(catalog_view_validate(c->catalog));
    n = catalog_peek_named(c->catalog, w->progress->subscription_oid);
    if (n != NULL && !access_is_superuser(c->catalog, n->owner_oid))
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "the owner of subscription \"%s\" is not a superuser", n->name);
    return worker_checkpoint(w, c, a, w->progress);
}

/* Has its own fiber, because a long commit holds the lock that a beat needs. */
static void feedback_main(struct env *env, void *worker)
{
    struct apply_worker *w = worker;
    progress_record     *p = w->progress;
    uint64_t             working_us = 0;

    while (!env_cancelled(env)) {
        if (w->has_heard)
            p->received_us = env_wall_us(env);
        if (w->batch_count == 0 && env_mono_us(env) > w->busy_until_us)
            p->lag_us = 0;
        working_us += p->is_streaming || w->rows_copying > 0 ? BEAT_US : 0;
        w->is_healthy = working_us > HEALTHY_US;
        if (w->is_healthy)
            p->error.len = 0;
        bool wants_reply = !w->has_heard;

        w->has_heard = false;
        if (p->is_streaming)
            st_clear(stream_acknowledge(w, wants_reply)); /* the reader gets the error too */
        st_clear(env_sleep_us(env, BEAT_US));
    }
}

static void work_main(struct env *env, void *worker)
{
    struct apply_worker *w = worker;

    fiber_set_priority(fiber_self(env), ENV_PRIORITY_SQL);
    w->is_copying = true;
    if (w->record->follows_schema && standby_needs_copy(w))
        w->result = stream_fetch_catalog(w);
    if (st_ok(w->result))
        w->result = tables_copy(w);
    w->is_copying = !st_ok(w->result);
    if (st_ok(w->result))
        w->result = stream_follow(w);
    w->has_ended = true;
    env_signal(env, &w->ended);
}

/* Sets w->result. */
static void supervise(struct apply_worker *w)
{
    struct fiber *work = NULL, *feedback = NULL, *comparison = NULL;
    status        st;

    ASSERT(w->progress != NULL);
    ASSERT(st_ok(w->result));
    TRY(st, env_spawn(w->env, "subscription", work_main, w, &work), done);
    TRY(st, env_spawn(w->env, "subscription feedback", feedback_main, w, &feedback), done);
    if (w->record->compares_schemas)
        TRY(st, env_spawn(w->env, "subscription schemas", differences_main, w, &comparison), done);
    while (!w->has_ended && !env_cancelled(w->env) && (st_ok(st) || job_error_is_transient(st))) {
        st_clear(st);
        st_clear(env_wait(w->env, &w->ended, env_deadline(w->env, BEAT_US)));
        if (w->has_ended) {
            st = STATUS_OK;
            break;
        }
        if (w->has_new_tables) {
            st = STATUS_NO_DATA;
            break;
        }
        uint64_t lsn = w->progress->applied_lsn;

        st = transact(w, beat, w);
        if (st_ok(st))
            w->stored_lsn = MAX(w->stored_lsn, lsn);
    }
done:
    fiber_stop(work);
    fiber_stop(feedback);
    fiber_stop(comparison);
    source_close(w->stream);
    if (!st_ok(st)) {
        st_clear(w->result);
        w->result = st;
    }
}

/* ---- after an attempt ---- */

/* Errors in the data or in the query of a copy recur. So does a missing publication in the stream,
 * which has the catalog of its time. A missing privilege can be granted. */
static bool is_incurable(const struct apply_worker *w)
{
    static const char *const in_copy[] = {"2F", "38", "39", "42", "54", "P0"};
    const char              *state = status_sqlstate(w->result);

    for (size_t i = 0; w->is_copying && i < ARRAY_LEN(in_copy); i++)
        if (strncmp(state, in_copy[i], 2) == 0 && strcmp(state, "42501") != 0)
            return true;
    if (w->progress->is_streaming && strcmp(state, "42704") == 0)
        return true;
    return strncmp(state, "22", 2) == 0 || strncmp(state, "0A", 2) == 0;
}

/* All errors of the source have the code of a connection failure. */
static bool is_retried(const struct apply_worker *w)
{
    status st = w->result;

    if (is_incurable(w))
        return false;
    return job_error_is_transient(st) || status_code(st) == ST_DISK_FULL ||
           status_code(st) == ST_IO_ERROR || status_code(st) == ST_OUT_OF_MEMORY ||
           status_code(st) == ST_INSUFFICIENT_RESOURCES;
}

static status record_end(struct sql_context *c, struct arena *a, void *worker)
{
    struct apply_worker *w = worker;
    progress_record     *stored, p = *w->progress;
    job_record          *job;

    ASSERT(w->result != STATUS_NO_DATA); /* such a worker has lost its job */
    TRY_RETURN(lock_job(w, c, a, &job, &stored));
    keep_newer(&p, stored);
    p.is_streaming = false;
    p.error = pb_bytes(st_ok(w->result) ? SLICE_EMPTY : error_pack(w->result, a));
    p.error_lsn = w->batch_count == 1 ? w->batch_lsn : 0;
    if (st_ok(w->result))
        p.stop_lsn = 0;
    else
        ++*(w->is_copying ? &p.copy_errors : &p.apply_errors);
    if (!is_retried(w))
        job->state = JOB_PAUSED;
    if (!st_ok(w->result) && (job->state == JOB_PAUSED || !job->is_stalled))
        log_warn(env_log(w->env),
                 job->state == JOB_PAUSED ? "a subscription has paused"
                                          : "a subscription is retrying",
                 kv_u64("job", job->id), kv_str("sqlstate", status_sqlstate(w->result)),
                 kv_str("see", "linera_catalog.subscriptions"));
    w->rows_copying = 0;
    if (w->standby != NULL)
        TRY_RETURN(standby_note_stale_table(w, c, a));
    return write_job(w, c, a, job, &p);
}

/* The stream or a copy may have met a table or a column before the last look at the catalog did. */
static bool has_followed_source(struct apply_worker *w)
{
    enum status_code code = status_code_from_sqlstate(status_sqlstate(w->result));
    struct source   *s = NULL;
    bool             has_changed = false;

    if (!w->record->compares_schemas ||
        (code != ST_UNDEFINED_TABLE && code != ST_UNDEFINED_COLUMN && code != ST_WRONG_STATE &&
         code != ST_CHECK_VIOLATION))
        return false;
    status st = source_open(w->env, &w->source_options, false, &s);

    if (st_ok(st))
        st = catalog_follow(w, s, false, &has_changed);
    st_clear(st);
    source_close(s);
    return has_changed;
}

/* OK: make another attempt. */
static status attempt(struct apply_worker *w, struct job_run *run)
{
    status st;

    TRY_RETURN(transact(w, load, w));
    if (w->progress == NULL)
        return STATUS_NO_DATA;
    w->source_options.silence_us = run->silence_us;
    w->result = gaps_check_recovery(w);
    if (st_ok(w->result))
        supervise(w);
    if (status_code(w->result) == ST_TIMED_OUT)
        w->result = status_wrap(w->result, "the publisher does not respond");
    run->silence_us = status_code(w->result) == ST_TIMED_OUT
                          ? MIN(2 * run->silence_us, SILENCE_MAX_US)
                          : SILENCE_US;
    if (w->result == STATUS_NO_DATA || w->has_new_tables || env_cancelled(w->env) ||
        (!st_ok(w->result) && has_followed_source(w)))
        return STATUS_OK;
    /* Apply the transactions before the failed one, and find its LSN. */
    if (!st_ok(w->result) && w->batch_count > 1 && !job_error_is_transient(w->result)) {
        run->single_until_lsn = w->batch_lsn;
        return STATUS_OK;
    }
    st = transact(w, record_end, w);
    if (!st_ok(st) || !is_retried(w))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    return env_sleep_us(w->env, w->is_healthy ? 0 : RETRY_US);
}

static status run_attempts(struct sql_server *server, void *job_run)
{
    struct job_run *run = job_run;
    status          st = STATUS_OK;
    struct umap     left_out;

    umap_init(&left_out, server->heap);
    while (st_ok(st) && !env_cancelled(server->env)) {
        struct apply_worker w = {.subscriber = run->subscriber,
                                 .server = server,
                                 .env = server->env,
                                 .arena = arena_new(server->heap, NULL),
                                 .step = run->step,
                                 .left_out = &left_out,
                                 .single_until_lsn = run->single_until_lsn,
                                 .differences.heap = server->heap};

        umap_init(&w.tables, server->heap);
        umap_init(&w.new_pairings, server->heap);
        env_cond_init(&w.ended);
        st = attempt(&w, run);
        st_clear(w.result);
        differences_set_count(&w, 0);
        standby_free(w.standby);
        buf_deinit(&w.differences);
        env_cond_deinit(&w.ended);
        umap_deinit(&w.new_pairings);
        umap_deinit(&w.tables);
        arena_free(w.arena);
    }
    umap_deinit(&left_out);
    return st;
}

status worker_step(void *subscriber, struct job_step *step)
{
    struct job_run     run = {subscriber, step, 0, SILENCE_US};
    struct sql_server *root = run.subscriber->root;
    struct env        *thread = workers_choose(root, step->id);

    if (thread == root->env && sql_server_has_workers(root))
        return status_new(ST_CANNOT_CONNECT_NOW, "the workers are not running");
    return workers_run(root, thread, run_attempts, &run);
}

#include "jobs/runner.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/hmap.h"
#include "base/log.h"
#include "env/disk_stall.h"
#include "env/error_counts.h"
#include "env/fiber_stop.h"
#include "env/store_thread.h"
#include "env/request.h"
#include "jobs/job_keys.h"
#include "kv/kv.h"
#include "kv/watch.h"
#include "range/keys.h"
#include "rpc/distance.h"

enum {
    WATCH_US = 1000 * 1000, /* between two checks that the running jobs make progress */
    STILL_US = 2000 * 1000, /* a job without a step for this long is adopted */
    STEP_ROUND_TRIPS = 30,  /* ... plus this many cross-region round trips */
    WAIT_US = 100 * 1000,   /* between two polls of a job that has a waiter */
    RETRY_US = 50 * 1000,
    QUIET_US = 1000 * 1000,
    QUIET_COMMITS = 3, /* per step: its own commit, and the node's background work */
    KINDS_MAX = 16,
    ADOPTIONS_MAX = 10, /* without a step: the step itself may be crashing the nodes */
};

/* A job that has not ended, as far as this node knows. */
struct known_job {
    struct job_runner     *runner;
    const struct job_kind *kind;
    uint64_t               id;
    uint32_t               database_oid;
    uint64_t               revision, revision_us; /* when this node first saw the revision */
    uint64_t               seen_us;
    bool                   is_running; /* a fiber has been created for its steps */
    struct fiber          *fiber;      /* that fiber, once it has started */
};

struct job_runner {
    struct env        *env;
    struct txn_system *txns;
    struct job_kind    kinds[KINDS_MAX]; /* a removed kind has no step function */
    size_t             kind_count;
    uint64_t           node;
    struct umap        known; /* id -> struct known_job * */
    struct fiber      *watcher;
    struct kv_watch   *watch; /* of the open jobs */
    struct env_cond    changed;
    bool               has_running; /* as of the last check */
    struct env_cond    ended;       /* signalled when a job's fiber ends */
    bool               is_stopping;
    struct log_limit   warnings;
};

static bool wants_steps(const job_record *j)
{
    return j->state == JOB_RUNNING || j->state == JOB_REVERTING;
}

/* ---- steps ---- */

status job_step_begin(struct job_step *s, struct txn *t, struct arena *a)
{
    s->attempts++;
    s->pause_us = 0;
    TRY_RETURN(job_lock(t, s->id, LOCK_WAIT, a, &s->job));
    return wants_steps(s->job) && s->job->node == s->runner->node ? STATUS_OK : STATUS_NO_DATA;
}

status job_step_end(struct job_step *s, struct txn *t, struct arena *a)
{
    s->job->adoptions = 0;
    return job_write(on_worker() ? running_worker : s->runner->env, t, a, s->job);
}

bool job_error_is_transient(status st)
{
    switch (status_code(st)) {
    case ST_SERIALIZATION:
    case ST_DEADLOCK:
    case ST_LOCK_NOT_AVAILABLE:
    case ST_CONNECTION_FAILURE:
    case ST_CONNECTION_REFUSED:
    case ST_OUTCOME_UNKNOWN:
    case ST_ADMIN_SHUTDOWN:
    case ST_CANNOT_CONNECT_NOW:
    case ST_CANCELLED:
    case ST_TIMED_OUT:
        return true;
    case ST_WRONG_STATE:
        /* An error of the node, such as a wall clock that was set back. One with a context comes
         * from a routine. */
        return status_fields(st)->context == NULL;
    default:
        return false;
    }
}

/* NO_DATA: the job is already reverting, or does not belong to this node. */
static status record_failure(struct job_step *s, status reason)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->runner->env), NULL);
    struct txn                 *t;
    status                      st;

    TRY_RETURN(txn_begin(s->runner->txns, NULL, &t));
    TRY(st, job_step_begin(s, t, a), done);
    TRY(st, s->job->state == JOB_RUNNING ? STATUS_OK : STATUS_NO_DATA, done);
    job_revert(s->job, reason, a);
    TRY(st, job_step_end(s, t, a), done);
    st = txn_commit(t);
done:
    txn_free(t);
    return st;
}

/* Conflicts are normal. */
static void count_retry(const struct job_step *s, status reason)
{
    SCOPED(buf) struct buf cause = {.heap = env_heap(s->runner->env)};
    struct error_cause     x = error_cause_of("job", reason);
    char                   id[24];

    if (status_code(reason) == ST_SERIALIZATION || status_code(reason) == ST_DEADLOCK ||
        status_code(reason) == ST_CANCELLED)
        return;
    snprintf(id, sizeof id, "%llu", (unsigned long long)s->id);
    error_put_cause(reason, &cause);
    x.cause = buf_cstr(&cause);
    x.object = id;
    env_count_error(s->runner->env, &x);
}

/* Returns how long to wait before the next step. */
static uint64_t handle_failure(struct job_step *s, status reason)
{
    status st;
    bool   is_recorded;

    if (job_error_is_transient(reason)) {
        count_retry(s, reason);
        return RETRY_US;
    }
    log_warn_limited(env_log(s->runner->env), &s->runner->warnings, "a step of a job failed",
                     kv_u64("job", s->id), kv_str("sqlstate", status_sqlstate(reason)));
    st = record_failure(s, reason);
    is_recorded = st_ok(st);
    st_clear(st);
    return is_recorded ? 0 : WATCH_US;
}

static uint64_t commits(const struct job_runner *r)
{
    struct txn_stats stats;

    txn_system_stats(r->txns, &stats);
    return stats.committed;
}

static void job_main(struct env *env, void *arg)
{
    struct known_job *k = arg;
    uint64_t          quiet_from_us = 0;

    k->fiber = fiber_self(env);
    fiber_set_priority(k->fiber, ENV_PRIORITY_SQL);
    env_begin_request(env, 0, REQUEST_LOW);
    while (!env_cancelled(env) && !k->runner->is_stopping && k->kind->step != NULL) {
        uint64_t        began_us = env_mono_us(env), commits_before = commits(k->runner);
        struct job_step s = {.runner = k->runner,
                             .id = k->id,
                             .database_oid = k->database_oid,
                             .is_quiet = began_us >= quiet_from_us};
        status          st = k->kind->step(k->kind->ctx, &s);
        uint64_t        pause_us;

        if (st == STATUS_NO_DATA)
            break;
        if (s.is_throttled)
            s.pause_us = MIN(env_mono_us(env) - began_us, (uint64_t)WATCH_US);
        pause_us = st_ok(st) ? s.pause_us : handle_failure(&s, st);
        st_clear(st);
        if (pause_us > 0)
            st_clear(env_sleep_us(env, pause_us));
        else
            env_yield(env);
        if (commits(k->runner) - commits_before > QUIET_COMMITS)
            quiet_from_us = env_deadline(env, QUIET_US);
    }
    k->fiber = NULL;
    k->is_running = false;
    env_broadcast(env, &k->runner->ended);
}

/* ---- finding jobs ---- */

/* NULL: only newer nodes can run jobs of this kind. */
static struct known_job *know(struct job_runner *r, const job_record *j)
{
    struct known_job *k = umap_get(&r->known, j->id);

    for (size_t i = 0; k == NULL && i < r->kind_count; i++) {
        if (strcmp(r->kinds[i].name, j->kind) != 0)
            continue;
        k = heap_must_alloc(env_heap(r->env), 1, sizeof *k);
        *k = (struct known_job){
            .runner = r, .kind = &r->kinds[i], .id = j->id, .database_oid = j->database_oid};
        umap_put(&r->known, j->id, k);
    }
    if (k == NULL || k->kind->step == NULL)
        return NULL;
    k->seen_us = env_mono_us(r->env);
    if (k->revision != j->revision)
        k->revision_us = k->seen_us;
    k->revision = j->revision;
    return k;
}

static status run_if_own(struct job_runner *r, const job_record *j)
{
    struct known_job *k = wants_steps(j) && j->node == r->node ? know(r, j) : NULL;

    if (k == NULL || k->is_running)
        return STATUS_OK;
    TRY_RETURN(env_spawn_service(r->env, "job", job_main, k, NULL));
    k->is_running = true;
    return STATUS_OK;
}

static status adopt_in(struct job_runner *r, struct txn *t, struct arena *a, const job_record *seen)
{
    job_record *j;

    TRY_RETURN(job_lock(t, seen->id, LOCK_SKIP, a, &j)); /* locked: a long step is running */
    if (j->revision != seen->revision)
        return STATUS_OK;
    j->node = r->node;
    if (++j->adoptions > ADOPTIONS_MAX) {
        status st = status_new(ST_INTERNAL, "job %llu has lost its node %d times in one step",
                               (unsigned long long)j->id, ADOPTIONS_MAX);

        job_revert(j, st, a);
        st_clear(st);
    }
    TRY_RETURN(job_write(r->env, t, a, j));
    TRY_RETURN(txn_commit(t));
    log_info(env_log(r->env), "job adopted", kv_u64("job", j->id), kv_u64("from", seen->node));
    return run_if_own(r, j);
}

static status look_after(struct job_runner *r, struct arena *a, const job_record *j)
{
    const struct known_job *k = wants_steps(j) ? know(r, j) : NULL;
    uint64_t                still_us = STILL_US +
                        STEP_ROUND_TRIPS * rpc_farthest_us(kv_rpc(txn_system_kv(r->txns))) +
                        2 * env_commit_delay_us(r->env);
    struct txn *t;
    status      st;

    if (k == NULL || j->node == r->node || k->seen_us < k->revision_us + still_us)
        return run_if_own(r, j);
    TRY_RETURN(txn_begin(r->txns, NULL, &t));
    st = adopt_in(r, t, a, j);
    txn_free(t);
    return st;
}

static status check_jobs(struct job_runner *r)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
    uint64_t                    began_us = env_mono_us(r->env), id;
    job_record                **jobs;
    size_t                      count;
    void                       *value;

    TRY_RETURN(job_list(r->txns, false, a, &jobs, &count));
    r->has_running = false;
    for (size_t i = 0; i < count; i++) {
        r->has_running |= wants_steps(jobs[i]);
        st_clear(look_after(r, a, jobs[i]));
    }
    for (size_t pos = 0; umap_next(&r->known, &pos, &id, &value);) {
        const struct known_job *k = value;

        if (!k->is_running && k->seen_us < began_us)
            heap_free(umap_remove(&r->known, id));
    }
    return STATUS_OK;
}

/* A job whose node has failed changes nothing, so running jobs need a timer. */
static void watcher_main(struct env *env, void *arg)
{
    struct job_runner *r = arg;

    for (;;) {
        st_clear(env_sleep_us(env, WATCH_US));
        while (!r->has_running && !env_cancelled(env) && !kv_watch_take(r->watch))
            st_clear(env_wait(env, &r->changed, 0));
        if (env_cancelled(env))
            return;
        kv_watch_note_read(r->watch, check_jobs(r));
    }
}

static status start_watcher(struct job_runner *r)
{
    static const char start[] = {KEY_SPACE_SYSTEM, SYSTEM_JOB};
    static const char end[] = {KEY_SPACE_SYSTEM, SYSTEM_JOB + 1};
    struct kv_span    open = {slice_make(start, sizeof start), slice_make(end, sizeof end)};

    TRY_RETURN(kv_watch_start(txn_system_kv(r->txns), open, &r->changed, &r->watch));
    return env_spawn(r->env, "job-watcher", watcher_main, r, &r->watcher);
}

/* ---- start and stop ---- */

status job_runner_start(struct env *env, struct txn_system *txns, const struct job_kind *kinds,
                        size_t kind_count, struct job_runner **out)
{
    struct job_runner *r = heap_must_alloc(env_heap(env), 1, sizeof *r);
    status             st;

    *r = (struct job_runner){.env = env,
                             .txns = txns,
                             .node = kv_node_id(txn_system_kv(txns)),
                             .warnings.interval_us = 10 * WATCH_US};
    for (size_t i = 0; i < kind_count; i++)
        job_runner_add_kind(r, &kinds[i]);
    umap_init(&r->known, env_heap(env));
    env_cond_init(&r->ended);
    env_cond_init(&r->changed);
    st = start_watcher(r);
    if (st_ok(st))
        *out = r;
    else
        job_runner_stop(r);
    return st;
}

void job_runner_stop(struct job_runner *r)
{
    uint64_t id;
    void    *value;

    if (r == NULL)
        return;
    r->is_stopping = true;
    fiber_stop(r->watcher);
    kv_watch_stop(r->watch);
    for (size_t pos = 0; umap_next(&r->known, &pos, &id, &value);) {
        struct known_job *k = value;

        if (k->fiber != NULL)
            fiber_cancel(k->fiber);
        while (k->is_running)
            env_wait_uncancelled(r->env, &r->ended);
        heap_free(k);
    }
    umap_deinit(&r->known);
    env_cond_deinit(&r->ended);
    env_cond_deinit(&r->changed);
    heap_free(r);
}

void job_runner_add_kind(struct job_runner *r, const struct job_kind *kind)
{
    ASSERT(r->kind_count < KINDS_MAX);
    r->kinds[r->kind_count++] = *kind;
}

/* Returns whether a job of the kind still runs. */
static bool cancel_fibers(struct job_runner *r, const struct job_kind *kind)
{
    bool     found = false;
    uint64_t id;
    void    *value;

    for (size_t pos = 0; umap_next(&r->known, &pos, &id, &value);) {
        const struct known_job *k = value;

        if (k->kind == kind && k->fiber != NULL)
            fiber_cancel(k->fiber);
        found = found || (k->kind == kind && k->is_running);
    }
    return found;
}

void job_runner_remove_kind(struct job_runner *r, const char *name)
{
    for (size_t i = 0; i < r->kind_count; i++) {
        if (strcmp(r->kinds[i].name, name) != 0)
            continue;
        r->kinds[i].step = NULL;
        while (cancel_fibers(r, &r->kinds[i]))
            env_wait_uncancelled(r->env, &r->ended);
    }
}

/* ---- waiting ---- */

void job_runner_run(struct job_runner *r, const job_record *j)
{
    st_clear(run_if_own(r, j)); /* the watcher retries */
}

STORE_THREAD_CALL(status, job_runner_wait, (struct job_runner *, r), (uint64_t, id),
                  (status *, outcome));

status job_runner_wait(struct job_runner *r, uint64_t id, status *outcome)
{
    if (on_worker())
        return job_runner_wait_on_store_thread(r, id, outcome);
    for (;;) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(r->env), NULL);
        job_record                 *j;
        status                      st;

        TRY_RETURN(job_get(r->txns, id, a, &j));
        if (job_has_ended(j) || j->is_undone) {
            *outcome = job_error(j);
            return STATUS_OK;
        }
        TRY_RETURN(run_if_own(r, j));
        st = env_wait(r->env, &r->ended, env_deadline(r->env, WAIT_US));
        if (status_code(st) == ST_CANCELLED)
            return st;
        st_clear(st);
    }
}

STORE_THREAD_CALL(status, job_runner_cancel, (struct job_runner *, r), (uint64_t, id));

status job_runner_cancel(struct job_runner *r, uint64_t id)
{
    const struct known_job *k;

    if (on_worker())
        return job_runner_cancel_on_store_thread(r, id);
    k = umap_get(&r->known, id);
    if (k != NULL && k->fiber != NULL)
        fiber_cancel(k->fiber);
    return job_cancel_unless_ended(r->env, r->txns, id);
}

/* A node's backup scheduler. It watches the schedules, and runs the next step of those that it is
 * responsible for: start the backup, record its end, apply the retention policy. Each step runs in
 * its own fiber, so a slow object store delays only its own schedule. */
#include "backup/schedule_internal.h"

#include "base/metrics.h"
#include "cluster/membership.h"
#include "env/fiber_stop.h"
#include "kv/watch.h"

#define SECOND_US    UINT64_C(1000000)
#define LOOK_US      SECOND_US
#define TAKE_OVER_US (60 * SECOND_US) /* from a live node that fails to start a backup */
#define RETRY_US     (2 * SECOND_US)  /* doubles with each failure */
#define RETRY_MAX_US (900 * SECOND_US)

#define SCHEDULER_METRICS(X)                                                                       \
    X(GAUGE, proven_age_us, "linera_backup_proven_age_us",                                         \
      "Age of the newest restore point that \"backup verify --restore\" has tested; missing if "   \
      "none.")

struct scheduler_metrics {
    SCHEDULER_METRICS(METRIC_FIELD)
};

struct step {
    struct step      *next;
    struct scheduler *scheduler;
    char             *name;
    struct fiber     *fiber;
    bool              has_ended;
};

struct scheduler {
    struct backups          *b;
    struct fiber            *watcher;
    struct kv_watch         *watch; /* of the schedules and the restore tests */
    struct arena            *arena; /* of the cached schedules */
    schedule_record        **schedules;
    size_t                   count;
    struct env_cond          woken;
    bool                     is_woken;
    struct step             *steps;
    hlc_ts                   proven;
    struct scheduler_metrics metrics;
};

/* ---- the steps of one schedule ---- */

/* The node that created the schedule is preferred, because it may be the only one with the
 * directory. */
static bool is_responsible(const struct backups *b, const schedule_record *s)
{
    struct cluster_node n;

    if (cluster_node(b->cluster, s->node, &n) && n.live && n.state < NODE_LOST)
        return n.id == cluster_self(b->cluster);
    for (n.id = 0; cluster_next_node(b->cluster, n.id, &n);) {
        if (n.live && n.state < NODE_LOST)
            return n.id == cluster_self(b->cluster);
    }
    return false;
}

static bool has_work(const struct backups *b, const schedule_record *s)
{
    uint64_t now_us = env_wall_us(b->env);

    if (!is_responsible(b, s))
        return !s->is_paused && now_us > s->next_us + TAKE_OVER_US;
    return s->job != 0 || (!s->is_paused && (s->retention_due != 0 || now_us >= s->next_us));
}

static char *describe_error(struct arena *a, status st)
{
    const char *hint = status_fields(st)->hint;

    return arena_printf(a, "%s%s%s", status_message(st), hint != NULL ? "; " : "",
                        hint != NULL ? hint : "");
}

/* Frees `reason`. A backup that an operator cancelled is not retried immediately. */
static status note_failure(struct backups *b, struct arena *a, schedule_record *s, status reason)
{
    uint64_t pause_us = MIN(RETRY_US << MIN(s->failures, 10u), RETRY_MAX_US);
    uint64_t now_us = env_wall_us(b->env), retry_us = now_us + MIN(pause_us, s->plan->every_us);

    if (status_code(reason) != ST_CANCELLED)
        s->next_us = s->next_us > now_us ? MIN(s->next_us, retry_us) : retry_us;
    s->job = 0;
    s->failures++;
    s->error = describe_error(a, reason);
    st_clear(reason);
    TRY_RETURN(schedule_update(b, s));
    events_add(cluster_events(b->cluster), EVENT_PROBLEM, 0, 0,
               "a backup of schedule \"%s\" has failed: %s", s->plan->name, s->error);
    return STATUS_OK;
}

static status start_run(struct backups *b, struct arena *a, schedule_record *s)
{
    status st = schedule_start_backup(b, s);

    /* If the start has committed after all, the revision check rejects this update. */
    if (st_ok(st) || st == STATUS_NO_DATA || status_code(st) == ST_CANCELLED)
        return st;
    return note_failure(b, a, s, st);
}

/* NO_DATA: the job has not ended. */
static status finish_run(struct backups *b, struct arena *a, schedule_record *s)
{
    struct retention keep = schedule_retention(s->plan);
    job_record      *j;
    status           st = job_get(b->txns, s->job, a, &j);

    if (status_code(st) == ST_UNDEFINED_OBJECT) /* too many jobs have ended since */
        return note_failure(b, a, s, st);
    TRY_RETURN(st);
    if (!job_has_ended(j))
        return STATUS_NO_DATA;
    if (j->state != JOB_SUCCEEDED)
        return note_failure(b, a, s, job_error(j));
    s->job = s->failures = 0;
    s->error = arena_strdup(a, "");
    s->last_success_us = s->started_us;
    if (s->is_full)
        s->last_full_us = s->started_us;
    if (!retention_is_empty(&keep))
        s->retention_due = s->backup;
    return schedule_update(b, s);
}

static status forget_and_prune(struct backups *b, struct arena *a, const schedule_record *s)
{
    struct layer_header     newest;
    struct forget_request   request = {.keep = schedule_retention(s->plan), .only_like = &newest};
    struct forget_decision *decisions;
    struct objstore        *store;
    size_t                  count;
    status                  st;

    TRY_RETURN(backups_open_store(b, s->plan->url, OBJSTORE_RETENTION, &store));
    TRY(st, repository_find(b->env, store, s->retention_due, a, &newest), done);
    TRY(st, repository_forget(b->env, store, &request, a, &decisions, &count), done);
    st = repository_prune_forgotten(b->env, store, decisions, count, &(struct prune_result){0});
done:
    objstore_close(store);
    return st;
}

/* A failure is retried after the next backup. */
static status apply_retention(struct backups *b, struct arena *a, schedule_record *s)
{
    status st = forget_and_prune(b, a, s);

    if (env_cancelled(b->env))
        return st;
    s->retention_due = 0;
    s->retention_error = st_ok(st) ? arena_strdup(a, "") : describe_error(a, st);
    if (!st_ok(st))
        events_add(cluster_events(b->cluster), EVENT_PROBLEM, 0, 0,
                   "schedule \"%s\" could not remove old backups: %s", s->plan->name,
                   s->retention_error);
    st_clear(st);
    return schedule_update(b, s);
}

/* NO_DATA: there is nothing to do now. */
static status take_step(struct backups *b, const char *name)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    schedule_record           **all;
    size_t                      count;

    TRY_RETURN(schedule_list(b, a, &all, &count));
    for (size_t i = 0; i < count; i++) {
        schedule_record *s = all[i];

        if (strcmp(s->plan->name, name) != 0 || !has_work(b, s))
            continue;
        if (s->job != 0)
            return finish_run(b, a, s);
        if (s->retention_due != 0 && is_responsible(b, s))
            return apply_retention(b, a, s);
        return start_run(b, a, s);
    }
    return STATUS_NO_DATA;
}

/* After a KV error, the next round retries. */
static void step_main(struct env *env, void *arg)
{
    struct step *step = arg;
    status       st;

    do
        st = take_step(step->scheduler->b, step->name);
    while (st_ok(st) && !env_cancelled(env));
    st_clear(st);
    step->has_ended = true;
}

/* ---- all schedules ---- */

static void join_steps(struct scheduler *r, bool all)
{
    for (struct step **at = &r->steps, *step; (step = *at) != NULL;) {
        if (!all && !step->has_ended) {
            at = &step->next;
            continue;
        }
        fiber_stop(step->fiber);
        *at = step->next;
        heap_free(step->name);
        heap_free(step);
    }
}

static status start_step(struct scheduler *r, const char *name)
{
    struct heap *heap = env_heap(r->b->env);
    struct step *step;
    status       st;

    for (step = r->steps; step != NULL; step = step->next) {
        if (strcmp(step->name, name) == 0)
            return STATUS_OK;
    }
    step = heap_must_alloc(heap, 1, sizeof *step);
    *step = (struct step){.next = r->steps, .scheduler = r};
    st = env_spawn(r->b->env, "schedule", step_main, step, &step->fiber);
    if (!st_ok(st)) {
        heap_free(step);
        return st;
    }
    step->name = heap_strdup(heap, name);
    r->steps = step;
    return STATUS_OK;
}

static status read_records(struct scheduler *r, hlc_ts *proven)
{
    struct arena     *a = arena_new(env_heap(r->b->env), NULL);
    schedule_record **all;
    size_t            count;
    status            st = schedule_list(r->b, a, &all, &count);

    arena_free(st_ok(st) ? r->arena : a);
    TRY_RETURN(st);
    r->arena = a;
    r->schedules = all;
    r->count = count;
    return proof_find(r->b, NULL, proven);
}

/* The cache is a hint: a step reads its schedule again. */
static status start_due_steps(struct scheduler *r)
{
    join_steps(r, false);
    for (size_t i = 0; i < r->count; i++) {
        if (has_work(r->b, r->schedules[i]))
            TRY_RETURN(start_step(r, r->schedules[i]->plan->name));
    }
    return STATUS_OK;
}

void scheduler_note_proof(struct scheduler *r, hlc_ts ts)
{
#define X(...) METRIC_DESC(struct scheduler_metrics, __VA_ARGS__)
    static const struct metric_desc descs[] = {SCHEDULER_METRICS(X)};
#undef X
    if (r->proven == 0 && ts != 0 && r->b->metrics != NULL)
        metrics_add(r->b->metrics, descs, ARRAY_LEN(descs), &r->metrics, NULL);
    r->proven = MAX(r->proven, ts);
    metric_set(&r->metrics.proven_age_us,
               MAX((int64_t)(env_wall_us(r->b->env) - hlc_wall_us(r->proven)), INT64_C(0)));
}

static void watcher_main(struct env *env, void *arg)
{
    struct scheduler *r = arg;

    for (;;) {
        hlc_ts proven = 0;

        if (!r->is_woken)
            st_clear(env_wait(env, &r->woken, env_deadline(env, LOOK_US)));
        if (env_cancelled(env))
            return;
        if (kv_watch_take(r->watch) || r->is_woken) {
            r->is_woken = false;
            kv_watch_note_read(r->watch, read_records(r, &proven));
        }
        st_clear(start_due_steps(r));
        scheduler_note_proof(r, proven);
    }
}

void scheduler_wake(struct scheduler *r)
{
    r->is_woken = true;
    env_signal(r->b->env, &r->woken);
}

status scheduler_start(struct backups *b, struct scheduler **out)
{
    struct scheduler *r = heap_must_alloc(env_heap(b->env), 1, sizeof *r);
    status            st;

    *r = (struct scheduler){.b = b};
    env_cond_init(&r->woken);
    st = kv_watch_start(txn_system_kv(b->txns), (struct kv_span){SCHEDULES_START, PROOFS_END}, NULL,
                        &r->watch);
    if (st_ok(st))
        st = env_spawn(b->env, "scheduler", watcher_main, r, &r->watcher);
    if (st_ok(st))
        *out = r;
    else
        scheduler_stop(r);
    return st;
}

void scheduler_stop(struct scheduler *r)
{
    if (r == NULL)
        return;
    fiber_stop(r->watcher);
    join_steps(r, true);
    kv_watch_stop(r->watch);
    arena_free(r->arena);
    if (r->proven != 0 && r->b->metrics != NULL)
        metrics_remove(r->b->metrics, &r->metrics);
    env_cond_deinit(&r->woken);
    heap_free(r);
}

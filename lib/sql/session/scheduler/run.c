/* The protocol of a run.
 *
 * 1. A lock, held to the end, keeps runs of one schedule from overlapping.
 * 2. One transaction reads the schedule. If it is due, it stores a random attempt number.
 * 3. Each commit of the command checks that number, and *claims* the due time (session.c). So a
 *    command of one transaction takes effect once, and a longer one is not begun twice.
 * 4. One transaction records the result, and clears the number. After a failure of the cluster, it
 *    leaves the time due. If this node fails instead, the next step 2 does the same.
 *
 * An expiry is idempotent, so it stores only its failures. */
#include "sql/session/scheduler/internal.h"

#include "base/log.h"
#include "base/utf8.h"
#include "range/keys.h"
#include "sql/ddl/refresh/refresh.h"
#include "sql/ddl/upkeep.h"
#include "sql/func/datetime/datetime.h"
#include "sql/routine/nested.h"
#include "sql/session/server/worker_jobs.h"
#include "sql/types/text/keywords.h"
#include "txn/historical.h"

enum {
    CATCH_UP_US = 5 * 60 * 1000 * 1000, /* due times that are further behind become one */
    RETRY_US = 500 * 1000,
    TRIES_MAX = 10, /* for one due time */
    ERROR_LENGTH_MAX = 1000,
};

#define LOST_MESSAGE "the command was interrupted, because its session or its node has ended"

/* ---- what to run ---- */

static status describe_job(struct sql_context *c, struct scheduled_run *r,
                           const started_schedule *s, bool *exists)
{
    const char *job[JOB_FIELDS];

    TRY_RETURN(cron_read_job(c, r->a, r->id, job, exists));
    if (!*exists)
        return STATUS_OK;
    const struct database_desc *target = catalog_peek_database(c->catalog, s->target);

    r->kind = RUN_JOB;
    r->role_oid = s->role;
    r->role = job[JOB_USER];
    r->database = target != NULL ? arena_strdup(r->a, target->name) : job[JOB_DATABASE];
    r->command = job[JOB_IS_ACTIVE][0] == 't' ? job[JOB_COMMAND] : NULL;
    r->obstacle = timetable_parse(c->time_zones, job[JOB_SCHEDULE], &r->timetable);
    if (!st_ok(r->obstacle)) /* a superuser has edited it */
        r->timetable = (struct timetable){.interval_us = CATCH_UP_US};
    else if (target == NULL)
        r->obstacle = status_new(ST_UNDEFINED_DATABASE,
                                 "the job's database \"%s\" has been dropped", r->database);
    else if (job[JOB_IS_LOCAL][0] != 't')
        r->obstacle =
            status_new(ST_FEATURE_NOT_SUPPORTED, "jobs for another nodename are not supported");
    return STATUS_OK;
}

static status describe_relation(struct sql_context *c, struct scheduled_run *r,
                                const started_schedule *s, bool *exists)
{
    const struct table_desc *t = catalog_peek_table(c->catalog, s->relation);
    const struct role_desc  *owner = t != NULL ? catalog_peek_role(c->catalog, t->owner_oid) : NULL;

    if (!(*exists = owner != NULL && relation_has_schedule(t)))
        return STATUS_OK;
    r->role_oid = owner->oid;
    r->role = arena_strdup(r->a, owner->name);
    r->database = arena_strdup(r->a, c->database);
    if (!relation_is_materialized(t)) {
        r->kind = RUN_EXPIRY;
        expiry_describe(r, c->catalog, t, s);
        return STATUS_OK;
    }
    bool has_key = false;

    for (size_t i = 1; i < t->index_count; i++)
        has_key |= refresh_can_match_rows(&t->indexes[i]) && !t->is_unpopulated;
    r->kind = RUN_REFRESH;
    r->command =
        arena_printf(r->a, "REFRESH MATERIALIZED VIEW %s%s.%s", has_key ? "CONCURRENTLY " : "",
                     quoted_name(r->a, catalog_peek_schema(c->catalog, t->schema_oid)->name),
                     quoted_name(r->a, t->name));
    r->timetable = (struct timetable){.interval_us = upkeep_interval_us(t, REFRESH_INTERVAL)};
    return STATUS_OK;
}

/* A standby runs nothing, and after its promotion only what is started again. */
static status describe(struct sql_context *c, struct scheduled_run *r, const started_schedule *s,
                       bool *exists)
{
    st_clear(r->obstacle);
    r->obstacle = STATUS_OK;
    TRY_RETURN(catalog_view_validate(c->catalog));
    const struct database_desc *database = catalog_own_database(c->catalog);

    *exists = database != NULL && !database->is_standby;
    if (!*exists)
        return STATUS_OK;
    return s->job != 0 ? describe_job(c, r, s, exists) : describe_relation(c, r, s, exists);
}

/* Stopping a schedule deletes its progress. With an older snapshot, it would seem never to have run. */
static status lock_records(struct sql_context *c, struct arena *a, struct upkeep_id id,
                           schedule_progress **p, started_schedule **s)
{
    TRY_RETURN(upkeep_lock(c->txn, a, UPKEEP_PROGRESS, id, p));
    txn_step(c->txn);
    return upkeep_get(c->txn, a, UPKEEP_SCHEDULE, id, s);
}

/* ---- the end ---- */

/* The command has not failed by itself. */
static bool is_transient(const struct scheduled_run *r, status st)
{
    switch (status_code(st)) {
    case ST_TOO_MANY_CONNECTIONS:
        return true;
    case ST_CANCELLED:
    case ST_ADMIN_SHUTDOWN:
        return r->was_interrupted;
    default:
        return !st_ok(st) && !nested_may_catch(st);
    }
}

/* `st` is borrowed. */
static void note_result(struct scheduled_run *r, schedule_progress *p, status st)
{
    slice message = slice_cstr(st_ok(st) ? "" : status_message(st));

    p->failures = st_ok(st) ? 0 : p->failures + 1;
    p->sqlstate = arena_strdup(r->a, st_ok(st) ? "" : status_sqlstate(st));
    p->error = arena_cstr(r->a, slice_make(message.data, utf8_offset(message, ERROR_LENGTH_MAX)));
    p->ended_us = env_wall_us(r->root->env);
}

/* `st` is borrowed. */
static status close_run(struct sql_context *c, struct scheduled_run *r, schedule_progress *p,
                        status st)
{
    if (p->commits == LINERA__UPKEEP__PROGRESS__COMMITS__ALL && is_transient(r, st))
        st = STATUS_OK;
    note_result(r, p, st);
    if (p->run != 0)
        TRY_RETURN(cron_log_end(c, p->run, r->process_id, st_ok(st),
                                st_ok(st) ? r->tag : arena_printf(r->a, "ERROR:  %s", p->error)));
    p->attempt = p->run = 0;
    p->commits = LINERA__UPKEEP__PROGRESS__COMMITS__NONE;
    return STATUS_OK;
}

struct ending {
    struct scheduled_run *run;
    status                result; /* borrowed */
};

static status end_run(struct sql_context *c, struct arena *a, void *ending)
{
    struct scheduled_run *r = ((struct ending *)ending)->run;
    status                result = ((struct ending *)ending)->result;
    schedule_progress    *p;
    started_schedule     *s;

    TRY_RETURN(lock_records(c, a, r->id, &p, &s));
    if (p->attempt != r->attempt || (r->kind == RUN_EXPIRY && st_ok(result) && p->failures == 0))
        return STATUS_OK;
    TRY_RETURN(close_run(c, r, p, result));
    if (!is_transient(r, result) || p->failures % TRIES_MAX == 0)
        p->done_us = MAX(p->done_us, r->done_us);
    if (is_transient(r, result))
        r->next_us = p->ended_us + RETRY_US * (p->failures % TRIES_MAX);
    return upkeep_put(c->txn, a, UPKEEP_PROGRESS, r->id, s->relation != 0 ? p : NULL);
}

/* ---- the beginning ---- */

static uint64_t due_after(const struct scheduled_run *r, uint64_t after_us)
{
    uint64_t start_us = (uint64_t)(r->root->start_us + UNIX_EPOCH_US);

    if (r->command == NULL)
        return NEVER_US;
    return r->timetable.is_at_start && start_us > after_us
               ? start_us
               : timetable_next(&r->timetable, after_us);
}

static status open_run(struct sql_context *c, struct scheduled_run *r, const started_schedule *s,
                       schedule_progress *p)
{
    r->next_us = r->due_us = due_after(r, MAX(s->since_us, p->done_us));
    if (!(r->is_due = r->due_us <= r->now_us))
        return STATUS_OK;
    /* One refresh does the work of several. */
    r->done_us =
        r->kind == RUN_REFRESH || r->now_us - r->due_us > CATCH_UP_US ? r->now_us : r->due_us;
    r->next_us = due_after(r, r->done_us);
    p->attempt = r->attempt = env_rand64(c->env) | 1;
    return r->kind == RUN_JOB ? cron_log_start(c, r, &p->run) : STATUS_OK;
}

static status begin_run(struct sql_context *c, struct arena *a, void *run)
{
    struct scheduled_run *r = run;
    started_schedule     *s;
    schedule_progress    *p;
    bool                  exists = false;
    hlc_ts                now;

    r->is_due = false;
    r->next_us = NEVER_US;
    TRY_RETURN(lock_records(c, a, r->id, &p, &s));
    if (s->relation != 0)
        TRY_RETURN(describe(c, r, s, &exists));
    if (!exists && s->relation != 0)
        TRY_RETURN(upkeep_put(c->txn, a, UPKEEP_SCHEDULE, r->id, NULL));
    if (!exists)
        return upkeep_put(c->txn, a, UPKEEP_PROGRESS, r->id, NULL);
    TRY_RETURN(hlc_now(txn_system_clock(r->root->txns), &now));
    r->now_us = hlc_wall_us(now);
    if ((r->is_due = r->kind == RUN_EXPIRY))
        return STATUS_OK;
    bool was_lost = p->attempt != 0;

    if (was_lost) {
        status lost = status_new(ST_CONNECTION_FAILURE, LOST_MESSAGE),
               st = close_run(c, r, p, lost);

        st_clear(lost);
        TRY_RETURN(st);
    }
    TRY_RETURN(open_run(c, r, s, p));
    return was_lost || r->is_due ? upkeep_put(c->txn, a, UPKEEP_PROGRESS, r->id, p) : STATUS_OK;
}

/* ---- the whole ---- */

/* The records outlive a dropped database, and must then be removed. */
static status transact(struct scheduled_run *r, background_fn *fn, void *arg)
{
    struct background_options o = {.database_oid = r->database_oid,
                                   .isolation = TXN_READ_COMMITTED};
    status                    st = background_run(&r->root->background, &o, fn, arg);

    if (status_code(st) != ST_UNDEFINED_DATABASE)
        return st;
    st_clear(st);
    o.database_oid = 0;
    return background_run(&r->root->background, &o, fn, arg);
}

static status serve_locked(struct scheduled_run *r)
{
    struct sql_server *root = r->root;

    TRY_RETURN(transact(r, begin_run, r));
    if (!r->is_due)
        return STATUS_OK;
    status result = !st_ok(r->obstacle)
                        ? status_copy(r->obstacle)
                        : workers_run(root, workers_choose(root, r->id.relation + r->id.job),
                                      run_in_session, r);

    r->was_interrupted = root->draining || env_cancelled(root->env);
    status st = transact(r, end_run, &(struct ending){r, result});

    st_clear(result);
    return st;
}

void schedule_serve(struct sql_server *root, const started_schedule *s, uint64_t *next_us)
{
    SCOPED(arena) struct arena *a = arena_new(root->heap, NULL);
    struct scheduled_run        r = {
               .root = root, .a = a, .id = upkeep_id_of(s), .database_oid = s->database};
    struct txn *holder = NULL;
    bool        is_busy = true;
    status      st = txn_begin(root->txns, NULL, &holder);

    if (st_ok(st))
        st = txn_lock(holder, key_next(a, upkeep_key(a, UPKEEP_PROGRESS, r.id)), LOCK_UPDATE,
                      LOCK_SKIP, &is_busy);
    if (st_ok(st) && !is_busy)
        st = serve_locked(&r);
    txn_free(holder);
    *next_us = st_ok(st) && !is_busy ? r.next_us : env_wall_us(root->env) + 2 * RETRY_US;
    if (!st_ok(st))
        log_debug(env_log(root->env), "a schedule will be tried again",
                  kv_u64("relation", s->relation), kv_u64("job", s->job), kv_status(st));
    st_clear(st);
    st_clear(r.obstacle);
}

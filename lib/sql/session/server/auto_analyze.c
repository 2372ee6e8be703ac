/* Refreshes a table's statistics once enough of it has changed, like PostgreSQL's autoanalyze.
 * Commits wake one fiber of the server, which creates a job for one table at a time. The job has
 * one step, at READ COMMITTED, and yields to any transaction that waits for it. After a failure,
 * further changes trigger a retry. */
#include "sql/session/server/auto_analyze.h"

#include "base/log.h"
#include "env/env.h"
#include "env/request.h"
#include "sql/catalog/statistics.h"
#include "sql/ddl/ddl.h"
#include "sql/session/job_settings.h"
#include "sql/session/session_internal.h"
#include "txn/txn.h"

static status analyze_table(struct sql_context *c, struct arena *a, void *arg)
{
    struct job_step         *step = arg;
    const struct table_desc *t = NULL;

    TRY_RETURN(job_step_begin(step, c->txn, a));
    if (step->job->state == JOB_RUNNING)
        TRY_RETURN(catalog_lock_by_oid(c->catalog, step->job->table_oid, TABLE_LOCK_READ, &t));
    if (t != NULL) {
        TRY_RETURN(job_take_settings(c, a, t->owner_oid));
        /* Do not wait: the holder of the statistics lock may need the table next, and become a
         * deadlock victim. */
        txn_set_lock_timeout(c->txn, TXN_NO_WAIT_US);
        TRY_RETURN(ddl_analyze(c, a, t));
        txn_set_lock_timeout(c->txn, 0);
        const struct table_statistics *found = catalog_statistics(c->catalog, t->oid);

        step->job->done = step->job->total = found != NULL ? (uint64_t)found->rows : 0;
    }
    job_end(step->job);
    return job_step_end(step, c->txn, a);
}

status auto_analyze_step(void *server, struct job_step *step)
{
    const struct background  *b = &((struct sql_server *)server)->background;
    /* The expressions of indexes may name the database's extensions and types. */
    struct background_options o = {.database_oid = step->database_oid,
                                   .isolation = TXN_READ_COMMITTED};
    status                    st = background_run(b, &o, analyze_table, step);

    if (status_code(st) != ST_UNDEFINED_DATABASE)
        return st;
    st_clear(st); /* the table was dropped with its database: only the job is left to end */
    o.database_oid = 0;
    return background_run(b, &o, analyze_table, step);
}

struct request {
    struct txn_system *txns;
    uint32_t           table_oid;
    bool               for_terms; /* only if an inverted index lacks statistics */
    uint64_t           job;       /* 0: there is nothing to do */
};

static status add_job(struct sql_context *c, struct arena *a, void *arg)
{
    struct request          *q = arg;
    const struct table_desc *t;
    job_record              *j;

    q->job = 0;
    TRY_RETURN(catalog_lock_by_oid(c->catalog, q->table_oid, TABLE_LOCK_READ, &t));
    if (t == NULL || (q->for_terms && !catalog_lacks_term_statistics(c->catalog, t)))
        return STATUS_OK;
    TRY_RETURN(job_new(c->env, q->txns, a, ANALYZE_JOB_KIND,
                       slice_cstr(arena_printf(a, "ANALYZE %s", t->name)), &j));
    j->database_oid = t->database_oid;
    j->table_oid = t->oid;
    q->job = j->id;
    return job_write(c->env, c->txn, a, j);
}

static status analyze(struct sql_server *server, uint32_t oid, bool for_terms)
{
    struct request q = {.txns = server->txns, .table_oid = oid, .for_terms = for_terms};
    status         outcome = STATUS_OK;

    TRY_RETURN(background_run(&server->background, &(struct background_options){0}, add_job, &q));
    if (q.job != 0)
        TRY_RETURN(job_runner_wait(server->jobs, q.job, &outcome));
    return outcome;
}

void auto_analyze_terms(struct sql_server *server, uint32_t table_oid)
{
    if (server->options.auto_analyze)
        st_clear(analyze(server, table_oid, true));
}

static void analyze_main(struct env *env, void *arg)
{
    struct sql_server *server = arg;

    while (!server->analyze_stopping) {
        uint32_t oid = catalog_take_due(server->catalog);
        status   st;

        if (oid == 0) {
            st_clear(env_wait(env, &server->analyze_due, 0));
            continue;
        }
        env_begin_request(env, 0, REQUEST_LOW);
        st = analyze(server, oid, false);
        if (!st_ok(st) && !server->analyze_stopping)
            log_warn(env_log(env), "could not collect statistics", kv_u64("table", oid),
                     kv_status(st));
        st_clear(st);
    }
}

status auto_analyze_start(struct sql_server *server)
{
    if (!server->options.auto_analyze)
        return STATUS_OK;
    env_cond_init(&server->analyze_due);
    return env_spawn(server->env, "auto-analyze", analyze_main, server, &server->analyzer);
}

void auto_analyze_stop(struct sql_server *server)
{
    if (server->analyzer == NULL)
        return;
    server->analyze_stopping = true;
    env_broadcast(server->env, &server->analyze_due);
    fiber_cancel(server->analyzer);
    fiber_join(server->analyzer);
    server->analyzer = NULL;
    env_cond_deinit(&server->analyze_due);
}

void auto_analyze_wake(struct sql_server *server)
{
    if (server->analyzer != NULL && catalog_has_due(server->catalog))
        env_signal(server->env, &server->analyze_due);
}

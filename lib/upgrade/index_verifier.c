/* A step handles one table. It first commits the record as pending, which stops the writes of nodes
 * with another ICU, and then compares the entries with the rows. The descriptors hold this
 * progress, so a step can be repeated. Nothing here blocks readers or writers. */
#include "upgrade/index_verifier.h"

#include "base/log.h"
#include "cluster/version.h"
#include "env/env.h"
#include "env/request.h"
#include "sql/catalog/cache/workers.h"
#include "sql/catalog/change.h"
#include "sql/session/server/workers_internal.h"
#include "sql/session/session_internal.h"
#include "sql/table/index_versions.h"
#include "sql/table/partition_key.h"
#include "sql/table/table_check.h"
#include "upgrade/upgrade.h"

#define VERIFY_JOB_KIND "index verification"

enum {
    WATCH_US = 2 * 1000 * 1000,
    RETRY_MAX_US = 1000 * 1000 * 1000,
    LOCK_TIMEOUT_US = 10 * 1000 * 1000, /* a table that is in use must not delay the others */
};

struct verification {
    const struct background *node;
    uint32_t                 database_oid, table_oid; /* 0: no table is left */
    uint64_t                 tables_left;
    /* The index that is being verified. For the partition key, index_oid is 0. */
    uint32_t                 index_oid, key_id;
    bool                     has_passed;
};

/* Find the first table after v->table_oid that needs the job. */
static status find_table(struct catalog_view *view, struct arena *a, struct verification *v)
{
    const struct table_desc **tables;
    uint32_t                  after = v->table_oid;
    size_t                    count;

    v->table_oid = 0;
    v->tables_left = 0;
    TRY_RETURN(catalog_list_all_tables(view, a, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = tables[i];

        if (t->oid <= after || t->oid < OID_FIRST_USER || t->is_temporary || t->job != 0 ||
            !index_versions_need_verification(t))
            continue;
        v->tables_left++;
        if (v->table_oid == 0 || t->oid < v->table_oid) {
            v->table_oid = t->oid;
            v->database_oid = t->database_oid;
        }
    }
    return STATUS_OK;
}

/* ---- one table ---- */

/* *out is NULL if the table was dropped. */
static status draft_table(struct sql_context *c, struct arena *a, const struct verification *v,
                          struct table_desc **out)
{
    const struct table_desc *t;

    catalog_let_writers_in(c->catalog, true);
    TRY_RETURN(catalog_lock_by_oid(c->catalog, v->table_oid, TABLE_LOCK_CHANGE, &t));
    *out = t != NULL ? table_desc_copy(a, t, 0) : NULL;
    if (t != NULL)
        c->maintenance = (struct maintenance){t->oid, t->owner_oid};
    return STATUS_OK;
}

static status propose(struct sql_context *c, struct arena *a, void *verification)
{
    struct table_desc *t;
    bool               has_changed = false;

    TRY_RETURN(draft_table(c, a, verification, &t));
    if (t != NULL)
        TRY_RETURN(index_versions_propose(c, a, t, &has_changed));
    return has_changed ? catalog_put_table(c->catalog, t) : STATUS_OK;
}

/* Earlier transactions have not seen the pending record. */
static status await_writers(struct sql_context *c, UNUSED struct arena *a, void *verification)
{
    return catalog_await_holders(c->catalog, ((struct verification *)verification)->table_oid,
                                 TABLE_LOCK_READ);
}

/* Advance v->key_id to the next pending index, or set it to 0. */
static status choose_index(struct sql_context *c, UNUSED struct arena *a, void *verification)
{
    struct verification     *v = verification;
    const struct table_desc *t;
    uint32_t                 after = v->key_id;

    v->key_id = 0;
    TRY_RETURN(catalog_lock_by_oid(c->catalog, v->table_oid, TABLE_LOCK_READ, &t));
    for (size_t i = t != NULL && table_is_partitioned(t) ? 0 : 1; t != NULL && i < t->index_count;
         i++) {
        const struct index_desc *x = &t->indexes[i];

        if (x->state == INDEX_PUBLIC && index_versions_are_pending(x) && x->key_id > after &&
            (v->key_id == 0 || x->key_id < v->key_id)) {
            v->index_oid = i > 0 ? x->oid : 0;
            v->key_id = x->key_id;
        }
    }
    return STATUS_OK;
}

static status check_partitions(struct sql_context *c, struct arena *a, void *verification)
{
    const struct verification *v = verification;
    const struct table_desc   *t;

    TRY_RETURN(catalog_lock_by_oid(c->catalog, v->table_oid, TABLE_LOCK_READ, &t));
    return t != NULL ? partitions_verify(c, a, t) : STATUS_OK;
}

static status check_index(struct verification *v)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(v->node->env), NULL);
    struct table_check         *check = ARENA_NEW(a, struct table_check);

    *check = (struct table_check){.env = v->node->env,
                                  .catalog = v->node->catalog,
                                  .txns = v->node->txns,
                                  .routines = v->node->routines,
                                  .database_oid = v->database_oid,
                                  .table_oid = v->table_oid,
                                  .index_oid = v->index_oid};
    TRY_RETURN(table_check(a, check));
    return check->difference_count == 0 || check->reads_settings
               ? STATUS_OK
               : status_new(ST_CHECK_VIOLATION, "index entries differ from their rows");
}

static status conclude(struct sql_context *c, struct arena *a, void *verification)
{
    const struct verification *v = verification;
    struct table_desc         *t;

    TRY_RETURN(draft_table(c, a, v, &t));
    size_t at = t != NULL && v->index_oid != 0 ? table_index_position(t, v->index_oid) : 0;

    if (t == NULL || at == t->index_count || t->indexes[at].key_id != v->key_id ||
        !index_versions_are_pending(&t->indexes[at]))
        return STATUS_OK;
    TRY_RETURN(index_versions_conclude(c, a, t, &t->indexes[at], v->has_passed));
    return catalog_put_table(c->catalog, t);
}

static status run_in_database(struct verification *v, background_fn *fn)
{
    struct background_options o = {.database_oid = v->database_oid,
                                   .isolation = TXN_READ_COMMITTED,
                                   .lock_timeout_us = LOCK_TIMEOUT_US};

    return background_run(v->node, &o, fn, v);
}

static status verify_index(struct verification *v)
{
    status st = v->index_oid != 0 ? check_index(v) : run_in_database(v, check_partitions);

    v->has_passed = st_ok(st);
    if (!st_ok(st) && status_code(st) != ST_CHECK_VIOLATION)
        return st;
    if (!st_ok(st))
        log_warn(env_log(v->node->env), "a verification has failed; run linera-admin doctor",
                 kv_u64("table", v->table_oid), kv_u64("index", v->index_oid));
    st_clear(st);
    return run_in_database(v, conclude);
}

/* An index whose function fails stays pending, and must not delay the others. */
static status verify_table(struct verification *v)
{
    status last = STATUS_OK, st;

    TRY_RETURN(run_in_database(v, propose));
    TRY_RETURN(run_in_database(v, await_writers));
    while (st_ok(st = run_in_database(v, choose_index)) && v->key_id != 0) {
        if (st_ok(st = verify_index(v)))
            continue;
        st_clear(last);
        last = st;
    }
    if (st_ok(st))
        return last;
    st_clear(last);
    return st;
}

/* ---- the job ---- */

struct verify_step {
    const struct background *node;
    struct job_step         *step;
};

/* The checkpoint is the OID of the last table. A table with an error is left to the next job. */
static status run_step(struct sql_context *c, struct arena *a, void *verify_step)
{
    const struct verify_step *x = verify_step;
    struct verification       v = {.node = x->node};
    job_record               *j;

    TRY_RETURN(job_step_begin(x->step, c->txn, a));
    j = x->step->job;
    v.table_oid = j->checkpoint.len == sizeof v.table_oid ? get_u32le(j->checkpoint.data) : 0;
    TRY_RETURN(find_table(c->catalog, a, &v));
    if (j->state != JOB_RUNNING || v.table_oid == 0) {
        job_end(j);
        return job_step_end(x->step, c->txn, a);
    }
    status st = verify_table(&v);

    if (env_cancelled(c->env) && !st_ok(st))
        return st;
    if (!st_ok(st)) {
        log_warn(env_log(c->env), "could not verify the indexes of a table",
                 kv_u64("table", v.table_oid), kv_str("sqlstate", status_sqlstate(st)));
        j->n_warnings = 1;
        j->warnings = ARENA_NEW(a, char *);
        j->warnings[0] = arena_strdup(a, "some tables are left to a later job; see the log");
    }
    st_clear(st);
    j->checkpoint = (ProtobufCBinaryData){sizeof v.table_oid, arena_alloc(a, sizeof v.table_oid)};
    put_u32le(j->checkpoint.data, v.table_oid);
    j->total = j->done++ + v.tables_left;
    x->step->is_throttled = !x->step->is_quiet;
    return job_step_end(x->step, c->txn, a);
}

static status step_on_server(void *server, struct job_step *step)
{
    struct verify_step x = {&((struct sql_server *)server)->background, step};

    return background_run(x.node, &(struct background_options){.isolation = TXN_READ_COMMITTED},
                          run_step, &x);
}

static status step_on_worker(void *root, struct job_step *step)
{
    return workers_run_step(root, step_on_server, step);
}

/* Two nodes may both add a job, which is harmless. */
static status add_job(struct sql_context *c, struct arena *a, void *txns)
{
    job_record **jobs, *j;
    size_t       count;

    TRY_RETURN(job_list(txns, false, a, &jobs, &count));
    for (size_t i = 0; i < count; i++)
        if (strcmp(jobs[i]->kind, VERIFY_JOB_KIND) == 0)
            return STATUS_OK;
    TRY_RETURN(job_new(c->env, txns, a, VERIFY_JOB_KIND,
                       SLICE_LIT("verify the indexes of an older release"), &j));
    return job_write(c->env, c->txn, a, j);
}

/* ---- the watcher ---- */

/* Without work it reads only the catalog cache, and only if that has changed since *clean_version.
 * A restore or an undo can make migrations due again. */
static status watch(struct sql_server *root, uint64_t *clean_version, bool *has_work)
{
    SCOPED(arena) struct arena *a = arena_new(root->heap, NULL);
    struct verification         v = {0};
    struct catalog_view        *view;
    status                      st = STATUS_OK;

    TRY_RETURN(catalog_follow_workers(root->catalog));
    *has_work = true; /* back off if a migration fails */
    if (gate_is_open(root->txns, GATE_RECORDED_MIGRATIONS))
        TRY_RETURN(upgrade_migrate(&root->background));
    TRY_RETURN(catalog_view_open_cached(root->catalog, &view));
    uint64_t version = catalog_version(view);

    if (version != *clean_version)
        st = find_table(view, a, &v);
    catalog_view_close(view);
    *has_work = v.table_oid != 0;
    if (st_ok(st) && !*has_work)
        *clean_version = version;
    return *has_work ? background_run(&root->background, &(struct background_options){0}, add_job,
                                      root->txns)
                     : st;
}

static void watcher_main(struct env *env, void *root)
{
    uint64_t pause_us = WATCH_US, clean_version = UINT64_MAX;

    while (!env_cancelled(env)) {
        bool has_work = false;

        env_begin_request(env, 0, REQUEST_LOW);
        st_clear(watch(root, &clean_version, &has_work));
        pause_us = has_work ? MIN(2 * pause_us, (uint64_t)RETRY_MAX_US) : WATCH_US;
        st_clear(env_sleep_us(env, pause_us));
    }
}

status index_verifier_start(struct sql_server *root, struct fiber **watcher)
{
    job_runner_add_kind(root->jobs, &(struct job_kind){VERIFY_JOB_KIND, step_on_worker, root});
    return env_spawn(root->env, "index watcher", watcher_main, root, watcher);
}

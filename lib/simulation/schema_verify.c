/* Checks the state after schema changes: all descriptors are finished, and every key belongs to
 * one. */
#include "cluster/loss.h"
#include "retention/erasure.h"
#include "retention/history.h"
#include "jobs/job.h"
#include "range/keys.h"
#include "simulation/schema.h"
#include "sql/catalog/change.h"
#include "sql/ddl/salvage/recovery_job.h"
#include "sql/session/session.h"
#include "sql/table/table_check.h"

enum {
    JOBS_END_US = 60 * SECOND_US,
    ERASURES_END_US = 600 * SECOND_US, /* they wait for pins, and for commit records to expire */
    LOOK_US = 100 * MS,
};

struct inspection {
    struct simulation *s;
    struct node       *node;
    const char        *obstacle; /* why the last attempt has failed */
    bool               is_done;
    status (*inspect)(struct env *env, struct inspection *x);
};

static uint64_t index_key(uint64_t storage_id, uint64_t key_id)
{
    return storage_id << 32 | key_id;
}

/* `counts`: index_key() -> number of keys. */
static status count_keys(struct txn *t, struct umap *counts)
{
    static const char  start = KEY_SPACE_TABLE, end = KEY_SPACE_END;
    struct txn_scan    scan = {.start = slice_make(&start, 1), .end = slice_make(&end, 1)};
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(t, &scan, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value))) {
        uint64_t storage_id = 0, key_id = 0, which;

        (void)key_take_index(&key, &storage_id, &key_id);
        which = index_key(storage_id, key_id);
        umap_put(counts, which, (void *)((uintptr_t)umap_get(counts, which) + 1));
    }
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Removes the table's indexes from `counts`. */
static void verify_table(struct simulation *s, const struct table_desc *t, struct umap *counts)
{
    bool   is_finished = t->job == 0 && t->log_key_id == 0 && !t->is_being_copied;
    size_t rows = 0;

    for (size_t i = 0; i < t->index_count; i++) {
        const struct index_desc *x = &t->indexes[i];
        size_t count = (uintptr_t)umap_remove(counts, index_key(t->storage_id, x->key_id));

        rows = i == 0 ? count : rows;
        if (count != rows && !index_is_vector(x))
            simulation_fail(s, "index %s has %zu entries for %zu rows", x->name, count, rows);
        is_finished &= x->state == INDEX_PUBLIC;
    }
    for (size_t i = 0; i < t->constraint_count; i++)
        is_finished &= t->constraints[i].validated && !t->constraints[i].is_unfinished;
    for (size_t i = 0; i < t->column_count; i++)
        is_finished &= !t->columns[i].refuses_null;
    if (!is_finished)
        simulation_fail(s, "table %s has an unfinished change, and no job runs", t->name);
}

/* Also removes them from `counts`. */
static status verify_large_values(struct inspection *x, struct env *env, const struct table_desc *t,
                                  struct umap *counts, struct arena *a)
{
    struct table_check *check = ARENA_NEW(a, struct table_check);

    if (umap_remove(counts, index_key(t->storage_id, KEY_ID_LARGE_VALUES)) == NULL)
        return STATUS_OK;
    *check = (struct table_check){.env = env,
                                  .catalog = node_catalog(x->node),
                                  .txns = node_txns(x->node),
                                  .database_oid = t->database_oid,
                                  .table_oid = t->oid};
    TRY_RETURN(table_check(a, check));
    if (check->difference_count > 0)
        simulation_fail(x->s, "table %s has %zu differences; the first is of kind %d", t->name,
                        check->difference_count, (int)check->differences->problem);
    return STATUS_OK;
}

static bool is_retired(const struct history_retired *all, size_t count, uint64_t key)
{
    for (const struct history_retired *r = all; r < all + count; r++)
        if (key == index_key(r->storage_id, r->key_id != 0 ? r->key_id : (uint32_t)key))
            return true;
    return false;
}

/* The records of a failed node stay until the table is written again (log_sweeper.h). */
static bool is_inline_log(const struct simulation *s, uint64_t key)
{
    return s->replicates && (uint32_t)key == 0;
}

static status verify_storage(struct inspection *x, struct env *env, struct txn *t, struct arena *a)
{
    const struct table_desc **tables;
    struct catalog_view      *v;
    struct umap               counts;
    struct history_retired   *retired;
    size_t                    count, retired_count;
    uint64_t                  key;
    void                     *value;
    status                    st;

    /* List these first, because they may be cleared meanwhile. */
    TRY_RETURN(history_list_retired(node_txns(x->node), a, &retired, &retired_count));
    TRY_RETURN(catalog_view_open(node_catalog(x->node), t, 0, &v));
    umap_init(&counts, arena_heap(a));
    TRY(st, catalog_list_all_tables(v, a, &tables, &count), done);
    TRY(st, count_keys(t, &counts), done);
    if (umap_has(&counts,
                 index_key(UINT64_MAX, 0))) { /* a record of kv/bulk.h, which is removed last */
        st = status_new(ST_WRONG_STATE, "a large transaction is not cleaned up");
        goto done;
    }
    for (size_t i = 0; i < count; i++) {
        if (tables[i]->oid < OID_FIRST_USER)
            continue;
        verify_table(x->s, tables[i], &counts);
        TRY(st, verify_large_values(x, env, tables[i], &counts, a), done);
    }
    for (size_t pos = 0; umap_next(&counts, &pos, &key, &value);)
        if (!is_retired(retired, retired_count, key) && !is_inline_log(x->s, key))
            simulation_fail(x->s, "%zu keys of /table/%u/%u belong to no table",
                            (size_t)(uintptr_t)value, (unsigned)(key >> 32), (unsigned)key);
done:
    umap_deinit(&counts);
    catalog_view_close(v);
    return st;
}

static bool has_active_session(struct sql_server *server, struct arena *a)
{
    size_t                     count;
    const struct session_info *sessions = sql_server_sessions(server, a, &count);

    for (size_t i = 0; i < count; i++)
        if (strcmp(sessions[i].state, "active") == 0)
            return true;
    return false;
}

/* The statement of a client that has given up may still be waiting, and start a job later. */
static bool runs_statements(const struct simulation *s, struct arena *a)
{
    for (size_t m = 0; m < s->member_count; m++) {
        const struct node *n = s->members[m].node;
        struct sql_server *server = n != NULL ? node_sql(n) : NULL;

        for (unsigned i = 0; server != NULL; server = node_worker_sql(n, i++))
            if (has_active_session(server, a))
                return true;
    }
    return false;
}

/* The "vectors" workload purges in most seeds, and an erasure takes minutes. */
static bool is_awaited(const struct simulation *s, const job_record *j)
{
    return s->workload != &workload_vectors || strcmp(j->kind, ERASURE_JOB_KIND) != 0;
}

static status inspect(struct env *env, struct inspection *x)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    job_record                **jobs;
    struct txn                 *t;
    size_t                      count;
    status                      st;

    if (runs_statements(x->s, a))
        return status_new(ST_WRONG_STATE, "a statement is still running");
    TRY_RETURN(job_list(node_txns(x->node), true, a, &jobs, &count));
    for (size_t i = 0; i < count; i++)
        if (!job_has_ended(jobs[i]) && is_awaited(x->s, jobs[i]))
            return status_new(ST_WRONG_STATE, "job \"%s\" is %s: %s", jobs[i]->description,
                              job_state_name(jobs[i]), jobs[i]->phase);
    x->s->result->jobs = count;
    if (x->s->workload == &workload_vectors)
        TRY_RETURN(vectors_audit_at(x->s, x->node, env, &(bool){false}));
    TRY_RETURN(txn_begin(node_txns(x->node), NULL, &t));
    st = verify_storage(x, env, t, a);
    txn_free(t);
    return st;
}

static void inspect_main(struct env *env, void *arg)
{
    struct inspection *x = arg;
    status             st;

    while (!st_ok(st = x->inspect(env, x))) {
        x->obstacle = arena_strdup(x->s->arena, status_message(st));
        st_clear(st);
        st_clear(env_sleep_us(env, LOOK_US));
    }
    x->is_done = true;
}

static bool is_inspected(void *arg)
{
    return ((const struct inspection *)arg)->is_done;
}

/* Repeat `fn` on the first node until it succeeds. */
static bool await_inspection(struct simulation *s, status (*fn)(struct env *, struct inspection *),
                             const char        *failure)
{
    struct inspection *x = ARENA_NEW(s->arena, struct inspection);

    *x = (struct inspection){
        .s = s, .node = s->members[0].node, .obstacle = "no answer", .inspect = fn};
    simulation_spawn(sim_node_env(s->members[0].machine), "inspect", inspect_main, x);
    if (sim_run_until(s->sim, is_inspected, x,
                      simulation_may_erase(s->o.seed) ? ERASURES_END_US : JOBS_END_US) != SIM_DONE)
        simulation_fail(s, "%s: %s", failure, x->obstacle);
    return x->is_done;
}

bool verify_schema(struct simulation *s)
{
    return await_inspection(s, inspect, "schema changes do not end");
}

static status inspect_vectors(struct env *env, struct inspection *x)
{
    bool is_settled;

    TRY_RETURN(vectors_audit_at(x->s, x->node, env, &is_settled));
    return is_settled ? STATUS_OK : status_new(ST_WRONG_STATE, "a leaf is draining or too large");
}

bool verify_vectors(struct simulation *s)
{
    return await_inspection(s, inspect_vectors, "the maintenance of vector indexes does not end");
}

/* ---- after a loss-of-quorum recovery ---- */

/* No replica has missed a row, so the job must find nothing to repair. */
static status inspect_recovery(struct env *env, struct inspection *x)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    job_record                **jobs;
    size_t                      count;
    bool                        is_found = false;

    TRY_RETURN(job_list(node_txns(x->node), true, a, &jobs, &count));
    for (size_t i = 0; i < count; i++) {
        const job_record *j = jobs[i];

        if (strcmp(j->kind, RECOVERY_JOB_KIND) != 0)
            continue;
        if (j->state != JOB_SUCCEEDED || j->n_warnings > 0)
            return status_new(ST_WRONG_STATE, "it is %s: %s", job_state_name(j),
                              j->n_warnings > 0 ? j->warnings[0] : j->phase);
        is_found |= j->done > 0;
    }
    /* If no range has lost its quorum, the nodes may be decommissioned before they are declared
     * lost. */
    is_found |= cluster_last_loss_us(node_txns(x->node)) == 0;
    return is_found ? STATUS_OK : status_new(ST_WRONG_STATE, "it has checked no table");
}

bool verify_recovery(struct simulation *s)
{
    return await_inspection(s, inspect_recovery, "the recovery job does not succeed");
}

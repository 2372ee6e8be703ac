/* Creating the recovery job, and its steps. The checkpoint has two ordered numbers: the time of the
 * loss, and the OID of the last table that is done. That is 0 until the first step has checked
 * the rewrites of all tables. */
#include "sql/ddl/salvage/recovery_job.h"

#include "cluster/loss.h"
#include "env/fiber_stop.h"
#include "range/keys.h"
#include "range/pb.h"
#include "retention/lost_rewrites.h"
#include "sql/catalog/cache/recovery.h"
#include "sql/catalog/change.h"
#include "sql/ddl/salvage/recovery_table.h"

enum {
    RETRY_US = 500 * 1000,
    POLL_US = 100 * 1000,
    STEP_US = 1000 * 1000, /* a step begins no further table after this time */
};

struct recovery_jobs {
    const struct background *b;
    struct job_runner       *jobs;
    const struct cluster    *cluster;
    struct rpc              *rpc;
    struct fiber            *watcher;
    struct env_cond          wake;
    uint64_t                 loss_us; /* the watcher is creating the job for this loss */
};

static void set_checkpoint(job_record *j, struct arena *a, uint64_t loss_us, uint64_t oid)
{
    char  *bytes = arena_alloc(a, 2 * KEY_ORDERED_U64_SIZE_MAX);
    size_t size = key_put_ordered_u64(bytes, loss_us);

    size += key_put_ordered_u64(bytes + size, oid);
    j->checkpoint = pb_bytes(slice_make(bytes, size));
}

/* ---- steps ---- */

struct stepping {
    const struct recovery_jobs *r;
    struct job_step            *step;
};

struct table_id {
    uint32_t database_oid, oid;
};

/* The permanent tables above `after`, in OID order. */
static status list_remaining(struct sql_context *c, struct arena *a, uint64_t after,
                             struct table_id **out, size_t *count)
{
    const struct table_desc **all;
    size_t                    all_count;

    TRY_RETURN(catalog_view_validate(c->catalog));
    TRY_RETURN(catalog_list_all_tables(c->catalog, a, &all, &all_count));
    *out = ARENA_ARRAY(a, struct table_id, all_count + 1);
    *count = 0;
    for (size_t i = 0; i < all_count; i++) {
        const struct table_desc *t = all[i];

        if (t->oid > after && t->oid >= OID_FIRST_USER && t->kind == RELATION_TABLE &&
            !t->is_temporary)
            (*out)[(*count)++] = (struct table_id){t->database_oid, t->oid};
    }
    return STATUS_OK;
}

/* Rewritten tables refuse statements until this is done, so it precedes the scans of all data. */
static status check_rewrites(const struct stepping *x, struct recovery_step *s,
                             const struct table_id *tables, size_t count, uint64_t *after)
{
    x->step->job->phase = arena_strdup(s->a, "checking rewritten tables");
    for (size_t i = 0; i < count; i++) {
        status st = recovery_check_rewrite(s, tables[i].database_oid, tables[i].oid);

        if (status_code(st) == ST_CANCELLED)
            return st;
        if (!st_ok(st)) { /* keep the warnings */
            st_clear(st);
            x->step->pause_us = RETRY_US;
            return STATUS_OK;
        }
        if (env_yield_due(s->b->env))
            env_yield(s->b->env);
    }
    *after = 1;
    return STATUS_OK;
}

/* Advances *after. */
static status repair_some(const struct stepping *x, struct sql_context *c, struct recovery_step *s,
                          uint64_t *after)
{
    job_record      *j = x->step->job;
    struct table_id *tables;
    size_t           count, done = 0;
    uint64_t         until_us;
    status           st = lost_keys_list(c->env, x->r->rpc, x->r->cluster, s->a, &s->lost);

    if (!st_ok(st)) { /* a scan of lost keys would never end */
        st_clear(st);
        j->phase = arena_strdup(s->a, "waiting for all nodes");
        x->step->pause_us = RETRY_US;
        return STATUS_OK;
    }
    TRY_RETURN(history_list_retired(s->b->txns, s->a, &s->retired, &s->retired_count));
    TRY_RETURN(list_remaining(c, s->a, *after, &tables, &count));
    if (*after == 0)
        return check_rewrites(x, s, tables, count, after);
    j->phase = arena_strdup(s->a, "checking tables");
    j->total = j->done + count;
    for (until_us = env_deadline(c->env, STEP_US); done < count; done++, j->done++) {
        if (env_mono_us(c->env) > until_us)
            return STATUS_OK;
        st = recovery_repair_table(s, tables[done].database_oid, tables[done].oid);
        if (status_code(st) == ST_CANCELLED)
            return st;
        if (!st_ok(st)) { /* keep the progress and the warnings */
            if (status_code(st) == ST_OBJECT_IN_USE)
                j->phase = arena_strdup(s->a, "waiting for another job");
            st_clear(st);
            x->step->pause_us = RETRY_US;
            return STATUS_OK;
        }
        *after = tables[done].oid;
    }
    job_end(j);
    return STATUS_OK;
}

static status step_in(struct sql_context *c, struct arena *a, void *arg)
{
    const struct stepping *x = arg;
    struct recovery_step   s = {.b = x->r->b, .a = a};
    job_record            *j;
    slice                  checkpoint;
    uint64_t               after;

    TRY_RETURN(job_step_begin(x->step, c->txn, a));
    j = x->step->job;
    checkpoint = pb_slice(j->checkpoint);
    s.warnings = (struct catalog_restore_warnings){j->warnings, j->n_warnings};
    if (j->state == JOB_REVERTING) { /* nothing to undo: the other tables stay unverified */
        job_end(j);
        return job_step_end(x->step, c->txn, a);
    }
    if (!key_take_ordered_u64(&checkpoint, &s.loss_us) ||
        !key_take_ordered_u64(&checkpoint, &after))
        return status_new(ST_CORRUPT, "the checkpoint of a recovery is damaged");
    if (cluster_last_loss_us(s.b->txns) < s.loss_us) /* gossip has not reached this node yet */
        x->step->pause_us = RETRY_US;
    else if (cluster_has_lost_since(s.b->txns, s.loss_us)) /* the later loss has its own job */
        job_end(j);
    else
        TRY_RETURN(repair_some(x, c, &s, &after));
    if (job_has_ended(j))
        j->phase = arena_strdup(a, "");
    j->warnings = s.warnings.texts;
    j->n_warnings = s.warnings.count;
    set_checkpoint(j, a, s.loss_us, after);
    return job_step_end(x->step, c->txn, a);
}

static status run_step(void *ctx, struct job_step *step)
{
    struct stepping x = {ctx, step};

    return background_run(x.r->b, &(struct background_options){.isolation = TXN_READ_COMMITTED},
                          step_in, &x);
}

/* ---- creating the job ---- */

/* Every node tries, and the first one succeeds. */
static status create_job(struct sql_context *c, struct arena *a, void *arg)
{
    const struct recovery_jobs *r = arg;
    job_record                 *j;
    uint64_t                    handled_us;

    TRY_RETURN(catalog_read_verified(c->txn, 0, &handled_us));
    if (handled_us >= r->loss_us)
        return STATUS_OK;
    TRY_RETURN(job_new(c->env, r->b->txns, a, RECOVERY_JOB_KIND,
                       slice_cstr("repair tables after a loss-of-quorum recovery"), &j));
    set_checkpoint(j, a, r->loss_us, 0);
    TRY_RETURN(job_write(c->env, c->txn, a, j));
    return catalog_write_verified(c->txn, 0, r->loss_us);
}

/* Call once the job exists. A job that was cancelled checks nothing more. */
static bool has_checked_rewrites(const struct recovery_jobs *r)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->b->env), NULL);
    job_record                **open;
    size_t                      count;
    status                      st = job_list(r->b->txns, false, a, &open, &count);
    bool                        has_checked = st_ok(st);

    st_clear(st);
    for (size_t i = 0; has_checked && i < count; i++) {
        slice    checkpoint = pb_slice(open[i]->checkpoint);
        uint64_t loss_us, after;

        has_checked = strcmp(open[i]->kind, RECOVERY_JOB_KIND) != 0 ||
                      !key_take_ordered_u64(&checkpoint, &loss_us) ||
                      !key_take_ordered_u64(&checkpoint, &after) || loss_us < r->loss_us ||
                      after > 0;
    }
    return has_checked;
}

static void watcher_main(struct env *env, void *arg)
{
    const struct background_options o = {.isolation = TXN_READ_COMMITTED};
    struct recovery_jobs           *r = arg;
    uint64_t                        handled_us = 1; /* also stands for an unknown time */
    uint64_t                        checked_us = 1;

    while (!env_cancelled(env)) {
        uint64_t pause_us = 0;

        r->loss_us = cluster_last_loss_us(r->b->txns);
        if (r->loss_us > handled_us) {
            status st = background_run(r->b, &o, create_job, r);

            handled_us = st_ok(st) ? r->loss_us : handled_us;
            st_clear(st);
        }
        if (handled_us == r->loss_us && checked_us < handled_us && has_checked_rewrites(r))
            rewrites_note_checked(r->b->txns, checked_us = handled_us);
        if (cluster_has_lost_since(r->b->txns, handled_us))
            pause_us = RETRY_US;
        else if (checked_us < handled_us)
            pause_us = POLL_US;
        st_clear(env_wait(env, &r->wake, pause_us != 0 ? env_deadline(env, pause_us) : 0));
    }
}

status recovery_jobs_start(const struct background *b, struct job_runner *jobs,
                           const struct cluster *cluster, struct rpc *rpc,
                           struct recovery_jobs **out)
{
    struct recovery_jobs *r = heap_must_alloc(env_heap(b->env), 1, sizeof *r);
    status                st;

    *r = (struct recovery_jobs){.b = b, .jobs = jobs, .cluster = cluster, .rpc = rpc};
    env_cond_init(&r->wake);
    job_runner_add_kind(jobs,
                        &(struct job_kind){.name = RECOVERY_JOB_KIND, .step = run_step, .ctx = r});
    st = env_spawn(b->env, "recovery-jobs", watcher_main, r, &r->watcher);
    if (st_ok(st))
        *out = r;
    else
        recovery_jobs_stop(r);
    return st;
}

void recovery_jobs_stop(struct recovery_jobs *r)
{
    if (r == NULL)
        return;
    fiber_stop(r->watcher);
    job_runner_remove_kind(r->jobs, RECOVERY_JOB_KIND);
    env_cond_deinit(&r->wake);
    heap_free(r);
}

void recovery_jobs_wake(struct recovery_jobs *r)
{
    env_signal(r->b->env, &r->wake);
}

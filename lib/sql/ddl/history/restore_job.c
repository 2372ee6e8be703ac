/* RESTORE TABLE: the statement, which creates the job, and the job's steps. */
#include "env/env.h"
#include "retention/history.h"
#include "jobs/runner.h"
#include "range/keys.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/catalog/history/journal.h"
#include "sql/catalog/history/purge.h"
#include "sql/catalog/search.h"
#include "sql/catalog/statistics.h"
#include "sql/catalog/placement/storage_ids.h"
#include "sql/catalog/named/types.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/online/online.h"
#include "sql/catalog/placement/placement.h"
#include "sql/ddl/restore/catalog_restore.h"
#include "sql/ddl/history/restore_table.h"
#include "sql/statement/system_time.h"

enum {
    /* Each replica applies a chunk before the commits that follow it. */
    LOGGED_CHUNK_SIZE = 256 << 10,
    TABLES_A_STEP_MAX = 64, /* small partitions share a step */
    TINY_CHUNK_SIZE = 200,
    TINY_PAUSE_US = 16 * 1000,
    /* How long the last step's lock requests may block other transactions. It grows with each
     * attempt. */
    LOCK_WAIT_US = 50 * 1000,
    LOCK_WAIT_MAX_US = 2000 * 1000,
};

/* How long the pin outlives a statement that does not commit, or a job that is paused. */
#define FIRST_PIN_US (UINT64_C(300) * 1000 * 1000)
#define JOB_PIN_US   (UINT64_C(4) * 3600 * 1000 * 1000)

static const char *pin_holder(const struct ddl *d, const job_record *job)
{
    return arena_printf(d->a, "job %llu", (unsigned long long)job->id);
}

static struct history_pin pin_of(const struct table_restore *r, const job_record *job)
{
    return (struct history_pin){.holder = pin_holder(r->d, job),
                                .ts = r->plan->time,
                                .storage_ids = r->plan->old_storage_ids,
                                .storage_count = r->plan->n_old_storage_ids};
}

static status pin(const struct table_restore *r, const job_record *job, uint64_t for_us)
{
    struct history_pin p = pin_of(r, job);

    p.until_us = env_wall_us(r->d->c->env) + for_us;
    return history_pin(catalog_view_txns(r->d->v), &p);
}

/* ---- reading history ---- */

/* The caller calls close_past(), also after an error. */
static status open_past(struct table_restore *r)
{
    umap_init(&r->positions, arena_heap(r->d->a));
    return as_of_open(r->d, r->plan->time, &r->as_of);
}

static void close_past(struct table_restore *r)
{
    as_of_close(&r->as_of);
    umap_deinit(&r->positions);
}

static status read_table(struct table_restore *r, uint32_t oid, const struct table_desc **out)
{
    const struct ddl        *d = r->d;
    const struct table_desc *now;
    struct descriptor        then;

    TRY_RETURN(as_of_get(d, &r->as_of, OBJECT_TABLE, oid, &then));
    *out = then.any != NULL ? copier_finished_table(d->a, then.table) : NULL;
    if (*out != NULL)
        return STATUS_OK;
    now = catalog_peek_table(d->v, oid);
    return status_hint(status_new(ST_UNDEFINED_TABLE, "table \"%s\" did not exist at %s",
                                  now != NULL ? now->name : "",
                                  system_time_text(d->c, d->a, r->plan->time)),
                       "UNDROP TABLE ... AS new_name brings back an earlier table of this name.");
}

static status add_member(struct table_restore *r, uint32_t oid, size_t *capacity)
{
    struct restore_member m = {0};

    if (restore_find(r, oid) != NULL)
        return STATUS_OK;
    TRY_RETURN(read_table(r, oid, &m.then));
    ARENA_GROW(r->d->a, r->members, r->count, *capacity);
    r->members[r->count++] = m;
    umap_put(&r->positions, oid, (void *)(uintptr_t)r->count);
    return STATUS_OK;
}

static status collect_members(struct table_restore *r, const uint32_t *oids, size_t count)
{
    size_t capacity = 0;

    r->count = 0;
    umap_reset(&r->positions);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(add_member(r, oids[i], &capacity));
    for (size_t i = 0; i < r->count; i++) {
        const struct hierarchy *h = &r->members[i].then->hierarchy;

        for (size_t k = 0; k < h->child_count; k++)
            TRY_RETURN(add_member(r, h->children[k], &capacity));
    }
    return STATUS_OK;
}

static bool is_below_member(const struct table_restore *r, const struct table_desc *then)
{
    for (size_t i = 0; i < then->hierarchy.parent_count; i++)
        if (restore_find(r, then->hierarchy.parents[i]) != NULL)
            return true;
    return false;
}

/* The members depend only on history, so a call with the plan's own list returns that list
 * again. */
static status read_members(struct table_restore *r, const uint32_t *oids, size_t count)
{
    table_restore_plan *plan = r->plan;
    uint32_t           *roots = ARENA_ARRAY(r->d->a, uint32_t, count);

    TRY_RETURN(collect_members(r, oids, count));
    r->root_count = 0;
    for (size_t i = 0; i < r->count; i++)
        if (!is_below_member(r, r->members[i].then))
            roots[r->root_count++] = r->members[i].then->oid;
    TRY_RETURN(collect_members(r, roots, r->root_count));
    plan->n_table_oids = plan->n_old_storage_ids = r->count;
    plan->table_oids = ARENA_ARRAY(r->d->a, uint32_t, r->count);
    plan->old_storage_ids = ARENA_ARRAY(r->d->a, uint64_t, r->count);
    for (size_t i = 0; i < r->count; i++) {
        plan->table_oids[i] = r->members[i].then->oid;
        plan->old_storage_ids[i] = r->members[i].then->storage_id;
    }
    return STATUS_OK;
}

/* ---- the statement ---- */

/* The dry run has no rows. It reports all errors that do not depend on rows, and sends the notices
 * to the client. */
static status dry_run(struct table_restore *r)
{
    struct txn      *txn = r->d->c->txn;
    txn_savepoint_id start;

    r->is_dry_run = true;
    TRY_RETURN(txn_savepoint(txn, &start));
    TRY_RETURN(restore_publish(r));
    TRY_RETURN(txn_rollback_to(txn, start));
    return txn_release(txn, start);
}

/* The statement's text has no literals, and its time may be relative. */
static slice describe(const struct table_restore *r)
{
    const struct ddl *d = r->d;

    return slice_cstr(arena_printf(d->a, "%.*s /* %s */", (int)d->hooks->job_text.size,
                                   d->hooks->job_text.data,
                                   system_time_text(d->c, d->a, r->plan->time)));
}

static status survey_member(struct table_restore *r, const struct table_desc *then, uint64_t *rows)
{
    const struct table_statistics *statistics;
    struct descriptor              old;

    TRY_RETURN(history_check(catalog_view_txns(r->d->v), then->storage_id, r->plan->time));
    TRY_RETURN(as_of_get(r->d, &r->as_of, OBJECT_STATISTICS, then->oid, &old));
    statistics = old.any;
    *rows += statistics != NULL ? (uint64_t)statistics->rows : 0;
    return STATUS_OK;
}

static status make_job(struct table_restore *r, const uint32_t *oids, size_t count)
{
    const struct ddl *d = r->d;
    job_record       *job;
    uint64_t          rows = 0;
    uint32_t          storage;

    TRY_RETURN(open_past(r));
    TRY_RETURN(read_members(r, oids, count));
    r->plan->role_oid = d->c->user_oid;
    for (size_t i = 0; i < r->count; i++)
        TRY_RETURN(survey_member(r, r->members[i].then, &rows));
    TRY_RETURN(storage_ids_for_copies(d->v, r->count, &storage));
    r->plan->storage_id = storage;
    TRY_RETURN(dry_run(r));
    TRY_RETURN(
        job_new(d->c->env, catalog_view_txns(d->v), d->a, RESTORE_JOB_KIND, describe(r), &job));
    TRY_RETURN(restore_guard_begin(r, job));
    TRY_RETURN(pin(r, job, FIRST_PIN_US));
    job->database_oid = r->members[0].then->database_oid;
    job->table_oid = r->members[0].then->oid;
    job->process_id = d->c->process_id;
    job->total = rows;
    job->phase = arena_strdup(d->a, "copying rows");
    job->checkpoint = pb_bytes(message_pack(&r->plan->base, d->a));
    d->result->job = job->id;
    d->result->table_grown_by_job = job->table_oid;
    return job_write(d->c->env, d->c->txn, d->a, job);
}

static status find_table(const struct ddl *d, const PgQuery__RangeVar *name,
                         const struct table_desc **out)
{
    txn_savepoint_id start;
    status           st;

    /* Release the lock here: two statements that each began with a weak lock would deadlock. */
    TRY_RETURN(txn_savepoint(d->c->txn, &start));
    st = ddl_guarded_relation(d, name, TABLE_LOCK_READ, catalog_guard_owner, out);
    if (status_code(st) == ST_UNDEFINED_TABLE)
        return status_hint(st, "UNDROP TABLE brings back a table that has been dropped.");
    TRY_RETURN(st);
    TRY_RETURN(ddl_check_kind(*out, WANT_TABLE));
    if ((*out)->is_temporary)
        return ddl_unsupported("temporary table \"%s\" has no history", (*out)->name);
    TRY_RETURN(txn_rollback_to(d->c->txn, start));
    return txn_release(d->c->txn, start);
}

status ddl_restore(const struct ddl *d, const struct own_syntax *s)
{
    table_restore_plan        plan;
    struct table_restore      r = {.d = d, .plan = &plan};
    size_t                    count = s->names->n_items - (s->new_name != NULL);
    uint32_t                 *oids = ARENA_ARRAY(d->a, uint32_t, count);
    const struct table_desc  *t = NULL;
    const struct schema_desc *schema = NULL;
    status                    st;

    if (d->hooks == NULL || d->hooks->job_text.size == 0)
        return status_new(ST_ACTIVE_TRANSACTION,
                          "RESTORE TABLE cannot run inside a transaction block");
    linera__restore__restore__init(&plan);
    TRY_RETURN(ddl_historical_time(d, s->time, &plan.time));
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(find_table(d, s->names->items[i]->range_var, &t));
        oids[i] = t->oid;
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    ASSERT(t != NULL);
    if (s->new_name != NULL && given(s->new_name->schemaname))
        TRY_RETURN(permanent_target_schema(d, s->new_name, &schema));
    if (s->new_name != NULL) {
        plan.schema_oid = schema != NULL ? schema->oid : t->schema_oid;
        plan.name = s->new_name->relname;
    }
    plan.has_tiny_chunks = d->hooks->tiny_jobs;
    st = make_job(&r, oids, count);
    close_past(&r);
    return st;
}

/* ---- the steps ---- */

/* The old rows get the placement of the current table. Old indexes keep their historical rules. */
static status place_copy(const struct table_restore *r, const struct table_desc *then,
                         uint64_t storage)
{
    const struct table_desc *now = catalog_peek_table(r->d->v, then->oid), *copy;
    struct table_desc        t = *then;

    if (now != NULL && !given(r->plan->name)) {
        if (t.region_column == 0 && now->region_column == 0)
            t.home_region = now->home_region;
        t.zone = now->zone;
    }
    t.storage_id = storage;
    copy = &t;
    return catalog_place(r->d->v, &copy, 1);
}

/* Continue with the table at the plan's position. *size is what the step has copied so far.
 * *has_capacity reports whether the step can take another table. */
static status copy_chunk(struct table_restore *r, struct job_step *step, uint64_t *size,
                         bool *has_capacity)
{
    const struct ddl        *d = r->d;
    table_restore_plan      *plan = r->plan;
    struct copier_snapshot   snapshot = {d->v, r->as_of.reader};
    struct copier_source     source = copier_source_of(&snapshot);
    struct copier_chunk      chunk = {.key_id = plan->key_id, .key = pb_slice(plan->key)};
    uint64_t                 storage = plan->storage_id + plan->position;
    slice                    prefix = online_prefix(d->a, storage, 0);
    const struct table_desc *then;
    bool                     writes_files;

    TRY_RETURN(read_table(r, plan->table_oids[plan->position], &then));
    TRY_RETURN(place_copy(r, then, storage));
    TRY_RETURN(txn_mark_private(d->c->txn, prefix, key_prefix_end(d->a, prefix)));
    TRY_RETURN(txn_expect_bulk(d->c->txn, step->is_quiet, &writes_files));
    chunk.size_max = plan->has_tiny_chunks ? TINY_CHUNK_SIZE
                     : writes_files        ? table_chunk_size(d->c)
                                           : LOGGED_CHUNK_SIZE;
    TRY_RETURN(copier_copy_chunk(d->c, d->a, &source, then, storage, &chunk));
    plan->key_id = chunk.is_last ? 0 : chunk.key_id;
    plan->key = pb_bytes(chunk.is_last ? SLICE_EMPTY : chunk.key);
    plan->position += chunk.is_last;
    plan->has_rows = plan->position == plan->n_table_oids;
    step->job->done += chunk.rows;
    step->is_throttled = !writes_files && !step->is_quiet;
    *size += chunk.size;
    *has_capacity = chunk.is_last && *size < chunk.size_max;
    return STATUS_OK;
}

static status copy_chunks(struct table_restore *r, struct job_step *step)
{
    const struct ddl   *d = r->d;
    table_restore_plan *plan = r->plan;
    uint64_t            size = 0;
    bool                has_capacity = true;

    for (size_t i = 0; i < TABLES_A_STEP_MAX && has_capacity && !plan->has_rows; i++)
        TRY_RETURN(copy_chunk(r, step, &size, &has_capacity));
    if (plan->has_tiny_chunks)
        step->pause_us = env_rand_below(d->c->env, TINY_PAUSE_US);
    if (plan->has_rows)
        step->job->phase = arena_strdup(d->a, "waiting for the table");
    return job_move_checkpoint(
        d->c->txn, step->job,
        plan->key.len == 0 ? SLICE_EMPTY
                           : placement_checkpoint_key(d->v, d->a, plan->storage_id + plan->position,
                                                      pb_slice(plan->key)));
}

static void end(const struct ddl *d, job_record *job)
{
    job->phase = arena_strdup(d->a, "");
    job_end(job);
}

static status publish_as_user(struct table_restore *r)
{
    const struct ddl *d = r->d;
    size_t            mark = catalog_change_mark(d->v);
    struct actor      system = ddl_act_as(d, r->plan->role_oid);
    status            st = restore_publish(r);

    if (st_ok(st))
        st = row_types_follow(d, mark);
    if (st_ok(st))
        st = journal_note(d->c, mark, "RESTORE TABLE", false);
    ddl_act_again(d, system);
    return st;
}

static status publish(struct table_restore *r, struct job_step *step)
{
    struct txn *txn = r->d->c->txn;
    uint64_t    wait_us =
        MIN((r->plan->attempts + UINT64_C(1)) * LOCK_WAIT_US, (uint64_t)LOCK_WAIT_MAX_US);
    txn_savepoint_id start;
    status           st;

    TRY_RETURN(txn_savepoint(txn, &start));
    txn_set_lock_timeout(txn, wait_us);
    st = publish_as_user(r);
    if (st_ok(st)) {
        struct history_pin p = pin_of(r, step->job);

        catalog_guard_copy(r->d->v, &p, false);
        end(r->d, step->job);
        return STATUS_OK;
    }
    if (r->has_mismatch) { /* the job runner would treat this code as transient */
        job_revert(step->job, st, r->d->a);
    } else if (status_code(st) == ST_LOCK_NOT_AVAILABLE) {
        r->plan->attempts++;
        step->pause_us = MIN(4 * wait_us, (uint64_t)LOCK_WAIT_MAX_US);
    } else {
        return st;
    }
    st_clear(st);
    return txn_rollback_to(txn, start);
}

static status advance(struct table_restore *r, struct job_step *step)
{
    TRY_RETURN(open_past(r));
    if (r->plan->began == 0)
        r->plan->began = MAX(hlc_make(step->job->created_us, 0), r->plan->time);
    if (r->plan->n_table_oids == 0)
        TRY_RETURN(read_members(r, &step->job->table_oid, 1));
    else if (r->plan->has_rows)
        TRY_RETURN(read_members(r, r->plan->table_oids, r->plan->n_table_oids));
    TRY_RETURN(pin(r, step->job, JOB_PIN_US));
    return r->plan->has_rows ? publish(r, step) : copy_chunks(r, step);
}

/* An erasure waits for the pin, so the copy is removed one step before the pin. */
static status revert(const struct table_restore *r, job_record *job)
{
    uint64_t last = r->plan->storage_id + MAX(r->plan->n_table_oids, (size_t)1) - 1;

    if (!r->plan->is_cleared) {
        r->plan->is_cleared = true;
        r->plan->key.len = 0;
        TRY_RETURN(job_move_checkpoint(r->d->c->txn, job, SLICE_EMPTY));
        return txn_delete_range(r->d->c->txn, online_prefix(r->d->a, r->plan->storage_id, 0),
                                key_prefix_end(r->d->a, online_prefix(r->d->a, last, 0)));
    }
    end(r->d, job);
    return history_unpin(catalog_view_txns(r->d->v), pin_holder(r->d, job));
}

/* A recovery of the job's range may have lost its last steps. */
static bool is_published(const struct table_restore *r)
{
    for (size_t i = 0; i < MAX(r->plan->n_table_oids, (size_t)1); i++)
        if (catalog_table_of_storage(r->d->v, r->plan->storage_id + i) != NULL)
            return true;
    return false;
}

static status run_step(struct table_restore *r, struct job_step *step)
{
    TRY_RETURN(catalog_view_validate(r->d->v));
    if (!is_published(r))
        return step->job->state == JOB_REVERTING ? revert(r, step->job) : advance(r, step);
    step->job->error.len = 0;
    end(r->d, step->job);
    return history_unpin(catalog_view_txns(r->d->v), pin_holder(r->d, step->job));
}

/* A step has no client, so its warnings go to the job record. Those of the dry run are omitted,
 * because the client has already received them. */
struct stepping {
    struct sql_context              c;
    struct ddl                      d;
    struct catalog_restore_warnings warnings;
    struct table_restore            r;
};

static void keep_warning(struct sql_context *c, const char *severity, status st)
{
    struct stepping *x = CONTAINER_OF(c, struct stepping, c);

    if (x->r.is_rederiving && c->frame == NULL &&
        ddl_equal(severity, "WARNING")) /* not those of functions */
        catalog_restore_warn(&x->warnings, x->d.a, status_message(st));
    st_clear(st);
}

status restore_step(const struct ddl *d, struct job_step *step)
{
    struct stepping      *x = ARENA_NEW(d->a, struct stepping);
    struct table_restore *r = &x->r;
    ProtobufCMessage     *m;
    status                st;

    TRY_RETURN(message_from_row(&linera__restore__restore__descriptor,
                                pb_slice(step->job->checkpoint), "the checkpoint of a restore",
                                d->a, &m));
    *x = (struct stepping){.c = *d->c, .d = *d, .r = {.d = &x->d, .plan = (table_restore_plan *)m}};
    x->c.notice = keep_warning;
    x->d.c = &x->c;
    st = run_step(r, step);
    close_past(r);
    if (step->job->state == JOB_SUCCEEDED) {
        step->job->warnings = x->warnings.texts;
        step->job->n_warnings = x->warnings.count;
    }
    step->job->checkpoint = pb_bytes(message_pack(m, d->a));
    return st;
}

/* lib/backup/restore.c: the job that restores from a backup: how it starts, and its steps.
 *
 *     copy a chunk ... -> publish -> change the cluster's settings -> succeeded
 *     before publishing, after an error or a cancel: clear the rows -> failed, cancelled
 *
 * sql/ddl/restore/catalog_restore.h does the work on the catalog. The start and the steps run on
 * a worker: the one that has the source open. */
#include "backup/restore.h"

#include "backup/job_event.h"
#include "base/codec.h"
#include "base/format.h"
#include "cluster/membership.h"
#include "env/store_thread.h"
#include "hlc/time_text.h"
#include "jobs/supersede.h"
#include "range/keys.h"
#include "sql/catalog/cache/recovery.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/catalog/placement/placement.h"
#include "sql/table/table_build.h"

enum {
    SYSTEM_RESTORE_SPEC = 0x54, /* <job id>. Formats: docs/reference/formats.md */
    /* Each replica must apply a chunk before the commits that follow it. */
    LOGGED_CHUNK_SIZE = 1 << 20,
    TINY_CHUNK_SIZE = 400,
    PAUSE_US = 500 * 1000, /* a job that is idle for longer is soon adopted */
    /* How long publishing may block others with its lock requests. It grows with each attempt. */
    LOCK_WAIT_US = 50 * 1000,
    LOCK_WAIT_MAX_US = 1000 * 1000,
    START_LOCK_WAIT_US = 10 * 1000 * 1000,
};

/* ---- records ---- */

static slice spec_key(struct arena *a, uint64_t job)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_system(&key);
    buf_put_u8(&key, SYSTEM_RESTORE_SPEC);
    buf_put_ordered_u64(&key, job);
    return arena_copy(a, buf_slice(&key));
}

static status read_spec(struct txn *t, struct arena *a, uint64_t job, restore_spec **out)
{
    ProtobufCMessage *m;
    slice             value;
    bool              found;

    TRY_RETURN(txn_get(t, spec_key(a, job), a, &value, &found));
    if (!found)
        return status_new(ST_CORRUPT, "the restore request of job %llu is missing",
                          (unsigned long long)job);
    TRY_RETURN(message_from_row(&linera__backup__restore_spec__descriptor, value,
                                "the request of a restore", a, &m));
    *out = (restore_spec *)m;
    return STATUS_OK;
}

static struct catalog_restore_plan plan_of(const restore_progress *p)
{
    return (struct catalog_restore_plan){p->first_id, p->id_count,      p->fingerprint, p->table,
                                         p->key_id,   pb_slice(p->key), p->has_rows,    0};
}

static void note_plan(restore_progress *p, const struct catalog_restore_plan *plan)
{
    p->first_id = plan->first_id;
    p->id_count = plan->id_count;
    p->fingerprint = plan->fingerprint;
    p->table = plan->table;
    p->key_id = plan->key_id;
    p->key = pb_bytes(plan->key);
    p->has_rows = plan->has_rows;
}

/* ---- sources that stay open between steps ---- */

static void keep_source(struct backups *b, uint64_t job, struct backup_source *s)
{
    backup_source_close(umap_put(&b->backup_sources, job, s));
}

void backup_restore_close(struct backups *b)
{
    uint64_t job;
    void    *s;

    for (size_t pos = 0; umap_next(&b->backup_sources, &pos, &job, &s);)
        backup_source_close(s);
    umap_deinit(&b->backup_sources);
}

/* ---- starting ---- */

struct starting {
    struct backups                      *b;
    const struct backup_restore_request *request;
    uint64_t                             cluster_id;
    restore_spec                         spec;
    struct backup_source                *source;
    uint64_t                             size;
    job_record                           job; /* without its strings */
};

/* The start of a job's description. */
static const char *describe_target(struct arena *a, const struct backup_source *s)
{
    return arena_printf(a, "restore %s from ", catalog_restore_subject(s->restorer));
}

static status make_job(struct sql_context *c, struct arena *a, void *arg)
{
    struct starting            *x = arg;
    struct catalog_restore_plan plan;
    restore_progress            progress;
    job_record                 *job;
    const char                 *text =
        arena_printf(a, "%s%s" BACKUP_RESTORE_TIME_MARK "%s */", describe_target(a, x->source),
                     x->spec.url, hlc_to_text(a, restore_point_time(x->source->point)));

    TRY_RETURN(catalog_restore_begin(x->source->restorer, c, a, &plan));
    TRY_RETURN(job_new(c->env, x->b->txns, a, BACKUP_RESTORE_JOB_KIND, slice_cstr(text), &job));
    linera__backup__restore_progress__init(&progress);
    note_plan(&progress, &plan);
    progress.last_reader = job->node;
    job->phase = arena_strdup(a, "copying rows");
    job->total = x->size;
    job->checkpoint = pb_bytes(message_pack(&progress.base, a));
    x->job = (job_record){.id = job->id, .kind = x->job.kind, .node = job->node};
    TRY_RETURN(txn_put(c->txn, spec_key(a, job->id), message_pack(&x->spec.base, a)));
    return job_write(c->env, c->txn, a, job);
}

static char *or_empty(struct arena *a, const char *text)
{
    return arena_strdup(a, text != NULL ? text : "");
}

/* The object may have been dropped before that restore point, or be in another backup. */
static status name_restore_point(status st, const struct restore_point *m, struct arena *a)
{
    SCOPED(buf) struct buf time = {.heap = arena_heap(a)};

    format_time_us(&time, hlc_wall_us(restore_point_time(m)));
    return status_hint(st,
                       "That is as of %s, from backup %016llx. Choose another restore point with "
                       "--as-of or --backup.",
                       buf_cstr(&time), (unsigned long long)restore_point_backup(m)->id);
}

STORE_THREAD_CALL(status, restore_check_space, (struct backups *, b),
                  (const struct backup_source *, s), (uint64_t, size));

static status start(struct backups *b, void *starting)
{
    SCOPED(arena) struct arena          *a = arena_new(env_heap(b->env), NULL);
    struct starting                     *x = starting;
    const struct backup_restore_request *q = x->request;
    const char *const                    names[] = {q->point.database, q->point.table, q->into};
    struct restore_point_request         point = q->point;
    struct objstore                     *store;
    slice                                packed_plan;
    status                               st;

    x->b = b;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (names[i] != NULL && names[i][0] == '\0')
            return status_new(ST_INVALID_PARAMETER_VALUE, "a name cannot be empty");
    if (q->is_isolated && q->is_linked)
        return status_new(ST_INVALID_PARAMETER_VALUE, "--isolated and --linked exclude each other");
    TRY_RETURN(backups_open_store(b, q->url, OBJSTORE_WRITER, &store));
    point.into_cluster = x->cluster_id;
    st = restore_point_resolve(b->env, store, &point, a, &packed_plan);
    if (!st_ok(st)) {
        objstore_close(store);
        return st;
    }
    linera__backup__restore_spec__init(&x->spec);
    x->spec.url = arena_strdup(a, objstore_url(store));
    x->spec.packed_plan = pb_bytes(packed_plan);
    x->spec.database = or_empty(a, q->point.database);
    x->spec.table = or_empty(a, q->point.table);
    x->spec.into = or_empty(a, q->into);
    x->spec.without_placement = q->without_placement;
    x->spec.is_isolated = q->is_isolated;
    x->spec.is_linked = q->is_linked;
    x->spec.role = or_empty(a, q->role);
    st = backup_source_open(b, store, &x->spec, &x->source);
    if (status_code(st) == ST_UNDEFINED_TABLE || status_code(st) == ST_UNDEFINED_DATABASE)
        return name_restore_point(st, x->source->point, a);
    TRY_RETURN(st);
    x->size = backup_source_size(x->source, a);
    TRY_RETURN(VIA_STORE_THREAD(restore_check_space)(b->root, x->source, x->size));
    return background_run(b->background,
                          &(struct background_options){.isolation = TXN_READ_COMMITTED,
                                                       .lock_timeout_us = START_LOCK_WAIT_US},
                          make_job, x);
}

status backup_restore_start(struct backups *b, const struct backup_restore_request *request,
                            uint64_t *job_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    struct starting             x = {.request = request,
                                     .cluster_id = get_u64be(cluster_id(b->cluster)),
                                     .job.kind = arena_strdup(a, BACKUP_RESTORE_JOB_KIND)};
    status                      st =
        backups_run_on(b, workers_choose(b->sql, umap_count(&b->backup_sources)), start, &x);

    if (!st_ok(st)) {
        backup_source_close(x.source);
        return st;
    }
    keep_source(b, x.job.id, x.source);
    job_runner_run(b->jobs, &x.job);
    *job_id = x.job.id;
    return STATUS_OK;
}

/* ---- the steps ---- */

struct stepping {
    struct backups       *b;
    struct job_step      *step;
    struct backup_source *source; /* NULL: it is not open */
    bool                  has_ended;
    enum job_state        end_state;
    /* Of one attempt. */
    struct sql_context   *c;
    struct arena         *a;
    job_record           *job;
    restore_progress     *progress;
};

static void set_phase(struct stepping *x, const char *phase)
{
    x->job->phase = arena_strdup(x->a, phase);
}

static status end(struct stepping *x)
{
    set_phase(x, "");
    job_end(x->job);
    x->has_ended = true;
    x->end_state = x->job->state;
    return STATUS_OK;
}

/* Consumes `why`. The checkpoint is unchanged. */
static void wait_for_backup(struct stepping *x, status why)
{
    set_phase(x, arena_printf(x->a, "stalled: %s", status_message(why)));
    x->job->is_stalled = true;
    x->step->pause_us = PAUSE_US;
    st_clear(why);
}

/* The next live node, round-robin; it may be this one. */
static uint64_t next_node(const struct cluster *c)
{
    struct cluster_node n = {.id = cluster_self(c)};

    while ((cluster_next_node(c, n.id, &n) || cluster_next_node(c, 0, &n)) &&
           n.id != cluster_self(c) && !n.live)
        continue;
    return n.id;
}

STORE_THREAD_CALL(uint64_t, next_node, (const struct cluster *, c));

/* Another node may see a different directory under the path, or have other prefixes and
 * credentials. So only the node that last read the backup can conclude that it is damaged. Other
 * nodes pass the job on. */
static status open_source(struct stepping *x)
{
    struct objstore *store;
    restore_spec    *spec;
    status           st;

    ASSERT(x->source == NULL);
    TRY_RETURN(read_spec(x->c->txn, x->a, x->job->id, &spec));
    st = backups_open_store(x->b, spec->url, OBJSTORE_WRITER, &store);
    if (st_ok(st))
        st = backup_source_open(x->b, store, spec, &x->source);
    if (st_ok(st))
        return STATUS_OK;
    backup_source_close(x->source);
    x->source = NULL;
    if (status_code(st) == ST_CANCELLED ||
        (!objstore_error_is_temporary(st) && x->progress->last_reader == x->job->node))
        return st;
    if (status_code(st) != ST_CONNECTION_FAILURE)
        x->job->node = VIA_STORE_THREAD(next_node)(x->b->root->cluster);
    wait_for_backup(x, st);
    return STATUS_OK;
}

static status copy_chunk(struct stepping *x)
{
    struct catalog_restore_plan plan = plan_of(x->progress);
    uint64_t                    size;
    bool                        writes_files = false;

    ASSERT(!x->progress->has_rows);
    ASSERT(x->job->state != JOB_REVERTING);
    if (!x->b->tiny_chunks)
        TRY_RETURN(txn_expect_bulk(x->c->txn, true, &writes_files));
    TRY_RETURN(catalog_restore_copy(x->source->restorer, x->c, x->a, &plan,
                                    x->b->tiny_chunks ? TINY_CHUNK_SIZE
                                    : writes_files    ? table_chunk_size(x->c)
                                                      : LOGGED_CHUNK_SIZE,
                                    &size));
    note_plan(x->progress, &plan);
    TRY_RETURN(job_move_checkpoint(
        x->c->txn, x->job,
        plan.storage_id != 0
            ? placement_checkpoint_key(x->c->catalog, x->a, plan.storage_id, plan.key)
            : SLICE_EMPTY));
    x->job->done += size;
    x->job->total = plan.has_rows ? x->job->done : MAX(x->job->total, x->job->done);
    x->step->is_throttled = !writes_files && !x->step->is_quiet;
    set_phase(x, plan.has_rows ? "publishing" : "copying rows");
    return STATUS_OK;
}

static bool has_target(const void *target, const job_record *earlier)
{
    return slice_starts_with(slice_cstr(earlier->description), slice_cstr(target));
}

static status publish_all(struct stepping *x)
{
    struct catalog_restore_plan     plan = plan_of(x->progress);
    struct catalog_restore_warnings warnings = {0};
    restore_spec                   *spec;

    ASSERT(x->progress->has_rows); /* nothing is visible before all rows are there */
    ASSERT(!x->progress->is_published);
    ASSERT(x->job->state != JOB_REVERTING);
    TRY_RETURN(read_spec(x->c->txn, x->a, x->job->id, &spec));
    TRY_RETURN(
        catalog_restore_publish(x->source->restorer, x->c, x->a, &plan, spec->role, &warnings));
    if (catalog_restore_is_cluster(x->source->restorer))
        TRY_RETURN(restore_extras(x->b, x->c, x->a, x->source, x->progress));
    TRY_RETURN(txn_delete(x->c->txn, spec_key(x->a, x->job->id)));
    /* Otherwise an earlier attempt would restore the objects again once they are dropped or
     * renamed. */
    TRY_RETURN(
        job_supersede(x->c->env, x->b->txns, x->job, has_target, describe_target(x->a, x->source)));
    x->job->warnings = warnings.texts;
    x->job->n_warnings = warnings.count;
    x->progress->is_published = true;
    x->progress->without_placement = spec->without_placement;
    set_phase(x, "changing settings");
    return x->progress->n_settings == 0 ? end(x) : STATUS_OK;
}

static status publish(struct stepping *x)
{
    uint64_t wait_us =
        MIN((x->progress->attempts + UINT64_C(1)) * LOCK_WAIT_US, (uint64_t)LOCK_WAIT_MAX_US);
    txn_savepoint_id start;
    status           st;

    TRY_RETURN(txn_savepoint(x->c->txn, &start));
    txn_set_lock_timeout(x->c->txn, wait_us);
    st = publish_all(x);
    if (status_code(st) != ST_LOCK_NOT_AVAILABLE)
        return st;
    st_clear(st);
    x->progress->attempts++;
    x->step->pause_us = MIN(4 * wait_us, (uint64_t)PAUSE_US);
    set_phase(x, "waiting for locks");
    x->job->is_stalled = wait_us == LOCK_WAIT_MAX_US; /* after about twenty seconds */
    return txn_rollback_to(x->c->txn, start);
}

STORE_THREAD_CALL(status, restore_settings, (struct backups *, b), (struct arena *, a),
                  (const restore_progress *, progress),
                  (struct catalog_restore_warnings *, warnings));

/* The objects are published, so it is too late to cancel. */
static status finish(struct stepping *x)
{
    struct catalog_restore_warnings warnings = {x->job->warnings, x->job->n_warnings};

    TRY_RETURN(VIA_STORE_THREAD(restore_settings)(x->b->root, x->a, x->progress, &warnings));
    x->job->warnings = warnings.texts;
    x->job->n_warnings = warnings.count;
    x->job->error.len = 0;
    return end(x);
}

static status undo(struct stepping *x)
{
    struct catalog_restore_plan plan = plan_of(x->progress);

    ASSERT(!x->progress->is_published); /* tables use that storage */
    TRY_RETURN(catalog_restore_clear(x->c->txn, x->a, &plan));
    TRY_RETURN(txn_delete(x->c->txn, spec_key(x->a, x->job->id)));
    return end(x);
}

static status advance(struct stepping *x)
{
    struct catalog_restore_plan plan = plan_of(x->progress);
    bool                        is_published = x->progress->is_published;

    if (!is_published) /* a recovery of the job's range may have lost its last steps */
        TRY_RETURN(
            catalog_uses_storage(x->b->catalog, plan.first_id, plan.id_count, 0, &is_published));
    if (is_published)
        return finish(x);
    if (x->job->state == JOB_REVERTING)
        return undo(x);
    if (x->source == NULL)
        TRY_RETURN(open_source(x));
    if (x->source == NULL)
        return STATUS_OK;
    x->progress->last_reader = x->job->node;
    return x->progress->has_rows ? publish(x) : copy_chunk(x);
}

static status step_in(struct sql_context *c, struct arena *a, void *arg)
{
    struct stepping  *x = arg;
    ProtobufCMessage *m;

    TRY_RETURN(job_step_begin(x->step, c->txn, a));
    *x = (struct stepping){x->b, x->step, x->source, .c = c, .a = a, .job = x->step->job};
    TRY_RETURN(message_from_row(&linera__backup__restore_progress__descriptor,
                                pb_slice(x->job->checkpoint), "the checkpoint of a restore", a,
                                &m));
    x->progress = (restore_progress *)m;
    x->job->is_stalled = false;
    job_revert_after_loss(x->b->txns, x->job, a);
    TRY_RETURN(advance(x));
    x->job->checkpoint = pb_bytes(message_pack(m, a));
    return job_step_end(x->step, c->txn, a);
}

struct absence {
    struct stepping *x;
    status           why;
};

static status note_absence(struct sql_context *c, struct arena *a, void *arg)
{
    const struct absence *n = arg;

    TRY_RETURN(job_step_begin(n->x->step, c->txn, a));
    n->x->a = a;
    n->x->job = n->x->step->job;
    wait_for_backup(n->x, status_copy(n->why));
    return job_step_end(n->x->step, c->txn, a);
}

static status run_step(struct backups *b, void *stepping)
{
    struct stepping          *x = stepping;
    struct background_options o = {.isolation = TXN_READ_COMMITTED};
    status                    st;

    x->b = b;
    st = background_run(b->background, &o, step_in, x);
    x->has_ended = x->has_ended && st_ok(st);
    if (objstore_error_is_temporary(st) && x->source != NULL && x->source->is_unavailable) {
        struct absence n = {x, st};

        x->source->is_unavailable = false;
        st = background_run(b->background, &o, note_absence, &n);
        st_clear(n.why);
    }
    return st;
}

status backup_restore_step(void *ctx, struct job_step *step)
{
    struct backups *b = ctx;
    struct stepping x = {.step = step, .source = umap_remove(&b->backup_sources, step->id)};
    struct env     *thread = x.source != NULL ? x.source->env : workers_choose(b->sql, step->id);
    status          st = backups_run_on(b, thread, run_step, &x);

    if (x.has_ended)
        backups_emit_end_event(b->cluster, step->id, BACKUP_RESTORE_JOB_KIND, x.end_state);
    if (x.source == NULL || st == STATUS_NO_DATA || x.has_ended || env_cancelled(b->env))
        backup_source_close(x.source);
    else
        keep_source(b, step->id, x.source);
    return st;
}

/* Flushes memtables to tables of level 0. Also has the functions that write table files. */
#include <inttypes.h>

#include "base/assert.h"
#include "base/log.h"
#include "env/request.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/sstable/table_writer.h"

enum {
    COLUMN_ROWS_LEAST = 32,
    SMALL_TABLE_SIZE = 1 << 20, /* tables this small have few rows, as in simulation */
    OUTPUT_SIZE = 1 << 20,
    RETRY_US = 1000 * 1000,
    FAILURES_MAX = 30,
    STRIPES_PER_TABLE = 8,
    STRIPE_SIZE_MAX = 4 << 20,
};

/* ---- files ---- */

/* The ballast covers only one table. A trim has priority, because it is certain to return the
 * space. */
static bool MAY_YIELD spend_ballast(struct table_file *f, status *st, uint64_t bytes)
{
    return (f->use == TABLE_FREES_SPACE ||
            (f->use == TABLE_FREES_LOG && !f->lsm->trim.is_running)) &&
           durable_spend_ballast(f->lsm->log, st, bytes);
}

status table_file_open(struct lsm *l, enum table_use use, struct table_file *f)
{
    uint64_t number = version_set_new_number(&l->set);
    status   st;

    *f = (struct table_file){
        .lsm = l, .number = number, .path = lsm_table_path(l, number), .use = use};
    if (use == TABLE_ADDS_DATA)
        TRY_RETURN(durable_fill_ballast(l->log, ENV_POOL_WRITE));
    if (l->keyring != NULL) {
        f->key = keyring_new_seal(l->keyring, l->base.env);
        TRY_RETURN(table_cipher(l->keyring, l->heap, number, &f->key, &f->cipher));
    }
    do
        st = env_file_open_on(l->base.env, f->path, ENV_WRITE | ENV_CREATE | ENV_TRUNCATE,
                              ENV_POOL_WRITE, &f->file);
    while (spend_ballast(f, &st, 0));
    return st;
}

uint32_t lsm_column_rows_least(const struct lsm *l)
{
    const struct engine_columns *c = &l->base.columns;

    if (!c->is_allowed || c->is_off || !l->base.history.is_separate)
        return 0;
    return l->picker.options.table_size < SMALL_TABLE_SIZE ? 2 : COLUMN_ROWS_LEAST;
}

struct table_options table_file_options(const struct table_file *f)
{
    uint64_t stripe_size = f->lsm->picker.options.table_size / STRIPES_PER_TABLE + 1;

    return (struct table_options){.number = f->number,
                                  .stripe_size =
                                      f->lsm->base.history.is_separate
                                          ? (uint32_t)MIN(stripe_size, (uint64_t)STRIPE_SIZE_MAX)
                                          : 0,
                                  .column_rows_least = lsm_column_rows_least(f->lsm),
                                  .bars_field_zero = f->lsm->base.columns.bars_field_zero,
                                  .has_groups = f->lsm->base.columns.allows_groups,
                                  .created_us = env_wall_us(f->lsm->base.env),
                                  .compression = COMPRESSION_LZ4,
                                  .cipher = f->cipher,
                                  .key = f->key};
}

static status write_bytes(struct table_file *f, struct buf *bytes)
{
    status st;

    if (bytes->size == 0)
        return STATUS_OK;
    do
        st = env_file_write_at(f->file, bytes->data, bytes->size, f->offset, ENV_POOL_WRITE);
    while (spend_ballast(f, &st, bytes->size));
    TRY_RETURN(st);
    env_file_write_back(f->file, f->offset, bytes->size, ENV_POOL_WRITE);
    f->offset += bytes->size;
    buf_reset(bytes);
    return STATUS_OK;
}

static void write_main(UNUSED struct env *env, void *file)
{
    struct table_file *f = file;

    f->write_status = write_bytes(f, &f->behind);
}

static status await_write(struct table_file *f)
{
    if (f->write_fiber != NULL)
        fiber_join(f->write_fiber);
    f->write_fiber = NULL;
    return st_ok(f->write_status) ? STATUS_OK : status_copy(f->write_status);
}

status table_file_write(struct table_file *f, struct buf *bytes)
{
    TRY_RETURN(await_write(f));
    return write_bytes(f, bytes);
}

status table_file_write_behind(struct table_file *f, struct buf *bytes)
{
    struct buf full = *bytes;

    TRY_RETURN(await_write(f));
    TRY_RETURN(env_spawn_service(f->lsm->base.env, "table write", write_main, f, &f->write_fiber));
    *bytes = f->behind;
    f->behind = full;
    env_yield(f->lsm->base.env); /* lets the write start */
    return STATUS_OK;
}

status table_file_finish(struct table_file *f)
{
    TRY_RETURN(env_file_sync(f->file, ENV_POOL_WRITE));
    table_file_close(f);
    return STATUS_OK;
}

status table_file_use_ephemeral_key(struct table_file *f)
{
    struct lsm *l = f->lsm;

    if (l->ephemeral_keys == NULL)
        l->ephemeral_keys = keyring_new_ephemeral(l->base.env);
    cipher_free(f->cipher);
    f->cipher = NULL;
    f->key = keyring_new_seal(l->ephemeral_keys, l->base.env);
    return table_cipher(l->ephemeral_keys, l->heap, f->number, &f->key, &f->cipher);
}

void table_file_close(struct table_file *f)
{
    ASSERT(f->write_fiber == NULL && st_ok(f->write_status));
    buf_deinit(&f->behind);
    env_file_close(f->file);
    cipher_free(f->cipher);
    heap_free(f->path);
    *f = (struct table_file){.number = f->number, .key = f->key}; /* for lsm_meta_of() */
}

void table_file_abandon(struct table_file *f)
{
    if (f->path == NULL)
        return;
    st_clear(await_write(f));
    st_clear(f->write_status);
    buf_deinit(&f->behind);
    env_file_close(f->file);
    lsm_unlink_table(f->lsm, f->number, ENV_INLINE);
    cipher_free(f->cipher);
    heap_free(f->path);
    *f = (struct table_file){0};
}

struct table_meta lsm_meta_of(const struct table_file *f, uint32_t level,
                              const struct table_properties *p)
{
    return (struct table_meta){.number = f->number,
                               .seal = f->key,
                               .size = p->file_size,
                               .copy_size = p->copy_size,
                               .level = level,
                               .least = p->least_key,
                               .greatest = p->greatest_key,
                               .greatest_open = p->clears > 0 && p->greatest_ts == UINT64_MAX,
                               .ts_min = p->ts_min,
                               .ts_max = p->ts_max,
                               .entries = p->entries,
                               .keys = p->keys,
                               .tombstones = p->tombstones,
                               .cleared = p->cleared,
                               .clears = p->clears,
                               .raw_size = p->raw_key_size + p->raw_value_size,
                               .created_us = p->created_us};
}

/* ---- the job ---- */

/* Encodes a memtable view on another thread; each run produces some output. Allocated in the
 * engine's heap, which frees the malloc memory if the node is destroyed first. */
struct flush_job {
    struct heap_foreign     foreign; /* the cursor and the writer */
    struct memtable_view    view;
    struct clear_set       *hidden; /* keys that newer memtables clear are not written */
    struct gc_map           gc;     /* a copy of the thresholds */
    struct lsm_cursor      *cursor;
    hlc_ts                  last_ts; /* of the entry before the cursor */
    struct table_writer    *writer;
    struct table_properties properties;
    bool                    is_begun, is_done, is_empty;
};

/* Copies no thresholds if a memtable clears a version, which may be the one that makes others
 * garbage. */
static void copy_thresholds(const struct lsm *l, struct gc_map *out)
{
    bool has_cleared = l->memtable->has_cleared;

    *out = (struct gc_map){.heap = l->heap};
    LIST_FOR_EACH (it, &l->waiting)
        has_cleared = has_cleared || CONTAINER_OF(it, struct memtable, link)->has_cleared;
    for (size_t i = 0; i < l->set.gc.count && !has_cleared; i++)
        gc_map_raise(out, &l->set.gc.spans[i]);
}

static void free_parts(struct heap_foreign *f)
{
    struct flush_job *j = CONTAINER_OF(f, struct flush_job, foreign);

    if (j->cursor != NULL)
        j->cursor->ops->close(j->cursor);
    table_writer_free(j->writer);
}

static struct flush_job *job_new(struct lsm *l, struct memtable *m)
{
    struct flush_job *j = heap_must_alloc(l->heap, 1, sizeof *j);

    j->foreign.close = free_parts;
    heap_attach(l->heap, &j->foreign);
    memtable_view_take(m, &j->view);
    /* These range tombstones are in the log, which install() syncs. */
    j->hidden = lsm_clears_since(l, &m->link);
    copy_thresholds(l, &j->gc);
    return j;
}

static void job_free(struct flush_job *j)
{
    heap_foreign_close(&j->foreign);
    gc_map_deinit(&j->gc);
    clear_set_unref(j->hidden);
    memtable_view_release(&j->view);
    heap_free(j);
}

/* Must be called for every entry, in order. */
static bool is_garbage(struct flush_job *j, struct lsm_cursor *c)
{
    hlc_ts covered = j->last_ts;

    j->last_ts = c->entry.ts;
    return memtable_cursor_is_covered(c) && covered <= gc_map_at(&j->gc, c->entry.key);
}

static void flush_step(void *arg)
{
    struct flush_job  *j = arg;
    struct lsm_cursor *c = j->cursor;
    status             st = STATUS_OK; /* a memtable's cursor never fails */

    if (!j->is_begun)
        st = c->ops->first(c);
    j->is_begun = true;
    for (; c->valid && table_writer_output(j->writer)->size < OUTPUT_SIZE; st = c->ops->next(c)) {
        if (!is_garbage(j, c) && !clear_set_covers(j->hidden, c->entry.key))
            table_writer_add(j->writer, &c->entry);
    }
    ASSERT(st_ok(st));
    if (c->valid)
        return;
    j->is_done = true;
    j->is_empty = table_writer_is_empty(j->writer) && j->view.clears == NULL;
    if (j->is_empty)
        return;
    for (size_t i = 0; j->view.clears != NULL && i < j->view.clears->count; i++)
        table_writer_add_clear(j->writer, &j->view.clears->items[i]);
    table_writer_finish(j->writer, &j->properties);
    j->properties.file_size = table_writer_size(j->writer);
}

static status run_job(struct lsm *l, struct flush_job *j, struct table_file *f)
{
    while (!j->is_done) {
        env_offload(l->base.env, ENV_POOL_CPU, flush_step, j);
        TRY_RETURN(table_file_write(f, table_writer_output(j->writer)));
    }
    return j->is_empty ? STATUS_OK : table_file_finish(f);
}

/* ---- the flush ---- */

static void put_applied(struct manifest_edit *e, const struct memtable *m)
{
    size_t   pos = 0;
    uint64_t range_id;
    void    *index;

    while (umap_next(&m->applied, &pos, &range_id, &index))
        manifest_edit_set_applied(e, range_id, *(const uint64_t *)index);
}

/* Add the table, and the state that goes with it, to the manifest durably. After that the engine
 * does not need the log before the memtable's end. */
static status install(struct lsm *l, struct memtable *m, const struct table_meta *meta)
{
    struct manifest_edit e;
    status               st;

    manifest_edit_init(&e, l->heap);
    if (meta != NULL)
        manifest_edit_add(&e, meta);
    put_applied(&e, m);
    e.log_sequence = m->sequence_end;
    TRY(st, env_sync_dir(l->base.env, l->path, ENV_POOL_WRITE), out);
    TRY(st, durable_commit(l->log, SLICE_EMPTY, true), out);
    l->is_installing = true;
    TRY(st, lsm_edit_freeing(l, &e), out);
    durable_free_before(l->log, m->sequence_end);
out:
    manifest_edit_deinit(&e);
    return st;
}

static status write_table(struct lsm *l, struct memtable *m)
{
    struct flush_job *j = job_new(l, m);
    struct table_file f = {0};
    bool              frees =
        j->hidden != NULL || m->clears != NULL || lsm_is_freeing(l) || durable_is_starved(l->log);
    struct table_options options;
    struct table_meta    meta;
    status               st;

    if (frees)
        durable_begin_ballast_use(l->log);
    TRY(st, table_file_open(l, frees ? TABLE_FREES_LOG : TABLE_MOVES_DATA, &f), out);
    j->cursor = memtable_cursor_open(&j->view, 0, NULL);
    options = table_file_options(&f);
    options.column_rows_least = 0; /* its rows are the hottest, and are soon rewritten */
    j->writer = table_writer_new(&options);
    TRY(st, run_job(l, j, &f), out);
    if (!j->is_empty)
        meta = lsm_meta_of(&f, 0, &j->properties);
    metric_add(&l->metrics.flush_bytes, j->is_empty ? 0 : j->properties.file_size);
    metric_set(&l->base.metrics.checkpoint_bytes, j->is_empty ? 0 : (int64_t)meta.size);
    st = install(l, m, j->is_empty ? NULL : &meta);
    if (!st_ok(st) && !j->is_empty && lsm_is_orphan(l, f.number, false))
        lsm_unlink_table(l, f.number, ENV_INLINE);
out:
    table_file_abandon(&f);
    job_free(j);
    if (frees)
        durable_end_ballast_use(l->log);
    return st;
}

/* Flushes the oldest immutable memtable. It leaves the list once its table is installed. */
static status flush_one(struct lsm *l)
{
    struct memtable *m = CONTAINER_OF(l->waiting.prev, struct memtable, link);
    status           st = memtable_is_empty(m) ? install(l, m, NULL) : write_table(l, m);

    l->is_installing = false;
    if (m->clears != NULL) /* a trim may have missed them meanwhile */
        l->trim.is_wanted = true;
    if (!st_ok(st))
        return st;
    list_remove(&m->link);
    l->waiting_count--;
    l->flushes++;
    metric_add(&l->metrics.flushes, 1);
    memtable_unref(m);
    DCHECK(lsm_check(l));
    metric_add(&l->base.metrics.checkpoints, 1);
    env_broadcast(l->base.env, &l->idle);
    lsm_start_compaction(l);
    return STATUS_OK;
}

/* Stops the store if flushes keep failing for a reason other than a full disk. Otherwise memtables
 * would grow without limit. */
static void note_failure(struct lsm *l, status st)
{
    log_error(env_log(l->base.env), "could not write a table", kv_status(st));
    l->flush_failures++;
    metric_add(&l->metrics.flush_failures, 1);
    l->flush_failures_running++;
    if (l->flush_failures_running >= FAILURES_MAX && status_code(st) != ST_DISK_FULL)
        durable_stop(l->log, status_copy(st));
    if (status_code(st) == ST_DISK_FULL)
        lsm_start_trim(l);
    env_broadcast(l->base.env, &l->idle);
}

/* Retries after a failure. Nothing is lost while the data is in the log. */
static void flush_fiber(struct env *env, void *arg)
{
    struct lsm *l = arg;

    while (!list_empty(&l->waiting) && l->base.state != ENGINE_STOPPED) {
        status st = flush_one(l);

        st_clear(l->flush_error);
        l->flush_error = st;
        if (st_ok(st))
            l->flush_failures_running = 0;
        else
            note_failure(l, st);
        durable_regain_ballast(l->log);
        if (st_ok(st))
            continue;
        if (l->is_closing)
            break;
        st_clear(env_sleep_us(env, RETRY_US));
    }
    l->is_flushing = false;
    env_broadcast(env, &l->idle);
}

void lsm_start_flush(struct lsm *l)
{
    status st;

    if (l->is_flushing || list_empty(&l->waiting))
        return;
    l->is_flushing = true;
    st = env_spawn_service(l->base.env, "flush", flush_fiber, l, NULL);
    if (!st_ok(st)) {
        l->is_flushing = false;
        st_clear(st); /* the next rotation tries again */
    }
}

static void rotate(struct lsm *l)
{
    struct memtable *m = l->memtable;

    m->sequence_end = durable_applied(l->log);
    list_push_front(&l->waiting, &m->link);
    l->waiting_count++;
    l->rotations++;
    l->memtable = memtable_new(l->heap);
    l->memtable->sequence_first = m->sequence_end;
    DCHECK(lsm_check(l));
    lsm_start_flush(l);
}

void lsm_rotate(struct lsm *l)
{
    if (!memtable_is_empty(l->memtable) || umap_count(&l->memtable->applied) > 0)
        rotate(l);
}

void lsm_shorten_log(struct lsm *l)
{
    if (l->waiting_count == 0)
        rotate(l);
}

/* After a range deletion, the memtable may be far smaller than the log that it retains. */
void lsm_on_disk_full(struct lsm *l)
{
    struct engine_stats log = {0};

    lsm_start_trim(l);
    durable_stats(l->log, &log);
    if (l->waiting_count <= 1 &&
        (memtable_size(l->memtable) < log.log_size / 2 || durable_is_starved(l->log)))
        lsm_rotate(l);
}

status lsm_flush(struct lsm *l)
{
    uint64_t end, failures = l->flush_failures;

    lsm_rotate(l);
    end = l->rotations; /* not a log sequence: replicated batches have no record */
    while (l->rotations - l->waiting_count < end) {
        if (l->base.state == ENGINE_STOPPED)
            return status_new(ST_IO_ERROR, "the store has stopped");
        if (l->flush_failures > failures && !st_ok(l->flush_error))
            return status_copy(l->flush_error);
        lsm_start_flush(l);
        env_wait_uncancelled(l->base.env, &l->idle);
    }
    return durable_commit(l->log, SLICE_EMPTY, true); /* Raft logs are not in memtables */
}

/* Ingests a sorted file as one SSTable with a global timestamp. A thread of the pool validates the
 * blocks, seals them with this store's key, and builds the index and the filters. */
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/sorted_file_table.h"

enum { COMPARED_SIZE = 64 << 10 }; /* between two yields */

/* Allocated in the engine's heap, which frees the writer if the node is destroyed first. */
struct conversion {
    struct heap_foreign     foreign;
    slice                   file;
    struct table_writer    *writer; /* NULL: only validate the file */
    struct table_properties properties;
    status                  st;
};

static void free_writer(struct heap_foreign *f)
{
    table_writer_free(CONTAINER_OF(f, struct conversion, foreign)->writer);
}

static void convert(void *arg)
{
    struct conversion *c = arg;

    c->st = sorted_file_write_table(c->file, c->writer);
    if (st_ok(c->st) && c->writer != NULL)
        table_writer_finish(c->writer, &c->properties);
    if (status_code(c->st) == ST_CORRUPT) { /* that code would blame the store */
        status st = status_new(ST_INVALID_PARAMETER_VALUE, "%s", status_message(c->st));

        st_clear(c->st);
        c->st = st;
    }
}

static status write_table(struct lsm *l, struct conversion *c, struct table_file *f)
{
    status st = table_file_open(l, TABLE_ADDS_DATA, f);

    if (st_ok(st)) {
        struct table_options o = table_file_options(f);

        c->writer = table_writer_new(&o);
    }
    env_offload(l->base.env, ENV_POOL_CPU, convert, c);
    if (!st_ok(c->st)) {
        st_clear(st);
        return c->st;
    }
    TRY_RETURN(st);
    TRY_RETURN(table_file_write(f, table_writer_output(c->writer)));
    return table_file_finish(f);
}

/* The bounds of a flushed table span nearly all keys. By bounds alone, each file would land in level
 * 0, and be compacted through all levels. */
static void find_passable(struct lsm *l, const struct table_meta *meta, struct umap *out)
{
    SCOPED(buf) struct buf scratch = {.heap = l->heap};
    struct version        *v = version_ref(l->set.current);
    slice                  end = lsm_meta_end(meta, &scratch);
    bool                   touches = false;

    for (unsigned level = 0; level < LSM_LEVELS - 1; level++) {
        size_t first, count = version_overlaps(v, level, meta->least, end, &first);

        for (size_t i = first; i < first + count && !touches; i++) {
            touches = lsm_table_touches(l, v->levels[level].tables[i], meta);
            if (!touches)
                umap_put(out, v->levels[level].tables[i]->meta.number, l);
        }
    }
    version_unref(v);
}

static status add_table(struct lsm *l, struct table_meta meta, hlc_ts ts)
{
    struct umap          passable;
    struct lsm_ingestion one = {.lsm = l, .tables = &meta, .table_count = 1, .passable = &passable};
    status               st = env_sync_dir(l->base.env, l->path, ENV_POOL_WRITE);

    meta.global_ts = meta.ts_min = meta.ts_max = ts;
    umap_init(&passable, l->heap);
    find_passable(l, &meta, &passable);
    if (st_ok(st))
        st = lsm_ingest_tables(&one, 0, 0);
    umap_deinit(&passable);
    if (!st_ok(st) && lsm_is_orphan(l, meta.number, false))
        lsm_unlink_table(l, meta.number, ENV_POOL_WRITE);
    TRY_RETURN(st);
    metric_add(&l->base.metrics.ingests, 1);
    metric_add(&l->base.metrics.ingest_bytes, meta.size);
    return STATUS_OK;
}

status engine_ingest_file(struct engine *e, slice file, hlc_ts ts)
{
    struct lsm        *l = lsm_of(e);
    struct table_file  f = {0};
    struct conversion *c;
    status             st;

    ASSERT(e->raft_log != NULL && ts != 0);
    TRY_RETURN(engine_check_running(e));
    c = heap_must_alloc(l->heap, 1, sizeof *c);
    c->foreign.close = free_writer;
    c->file = file;
    heap_attach(l->heap, &c->foreign);
    st = write_table(l, c, &f);
    if (st_ok(st))
        st = add_table(l, lsm_meta_of(&f, 0, &c->properties), ts);
    table_file_abandon(&f);
    heap_foreign_close(&c->foreign);
    heap_free(c);
    return st;
}

/* NO_DATA: the iterator's next keys are not those of the batch. */
static status match_keys(struct engine_iter *it, slice batch)
{
    for (struct batch_op op; batch_take_op(&batch, &op);) {
        if (!it->valid || !slice_eq(it->key, op.key))
            return STATUS_NO_DATA;
        TRY_RETURN(engine_iter_next(it));
    }
    return STATUS_OK;
}

bool engine_has_file(struct engine *e, slice file, hlc_ts ts)
{
    SCOPED(buf) struct buf     end = {.heap = env_heap(e->env)};
    struct engine_iter_options o = {.mode = ENGINE_ITER_VERSIONS, .ts = ts, .newer_than = ts - 1};
    struct engine_iter        *it = NULL;
    struct sorted_summary      all;
    struct engine_batch        some;
    bool                       has_all = false;
    status                     st;

    if (!sorted_file_summarize(file, &all))
        return false;
    buf_set(&end, all.last);
    buf_put_u8(&end, 0);
    o.start = all.first;
    o.end = buf_slice(&end);
    engine_batch_init(&some, env_heap(e->env));
    TRY(st, engine_iter_open(e, &o, &it), out);
    TRY(st, engine_iter_first(it), out);
    for (; file.size > 0; env_yield(e->env)) {
        TRY(st, sorted_file_take_batch(&file, COMPARED_SIZE, ts, &some), out);
        TRY(st, match_keys(it, engine_batch_encoded(&some)), out);
    }
    has_all = true;
out:
    st_clear(st);
    engine_iter_close(it);
    engine_batch_deinit(&some);
    return has_all;
}

/* The memory engine: versioned keys (storage/memory/versions.h) and meta keys in copy-on-write
 * B+trees. It has no files. */
#include "storage/memory/mem.h"

#include "base/assert.h"
#include "storage/ingest_internal.h"
#include "storage/span.h"

static void apply_op(struct mem_engine *m, const struct batch_op *op, enum apply_how how)
{
    engine_note_op(&m->base, op);
    switch (op->kind) {
    case BATCH_PUT:
        versions_put(&m->data, op->key, op->ts, op->value, 0);
        break;
    case BATCH_DELETE:
        versions_put(&m->data, op->key, op->ts, SLICE_EMPTY, PAGE_TOMBSTONE);
        break;
    case BATCH_CLEAR_VERSION:
        versions_remove(&m->data, op->key, op->ts);
        break;
    case BATCH_CLEAR_RANGE:
        versions_clear(&m->data, op->key, op->end);
        break;
    case BATCH_PUT_META:
        tree_put(&m->meta, op->key, 0, op->value, 0);
        break;
    case BATCH_DELETE_META:
        tree_remove(&m->meta, op->key, 0);
        break;
    case BATCH_CLEAR_META:
        tree_clear(&m->meta, op->key, op->end);
        break;
    case BATCH_APPLIED:
        applied_set(applied_of(&m->applied, op->range_id, 0), op->index, how);
        break;
    }
}

static void mem_apply(struct mem_engine *m, slice encoded, enum apply_how how)
{
    struct batch_op op;

    while (batch_take_op(&encoded, &op))
        apply_op(m, &op, how);
    ASSERT(encoded.size == 0); /* batches are validated when built or read */
    metric_set(&m->base.metrics.entries, (int64_t)(versions_count(&m->data) + m->meta.entries));
    metric_set(&m->base.metrics.memory_bytes, (int64_t)m->pool.size);
    engine_survey(&m->base);
}

static status mem_commit(struct engine *e, const struct engine_batch *b, UNUSED bool sync,
                         UNUSED bool may_use_reserve)
{
    mem_apply(mem_of(e), engine_batch_encoded(b), APPLY_SYNCED);
    return STATUS_OK;
}

static status mem_sync(UNUSED struct engine *e)
{
    return STATUS_OK;
}

static status mem_apply_replicated(struct engine *e, const struct engine_batch *b)
{
    mem_apply(mem_of(e), engine_batch_encoded(b), APPLY_REPLICATED);
    return STATUS_OK;
}

static uint64_t mem_applied(struct engine *e, uint64_t range_id, enum engine_applied_as as)
{
    const struct applied *a = umap_get(&mem_of(e)->applied, range_id);

    if (a == NULL)
        return 0;
    if (as == ENGINE_APPLIED_NOW)
        return a->index;
    return as == ENGINE_APPLIED_DURABLE && !a->is_replicated ? a->durable : 0;
}

static status mem_get(struct engine *e, struct engine_snapshot *s, slice key, hlc_ts ts,
                      hlc_ts since, struct engine_value *out)
{
    struct versions_root root = s != NULL ? s->data : versions_borrow(&mem_of(e)->data);
    const struct page   *p;
    unsigned             pos;

    (void)since;
    out->found = versions_find(root, key, ts, &p, &pos);
    if (!out->found)
        return STATUS_OK;
    out->ts = page_ts(p, pos);
    out->tombstone = (page_info(p, pos) & PAGE_TOMBSTONE) != 0;
    out->value = page_value(p, pos);
    return STATUS_OK;
}

static status mem_get_meta(struct engine *e, struct engine_snapshot *s, slice key,
                           struct engine_value *out)
{
    const struct page *root = s != NULL ? s->meta : mem_of(e)->meta.root, *p;
    unsigned           pos;

    *out = (struct engine_value){.found =
                                     tree_find(root, key, 0, &p, &pos) && page_key_is(p, pos, key)};
    if (out->found)
        out->value = page_value(p, pos);
    return STATUS_OK;
}

static struct engine_snapshot *mem_snapshot_take(struct engine *e)
{
    struct mem_engine      *m = mem_of(e);
    struct engine_snapshot *s = heap_must_alloc(env_heap(e->env), 1, sizeof *s);

    s->data = versions_pin(versions_borrow(&m->data));
    s->meta = tree_pin(&m->meta);
    m->readers++;
    return s;
}

static void mem_snapshot_release(struct engine *e, struct engine_snapshot *s)
{
    struct mem_engine *m = mem_of(e);

    versions_release(&m->data, s->data);
    tree_release(&m->meta, s->meta);
    m->readers--;
    heap_free(s);
}

static status mem_gc(struct engine *e, slice start, slice end, hlc_ts threshold, uint64_t budget,
                     struct buf *resume, uint64_t *dropped)
{
    *dropped = versions_drop_garbage(&mem_of(e)->data, start, end, threshold, true, budget, resume);
    return STATUS_OK;
}

static status mem_span_size(struct engine *e, slice start, slice end, uint64_t *size)
{
    *size = versions_span_size(versions_borrow(&mem_of(e)->data), start, end);
    return STATUS_OK;
}

static status tree_size(void *ctx, slice start, slice end, uint64_t *size)
{
    return mem_span_size(ctx, start, end, size);
}

static status tree_key(void *ctx, size_t source, uint32_t where, struct buf *key)
{
    (void)source;
    tree_sample(mem_of(ctx)->data.newest.root, SLICE_EMPTY, SLICE_EMPTY, where, key);
    return STATUS_OK;
}

static status mem_span_middle(struct engine *e, slice start, slice end, struct buf *key)
{
    struct span_sources s = {.ctx = e, .count = 1, .size = tree_size, .sample = tree_key};

    return span_middle(&s, start, end, key);
}

static status mem_span_cuts(struct engine *e, slice start, slice end, struct cutter *c)
{
    return cutter_add_versions(c, versions_borrow(&mem_of(e)->data), start, end);
}

static status mem_tables(struct engine *e, engine_table_fn *visit, void *ctx)
{
    (void)e;
    (void)visit;
    (void)ctx;
    return STATUS_OK;
}

static void mem_stats(struct engine *e, struct engine_stats *out)
{
    struct mem_engine *m = mem_of(e);

    out->entries = versions_count(&m->data);
    out->meta_entries = m->meta.entries;
    out->memory_size = m->pool.size;
}

static void mem_close(struct engine *e)
{
    struct mem_engine *m = mem_of(e);

    ASSERT(m->readers == 0);
    engine_history_deinit(e);
    gc_map_deinit(&m->gc);
    applied_deinit(&m->applied);
    versions_deinit(&m->data);
    tree_deinit(&m->meta);
    heap_free(m);
}

static struct engine *mem_reader_new(struct env *worker, UNUSED struct engine *e)
{
    struct mem_engine *m = heap_must_alloc(env_heap(worker), 1, sizeof *m);

    return &m->base;
}

static void mem_reader_free(struct engine *reader)
{
    ASSERT(mem_of(reader)->readers == 0);
    heap_free(mem_of(reader));
}

static const struct engine_ops mem_ops = {
    .close = mem_close,
    .commit = mem_commit,
    .sync = mem_sync,
    .apply = mem_apply_replicated,
    .applied = mem_applied,
    .gc_threshold = mem_gc_threshold,
    .reclaim = mem_reclaim,
    .gc = mem_gc,
    .get = mem_get,
    .get_meta = mem_get_meta,
    .snapshot_take = mem_snapshot_take,
    .snapshot_release = mem_snapshot_release,
    .iter_open = mem_iter_open,
    .iter_close = mem_iter_close,
    .iter_first = mem_iter_first,
    .iter_last = mem_iter_last,
    .iter_seek = mem_iter_seek,
    .iter_next = mem_iter_next,
    .iter_prev = mem_iter_prev,
    .span_size = mem_span_size,
    .span_bytes = mem_span_bytes,
    .span_middle = mem_span_middle,
    .span_cuts = mem_span_cuts,
    .drop_span = engine_commit_clear,
    .tables = mem_tables,
    .builder_open = mem_builder_open,
    .stats = mem_stats,
    .erase = mem_erase,
    .reader_new = mem_reader_new,
    .reader_free = mem_reader_free,
};

status mem_engine_open(struct env *env, const struct engine_options *options, struct engine **out)
{
    struct heap       *heap = env_heap(env);
    struct mem_engine *m = heap_zalloc(heap, sizeof *m);

    if (m == NULL)
        return STATUS_OOM;
    m->base.ops = &mem_ops;
    m->base.env = env;
    m->gc.heap = heap;
    engine_history_init(&m->base);
    page_pool_init(&m->pool, heap);
    versions_init(&m->data, &m->pool);
    tree_init(&m->meta, &m->pool);
    umap_init(&m->applied, heap);
    engine_new_identity(&m->base, options);
    m->base.history.may_survey = true;
    engine_survey(&m->base);
    *out = &m->base;
    return STATUS_OK;
}

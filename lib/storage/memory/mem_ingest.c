/* Ingestion in the memory engine: the builder collects a batch and commits it. */
#include "storage/ingest_internal.h"
#include "storage/memory/mem.h"

struct mem_builder {
    struct engine_builder base;
    struct engine_batch   batch;
};

static struct mem_builder *builder_of(struct engine_builder *b)
{
    return CONTAINER_OF(b, struct mem_builder, base);
}

static status add(struct engine_builder *base, const struct builder_entry *entry)
{
    struct mem_builder *b = builder_of(base);

    if (entry->space == BUILDER_META)
        TRY_RETURN(engine_batch_put_meta(&b->batch, entry->key, entry->value));
    else if (entry->is_tombstone)
        TRY_RETURN(engine_batch_delete(&b->batch, entry->key, entry->ts));
    else
        TRY_RETURN(engine_batch_put(&b->batch, entry->key, entry->ts, entry->value));
    base->size = engine_batch_size(&b->batch);
    return STATUS_OK;
}

/* An error leaves the batch unchanged, for a retry. */
static status ingest(struct engine_builder *base, uint64_t range_id, uint64_t index)
{
    struct engine_batch *b = &builder_of(base)->batch;
    size_t               size = b->ops.size, count = b->count;
    status               st = STATUS_OK;

    if (index != 0)
        st = engine_batch_set_applied(b, range_id, index);
    if (st_ok(st))
        st = base->e->ops->commit(base->e, b, true, false);
    if (st_ok(st))
        return STATUS_OK;
    b->ops.size = size;
    b->count = count;
    return st;
}

static void close(struct engine_builder *base)
{
    engine_batch_deinit(&builder_of(base)->batch);
    heap_free(builder_of(base));
}

static const struct builder_ops ops = {.add = add, .ingest = ingest, .close = close};

status mem_builder_open(struct engine *e, const struct engine_builder_options *o,
                        struct engine_builder **out)
{
    struct mem_builder *b = heap_must_alloc(env_heap(e->env), 1, sizeof *b);
    status              st = STATUS_OK;

    b->base.ops = &ops;
    engine_batch_init(&b->batch, env_heap(e->env));
    for (size_t i = 0; o->replaces_meta && i <= o->meta_gaps.count; i++)
        TRY(st,
            engine_batch_clear_meta(&b->batch, gaps_span_start(o->meta_gaps, i, o->meta_start),
                                    gaps_span_end(o->meta_gaps, i, o->meta_end)),
            fail);
    for (size_t i = 0; o->replaces && i <= o->gaps.count; i++)
        TRY(st,
            engine_batch_clear_range(&b->batch, gaps_span_start(o->gaps, i, o->start),
                                     gaps_span_end(o->gaps, i, o->end)),
            fail);
    *out = &b->base;
    return STATUS_OK;

fail:
    close(&b->base);
    return st;
}

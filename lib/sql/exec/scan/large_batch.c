#include "sql/exec/scan/large_batch.h"

#include "sql/knobs.h"

struct large_loader {
    struct vector_loader base;
    struct large_batch  *batch;
    size_t               at;       /* among the raw columns */
    bool                 has_refs; /* in this batch */
    struct vector        inner;    /* returns the datums of the raw batch for the rows with refs */
};

struct large_batch {
    struct op                *op;
    struct column_request     request;
    struct large_source      *source;
    const struct batch       *raw;
    struct large_loader      *loaders;
    const struct large_refs **refs; /* by slot; NULL: none */
    size_t                    end;  /* of the slots that have any */
    size_t                    size; /* of the unfetched values */
    struct vector_batch       vectors;
};

static struct large_ref ref_of(const struct large_refs *refs, int16_t number)
{
    struct large_ref ref = {0};

    for (slice rest = refs->bytes; large_ref_take(&rest, &ref) && ref.column + 1 < (size_t)number;)
        continue;
    ASSERT(ref.column + 1 == (size_t)number);
    return ref;
}

static bool is_unfetched_at(const struct large_batch *b, size_t column, size_t slot)
{
    const struct column *c = &b->raw->columns[column];

    return slot < b->end && b->refs[slot] != NULL && !c->nulls[slot] &&
           is_unfetched(c->values[slot].s);
}

static status fetch_column(struct large_batch *b, size_t at, struct live_rows live)
{
    struct large_read *reads = arena_alloc(b->op->rows, (live.count + 1) * sizeof *reads);
    size_t             count = 0;

    for (size_t i = 0; i < live.count; i++) {
        size_t slot = live_row(live, i);

        if (is_unfetched_at(b, at, slot))
            reads[count++] =
                (struct large_read){b->refs[slot], ref_of(b->refs[slot], b->request.columns[at]),
                                    .place = &b->raw->columns[at].values[slot]};
    }
    return count > 0 ? large_values_read(b->request.layout, b->source, reads, count, b->op->rows)
                     : STATUS_OK;
}

static status load_sizes(struct vector_loader *base, struct live_rows live, struct vector *out)
{
    *out = CONTAINER_OF(base, struct large_loader, base)->inner;
    return vector_load(out, live);
}

static status load_values(struct vector_loader *base, struct live_rows live, struct vector *out)
{
    const struct large_loader *l = CONTAINER_OF(base, struct large_loader, base);

    TRY_RETURN(fetch_column(l->batch, l->at, live));
    return load_sizes(base, live, out);
}

struct large_batch *large_batch_new(struct op *op, struct column_request request,
                                    struct large_source *source, const struct batch *raw)
{
    struct arena       *a = op->x->arena;
    struct large_batch *b = ARENA_NEW(a, struct large_batch);

    *b = (struct large_batch){
        op,
        request,
        source,
        raw,
        ARENA_ARRAY(a, struct large_loader, request.count + 1),
        .refs = ARENA_ARRAY(a, const struct large_refs *, op->x->eval.batch_rows)};
    for (size_t i = 0; i < request.count; i++)
        b->loaders[i] = (struct large_loader){{load_values, load_sizes}, b, .at = i};
    return b;
}

void large_batch_begin(struct large_batch *b)
{
    if (LIKELY(b == NULL || b->end == 0))
        return;
    memset(b->refs, 0, b->end * sizeof *b->refs);
    for (size_t i = 0; i < b->request.count; i++)
        b->loaders[i].has_refs = false;
    b->end = b->size = 0;
}

void large_batch_add(struct large_batch *b, size_t at, const struct large_refs *refs)
{
    b->refs[at] = refs;
    b->end = at + 1;
    for (size_t i = 0; i < b->request.count; i++) {
        int16_t            number = b->request.columns[i];
        const struct type *type = number > 0 ? b->request.layout->types[number - 1] : NULL;

        if (type == NULL || type->datum_kind != DATUM_SLICE || !is_unfetched_at(b, i, at))
            continue;
        b->loaders[i].has_refs = true;
        b->size += b->raw->columns[i].values[at].s.size;
    }
}

bool large_batch_has_values(const struct large_batch *b)
{
    return b != NULL && b->size > 0;
}

bool large_batch_is_full(const struct large_batch *b)
{
    return b != NULL && KNOB_REACHED(b->size, SCAN_LARGE_VALUES_SIZE);
}

status large_batch_fetch(struct large_batch *b)
{
    for (size_t i = 0; i < b->request.count; i++)
        if (b->loaders[i].has_refs)
            TRY_RETURN(fetch_column(b, i, all_rows(b->end)));
    return STATUS_OK;
}

const struct vector_batch *large_batch_defer(struct large_batch        *b,
                                             const struct vector_batch *vectors)
{
    struct vector_batch *out = &b->vectors;
    size_t               size = b->request.count * sizeof *out->columns;

    if (vectors == NULL) {
        vectors_of_batch(b->raw, b->op->rows, out);
    } else {
        *out = *vectors;
        out->columns = memcpy(arena_alloc(b->op->rows, size), vectors->columns, size);
    }
    for (size_t i = 0; i < b->request.count; i++) {
        struct large_loader *l = &b->loaders[i];

        if (!l->has_refs)
            continue;
        l->inner = out->columns[i];
        out->columns[i] =
            (struct vector){.type = l->inner.type, .form = VECTOR_LAZY, .loader = &l->base};
    }
    return out;
}

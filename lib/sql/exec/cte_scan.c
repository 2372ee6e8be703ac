/* Scans of WITH queries, and of the working table of a recursive one. */
#include "sql/exec/cte_rows.h"
#include "sql/exec/op_vectors.h"

struct cte_scan_op {
    struct op            op;
    struct batch         raw; /* rows of the tape or the working table */
    struct batch         converted;
    struct vector_batch  vectors;
    size_t               at; /* rows returned so far */
    struct spill_reader *reader;
};

/* A column of a batch, which is read only for the rows that pass the filters. */
struct lazy_column {
    struct vector_loader       loader;
    const struct column_store *store;
    size_t                     column;
    const uint32_t            *positions;
    struct arena              *arena;
};

static status load_column(struct vector_loader *loader, struct live_rows live, struct vector *out)
{
    const struct lazy_column *c = CONTAINER_OF(loader, struct lazy_column, loader);

    *out = column_store_gather(c->store, c->column, c->positions, live, false, c->arena);
    return STATUS_OK;
}

static void read_store(struct cte_scan_op *o, const struct column_store *store)
{
    struct arena       *a = o->op.rows;
    size_t              count = MIN(store->rows - o->at, o->op.x->eval.batch_rows);
    size_t              width = o->op.node->raw_count;
    uint32_t           *positions = arena_alloc(a, count * sizeof *positions);
    struct lazy_column *lazy = ARENA_ARRAY(a, struct lazy_column, width);

    for (size_t i = 0; i < count; i++)
        positions[i] = (uint32_t)o->at++;
    o->vectors =
        (struct vector_batch){all_rows(count), width, ARENA_ARRAY(a, struct vector, width)};
    for (size_t i = 0; i < width; i++) {
        lazy[i] = (struct lazy_column){{.load = load_column}, store, i, positions, a};
        o->vectors.columns[i] = (struct vector){
            .type = o->op.node->raw_types[i], .form = VECTOR_LAZY, .loader = &lazy[i].loader};
    }
}

static status read_tape(struct cte_scan_op *o, struct spill_tape *tape)
{
    if (tape == NULL)
        return STATUS_NO_DATA;
    if (o->reader == NULL)
        TRY_RETURN(spill_read_open(tape, false, &o->reader));
    TRY_RETURN(spill_read_batch(o->reader, o->op.rows, &o->raw));
    o->at += o->raw.rows;
    return STATUS_OK;
}

static status read_working_table(struct cte_scan_op *o)
{
    struct kept_row *rows;
    size_t           count;

    cte_working_rows(o->op.x, o->op.node->cte.subplan, &rows, &count);
    for (o->raw.rows = 0; o->raw.rows < o->op.x->eval.batch_rows && o->at < count; o->raw.rows++)
        row_put(&rows[o->at++], o->raw.column_count, o->raw.columns, o->raw.rows);
    return o->raw.rows > 0 ? STATUS_OK : STATUS_NO_DATA;
}

static status cte_next_either(struct op *op, const struct vector_batch **vectors,
                              const struct batch **datums)
{
    struct cte_scan_op    *o = (struct cte_scan_op *)op;
    const struct cte_rows *rows;

    *datums = &o->raw;
    if (op->node->cte.working)
        return read_working_table(o);
    TRY_RETURN(cte_rows(op->x, op->node->cte.subplan, o->at, &rows));
    if (o->at >= rows->store.rows)
        return read_tape(o, rows->tape);
    read_store(o, &rows->store);
    if (vectors != NULL && execution_uses_vectors(op->x, o->vectors.live.count)) {
        *datums = NULL;
        *vectors = &o->vectors;
        return STATUS_OK;
    }
    *datums = &o->converted;
    return batch_of_vectors(&o->vectors, op->rows, &o->converted);
}

/* For the scan cache. */
static status cte_next(struct op *op, const struct batch **out)
{
    return cte_next_either(op, NULL, out);
}

static status cte_open(struct op *op)
{
    batch_init(op->x, &((struct cte_scan_op *)op)->raw, op->node->raw_types, op->node->raw_count);
    op->next_vectors = cte_next_either;
    return STATUS_OK;
}

static void cte_close(struct op *op)
{
    spill_read_close(((struct cte_scan_op *)op)->reader);
}

static status cte_rewind(struct op *op)
{
    struct cte_scan_op *o = (struct cte_scan_op *)op;

    spill_read_close(o->reader);
    o->reader = NULL;
    o->at = 0;
    return STATUS_OK;
}

const struct op_class op_cte_scan = {.size = sizeof(struct cte_scan_op),
                                     .open = cte_open,
                                     .rewind = cte_rewind,
                                     .next = cte_next,
                                     .close = cte_close};

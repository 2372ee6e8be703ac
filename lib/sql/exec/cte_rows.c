#include "sql/exec/cte_rows.h"

#include "sql/exec/hash_parts.h"
#include "sql/exec/op_vectors.h"

void cte_rows_begin(struct cte_rows *r, struct arena *a, const struct plan_node *n,
                    const struct row_shape *shape)
{
    uint32_t *types = ARENA_ARRAY(a, uint32_t, n->output_count);

    for (size_t i = 0; i < n->output_count; i++)
        types[i] = n->outputs[i]->type;
    column_store_init(&r->store, a, types, n->output_count);
    r->arena = a;
    r->shape = shape;
}

static status store_batch(struct cte_rows *r, struct op *from, bool may_spill)
{
    struct column_store *store = &r->store;
    struct vector_batch *b;

    TRY_RETURN(op_next_vectors(from, &b));
    if (store->rows + b->live.count > STORE_ROWS_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "WITH query has %zu rows in memory, maximum is %d",
                          store->rows + b->live.count, STORE_ROWS_MAX);
    for (size_t i = 0; i < store->column_count; i++) {
        TRY_RETURN(vector_load(&b->columns[i], b->live));
        b->columns[i].type = store->columns[i].type;
    }
    column_store_append(store, b->columns, b->live, from->rows);
    /* Rows without columns take no memory, so count a byte for each. */
    if (!may_spill || !hash_spill_wanted(from, MAX(arena_size(r->arena), store->rows)))
        return STATUS_OK;
    TRY_RETURN(spill_open(from, &r->file));
    r->tape = spill_tape_new(r->file, r->shape);
    return STATUS_OK;
}

static status spill_batch(struct cte_rows *r, struct op *from)
{
    const struct batch *b;

    TRY_RETURN(op_next(from, &b));
    for (size_t i = 0; i < batch_live_count(b); i++)
        TRY_RETURN(spill_write_row(r->tape, b->columns, batch_live_row(b, i)));
    return STATUS_OK;
}

status cte_rows_add_batch(struct cte_rows *r, struct op *from, bool may_spill)
{
    return r->tape != NULL ? spill_batch(r, from) : store_batch(r, from, may_spill);
}

size_t cte_rows_count(const struct cte_rows *r)
{
    return r->store.rows + (r->tape != NULL ? (size_t)spill_tape_rows(r->tape) : 0);
}

#include "sql/exec/kept_rows.h"

void kept_add(struct kept_rows *k, struct kept_row r)
{
    ARENA_GROW(k->kept, k->rows, k->count, k->capacity);
    k->rows[k->count++] = r;
}

status kept_add_batch(struct kept_rows *k, const struct batch *b)
{
    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t row = batch_live_row(b, i);

        if (k->tape != NULL)
            TRY_RETURN(spill_write_row(k->tape, b->columns, row));
        else
            kept_add(k, row_keep(k->kept, &k->shape, b->columns, row));
    }
    if (k->tape == NULL && spill_wanted(k->op, arena_size(k->kept))) {
        TRY_RETURN(spill_open(k->op, &k->file));
        k->tape = spill_tape_new(k->file, &k->shape);
    }
    TRY_RETURN(mem_account_check(&k->op->x->account));
    return sql_check_interrupts(k->op->x->c);
}

status kept_finish(struct kept_rows *k)
{
    k->filled = true;
    return k->tape != NULL ? spill_finish(k->tape) : STATUS_OK;
}

static status reach_tape(struct kept_rows *k)
{
    if (k->tape == NULL)
        return STATUS_NO_DATA;
    return k->reader == NULL ? spill_read_open(k->tape, false, &k->reader) : STATUS_OK;
}

status kept_next_row(struct kept_rows *k, struct kept_row *out)
{
    if (k->at < k->count) {
        *out = k->rows[k->at++];
        return STATUS_OK;
    }
    TRY_RETURN(reach_tape(k));
    return spill_read(k->reader, k->op->rows, out, NULL);
}

status kept_next(struct kept_rows *k, const struct batch **out)
{
    size_t n = 0;

    while (n < k->op->x->eval.batch_rows && k->at < k->count)
        row_put(&k->rows[k->at++], k->shape.count, k->raw.columns, n++);
    k->raw.rows = n;
    *out = &k->raw;
    if (n > 0)
        return STATUS_OK;
    TRY_RETURN(reach_tape(k));
    return spill_read_batch(k->reader, k->op->rows, &k->raw);
}

void kept_start(struct kept_rows *k)
{
    spill_read_close(k->reader);
    k->reader = NULL;
    k->at = 0;
}

void kept_begin(struct kept_rows *k, struct op *op, const uint32_t *types, size_t count)
{
    k->op = op;
    batch_init(op->x, &k->raw, types, count);
    row_shape_from_types(op->x, types, count, &k->shape);
    k->kept = arena_new(arena_heap(op->arena), &op->x->account);
}

static void kept_forget_tape(struct kept_rows *k)
{
    kept_start(k);
    spill_close(k->file);
    k->file = NULL;
    k->tape = NULL;
}

void kept_end(struct kept_rows *k)
{
    kept_forget_tape(k);
    arena_free(k->kept);
}

void kept_reset(struct kept_rows *k)
{
    kept_forget_tape(k);
    arena_reset(k->kept);
    k->rows = NULL;
    k->count = k->capacity = 0;
    k->filled = false;
}

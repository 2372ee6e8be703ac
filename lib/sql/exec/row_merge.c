#include "sql/exec/row_merge.h"

#include "sql/knobs.h"

struct merge_input {
    struct op          *op;
    const struct batch *batch;
    size_t              at, rank;
};

void row_merge_open(struct row_merge *m, struct op *op, const struct plan_key *keys,
                    size_t key_count)
{
    *m = (struct row_merge){.op = op, .keys = keys, .key_count = key_count};
    batch_init(op->x, &m->merged, op->node->raw_types, op->node->raw_count);
}

void row_merge_begin(struct row_merge *m, size_t capacity)
{
    m->heap = ARENA_ARRAY(m->op->arena, struct merge_input, capacity);
    m->count = 0;
}

uint64_t row_merge_first_rows(uint64_t rows)
{
    return MIN(rows, (uint64_t)KNOB(SCAN_FIRST_ROWS));
}

static bool comes_before(const struct row_merge *m, size_t first, size_t second)
{
    const struct merge_input *x = &m->heap[first], *y = &m->heap[second];
    size_t i = batch_live_row(x->batch, x->at), k = batch_live_row(y->batch, y->at);
    int    order = 0;

    for (size_t n = 0; order == 0 && n < m->key_count; n++) {
        const struct column *s = &x->batch->columns[m->keys[n].position];
        const struct column *t = &y->batch->columns[m->keys[n].position];

        order =
            key_compare(m->op, &m->keys[n], s->values[i], s->nulls[i], t->values[k], t->nulls[k]);
    }
    return order != 0 ? order < 0 : x->rank < y->rank;
}

static void swap_inputs(struct row_merge *m, size_t first, size_t second)
{
    struct merge_input kept = m->heap[first];

    m->heap[first] = m->heap[second];
    m->heap[second] = kept;
}

static void sift_down(struct row_merge *m)
{
    for (size_t at = 0, child = 1; child < m->count; at = child, child = 2 * at + 1) {
        child += child + 1 < m->count && comes_before(m, child + 1, child);
        if (!comes_before(m, child, at))
            return;
        swap_inputs(m, at, child);
    }
}

status row_merge_add(struct row_merge *m, struct op *input, size_t rank)
{
    const struct batch *b;
    status              st = op_next(input, &b);

    if (!st_ok(st))
        return st == STATUS_NO_DATA ? sql_maybe_yield(m->op->x->c) : st;
    m->heap[m->count] = (struct merge_input){.op = input, .batch = b, .rank = rank};
    for (size_t at = m->count++; at > 0 && comes_before(m, at, (at - 1) / 2); at = (at - 1) / 2)
        swap_inputs(m, at, (at - 1) / 2);
    return sql_maybe_yield(m->op->x->c);
}

/* Fetch the next batch of the first input, or remove that input. */
static status refill(struct row_merge *m)
{
    status st = op_next(m->heap->op, &m->heap->batch);

    if (st == STATUS_NO_DATA)
        m->heap[0] = m->heap[--m->count];
    else if (st_ok(st))
        m->heap->at = 0;
    else
        return st;
    sift_down(m);
    return STATUS_OK;
}

/* The rows point into the batches of the inputs, so the output batch ends when one of these is
 * exhausted. */
status row_merge_next(struct row_merge *m, const struct batch **out)
{
    struct batch *b = &m->merged;

    if (m->count > 0 && m->heap->at == batch_live_count(m->heap->batch))
        TRY_RETURN(refill(m));
    for (b->rows = 0; m->count > 0 && b->rows < m->op->x->eval.batch_rows;) {
        struct merge_input *first = m->heap;
        size_t              row = batch_live_row(first->batch, first->at++);

        for (size_t i = 0; i < b->column_count; i++) {
            b->columns[i].values[b->rows] = first->batch->columns[i].values[row];
            b->columns[i].nulls[b->rows] = first->batch->columns[i].nulls[row];
        }
        b->rows++;
        if (first->at == batch_live_count(first->batch))
            break;
        sift_down(m);
    }
    *out = b;
    return b->rows > 0 ? STATUS_OK : STATUS_NO_DATA;
}

#include "sql/session/buffered_rows.h"

#include "base/arena.h"
#include "sql/exec/batch_copy.h"

struct buffered_rows {
    struct heap        *heap;
    struct mem_account *account;
    struct arena       *arena;
    struct batch       *batches;
    size_t              count, capacity;
    size_t              batch, row; /* the next one to return */
    struct column      *columns;    /* of the batch returned last */
};

struct buffered_rows *buffered_rows_new(struct heap *heap, struct mem_account *account)
{
    struct buffered_rows *h = heap_must_alloc(heap, 1, sizeof *h);

    *h =
        (struct buffered_rows){.heap = heap, .account = account, .arena = arena_new(heap, account)};
    return h;
}

void buffered_rows_free(struct buffered_rows *h)
{
    if (h == NULL)
        return;
    arena_free(h->arena);
    heap_free(h);
}

status buffered_rows_add(struct buffered_rows *h, const struct batch *b)
{
    ARENA_GROW(h->arena, h->batches, h->count, h->capacity);
    h->batches[h->count++] = batch_copy(h->arena, b);
    return mem_account_check(h->account);
}

bool buffered_rows_take(struct buffered_rows *h, size_t max, struct batch *out)
{
    const struct batch *b;

    while (h->batch < h->count && h->row == h->batches[h->batch].rows) {
        h->batch++;
        h->row = 0;
    }
    if (h->batch == h->count)
        return false;
    b = &h->batches[h->batch];
    *out = (struct batch){.rows = MIN(max, b->rows - h->row), .column_count = b->column_count};
    if (h->columns == NULL) /* all batches have the same columns */
        h->columns = ARENA_ARRAY(h->arena, struct column, b->column_count);
    out->columns = h->columns;
    for (size_t i = 0; i < b->column_count; i++) {
        out->columns[i] = b->columns[i];
        out->columns[i].values += h->row;
        out->columns[i].nulls += h->row;
    }
    h->row += out->rows;
    return true;
}

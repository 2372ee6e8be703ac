#include "sql/exec/batch_copy.h"

#include "sql/types/type.h"

static void copy_column(struct arena *a, const struct batch *b, const struct column *from,
                        struct column *to)
{
    const struct type *t = type_by_oid(from->type);
    size_t             rows = batch_live_count(b);

    column_init(to, a, from->type, rows);
    to->may_be_null = from->may_be_null;
    for (size_t i = 0; i < rows; i++) {
        size_t row = batch_live_row(b, i);

        to->nulls[i] = from->may_be_null && from->nulls[row];
        if (!to->nulls[i])
            to->values[i] = datum_copy(a, t, from->values[row]);
    }
}

struct batch batch_copy(struct arena *a, const struct batch *b)
{
    struct batch copy = {.rows = batch_live_count(b),
                         .column_count = b->column_count,
                         .columns = ARENA_ARRAY(a, struct column, b->column_count)};

    for (size_t i = 0; i < b->column_count; i++)
        copy_column(a, b, &b->columns[i], &copy.columns[i]);
    return copy;
}

size_t batch_copy_size(const struct batch *b)
{
    size_t rows = batch_live_count(b),
           size = rows * b->column_count * (sizeof(datum) + sizeof(bool));

    for (size_t k = 0; k < b->column_count; k++) {
        const struct column *c = &b->columns[k];

        if (type_by_oid(c->type)->datum_kind != DATUM_SLICE)
            continue;
        for (size_t i = 0; i < rows; i++) {
            size_t row = batch_live_row(b, i);

            size += c->may_be_null && c->nulls[row] ? 0 : c->values[row].s.size;
        }
    }
    return size;
}

#include "storage/block_slice.h"

#include "base/assert.h"
#include "storage/engine_internal.h"

struct block_slice block_slice_take_below(struct block_slice *s, slice key)
{
    struct block_slice below = *s;
    bool               is_equal;
    size_t             pos = column_block_find_near(s->block, key, 1, s->from, &is_equal);

    ASSERT(s->from < s->to);
    below.to = (uint16_t)MIN(MAX(pos, (size_t)s->from), (size_t)s->to);
    s->from = is_equal && pos == s->from ? (uint16_t)(pos + 1) : below.to;
    return below;
}

size_t block_slices_common_keys(const struct block_slice *a, const struct block_slice *b)
{
    size_t count = MIN(block_slice_count(a), block_slice_count(b));
    slice  extra; /* of the longer prefix */

    if (count == 0)
        return 0;
    if (a->block->prefix_size > b->block->prefix_size)
        return block_slices_common_keys(b, a);
    extra = slice_from(column_block_prefix(b->block), a->block->prefix_size);
    for (size_t i = 1; i < count; i++) {
        slice x = column_string(a->block, &a->block->keys, a->from + i);
        slice y = column_string(b->block, &b->block->keys, b->from + i);

        if (!slice_starts_with(x, extra) || !slice_eq(slice_from(x, extra.size), y))
            return i;
    }
    return count;
}

status engine_iter_take(struct engine_iter *it, const struct block_slice_limits *limits,
                        struct engine_pins *pins, struct block_slice *out)
{
    ASSERT(it->valid && !it->tombstone);
    ASSERT(limits->count > 0);
    *out = (struct block_slice){.block = NULL};
    return it->ops->iter_take != NULL ? it->ops->iter_take(it, limits, pins, out) : STATUS_OK;
}

void engine_allow_columns(struct engine *e)
{
    e->columns.is_allowed = true;
}

void engine_allow_row_groups(struct engine *e)
{
    e->columns.allows_groups = true;
}

void engine_allow_field_zero(struct engine *e, bool allows)
{
    e->columns.bars_field_zero = !allows;
}

void engine_write_columns(struct engine *e, bool writes)
{
    e->columns.is_off = !writes;
}

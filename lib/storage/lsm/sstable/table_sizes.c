/* Estimates for a span of keys, from the index of a table. */
#include "storage/lsm/sstable/table_internal.h"

/* The first child whose separator is at or above the key. */
static unsigned child_at(const struct block *index, slice key)
{
    return page_lower_bound(block_page(index), &(struct page_target){key, HLC_TS_MAX});
}

/* `index` must be above level 1. The caller releases *out. */
static status get_child(struct lsm_table *t, const struct block *index, unsigned pos,
                        struct cached **out)
{
    struct block_child child = block_child(index, pos);

    return table_get_block(t, &child.block, block_page(index)->level - 1, true, NULL, out);
}

/* ---- without summaries ---- */

/* Gets the end offset of the last data block whose separator is below the key; 0 if there is
 * none. */
static status offset_of(struct lsm_table *t, const struct block *index, slice key, uint64_t *offset)
{
    unsigned pos = child_at(index, key);

    *offset = 0;
    if (block_page(index)->level == 1) {
        struct block_handle h =
            pos > 0 ? block_child(index, pos - 1).block : (struct block_handle){0};

        *offset = h.offset + h.size;
        return STATUS_OK;
    }
    for (unsigned i = MIN(pos + 1, block_count(index)); i > 0 && i >= pos && *offset == 0; i--) {
        struct cached *child;
        status         st;

        TRY_RETURN(get_child(t, index, i - 1, &child));
        st = offset_of(t, child->block, key, offset);
        cache_release(child);
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

static status tally_offsets(struct lsm_table *t, slice start, slice end, struct table_tally *sum)
{
    const struct block *root = t->parts[TABLE_NEWEST].root;
    uint64_t            from = 0, to = t->properties.data_size;

    if (root != NULL && slice_cmp(start, t->least) > 0)
        TRY_RETURN(offset_of(t, root, start, &from));
    if (root != NULL && slice_cmp(end, t->greatest) <= 0)
        TRY_RETURN(offset_of(t, root, end, &to));
    sum->size += to - MIN(from, to);
    return STATUS_OK;
}

/* ---- with summaries ---- */

struct tally {
    struct lsm_table   *t;
    enum table_part     part;
    hlc_ts              threshold, first_threshold;
    bool                splits_blocks;
    struct table_tally *sum;
};

/* Assumes that the times are spread evenly. */
static double share_up_to(const struct block_summary *s, hlc_ts threshold)
{
    if (threshold >= s->latest)
        return 1;
    if (threshold <= s->earliest)
        return 0;
    return (double)(threshold - s->earliest) / (double)(s->latest - s->earliest);
}

static void add_summary(struct tally *k, const struct block_summary *s, hlc_ts threshold)
{
    k->sum->size += s->size;
    if (k->part == TABLE_HISTORY) {
        k->sum->expired += (double)s->size * share_up_to(s, threshold);
        return;
    }
    k->sum->newest_size += s->size;
    k->sum->values += s->values;
    k->sum->tombstones += s->tombstones;
    k->sum->expired_tombstones += (double)s->tombstones * share_up_to(s, threshold);
}

/* Reduces the summary of a data block of `block_size` bytes to its entries in [start, end). */
static void narrow_summary(const struct block *b, uint32_t block_size, slice start, slice end,
                           struct block_summary *s)
{
    const struct page *p = block_page(b);
    unsigned           from = start.size > 0 ? child_at(b, start) : 0;
    unsigned           to = end.size > 0 ? child_at(b, end) : p->count;

    s->size = s->values = s->tombstones = 0;
    for (unsigned i = from; i < to; i++) {
        uint32_t info = page_info(p, i);

        s->size += block_size / p->count;
        if ((info & PAGE_OUT_OF_LINE) != 0)
            s->size += block_handle_get(page_payload(p, i)).size;
        s->values += (info & (PAGE_TOMBSTONE | PAGE_CLEARED)) == 0;
        s->tombstones += (info & PAGE_TOMBSTONE) != 0;
    }
}

/* The rows of a group count as equally large. */
static void narrow_group(const struct block *b, slice start, slice end, struct block_summary *s)
{
    const struct column_block *g = block_columns(b);
    bool                       is_equal;
    size_t                     from = start.size > 0 ? column_block_find(g, start, &is_equal) : 0;
    size_t                     to = end.size > 0 ? column_block_find(g, end, &is_equal) : g->count;

    s->values = to - MIN(from, to);
    s->size = s->size * s->values / g->count;
}

/* `start` and `end` are the bounds that fall into the child. A child with `end` has its separator
 * outside the span. So it counts only if it can be split. */
static status add_child(struct tally *k, const struct block *index, unsigned pos, slice start,
                        slice end)
{
    struct block_handle  h = block_child(index, pos).block;
    struct block_summary s;
    struct cached       *data;
    bool                 counts = end.size == 0;

    if (!block_summary(index, pos, &s))
        return STATUS_OK;
    if (k->splits_blocks && start.size + end.size > 0 && s.size > h.size) {
        status st = table_get_block(k->t, &h, 0, true, NULL, &data);

        if (status_code(st) != ST_CORRUPT) { /* a damaged span must still have a size */
            TRY_RETURN(st);
            if (data->block->is_group)
                narrow_group(data->block, start, end, &s);
            else if (!data->block->has_columns)
                narrow_summary(data->block, h.size, start, end, &s);
            counts |= data->block->is_group || !data->block->has_columns;
            cache_release(data);
        }
        st_clear(st);
    }
    if (counts)
        add_summary(k, &s, start.size > 0 ? k->first_threshold : k->threshold);
    return STATUS_OK;
}

/* An empty bound means that it is outside the block. Only the children at the bounds are read. */
static status tally_block(struct tally *k, const struct block *index, slice start, slice end)
{
    unsigned from = start.size > 0 ? child_at(index, start) : 0;
    unsigned to = end.size > 0 ? child_at(index, end) : block_count(index);

    for (unsigned i = from; i <= to && i < block_count(index); i++) {
        slice          low = i == from ? start : SLICE_EMPTY, high = i == to ? end : SLICE_EMPTY;
        struct cached *child;
        status         st;

        if (block_page(index)->level == 1 || low.size + high.size == 0) {
            TRY_RETURN(add_child(k, index, i, low, high));
            continue;
        }
        TRY_RETURN(get_child(k->t, index, i, &child));
        st = tally_block(k, child->block, low, high);
        cache_release(child);
        TRY_RETURN(st);
    }
    return STATUS_OK;
}

static status tally_table(struct tally *k, slice start, slice end)
{
    struct lsm_table *t = k->t;

    ASSERT(end.size > 0);
    if (!t->footer.has_parts)
        return tally_offsets(t, start, end, k->sum);
    for (k->part = 0; k->part < TABLE_PARTS; k->part++) {
        if (t->parts[k->part].root != NULL)
            TRY_RETURN(tally_block(k, t->parts[k->part].root,
                                   slice_cmp(start, t->least) > 0 ? start : SLICE_EMPTY,
                                   slice_cmp(end, t->greatest) <= 0 ? end : SLICE_EMPTY));
    }
    return STATUS_OK;
}

status lsm_table_tally(struct lsm_table *t, slice start, slice end, hlc_ts threshold,
                       hlc_ts first_threshold, struct table_tally *sum)
{
    return tally_table(
        &(struct tally){
            .t = t, .threshold = threshold, .first_threshold = first_threshold, .sum = sum},
        start, end);
}

status lsm_table_measure(struct lsm_table *t, slice start, slice end, hlc_ts threshold,
                         struct table_tally *sum)
{
    return tally_table(&(struct tally){.t = t,
                                       .threshold = threshold,
                                       .first_threshold = threshold,
                                       .splits_blocks = true,
                                       .sum = sum},
                       start, end);
}

/* ---- samples ---- */

status lsm_table_sample(struct lsm_table *t, slice start, slice end, uint32_t where,
                        struct buf *key)
{
    const struct block *index = t->parts[TABLE_NEWEST].root;
    struct cached      *pinned = NULL;
    status              st = STATUS_OK;

    if (index == NULL)
        index = t->parts[TABLE_HISTORY].root;
    while (index != NULL) {
        unsigned       from = child_at(index, start);
        unsigned       to = MIN(child_at(index, end) + 1, block_count(index));
        uint64_t       at = (uint64_t)where * (to - MIN(from, to));
        unsigned       pos = from + (unsigned)(at >> 32);
        struct cached *next = NULL;

        if (pos < to && block_page(index)->level > 1) {
            st = get_child(t, index, pos, &next);
        } else if (pos < to) {
            buf_append_slice(key, page_prefix(block_page(index)));
            buf_append_slice(key, page_suffix(block_page(index), pos));
        }
        cache_release(pinned);
        pinned = st_ok(st) ? next : NULL;
        index = pinned != NULL ? pinned->block : NULL;
        where = (uint32_t)at;
    }
    return st;
}

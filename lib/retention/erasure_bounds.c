/* A range boundary is a copy of a key, which the descriptors of two ranges keep after its row is
 * gone. To replace it, the right range is split at its first row, and the empty part is merged into
 * the left range. */
#include "cluster/placement/range_ids.h"
#include "cluster/ranges.h"
#include "range/keys.h"
#include "range/region_partition.h"
#include "retention/erasure_internal.h"

enum { RANGES_PER_PAGE = 256 };

static status read_first_key(struct txn *t, struct arena *a, struct kv_span span, slice *out)
{
    struct txn_scan    scan = {span.start, span.end, .limit_hint = 1};
    struct txn_cursor *cursor;
    slice              key;
    status             st;

    TRY_RETURN(txn_scan_open(t, &scan, &cursor));
    st = txn_cursor_next(cursor, &key, &(slice){0});
    *out = st_ok(st)
               ? arena_copy(a, slice_make(key.data, MIN(key.size, (size_t)RANGE_BOUND_SIZE_MAX)))
               : SLICE_EMPTY;
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* *out is empty if the span has no key. */
static status find_first_key(const struct erasures *e, struct arena *a, struct kv_span span,
                             slice *out)
{
    struct txn *t;
    status      st;

    TRY_RETURN(txn_begin(e->o.txns, &(struct txn_options){.isolation = TXN_READ_COMMITTED}, &t));
    st = read_first_key(t, a, span, out);
    txn_free(t);
    return st;
}

/* The shortest prefix of `row` that is above the old boundary. */
static slice separator(size_t size, slice bound, slice row)
{
    while (size < bound.size && bound.data[size] == row.data[size])
        size++;
    return slice_make(row.data, size + 1);
}

static status move_bound(const struct erasures *e, struct arena *a, uint64_t left_id,
                         const struct range_desc *d, bool *moved)
{
    slice          head = slice_make(d->start.data, key_head_size(d->start)), row;
    struct kv_span span = {d->start, key_prefix_end(a, head)};
    bool           is_automatic;
    uint64_t       id;

    if (!range_desc_has(d, span.end))
        span.end = d->end;
    TRY_RETURN(find_first_key(e, a, span, &row));
    if (slice_starts_with(row, d->start))
        return STATUS_OK;
    *moved = true;
    TRY_RETURN(range_id_is_automatic(e->o.txns, d->id, &is_automatic));
    if (row.size > 0 || range_desc_has(d, span.end)) {
        TRY_RETURN(range_id_new(e->o.txns, is_automatic || row.size == 0, &id));
        TRY_RETURN(ranges_split(e->o.ranges, d->id,
                                row.size > 0 ? separator(head.size, d->start, row) : span.end, id));
    }
    TRY_RETURN(ranges_merge(e->o.ranges, left_id, d->id));
    return is_automatic ? range_id_unmark(e->o.txns, d->id) : STATUS_OK;
}

/* `from` is the start of the next page, and is empty after the last. A move changes the ranges, so
 * it ends the page. */
static status move_in_page(const struct erasures *e, struct buf *from, slice end, bool *moved)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
    struct range_state         *all;
    size_t                      count;
    bool                        has_moved = false;

    TRY_RETURN(ranges_list(e->o.ranges, a, buf_slice(from), end, RANGES_PER_PAGE, &all, &count));
    buf_set(from, count == RANGES_PER_PAGE ? all[count - 1].desc.start : SLICE_EMPTY);
    for (size_t i = 1; i < count && !has_moved; i++) {
        const struct range_desc *d = &all[i].desc;

        if (key_head_size(d->start) == d->start.size)
            continue;
        status st = move_bound(e, a, all[i - 1].desc.id, d, &has_moved);

        *moved |= has_moved;
        TRY_RETURN(st);
        if (has_moved)
            buf_set(from, d->start);
    }
    return STATUS_OK;
}

status erasure_move_bounds(const struct erasures *e, struct kv_span span, bool *moved)
{
    SCOPED(buf) struct buf from = {.heap = env_heap(e->env)};

    for (buf_set(&from, span.start); from.size > 0;)
        TRY_RETURN(move_in_page(e, &from, span.end, moved));
    return STATUS_OK;
}

/* A range boundary is a copy of a key, which the descriptors of two ranges keep after its row is
 * gone. To replace it, the keys before the first row are split off the right span, and merged into
 * the range of the left one.
 *
 * A family is cut at the same value in all its indexes, so a boundary may also be a copy of another
 * table's key. Such a boundary stays while one of these indexes has a row with the value. */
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

/* Make the keys of `s` from the start of its span up to `end` a range of their own. `origin` is
 * for the other keys, if they become a new range. */
static status split_off(const struct erasures *e, const struct range_state *s, slice end,
                        enum range_origin origin, uint64_t *part_id)
{
    bool           is_first = slice_eq(s->span.start, s->desc.start);
    struct kv_span part = {s->span.start, end};
    uint64_t       id;

    *part_id = s->desc.id;
    if (is_first && slice_eq(end, s->desc.end))
        return STATUS_OK;
    TRY_RETURN(range_id_new(e->o.txns, is_first ? origin : ORIGIN_MANUAL_CUT, &id));
    if (!is_first)
        *part_id = id;
    return s->desc.gaps.size == 0
               ? ranges_split(e->o.ranges, s->desc.id, end, id)
               : ranges_split_spans(e->o.ranges, s->desc.id, (struct span_list){&part, 1}, id);
}

/* In a secondary index, one more byte precedes the value. */
static bool have_same_value(slice x, slice y)
{
    size_t x_size = x.size - key_head_size(x), y_size = y.size - key_head_size(y);
    size_t size = MIN(x_size, y_size);

    return size > 0 && MAX(x_size, y_size) <= size + 1 &&
           slice_eq(slice_from(x, x.size - size), slice_from(y, y.size - size));
}

/* Find whether other spans of the range begin with the same value as `s`, and whether any of these
 * spans has a row with it. */
static status find_uses(const struct erasures *e, struct arena *a, const struct range_state *s,
                        bool *is_shared, bool *is_live)
{
    *is_shared = *is_live = false;
    RANGE_FOR_EACH_SPAN (span, &s->desc) {
        slice row;

        if (*is_live || !have_same_value(span.start, s->span.start))
            continue;
        TRY_RETURN(find_first_key(e, a, (struct kv_span){span.start, key_prefix_end(a, span.start)},
                                  &row));
        *is_live = row.size > 0;
        *is_shared |= !slice_eq(span.start, s->span.start);
    }
    return STATUS_OK;
}

static status move_bound(const struct erasures *e, struct arena *a, struct span_list erased,
                         uint64_t left_id, const struct range_state *s, bool *moved)
{
    slice          bound = s->span.start, head = slice_make(bound.data, key_head_size(bound)), row;
    struct kv_span span = kv_span_clip(s->span, (struct kv_span){bound, key_prefix_end(a, head)});
    enum range_origin origin;
    bool              is_shared, is_live;
    uint64_t          id;

    TRY_RETURN(find_uses(e, a, s, &is_shared, &is_live));
    if (is_live)
        return STATUS_OK;
    TRY_RETURN(range_id_origin(e->o.txns, s->desc.id, &origin));
    if (origin == ORIGIN_MANUAL && is_shared)
        origin = ORIGIN_MANUAL_CUT;
    if (origin == ORIGIN_MANUAL && slice_eq(bound, s->desc.start) && !span_list_has(erased, bound))
        return STATUS_OK; /* an operator has chosen it, for another table */
    TRY_RETURN(find_first_key(e, a, span, &row));
    if (slice_starts_with(row, bound))
        return STATUS_OK;
    *moved = true;
    TRY_RETURN(split_off(e, s, row.size > 0 ? separator(head.size, bound, row) : span.end,
                         row.size > 0 ? origin : ORIGIN_AUTOMATIC, &id));
    TRY_RETURN(ranges_merge(e->o.ranges, left_id, id));
    return range_id_forget(e->o.txns, id);
}

/* `from` is the start of the next page, and is empty after the last. A move changes the ranges, so
 * it ends the page. */
static status move_in_page(const struct erasures *e, struct span_list erased, struct buf *from,
                           bool *moved)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(e->env), NULL);
    struct range_state         *all;
    size_t                      count;
    bool                        has_moved = false;

    TRY_RETURN(
        ranges_list(e->o.ranges, a, buf_slice(from), SLICE_EMPTY, RANGES_PER_PAGE, &all, &count));
    buf_set(from, count == RANGES_PER_PAGE ? all[count - 1].span.start : SLICE_EMPTY);
    for (size_t i = 1; i < count && !has_moved; i++) {
        slice bound = all[i].span.start;

        if (key_head_size(bound) == bound.size)
            continue;
        status st = move_bound(e, a, erased, all[i - 1].desc.id, &all[i], &has_moved);

        *moved |= has_moved;
        TRY_RETURN(st);
        if (has_moved)
            buf_set(from, bound);
    }
    return STATUS_OK;
}

/* In key order, so a family's anchor comes first. The allocator copies only the anchor's boundaries
 * to the other members, and so brings no value back. */
status erasure_move_bounds(const struct erasures *e, const struct kv_span *erased, size_t count,
                           bool *moved)
{
    SCOPED(buf) struct buf from = {.heap = env_heap(e->env)};

    for (buf_put_u8(&from, KEY_SPACE_TABLE); from.size > 0;)
        TRY_RETURN(move_in_page(e, (struct span_list){erased, count}, &from, moved));
    return STATUS_OK;
}

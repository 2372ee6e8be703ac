#include "storage/lsm/merge_cursor.h"

#include "base/assert.h"
#include "base/buf.h"

struct merge_cursor {
    struct lsm_cursor    base;
    struct merge_source *sources; /* from the newest to the oldest */
    size_t               count;
    size_t     clears_before; /* sources before it have no range tombstones; usually all */
    /* The valid sources, sorted by entry in the direction of movement. For equal entries the newest
     * source comes first. order[0] has the cursor's current entry. */
    size_t    *order;
    size_t     order_count;
    bool       is_backward, defers_values;
    slice      start, end; /* merge_cursor_limit() */
    struct buf key;        /* the seek key when the direction changes */
};

static struct merge_cursor *cursor_of(struct lsm_cursor *c)
{
    return CONTAINER_OF(c, struct merge_cursor, base);
}

static const struct lsm_entry *entry_of(const struct merge_cursor *m, size_t source)
{
    return &m->sources[source].cursor->entry;
}

static int compare(const struct merge_cursor *m, size_t a, size_t b)
{
    const struct lsm_entry *x = entry_of(m, a), *y = entry_of(m, b);
    int                     c = lsm_entry_cmp(x->key, x->ts, y->key, y->ts);

    return m->is_backward ? -c : c;
}

static bool is_before(const struct merge_cursor *m, size_t a, size_t b)
{
    int c = compare(m, a, b);

    return c != 0 ? c < 0 : a < b;
}

/* Inserts `source` into order[from ...], which is otherwise sorted. */
static void place(struct merge_cursor *m, size_t from, size_t source)
{
    while (from + 1 < m->order_count && is_before(m, m->order[from + 1], source)) {
        m->order[from] = m->order[from + 1];
        from++;
    }
    m->order[from] = source;
}

/* Advances the source at order[at], and restores the order. */
static status step(struct merge_cursor *m, size_t at)
{
    size_t             source = m->order[at];
    struct lsm_cursor *c = m->sources[source].cursor;

    TRY_RETURN(m->is_backward ? c->ops->prev(c) : c->ops->next(c));
    if (c->valid) {
        place(m, at, source);
        return STATUS_OK;
    }
    m->order_count--;
    memmove(m->order + at, m->order + at + 1, (m->order_count - at) * sizeof *m->order);
    return STATUS_OK;
}

/* Step over the entry at order[0], and over those that it hides. */
static status step_over(struct merge_cursor *m)
{
    while (m->order_count > 1 && compare(m, m->order[0], m->order[1]) == 0)
        TRY_RETURN(step(m, 1));
    return step(m, 0);
}

static bool is_hidden(const struct merge_cursor *m, size_t source)
{
    const struct lsm_entry *e = entry_of(m, source);

    if (e->kind == LSM_CLEARED)
        return true;
    for (size_t i = m->clears_before; i < source; i++) {
        if (lsm_clears_cover(m->sources[i].clears, m->sources[i].clear_count, e->key))
            return true;
    }
    return false;
}

static bool is_past_limit(const struct merge_cursor *m, slice key)
{
    return m->is_backward ? slice_cmp(key, m->start) < 0
                          : m->end.size > 0 && slice_cmp(key, m->end) >= 0;
}

/* Advances from order[0] to the first visible entry. It does not load the values of skipped
 * entries, which may be many and large. */
static status settle(struct merge_cursor *m)
{
    while (m->order_count > 0 && is_hidden(m, m->order[0])) {
        if (is_past_limit(m, entry_of(m, m->order[0])->key))
            m->order_count = 0;
        else
            TRY_RETURN(step_over(m));
    }
    m->base.valid = m->order_count > 0;
    if (!m->base.valid)
        return STATUS_OK;
    if (!m->defers_values)
        TRY_RETURN(lsm_cursor_load(m->sources[m->order[0]].cursor));
    m->base.entry = *entry_of(m, m->order[0]);
    return STATUS_OK;
}

/* After all cursors have moved, sorts them and finds the first visible entry. */
static status gather(struct merge_cursor *m)
{
    m->order_count = 0;
    for (size_t i = m->count; i-- > 0;) {
        if (!m->sources[i].cursor->valid || is_past_limit(m, entry_of(m, i)->key))
            continue;
        memmove(m->order + 1, m->order, m->order_count * sizeof *m->order);
        m->order_count++;
        place(m, 0, i);
    }
    return settle(m);
}

/* An error invalidates the cursor, whatever the positions of the sources. */
static status check(struct merge_cursor *m, status st)
{
    if (!st_ok(st)) {
        m->base.valid = false;
        m->order_count = 0;
    }
    return st;
}

static status seek_all(struct merge_cursor *m, slice key, hlc_ts ts, bool backward)
{
    m->is_backward = backward;
    for (size_t i = 0; i < m->count; i++) {
        struct lsm_cursor *c = m->sources[i].cursor;

        TRY_RETURN(backward ? c->ops->seek_before(c, key, ts) : c->ops->seek(c, key, ts));
    }
    return gather(m);
}

static status cursor_seek(struct lsm_cursor *base, slice key, hlc_ts ts)
{
    return check(cursor_of(base), seek_all(cursor_of(base), key, ts, false));
}

static status cursor_seek_before(struct lsm_cursor *base, slice key, hlc_ts ts)
{
    return check(cursor_of(base), seek_all(cursor_of(base), key, ts, true));
}

static status move_all(struct merge_cursor *m, bool backward)
{
    m->is_backward = backward;
    for (size_t i = 0; i < m->count; i++) {
        struct lsm_cursor *c = m->sources[i].cursor;

        TRY_RETURN(backward ? c->ops->last(c) : c->ops->first(c));
    }
    return gather(m);
}

static status cursor_first(struct lsm_cursor *base)
{
    return check(cursor_of(base), move_all(cursor_of(base), false));
}

static status cursor_last(struct lsm_cursor *base)
{
    return check(cursor_of(base), move_all(cursor_of(base), true));
}

/* Reverses direction by seeking all sources to the other side of the current entry. Backward, that
 * is before it. Forward, they seek to it and then step over it. */
static status turn(struct merge_cursor *m, bool backward)
{
    hlc_ts ts = m->base.entry.ts;

    buf_set(&m->key, m->base.entry.key);
    if (backward)
        return seek_all(m, buf_slice(&m->key), ts, true);
    TRY_RETURN(seek_all(m, buf_slice(&m->key), ts, false));
    TRY_RETURN(step_over(m));
    return settle(m);
}

static status move(struct merge_cursor *m, bool backward)
{
    if (m->is_backward != backward)
        return turn(m, backward);
    TRY_RETURN(step_over(m));
    return settle(m);
}

static status cursor_next(struct lsm_cursor *base)
{
    return check(cursor_of(base), move(cursor_of(base), false));
}

static status cursor_prev(struct lsm_cursor *base)
{
    return check(cursor_of(base), move(cursor_of(base), true));
}

static status cursor_load(struct lsm_cursor *base)
{
    struct merge_cursor *m = cursor_of(base);
    status               st = lsm_cursor_load(m->sources[m->order[0]].cursor);

    base->entry = *entry_of(m, m->order[0]);
    return check(m, st);
}

static struct lsm_cursor *cursor_at(const struct merge_cursor *m, size_t at)
{
    return m->sources[m->order[at]].cursor;
}

/* The first `count` sources are at the same key, as after an UPDATE of many adjacent rows. Take the
 * rows for which all the others have only an older version, and skip those versions. Each source
 * stops at the last of these keys, so their order is preserved. */
static void take_shadowing(const struct merge_cursor *m, size_t count,
                           struct block_slice_request *r)
{
    struct block_slice_request newest = *r, older;

    newest.only_peeks = true;
    lsm_cursor_take(cursor_at(m, 0), &newest);
    r->why = newest.why;
    older = (struct block_slice_request){.end = r->end,
                                         .only_skips = true,
                                         .ts_max = MAX(newest.least_ts, (hlc_ts)1) - 1,
                                         .count_max = block_slice_count(&newest.block_slice)};
    for (size_t i = 1; i < count && older.count_max > 1; i++) {
        struct block_slice_request peek = older;

        peek.only_peeks = true;
        lsm_cursor_take(cursor_at(m, i), &peek);
        older.count_max = block_slices_common_keys(&newest.block_slice, &peek.block_slice);
    }
    if (older.count_max < 2)
        return;
    r->count_max = older.count_max;
    lsm_cursor_take(cursor_at(m, 0), r);
    for (size_t i = 1; i < count; i++) {
        struct block_slice_request skip = older;

        lsm_cursor_take(cursor_at(m, i), &skip);
        ASSERT(block_slice_count(&skip.block_slice) == block_slice_count(&r->block_slice));
        r->shadowed += older.count_max - 1;
    }
}

/* The block slice ends before the next key of any other source, so the order of sources is
 * preserved. */
static void cursor_take(struct lsm_cursor *base, struct block_slice_request *r)
{
    struct merge_cursor *m = cursor_of(base);
    size_t               source = m->order[0], at_key = 1;

    ASSERT(!m->is_backward && !r->only_peeks);
    if (m->sources[source].cursor->ops->take == NULL)
        return;
    while (at_key < m->order_count && slice_eq(cursor_at(m, at_key)->entry.key, base->entry.key))
        at_key++;
    if (at_key < m->order_count)
        block_slice_request_end_at(r, cursor_at(m, at_key)->entry.key);
    for (size_t i = m->clears_before; i < source; i++) {
        const struct merge_source *newer = &m->sources[i];
        size_t at = lsm_clears_find(newer->clears, newer->clear_count, base->entry.key);

        if (at < newer->clear_count)
            block_slice_request_end_at(r, newer->clears[at].start);
    }
    if (at_key > 1)
        take_shadowing(m, at_key, r);
    else
        lsm_cursor_take(m->sources[source].cursor, r);
    base->entry = *entry_of(m, source);
}

static struct cached *cursor_block(struct lsm_cursor *base)
{
    const struct merge_cursor *m = cursor_of(base);

    return lsm_cursor_block(m->sources[m->order[0]].cursor);
}

static void cursor_close(struct lsm_cursor *base)
{
    struct merge_cursor *m = cursor_of(base);

    for (size_t i = 0; i < m->count; i++)
        m->sources[i].cursor->ops->close(m->sources[i].cursor);
    buf_deinit(&m->key);
    heap_free(m->sources);
    heap_free(m->order);
    heap_free(m);
}

static const struct lsm_cursor_ops cursor_ops = {.seek = cursor_seek,
                                                 .seek_before = cursor_seek_before,
                                                 .first = cursor_first,
                                                 .last = cursor_last,
                                                 .next = cursor_next,
                                                 .prev = cursor_prev,
                                                 .load = cursor_load,
                                                 .block = cursor_block,
                                                 .take = cursor_take,
                                                 .close = cursor_close};

struct lsm_cursor *merge_cursor_open(struct heap *heap, const struct merge_source *sources,
                                     size_t count)
{
    struct merge_cursor *m = heap_must_alloc(heap, 1, sizeof *m);

    m->base.ops = &cursor_ops;
    m->sources = heap_must_alloc(heap, count + 1, sizeof *m->sources);
    if (count > 0)
        memcpy(m->sources, sources, count * sizeof *sources);
    m->order = heap_must_alloc(heap, count + 1, sizeof *m->order);
    m->count = count;
    while (m->clears_before < count && sources[m->clears_before].clear_count == 0)
        m->clears_before++;
    buf_init(&m->key, heap);
    return &m->base;
}

void merge_cursor_limit(struct lsm_cursor *c, slice start, slice end)
{
    cursor_of(c)->start = start;
    cursor_of(c)->end = end;
}

void merge_cursor_defer_values(struct lsm_cursor *c)
{
    cursor_of(c)->defers_values = true;
}

unsigned merge_cursor_level(struct lsm_cursor *c)
{
    ASSERT(c->valid);
    return cursor_of(c)->sources[cursor_of(c)->order[0]].level;
}

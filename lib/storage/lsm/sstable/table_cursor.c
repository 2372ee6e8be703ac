/* Iterates over a table: paths through its index, the cursor, and chunks for compactions. */
#include "base/assert.h"
#include "base/search.h"
#include "storage/lsm/sstable/table_internal.h"

/* ---- paths through the index ---- */

/* One block per level, with the data block at 0. Each is the current child of the block above. */
struct path {
    struct lsm_table       *t;
    unsigned                top;   /* level of the root; 0: there is none */
    hlc_ts                  after; /* skip blocks without a later time; 0: skip none */
    bool                    fill;
    struct readahead_buffer ahead; /* for data and value blocks */
    struct {
        struct cached      *pinned; /* NULL for the root */
        struct block_cursor at;
    } levels[BLOCK_LEVEL_MAX + 1];
};

static void path_init(struct path *p, struct lsm_table *t, enum table_part part, bool fill,
                      hlc_ts after)
{
    p->t = t;
    p->after = after;
    p->fill = fill;
    p->ahead = (struct readahead_buffer){0};
    p->top = t->parts[part].level;
    for (unsigned i = 0; i <= p->top; i++) {
        p->levels[i].pinned = NULL;
        block_cursor_init(&p->levels[i].at, t->heap);
    }
    block_cursor_set(&p->levels[p->top].at, t->parts[part].root);
    t->readers++;
}

static void path_deinit(struct path *p)
{
    for (unsigned i = 0; i <= p->top; i++) {
        block_cursor_deinit(&p->levels[i].at);
        cache_release(p->levels[i].pinned);
    }
    heap_free(p->ahead.bytes);
    p->t->readers--;
}

/* Loads the block of `level` that the level above points to. */
static status path_load(struct path *p, unsigned level)
{
    const struct block_cursor *above = &p->levels[level + 1].at;
    struct block_child         child = block_child(above->block, above->pos);
    struct cached             *next;

    block_cursor_set(&p->levels[level].at, NULL);
    cache_release(p->levels[level].pinned);
    p->levels[level].pinned = NULL;
    TRY_RETURN(table_get_block(p->t, &child.block, (int)level, p->fill || level > 0,
                               level == 0 ? &p->ahead : NULL, &next));
    p->levels[level].pinned = next;
    block_cursor_set(&p->levels[level].at, next->block);
    return STATUS_OK;
}

/* Returns whether the current child of the index block of `level` is to be skipped. */
static bool is_left_out(const struct path *p, unsigned level)
{
    const struct block_cursor *at = &p->levels[level].at;
    struct block_summary       summary;

    return level > 0 && p->after > 0 && at->valid && block_summary(at->block, at->pos, &summary) &&
           summary.latest <= p->after;
}

static void move(struct path *p, unsigned level, bool back)
{
    do
        (back ? block_cursor_prev : block_cursor_next)(&p->levels[level].at);
    while (is_left_out(p, level));
}

static void move_to_end(struct path *p, unsigned level, bool last)
{
    (last ? block_cursor_last : block_cursor_first)(&p->levels[level].at);
    if (is_left_out(p, level))
        move(p, level, last);
}

/* Descends from the level `from` to `level`, choosing the first or last entry. */
static status path_descend(struct path *p, unsigned from, unsigned level, bool last)
{
    while (from > level && p->levels[from].at.valid) {
        TRY_RETURN(path_load(p, --from));
        move_to_end(p, from, last);
    }
    return STATUS_OK;
}

/* Scans are bound by memory latency, so prefetch the next data blocks. */
static void prefetch_next_blocks(const struct path *p)
{
    const struct block_cursor *index = &p->levels[1].at;
    struct block_handle        next[CACHE_PREFETCH_DEPTH];

    if (!index->valid || index->pos + CACHE_PREFETCH_DEPTH >= block_count(index->block))
        return;
    for (unsigned i = 0; i < CACHE_PREFETCH_DEPTH; i++)
        next[i] = block_child(index->block, index->pos + 1 + i).block;
    cache_prefetch(p->t->cache, p->t->seal.number, next);
}

/* Continue at `level`, in the next block if necessary; not valid at the table's end. */
static status path_step(struct path *p, unsigned level, bool back)
{
    unsigned up = level;

    move(p, up, back);
    while (!p->levels[up].at.valid && up < p->top)
        move(p, ++up, back);
    if (up == 1 && level == 0 && !back)
        prefetch_next_blocks(p);
    return path_descend(p, up, level, back);
}

static status path_end(struct path *p, unsigned level, bool last)
{
    if (p->top == 0)
        return STATUS_OK;
    block_cursor_set(&p->levels[level].at, NULL);
    move_to_end(p, p->top, last);
    return path_descend(p, p->top, level, last);
}

static status path_seek(struct path *p, slice key, hlc_ts ts)
{
    unsigned level = p->top;

    if (p->top == 0)
        return STATUS_OK;
    block_cursor_set(&p->levels[0].at, NULL);
    for (;; level--) {
        block_cursor_seek(&p->levels[level].at, key, ts);
        if (!p->levels[level].at.valid || is_left_out(p, level))
            break;
        if (level == 0)
            return STATUS_OK;
        TRY_RETURN(path_load(p, level - 1));
    }
    /* Invalid: the whole block is before the target, although its separator is not. */
    if (!p->levels[level].at.valid)
        block_cursor_last(&p->levels[level].at);
    TRY_RETURN(path_step(p, level, false));
    return path_descend(p, level, 0, false);
}

/* ---- the cursor ---- */

struct table_cursor {
    struct lsm_cursor base;
    struct path       path;
    struct cached    *value; /* the entry's out-of-line value, once loaded */
    struct cached    *rows;  /* the last row chunk, which may serve the next entries too */
    uint64_t          rows_offset;
    bool              has_jumped; /* since it last loaded a value */
};

static struct table_cursor *cursor_of(struct lsm_cursor *c)
{
    return CONTAINER_OF(c, struct table_cursor, base);
}

/* Exposes the path's entry, if the move succeeded. */
static status show(struct table_cursor *c, status moved)
{
    const struct block_cursor *at = &c->path.levels[0].at;

    cache_release(c->value);
    c->value = NULL;
    c->base.valid = false;
    TRY_RETURN(moved);
    if (!at->valid)
        return STATUS_OK;
    c->base.entry = at->entry;
    if (c->path.t->seal.global_ts != 0)
        c->base.entry.ts = c->path.t->seal.global_ts;
    c->base.valid = true;
    return STATUS_OK;
}

static status load_from_group(struct table_cursor *c, const struct block_cursor *at)
{
    struct chunk_place p = row_group_find_row(block_columns(at->block), at->pos);

    if (c->rows == NULL || p.handle.offset != c->rows_offset) {
        cache_release(c->rows);
        c->base.valid = false;
        TRY_RETURN(table_get_chunk(c->path.t, &p, c->path.fill, &c->path.ahead, &c->rows));
        c->rows_offset = p.handle.offset;
        c->base.valid = true;
    }
    TRY_RETURN(chunk_check_place(c->rows->block, &p));
    c->base.entry.value = chunk_value(c->rows->block, &p, at->pos);
    return STATUS_OK;
}

static status cursor_load(struct lsm_cursor *base)
{
    struct table_cursor *c = cursor_of(base);
    struct block_cursor *at = &c->path.levels[0].at;

    if (at->block->is_group)
        return load_from_group(c, at);
    if (at->block->has_columns) {
        if (c->has_jumped)
            column_block_prefetch(block_columns(at->block), at->pos);
        c->has_jumped = false;
        block_cursor_load(at);
        base->entry.value = at->entry.value;
        return STATUS_OK;
    }
    if (!at->is_out_of_line || c->value != NULL)
        return STATUS_OK;
    base->valid = false;
    TRY_RETURN(table_get_block(c->path.t, &at->value_handle, LSM_TABLE_VALUE, c->path.fill,
                               &c->path.ahead, &c->value));
    base->entry.value = block_raw(c->value->block);
    base->valid = true;
    return STATUS_OK;
}

static struct cached *cursor_block(struct lsm_cursor *base)
{
    const struct table_cursor *c = cursor_of(base);

    if (c->path.levels[0].at.block->has_columns)
        return c->path.levels[0].at.block->is_group ? c->rows : NULL;
    return c->value != NULL ? c->value : c->path.levels[0].pinned;
}

/* The first row in [from, to) whose time the request excludes; `to` if there is none. */
static size_t end_in_time(const struct lsm_table *t, const struct column_block *b, size_t from,
                          size_t to, const struct block_slice_request *r)
{
    if (t->seal.global_ts != 0)
        return t->seal.global_ts >= r->ts_min && t->seal.global_ts <= r->ts_max ? to : from;
    if ((hlc_ts)b->times.least >= r->ts_min && (hlc_ts)b->times.greatest <= r->ts_max)
        return to;
    while (from < to && column_block_ts(b, from) >= r->ts_min &&
           column_block_ts(b, from) <= r->ts_max)
        from++;
    return from;
}

static void cursor_take(struct lsm_cursor *base, struct block_slice_request *r)
{
    struct table_cursor       *c = cursor_of(base);
    struct block_cursor       *at = &c->path.levels[0].at;
    const struct column_block *b = block_columns(at->block);
    size_t                     from = at->pos, to;
    bool                       is_equal;

    if (!at->block->has_columns) {
        r->why = (struct no_slice){.has_columns = c->path.t->footer.has_columns,
                                   .is_grouped = c->path.t->footer.is_grouped};
        return;
    }
    if (at->block->is_group && !r->only_skips && b != r->open_group) {
        r->why = (struct no_slice){true, true, c->path.t, c->path.levels[0].pinned};
        return;
    }
    to = MIN(column_block_find_near(b, r->end, 0, from, &is_equal), from + r->count_max);
    to = end_in_time(c->path.t, b, from, MAX(to, from), r);
    if (to == from)
        return;
    r->block_slice = (struct block_slice){.block = b, .from = (uint16_t)from, .to = (uint16_t)to};
    r->pinned = c->path.levels[0].pinned;
    r->least_ts =
        c->path.t->seal.global_ts != 0 ? c->path.t->seal.global_ts : (hlc_ts)b->times.least;
    if (r->only_peeks)
        return;
    block_cursor_move(at, (unsigned)to - 1);
    st_clear(show(c, STATUS_OK));
}

static status cursor_seek(struct lsm_cursor *base, slice key, hlc_ts ts)
{
    struct table_cursor *c = cursor_of(base);

    c->has_jumped = true;
    return show(c, path_seek(&c->path, key, table_stored_ts(c->path.t, ts)));
}

static status cursor_first(struct lsm_cursor *base)
{
    struct table_cursor *c = cursor_of(base);

    return show(c, path_end(&c->path, 0, false));
}

static status cursor_last(struct lsm_cursor *base)
{
    struct table_cursor *c = cursor_of(base);

    return show(c, path_end(&c->path, 0, true));
}

static status cursor_next(struct lsm_cursor *base)
{
    struct table_cursor *c = cursor_of(base);

    return show(c, path_step(&c->path, 0, false));
}

static status cursor_prev(struct lsm_cursor *base)
{
    struct table_cursor *c = cursor_of(base);

    return show(c, path_step(&c->path, 0, true));
}

static status seek_before(struct path *p, slice key, hlc_ts ts)
{
    TRY_RETURN(path_seek(p, key, ts));
    return p->levels[0].at.valid ? path_step(p, 0, true) : path_end(p, 0, true);
}

static status cursor_seek_before(struct lsm_cursor *base, slice key, hlc_ts ts)
{
    struct table_cursor *c = cursor_of(base);

    return show(c, seek_before(&c->path, key, table_stored_ts(c->path.t, ts)));
}

static void cursor_close(struct lsm_cursor *base)
{
    struct table_cursor *c = cursor_of(base);

    cache_release(c->value);
    cache_release(c->rows);
    path_deinit(&c->path);
    heap_free(c);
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

static struct lsm_cursor *part_cursor(struct lsm_table *t, enum table_part part, bool fill,
                                      hlc_ts after)
{
    struct table_cursor *c = heap_must_alloc(t->heap, 1, sizeof *c);

    c->base.ops = &cursor_ops;
    path_init(&c->path, t, part, fill, after);
    return &c->base;
}

struct lsm_cursor *lsm_table_cursor_after(struct lsm_table *t, bool fill, hlc_ts after,
                                          hlc_ts newer_than)
{
    const struct table_index *history = &t->parts[TABLE_HISTORY];
    struct lsm_cursor        *newest;

    ASSERT(newer_than <= after);
    if (t->seal.global_ts != 0) /* its index has the stored timestamps, not the global one */
        after = newer_than = 0;
    newest = part_cursor(t, TABLE_NEWEST, fill, newer_than);
    if (history->root == NULL || (after > 0 && history->all.latest <= after))
        return newest;
    return table_pair_cursor(t->heap, newest, part_cursor(t, TABLE_HISTORY, fill, after));
}

struct lsm_cursor *lsm_table_cursor(struct lsm_table *t, bool fill)
{
    return lsm_table_cursor_after(t, fill, 0, 0);
}

/* ---- reading in chunks ---- */

struct lsm_table_scan {
    struct path path;     /* down to level 1, at the next data block */
    uint64_t    read_end; /* the file has been read up to here */
    bool        begun;
    uint64_t   *skipped; /* offsets of blocks */
    size_t      skipped_count;
};

struct lsm_table_scan *lsm_table_scan_open(struct lsm_table *t, enum table_part part)
{
    struct lsm_table_scan *s = heap_must_alloc(t->heap, 1, sizeof *s);

    path_init(&s->path, t, part, false, 0);
    return s;
}

void lsm_table_scan_close(struct lsm_table_scan *s)
{
    if (s == NULL)
        return;
    path_deinit(&s->path);
    heap_free(s->skipped);
    heap_free(s);
}

void lsm_table_scan_skip(struct lsm_table_scan *s, const uint64_t *offsets, size_t count)
{
    heap_free(s->skipped);
    s->skipped = heap_must_alloc(s->path.t->heap, count + 1, sizeof *offsets);
    for (s->skipped_count = 0; s->skipped_count < count; s->skipped_count++)
        s->skipped[s->skipped_count] = offsets[s->skipped_count];
}

void lsm_table_chunk_free(struct lsm_table_chunk *p)
{
    buf_deinit(&p->bytes);
    heap_free(p->blocks);
    p->blocks = NULL;
}

/* Moves to the next data block that is not skipped. Level 1 is invalid at the end. */
static status advance(struct lsm_table_scan *s)
{
    struct path *p = &s->path;
    unsigned     level = s->begun ? 1 : p->top;

    (s->begun ? move : move_to_end)(p, level, false);
    s->begun = true;
    for (;;) {
        const struct block_cursor *at = &p->levels[level].at;

        if (!at->valid && level < p->top) {
            move(p, ++level, false);
        } else if (at->valid && u64s_contain(s->skipped, s->skipped_count,
                                             block_child(at->block, at->pos).block.offset)) {
            move(p, level, false);
        } else if (at->valid && level > 1) {
            TRY_RETURN(path_load(p, --level));
            move_to_end(p, level, false);
        } else {
            return STATUS_OK;
        }
    }
}

/* Gets the next data block, and the offset of its first value block. */
static status peek(struct lsm_table_scan *s, struct block_handle *h, uint64_t *from)
{
    const struct block_cursor *at = &s->path.levels[1].at;
    struct block_summary       summary;
    status                     st;

    *h = block_child(at->block, at->pos).block;
    *from = s->read_end;
    st = block_handle_check(h, s->path.t->file_size, BLOCK_SIZE_MAX);
    if (st_ok(st) && block_summary(at->block, at->pos, &summary))
        *from = h->offset + h->size - summary.size;
    if (st_ok(st) && (*from < s->read_end || *from > h->offset))
        st = status_new(ST_CORRUPT, "data blocks are out of order");
    return st_ok(st) ? st : table_damaged(s->path.t, h->offset, st);
}

/* Collect handles until they span `size` bytes, or blocks of the other part come between. */
static status collect(struct lsm_table_scan *s, uint32_t size, struct lsm_table_chunk *p)
{
    size_t capacity = 0;

    if (!s->begun)
        TRY_RETURN(advance(s));
    while (s->path.levels[1].at.valid && s->read_end - p->offset < size) {
        struct block_handle h;
        uint64_t            from;

        TRY_RETURN(peek(s, &h, &from));
        if (p->count == 0)
            p->offset = from;
        else if (from != s->read_end)
            break;
        HEAP_GROW(NULL, p->blocks, p->count, capacity);
        p->blocks[p->count++] = h;
        s->read_end = h.offset + h.size;
        TRY_RETURN(advance(s));
    }
    return STATUS_OK;
}

status lsm_table_scan_next(struct lsm_table_scan *s, uint32_t size, struct lsm_table_chunk *out)
{
    size_t length;
    status st;

    *out = (struct lsm_table_chunk){.offset = s->read_end};
    buf_init(&out->bytes, NULL);
    if (s->path.top == 0)
        return STATUS_OK;
    TRY(st, collect(s, size, out), fail);
    if (out->count == 0)
        return STATUS_OK;
    length = s->read_end - out->offset;
    TRY(st, table_read_stored(s->path.t, buf_reserve(&out->bytes, length), length, out->offset),
        fail);
    buf_advance(&out->bytes, length);
    return STATUS_OK;

fail:
    lsm_table_chunk_free(out);
    return st;
}

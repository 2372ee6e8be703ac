/* Reading a table in order: paths through its index, the cursor, and pieces for merges. */
#include "base/assert.h"
#include "storage/lsm/table_internal.h"

/* ---- paths through the index ---- */

/* A block of each level, the data block at 0, each the child at which the one above stands. */
struct path {
    struct lsm_table *t;
    unsigned          top; /* level of the root */
    bool              fill;
    struct ahead      ahead; /* of data and value blocks */
    struct {
        struct cached      *held; /* NULL for the root */
        struct block_cursor at;
    } levels[BLOCK_LEVEL_MAX + 1];
};

static void path_init(struct path *p, struct lsm_table *t, bool fill)
{
    p->t = t;
    p->fill = fill;
    p->ahead = (struct ahead){0};
    p->top = t->footer.index_level;
    for (unsigned i = 0; i <= p->top; i++) {
        p->levels[i].held = NULL;
        block_cursor_init(&p->levels[i].at, t->heap);
    }
    if (t->root != NULL)
        block_cursor_set(&p->levels[p->top].at, t->root);
    t->readers++;
}

static void path_deinit(struct path *p)
{
    for (unsigned i = 0; i <= p->top; i++) {
        block_cursor_deinit(&p->levels[i].at);
        cache_release(p->levels[i].held);
    }
    heap_free(p->ahead.bytes);
    p->t->readers--;
}

/* Bring in the block of `level` that the one above stands at. */
static status path_load(struct path *p, unsigned level)
{
    const struct block_cursor *above = &p->levels[level + 1].at;
    struct block_child         child = block_child(above->block, above->pos);
    struct cached             *next;

    block_cursor_set(&p->levels[level].at, NULL);
    cache_release(p->levels[level].held);
    p->levels[level].held = NULL;
    TRY_RETURN(table_get_block(p->t, &child.block, (int)level, p->fill || level > 0,
                               level == 0 ? &p->ahead : NULL, &next));
    p->levels[level].held = next;
    block_cursor_set(&p->levels[level].at, next->block);
    return STATUS_OK;
}

/* From where `from` stands down to `level`, to the first or last entry. */
static status path_descend(struct path *p, unsigned from, unsigned level, bool last)
{
    while (from > level && p->levels[from].at.valid) {
        TRY_RETURN(path_load(p, --from));
        (last ? block_cursor_last : block_cursor_first)(&p->levels[from].at);
    }
    return STATUS_OK;
}

/* A scan waits for memory more than for anything else: ask for its next data block early. */
static void expect_next_blocks(const struct path *p)
{
    const struct block_cursor *index = &p->levels[1].at;
    struct block_handle        next[CACHE_EXPECTED];

    if (!index->valid || index->pos + CACHE_EXPECTED >= block_count(index->block))
        return;
    for (unsigned i = 0; i < CACHE_EXPECTED; i++)
        next[i] = block_child(index->block, index->pos + 1 + i).block;
    cache_expect(p->t->cache, p->t->seal.number, next);
}

/* Continue at `level`, in the next block if necessary; not valid at the table's end. */
static status path_step(struct path *p, unsigned level, bool back)
{
    unsigned up = level;

    (back ? block_cursor_prev : block_cursor_next)(&p->levels[up].at);
    while (!p->levels[up].at.valid && up < p->top) {
        up++;
        (back ? block_cursor_prev : block_cursor_next)(&p->levels[up].at);
    }
    if (up == 1 && level == 0 && !back)
        expect_next_blocks(p);
    return path_descend(p, up, level, back);
}

static status path_end(struct path *p, unsigned level, bool last)
{
    if (p->t->root == NULL)
        return STATUS_OK;
    (last ? block_cursor_last : block_cursor_first)(&p->levels[p->top].at);
    return path_descend(p, p->top, level, last);
}

static status path_seek(struct path *p, slice key, hlc_ts ts)
{
    if (p->t->root == NULL)
        return STATUS_OK;
    block_cursor_seek(&p->levels[p->top].at, key, ts);
    for (unsigned level = p->top; level-- > 0;) {
        if (!p->levels[level + 1].at.valid) {
            block_cursor_set(&p->levels[level].at, NULL);
            continue;
        }
        TRY_RETURN(path_load(p, level));
        block_cursor_seek(&p->levels[level].at, key, ts);
        if (p->levels[level].at.valid)
            continue;
        /* All of the child is before the target, which is not behind its separator. */
        block_cursor_last(&p->levels[level].at);
        TRY_RETURN(path_step(p, level, false));
        return path_descend(p, level, 0, false);
    }
    return STATUS_OK;
}

/* ---- sizes, from the index ---- */

/* From the root down to the block of level 1 that leads to the key's data block. */
static status path_seek_handle(struct path *p, slice key)
{
    block_cursor_seek(&p->levels[p->top].at, key, HLC_TS_MAX);
    for (unsigned level = p->top; level > 1 && p->levels[level].at.valid;) {
        TRY_RETURN(path_load(p, --level));
        block_cursor_seek(&p->levels[level].at, key, HLC_TS_MAX);
    }
    return STATUS_OK;
}

static status offset_of(struct path *p, slice key, uint64_t *offset)
{
    const struct block_cursor *at = &p->levels[1].at;
    struct block_handle        h;

    *offset = p->t->properties.data_size;
    TRY_RETURN(path_seek_handle(p, key));
    if (!p->levels[p->top].at.valid || !at->valid)
        return STATUS_OK; /* all is before the key */
    /* Values lie before the data block that names them. */
    TRY_RETURN(path_step(p, 1, true));
    *offset = 0;
    if (at->valid) {
        h = block_child(at->block, at->pos).block;
        *offset = h.offset + h.size;
    }
    return STATUS_OK;
}

status lsm_table_offset(struct lsm_table *t, slice key, uint64_t *offset)
{
    struct path p;
    status      st;

    *offset = 0;
    if (t->root == NULL)
        return STATUS_OK;
    path_init(&p, t, true);
    st = offset_of(&p, key, offset);
    path_deinit(&p);
    return st;
}

status lsm_table_sample(struct lsm_table *t, uint32_t where, struct buf *key)
{
    const struct block *index = t->root;
    struct cached      *held = NULL;
    unsigned            pos;

    for (unsigned level = t->footer.index_level; level > 1; level--) {
        uint64_t           at = (uint64_t)where * block_count(index);
        struct block_child child = block_child(index, (unsigned)(at >> 32));
        struct cached     *next;
        status             st = table_get_block(t, &child.block, (int)level - 1, true, NULL, &next);

        cache_release(held);
        TRY_RETURN(st);
        held = next;
        index = held->block;
        where = (uint32_t)at;
    }
    if (index == NULL)
        return STATUS_OK;
    pos = (unsigned)((uint64_t)where * block_count(index) >> 32);
    buf_append_slice(key, page_prefix(block_page(index)));
    buf_append_slice(key, page_suffix(block_page(index), pos));
    cache_release(held);
    return STATUS_OK;
}

/* ---- the cursor ---- */

struct table_cursor {
    struct lsm_cursor base;
    struct path       path;
    struct cached    *value; /* the entry's, when it is elsewhere and was asked for */
};

static struct table_cursor *cursor_of(struct lsm_cursor *c)
{
    return CONTAINER_OF(c, struct table_cursor, base);
}

/* Show what the path stands at, when it was moved without error. */
static status show(struct table_cursor *c, status moved)
{
    const struct block_cursor *at = &c->path.levels[0].at;

    cache_release(c->value);
    c->value = NULL;
    c->base.valid = false;
    TRY_RETURN(moved);
    if (c->path.t->root == NULL || !at->valid)
        return STATUS_OK;
    c->base.entry = at->entry;
    if (c->path.t->seal.stamp != 0)
        c->base.entry.ts = c->path.t->seal.stamp;
    c->base.valid = true;
    return STATUS_OK;
}

static status cursor_load(struct lsm_cursor *base)
{
    struct table_cursor       *c = cursor_of(base);
    const struct block_cursor *at = &c->path.levels[0].at;

    if (!at->is_elsewhere || c->value != NULL)
        return STATUS_OK;
    base->valid = false;
    TRY_RETURN(table_get_block(c->path.t, &at->elsewhere, LSM_TABLE_VALUE, c->path.fill,
                               &c->path.ahead, &c->value));
    base->entry.value = block_raw(c->value->block);
    base->valid = true;
    return STATUS_OK;
}

static struct cached *cursor_block(struct lsm_cursor *base)
{
    const struct table_cursor *c = cursor_of(base);

    return c->value != NULL ? c->value : c->path.levels[0].held;
}

static status cursor_seek(struct lsm_cursor *base, slice key, hlc_ts ts)
{
    struct table_cursor *c = cursor_of(base);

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
                                                 .close = cursor_close};

struct lsm_cursor *lsm_table_cursor(struct lsm_table *t, bool fill)
{
    struct table_cursor *c = heap_must_alloc(t->heap, 1, sizeof *c);

    c->base.ops = &cursor_ops;
    path_init(&c->path, t, fill);
    return &c->base;
}

/* ---- reading in pieces ---- */

struct lsm_table_scan {
    struct path path;     /* down to level 1: the handles of data blocks */
    uint64_t    read_end; /* of the file so far */
    bool        begun;
};

struct lsm_table_scan *lsm_table_scan_open(struct lsm_table *t)
{
    struct lsm_table_scan *s = heap_must_alloc(t->heap, 1, sizeof *s);

    path_init(&s->path, t, false);
    return s;
}

void lsm_table_scan_close(struct lsm_table_scan *s)
{
    if (s == NULL)
        return;
    path_deinit(&s->path);
    heap_free(s);
}

void lsm_table_piece_free(struct lsm_table_piece *p)
{
    buf_deinit(&p->bytes);
    heap_free(p->blocks);
    p->blocks = NULL;
}

static status next_handle(struct lsm_table_scan *s, struct block_handle *out, bool *more)
{
    const struct block_cursor *at = &s->path.levels[1].at;

    if (!s->begun)
        TRY_RETURN(path_end(&s->path, 1, false));
    else if (at->valid)
        TRY_RETURN(path_step(&s->path, 1, false));
    s->begun = true;
    *more = at->valid;
    if (*more)
        *out = block_child(at->block, at->pos).block;
    return STATUS_OK;
}

/* Collect handles until they span `size` bytes. */
static status collect(struct lsm_table_scan *s, uint32_t size, struct lsm_table_piece *p,
                      uint64_t *end)
{
    struct lsm_table *t = s->path.t;
    size_t            capacity = 0;
    bool              more = true;

    *end = s->read_end;
    while (*end - s->read_end < size) {
        struct block_handle h;
        status              st;

        TRY_RETURN(next_handle(s, &h, &more));
        if (!more)
            break;
        st = block_handle_check(&h, t->file_size, BLOCK_SIZE_MAX);
        if (st_ok(st) && h.offset < *end)
            st = status_new(ST_CORRUPT, "data blocks are out of order");
        if (!st_ok(st))
            return table_damaged(t, h.offset, st);
        if (p->count == capacity) {
            capacity = MAX(2 * capacity, (size_t)64);
            p->blocks = heap_realloc(NULL, p->blocks, capacity * sizeof *p->blocks);
            if (p->blocks == NULL)
                return STATUS_OOM;
        }
        p->blocks[p->count++] = h;
        *end = h.offset + h.size;
    }
    return STATUS_OK;
}

status lsm_table_scan_next(struct lsm_table_scan *s, uint32_t size, struct lsm_table_piece *out)
{
    uint64_t end;
    status   st;

    *out = (struct lsm_table_piece){.offset = s->read_end};
    buf_init(&out->bytes, NULL);
    if (s->path.t->root == NULL)
        return STATUS_OK;
    TRY(st, collect(s, size, out, &end), fail);
    if (out->count == 0)
        return STATUS_OK;
    TRY(st,
        table_read_stored(s->path.t, buf_reserve(&out->bytes, end - s->read_end), end - s->read_end,
                          s->read_end),
        fail);
    buf_advance(&out->bytes, end - s->read_end);
    s->read_end = end;
    return STATUS_OK;

fail:
    lsm_table_piece_free(out);
    return st;
}

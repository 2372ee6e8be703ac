/* Builds the merging cursor over all sources of a state, and implements the cursor over one
 * level. */
#include "storage/lsm/lsm_internal.h"
#include "storage/lsm/merge_cursor.h"

/* A lower bound on the timestamp lets a table skip its older blocks too. */
static struct lsm_cursor *table_cursor(struct lsm_table *t, hlc_ts ts_min, hlc_ts after)
{
    return lsm_table_cursor_after(t, true, after, ts_min > 0 ? MIN(after, ts_min - 1) : 0);
}

/* ---- a level ---- */

/* Reads the consecutive tables of a level as one source, like Pebble's levelIter. */
struct level_cursor {
    struct lsm_cursor           base;
    struct lsm                 *lsm;
    const struct version       *version;
    const struct version_level *level;
    unsigned                    number;
    hlc_ts                      ts_min, ts_max, after; /* as in struct lsm_read_bounds */
    struct lsm_cursor          *table;                 /* of tables[at]; NULL: none is open */
    size_t                      at;
    size_t first, end;        /* the tables that overlap the read bounds; no others are opened */
    struct lsm_clear *clears; /* of these tables */
    size_t            clear_count;
};

static struct level_cursor *level_of(struct lsm_cursor *c)
{
    return CONTAINER_OF(c, struct level_cursor, base);
}

static void close_table(struct level_cursor *c)
{
    if (c->table != NULL)
        c->table->ops->close(c->table);
    c->table = NULL;
}

/* Returns whether the table may have entries in that time interval. Its range tombstones apply
 * regardless, because they hide older sources at any timestamp. */
static bool has_time(const struct table_meta *t, hlc_ts ts_min, hlc_ts ts_max)
{
    return t->entries > 0 && t->ts_min <= ts_max && t->ts_max >= ts_min;
}

/* Returns the first table to read from `at` on, in the given direction. If there is none, returns a
 * position past the end, also when moving backward. */
static size_t find_table(const struct level_cursor *c, size_t at, bool back)
{
    if (at < c->level->count)
        at = back ? MIN(at, c->end - 1) : MAX(at, c->first);
    for (; at >= c->first && at < c->end; at = back ? at - 1 : at + 1) {
        if (has_time(&c->level->tables[at]->meta, c->ts_min, c->ts_max))
            return at;
    }
    return c->level->count;
}

static status open_table(struct level_cursor *c, size_t at)
{
    struct lsm_table *t;

    if (c->table != NULL && c->at == at)
        return STATUS_OK;
    close_table(c);
    TRY_RETURN(lsm_table_of(c->lsm, c->level->tables[at], &t));
    c->table = table_cursor(t, c->ts_min, c->after);
    c->at = at;
    return STATUS_OK;
}

/* Takes the entry of the table's cursor. At the end of the table, continues with the next non-empty
 * table. */
static status level_settle(struct level_cursor *c, bool back)
{
    while (c->table != NULL && !c->table->valid) {
        size_t at = find_table(c, back ? c->at - 1 : c->at + 1, back);

        if (at == c->level->count)
            break;
        TRY_RETURN(open_table(c, at));
        TRY_RETURN(back ? c->table->ops->last(c->table) : c->table->ops->first(c->table));
    }
    c->base.valid = c->table != NULL && c->table->valid;
    if (c->base.valid)
        c->base.entry = c->table->entry;
    return STATUS_OK;
}

static status level_check(struct level_cursor *c, status st)
{
    if (!st_ok(st))
        c->base.valid = false;
    return st;
}

/* Positions the cursor at the near end of the first table to read from `at` on. */
static status enter_level(struct level_cursor *c, size_t at, bool back)
{
    at = find_table(c, at, back);
    if (at == c->level->count) {
        c->base.valid = false;
        return STATUS_OK;
    }
    TRY_RETURN(open_table(c, at));
    TRY_RETURN(back ? c->table->ops->last(c->table) : c->table->ops->first(c->table));
    return level_settle(c, back);
}

static status seek_level(struct level_cursor *c, slice key, hlc_ts ts, bool back)
{
    size_t at = version_seek(c->version, c->number, key);

    if (at == c->level->count) /* all tables are before the key */
        return enter_level(c, back ? at - 1 : at, back);
    if (find_table(c, at, back) != at)
        return enter_level(c, at, back);
    TRY_RETURN(open_table(c, at));
    TRY_RETURN(back ? c->table->ops->seek_before(c->table, key, ts)
                    : c->table->ops->seek(c->table, key, ts));
    return level_settle(c, back);
}

static status level_seek(struct lsm_cursor *c, slice key, hlc_ts ts)
{
    return level_check(level_of(c), seek_level(level_of(c), key, ts, false));
}

static status level_seek_before(struct lsm_cursor *c, slice key, hlc_ts ts)
{
    return level_check(level_of(c), seek_level(level_of(c), key, ts, true));
}

static status level_first(struct lsm_cursor *c)
{
    return level_check(level_of(c), enter_level(level_of(c), 0, false));
}

static status level_last(struct lsm_cursor *c)
{
    return level_check(level_of(c), enter_level(level_of(c), level_of(c)->level->count - 1, true));
}

static status level_next(struct lsm_cursor *base)
{
    struct level_cursor *c = level_of(base);
    status               st = c->table->ops->next(c->table);

    return level_check(c, st_ok(st) ? level_settle(c, false) : st);
}

static status level_prev(struct lsm_cursor *base)
{
    struct level_cursor *c = level_of(base);
    status               st = c->table->ops->prev(c->table);

    return level_check(c, st_ok(st) ? level_settle(c, true) : st);
}

static status level_load(struct lsm_cursor *base)
{
    struct level_cursor *c = level_of(base);
    status               st = lsm_cursor_load(c->table);

    if (st_ok(st))
        base->entry = c->table->entry;
    return level_check(c, st);
}

static struct cached *level_block(struct lsm_cursor *base)
{
    return lsm_cursor_block(level_of(base)->table);
}

static void level_take(struct lsm_cursor *base, struct block_slice_request *r)
{
    lsm_cursor_take(level_of(base)->table, r);
    base->entry = level_of(base)->table->entry;
}

static void level_close(struct lsm_cursor *base)
{
    struct level_cursor *c = level_of(base);

    close_table(c);
    heap_free(c->clears);
    heap_free(c);
}

static const struct lsm_cursor_ops level_ops = {.seek = level_seek,
                                                .seek_before = level_seek_before,
                                                .first = level_first,
                                                .last = level_last,
                                                .next = level_next,
                                                .prev = level_prev,
                                                .load = level_load,
                                                .block = level_block,
                                                .take = level_take,
                                                .close = level_close};

/* Collects the range tombstones of the cursor's tables. */
static status collect_clears(struct level_cursor *c)
{
    for (size_t i = c->first; i < c->end; i++) {
        const struct lsm_clear *clears;
        struct lsm_clear       *all;
        struct lsm_table       *t;
        size_t                  count;

        if (c->level->tables[i]->meta.clears == 0)
            continue;
        TRY_RETURN(lsm_table_of(c->lsm, c->level->tables[i], &t));
        clears = lsm_table_clears(t, &count);
        all = heap_realloc(c->lsm->heap, c->clears, (c->clear_count + count) * sizeof *all);
        if (all == NULL)
            return STATUS_OOM;
        memcpy(all + c->clear_count, clears, count * sizeof *clears);
        c->clears = all;
        c->clear_count += count;
    }
    return STATUS_OK;
}

/* ---- all sources ---- */

/* An empty cursor, for a table of which only the range tombstones are needed. */
static status nothing_seek(struct lsm_cursor *c, slice key, hlc_ts ts)
{
    (void)c;
    (void)key;
    (void)ts;
    return STATUS_OK;
}

static status nothing_move(struct lsm_cursor *c)
{
    (void)c;
    return STATUS_OK;
}

static void nothing_close(struct lsm_cursor *c)
{
    heap_free(c);
}

static const struct lsm_cursor_ops nothing_ops = {.seek = nothing_seek,
                                                  .seek_before = nothing_seek,
                                                  .first = nothing_move,
                                                  .last = nothing_move,
                                                  .next = nothing_move,
                                                  .prev = nothing_move,
                                                  .close = nothing_close};

static struct lsm_cursor *nothing_open(struct heap *heap)
{
    struct lsm_cursor *c = heap_must_alloc(heap, 1, sizeof *c);

    c->ops = &nothing_ops;
    return c;
}

struct collector {
    struct lsm            *lsm;
    struct lsm_read_bounds wanted;
    struct merge_source   *sources;
    size_t                 count;
};

static void add_memtable(struct collector *k, const struct memtable_view *v)
{
    const struct lsm_read_bounds *w = &k->wanted;
    bool in_time = memtable_may_have_since(v->memtable, w->start, w->end, w->ts_min);

    if ((v->root.newest == NULL || !in_time) && v->clears == NULL)
        return;
    k->sources[k->count++] =
        (struct merge_source){.cursor = in_time ? memtable_cursor_open(v, w->after, k->lsm->heap)
                                                : nothing_open(k->lsm->heap),
                              .clears = v->clears != NULL ? v->clears->items : NULL,
                              .clear_count = v->clears != NULL ? v->clears->count : 0};
}

static status add_table(struct collector *k, struct version_table *vt)
{
    bool                in_time = has_time(&vt->meta, k->wanted.ts_min, k->wanted.ts_max);
    struct merge_source s = {.level = 0};
    struct lsm_table   *t;

    if (!table_meta_overlaps(&vt->meta, k->wanted.start, k->wanted.end) ||
        (!in_time && vt->meta.clears == 0))
        return STATUS_OK;
    TRY_RETURN(lsm_table_of(k->lsm, vt, &t));
    s.cursor =
        in_time ? table_cursor(t, k->wanted.ts_min, k->wanted.after) : nothing_open(k->lsm->heap);
    s.clears = lsm_table_clears(t, &s.clear_count);
    k->sources[k->count++] = s;
    return STATUS_OK;
}

static status add_level(struct collector *k, const struct version *v, unsigned number)
{
    const struct version_level *level = &v->levels[number];
    struct level_cursor        *c;
    size_t                      first = 0, count = level->count;
    status                      st;

    if (count > 0)
        count = version_overlaps(v, number, k->wanted.start, k->wanted.end, &first);
    if (count == 0)
        return STATUS_OK;
    c = heap_must_alloc(k->lsm->heap, 1, sizeof *c);
    c->base.ops = &level_ops;
    c->lsm = k->lsm;
    c->version = v;
    c->level = level;
    c->number = number;
    c->first = first;
    c->end = first + count;
    c->ts_min = k->wanted.ts_min;
    c->ts_max = k->wanted.ts_max;
    c->after = k->wanted.after;
    st = collect_clears(c);
    if (!st_ok(st) || (c->clear_count == 0 && find_table(c, 0, false) == level->count)) {
        level_close(&c->base);
        return st;
    }
    k->sources[k->count++] = (struct merge_source){
        .cursor = &c->base, .clears = c->clears, .clear_count = c->clear_count, .level = number};
    return STATUS_OK;
}

static status collect_sources(struct collector *k, const struct lsm_state *s)
{
    const struct version *v = s->version;

    for (size_t i = 0; i < s->view_count; i++)
        add_memtable(k, &s->views[i]);
    for (size_t i = 0; i < v->levels[0].count; i++)
        TRY_RETURN(add_table(k, v->levels[0].tables[i]));
    for (unsigned level = 1; level < LSM_LEVELS; level++)
        TRY_RETURN(add_level(k, v, level));
    return STATUS_OK;
}

status lsm_state_cursor(struct lsm *l, const struct lsm_state *s,
                        const struct lsm_read_bounds *wanted, struct lsm_cursor **out)
{
    size_t           most = s->view_count + s->version->levels[0].count + LSM_LEVELS;
    struct collector k = {.lsm = l, .wanted = *wanted};
    status           st;

    k.sources = heap_must_alloc(l->heap, most, sizeof *k.sources);
    st = collect_sources(&k, s);
    if (st_ok(st)) {
        *out = merge_cursor_open(l->heap, k.sources, k.count);
        merge_cursor_limit(*out, wanted->start, wanted->end);
    } else {
        for (size_t i = 0; i < k.count; i++)
            k.sources[i].cursor->ops->close(k.sources[i].cursor);
    }
    heap_free(k.sources);
    return st;
}

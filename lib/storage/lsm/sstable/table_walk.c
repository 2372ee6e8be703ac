#include "storage/lsm/sstable/table_walk.h"

#include <inttypes.h>

#include "base/sort.h"
#include "storage/lsm/sstable/bloom.h"
#include "storage/lsm/sstable/row_group.h"

/* Where a block lies. */
struct extent {
    uint64_t offset, size;
};

/* A separator. If it is absent, there is no bound. */
struct bound {
    slice  key;
    hlc_ts ts;
};

/* A block's bounds according to the index: its entries are in (low, high]. */
struct span {
    struct bound low, high;
};

struct walk {
    struct lsm_table        *t;
    const struct table_walk *o;
    struct heap             *heap;
    struct block            *filter;              /* of the partition; NULL: it cannot be read */
    enum table_part          part;                /* being walked */
    struct buf               first_key, last_key; /* of all entries */
    hlc_ts                   first_ts, last_ts;
    struct buf               key; /* of the part's previous entry; empty: there is none */
    hlc_ts                   ts;
    struct block_summary     summary; /* of the current data block, by timestamps */
    struct table_properties  seen;
    struct extent           *extents;
    size_t                   extent_count, extent_capacity;
    bool                     is_partial;  /* bounds or damage kept parts from being read */
    bool                     is_overfull; /* more blocks than fit in the file: stop */
};

const char *table_block_kind_name(enum table_block_kind kind)
{
    static const char *const names[] = {"data",  "value",  "column",    "filter",
                                        "index", "clears", "properties"};

    return names[kind];
}

/* ---- reporting ---- */

/* Takes `error`. */
static status report(struct walk *w, uint64_t offset, const struct span *s, status error)
{
    struct table_fault f = {.offset = offset,
                            .least = s != NULL ? s->low.key : SLICE_EMPTY,
                            .greatest = s != NULL ? s->high.key : SLICE_EMPTY,
                            .error = error};
    status             st = w->o->fault(w->o->ctx, &f);

    st_clear(error);
    return st;
}

/* Reports an inconsistency in a block. */
static status report_block(struct walk *w, uint64_t offset, const struct span *s, const char *what)
{
    return report(w, offset, s,
                  status_new(ST_CORRUPT, "file \"%s\", block at %" PRIu64 ": %s",
                             lsm_table_file_path(w->t), offset, what));
}

static status show_block(struct walk *w, enum table_block_kind kind, unsigned level,
                         const struct block_handle *h, uint64_t count, const struct span *s)
{
    struct table_block b = {
        .kind = kind, .level = level, .part = w->part, .handle = *h, .count = count};

    if (s != NULL) {
        b.least = s->low.key;
        b.greatest = s->high.key;
    }
    return w->o->block != NULL ? w->o->block(w->o->ctx, &b) : STATUS_OK;
}

/* Returns NO_DATA if the index references more blocks than fit in the file. With blocks repeated at
 * every index level, the walk would practically never end. */
static status note_extent(struct walk *w, const struct block_handle *h)
{
    if (w->extent_count == w->extent_capacity) {
        w->extent_capacity = MAX(2 * w->extent_capacity, (size_t)256);
        w->extents = heap_realloc(w->heap, w->extents, w->extent_capacity * sizeof *w->extents);
        if (w->extents == NULL)
            return STATUS_OOM;
    }
    w->extents[w->extent_count++] = (struct extent){h->offset, h->size};
    if (w->extent_count <= lsm_table_properties(w->t)->file_size / BLOCK_TRAILER_SIZE)
        return STATUS_OK;
    w->is_overfull = true;
    TRY_RETURN(report(
        w, h->offset, NULL,
        status_new(ST_CORRUPT, "file \"%s\": its index references more blocks than fit in the file",
                   lsm_table_file_path(w->t))));
    return STATUS_NO_DATA;
}

/* Reads a block and records its extent. *out is NULL if it is damaged, which has been reported. */
static status read_block(struct walk *w, const struct block_handle *h, int kind,
                         const struct span *s, struct block **out)
{
    status st;

    *out = NULL;
    TRY_RETURN(note_extent(w, h));
    st = lsm_table_block(w->t, h, kind, out);
    if (st_ok(st))
        return st;
    *out = NULL;
    if (status_code(st) != ST_CORRUPT)
        return st;
    w->is_partial = true;
    return report(w, h->offset, s, st);
}

/* ---- entries ---- */

static bool is_behind(const struct bound *b, slice key, hlc_ts ts)
{
    return b->key.size > 0 && lsm_entry_cmp(key, ts, b->key, b->ts) > 0;
}

static bool is_before(slice key, slice bound)
{
    return bound.size > 0 && slice_cmp(key, bound) < 0;
}

static bool has_parts(const struct walk *w)
{
    return lsm_table_footer(w->t)->has_parts;
}

static void count_entry(struct walk *w, const struct lsm_entry *e, uint64_t value_size)
{
    struct table_properties *p = &w->seen;

    if (p->entries == 0 ||
        lsm_entry_cmp(e->key, e->ts, buf_slice(&w->first_key), w->first_ts) < 0) {
        buf_set(&w->first_key, e->key);
        w->first_ts = e->ts;
    }
    if (p->entries == 0 || lsm_entry_cmp(e->key, e->ts, buf_slice(&w->last_key), w->last_ts) > 0) {
        buf_set(&w->last_key, e->key);
        w->last_ts = e->ts;
    }
    block_summary_add(&w->summary, &(struct block_summary){.values = e->kind == LSM_VALUE,
                                                           .tombstones = e->kind == LSM_TOMBSTONE,
                                                           .earliest = e->ts,
                                                           .latest = e->ts});
    if (e->key.data[0] != LSM_SPACE_META) {
        p->ts_min = p->ts_max == 0 ? e->ts : MIN(p->ts_min, e->ts);
        p->ts_max = MAX(p->ts_max, e->ts);
    }
    p->keys += w->part == TABLE_NEWEST && !slice_eq(buf_slice(&w->key), e->key);
    p->cleared_versions +=
        has_parts(w) && e->kind == LSM_CLEARED && e->key.data[0] != LSM_SPACE_META;
    p->entries++;
    p->tombstones += e->kind == LSM_TOMBSTONE;
    p->cleared += e->kind == LSM_CLEARED;
    p->raw_key_size += e->key.size;
    p->raw_value_size += value_size;
}

/* Checks the entry against its neighbours, its separators and its filter. */
static status check_entry(struct walk *w, const struct lsm_entry *e, uint64_t offset,
                          const struct span *s)
{
    if (w->key.size > 0 && lsm_entry_cmp(buf_slice(&w->key), w->ts, e->key, e->ts) >= 0)
        return report_block(w, offset, s, "entries are out of order");
    if (has_parts(w) && w->part == TABLE_NEWEST && slice_eq(buf_slice(&w->key), e->key))
        return report_block(w, offset, s, "the newest part has two versions of a key");
    if (is_behind(&s->high, e->key, e->ts))
        return report_block(w, offset, s, "an entry sorts after its separator");
    if (s->low.key.size > 0 && !is_behind(&s->low, e->key, e->ts))
        return report_block(w, offset, s,
                            "an entry does not sort after the separator before its block");
    if (w->filter != NULL && !bloom_may_contain(block_raw(w->filter), bloom_hash(e->key)))
        return report_block(w, offset, s, "a key is not in its filter");
    return STATUS_OK;
}

/* Reads a value block or a chunk into *out, which is NULL if it was not read. */
static status read_value_block(struct walk *w, const struct block_handle *h, int kind,
                               const struct span *s, struct block **out)
{
    w->seen.value_blocks++;
    w->summary.size += h->size;
    w->seen.data_size += h->size;
    *out = NULL;
    return w->o->skip_values ? note_extent(w, h) : read_block(w, h, kind, s, out);
}

static status read_value(struct walk *w, const struct lsm_entry *e, const struct block_handle *h,
                         struct block **value_block)
{
    struct span s = {.low = {.key = e->key}, .high = {.key = e->key}};

    TRY_RETURN(read_value_block(w, h, LSM_TABLE_VALUE, &s, value_block));
    return show_block(w, TABLE_BLOCK_VALUE, 0, h, 0, &s);
}

/* Replaces *chunk, which the caller frees even after an error. */
static status read_chunk(struct walk *w, const struct chunk_place *p, const struct span *s,
                         struct block **chunk)
{
    status st;

    heap_free(*chunk);
    TRY_RETURN(read_value_block(w, &p->handle, LSM_TABLE_CHUNK, s, chunk));
    w->summary.size -= p->field != NULL ? p->handle.size : 0;
    st = *chunk != NULL ? chunk_check_place(*chunk, p) : STATUS_OK;
    if (!st_ok(st)) {
        st_clear(st);
        heap_free(*chunk);
        *chunk = NULL;
        TRY_RETURN(report_block(w, p->handle.offset, s, "a chunk does not match its row group"));
    }
    return show_block(w, p->field != NULL ? TABLE_BLOCK_COLUMN : TABLE_BLOCK_VALUE, 0, &p->handle,
                      p->to - p->from, s);
}

static status show_entry(struct walk *w, const struct lsm_entry *e, uint64_t value_size)
{
    if (w->o->entry == NULL || is_before(e->key, w->o->start) ||
        (w->o->end.size > 0 && !is_before(e->key, w->o->end)))
        return STATUS_OK;
    return w->o->entry(w->o->ctx, e, value_size);
}

static status walk_entry(struct walk *w, const struct block_cursor *c, uint64_t offset,
                         const struct span *s)
{
    struct lsm_entry e = c->entry;
    struct block    *value_block = NULL;
    uint64_t         value_size = c->is_out_of_line ? c->value_handle.raw_size : e.value.size;
    status           st;

    TRY_RETURN(check_entry(w, &e, offset, s));
    if (c->is_out_of_line)
        TRY_RETURN(read_value(w, &e, &c->value_handle, &value_block));
    if (value_block != NULL)
        e.value = block_raw(value_block);
    count_entry(w, &e, value_size);
    buf_set(&w->key, e.key);
    w->ts = e.ts;
    st = show_entry(w, &e, value_size);
    heap_free(value_block);
    return st;
}

/* The size of values that were not read is known only as the group's total. */
static status walk_group(struct walk *w, struct block_cursor *c, uint64_t offset,
                         const struct span *s)
{
    const struct column_block *g = block_columns(c->block);
    uint64_t                   key_size = w->seen.raw_key_size, value_size = w->seen.raw_value_size;
    struct block              *chunk = NULL;
    status                     st = STATUS_OK;

    for (size_t i = 0; st_ok(st) && i < row_group_chunk_count(g); i++) {
        struct chunk_place p = row_group_chunk(g, i);

        if (p.handle.size > 0)
            st = read_chunk(w, &p, s, &chunk);
        for (unsigned pos = p.from; st_ok(st) && p.field == NULL && pos < p.to; pos++) {
            block_cursor_move(c, pos);
            c->entry.value = chunk != NULL ? chunk_value(chunk, &p, pos) : SLICE_EMPTY;
            st = walk_entry(w, c, offset, s);
        }
    }
    heap_free(chunk);
    if (w->o->skip_values)
        w->seen.raw_value_size = value_size + g->entry_bytes - (w->seen.raw_key_size - key_size);
    return st;
}

static status show_data_block(const struct walk *w, const struct block_handle *h,
                              const struct block *b, const struct span *s)
{
    const struct table_block shown = {.kind = TABLE_BLOCK_DATA,
                                      .part = w->part,
                                      .handle = *h,
                                      .count = block_count(b),
                                      .least = s->low.key,
                                      .greatest = s->high.key,
                                      .has_columns = b->has_columns,
                                      .is_group = b->is_group};

    return w->o->block != NULL ? w->o->block(w->o->ctx, &shown) : STATUS_OK;
}

static status walk_data(struct walk *w, const struct block_handle *h, const struct span *s)
{
    struct block       *b;
    struct block_cursor c;
    status              st;

    TRY_RETURN(read_block(w, h, 0, s, &b));
    w->summary = BLOCK_SUMMARY_EMPTY;
    w->summary.size = h->size;
    w->seen.data_blocks++;
    w->seen.data_size += h->size;
    if (b == NULL)
        return show_block(w, TABLE_BLOCK_DATA, 0, h, 0, s);
    block_cursor_init(&c, w->heap);
    block_cursor_set(&c, b);
    st = show_data_block(w, h, b, s);
    if (st_ok(st) && b->has_columns &&
        (!lsm_table_footer(w->t)->has_columns || w->part != TABLE_NEWEST))
        st = report_block(w, h->offset, s, "this part of the table cannot have column blocks");
    if (st_ok(st) && b->is_group && !lsm_table_footer(w->t)->has_groups)
        st = report_block(w, h->offset, s, "this version of the table cannot have row groups");
    if (st_ok(st) && b->is_group)
        st = walk_group(w, &c, h->offset, s);
    for (block_cursor_first(&c); st_ok(st) && c.valid && !b->is_group; block_cursor_next(&c)) {
        block_cursor_load(&c);
        st = walk_entry(w, &c, h->offset, s);
    }
    block_cursor_deinit(&c);
    heap_free(b);
    return st;
}

/* ---- the index ---- */

/* Returns whether the span overlaps the walk's bounds. A separator's key may have entries on both
 * sides. */
static bool is_wanted(const struct walk *w, const struct span *s)
{
    if (s->high.key.size > 0 && is_before(s->high.key, w->o->start))
        return false;
    return w->o->end.size == 0 || s->low.key.size == 0 || is_before(s->low.key, w->o->end);
}

static status walk_index(struct walk *w, const struct block_handle *h, unsigned level,
                         const struct span *s);

static status walk_partition(struct walk *w, const struct block_child *child, const struct span *s)
{
    status st;

    TRY_RETURN(read_block(w, &child->filter, LSM_TABLE_FILTER, s, &w->filter));
    st = show_block(w, TABLE_BLOCK_FILTER, 0, &child->filter, 0, s);
    if (st_ok(st))
        st = walk_index(w, &child->block, 1, s);
    heap_free(w->filter);
    w->filter = NULL;
    return st;
}

static status walk_child(struct walk *w, const struct block_child *child, unsigned level,
                         const struct span *s)
{
    if (!is_wanted(w, s)) {
        w->is_partial = true;
        return STATUS_OK;
    }
    if (level == 1)
        return walk_data(w, &child->block, s);
    return level == 2 ? walk_partition(w, child, s) : walk_index(w, &child->block, level - 1, s);
}

/* Checks the separator at the cursor against the bounds of its block. */
static status check_separator(struct walk *w, const struct block_cursor *c, uint64_t offset,
                              const struct span *s)
{
    const struct lsm_entry *e = &c->entry;

    if (is_behind(&s->high, e->key, e->ts))
        return report_block(w, offset, s, "a separator sorts after its parent separator");
    if (s->low.key.size > 0 && !is_behind(&s->low, e->key, e->ts))
        return report_block(w, offset, s,
                            "a separator does not sort after the one before its block");
    return STATUS_OK;
}

/* Checks the summary of the child at the cursor against w->summary, which the walk has computed.
 * The times of a history block are not stored in it, but none is below its timestamps. */
static status check_summary(struct walk *w, const struct block_cursor *c, uint64_t offset,
                            const struct span *s, struct block_summary *sum)
{
    const struct block_summary *seen = &w->summary;
    struct block_summary        said;
    bool                        has_summary = block_summary(c->block, c->pos, &said), fits;

    if (has_summary != has_parts(w))
        return report_block(w, offset, s,
                            "the layout of the index does not fit the table's version");
    if (!has_summary)
        return STATUS_OK;
    block_summary_add(sum, &said);
    if (w->part == TABLE_HISTORY && block_page(c->block)->level == 1)
        fits = said.earliest >= seen->earliest && said.latest >= seen->latest;
    else
        fits = said.earliest == seen->earliest && said.latest == seen->latest;
    if (w->is_partial || (fits && said.size == seen->size && said.values == seen->values &&
                          said.tombstones == seen->tombstones))
        return STATUS_OK;
    return report_block(w, offset, s, "a summary does not match its blocks");
}

static status walk_children(struct walk *w, const struct block *b, const struct block_handle *h,
                            unsigned level, const struct span *s)
{
    struct span          child = {.low = s->low};
    struct block_cursor  c;
    struct buf           low;
    struct block_summary sum = BLOCK_SUMMARY_EMPTY;
    status               st = STATUS_OK;

    buf_init(&low, w->heap);
    block_cursor_init(&c, w->heap);
    block_cursor_set(&c, b);
    for (block_cursor_first(&c); st_ok(st) && c.valid; block_cursor_next(&c)) {
        struct block_child at = block_child(b, c.pos);

        TRY(st, check_separator(w, &c, h->offset, s), out);
        child.high = (struct bound){c.entry.key, c.entry.ts};
        TRY(st, walk_child(w, &at, level, &child), out);
        TRY(st, check_summary(w, &c, h->offset, &child, &sum), out);
        buf_set(&low, c.entry.key);
        child.low = (struct bound){buf_slice(&low), c.entry.ts};
    }
    w->summary = sum;
out:
    block_cursor_deinit(&c);
    buf_deinit(&low);
    return st;
}

static status walk_index(struct walk *w, const struct block_handle *h, unsigned level,
                         const struct span *s)
{
    struct block *b;
    status        st;

    TRY_RETURN(read_block(w, h, (int)level, s, &b));
    st = show_block(w, TABLE_BLOCK_INDEX, level, h, b != NULL ? block_count(b) : 0, s);
    if (st_ok(st) && b != NULL)
        st = walk_children(w, b, h, level, s);
    heap_free(b);
    return st;
}

/* ---- the whole table ---- */

static int compare_extents(const void *a, const void *b, void *ctx)
{
    const struct extent *x = a, *y = b;

    (void)ctx;
    return (x->offset > y->offset) - (x->offset < y->offset);
}

/* Every byte before the footer must belong to exactly one block, so that a checksum covers it. */
static status check_extents(struct walk *w)
{
    uint64_t size = lsm_table_properties(w->t)->file_size, at = 0;

    size -= table_footer_size(lsm_table_footer(w->t));
    sort_stable(w->heap, w->extents, w->extent_count, sizeof *w->extents, compare_extents, NULL);
    for (size_t i = 0; i < w->extent_count && w->extents[i].offset == at; i++)
        at += w->extents[i].size;
    if (at == size)
        return STATUS_OK;
    return report(w, at, NULL,
                  status_new(ST_CORRUPT,
                             "file \"%s\": no block, or a second one, begins at %" PRIu64,
                             lsm_table_file_path(w->t), at));
}

/* Computes the table's bounds from its content, as docs/reference/formats.md specifies. */
static void note_bounds(struct walk *w)
{
    struct table_properties *p = &w->seen;
    size_t                   count;
    const struct lsm_clear  *clears = lsm_table_clears(w->t, &count);

    p->least_key = buf_slice(&w->first_key);
    p->least_ts = w->first_ts;
    p->greatest_key = buf_slice(&w->last_key);
    p->greatest_ts = w->last_ts;
    p->clears = count;
    if (count == 0)
        return;
    if (p->entries == 0 ||
        lsm_entry_cmp(clears[0].start, UINT64_MAX, p->least_key, p->least_ts) < 0) {
        p->least_key = clears[0].start;
        p->least_ts = UINT64_MAX;
    }
    if (p->entries == 0 ||
        lsm_entry_cmp(clears[count - 1].end, UINT64_MAX, p->greatest_key, p->greatest_ts) > 0) {
        p->greatest_key = clears[count - 1].end;
        p->greatest_ts = UINT64_MAX;
    }
}

static const char *find_difference(const struct table_properties *p,
                                   const struct table_properties *seen)
{
    if (seen->entries != p->entries || seen->keys + p->buried != p->keys ||
        seen->cleared_versions != p->cleared_versions || seen->tombstones != p->tombstones ||
        seen->cleared != p->cleared || seen->clears != p->clears)
        return "count other entries than it has";
    if (seen->ts_min != p->ts_min || seen->ts_max != p->ts_max)
        return "have other timestamps than its entries";
    if (seen->raw_key_size != p->raw_key_size || seen->raw_value_size != p->raw_value_size ||
        seen->data_size != p->data_size || seen->data_blocks != p->data_blocks ||
        seen->value_blocks != p->value_blocks)
        return "have other sizes than its blocks";
    if (!slice_eq(seen->least_key, p->least_key) || seen->least_ts != p->least_ts ||
        !slice_eq(seen->greatest_key, p->greatest_key) || seen->greatest_ts != p->greatest_ts)
        return "have other bounds than its entries";
    return NULL;
}

static status check_properties(struct walk *w)
{
    const char *what = find_difference(lsm_table_properties(w->t), &w->seen);
    uint64_t    offset = lsm_table_footer(w->t)->properties.offset;

    if (what == NULL)
        return STATUS_OK;
    return report(w, offset, NULL,
                  status_new(ST_CORRUPT, "file \"%s\", block at %" PRIu64 ": the properties %s",
                             lsm_table_file_path(w->t), offset, what));
}

/* Visits the blocks that were read and verified when the table was opened. */
static status walk_rest(struct walk *w)
{
    const struct table_footer *f = lsm_table_footer(w->t);
    size_t                     count;

    (void)lsm_table_clears(w->t, &count);
    if (f->clears.size > 0) {
        TRY_RETURN(note_extent(w, &f->clears));
        TRY_RETURN(show_block(w, TABLE_BLOCK_CLEARS, 0, &f->clears, count, NULL));
    }
    TRY_RETURN(note_extent(w, &f->properties));
    return show_block(w, TABLE_BLOCK_PROPERTIES, 0, &f->properties, 1, NULL);
}

static status walk_all(struct walk *w)
{
    const struct table_footer *f = lsm_table_footer(w->t);
    struct span                all = {.low = {.ts = 0}};

    if (f->index_level > 0)
        TRY_RETURN(walk_index(w, &f->index, f->index_level, &all));
    w->part = TABLE_HISTORY;
    buf_reset(&w->key);
    if (f->history_level > 0)
        TRY_RETURN(walk_index(w, &f->history, f->history_level, &all));
    w->part = TABLE_NEWEST;
    TRY_RETURN(walk_rest(w));
    if (w->is_partial)
        return STATUS_OK;
    note_bounds(w);
    TRY_RETURN(check_extents(w));
    return check_properties(w);
}

status lsm_table_walk(struct lsm_table *t, const struct table_walk *o)
{
    struct walk w = {.t = t, .o = o, .heap = lsm_table_heap(t)};
    status      st;

    buf_init(&w.first_key, w.heap);
    buf_init(&w.last_key, w.heap);
    buf_init(&w.key, w.heap);
    st = walk_all(&w);
    buf_deinit(&w.key);
    buf_deinit(&w.first_key);
    buf_deinit(&w.last_key);
    heap_free(w.filter);
    heap_free(w.extents);
    return w.is_overfull && st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status first_fault(void *ctx, const struct table_fault *f)
{
    (void)ctx;
    return status_copy(f->error);
}

status lsm_table_verify(struct lsm_table *t)
{
    return lsm_table_walk(t, &(struct table_walk){.fault = first_fault});
}

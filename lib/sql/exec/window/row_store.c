#include "sql/exec/window/row_store.h"

#include <string.h>

#include "base/assert.h"
#include "base/list.h"
#include "sql/exec/spill.h"
#include "sql/knobs.h"

/* A page has a fixed number of bytes of datums, and at most about as many bytes of data that they
 * point to. */

enum { RECENT_COUNT = 4 }; /* recently used pages that are tried before a binary search */

/* On its tape a page is one row of these. */
enum { PART_VALUES, PART_NULLS, PART_SLICES, PART_COUNT };

struct page {
    int64_t            first;
    size_t             count, capacity; /* rows */
    size_t             slice_bytes;
    datum             *values; /* row by row; NULL: the page is only on its tape */
    bool              *nulls;
    struct arena      *arena; /* of slices; NULL: no column has any */
    struct spill_tape *tape;  /* NULL: never written */
    struct list        link;  /* in `resident` */
};

struct row_store {
    struct op              *op;
    struct heap            *heap;
    const struct row_shape *shape;
    struct row_shape        page_shape;
    bool                    has_slices;
    bool                    is_narrow; /* every value fits a word, so a tape stores only words */
    struct arena           *scratch;   /* for serializing and reading a page */
    size_t                  resident_min;
    struct page           **pages; /* [head, end) are in use; the last one takes new rows */
    size_t                  head, end, capacity;
    int64_t                 row_count;
    struct list             resident; /* most recently used first */
    size_t                  resident_count, resident_bytes;
    struct spill_file      *file;
};

struct row_store *row_store_new(struct op *op, const struct row_shape *shape, size_t readers)
{
    struct row_store *s = ARENA_NEW(op->x->arena, struct row_store);

    s->op = op;
    s->heap = arena_heap(op->arena);
    s->shape = shape;
    s->resident_min = readers + 2;
    s->scratch = arena_new(s->heap, &op->x->account);
    row_shape_from_types(op->x, (uint32_t[]){OID_BYTEA, OID_BYTEA, OID_BYTEA}, PART_COUNT,
                         &s->page_shape);
    s->is_narrow = true;
    for (size_t i = 0; i < shape->count; i++) {
        s->has_slices |= shape->is_slice[i];
        s->is_narrow &= !shape->is_slice[i] && shape->types[i]->datum_kind != DATUM_BOOL &&
                        shape->types[i]->datum_kind <= DATUM_FLOAT;
    }
    list_init(&s->resident);
    return s;
}

/* ---- pages in memory ---- */

static size_t array_bytes(const struct row_store *s, const struct page *p)
{
    return p->capacity * s->shape->count * (sizeof(datum) + sizeof(bool));
}

static size_t page_bytes(const struct row_store *s, const struct page *p)
{
    return array_bytes(s, p) + (p->arena != NULL ? arena_size(p->arena) : 0);
}

static void page_enter(struct row_store *s, struct page *p)
{
    mem_account_charge(&s->op->x->account, array_bytes(s, p));
    p->values = heap_must_alloc(s->heap, 1, array_bytes(s, p));
    p->nulls = (bool *)(p->values + p->capacity * s->shape->count);
    p->arena = s->has_slices ? arena_new(s->heap, &s->op->x->account) : NULL;
    list_push_front(&s->resident, &p->link);
    s->resident_count++;
    s->resident_bytes += page_bytes(s, p);
}

static void page_leave(struct row_store *s, struct page *p)
{
    if (p->values == NULL)
        return;
    list_remove(&p->link);
    s->resident_count--;
    s->resident_bytes -= page_bytes(s, p);
    mem_account_release(&s->op->x->account, array_bytes(s, p));
    heap_free(p->values);
    arena_free(p->arena);
    p->values = NULL;
}

static status page_copy(struct row_store *s, struct page *p, slice from, slice *out)
{
    size_t before = arena_size(p->arena);
    status st = row_value_copy(p->arena, from, out);

    s->resident_bytes += arena_size(p->arena) - before;
    return st;
}

static void page_touch(struct row_store *s, struct page *p)
{
    if (s->resident.next == &p->link)
        return;
    list_remove(&p->link);
    list_push_front(&s->resident, &p->link);
}

/* Clears pointers and padding, so that the same run always writes the same file. */
static datum stored_form(const struct row_shape *shape, size_t column, datum v)
{
    datum out = {.uuid = {0}};

    if (shape->is_slice[column])
        out.s.size = v.s.size;
    else if (shape->types[column]->datum_kind == DATUM_BOOL)
        out.b = v.b;
    else if (shape->types[column]->datum_kind <= DATUM_FLOAT)
        out.i = v.i;
    else
        out = v;
    return out;
}

static size_t cell_bytes(const struct row_store *s)
{
    return s->is_narrow ? sizeof(int64_t) : sizeof(datum);
}

static void pack_words(struct page *p, size_t cells)
{
    for (size_t i = 0; i < cells; i++)
        put_u64le((char *)p->values + i * sizeof(int64_t), p->nulls[i] ? 0 : p->values[i].i);
}

/* Give the values their stored form, and gather what they point to in *out. */
static status pack_datums(struct row_store *s, struct page *p, size_t cells, slice *out)
{
    size_t width = s->shape->count, at = 0;
    char  *slices;

    arena_reset(s->scratch);
    TRY_RETURN(arena_try_alloc(s->scratch, p->slice_bytes + 1, (void **)&slices));
    for (size_t i = 0, column = 0; i < cells; i++, column = column + 1 < width ? column + 1 : 0) {
        if (p->nulls[i]) {
            p->values[i] = (datum){.uuid = {0}};
            continue;
        }
        if (s->shape->is_slice[column]) {
            memcpy(slices + at, p->values[i].s.data, p->values[i].s.size);
            at += p->values[i].s.size;
        }
        p->values[i] = stored_form(s->shape, column, p->values[i]);
    }
    *out = slice_make(slices, at);
    return STATUS_OK;
}

/* Destroys the page's values in memory. */
static status page_write(struct row_store *s, struct page *p)
{
    size_t cells = p->count * s->shape->count;
    datum  parts[PART_COUNT];

    if (s->file == NULL)
        TRY_RETURN(spill_open(s->op, &s->file));
    parts[PART_SLICES].s = SLICE_EMPTY;
    if (s->is_narrow)
        pack_words(p, cells);
    else
        TRY_RETURN(pack_datums(s, p, cells, &parts[PART_SLICES].s));
    parts[PART_VALUES].s = slice_make(p->values, cells * cell_bytes(s));
    parts[PART_NULLS].s = slice_make(p->nulls, cells);
    p->tape = spill_tape_new(s->file, &s->page_shape);
    TRY_RETURN(spill_write(p->tape, 0, parts, (bool[PART_COUNT]){false}));
    return spill_finish(p->tape);
}

/* Free memory for one more page, and for the buffers needed to write one. */
static status evict_pages(struct row_store *s)
{
    while (s->resident_count >= s->resident_min &&
           spill_wanted(s->op, s->resident_bytes + 8 * KNOB(ROW_STORE_PAGE_SIZE))) {
        struct page *p = CONTAINER_OF(s->resident.prev, struct page, link);

        if (p->tape == NULL)
            TRY_RETURN(page_write(s, p));
        page_leave(s, p);
    }
    s->op->stats.memory_bytes = MAX(s->op->stats.memory_bytes, s->resident_bytes);
    return mem_account_check(&s->op->x->account);
}

/* The slices come in the order of their datums, which have their sizes. */
static status page_fill(struct row_store *s, struct page *p, const datum *parts)
{
    size_t cells = p->count * s->shape->count;
    slice  slices = {0};

    if (parts[PART_VALUES].s.size != cells * cell_bytes(s) || parts[PART_NULLS].s.size != cells)
        return status_new(ST_CORRUPT, "a temporary file is damaged");
    if (s->is_narrow) {
        for (size_t i = 0; i < cells; i++)
            p->values[i].i = (int64_t)get_u64le(parts[PART_VALUES].s.data + i * sizeof(int64_t));
    } else {
        memcpy(p->values, parts[PART_VALUES].s.data, cells * sizeof(datum));
    }
    memcpy(p->nulls, parts[PART_NULLS].s.data, cells);
    if (s->has_slices)
        TRY_RETURN(page_copy(s, p, parts[PART_SLICES].s, &slices));
    for (size_t i = 0; s->has_slices && i < cells; i++) {
        if (p->nulls[i] || !s->shape->is_slice[i % s->shape->count])
            continue;
        if (p->values[i].s.size > slices.size)
            return status_new(ST_CORRUPT, "a temporary file is damaged");
        p->values[i].s.data = slices.data;
        slices = slice_from(slices, p->values[i].s.size);
    }
    return STATUS_OK;
}

static status page_read(struct row_store *s, struct page *p)
{
    struct spill_reader *reader;
    struct kept_row      parts;
    status               st;

    TRY_RETURN(evict_pages(s));
    TRY_RETURN(spill_read_open(p->tape, false, &reader));
    arena_reset(s->scratch);
    st = spill_read(reader, s->scratch, &parts, NULL);
    spill_read_close(reader);
    TRY_RETURN(st);
    page_enter(s, p);
    st = page_fill(s, p, parts.values);
    if (!st_ok(st))
        page_leave(s, p);
    return st;
}

/* ---- the list of pages ---- */

static void drop_first_page(struct row_store *s)
{
    struct page *p = s->pages[s->head++];

    page_leave(s, p);
    if (p->tape != NULL)
        spill_tape_drop(p->tape);
    heap_free(p);
}

void row_store_reset(struct row_store *s)
{
    while (s->head < s->end)
        drop_first_page(s);
    spill_close(s->file);
    s->file = NULL;
    s->head = s->end = 0;
    s->row_count = 0;
}

void row_store_free(struct row_store *s)
{
    if (s == NULL)
        return;
    row_store_reset(s);
    heap_free(s->pages);
    arena_free(s->scratch);
}

void row_store_release(struct row_store *s, int64_t position)
{
    while (s->head + 1 < s->end && s->pages[s->head + 1]->first <= position)
        drop_first_page(s);
}

static status add_page(struct row_store *s)
{
    struct page *p;

    TRY_RETURN(evict_pages(s));
    if (s->head > 0 && s->head >= s->end / 2) {
        memmove(s->pages, s->pages + s->head, (s->end - s->head) * sizeof *s->pages);
        s->end -= s->head;
        s->head = 0;
    }
    HEAP_GROW(s->heap, s->pages, s->end, s->capacity);
    s->pages[s->end++] = p = heap_must_alloc(s->heap, 1, sizeof *p);
    *p = (struct page){.first = s->row_count,
                       .capacity = KNOB(ROW_STORE_PAGE_SIZE) / sizeof(datum) / s->shape->count + 1};
    page_enter(s, p);
    return STATUS_OK;
}

status row_store_add(struct row_store *s, const struct column *columns, size_t at)
{
    struct page *p = s->end > 0 ? s->pages[s->end - 1] : NULL;
    size_t       width = s->shape->count;
    datum       *values;
    bool        *nulls;

    if (p == NULL || p->count == p->capacity ||
        KNOB_EXCEEDED(p->slice_bytes, ROW_STORE_PAGE_SIZE) || p->tape != NULL) {
        TRY_RETURN(add_page(s));
        p = s->pages[s->end - 1];
    }
    page_touch(s, p);
    values = p->values + p->count * width;
    nulls = p->nulls + p->count * width;
    for (size_t i = 0; i < width; i++) {
        values[i] = columns[i].values[at];
        nulls[i] = columns[i].nulls[at];
        if (!s->shape->is_slice[i] || nulls[i])
            continue;
        TRY_RETURN(page_copy(s, p, values[i].s, &values[i].s));
        p->slice_bytes += values[i].s.size;
    }
    p->count++;
    s->row_count++;
    return STATUS_OK;
}

static bool page_has(const struct page *p, int64_t position)
{
    return (uint64_t)(position - p->first) < p->count;
}

static struct page *find_page(const struct row_store *s, int64_t position)
{
    struct list *link = s->resident.next;
    size_t       low = s->head, high = s->end;

    for (int i = 0; i < RECENT_COUNT && link != &s->resident; i++, link = link->next)
        if (page_has(CONTAINER_OF(link, struct page, link), position))
            return CONTAINER_OF(link, struct page, link);
    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;

        if (s->pages[middle]->first <= position)
            low = middle;
        else
            high = middle;
    }
    ASSERT(low < s->end && page_has(s->pages[low], position)); /* added, and not released */
    return s->pages[low];
}

status row_store_get(struct row_store *s, int64_t position, struct kept_row *out)
{
    struct page *p = find_page(s, position);
    size_t       cell = (size_t)(position - p->first) * s->shape->count;

    if (p->values == NULL)
        TRY_RETURN(page_read(s, p));
    page_touch(s, p);
    *out = (struct kept_row){p->values + cell, p->nulls + cell};
    return STATUS_OK;
}

#include "sql/exec/row_store.h"

#include <string.h>

#include "base/assert.h"
#include "base/list.h"
#include "sql/exec/spill.h"

/* A full page's arena has taken 2 + 4 + 8 + 16 KiB, and its tape about one block. */
enum { PAGE_BYTES = 24 << 10, RECENT_COUNT = 4 };

struct page {
    int64_t            first;
    size_t             count, capacity, bytes;
    struct arena      *arena; /* NULL: the rows are on the tape alone */
    struct kept_row   *rows;
    struct spill_tape *tape; /* NULL: never written */
    struct list        link; /* in `resident` */
};

struct row_store {
    struct op              *op;
    struct heap            *heap;
    const struct row_shape *shape;
    size_t                  resident_min;
    struct page           **pages; /* [head, end) are in use; the last one takes new rows */
    size_t                  head, end, capacity;
    int64_t                 row_count;
    struct list             resident; /* the one used last is the first */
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
    list_init(&s->resident);
    return s;
}

/* ---- pages in memory ---- */

static void page_enter(struct row_store *s, struct page *p)
{
    p->arena = arena_new(s->heap, &s->op->x->account);
    p->rows = arena_alloc(p->arena, p->capacity * sizeof *p->rows);
    list_push_front(&s->resident, &p->link);
    s->resident_count++;
    s->resident_bytes += arena_size(p->arena);
}

static void page_leave(struct row_store *s, struct page *p)
{
    if (p->arena == NULL)
        return;
    list_remove(&p->link);
    s->resident_count--;
    s->resident_bytes -= arena_size(p->arena);
    arena_free(p->arena);
    p->arena = NULL;
}

static void page_touch(struct row_store *s, struct page *p)
{
    list_remove(&p->link);
    list_push_front(&s->resident, &p->link);
}

static status page_write(struct row_store *s, struct page *p)
{
    if (s->file == NULL)
        TRY_RETURN(spill_open(s->op, &s->file));
    p->tape = spill_tape_new(s->file, s->shape);
    for (size_t i = 0; i < p->count; i++)
        TRY_RETURN(spill_write(p->tape, 0, p->rows[i].values, p->rows[i].nulls));
    p->capacity = p->count; /* a tape does not grow once it is finished */
    return spill_finish(p->tape);
}

static status make_room(struct row_store *s)
{
    while (s->resident_count >= s->resident_min &&
           spill_wanted(s->op, s->resident_bytes + 2 * PAGE_BYTES)) {
        struct page *p = CONTAINER_OF(s->resident.prev, struct page, link);

        if (p->tape == NULL)
            TRY_RETURN(page_write(s, p));
        page_leave(s, p);
    }
    s->op->stats.memory_bytes = MAX(s->op->stats.memory_bytes, s->resident_bytes);
    return mem_account_check(&s->op->x->account);
}

static status page_read(struct row_store *s, struct page *p)
{
    struct spill_reader *reader;
    status               st = STATUS_OK;

    TRY_RETURN(make_room(s));
    TRY_RETURN(spill_read_open(p->tape, false, &reader));
    page_enter(s, p);
    s->resident_bytes -= arena_size(p->arena);
    for (size_t i = 0; i < p->count && st_ok(st); i++)
        st = spill_read(reader, p->arena, &p->rows[i], NULL);
    s->resident_bytes += arena_size(p->arena);
    spill_read_close(reader);
    if (!st_ok(st))
        page_leave(s, p);
    return st;
}

/* ---- the row of pages ---- */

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
}

void row_store_release(struct row_store *s, int64_t position)
{
    while (s->head + 1 < s->end && s->pages[s->head + 1]->first <= position)
        drop_first_page(s);
}

static size_t row_bytes(const struct row_shape *shape)
{
    return (shape->count * (sizeof(datum) + sizeof(bool)) + 16) / 16 * 16 + sizeof(struct kept_row);
}

static status add_page(struct row_store *s)
{
    struct page *p;

    TRY_RETURN(make_room(s));
    if (s->head > 0 && s->head >= s->end / 2) {
        memmove(s->pages, s->pages + s->head, (s->end - s->head) * sizeof *s->pages);
        s->end -= s->head;
        s->head = 0;
    }
    HEAP_GROW(s->heap, s->pages, s->end, s->capacity);
    s->pages[s->end++] = p = heap_must_alloc(s->heap, 1, sizeof *p);
    *p = (struct page){.first = s->row_count, .capacity = PAGE_BYTES / row_bytes(s->shape) + 1};
    page_enter(s, p);
    return STATUS_OK;
}

status row_store_add(struct row_store *s, const struct column *columns, size_t at)
{
    struct page *p = s->end > 0 ? s->pages[s->end - 1] : NULL;
    size_t       before;

    if (p == NULL || p->count == p->capacity || p->bytes > PAGE_BYTES) {
        TRY_RETURN(add_page(s));
        p = s->pages[s->end - 1];
    }
    page_touch(s, p);
    before = arena_size(p->arena);
    p->rows[p->count++] = row_keep(p->arena, s->shape, columns, at);
    s->row_count++;
    for (size_t i = 0; i < s->shape->count; i++)
        if (s->shape->is_slice[i] && !columns[i].nulls[at])
            p->bytes += columns[i].values[at].s.size;
    s->resident_bytes += arena_size(p->arena) - before;
    return p->bytes > PAGE_BYTES ? mem_account_check(&s->op->x->account) : STATUS_OK;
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

    if (p->arena == NULL)
        TRY_RETURN(page_read(s, p));
    else if (s->resident.next != &p->link)
        page_touch(s, p);
    *out = p->rows[position - p->first];
    return STATUS_OK;
}

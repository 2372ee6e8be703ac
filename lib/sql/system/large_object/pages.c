/* The contents of a large object, in pages that equal the rows of PostgreSQL's pg_largeobject. */
#include "sql/system/large_object/store.h"

struct reading {
    int64_t offset, end;
    char   *out;
    int64_t stored_end; /* of the last page that was read */
};

static status copy_page(void *arg, UNUSED struct arena *a, const struct table_row *row)
{
    struct reading *r = arg;
    slice           data = row->values[LARGE_PAGE_DATA].s;
    int64_t         start = row->values[LARGE_PAGE_NUMBER].i * LARGE_PAGE_SIZE;
    int64_t         from = MAX(start, r->offset), to = MIN(start + (int64_t)data.size, r->end);

    if (from < to)
        memcpy(r->out + (from - r->offset), data.data + (from - start), (size_t)(to - from));
    r->stored_end = MAX(r->stored_end, to);
    return STATUS_OK;
}

static status read_pages(struct large_store *s, uint32_t oid, struct reading *r)
{
    int64_t first = r->offset / LARGE_PAGE_SIZE, last = (r->end - 1) / LARGE_PAGE_SIZE;

    memset(r->out, 0, (size_t)(r->end - r->offset));
    return large_store_scan(s, &(struct large_scan){.table = LARGE_PAGES,
                                                    .oid = oid,
                                                    .first_page = first,
                                                    .pages = last - first + 1,
                                                    .fn = copy_page,
                                                    .arg = r});
}

status large_object_read(struct large_store *s, const struct large_object *o, int64_t offset,
                         char *out, size_t size)
{
    struct reading r = {offset, offset + (int64_t)size, out, 0};

    return size > 0 ? read_pages(s, o->oid, &r) : STATUS_OK;
}

/* Fill `page` with the stored bytes and zeros. *size is the number of the former. */
static status load_page(struct large_store *s, const struct large_object *o, int64_t number,
                        char page[LARGE_PAGE_SIZE], size_t *size)
{
    int64_t        start = number * LARGE_PAGE_SIZE;
    struct reading r = {start, start + LARGE_PAGE_SIZE, page, start};

    if (start < o->size)
        TRY_RETURN(read_pages(s, o->oid, &r));
    else
        memset(page, 0, LARGE_PAGE_SIZE);
    *size = (size_t)(r.stored_end - start);
    return STATUS_OK;
}

static status store_page(struct large_store *s, const struct large_object *o, int64_t number,
                         slice data)
{
    return large_store_write(s, LARGE_PAGES, (datum[]){{.i = o->oid}, {.i = number}, {.s = data}},
                             false);
}

status large_object_write(struct large_store *s, struct large_object *o, int64_t offset, slice data)
{
    char    page[LARGE_PAGE_SIZE];
    int64_t end = offset + (int64_t)data.size;

    if (data.size == 0)
        return STATUS_OK;
    for (int64_t at = offset; at < end;) {
        size_t within = (size_t)(at % LARGE_PAGE_SIZE), size;
        slice  part = slice_make(data.data + (at - offset),
                                 MIN(LARGE_PAGE_SIZE - within, (size_t)(end - at)));
        slice  whole = part;

        if (part.size < LARGE_PAGE_SIZE) {
            TRY_RETURN(load_page(s, o, at / LARGE_PAGE_SIZE, page, &size));
            memcpy(page + within, part.data, part.size);
            whole = slice_make(page, MAX(size, within + part.size));
        }
        TRY_RETURN(store_page(s, o, at / LARGE_PAGE_SIZE, whole));
        TRY_RETURN(sql_maybe_yield(s->c));
        at += (int64_t)part.size;
    }
    o->size = MAX(o->size, end);
    return large_object_put(s, o);
}

/* The page at the new end exists afterwards, even if it is empty. */
status large_object_truncate(struct large_store *s, struct large_object *o, int64_t size)
{
    char    page[LARGE_PAGE_SIZE];
    int64_t number = MIN(size / LARGE_PAGE_SIZE, INT32_MAX - 1);
    size_t  stored;

    TRY_RETURN(load_page(s, o, number, page, &stored));
    TRY_RETURN(large_store_remove(s, LARGE_PAGES, o->oid, number + 1));
    TRY_RETURN(
        store_page(s, o, number, slice_make(page, (size_t)(size - number * LARGE_PAGE_SIZE))));
    o->size = size;
    return large_object_put(s, o);
}

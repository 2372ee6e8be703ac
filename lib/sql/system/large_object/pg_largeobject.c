/* Large objects in pg_largeobject, pg_largeobject_metadata and pg_description. */
#include "sql/knobs.h"
#include "sql/system/aclitem.h"
#include "sql/system/large_object/store.h"
#include "sql/system/type_rows.h"

static status scan_table(struct rows *r, size_t key_at, struct large_scan scan)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(r->a), r->c->account);
    struct large_store         *s;

    if (r->key_column == (int)key_at && (scan.oid = (uint32_t)r->key->i) == 0)
        return STATUS_OK;
    if (r->c->txn == NULL)
        return STATUS_OK;
    TRY_RETURN(large_store_open(r->c, a, catalog_view_database(r->v), TABLE_LOCK_READ, &s));
    return large_store_scan(s, &scan);
}

static status metadata_row(void *rows, struct arena *a, const struct table_row *row)
{
    struct rows        *r = rows;
    struct large_object o;

    TRY_RETURN(large_object_of_row(a, row, &o));
    row_begin(r);
    row_int(r, COLUMN_AT(pg_largeobject_metadata, oid), o.oid);
    row_int(r, COLUMN_AT(pg_largeobject_metadata, lomowner), o.owner);
    TRY_RETURN(row_acl(r, COLUMN_AT(pg_largeobject_metadata, lomacl), o.acl));
    return row_end(r);
}

status scan_pg_largeobject_metadata(struct rows *r)
{
    return scan_table(r, COLUMN_AT(pg_largeobject_metadata, oid),
                      (struct large_scan){LARGE_OBJECTS, .fn = metadata_row, .arg = r});
}

struct page_part {
    struct rows *r;
    size_t       count;
};

static status page_row(void *part, UNUSED struct arena *a, const struct table_row *row)
{
    struct page_part    *p = part;
    struct rows         *r = p->r;
    struct scan_position page = {(uint32_t)row->values[LARGE_OID].i,
                                 row->values[LARGE_PAGE_NUMBER].i};
    size_t               at = COLUMN_AT(pg_largeobject, data);

    if (KNOB_REACHED(p->count++, LARGE_PAGES_PER_PART)) {
        r->sink->position = page;
        return STATUS_NO_DATA;
    }
    row_begin(r);
    row_int(r, COLUMN_AT(pg_largeobject, loid), page.oid);
    row_int(r, COLUMN_AT(pg_largeobject, pageno), page.number);
    r->nulls[at] = false;
    r->values[at] = row->values[LARGE_PAGE_DATA];
    return row_end(r);
}

status scan_pg_largeobject(struct rows *r)
{
    struct large_scan scan = {LARGE_PAGES, .first_oid = r->sink->position.oid,
                              .first_page = r->sink->position.number, .fn = page_row,
                              .arg = &(struct page_part){.r = r}};

    r->sink->position = (struct scan_position){0};
    return scan_table(r, COLUMN_AT(pg_largeobject, loid), scan);
}

static status comment_row(void *rows, UNUSED struct arena *a, const struct table_row *row)
{
    struct rows *r = rows;

    return description_row(r, (uint32_t)row->values[LARGE_OID].i, CLASS_PG_LARGEOBJECT, 0,
                           arena_cstr(r->a, row->values[LARGE_COMMENT].s));
}

status large_object_description_rows(struct rows *r)
{
    return scan_table(r, COLUMN_AT(pg_description, objoid),
                      (struct large_scan){LARGE_COMMENTS, .fn = comment_row, .arg = r});
}

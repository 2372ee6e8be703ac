/* Large objects in pg_largeobject, pg_largeobject_metadata and pg_description. */
#include "sql/system/aclitem.h"
#include "sql/system/large_object/store.h"
#include "sql/system/type_rows.h"

static status scan_table(struct rows *r, enum large_table table, size_t key_at, large_row_fn *fn)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(r->a), r->c->account);
    struct large_scan           scan = {.table = table, .fn = fn, .arg = r};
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
    return scan_table(r, LARGE_OBJECTS, COLUMN_AT(pg_largeobject_metadata, oid), metadata_row);
}

static status page_row(void *rows, UNUSED struct arena *a, const struct table_row *row)
{
    struct rows *r = rows;
    size_t       at = COLUMN_AT(pg_largeobject, data);

    row_begin(r);
    row_int(r, COLUMN_AT(pg_largeobject, loid), row->values[LARGE_OID].i);
    row_int(r, COLUMN_AT(pg_largeobject, pageno), row->values[LARGE_PAGE_NUMBER].i);
    r->nulls[at] = !rows_want_column(r, at);
    if (!r->nulls[at])
        TRY_RETURN(arena_try_copy(r->a, row->values[LARGE_PAGE_DATA].s, &r->values[at].s));
    return row_end(r);
}

status scan_pg_largeobject(struct rows *r)
{
    return scan_table(r, LARGE_PAGES, COLUMN_AT(pg_largeobject, loid), page_row);
}

static status comment_row(void *rows, UNUSED struct arena *a, const struct table_row *row)
{
    struct rows *r = rows;

    return description_row(r, (uint32_t)row->values[LARGE_OID].i, CLASS_PG_LARGEOBJECT, 0,
                           arena_cstr(r->a, row->values[LARGE_COMMENT].s));
}

status large_object_description_rows(struct rows *r)
{
    return scan_table(r, LARGE_COMMENTS, COLUMN_AT(pg_description, objoid), comment_row);
}

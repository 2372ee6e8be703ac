/* pg_publication and its relatives, and the SQL functions that subscribers call. */
#include "sql/bind/bind.h"
#include "sql/types/container/array.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/search.h"
#include "sql/func/implement.h"
#include "sql/system/rows.h"

typedef status named_row(struct rows *r, const struct named_desc *n);

static status each_named(struct rows *r, enum object_kind kind, named_row *make)
{
    const struct named_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, kind, &list, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(make(r, list[i]));
    return STATUS_OK;
}

/* The text of an int2vector. */
static const char *listed_numbers(struct arena *a, const struct publication_member *m)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    for (size_t i = 0; i < m->listed_count; i++)
        buf_printf(&text, "%s%d", i > 0 ? " " : "", m->listed[i].column);
    return arena_cstr(a, buf_slice(&text));
}

/* ---- the catalogs ---- */

static status publication_row(struct rows *r, const struct named_desc *p)
{
    row_begin(r);
    row_int(r, COLUMN_AT(pg_publication, oid), p->oid);
    row_text(r, COLUMN_AT(pg_publication, pubname), p->name);
    row_int(r, COLUMN_AT(pg_publication, pubowner), p->owner_oid);
    row_bool(r, COLUMN_AT(pg_publication, puballtables), (p->number & PUBLICATION_ALL_TABLES) != 0);
    for (enum publish_action k = 0; k < PUBLISH_COUNT; k++)
        row_bool(r, COLUMN_AT(pg_publication, pubinsert) + (size_t)k, publication_has(p, k));
    row_bool(r, COLUMN_AT(pg_publication, pubviaroot), (p->number & PUBLICATION_VIA_ROOT) != 0);
    return row_end(r);
}

status scan_pg_publication(struct rows *r)
{
    return each_named(r, OBJECT_PUBLICATION, publication_row);
}

static status table_member_row(struct rows *r, const struct named_desc *n)
{
    row_begin(r);
    row_int(r, COLUMN_AT(pg_publication_rel, oid), n->oid);
    row_int(r, COLUMN_AT(pg_publication_rel, prpubid), n->member->publication);
    row_int(r, COLUMN_AT(pg_publication_rel, prrelid), n->member->target);
    row_text(r, COLUMN_AT(pg_publication_rel, prqual), n->member->filter);
    if (n->member->listed_count > 0)
        TRY_RETURN(
            row_input(r, COLUMN_AT(pg_publication_rel, prattrs), listed_numbers(r->a, n->member)));
    return row_end(r);
}

status scan_pg_publication_rel(struct rows *r)
{
    return each_named(r, OBJECT_PUBLISHED_TABLE, table_member_row);
}

static status schema_member_row(struct rows *r, const struct named_desc *n)
{
    row_begin(r);
    row_int(r, COLUMN_AT(pg_publication_namespace, oid), n->oid);
    row_int(r, COLUMN_AT(pg_publication_namespace, pnpubid), n->member->publication);
    row_int(r, COLUMN_AT(pg_publication_namespace, pnnspid), n->member->target);
    return row_end(r);
}

status scan_pg_publication_namespace(struct rows *r)
{
    return each_named(r, OBJECT_PUBLISHED_SCHEMA, schema_member_row);
}

/* ---- the tables under whose names a publication sends rows ---- */

struct table_walk {
    const struct named_desc  *publication;
    const struct table_desc **tables;
    size_t                    count, next;
    datum                     name; /* the argument of pg_get_publication_tables() */
    struct array_view         names;
};

/* out->as is NULL after the last table. A filter fits only the table's current column names, so
 * each table is looked up again. */
static status next_table(struct sql_context *c, struct catalog_view *v, struct table_walk *w,
                         struct publication_route *out)
{
    while (w->next < w->count) {
        TRY_RETURN(sql_maybe_yield(c));
        const struct table_desc *t = catalog_pin_table(v, w->tables[w->next++]->oid);

        if (t != NULL && (*out = publication_route(v, w->publication, t)).as == t)
            return STATUS_OK;
    }
    *out = (struct publication_route){0};
    return STATUS_OK;
}

static status published_row(struct rows *r, const struct named_desc *p, const struct table_desc *t,
                            const struct publication_member *m)
{
    SCOPED(buf) struct buf text = {0};
    datum                 *names = ARENA_ARRAY(r->a, datum, t->column_count + 1);
    size_t                 count = 0;
    struct expr           *e;

    row_begin(r);
    if (m != NULL && m->filter != NULL) {
        TRY_RETURN(bind_expression_text(r->c, r->a, m->filter, t, 0, -1, &e));
        TRY_RETURN(deparse_expr(r->c, r->a, e, t, DEPARSE_PLAIN, &text));
        row_text(r, COLUMN_AT(pg_publication_tables, rowfilter),
                 arena_cstr(r->a, buf_slice(&text)));
    }
    row_text(r, COLUMN_AT(pg_publication_tables, pubname), p->name);
    row_text(r, COLUMN_AT(pg_publication_tables, schemaname), row_schema_name(r, t->schema_oid));
    row_text(r, COLUMN_AT(pg_publication_tables, tablename), t->name);
    for (size_t i = 0; i < t->column_count; i++)
        if (!t->columns[i].dropped && publication_member_lists(m, t->columns[i].number))
            names[count++].s = slice_cstr(t->columns[i].name);
    if (count > 0)
        TRY_RETURN(
            row_array(r, COLUMN_AT(pg_publication_tables, attnames), OID_NAME, names, count));
    return row_end(r);
}

static status published_rows(struct rows *r, const struct named_desc *p)
{
    struct table_walk        w = {.publication = p};
    struct publication_route route;

    if (!rows_want_name(r, COLUMN_AT(pg_publication_tables, pubname), p->name))
        return STATUS_OK;
    TRY_RETURN(catalog_list_tables(r->v, r->a, &w.tables, &w.count));
    for (;;) {
        TRY_RETURN(next_table(r->c, r->v, &w, &route));
        if (route.as == NULL)
            return STATUS_OK;
        TRY_RETURN(published_row(r, p, route.as, route_limits(&route)));
    }
}

status scan_pg_publication_tables(struct rows *r)
{
    return each_named(r, OBJECT_PUBLICATION, published_rows);
}

/* Continue with the next name. STATUS_NO_DATA: there is none. */
static status next_publication(struct fn_call *call, struct table_walk *w)
{
    struct catalog_view *v = call->context->catalog;
    datum                name = w->name;
    bool                 null = false;

    if (call->arg_types[0] == OID_TEXT ? w->publication != NULL
                                       : !array_next(&w->names, &name, &null))
        return STATUS_NO_DATA;
    w->publication = NULL;
    w->next = 0;
    if (v != NULL && !null)
        TRY_RETURN(catalog_find_named(v, OBJECT_PUBLICATION, NULL, arena_cstr(call->arena, name.s),
                                      &w->publication));
    if (w->publication == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "publication \"%.*s\" does not exist",
                          SLICE_FMT(null ? SLICE_EMPTY : name.s));
    return catalog_list_tables(v, call->call_arena, &w->tables, &w->count);
}

/* The form for several publications has their OID as its first column. */
FN_SET(pg_get_publication_tables)
{
    const struct type       *vector = type_by_oid(OID_INT2VECTOR);
    struct table_walk       *w = *cursor;
    struct publication_route route = {0};
    bool                     is_list = call->arg_types[0] != OID_TEXT;

    if (w == NULL) {
        *cursor = w = ARENA_NEW(call->call_arena, struct table_walk);
        w->name.s = arena_copy(call->call_arena, args[0].s);
        if (is_list)
            TRY_RETURN(array_open(w->name.s, &w->names));
    }
    while (route.as == NULL) {
        if (w->next == w->count)
            TRY_RETURN(next_publication(call, w));
        TRY_RETURN(next_table(call->context, call->context->catalog, w, &route));
    }
    out[0].i = w->publication->oid;
    out += is_list;
    out_nulls += is_list;
    const struct publication_member *m = route_limits(&route);

    out[0].i = route.as->oid;
    out_nulls[1] = m == NULL || m->listed_count == 0;
    out_nulls[2] = m == NULL || m->filter == NULL;
    if (!out_nulls[2])
        out[2].s = arena_copy(call->arena, slice_cstr(m->filter));
    return out_nulls[1] ? STATUS_OK
                        : vector->input(call->context, call->arena, vector,
                                        slice_cstr(listed_numbers(call->arena, m)), -1, &out[1]);
}

FN(pg_get_replica_identity_index)
{
    const struct table_desc *t = NULL;

    if (call->context->catalog != NULL)
        TRY_RETURN(
            catalog_lock_by_oid(call->context->catalog, (uint32_t)args[0].i, TABLE_LOCK_READ, &t));
    const struct index_desc *x = t != NULL ? table_identity_index(t) : NULL;

    *null = x == NULL;
    out->i = x != NULL ? x->oid : 0;
    return STATUS_OK;
}

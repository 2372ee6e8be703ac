#include "sql/ddl/regional_by_row.h"

#include "range/region_partition.h"
#include "range/keys.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/catalog/placement/row_regions.h"
#include "sql/ddl/alter/alter.h"
#include "sql/ddl/view.h"
#include "sql/table/vector/maintenance.h"

#define COLUMN_NAME    "linera_region"
#define COLUMN_DEFAULT "pg_catalog.default_to_database_primary_region(pg_catalog.gateway_region())"

/* ---- the column ---- */

status by_row_refuse_typed(void)
{
    return status_hint(status_new(ST_WRONG_OBJECT_TYPE, "cannot add column to typed table"),
                       "Name a column of the type with REGIONAL BY ROW AS.");
}

static status add_column(const struct ddl *d, struct table_desc *t, struct column_desc **out)
{
    if (t->of_type != 0)
        return by_row_refuse_typed();
    if (t->column_count >= COLUMNS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "tables can have at most %d columns", COLUMNS_MAX);
    *out = draft_add_column(d, t);
    (*out)->name = COLUMN_NAME;
    (*out)->type = OID_TEXT;
    (*out)->typmod = -1;
    (*out)->collation = OID_COLLATION_DEFAULT;
    return STATUS_OK;
}

status by_row_set_column(const struct ddl *d, struct table_desc *t, const char *name)
{
    struct column_desc *c = draft_column(t, name != NULL ? name : COLUMN_NAME);

    if (c == NULL && name != NULL)
        return alter_find_column(t, name, &t->region_column);
    if (c == NULL)
        TRY_RETURN(add_column(d, t, &c));
    c->not_null = true;
    if (!column_can_be_region(c))
        return status_new(ST_DATATYPE_MISMATCH,
                          "region column \"%s\" must be of type text or character varying, not %s",
                          c->name, type_format(d->a, c->type, c->typmod));
    if (c->default_text == NULL)
        c->default_text = COLUMN_DEFAULT;
    t->region_column = c->number;
    return STATUS_OK;
}

status by_row_keep_column(const struct table_desc *t, int16_t number, const char *action)
{
    if (number != t->region_column)
        return STATUS_OK;
    return status_hint(
        ddl_unsupported("cannot %s column \"%s\" because table \"%s\" is REGIONAL BY ROW", action,
                        t->columns[number - 1].name, t->name),
        "Use ALTER TABLE ... SET LOCALITY first.");
}

/* ---- ALTER TABLE ---- */

/* Existing rows stay in the table's home region. */
static struct expr *old_home_region(const struct ddl *d, const struct table_desc *before)
{
    const char *home_region =
        before->home_region != NULL
            ? before->home_region
            : catalog_peek_database(d->v, before->database_oid)->primary_region;

    if (before->region_column != 0) {
        struct expr *e = expr_new(d->a, EXPR_COLUMN, OID_TEXT, -1, -1);

        e->column.column = before->region_column;
        return e;
    }
    return expr_const(d->a, OID_TEXT, (datum){.s = arena_copy(d->a, slice_cstr(home_region))}, -1);
}

status by_row_alter(const struct ddl *d, const struct table_desc *before, struct table_desc *t)
{
    struct expr **computed = ARENA_ARRAY(d->a, struct expr *, t->column_count);

    if (t->region_column == before->region_column) {
        t->regions = before->regions;
        return catalog_put_table(d->v, t);
    }
    TRY_RETURN(ddl_refuse_in_use(d, before, "ALTER TABLE"));
    if (t->column_count > before->column_count)
        computed[t->column_count - 1] = old_home_region(d, before);
    for (size_t i = 0; i < t->column_count; i++)
        t->columns[i].missing_text = NULL; /* every row is written with all its columns */
    TRY_RETURN(catalog_new_storage(d->v, t));
    TRY_RETURN(catalog_put_table(d->v, t));
    struct actor user = ddl_act_for(d, t); /* indexes and checks run as the owner */
    status       st = rewrite_table(d, before, t, computed);

    ddl_act_again(d, user);
    return st;
}

/* ---- ADD REGION and DROP REGION ---- */

static status refuse_rows_in(const struct ddl *d, const struct table_desc *t, const char *region)
{
    SCOPED(buf) struct buf start = {0};
    struct txn_scan        scan = {.limit_hint = 1, .is_current = true};
    struct txn_cursor     *cursor;
    slice                  key, value;
    status                 st;

    key_append_index(&start, t->storage_id, t->indexes[0].key_id);
    region_label_append(&start, slice_cstr(region));
    scan.start = buf_slice(&start);
    scan.end = key_prefix_end(d->a, scan.start);
    TRY_RETURN(txn_scan_open(d->c->txn, &scan, &cursor));
    st = txn_cursor_next(cursor, &key, &value);
    txn_cursor_close(cursor);
    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    return status_hint(status_new(ST_DEPENDENT_OBJECTS,
                                  "cannot drop region \"%s\" because table \"%s\" has rows there",
                                  region, t->name),
                       "Delete these rows, or update their column \"%s\".",
                       t->columns[t->region_column - 1].name);
}

/* A vector index keeps the centroids of rows that are gone. */
static status drop_vector_trees(const struct ddl *d, const struct table_desc *t, const char *region)
{
    SCOPED(buf) struct buf label = {0};
    struct table          *table;
    status                 st;

    region_label_append(&label, slice_cstr(region));
    TRY_RETURN(ddl_open_table(d, t, &table));
    st = vector_drop_region(table, buf_slice(&label));
    table_close(table);
    return st;
}

/* Every writer must know all regions, so the lock is exclusive. The put adds the new region. */
static status follow(const struct ddl *d, uint32_t oid, const char *dropped)
{
    const struct table_desc *before;
    struct table_desc       *t;
    bool                     has_vector_index = false;

    TRY_RETURN(catalog_table_by_oid_for_change(d->v, oid, &before));
    if (before == NULL || before->region_column == 0)
        return STATUS_OK;
    TRY_RETURN(ddl_refuse_in_use(d, before, "change the regions of"));
    if (dropped != NULL)
        TRY_RETURN(refuse_rows_in(d, before, dropped));
    for (size_t i = 1; dropped != NULL && i < before->index_count; i++)
        has_vector_index |= index_is_vector(&before->indexes[i]);
    if (has_vector_index)
        TRY_RETURN(drop_vector_trees(d, before, dropped));
    t = table_desc_copy(d->a, before, 0);
    t->regions = regions_merge(d->a, t->regions, NULL, dropped);
    return catalog_put_table(d->v, t);
}

status by_row_follow_database(const struct ddl *d, const struct table_desc *t, const char *dropped)
{
    uint32_t database = catalog_view_enter(d->v, t->database_oid);
    status   st = follow(d, t->oid, dropped);

    (void)catalog_view_enter(d->v, database);
    return st;
}

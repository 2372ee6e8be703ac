/* linera_catalog.dropped and .ddl_log: the record of DDL (catalog/history/journal.h). */
#include "sql/catalog/history/journal.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/tenant.h"
#include "sql/system/rows.h"

#define AT(column) COLUMN_AT(dropped, column)

static status dropped_row(struct rows *r, const struct dropped *x)
{
    const journal_record   *record = x->entry->record;
    const journal_dropped  *d = x->object;
    const struct role_desc *owner = catalog_peek_role(r->v, d->owner_oid);
    bool                    is_database = d->kind == OBJECT_DATABASE;

    if (x->until_us == 0 || (!is_database && record->database_oid != catalog_view_database(r->v)) ||
        (!rows_user_owns(r, d->owner_oid) && !rows_user_monitors(r)))
        return STATUS_OK;
    row_begin(r);
    row_text(r, AT(kind), is_database ? "database" : d->kind == OBJECT_SCHEMA ? "schema" : "table");
    row_text(r, AT(database_name), is_database ? d->name : record->database);
    row_text(r, AT(schema_name),
             is_database                ? NULL
             : d->kind == OBJECT_SCHEMA ? d->name
                                        : d->schema);
    row_text(r, AT(name), d->name);
    row_int(r, AT(oid), d->oid);
    if (owner != NULL && !catalog_hides_role(r->v, owner))
        row_text(r, AT(owner), owner->name);
    row_wall_time(r, AT(dropped_at), record->began_us);
    if (!catalog_hides_tenant(r->v, record->tenant_oid))
        row_text(r, AT(dropped_by), record->role);
    row_wall_time(r, AT(kept_until), x->until_us);
    return row_end(r);
}

status scan_dropped(struct rows *r)
{
    struct drops drops;
    status       st = drops_read(catalog_view_present(r->v), r->a, &drops);

    for (size_t i = 0; st_ok(st) && i < drops.count; i++)
        st = dropped_row(r, &drops.items[i]);
    drops_deinit(&drops);
    return st;
}

#undef AT
#define AT(column) COLUMN_AT(ddl_log, column)

static bool is_hidden(const struct rows *r, const journal_record *record)
{
    if (record->tenant_oid != 0)
        return catalog_hides_tenant(r->v, record->tenant_oid);
    return catalog_hides_database(r->v, record->database_oid) &&
           catalog_tenant_of_role(r->v, record->role_oid) != catalog_view_tenant(r->v);
}

static status ddl_row(void *arg, struct journal_entry e)
{
    struct rows          *r = arg;
    const journal_record *record = e.record;

    if (is_hidden(r, record) ||
        (!rows_user_owns_in(r, record->database_oid, record->role_oid) && !rows_user_monitors(r)))
        return STATUS_OK;
    row_begin(r);
    row_int(r, AT(position), (int64_t)e.position);
    row_wall_time(r, AT(began), record->began_us);
    row_wall_time(r, AT(committed), record->committed_us);
    row_text(r, AT(role_name), arena_strdup(r->a, record->role));
    row_text(r, AT(database_name), arena_strdup(r->a, record->database));
    row_text(r, AT(command), arena_strdup(r->a, record->command));
    row_text(r, AT(objects), journal_objects(r->a, record));
    return row_end(r);
}

status scan_ddl_log(struct rows *r)
{
    return journal_scan(r->c->env, catalog_view_txns(r->v), 0, ddl_row, r);
}

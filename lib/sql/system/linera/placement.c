/* linera_catalog.placement. Placement is part of the schema, so every role sees all rows, as in
 * pg_class. */
#include "sql/catalog/placement/placement.h"
#include "sql/system/rows.h"

#define AT(column) COLUMN_AT(placement, column)

static void row_regions(struct rows *r, const struct database_desc *d)
{
    row_text(r, AT(primary_region), d->primary_region);
    row_text(r, AT(regions), d->regions);
    row_text(r, AT(survival_goal), d->survives_region ? "region" : "zone");
    row_bool(r, AT(is_restricted), d->is_restricted);
}

status scan_placement(struct rows *r)
{
    struct placed *all;
    size_t         count;

    TRY_RETURN(catalog_list_placed(r->v, r->a, &all, &count));
    for (const struct placed *p = all; p < all + count; p++) {
        row_begin(r);
        row_text(r, AT(kind), placed_kind(p));
        row_text(r, AT(database_name), p->database->name);
        row_int(r, AT(oid),
                p->index != NULL   ? p->index->oid
                : p->table != NULL ? p->table->oid
                                   : p->database->oid);
        if (p->table != NULL) {
            row_text(r, AT(schema_name), row_schema_name(r, p->table->schema_oid));
            row_text(r, AT(name), p->index != NULL ? p->index->name : p->table->name);
        }
        if (p->table == NULL && p->database->primary_region != NULL)
            row_regions(r, p->database);
        if (p->table != NULL && p->index == NULL) {
            row_text(r, AT(locality), placement_locality_text(r->a, p->table));
            row_text(r, AT(regions), p->table->regions);
        }
        row_text(r, AT(zone), placed_zone(p));
        row_text(r, AT(rule), placed_rule(r->a, p));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

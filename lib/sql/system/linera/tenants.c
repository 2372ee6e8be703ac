/* linera_catalog.tenants: the limits and the usage of resource groups. */
#include "sql/facts.h"
#include "sql/system/rows.h"

#define AT(column) COLUMN_AT(tenants, column)

static status tenant_row(struct rows *r, const struct tenant_info *t)
{
    row_begin(r);
    row_text(r, AT(name), t->name);
    row_text(r, AT(kind), t->kind);
    row_text(r, AT(state), t->state);
#define X(column, field, is_limit)                                                                 \
    if (!(is_limit) || t->field != 0)                                                              \
        row_int(r, AT(column), (int64_t)t->field);
    TENANT_FIGURES(X)
#undef X
    return row_end(r);
}

status scan_tenants(struct rows *r)
{
    struct tenant_query q = {.name = r->key_column == (int)AT(name) ? arena_cstr(r->a, r->key->s)
                                                                    : NULL,
                             .measures_disk = rows_want_column(r, AT(disk_bytes))};
    struct tenant_info *all = NULL;
    size_t              count = 0;

    if (r->c->facts != NULL)
        TRY_RETURN(r->c->facts->tenants(r->c, r->a, &q, &all, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(tenant_row(r, &all[i]));
    return STATUS_OK;
}

#include "sql/catalog/late_hold.h"

#include "sql/catalog/internal.h"
#include "txn/exempt.h"

hlc_ts late_hold_snapshot(const struct catalog_view *v)
{
    return v->past == NULL ? txn_bound_snapshot(v->txn) : 0;
}

status late_hold(struct catalog_view *v, uint32_t oid, enum table_hold hold, hlc_ts snapshot,
                 const struct table_desc **out)
{
    struct object *o;

    TRY_RETURN(view_hold(v, oid, hold, &o));
    if (o == NULL)
        return hierarchy_hold(v, oid, hold, out); /* for its error */
    *out = o->table;
    if (snapshot == 0 || o->storage_ts <= snapshot)
        return STATUS_OK;
    return status_hint(status_detail(txn_concurrent_update(false),
                                     "Table \"%s\" was truncated, rewritten or indexed after this "
                                     "statement began.",
                                     o->table->name),
                       "Run the statement again.");
}

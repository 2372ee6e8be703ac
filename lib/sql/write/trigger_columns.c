#include "sql/write/trigger_columns.h"

#include <string.h>

#include "range/keys.h"
#include "sql/bind/system_column.h"
#include "sql/catalog/trigger.h"
#include "sql/table/table.h"
#include "sql/types/tid.h"
#include "sql/xid.h"
#include "txn/written.h"

uint32_t trigger_column_type(const struct trigger_call *g, const char *name)
{
    if (g->table->kind == RELATION_VIEW)
        return 0;
    return strcmp(name, "tableoid") == 0 ? OID_OID
           : strcmp(name, "ctid") == 0   ? OID_TID
           : strcmp(name, "xmin") == 0   ? XID_TYPE
                                         : 0;
}

/* History triggers compare OLD.xmin with txid_current(), to record a row once per transaction. That
 * must also work before rows store their writer. */
static status read_early_xmin(struct sql_context *c, struct arena *a, const struct trigger_call *g,
                              datum *out)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};
    bool                   is_own;

    key_append_index(&key, g->table->storage_id, g->table->indexes[0].key_id);
    buf_append_slice(&key, g->stored->key);
    TRY_RETURN(txn_has_written(c->txn, buf_slice(&key), a, &is_own));
    if (!is_own)
        return xmin_of_record(g->old_row, out);
    out->i = (uint32_t)xid_assign(c);
    return STATUS_OK;
}

status trigger_column_read(struct sql_context *c, struct arena *a, const struct trigger_call *g,
                           bool is_old, const char *name, datum *out, bool *null)
{
    uint32_t type = trigger_column_type(g, name);

    *null = (is_old ? g->old_row : g->new_row).size == 0;
    if (*null)
        return STATUS_OK;
    if (type == OID_OID) {
        out->i = g->table->oid;
        return STATUS_OK;
    }
    if (!is_old || g->stored == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "system column \"%s\" is supported only for OLD in a BEFORE trigger",
                          name);
    uint32_t xmin = xid_is_stored(c) ? xmin_of_writer(g->stored->writer) : 0;

    if (type == OID_TID)
        out->s = tid_of_row(a, (struct row_address){g->table->oid, g->stored->key, xmin});
    else if (xmin != 0)
        out->i = xmin;
    else
        return read_early_xmin(c, a, g, out);
    return STATUS_OK;
}

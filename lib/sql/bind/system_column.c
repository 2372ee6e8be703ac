#include "sql/bind/system_column.h"

#include <string.h>

#include "base/crc32c.h"
#include "cluster/version.h"
#include "sql/bind/bind_internal.h"
#include "sql/catalog/change.h"
#include "sql/types/container/record.h"
#include "sql/types/tid.h"
#include "sql/xid.h"

enum { FIRST_ORDINARY_XID = 3 };

/* Without a third argument, it has no version. */
static status compute_ctid(struct fn_call *call, const datum *args, UNUSED const bool *nulls,
                           datum *out, UNUSED bool *null)
{
    struct row_address row = {.table = (uint32_t)args[1].i, .key = args[0].s};

    row.xmin = call->fn->arg_count > 2 ? (uint32_t)args[2].i : 0;
    out->s = tid_of_row(call->arena, row);
    return STATUS_OK;
}

static status compute_xmin(UNUSED struct fn_call *call, const datum *args, UNUSED const bool *nulls,
                           datum *out, UNUSED bool *null)
{
    *out = args[0];
    return STATUS_OK;
}

status xmin_of_record(slice record, datum *out)
{
    struct record_view row;

    TRY_RETURN(record_open(record, &row));
    uint32_t sum = crc32c(0, row.rest.data, row.rest.size);

    out->i = sum < FIRST_ORDINARY_XID ? sum + FIRST_ORDINARY_XID : sum;
    return STATUS_OK;
}

static status compute_checksum(UNUSED struct fn_call *call, const datum *args,
                               UNUSED const bool *nulls, datum *out, UNUSED bool *null)
{
    return xmin_of_record(args[0].s, out);
}

/* Until the upgrade is finalized, rows store no writer, and older nodes serve the same clients. So
 * these two return what such nodes do. They decide at each call, since a plan may outlive the
 * upgrade. */
static status compute_early_ctid(struct fn_call *call, const datum *args, const bool *nulls,
                                 datum *out, bool *null)
{
    datum xmin = {.i = xid_is_stored(call->context) ? args[2].i : 0};

    return compute_ctid(call, (datum[]){args[0], args[1], xmin}, nulls, out, null);
}

static status compute_early_xmin(struct fn_call *call, const datum *args, UNUSED const bool *nulls,
                                 datum *out, UNUSED bool *null)
{
    *out = args[0];
    return xid_is_stored(call->context) ? STATUS_OK : xmin_of_record(args[1].s, out);
}

enum { CTID, EARLY_CTID, ADDRESS, XMIN, EARLY_XMIN, CATALOG_XMIN };

#define SYSTEM_COLUMN(name_, type, compute, is_early, ...)                                         \
    {                                                                                              \
        .name = (name_), .volatility = (is_early) ? VOLATILITY_STABLE : VOLATILITY_IMMUTABLE,      \
        .effects = (is_early) ? EFFECT_SERVER : 0, .strict = true, .result_type = (type),          \
        .arg_count = sizeof((const uint32_t[]){__VA_ARGS__}) / sizeof(uint32_t),                   \
        .arg_types = (const uint32_t[]){__VA_ARGS__}, .scalar = (compute)                          \
    }

static const struct function functions[] = {
    [CTID] = SYSTEM_COLUMN("ctid", OID_TID, compute_ctid, false, OID_BYTEA, OID_OID, XID_TYPE),
    [EARLY_CTID] =
        SYSTEM_COLUMN("ctid", OID_TID, compute_early_ctid, true, OID_BYTEA, OID_OID, XID_TYPE),
    [ADDRESS] = SYSTEM_COLUMN("ctid", OID_TID, compute_ctid, false, OID_BYTEA, OID_OID),
    [XMIN] = SYSTEM_COLUMN("xmin", XID_TYPE, compute_xmin, false, XID_TYPE),
    [EARLY_XMIN] = SYSTEM_COLUMN("xmin", XID_TYPE, compute_early_xmin, true, XID_TYPE, OID_RECORD),
    [CATALOG_XMIN] = SYSTEM_COLUMN("xmin", XID_TYPE, compute_checksum, false, OID_RECORD),
};

static struct expr *call_over(struct arena *a, const struct function *f, struct expr *first)
{
    struct expr *e = expr_new(a, EXPR_CALL, f->result_type, -1, first->location);

    e->call.fn = f;
    e->call.args = ARENA_ARRAY(a, struct expr *, f->arg_count);
    e->call.arg_count = f->arg_count;
    e->call.args[0] = first;
    return e;
}

static struct expr *column_beside(struct arena *a, const struct expr *row, int16_t column,
                                  uint32_t type)
{
    struct expr *e = expr_new(a, EXPR_COLUMN, type, -1, row->location);

    e->column.table = row->column.table;
    e->column.levels_up = row->column.levels_up;
    e->column.column = column;
    return e;
}

static struct expr *address_of(struct arena *a, const struct function *f, const struct table_ref *t,
                               const struct expr *row)
{
    struct expr *e = call_over(a, f, column_beside(a, row, ROW_KEY_COLUMN, OID_BYTEA));

    e->call.args[1] = t->has_members ? column_beside(a, row, TABLE_OID_COLUMN, OID_OID)
                                     : expr_const(a, OID_OID, (datum){.i = t->table->oid}, -1);
    return e;
}

struct expr *ctid_without_version(struct arena *a, const struct table_ref *t, struct expr *row)
{
    return address_of(a, &functions[ADDRESS], t, row);
}

static bool is_early(const struct binder *b)
{
    return !gate_is_open(catalog_view_txns(b->c->catalog), GATE_WRITER_IDS);
}

struct expr *ctid_of(struct binder *b, const struct table_ref *t, struct expr *row)
{
    struct expr *e = address_of(b->a, &functions[is_early(b) ? EARLY_CTID : CTID], t, row);

    e->call.args[2] = column_beside(b->a, row, ROW_WRITER_COLUMN, XID_TYPE);
    return e;
}

struct expr *xmin_of(struct binder *b, const struct table_ref *t, struct expr *row)
{
    if (t->table->virtual_table != NULL || t->table->kind != RELATION_TABLE)
        return call_over(b->a, &functions[CATALOG_XMIN], row);
    struct expr *e = call_over(b->a, &functions[is_early(b) ? EARLY_XMIN : XMIN],
                               column_beside(b->a, row, ROW_WRITER_COLUMN, XID_TYPE));

    if (e->call.arg_count > 1)
        e->call.args[1] = row;
    return e;
}

static bool calls_one_of(const struct expr *e, size_t first, size_t last)
{
    for (size_t i = first; e->kind == EXPR_CALL && i <= last; i++)
        if (e->call.fn == &functions[i])
            return true;
    return false;
}

const char *system_column_name(const struct expr *e)
{
    return calls_one_of(e, CTID, CATALOG_XMIN) ? e->call.fn->name : NULL;
}

int ctid_table(const struct expr *e)
{
    const struct expr *key = calls_one_of(e, CTID, ADDRESS) ? e->call.args[0] : NULL;

    return key != NULL && key->kind == EXPR_COLUMN && key->column.levels_up == 0 ? key->column.table
                                                                                 : -1;
}

static bool is_cast_of_xmin(const struct expr *e)
{
    while (e->kind == EXPR_CAST || (e->kind == EXPR_CALL && e->call.is_cast))
        e = e->kind == EXPR_CAST ? e->cast.arg : e->call.args[0];
    return calls_one_of(e, XMIN, CATALOG_XMIN);
}

status refuse_order_of_xmin(struct binder *b, const struct expr *e)
{
    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.op->order == 0 ||
        e->call.op->order == '=' ||
        (!is_cast_of_xmin(e->call.args[0]) && !is_cast_of_xmin(e->call.args[1])))
        return STATUS_OK;
    return status_hint(
        binder_unsupported(b, e->location, "xmin does not tell which row is newer"),
        "It wraps around within seconds. To find changed rows, use linera_changes().");
}

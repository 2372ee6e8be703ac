#include "sql/bind/system_column.h"

#include <string.h>

#include "base/crc32c.h"
#include "sql/bind/bind_internal.h"
#include "sql/bind/xmax.h"
#include "sql/types/container/record.h"
#include "sql/types/tid.h"

enum { FIRST_ORDINARY_XID = 3 };

static status compute_ctid(struct fn_call *call, const datum *args, UNUSED const bool *nulls,
                           datum *out, UNUSED bool *null)
{
    out->s = tid_of_row(call->arena, (uint32_t)args[1].i, args[0].s);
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

static status compute_xmin(UNUSED struct fn_call *call, const datum *args, UNUSED const bool *nulls,
                           datum *out, UNUSED bool *null)
{
    return xmin_of_record(args[0].s, out);
}

static const struct function ctid_function = {.name = "ctid",
                                              .volatility = VOLATILITY_IMMUTABLE,
                                              .strict = true,
                                              .result_type = OID_TID,
                                              .arg_count = 2,
                                              .arg_types = (const uint32_t[]){OID_BYTEA, OID_OID},
                                              .scalar = compute_ctid};
static const struct function xmin_function = {.name = "xmin",
                                              .volatility = VOLATILITY_IMMUTABLE,
                                              .strict = true,
                                              .result_type = XMAX_TYPE,
                                              .arg_count = 1,
                                              .arg_types = (const uint32_t[]){OID_RECORD},
                                              .scalar = compute_xmin};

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

struct expr *ctid_of(struct arena *a, const struct table_ref *t, struct expr *row)
{
    struct expr *e = call_over(a, &ctid_function, column_beside(a, row, ROW_KEY_COLUMN, OID_BYTEA));

    e->call.args[1] = t->has_members ? column_beside(a, row, TABLE_OID_COLUMN, OID_OID)
                                     : expr_const(a, OID_OID, (datum){.i = t->table->oid}, -1);
    return e;
}

struct expr *xmin_of(struct arena *a, struct expr *row)
{
    return call_over(a, &xmin_function, row);
}

const char *system_column_name(const struct expr *e)
{
    return e->kind == EXPR_CALL && (e->call.fn == &ctid_function || e->call.fn == &xmin_function)
               ? e->call.fn->name
               : NULL;
}

int ctid_table(const struct expr *e)
{
    const struct expr *key =
        e->kind == EXPR_CALL && e->call.fn == &ctid_function ? e->call.args[0] : NULL;

    return key != NULL && key->kind == EXPR_COLUMN && key->column.levels_up == 0 ? key->column.table
                                                                                 : -1;
}

static bool is_cast_of_xmin(const struct expr *e)
{
    while (e->kind == EXPR_CAST || (e->kind == EXPR_CALL && e->call.is_cast))
        e = e->kind == EXPR_CAST ? e->cast.arg : e->call.args[0];
    return e->kind == EXPR_CALL && e->call.fn == &xmin_function;
}

status refuse_order_of_xmin(struct binder *b, const struct expr *e)
{
    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.op->order == 0 ||
        e->call.op->order == '=' ||
        (!is_cast_of_xmin(e->call.args[0]) && !is_cast_of_xmin(e->call.args[1])))
        return STATUS_OK;
    return status_hint(binder_unsupported(b, e->location, "xmin does not tell which row is newer"),
                       "It is a checksum of the row. To find changed rows, use linera_changes().");
}

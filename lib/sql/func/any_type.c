/* Generic implementations, through struct type, of functions that many types have under their own
 * names. */
#include "sql/func/implement.h"
#include "sql/types/ops.h"
#include "sql/types/order.h"
#include "sql/types/text/encoding.h"
#include "sql/types/text/sql_ascii.h"

static int compare(const struct fn_call *call, const datum *args)
{
    return value_compare(arena_account(call->arena), type_by_oid(call->arg_types[0]), args[0],
                         args[1]);
}

FN(any_cmp)
{
    int c = compare(call, args);

    out->i = (c > 0) - (c < 0);
    return STATUS_OK;
}

FN(any_larger)
{
    *out = args[compare(call, args) <= 0];
    return STATUS_OK;
}

FN(any_smaller)
{
    *out = args[compare(call, args) >= 0];
    return STATUS_OK;
}

/* ---- text and binary I/O: drivers identify a type by the names of these functions ---- */

/* The third argument, if any, is the type modifier. */
FN(any_in)
{
    const struct type *t = type_by_oid(call->result_type);

    return t->input(call->context, call->arena, t, args[0].s,
                    call->arg_count > 2 ? (int32_t)args[2].i : -1, out);
}

/* The argument has the type internal, so no SQL value can be passed. */
FN(any_recv)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED, "cannot accept a value of type internal");
}

/* Returns the text form, or the binary form if the result type is bytea. */
FN(any_out)
{
    const struct type *t = type_by_oid(call->arg_types[0]);
    struct buf b       SCOPED(buf);

    buf_init_in(&b, call->arena);
    TRY_RETURN(
        (call->result_type == OID_BYTEA ? t->send : t->output)(call->context, t, args[0], &b));
    if (call->result_type == OID_BYTEA && sql_ascii_is_on(call->context)) {
        struct recoder r = {0};

        recoder_keep_bytes(&r, encoding_by_number(ENCODING_SQL_ASCII));
        TRY_RETURN(recode_tail(&r, t->oid, &b, 0));
    }
    return fn_return_text(call, buf_slice(&b), out);
}

/* Returns the type's fixed size, or the size of the value's bytes plus a four-byte length. */
FN(pg_column_size)
{
    const struct type *t = type_by_oid(call->arg_types[0]);
    slice              value = t->size > 0 ? SLICE_EMPTY : args[0].s;

    if (t->category == 'S')
        TRY_RETURN(text_to_bytes(call->context, call->arena, value, &value));
    out->i = t->size > 0 ? t->size : (int64_t)value.size + (t->size == -1 ? 4 : 1);
    return STATUS_OK;
}

/* Functions that many types have under names of their own, by the table of types. */
#include "sql/func/implement.h"
#include "sql/types/type.h"

static int compare(const struct fn_call *call, const datum *args)
{
    return type_by_oid(call->arg_types[0])->compare(args[0], args[1]);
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

FN(any_send)
{
    const struct type *t = type_by_oid(call->arg_types[0]);
    struct buf b       SCOPED(buf);

    buf_init_in(&b, call->arena);
    TRY_RETURN(t->send(call->context, t, args[0], &b));
    return fn_return_text(call, buf_slice(&b), out);
}

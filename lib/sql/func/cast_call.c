#include "sql/func/cast_call.h"

#include "sql/routine_calls.h"
#include "sql/types/user.h"

const struct function *cast_of_user(struct fn_call *call, uint32_t source, uint32_t target)
{
    const struct sql_context *c = call->context;

    return type_oid_is_user(source) && c->routines != NULL && c->catalog != NULL
               ? c->routines->find_cast(call, source, target)
               : NULL;
}

status cast_call(struct fn_call *call, const struct function *fn, uint32_t source, datum v,
                 datum *out, bool *null)
{
    datum          args[] = {v, {.i = -1}, {.b = true}};
    uint32_t       types[] = {source, OID_INT4, OID_BOOL};
    struct fn_call cast = {.context = call->context,
                           .fn = fn,
                           .arena = call->arena,
                           .call_arena = call->arena,
                           .arg_count = fn->arg_count,
                           .arg_types = types,
                           .result_type = fn->result_type};

    *null = false;
    return fn->scalar(&cast, args, (bool[ARRAY_LEN(args)]){false}, out, null);
}

/* pg_input_is_valid() and similar functions, which return an input error instead of raising it. */
#include "sql/catalog/regtypes.h"
#include "sql/func/implement.h"
#include "sql/types/container/record.h"
#include "sql/types/input_error.h"
#include "sql/types/user.h"

status fn_json_populate_record(FN_ARGS);

struct target_type {
    slice    name;
    uint32_t oid;
    int32_t  typmod;
};

/* The name is usually a constant, so the call site keeps the first one. */
static status find_type(struct fn_call *call, slice name, struct target_type *out)
{
    const struct target_type *known = call->state;

    if (known != NULL && slice_eq(known->name, name)) {
        *out = *known;
        return STATUS_OK;
    }
    TRY_RETURN(reg_type_parse(call->context, call->arena, name, &out->oid, &out->typmod));
    if (known != NULL)
        return STATUS_OK;
    TRY_RETURN(arena_try_copy(call->call_arena, name, &out->name));
    call->state = memcpy(ARENA_NEW(call->call_arena, struct target_type), out, sizeof *out);
    return STATUS_OK;
}

/* *rejection is the input error, which the caller owns, or STATUS_OK. Other errors are returned. */
static status try_input(struct fn_call *call, const datum *args, status *rejection)
{
    struct target_type target;
    datum              v;

    TRY_RETURN(find_type(call, args[1].s, &target));
    const struct type *t = type_by_oid(target.oid);

    if (t == NULL)
        return type_is_gone(target.oid);
    const struct type *base = type_base(t);
    status             st = base->input(call->context, call->arena, base, args[0].s,
                            base != t ? t->base_typmod : target.typmod, &v);

    if (st_ok(st)) {
        st = domain_check(call->context, t, v, false);
        if (status_code(st) != ST_CHECK_VIOLATION)
            TRY_RETURN(st);
    }
    if (!st_ok(st) && !status_rejects_input(st))
        return st;
    *rejection = st;
    return STATUS_OK;
}

FN(pg_input_is_valid)
{
    status rejection = STATUS_OK;

    TRY_RETURN(try_input(call, args, &rejection));
    out->b = st_ok(rejection);
    st_clear(rejection);
    return STATUS_OK;
}

FN(pg_input_error_info)
{
    enum { FIELDS = 4 };
    uint32_t    types[FIELDS] = {OID_TEXT, OID_TEXT, OID_TEXT, OID_TEXT};
    const char *names[FIELDS] = {"message", "detail", "hint", "sql_error_code"};
    datum       values[FIELDS] = {0};
    bool        are_null[FIELDS] = {true, true, true, true};
    status      rejection = STATUS_OK, st;

    TRY_RETURN(try_input(call, args, &rejection));
    for (size_t i = 0; i < FIELDS && !st_ok(rejection); i++) {
        const char *texts[FIELDS] = {status_message(rejection), status_fields(rejection)->detail,
                                     status_fields(rejection)->hint, status_sqlstate(rejection)};

        are_null[i] = texts[i] == NULL;
        values[i].s = are_null[i] ? SLICE_EMPTY : slice_cstr(texts[i]);
    }
    st = record_build_shaped(
        call->arena,
        &(struct record_shape){.type = OID_RECORD, .count = FIELDS, .names = names, .types = types},
        values, are_null, &out->s);
    st_clear(rejection);
    return st;
}

FN(jsonb_populate_record_valid)
{
    struct fn_call populate = *call;
    datum          row;
    status         st;

    populate.result_type = call->arg_types[0];
    st = fn_json_populate_record(&populate, args, nulls, &row, &(bool){false});
    call->state = populate.state;
    if (!st_ok(st) && (status_code(st) == ST_DATATYPE_MISMATCH || !status_rejects_input(st)))
        return st;
    out->b = st_ok(st);
    st_clear(st);
    return STATUS_OK;
}

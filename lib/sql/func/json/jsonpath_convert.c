/* The methods of JSON paths that convert an item, such as .integer() and .date() (PostgreSQL 17,
 * section 9.16.2). */
#include "sql/func/datetime/datetime.h"
#include "sql/func/json/jsonpath.h"
#include "sql/types/datetime/timetz.h"
#include "sql/types/number/numeric.h"

static status invalid(struct fn_call *call, const struct path_node *n, slice json, uint32_t type)
{
    slice text;

    TRY_RETURN(jsonb_to_text(call->context, call->arena, json, &text));
    return status_new(ST_JSON_NOT_NUMERIC,
                      "argument \"%.*s\" of jsonpath item method .%s() is invalid for type %s",
                      SLICE_FMT(text), path_kind_text(n->kind), type_by_oid(type)->sql_name);
}

/* Read a string, or the text of a number, as a value of `type`. */
static status read_as(struct fn_call *call, const struct path_node *n, slice json, uint32_t type,
                      int32_t typmod, datum *out)
{
    const struct type *t = type_by_oid(type);
    slice              text;
    status             st;

    TRY_RETURN(jsonb_to_text(call->context, call->arena, json, &text));
    st = t->input(call->context, call->arena, t, text, typmod, out);
    if (st_ok(st) || strncmp(status_sqlstate(st), "22", 2) != 0)
        return st;
    st_clear(st);
    return invalid(call, n, json, type);
}

static status to_integer(struct fn_call *call, const struct path_node *n, slice json, slice *out)
{
    datum v;

    if (jsonb_kind(json) == JSONB_NUMBER) {
        TRY_RETURN(numeric_round_to(call->arena, jsonb_number(json), 0, NUMERIC_ROUND, &v.s));
        json = jsonb_make_number(call->arena, v.s);
    }
    TRY_RETURN(read_as(call, n, json, n->kind == PATH_BIGINT ? OID_INT8 : OID_INT4, -1, &v));
    *out = jsonb_make_number(call->arena, numeric_from_int64(call->arena, v.i));
    return STATUS_OK;
}

static status to_number(struct fn_call *call, const struct path_node *n, slice json, int32_t typmod,
                        slice *out)
{
    datum v;

    TRY_RETURN(read_as(call, n, json, OID_NUMERIC, typmod, &v));
    if (numeric_class(v.s) > NUMERIC_NEGATIVE)
        return status_new(ST_JSON_NOT_NUMERIC,
                          "NaN or Infinity is not allowed for jsonpath item method .%s()",
                          path_kind_text(n->kind));
    *out = jsonb_make_number(call->arena, v.s);
    return STATUS_OK;
}

static status to_boolean(struct fn_call *call, const struct path_node *n, slice json, slice *out)
{
    bool  is_number = jsonb_kind(json) == JSONB_NUMBER;
    datum v;

    TRY_RETURN(read_as(call, n, json, is_number ? OID_INT4 : OID_BOOL, -1, &v));
    *out = jsonb_make_bool(is_number ? v.i != 0 : v.b);
    return STATUS_OK;
}

status path_method_typmod(const struct path_node *n, int32_t *out)
{
    int32_t args[ARRAY_LEN(n->numbers)];

    *out = -1;
    for (size_t i = 0; i < n->number_count; i++) {
        if (n->numbers[i] != (int32_t)n->numbers[i])
            return status_new(n->kind == PATH_DECIMAL ? ST_JSON_NOT_NUMERIC : ST_JSON_DATETIME,
                              "%s of jsonpath item method .%s() is out of range for type integer",
                              i == 0 ? "precision" : "scale", path_kind_text(n->kind));
        args[i] = (int32_t)n->numbers[i];
    }
    return n->number_count == 0 ? STATUS_OK
                                : type_by_oid(n->kind == PATH_DECIMAL ? OID_NUMERIC : OID_TIME)
                                      ->typmod_input(args, n->number_count, out);
}

status path_convert_scalar(struct fn_call *call, const struct path_node *n, struct path_item v,
                           int32_t typmod, slice *out)
{
    enum jsonb_kind kind = jsonb_kind(v.json);
    bool            is_usual = v.datetime == NULL && (kind == JSONB_STRING || kind == JSONB_NUMBER);

    *out = v.json;
    if (n->kind == PATH_STRING && (is_usual || kind == JSONB_BOOL || v.datetime != NULL)) {
        TRY_RETURN(jsonb_to_text(call->context, call->arena, v.json, out));
        return jsonb_make_string(call->arena, *out, out);
    }
    if (n->kind == PATH_BOOLEAN && (is_usual || kind == JSONB_BOOL))
        return to_boolean(call, n, v.json, out);
    if (!is_usual)
        return status_new(ST_JSON_NOT_NUMERIC,
                          "jsonpath item method .%s() can only be applied to %s",
                          path_kind_text(n->kind),
                          n->kind == PATH_STRING ? "a boolean, string, numeric, or datetime value"
                          : n->kind == PATH_BOOLEAN ? "a boolean, string, or numeric value"
                                                    : "a string or numeric value");
    return n->kind == PATH_BIGINT || n->kind == PATH_INTEGER
               ? to_integer(call, n, v.json, out)
               : to_number(call, n, v.json, typmod, out);
}

/* ---- dates and times ---- */

static uint32_t type_of_method(enum path_kind kind)
{
    static const uint32_t types[] = {OID_DATE, OID_TIME, OID_TIMETZ, OID_TIMESTAMP,
                                     OID_TIMESTAMPTZ};

    return types[kind - PATH_DATE];
}

static status cast_to(struct fn_call *call, uint32_t type, int32_t typmod, struct path_datetime *m)
{
    const struct function *f = cast_find(m->type, type)->fn;
    const uint32_t         types[] = {m->type, OID_INT4};
    const datum            args[] = {m->value, {.i = typmod}};
    struct fn_call         inner = *call;
    bool                   null = false;

    inner.fn = f;
    inner.arg_count = f->arg_count;
    inner.arg_types = types;
    inner.result_type = m->type = type;
    inner.state = NULL;
    return f->scalar(&inner, args, (const bool[]){false, false}, &m->value, &null);
}

status path_convert_datetime(struct fn_call *call, const struct path_node *n, slice text,
                             int32_t typmod, struct path_datetime *m)
{
    uint32_t type = type_of_method(n->kind), from = m->type;
    bool     fits = is_point_in_time(type)
                        ? is_point_in_time(from)
                        : from != OID_DATE && !(type == OID_TIMETZ && from == OID_TIMESTAMP);

    if (!fits)
        return status_new(ST_JSON_DATETIME, "%s format is not recognized: \"%.*s\"",
                          path_kind_text(n->kind), SLICE_FMT(text));
    if (path_type_has_zone(from) != path_type_has_zone(type))
        TRY_RETURN(path_need_session_zone(call, from, type));
    if (type != OID_TIMESTAMPTZ)
        m->east_s = 0;
    else if (from != type)
        m->east_s = time_zone_offset_local(zone_of(call),
                                           from == OID_DATE ? date_to_us(m->value.i) : m->value.i);
    if (from == OID_TIMESTAMPTZ && type == OID_TIMETZ &&
        call->fn->volatility == VOLATILITY_IMMUTABLE)
        *m = (struct path_datetime){.type = type,
                                    .value = timetz_pack(call->arena, time_wrap(m->value.i), 0)};
    else if (from != type)
        TRY_RETURN(cast_to(call, type, -1, m));
    return typmod >= 0 ? cast_to(call, type, typmod, m) : STATUS_OK;
}

/* The constructors and the predicate of SQL/JSON, and the table of all its functions. */
#include "sql/func/json/sql_json.h"

#include "sql/func/json/sql_json_internal.h"
#include "sql/types/text/string.h"
#include "sql/types/user.h"

static uint32_t type_of(const struct fn_call *call, size_t position)
{
    return type_base_oid(call->arg_types[position]);
}

/* A call for the builders of json.h, which choose json or jsonb by their function's type. */
static struct fn_call building(const struct fn_call *call, bool is_jsonb)
{
    static const struct function of_type[] = {{.result_type = OID_JSON},
                                              {.result_type = OID_JSONB}};
    struct fn_call               inner = *call;

    inner.fn = &of_type[is_jsonb];
    return inner;
}

status sql_json_input(struct fn_call *call, uint32_t type, int32_t typmod, slice text, datum *out)
{
    const struct type *declared = type_by_oid(type), *t = type_base(declared);

    TRY_RETURN(arena_try_copy(call->arena, text, &text));
    TRY_RETURN(t->input(call->context, call->arena, t, text,
                        t != declared ? declared->base_typmod : typmod, out));
    return domain_check(call->context, declared, *out, false);
}

status sql_json_text(struct fn_call *call, slice json, bool is_jsonb, slice *out)
{
    struct buf text SCOPED(buf);

    buf_init_in(&text, call->arena);
    *out = json;
    if (!is_jsonb)
        return STATUS_OK;
    TRY_RETURN(jsonb_print(call->context, json, false, &text));
    return arena_try_copy(call->arena, buf_slice(&text), out);
}

static status return_json(struct fn_call *call, const datum *args, slice json, bool is_jsonb,
                          datum *out)
{
    out->s = json;
    if (call->result_type == (is_jsonb ? OID_JSONB : OID_JSON))
        return STATUS_OK;
    TRY_RETURN(sql_json_text(call, json, is_jsonb, &out->s));
    if (type_base_oid(call->result_type) == OID_BYTEA)
        return domain_check(call->context, type_by_oid(call->result_type), *out, false);
    return sql_json_input(call, call->result_type, (int32_t)args[SQL_JSON_TYPMOD].i, out->s, out);
}

/* The text of a string, bytea, json or jsonb argument. */
static status take_text(struct fn_call *call, const datum *args, slice *out)
{
    uint32_t type = type_of(call, SQL_JSON_FIRST);

    TRY_RETURN(sql_json_text(call, args[SQL_JSON_FIRST].s, type == OID_JSONB, out));
    return type == OID_BYTEA ? string_check(*out) : STATUS_OK;
}

/* ---- duplicate keys ---- */

struct key_scopes {
    struct jsonb_list keys;   /* of all open objects */
    size_t           *starts; /* of each open object in `keys` */
    size_t            count, capacity;
};

static status check_keys(struct fn_call *call, slice text)
{
    struct key_scopes  open = {0};
    struct json_reader r;
    enum json_event    event;
    slice              key;

    json_reader_init(&r, call->context, text, true);
    do {
        TRY_RETURN(json_read(&r, &event));
        if (event == JSON_OPEN_OBJECT) {
            ARENA_GROW(call->arena, open.starts, open.count, open.capacity);
            open.starts[open.count++] = open.keys.count;
        } else if (event == JSON_KEY) {
            TRY_RETURN(json_unquoted(call->arena, r.token, &key));
            TRY_RETURN(jsonb_list_add(call->arena, &open.keys, key));
        } else if (event == JSON_CLOSE_OBJECT) {
            size_t start = open.starts[--open.count];

            if (open.keys.count > start + 1)
                TRY_RETURN(json_refuse_duplicates(call, open.keys.items + start,
                                                  open.keys.count - start, 1));
            open.keys.count = start;
        }
    } while (event != JSON_END);
    return STATUS_OK;
}

/* ---- functions ---- */

FN(sql_json_parse)
{
    struct fn_call as_jsonb = building(call, true); /* its error omits the key */
    slice          text;

    TRY_RETURN(take_text(call, args, &text));
    if (sql_json_options_of(args[SQL_JSON_OPTIONS]).is_unique)
        TRY_RETURN(check_keys(&as_jsonb, text));
    return sql_json_input(call, call->result_type, -1, text, out);
}

FN(sql_json_serialize)
{
    return return_json(call, args, args[SQL_JSON_FIRST].s,
                       type_of(call, SQL_JSON_FIRST) == OID_JSONB, out);
}

FN(sql_json_scalar)
{
    struct fn_call    inner = building(call, false);
    struct jsonb_list one = {0};

    TRY_RETURN(json_add_value(&inner, &one, type_by_oid(type_of(call, SQL_JSON_FIRST)),
                              args[SQL_JSON_FIRST], false));
    out->s = one.items[0];
    return STATUS_OK;
}

FN(sql_json_array)
{
    union sql_json_options o = sql_json_options_of(args[SQL_JSON_OPTIONS]);
    struct fn_call         inner = building(call, o.is_jsonb);
    struct jsonb_list      elements = {0};

    for (size_t i = SQL_JSON_FIRST; i < call->arg_count; i++)
        if (!nulls[i] || !o.skips_nulls)
            TRY_RETURN(json_add_value(&inner, &elements, type_by_oid(type_of(call, i)), args[i],
                                      nulls[i]));
    TRY_RETURN(json_return_array(&inner, &elements, false, out));
    return return_json(call, args, out->s, o.is_jsonb, out);
}

FN(sql_json_object)
{
    union sql_json_options o = sql_json_options_of(args[SQL_JSON_OPTIONS]);
    struct fn_call         inner = building(call, o.is_jsonb);
    struct jsonb_list      members = {0}, keys = {0};

    for (size_t i = SQL_JSON_FIRST; i < call->arg_count; i += 2) {
        if (nulls[i])
            return status_new(o.is_jsonb ? ST_INVALID_PARAMETER_VALUE : ST_NULL_NOT_ALLOWED,
                              "null value not allowed for object key");
        TRY_RETURN(json_add_key(&inner, &keys, type_by_oid(type_of(call, i)), args[i]));
        if (nulls[i + 1] && o.skips_nulls)
            continue;
        TRY_RETURN(jsonb_list_add(call->arena, &members, keys.items[keys.count - 1]));
        TRY_RETURN(json_add_value(&inner, &members, type_by_oid(type_of(call, i + 1)), args[i + 1],
                                  nulls[i + 1]));
    }
    if (o.is_unique)
        TRY_RETURN(json_refuse_duplicates(&inner, keys.items, keys.count, 1));
    TRY_RETURN(json_return_object(&inner, &members, "", out));
    return return_json(call, args, out->s, o.is_jsonb, out);
}

static bool is_of_kind(enum json_test test, enum jsonb_kind kind)
{
    return test == IS_ANY_JSON || test == (kind == JSONB_OBJECT  ? IS_JSON_OBJECT
                                           : kind == JSONB_ARRAY ? IS_JSON_ARRAY
                                                                 : IS_JSON_SCALAR);
}

FN(sql_json_is)
{
    union sql_json_options o = sql_json_options_of(args[SQL_JSON_OPTIONS]);
    slice                  text;
    status                 st;

    if (type_of(call, SQL_JSON_FIRST) == OID_JSONB) {
        out->b = is_of_kind(o.variant, jsonb_kind(args[SQL_JSON_FIRST].s));
        return STATUS_OK;
    }
    TRY_RETURN(take_text(call, args, &text));
    st = o.is_unique ? check_keys(call, text) : json_check(call->context, text, false);
    out->b = st_ok(st) && is_of_kind(o.variant, json_kind(text));
    if (!sql_json_may_catch(st))
        return st;
    st_clear(st);
    return STATUS_OK;
}

/* ---- the table ---- */

#define WITH(how, word, is_strict, ...)                                                            \
    {                                                                                              \
        .name = (word), .kind = FUNCTION_SCALAR, .volatility = (how), .strict = (is_strict),       \
        .effects = EFFECT_INPUT | ((how) == VOLATILITY_STABLE ? WHEN_STABLE : 0), __VA_ARGS__      \
    }
#define BOTH(...)                                                                                  \
    {                                                                                              \
        WITH(VOLATILITY_STABLE, __VA_ARGS__), WITH(VOLATILITY_IMMUTABLE, __VA_ARGS__)              \
    }

enum { WHEN_STABLE = EFFECT_OUTPUT | EFFECT_SETTINGS | EFFECT_TXN_TIME };

static const struct function functions[SQL_JSON_FORM_COUNT][2] = {
    [SQL_JSON_FORMATTED] = BOTH("json", true, .scalar = fn_sql_json_parse),
    [SQL_JSON_OBJECT] = BOTH("json_object", false, .scalar = fn_sql_json_object),
    [SQL_JSON_ARRAY] = BOTH("json_array", false, .scalar = fn_sql_json_array),
    [SQL_JSON_OBJECTAGG] = BOTH("json_objectagg", true, .scalar = fn_sql_json_serialize),
    [SQL_JSON_ARRAYAGG] = BOTH("json_arrayagg", true, .scalar = fn_sql_json_serialize),
    [SQL_JSON_PARSE] = BOTH("json", true, .scalar = fn_sql_json_parse),
    [SQL_JSON_SCALAR] = BOTH("json_scalar", true, .scalar = fn_sql_json_scalar),
    [SQL_JSON_SERIALIZE] = BOTH("json_serialize", true, .scalar = fn_sql_json_serialize),
    [SQL_JSON_IS] = BOTH("is_json", true, .scalar = fn_sql_json_is),
    [SQL_JSON_EXISTS] = BOTH("json_exists", false, .scalar = fn_sql_json_query),
    [SQL_JSON_QUERY] = BOTH("json_query", false, .scalar = fn_sql_json_query),
    [SQL_JSON_VALUE] = BOTH("json_value", false, .scalar = fn_sql_json_query),
    [SQL_JSON_TABLE] = BOTH("json_table", false, .returns_set = true, .result_type = OID_RECORD,
                            .set = fn_set_json_table),
};

const struct function *sql_json_function(enum sql_json_form form, bool is_immutable)
{
    return &functions[form][is_immutable];
}

enum sql_json_form sql_json_form_of(const struct function *f)
{
    enum sql_json_form form = f->oid == 0 ? 0 : SQL_JSON_FORM_COUNT;

    while (form < SQL_JSON_FORM_COUNT && f != &functions[form][0] && f != &functions[form][1])
        form++;
    return form;
}

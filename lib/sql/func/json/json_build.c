/* Building json and jsonb from SQL values: to_json(), the builders and the aggregates (PostgreSQL
 * 15, sections 9.16.1 and 9.21). Most functions implement both types and choose by their result
 * type. The white space of json results matches PostgreSQL's. */
#include "base/sort.h"
#include "sql/func/cast_call.h"
#include "sql/func/json/json.h"
#include "sql/types/container/array.h"
#include "sql/types/datetime/calendar.h"
#include "sql/types/number/numeric.h"
#include "sql/types/container/record.h"
#include "sql/types/datetime/timetz.h"
#include "sql/types/datetime/timezone.h"

/* How the values of a type become JSON. */
enum form {
    FORM_STRING, /* the type's text */
    FORM_TEXT,   /* the same, where the datum is that text */
    FORM_BOOL,
    FORM_NUMBER,
    FORM_DATETIME,
    FORM_JSON, /* this and the following cannot be keys */
    FORM_CAST, /* by its cast to json */
    FORM_ARRAY,
    FORM_RECORD,
};

static enum form form_of(const struct type *t)
{
    switch (t->oid) {
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_BPCHAR:
    case OID_UNKNOWN:
        return FORM_TEXT;
    case OID_BOOL:
        return FORM_BOOL;
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_FLOAT4:
    case OID_FLOAT8:
    case OID_NUMERIC:
        return FORM_NUMBER;
    case OID_DATE:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
        return FORM_DATETIME;
    case OID_JSON:
    case OID_JSONB:
        return FORM_JSON;
    case OID_ANYARRAY:
        return FORM_ARRAY;
    default:
        break;
    }
    if (t->element_oid != 0)
        return FORM_ARRAY;
    if (type_is_record(t->oid))
        return FORM_RECORD;
    return cast_find(t->oid, OID_JSON) != NULL ? FORM_CAST : FORM_STRING;
}

static const struct type *arg_type(const struct fn_call *call, size_t i)
{
    return type_base(type_by_oid(call->arg_types[i]));
}

static bool wants_jsonb(const struct fn_call *call)
{
    return call->fn->result_type == OID_JSONB;
}

/* ---- one value as JSON text ---- */

static void append_offset(int32_t east_s, struct buf *out)
{
    datetime_format_zone(east_s, out);
    if (east_s % 3600 == 0)
        buf_append_cstr(out, ":00");
}

void json_format_datetime(uint32_t type, datum v, int32_t east_s, struct buf *out)
{
    size_t begin = out->size;
    bool   is_bc;
    char  *blank;

    if (type == OID_DATE) {
        datetime_format_date(NULL, v.i, out);
    } else if (type == OID_TIME) {
        datetime_format_time(v.i, out);
    } else if (type == OID_TIMETZ) {
        datetime_format_time(timetz_us(v), out);
        append_offset(-timetz_west_s(v), out);
    } else if (!TIMESTAMP_IS_FINITE(v.i)) {
        datetime_format_timestamp(NULL, v.i, false, out);
    } else {
        datetime_format_timestamp(NULL, v.i + east_s * US_PER_SECOND, false, out);
        if (out->is_lossy)
            return;
        blank = memchr(out->data + begin, ' ', out->size - begin);
        *blank = 'T';
        is_bc = out->data[out->size - 1] == 'C';
        buf_cut(out, out->size - (is_bc ? 3 : 0));
        if (type == OID_TIMESTAMPTZ)
            append_offset(east_s, out);
        buf_append_cstr(out, is_bc ? " BC" : "");
    }
}

/* The text of a scalar, without quotes or escapes. */
static status append_plain(struct fn_call *call, const struct type *t, datum v, struct buf *out)
{
    const struct time_zone *zone = call->context->settings.time_zone;
    bool                    has_offset = t->oid == OID_TIMESTAMPTZ && TIMESTAMP_IS_FINITE(v.i);

    switch (form_of(t)) {
    case FORM_BOOL:
        buf_append_cstr(out, v.b ? "true" : "false");
        return STATUS_OK;
    case FORM_DATETIME:
        sql_record_effects(call->context, has_offset ? EFFECT_SETTINGS : 0);
        json_format_datetime(t->oid, v, has_offset ? time_zone_offset_at(zone, v.i, NULL) : 0, out);
        return STATUS_OK;
    default:
        return t->output(call->context, t, v, out);
    }
}

static status append_value(struct fn_call *call, const struct type *t, datum v, bool null,
                           struct buf *out);

static status append_dimension(struct fn_call *call, struct array_view *array, unsigned dimension,
                               const char *separator, struct buf *out)
{
    buf_put_u8(out, '[');
    for (size_t i = 0; dimension < array->dimensions && i < array->lengths[dimension]; i++) {
        datum v;
        bool  null;

        buf_append_cstr(out, i > 0 ? separator : "");
        if (dimension + 1 < array->dimensions)
            TRY_RETURN(append_dimension(call, array, dimension + 1, ",", out));
        else if (array_next(array, &v, &null))
            TRY_RETURN(append_value(call, type_base(array->element), v, null, out));
        else
            return status_new(ST_CORRUPT, "a stored array is damaged");
    }
    buf_put_u8(out, ']');
    return STATUS_OK;
}

/* Append an array or a record, with `separator` between its top-level items. */
static status append_structure(struct fn_call *call, enum form form, slice v, const char *separator,
                               struct buf *out)
{
    struct array_view  array;
    struct record_view record;
    const char       **names;
    const struct type *t;
    datum              field;
    bool               null;

    TRY_RETURN(sql_check_stack(call->context));
    if (form == FORM_ARRAY) {
        TRY_RETURN(array_open(v, &array));
        return append_dimension(call, &array, 0, separator, out);
    }
    TRY_RETURN(record_open(v, &record));
    TRY_RETURN(record_names(call->context, call->arena, &record, &names));
    buf_put_u8(out, '{');
    for (size_t i = 0; record_next(&record, &t, &field, &null); i++) {
        buf_append_cstr(out, i > 0 ? separator : "");
        json_quote(slice_cstr(names[i]), out);
        buf_put_u8(out, ':');
        TRY_RETURN(append_value(call, type_base(t), field, null, out));
    }
    buf_put_u8(out, '}');
    return STATUS_OK;
}

static status append_by_cast(struct fn_call *call, const struct function *cast,
                             const struct type *t, datum v, struct buf *out)
{
    datum json;
    bool  null;

    TRY_RETURN(cast_call(call, cast, t->oid, v, &json, &null));
    buf_append_slice(out, null ? SLICE_LIT("null") : json.s);
    return STATUS_OK;
}

/* As in PostgreSQL, casts from arrays and composite types are ignored. */
static const struct function *cast_to_json(struct fn_call *call, const struct type *t,
                                           enum form form)
{
    return form == FORM_CAST     ? cast_find(t->oid, OID_JSON)->fn
           : form == FORM_STRING ? cast_of_user(call, t->oid, OID_JSON)
                                 : NULL;
}

/* `t` is not a domain. */
static status append_value(struct fn_call *call, const struct type *t, datum v, bool null,
                           struct buf *out)
{
    struct buf text        SCOPED(buf);
    enum form              form = form_of(t);
    size_t                 begin = out->size;
    const struct function *cast = cast_to_json(call, t, form);

    buf_init_like(&text, out);
    TRY_RETURN(fn_work(call, 32));
    if (null) {
        buf_append_cstr(out, "null");
    } else if (form == FORM_TEXT) {
        json_quote(v.s, out);
    } else if (form == FORM_ARRAY || form == FORM_RECORD) {
        return append_structure(call, form, v.s, ",", out);
    } else if (cast != NULL) {
        return append_by_cast(call, cast, t, v, out);
    } else {
        TRY_RETURN(append_plain(call, t, v, out));
        if (form == FORM_BOOL || form == FORM_JSON || out->is_lossy ||
            (form == FORM_NUMBER && json_is_number(slice_from(buf_slice(out), begin))))
            return STATUS_OK;
        buf_set(&text, slice_from(buf_slice(out), begin)); /* NaN and Infinity are strings too */
        buf_cut(out, begin);
        json_quote(buf_slice(&text), out);
    }
    return STATUS_OK;
}

/* ---- one value as a part of the result ---- */

/* Convert a value to jsonb or JSON text, depending on the call's result type. The result is in the
 * call's arena. */
static status convert(struct fn_call *call, const struct type *t, datum v, bool null, slice *out)
{
    struct arena   *a = call->arena;
    struct buf text SCOPED(buf);

    buf_init_in(&text, a);
    if (wants_jsonb(call) && !null) {
        if (t->oid == OID_JSONB)
            return arena_try_copy(a, v.s, out);
        if (form_of(t) == FORM_TEXT)
            return jsonb_make_string(a, v.s, out);
        if (form_of(t) == FORM_NUMBER && t->datum_kind == DATUM_INT) {
            *out = jsonb_make_number(a, numeric_from_int64(a, v.i));
            return STATUS_OK;
        }
    }
    TRY_RETURN(append_value(call, t, v, null, &text));
    TRY_RETURN(arena_check(a));
    return wants_jsonb(call) ? jsonb_parse(call->context, a, buf_slice(&text), out)
                             : arena_try_copy(a, buf_slice(&text), out);
}

status json_add_value(struct fn_call *call, struct jsonb_list *l, const struct type *t, datum v,
                      bool null)
{
    slice part;

    TRY_RETURN(fn_work(call, 32));
    TRY_RETURN(convert(call, t, v, null, &part));
    return jsonb_list_add(call->arena, l, part);
}

status json_add_key(struct fn_call *call, struct jsonb_list *l, const struct type *t, datum v)
{
    struct buf text SCOPED(buf);
    slice           key;

    buf_init_in(&text, call->arena);
    if (form_of(t) >= FORM_JSON || cast_to_json(call, t, form_of(t)) != NULL)
        return JSON_REFUSE("key value must be scalar, not array, composite, or json");
    if (form_of(t) != FORM_TEXT)
        TRY_RETURN(append_plain(call, t, v, &text));
    TRY_RETURN(arena_try_copy(call->arena, form_of(t) == FORM_TEXT ? v.s : buf_slice(&text), &key));
    return jsonb_list_add(call->arena, l, key);
}

status json_return_object(struct fn_call *call, struct jsonb_list *members, const char *padding,
                          datum *out)
{
    struct buf text SCOPED(buf);

    buf_init_in(&text, call->arena);
    if (wants_jsonb(call))
        return jsonb_make_object(call->arena, members, &out->s);
    buf_put_u8(&text, '{');
    buf_append_cstr(&text, padding);
    for (size_t i = 0; i < members->count; i += 2) {
        buf_append_cstr(&text, i > 0 ? ", " : "");
        json_quote(members->items[i], &text);
        buf_append_cstr(&text, " : ");
        buf_append_slice(&text, members->items[i + 1]);
    }
    buf_append_cstr(&text, padding);
    buf_put_u8(&text, '}');
    return fn_return_text(call, buf_slice(&text), out);
}

status json_return_array(struct fn_call *call, const struct jsonb_list *elements, bool breaks_lines,
                         datum *out)
{
    struct buf text SCOPED(buf);

    buf_init_in(&text, call->arena);
    if (wants_jsonb(call))
        return jsonb_make_array(call->arena, elements, &out->s);
    buf_put_u8(&text, '[');
    for (size_t i = 0; i < elements->count; i++) {
        bool breaks = breaks_lines && !slice_eq_cstr(elements->items[i], "null");

        buf_append_cstr(&text, i == 0 ? "" : breaks ? ", \n " : ", ");
        buf_append_slice(&text, elements->items[i]);
    }
    buf_put_u8(&text, ']');
    return fn_return_text(call, buf_slice(&text), out);
}

/* ---- functions ---- */

/* Also array_to_json() and row_to_json(). */
FN(to_json)
{
    return convert(call, arg_type(call, 0), args[0], false, &out->s);
}

FN(to_json_pretty)
{
    struct buf text SCOPED(buf);

    buf_init_in(&text, call->arena);
    TRY_RETURN(append_structure(call, form_of(arg_type(call, 0)), args[0].s,
                                args[1].b ? ",\n " : ",", &text));
    return fn_return_text(call, buf_slice(&text), out);
}

/* The arguments of a builder, whether they were listed or came as VARIADIC array. */
struct arguments {
    size_t             count;
    const datum       *values;
    const bool        *nulls;
    const struct type *element; /* NULL: each has its own type */
};

static status unpack(struct fn_call *call, slice array, struct array_view *view,
                     struct arguments *out)
{
    datum *values;
    bool  *nulls;

    TRY_RETURN(array_unpack(call->arena, array, view, &values, &nulls));
    *out = (struct arguments){view->count, values, nulls, type_base(view->element)};
    return STATUS_OK;
}

static status take_arguments(struct fn_call *call, const datum *args, const bool *nulls,
                             struct arguments *out, bool *null)
{
    struct array_view view;

    *out = (struct arguments){.count = call->arg_count, .values = args, .nulls = nulls};
    *null = call->variadic_array && nulls[0];
    return call->variadic_array && !*null ? unpack(call, args[0].s, &view, out) : STATUS_OK;
}

static const struct type *type_at_argument(const struct fn_call *call, const struct arguments *in,
                                           size_t i)
{
    return in->element != NULL ? in->element : arg_type(call, i);
}

FN(json_build_array)
{
    struct jsonb_list l = {0};
    struct arguments  in;

    TRY_RETURN(take_arguments(call, args, nulls, &in, null));
    if (*null)
        return STATUS_OK;
    for (size_t i = 0; i < in.count; i++)
        TRY_RETURN(
            json_add_value(call, &l, type_at_argument(call, &in, i), in.values[i], in.nulls[i]));
    return json_return_array(call, &l, false, out);
}

static status null_key_argument(const struct fn_call *call, size_t number)
{
    if (wants_jsonb(call))
        return JSON_REFUSE("argument %zu: key must not be null", number);
    return status_hint(JSON_REFUSE("argument %zu cannot be null", number),
                       "Object keys should be text.");
}

FN(json_build_object)
{
    struct jsonb_list l = {0};
    struct arguments  in;

    TRY_RETURN(take_arguments(call, args, nulls, &in, null));
    if (*null)
        return STATUS_OK;
    if (in.count % 2 != 0)
        return status_hint(JSON_REFUSE("argument list must have even number of elements"),
                           "The arguments of %s() must consist of alternating keys and values.",
                           call->fn->name);
    for (size_t i = 0; i < in.count; i++) {
        const struct type *t = type_at_argument(call, &in, i);

        if (i % 2 != 0)
            TRY_RETURN(json_add_value(call, &l, t, in.values[i], in.nulls[i]));
        else
            TRY_RETURN(in.nulls[i] ? null_key_argument(call, i + 1)
                                   : json_add_key(call, &l, t, in.values[i]));
    }
    return json_return_object(call, &l, "", out);
}

/* Member i has keys[i * step] and values[i * step]. */
static status object_of_texts(struct fn_call *call, const struct arguments *keys,
                              const struct arguments *values, size_t step, datum *out)
{
    struct jsonb_list l = {0};

    for (size_t i = 0; i < keys->count; i += step) {
        if (keys->nulls[i])
            return status_new(ST_NULL_NOT_ALLOWED, "null value not allowed for object key");
        TRY_RETURN(jsonb_list_add(call->arena, &l, keys->values[i].s));
        TRY_RETURN(json_add_value(call, &l, values->element, values->values[i], values->nulls[i]));
    }
    return json_return_object(call, &l, "", out);
}

FN(json_object)
{
    struct array_view view;
    struct arguments  keys, values;

    TRY_RETURN(unpack(call, args[0].s, &view, &keys));
    if (view.dimensions > 2)
        return status_new(ST_ARRAY_SUBSCRIPT, "wrong number of array subscripts");
    if (view.dimensions == 2 && view.lengths[1] != 2)
        return status_new(ST_ARRAY_SUBSCRIPT, "array must have two columns");
    if (view.count % 2 != 0)
        return status_new(ST_ARRAY_SUBSCRIPT, "array must have even number of elements");
    values = keys;
    if (view.count > 0) {
        values.values++;
        values.nulls++;
    }
    return object_of_texts(call, &keys, &values, 2, out);
}

FN(json_object_two_arg)
{
    struct array_view key_view, value_view;
    struct arguments  keys, values;

    TRY_RETURN(unpack(call, args[0].s, &key_view, &keys));
    TRY_RETURN(unpack(call, args[1].s, &value_view, &values));
    if (key_view.dimensions > 1 || key_view.dimensions != value_view.dimensions)
        return status_new(ST_ARRAY_SUBSCRIPT, "wrong number of array subscripts");
    if (keys.count != values.count)
        return status_new(ST_ARRAY_SUBSCRIPT, "mismatched array dimensions");
    return object_of_texts(call, &keys, &values, 1, out);
}

/* ---- aggregates: the state is the list of the finished parts ---- */

static status parts_combine(struct fn_call *call, void *state, const void *other)
{
    const struct jsonb_list *from = other;
    slice                    copy;

    for (size_t i = 0; i < from->count; i++) {
        TRY_RETURN(arena_try_copy(call->arena, from->items[i], &copy));
        TRY_RETURN(jsonb_list_add(call->arena, state, copy));
    }
    return STATUS_OK;
}

static status elements_update(struct fn_call *call, void *state, const datum *args,
                              const bool *nulls)
{
    return json_add_value(call, state, arg_type(call, 0), args[0], nulls[0]);
}

static status elements_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    const struct jsonb_list *l = state;

    *null = l->count == 0;
    return *null ? STATUS_OK
                 : json_return_array(call, l, form_of(arg_type(call, 0)) >= FORM_ARRAY, out);
}

AGGREGATE(json_agg) = {
    .state_size = sizeof(struct jsonb_list),
    .update = elements_update,
    .combine = parts_combine,
    .finish = elements_finish,
};

static status members_update(struct fn_call *call, void *state, const datum *args,
                             const bool *nulls)
{
    if (nulls[0])
        return JSON_REFUSE("field name must not be null");
    TRY_RETURN(json_add_key(call, state, arg_type(call, 0), args[0]));
    return json_add_value(call, state, arg_type(call, 1), args[1], nulls[1]);
}

static status members_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    struct jsonb_list *l = state;

    *null = l->count == 0;
    return *null ? STATUS_OK : json_return_object(call, l, " ", out);
}

AGGREGATE(json_object_agg) = {
    .state_size = sizeof(struct jsonb_list),
    .update = members_update,
    .combine = parts_combine,
    .finish = members_finish,
};

/* ---- the strict and unique aggregates ----
 *
 * An empty part stands for a null that a strict aggregate skips. Such a row still makes the result
 * non-null, and its key must still be unique. */

/* Copy the elements (`step` 1) or members (`step` 2) that are not skipped. */
static status without_skipped(struct fn_call *call, const struct jsonb_list *all, size_t step,
                              struct jsonb_list *out)
{
    for (size_t i = 0; i < all->count; i++) {
        TRY_RETURN(fn_work(call, 1));
        if (all->items[i - i % step + step - 1].size > 0)
            TRY_RETURN(jsonb_list_add(call->arena, out, all->items[i]));
    }
    return STATUS_OK;
}

static status strict_elements_update(struct fn_call *call, void *state, const datum *args,
                                     const bool *nulls)
{
    return nulls[0] ? jsonb_list_add(call->arena, state, SLICE_EMPTY)
                    : elements_update(call, state, args, nulls);
}

static status strict_elements_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    const struct jsonb_list *all = state;
    struct jsonb_list        kept = {0};

    *null = all->count == 0;
    TRY_RETURN(without_skipped(call, all, 1, &kept));
    return *null ? STATUS_OK
                 : json_return_array(call, &kept, form_of(arg_type(call, 0)) >= FORM_ARRAY, out);
}

AGGREGATE(json_agg_strict) = {
    .state_size = sizeof(struct jsonb_list),
    .update = strict_elements_update,
    .combine = parts_combine,
    .finish = strict_elements_finish,
};

static status strict_members_update(struct fn_call *call, void *state, const datum *args,
                                    const bool *nulls)
{
    if (nulls[0] || !nulls[1])
        return members_update(call, state, args, nulls);
    TRY_RETURN(json_add_key(call, state, arg_type(call, 0), args[0]));
    return jsonb_list_add(call->arena, state, SLICE_EMPTY);
}

static status strict_members_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    const struct jsonb_list *all = state;
    struct jsonb_list        kept = {0};

    *null = all->count == 0;
    TRY_RETURN(without_skipped(call, all, 2, &kept));
    return *null ? STATUS_OK : json_return_object(call, &kept, " ", out);
}

static status duplicate_key(const struct fn_call *call, slice key)
{
    struct buf text SCOPED(buf);

    buf_init_in(&text, call->arena);
    if (!wants_jsonb(call)) {
        buf_append_cstr(&text, ": ");
        json_quote(key, &text);
    }
    return status_show_as(
        status_new(ST_DATA_EXCEPTION, "duplicate JSON object key value%s", buf_cstr(&text)),
        "22030");
}

status json_refuse_duplicates(struct fn_call *call, const slice *items, size_t count, size_t step)
{
    struct jsonb_list keys = {0};

    for (size_t i = 0; i < count; i += step) {
        TRY_RETURN(fn_work(call, 1));
        TRY_RETURN(jsonb_list_add(call->arena, &keys, items[i]));
    }
    TRY_RETURN(sort_yielding(call->arena, keys.items, keys.count, sizeof *keys.items,
                             sort_compare_slice, NULL));
    for (size_t i = 1; i < keys.count; i++) {
        TRY_RETURN(fn_work(call, 1));
        if (slice_eq(keys.items[i - 1], keys.items[i]))
            return duplicate_key(call, keys.items[i]);
    }
    return STATUS_OK;
}

static status unique_members_finish(struct fn_call *call, void *state, datum *out, bool *null)
{
    const struct jsonb_list *all = state;

    TRY_RETURN(json_refuse_duplicates(call, all->items, all->count, 2));
    return strict_members_finish(call, state, out, null);
}

AGGREGATE(json_object_agg_strict) = {
    .state_size = sizeof(struct jsonb_list),
    .update = strict_members_update,
    .combine = parts_combine,
    .finish = strict_members_finish,
};

AGGREGATE(json_object_agg_unique) = {
    .state_size = sizeof(struct jsonb_list),
    .update = members_update,
    .combine = parts_combine,
    .finish = unique_members_finish,
};

AGGREGATE(json_object_agg_unique_strict) = {
    .state_size = sizeof(struct jsonb_list),
    .update = strict_members_update,
    .combine = parts_combine,
    .finish = unique_members_finish,
};

/* Functions that return a modified copy of a jsonb value (PostgreSQL 15, sections 8.14.5 and
 * 9.16.1). Only the containers on the path to the change are rebuilt; the other parts are copied as
 * bytes. */
#include "sql/func/json/json.h"
#include "sql/types/container/array.h"
#include "sql/func/container/value_set.h"

static status make_like(struct fn_call *call, const struct jsonb_view *v, struct jsonb_list *l,
                        slice *out)
{
    return v->is_object ? jsonb_make_object(call->arena, l, out)
                        : jsonb_make_array(call->arena, l, out);
}

/* One change of a container. */
struct splice {
    size_t position; /* beyond the end of an array: nulls fill the gap */
    bool   removes;  /* remove the item at the position */
    slice  key;      /* of the new value in an object */
    slice  value;    /* inserted at the position, unless empty */
};

static status apply(struct fn_call *call, const struct jsonb_view *v, struct splice s, slice *out)
{
    struct arena     *a = call->arena;
    struct jsonb_list l = {0};

    if (s.position > JSONB_SIZE_MAX / 5) /* each null needs a tag and an end offset */
        return status_too_large("jsonb value", (uint64_t)s.position * 5, JSONB_SIZE_MAX);
    TRY_RETURN(jsonb_list_add_range(a, &l, v, 0, MIN(s.position, v->count)));
    for (size_t i = v->count; i < s.position; i++)
        TRY_RETURN(jsonb_list_add(a, &l, JSONB_NULL_VALUE));
    if (s.value.size > 0 && v->is_object)
        TRY_RETURN(jsonb_list_add(a, &l, s.key));
    if (s.value.size > 0)
        TRY_RETURN(jsonb_list_add(a, &l, s.value));
    TRY_RETURN(jsonb_list_add_range(a, &l, v, s.position + s.removes, v->count));
    return make_like(call, v, &l, out);
}

/* ---- at a path ---- */

enum action { REPLACE, SET, INSERT_BEFORE, INSERT_AFTER, DELETE, ASSIGN };

struct edit {
    struct fn_call *call;
    enum action     action;
    slice           value;
    datum          *steps;
    bool           *step_nulls;
    size_t          step_count;
};

static status edit_at(const struct edit *e, slice v, size_t level, slice *out);

static status cannot_replace(void)
{
    return JSON_REFUSE("cannot replace existing key");
}

/* Wrap an assigned value in new containers for the path steps from `level` on. */
static status make_path(const struct edit *e, size_t level, slice *out)
{
    *out = e->value;
    for (size_t i = e->step_count; i-- > level;) {
        struct splice     s = {.key = e->steps[i].s, .value = *out};
        int32_t           position = 0;
        struct jsonb_view empty = {.is_object = !json_step_position(s.key, &position)};

        s.position = (size_t)MAX(position, 0);
        TRY_RETURN(apply(e->call, &empty, s, out));
        TRY_RETURN(fn_work(e->call, out->size));
    }
    return STATUS_OK;
}

/* The step does not exist; it would be at `position`. */
static status edit_missing(const struct edit *e, const struct jsonb_view *v, size_t level,
                           size_t position, slice *out)
{
    struct splice s = {.position = position, .key = e->steps[level].s};

    if (e->action == REPLACE || e->action == DELETE ||
        (e->action != ASSIGN && level + 1 < e->step_count))
        return STATUS_OK;
    TRY_RETURN(make_path(e, level + 1, &s.value));
    return apply(e->call, v, s, out);
}

static status edit_existing(const struct edit *e, const struct jsonb_view *v, size_t level,
                            size_t position, slice *out)
{
    struct splice s = {
        .position = position, .removes = true, .key = e->steps[level].s, .value = e->value};

    if (level + 1 < e->step_count) {
        TRY_RETURN(edit_at(e, jsonb_at(v, position), level + 1, &s.value));
    } else if (e->action == INSERT_BEFORE || e->action == INSERT_AFTER) {
        if (v->is_object)
            return status_hint(cannot_replace(),
                               "Try using the function jsonb_set to replace key value.");
        s.removes = false;
        s.position += e->action == INSERT_AFTER;
    }
    return apply(e->call, v, s, out);
}

static status edit_array(const struct edit *e, const struct jsonb_view *v, size_t level, slice *out)
{
    int64_t count = (int64_t)v->count, position;
    int32_t written;

    if (!json_step_position(e->steps[level].s, &written))
        return status_new(ST_INVALID_TEXT,
                          "path element at position %zu is not an integer: \"%.*s\"", level + 1,
                          SLICE_FMT(e->steps[level].s));
    position = written < 0 ? written + count : written;
    if (position >= 0 && position < count)
        return edit_existing(e, v, level, (size_t)position, out);
    if (e->action != ASSIGN)
        return edit_missing(e, v, level, position < 0 ? 0 : v->count, out);
    if (position < 0)
        return JSON_REFUSE("path element at position %zu is out of range: %d", level + 1, written);
    return edit_missing(e, v, level, (size_t)position, out);
}

static status edit_at(const struct edit *e, slice v, size_t level, slice *out)
{
    struct jsonb_view view = jsonb_open(v);
    size_t            position;

    *out = v;
    TRY_RETURN(sql_check_stack(e->call->context));
    if (e->step_nulls[level])
        return status_new(ST_NULL_NOT_ALLOWED, "path element at position %zu is null", level + 1);
    if (jsonb_is_scalar(v))
        return e->action != ASSIGN
                   ? STATUS_OK
                   : status_detail(
                         cannot_replace(),
                         "The path assumes key is a composite object, but it is a scalar value.");
    if (!view.is_object)
        return edit_array(e, &view, level, out);
    if (jsonb_find(&view, e->steps[level].s, &position))
        return edit_existing(e, &view, level, position, out);
    return edit_missing(e, &view, level, position, out);
}

static status unpack_texts(struct fn_call *call, slice array, datum **texts, bool **nulls,
                           size_t *count)
{
    struct array_view view;

    TRY_RETURN(array_unpack(call->arena, array, &view, texts, nulls));
    *count = view.count;
    return view.dimensions > 1 ? status_new(ST_ARRAY_SUBSCRIPT, "wrong number of array subscripts")
                               : STATUS_OK;
}

/* args: the document and the path. */
static status edit_path(struct fn_call *call, const datum *args, enum action action, slice value,
                        datum *out)
{
    struct edit e = {.call = call, .action = action, .value = value};
    slice       v = args[0].s;

    TRY_RETURN(unpack_texts(call, args[1].s, &e.steps, &e.step_nulls, &e.step_count));
    if (jsonb_is_scalar(v))
        return JSON_REFUSE("cannot %s path in scalar", action == DELETE ? "delete" : "set");
    out->s = v;
    if (e.step_count == 0 || ((action == DELETE || action == REPLACE) && jsonb_open(v).count == 0))
        return STATUS_OK;
    return edit_at(&e, v, 0, &out->s);
}

FN(jsonb_set)
{
    return edit_path(call, args, args[3].b ? SET : REPLACE, args[2].s, out);
}

FN(jsonb_insert)
{
    return edit_path(call, args, args[3].b ? INSERT_AFTER : INSERT_BEFORE, args[2].s, out);
}

FN(jsonb_delete_path)
{
    return edit_path(call, args, DELETE, SLICE_EMPTY, out);
}

static status null_value_error(void)
{
    status st = status_new(ST_NULL_NOT_ALLOWED, "JSON value must not be null");

    st = status_detail(st,
                       "Exception was raised because null_value_treatment is \"raise_exception\".");
    return status_hint(st, "To avoid, either change the null_value_treatment argument or ensure "
                           "that an SQL NULL is not passed.");
}

FN(jsonb_set_lax)
{
    slice treatment = nulls[4] ? SLICE_EMPTY : args[4].s;

    *null = nulls[0] || nulls[1] || nulls[3];
    if (*null)
        return STATUS_OK;
    if ((!nulls[2] && !nulls[4]) || slice_eq_cstr(treatment, "use_json_null"))
        return edit_path(call, args, args[3].b ? SET : REPLACE,
                         nulls[2] ? JSONB_NULL_VALUE : args[2].s, out);
    if (slice_eq_cstr(treatment, "delete_key"))
        return edit_path(call, args, DELETE, SLICE_EMPTY, out);
    if (slice_eq_cstr(treatment, "raise_exception"))
        return null_value_error();
    *out = args[0];
    if (slice_eq_cstr(treatment, "return_target"))
        return STATUS_OK;
    return JSON_REFUSE("null_value_treatment must be \"delete_key\", \"return_target\", "
                       "\"use_json_null\", or \"raise_exception\"");
}

/* v[a][b] = value. args: v, the subscripts as texts, whether the first is an integer, the value. */
FN(jsonb_subscript_assign)
{
    struct edit e = {
        .call = call, .action = ASSIGN, .value = nulls[3] ? JSONB_NULL_VALUE : args[3].s};
    slice v = !nulls[0]                ? args[0].s
              : !nulls[2] && args[2].b ? JSONB_EMPTY_ARRAY
                                       : JSONB_EMPTY_OBJECT;
    bool  has_null = nulls[1];

    if (!has_null)
        TRY_RETURN(unpack_texts(call, args[1].s, &e.steps, &e.step_nulls, &e.step_count));
    for (size_t i = 0; i < e.step_count; i++)
        has_null |= e.step_nulls[i];
    if (has_null || e.step_count == 0)
        return status_new(ST_NULL_NOT_ALLOWED, "jsonb subscript in assignment must not be null");
    return edit_at(&e, v, 0, &out->s);
}

/* ---- at the top level ---- */

FN(jsonb_concat)
{
    struct jsonb_view views[] = {jsonb_open(args[0].s), jsonb_open(args[1].s)};
    struct jsonb_list l = {0};
    bool              merges = views[0].is_object && views[1].is_object;

    for (size_t i = 0; i < 2; i++) {
        if (merges || jsonb_kind(args[i].s) == JSONB_ARRAY)
            TRY_RETURN(jsonb_list_add_range(call->arena, &l, &views[i], 0, views[i].count));
        else
            TRY_RETURN(jsonb_list_add(call->arena, &l, args[i].s));
    }
    return merges ? jsonb_make_object(call->arena, &l, &out->s)
                  : jsonb_make_array(call->arena, &l, &out->s);
}

/* Remove the members whose key is one of the texts, or the elements that equal one. */
static status delete_texts(struct fn_call *call, slice v, const datum *texts, const bool *nulls,
                           size_t count, datum *out)
{
    struct jsonb_view view = jsonb_open(v);
    struct jsonb_list l = {0};
    struct value_set  names;

    if (jsonb_is_scalar(v))
        return JSON_REFUSE("cannot delete from scalar");
    TRY_RETURN(value_set_init(call, type_by_oid(OID_TEXT), count, &names));
    for (size_t k = 0; k < count; k++)
        if (!nulls[k])
            TRY_RETURN(value_set_add(call, &names, texts[k]));
    for (size_t i = 0; i < view.count; i++) {
        slice name = view.is_object ? jsonb_key_at(&view, i) : jsonb_string(jsonb_at(&view, i));
        bool  is_named = view.is_object || jsonb_kind(jsonb_at(&view, i)) == JSONB_STRING;

        TRY_RETURN(fn_work(call, 8));
        if (!is_named || !value_set_has(&names, (datum){.s = name}))
            TRY_RETURN(jsonb_list_add_range(call->arena, &l, &view, i, i + 1));
    }
    return make_like(call, &view, &l, &out->s);
}

FN(jsonb_delete)
{
    return delete_texts(call, args[0].s, &args[1], &(bool){false}, 1, out);
}

FN(jsonb_delete_array)
{
    datum *texts;
    bool  *text_nulls;
    size_t count;

    TRY_RETURN(unpack_texts(call, args[1].s, &texts, &text_nulls, &count));
    return delete_texts(call, args[0].s, texts, text_nulls, count, out);
}

FN(jsonb_delete_idx)
{
    struct jsonb_view view = jsonb_open(args[0].s);
    int64_t           position = args[1].i + (args[1].i < 0 ? (int64_t)view.count : 0);

    if (jsonb_is_scalar(args[0].s))
        return JSON_REFUSE("cannot delete from scalar");
    if (view.is_object)
        return JSON_REFUSE("cannot delete from object using integer index");
    *out = args[0];
    if (position < 0 || (size_t)position >= view.count)
        return STATUS_OK;
    return apply(call, &view, (struct splice){.position = (size_t)position, .removes = true},
                 &out->s);
}

static status strip_nulls(struct fn_call *call, slice v, bool in_arrays, slice *out)
{
    struct jsonb_view view = jsonb_open(v);
    struct jsonb_list l = {0};
    bool              is_changed = false;

    TRY_RETURN(sql_check_stack(call->context));
    for (size_t i = 0; i < view.count; i++) {
        slice part = jsonb_at(&view, i), *kept;

        TRY_RETURN(fn_work(call, 8));
        if ((view.is_object || in_arrays) && jsonb_kind(part) == JSONB_NULL) {
            is_changed = true;
            continue;
        }
        TRY_RETURN(jsonb_list_add_range(call->arena, &l, &view, i, i + 1));
        kept = &l.items[l.count - 1];
        if (!jsonb_is_scalar(part))
            TRY_RETURN(strip_nulls(call, part, in_arrays, kept));
        is_changed |= kept->data != part.data;
    }
    *out = v;
    return is_changed ? make_like(call, &view, &l, out) : STATUS_OK;
}

FN(jsonb_strip_nulls)
{
    bool in_arrays = call->arg_count > 1 && args[1].b && !jsonb_is_scalar(args[0].s);

    return strip_nulls(call, args[0].s, in_arrays, &out->s);
}

/* Rows from JSON objects: json_populate_record(), json_to_record(), their forms for sets, and the
 * same for jsonb (PostgreSQL 15, table 9.47). */
#include "sql/func/json/json.h"
#include "sql/types/container/array.h"
#include "sql/types/container/record.h"
#include "sql/types/user.h"

/* A cache of the composite types that a call site has used. */
struct known_shape {
    uint32_t                   type;
    const struct record_shape *shape;
    struct known_shape        *next;
};

/* A value under construction, or the value that it replaces. */
struct field {
    datum value;
    bool  is_null;
};

/* ---- json and jsonb alike: a document is a slice of the call's type ---- */

static bool reads_jsonb(const struct fn_call *call)
{
    return call->fn->arg_types[call->fn->arg_count > 1] == OID_JSONB;
}

static enum jsonb_kind kind_of(const struct fn_call *call, slice doc)
{
    return reads_jsonb(call) ? jsonb_kind(doc) : json_kind(doc);
}

/* List the elements, or the alternating keys and values. */
static status list_parts(struct fn_call *call, struct arena *a, slice doc, struct jsonb_list *out)
{
    struct jsonb_view  view;
    struct json_reader r;
    struct json_item   item;
    enum json_event    first;
    status             st;

    *out = (struct jsonb_list){0};
    if (reads_jsonb(call)) {
        view = jsonb_open(doc);
        return jsonb_list_add_range(a, out, &view, 0, view.count);
    }
    json_reader_init(&r, call->context, doc, true);
    TRY_RETURN(json_read(&r, &first));
    while (st_ok(st = json_read_item(&r, &item))) {
        if (first == JSON_OPEN_OBJECT) {
            TRY_RETURN(json_unquoted(a, item.key, &item.key));
            TRY_RETURN(jsonb_list_add(a, out, item.key));
        }
        TRY_RETURN(jsonb_list_add(a, out, item.value));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* The text for the input function of `t`. A string is unquoted, unless `t` is itself a JSON
 * type. */
static status text_for(struct fn_call *call, const struct type *t, slice doc, slice *out)
{
    struct buf text SCOPED(buf);
    bool            keeps_quotes = t->oid == OID_JSON || t->oid == OID_JSONB;

    buf_init_in(&text, call->arena);
    *out = doc;
    if (kind_of(call, doc) != JSONB_STRING)
        return reads_jsonb(call) ? jsonb_to_text(call->context, call->arena, doc, out) : STATUS_OK;
    if (reads_jsonb(call))
        *out = jsonb_string(doc);
    else
        TRY_RETURN(json_unquoted(call->arena, doc, out));
    if (!keeps_quotes)
        return STATUS_OK;
    json_quote(*out, &text);
    return arena_try_copy(call->arena, buf_slice(&text), out);
}

/* ---- arrays ---- */

/* The target type of a part of a document. */
struct target {
    const struct type *type;
    int32_t            typmod;
    const char        *key; /* for errors; NULL at the top */
};

static status populate(struct fn_call *call, struct target to, slice doc, struct field *f);

struct array_maker {
    struct fn_call *call;
    struct target   element;
    unsigned        dimensions; /* 0 until the first element, or the first empty array, is found */
    size_t          lengths[ARRAY_DIMENSIONS_MAX], path[ARRAY_DIMENSIONS_MAX];
    unsigned        measured; /* how many of `lengths` are known */
    datum          *values;
    bool           *nulls;
    size_t          count, values_capacity, nulls_capacity;
};

static status array_expected(const struct array_maker *m, unsigned dimension)
{
    struct buf path SCOPED(buf);
    status          st = status_new(ST_INVALID_TEXT, "expected JSON array");

    buf_init(&path, NULL);
    if (dimension == 0)
        return status_hint(st, "See the value of key \"%s\".", m->element.key);
    for (unsigned i = 0; i < dimension; i++)
        buf_printf(&path, "[%zu]", m->path[i]);
    return status_hint(st, "See the array element %s of key \"%s\".", buf_cstr(&path),
                       m->element.key);
}

static status add_element(struct array_maker *m, slice doc)
{
    struct field f = {.is_null = true};

    TRY_RETURN(populate(m->call, m->element, doc, &f));
    ARENA_GROW(m->call->arena, m->values, m->count, m->values_capacity);
    ARENA_GROW(m->call->arena, m->nulls, m->count, m->nulls_capacity);
    m->values[m->count] = f.value;
    m->nulls[m->count++] = f.is_null;
    return arena_check(m->call->arena);
}

static status add_dimension(struct array_maker *m, slice doc, unsigned dimension)
{
    struct jsonb_list parts;

    if (kind_of(m->call, doc) != JSONB_ARRAY)
        return array_expected(m, dimension);
    if (dimension == ARRAY_DIMENSIONS_MAX)
        return status_new(ST_LIMIT_EXCEEDED,
                          "number of array dimensions (%d) exceeds the maximum allowed (%d)",
                          ARRAY_DIMENSIONS_MAX + 1, ARRAY_DIMENSIONS_MAX);
    TRY_RETURN(list_parts(m->call, m->call->arena, doc, &parts));
    if (m->measured == dimension)
        m->lengths[m->measured++] = parts.count;
    if (m->dimensions == 0 && (parts.count == 0 || kind_of(m->call, parts.items[0]) != JSONB_ARRAY))
        m->dimensions = dimension + 1;
    for (size_t i = 0; i < parts.count; i++) {
        m->path[dimension] = i;
        TRY_RETURN(m->dimensions == dimension + 1
                       ? add_element(m, parts.items[i])
                       : add_dimension(m, parts.items[i], dimension + 1));
    }
    if (parts.count == m->lengths[dimension])
        return STATUS_OK;
    return status_detail(status_new(ST_INVALID_TEXT, "malformed JSON array"),
                         "Multidimensional arrays must have sub-arrays with matching dimensions.");
}

static status populate_array(struct fn_call *call, struct target to, slice doc, slice *out)
{
    static const int32_t lower[ARRAY_DIMENSIONS_MAX] = {1, 1, 1, 1, 1, 1};
    struct array_maker   m = {.call = call, .element = to};

    m.element.type = type_by_oid(to.type->element_oid);
    TRY_RETURN(add_dimension(&m, doc, 0));
    return array_build_shaped(call->arena, m.element.type, m.dimensions, m.lengths, lower, m.values,
                              m.nulls, out);
}

/* ---- records ---- */

static status shape_of_type(struct fn_call *call, uint32_t type, const struct record_shape **out)
{
    struct known_shape *k = call->state;

    while (k != NULL && k->type != type)
        k = k->next;
    if (k == NULL) {
        k = ARENA_NEW(call->call_arena, struct known_shape);
        TRY_RETURN(record_shape_of(call->context, call->call_arena, type, &k->shape));
        k->type = type;
        k->next = call->state;
        call->state = k;
    }
    *out = k->shape;
    return STATUS_OK;
}

static status shape_of_value(struct fn_call *call, slice record, const struct record_shape **out)
{
    struct record_shape *s = ARENA_NEW(call->arena, struct record_shape);
    struct record_view   view;
    const struct type   *t;
    struct field         f;

    TRY_RETURN(record_open(record, &view));
    TRY_RETURN(record_names(call->context, call->arena, &view, &s->names));
    s->type = view.type;
    s->types = ARENA_ARRAY(call->arena, uint32_t, view.count);
    s->typmods = ARENA_ARRAY(call->arena, int32_t, view.count);
    for (; record_next(&view, &t, &f.value, &f.is_null); s->count++) {
        s->types[s->count] = t->oid;
        s->typmods[s->count] = -1;
    }
    *out = s;
    return STATUS_OK;
}

/* Determine the fields of a record of type `t` that replaces `base`. */
static status shape_for(struct fn_call *call, const struct type *t, const struct field *base,
                        const struct record_shape **out)
{
    *out = call->result_shape;
    if (t->oid != OID_RECORD)
        TRY_RETURN(shape_of_type(call, t->oid, out));
    else if (!base->is_null)
        TRY_RETURN(shape_of_value(call, base->value.s, out));
    if (*out != NULL)
        return STATUS_OK;
    return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "could not determine row type for result of %s", call->fn->name),
                       "Provide a non-null record argument, or call the function in the FROM "
                       "clause using a column definition list.");
}

/* The last member of that name; empty when there is none. */
static slice find_member(const struct jsonb_list *members, const char *name)
{
    slice key = slice_cstr(name);

    for (size_t i = members->count; i > 0; i -= 2) {
        if (slice_eq(members->items[i - 2], key))
            return members->items[i - 1];
    }
    return SLICE_EMPTY;
}

static status populate_record(struct fn_call *call, const struct type *t, slice doc,
                              struct field *f)
{
    const struct record_shape *shape;
    struct record_view         base = {0};
    struct jsonb_list          members;
    datum                     *values;
    bool                      *nulls;

    TRY_RETURN(shape_for(call, t, f, &shape));
    if (kind_of(call, doc) != JSONB_OBJECT)
        return JSON_REFUSE("cannot call populate_composite on %s",
                           kind_of(call, doc) == JSONB_ARRAY ? "an array" : "a scalar");
    TRY_RETURN(list_parts(call, call->arena, doc, &members));
    if (!f->is_null)
        TRY_RETURN(record_open(f->value.s, &base));
    values = ARENA_ARRAY(call->arena, datum, shape->count);
    nulls = ARENA_ARRAY(call->arena, bool, shape->count);
    for (size_t i = 0; i < shape->count; i++) {
        struct target      to = {type_by_oid(shape->types[i]), shape->typmods[i], shape->names[i]};
        slice              member = find_member(&members, to.key);
        struct field       field = {0};
        const struct type *had = NULL;

        if (!record_next(&base, &had, &field.value, &field.is_null) || had != to.type)
            field.is_null = true;
        TRY_RETURN(fn_work(call, members.count));
        if (member.size > 0 || f->is_null)
            TRY_RETURN(populate(call, to, member, &field));
        values[i] = field.value;
        nulls[i] = field.is_null;
    }
    f->is_null = false;
    return record_build_shaped(call->arena, shape, values, nulls, &f->value.s);
}

/* An empty `doc` means a missing value. On entry *f is the base value, which supplies the fields
 * that an object does not name. */
static status populate(struct fn_call *call, struct target to, slice doc, struct field *f)
{
    const struct type *declared = to.type;
    enum jsonb_kind    kind = kind_of(call, doc);
    slice              text;

    TRY_RETURN(sql_check_stack(call->context));
    TRY_RETURN(fn_work(call, 64));
    to.type = type_base(declared);
    to.typmod = to.type != declared ? declared->base_typmod : to.typmod;
    if (kind == JSONB_NULL) {
        f->is_null = true;
    } else if (kind != JSONB_STRING && type_is_record(to.type->oid)) {
        TRY_RETURN(populate_record(call, to.type, doc, f));
    } else if (kind != JSONB_STRING && to.type->element_oid != 0) {
        TRY_RETURN(populate_array(call, to, doc, &f->value.s));
        f->is_null = false;
    } else if (to.type->oid == OID_JSONB && reads_jsonb(call)) {
        *f = (struct field){.value.s = doc};
    } else {
        TRY_RETURN(text_for(call, to.type, doc, &text));
        TRY_RETURN(arena_try_copy(call->arena, text, &text));
        TRY_RETURN(to.type->input(call->context, call->arena, to.type, text, to.typmod, &f->value));
        f->is_null = false;
    }
    return domain_check(call->context, declared, f->value, f->is_null);
}

status json_populate_value(const struct fn_call *call, uint32_t type, int32_t typmod, slice jsonb,
                           datum *out, bool *null)
{
    static const uint32_t        from = OID_JSONB;
    static const struct function reader = {
        .name = "json_query", .arg_count = 1, .arg_types = &from};
    struct fn_call inner = {
        .context = call->context, .fn = &reader, .arena = call->arena, .call_arena = call->arena};
    struct field f = {.is_null = true};

    TRY_RETURN(populate(&inner, (struct target){type_by_oid(type), typmod, "value"}, jsonb, &f));
    *out = f.value;
    *null = f.is_null;
    return STATUS_OK;
}

/* ---- functions ---- */

static status return_row(struct fn_call *call, struct field base, slice doc, datum *out)
{
    const struct type *t = type_by_oid(call->result_type);

    TRY_RETURN(populate_record(call, type_base(t), doc, &base));
    *out = base.value;
    return domain_check(call->context, t, *out, false);
}

static status check_base_type(const struct fn_call *call)
{
    if (type_is_record(type_base_oid(call->result_type)))
        return STATUS_OK;
    return status_new(ST_DATATYPE_MISMATCH, "first argument of %s must be a row type",
                      call->fn->name);
}

FN(json_populate_record)
{
    TRY_RETURN(check_base_type(call));
    if (!nulls[1])
        return return_row(call, (struct field){args[0], nulls[0]}, args[1].s, out);
    *out = args[0];
    *null = nulls[0];
    return STATUS_OK;
}

FN(json_to_record)
{
    return return_row(call, (struct field){.is_null = true}, args[0].s, out);
}

struct rows_left {
    struct jsonb_list objects;
    size_t            next;
};

static status next_row(struct fn_call *call, void **cursor, struct field base, slice doc,
                       datum *out)
{
    struct rows_left          *rows = *cursor;
    const struct record_shape *shape;

    if (rows == NULL) {
        TRY_RETURN(shape_for(call, type_base(type_by_oid(call->result_type)), &base, &shape));
        if (kind_of(call, doc) != JSONB_ARRAY)
            return JSON_REFUSE("cannot call %s on %s", call->fn->name,
                               reads_jsonb(call)                    ? "a non-array"
                               : kind_of(call, doc) == JSONB_OBJECT ? "an object"
                                                                    : "a scalar");
        *cursor = rows = ARENA_NEW(call->call_arena, struct rows_left);
        TRY_RETURN(list_parts(call, call->call_arena, doc, &rows->objects));
    }
    if (rows->next == rows->objects.count)
        return STATUS_NO_DATA;
    doc = rows->objects.items[rows->next++];
    if (kind_of(call, doc) != JSONB_OBJECT)
        return JSON_REFUSE("argument of %s must be an array of objects", call->fn->name);
    return return_row(call, base, doc, out);
}

FN_SET(json_populate_recordset)
{
    TRY_RETURN(check_base_type(call));
    return nulls[1] ? STATUS_NO_DATA
                    : next_row(call, cursor, (struct field){args[0], nulls[0]}, args[1].s, out);
}

FN_SET(json_to_recordset)
{
    return nulls[0] ? STATUS_NO_DATA
                    : next_row(call, cursor, (struct field){.is_null = true}, args[0].s, out);
}

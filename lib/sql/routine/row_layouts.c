#include "sql/routine/row_layouts.h"

#include <string.h>

#include "sql/catalog/types.h"
#include "sql/types/array.h"
#include "sql/types/range.h"

static const struct record_shape *find(const struct row_layouts *list, uint32_t type)
{
    while (list != NULL && list->shape->type != type)
        list = list->next;
    return list != NULL ? list->shape : NULL;
}

/* NULL: the type contains no rows, or was dropped. */
static const struct type *container_of_rows(uint32_t type)
{
    const struct type *t = type_may_hold_rows(type) ? type_by_oid(type) : NULL;

    return t != NULL ? type_base(t) : NULL;
}

/* ---- recording ---- */

status row_layouts_add_type(struct sql_context *c, struct arena *a, uint32_t type,
                            const struct row_layouts **list)
{
    const struct type         *t = container_of_rows(type);
    const struct record_shape *shape;
    struct row_layouts        *entry;
    status                     st;

    if (t == NULL || find(*list, t->oid) != NULL)
        return STATUS_OK;
    TRY_RETURN(sql_check_stack(c));
    if (t->kind != TYPE_COMPOSITE)
        return row_layouts_add_type(c, a, t->element_oid != 0 ? t->element_oid : t->subtype_oid,
                                    list);
    st = record_shape_of(c, a, t->oid, &shape);
    if (status_code(st) == ST_UNDEFINED_OBJECT ||
        (st_ok(st) && shape == NULL)) { /* it was dropped */
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    entry = ARENA_NEW(a, struct row_layouts);
    *entry = (struct row_layouts){shape, *list};
    *list = entry;
    for (size_t i = 0; i < shape->count; i++)
        TRY_RETURN(row_layouts_add_type(c, a, shape->types[i], list));
    return sql_turn(c);
}

status row_layouts_add(struct sql_context *c, struct arena *a, struct value v,
                       const struct row_layouts **list)
{
    struct record_view row;
    struct array_view  array;
    struct value       part = {.type = OID_RECORD};

    if (v.null || (v.type != OID_RECORD && v.type != OID_RECORD_ARRAY))
        return row_layouts_add_type(c, a, v.type, list);
    TRY_RETURN(sql_check_stack(c));
    if (v.type == OID_RECORD_ARRAY) {
        TRY_RETURN(array_open(v.datum.s, &array));
        while (array_next(&array, &part.datum, &part.null))
            TRY_RETURN(row_layouts_add(c, a, part, list));
        return STATUS_OK;
    }
    TRY_RETURN(record_open(v.datum.s, &row));
    if (row.type != OID_RECORD)
        return row_layouts_add_type(c, a, row.type, list);
    for (const struct type *t; record_next(&row, &t, &part.datum, &part.null);) {
        part.type = t->oid;
        if (type_may_hold_rows(part.type))
            TRY_RETURN(row_layouts_add(c, a, part, list));
    }
    return sql_turn(c);
}

/* ---- converting ---- */

struct conversion {
    struct frame             *f;
    struct arena             *a;
    const struct row_layouts *before, *now;
    bool                      is_recent;
};

static status convert(const struct conversion *x, uint32_t type, datum *v);

/* `shape` may be NULL. */
static bool fits(struct record_view row, const struct record_shape *shape)
{
    const struct type *t;
    bool               is_same = shape != NULL && row.count == shape->count;

    for (size_t i = 0; is_same && i < shape->count; i++)
        is_same = record_next(&row, &t, &(datum){0}, &(bool){false}) &&
                  type_base_oid(t->oid) == type_base_oid(shape->types[i]);
    return is_same;
}

static status convert_composite(const struct conversion *x, struct record_view row, datum *v)
{
    const struct record_shape *from = find(x->before, row.type), *to = find(x->now, row.type);
    struct value               field = {.typmod = -1};
    const struct type         *t;

    if (to == NULL)
        return STATUS_OK;
    if (!fits(row, from) || (x->is_recent && fits(row, to)))
        from = to;
    if (!fits(row, from))
        return status_hint(status_new(ST_DATATYPE_MISMATCH,
                                      "type %s has changed since this value was computed",
                                      catalog_type_format(x->f->c->catalog, x->a, row.type, -1)),
                           "Open the cursor or compute the value again after ALTER.");
    datum *values = ARENA_ARRAY(x->a, datum, to->count + 1);
    bool  *nulls = memset(arena_alloc(x->a, to->count + 1), true, to->count);

    for (size_t i = 0, at = 0; record_next(&row, &t, &field.datum, &field.null); i++) {
        while (at < to->count && to->numbers[at] < from->numbers[i])
            at++;
        if (at == to->count || to->numbers[at] != from->numbers[i] || field.null)
            continue;
        field.type = from->types[i];
        field.typmod = from->typmods[i];
        TRY_RETURN(convert(x, field.type, &field.datum));
        if (field.type != to->types[at] || field.typmod != to->typmods[at])
            TRY_RETURN(nested_convert(x->f, x->a, to->types[at], to->typmods[at], &field));
        values[at] = field.datum;
        nulls[at] = field.null;
    }
    return record_build_shaped(x->a, to, values, nulls, &v->s);
}

static status convert_anonymous(const struct conversion *x, struct record_view row, datum *v)
{
    struct record_shape shape = {.type = OID_RECORD,
                                 .count = row.count,
                                 .types = ARENA_ARRAY(x->a, uint32_t, row.count + 1)};
    datum              *values = ARENA_ARRAY(x->a, datum, row.count + 1);
    bool               *nulls = ARENA_ARRAY(x->a, bool, row.count + 1);
    const struct type  *t;

    TRY_RETURN(record_names(x->f->c, x->a, &row, &shape.names));
    for (size_t i = 0; i < shape.count; i++) {
        if (!record_next(&row, &t, &values[i], &nulls[i]))
            return STATUS_OK; /* the type of the field was dropped */
        shape.types[i] = t->oid;
        if (!nulls[i])
            TRY_RETURN(convert(x, t->oid, &values[i]));
    }
    return record_build_shaped(x->a, &shape, values, nulls, &v->s);
}

static status convert_array(const struct conversion *x, datum *v)
{
    struct array_view view;
    datum            *values;
    bool             *nulls;

    TRY_RETURN(array_unpack(x->a, v->s, &view, &values, &nulls));
    for (size_t i = 0; i < view.count; i++)
        if (!nulls[i])
            TRY_RETURN(convert(x, view.element->oid, &values[i]));
    return array_build_shaped(x->a, view.element, view.dimensions, view.lengths, view.lower, values,
                              nulls, &v->s);
}

/* Bounds that lose a field may enclose nothing. */
static status convert_range(const struct conversion *x, datum *v)
{
    struct range_view view = range_open(*v);
    struct range_list list = {.subtype = view.subtype};

    for (struct range_span s; range_next(&view, &s);) {
        if (cut_is_finite(&s.lower))
            TRY_RETURN(convert(x, view.subtype->oid, &s.lower.value));
        if (cut_is_finite(&s.upper))
            TRY_RETURN(convert(x, view.subtype->oid, &s.upper.value));
        if (cut_compare(view.subtype, &s.lower, &s.upper) < 0)
            TRY_RETURN(range_list_add(x->a, &list, &s));
    }
    return range_list_pack(x->a, &list, v);
}

static status convert(const struct conversion *x, uint32_t type, datum *v)
{
    const struct type *t;
    struct record_view row;

    TRY_RETURN(sql_check_stack(x->f->c));
    TRY_RETURN(sql_turn(x->f->c));
    if ((t = container_of_rows(type)) == NULL)
        return STATUS_OK;
    if (type_may_hold_rows(t->element_oid))
        return convert_array(x, v);
    if (type_may_hold_rows(t->subtype_oid))
        return convert_range(x, v);
    if (!type_is_record(t->oid))
        return STATUS_OK;
    TRY_RETURN(record_open(v->s, &row));
    return row.type == OID_RECORD ? convert_anonymous(x, row, v) : convert_composite(x, row, v);
}

static bool has_changed(const struct record_shape *a, const struct record_shape *b)
{
    bool differs = a != NULL && a->count != b->count;

    for (size_t i = 0; a != NULL && !differs && i < a->count; i++)
        differs = a->numbers[i] != b->numbers[i] || a->types[i] != b->types[i];
    return differs;
}

status row_layouts_convert(struct frame *f, struct arena *a, const struct row_layouts *before,
                           bool is_recent, struct value *v)
{
    struct conversion x = {.f = f, .a = a, .before = before, .is_recent = is_recent};

    if (before == NULL || v->null)
        return STATUS_OK;
    TRY_RETURN(row_layouts_add(f->c, a, *v, &x.now));
    for (const struct row_layouts *each = x.now; each != NULL; each = each->next)
        if (has_changed(find(before, each->shape->type), each->shape))
            return convert(&x, v->type, &v->datum);
    return STATUS_OK;
}

status row_layouts_check(struct frame *f, struct arena *a, struct value v)
{
    struct conversion x = {.f = f, .a = a};

    if (!v.null)
        TRY_RETURN(row_layouts_add(f->c, a, v, &x.now));
    return x.now != NULL ? convert(&x, v.type, &v.datum) : STATUS_OK;
}

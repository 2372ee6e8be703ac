/* Expressions on arrays and rows. */
#include <string.h>

#include "sql/eval/eval_internal.h"
#include "sql/func/datetime/datetime.h"
#include "sql/types/container/array.h"
#include "sql/types/order.h"
#include "sql/types/container/record.h"

static status eval_args(struct eval *e, const struct eval_row *row, struct arena *a)
{
    for (size_t i = 0; i < e->arg_count; i++)
        TRY_RETURN(e->args[i]->one(e->args[i], row, a, &e->arg_values[i], &e->arg_nulls[i]));
    return STATUS_OK;
}

/* ARRAY[a, b] of arrays adds a dimension. Null and empty arrays yield an empty array, but cannot be
 * mixed with others. */
static status array_of_arrays(struct eval *e, const struct type *element, struct arena *a,
                              datum *out)
{
    struct array_view first = {0}, v;
    size_t            empty = 0;

    for (size_t i = 0; i < e->arg_count; i++) {
        v.dimensions = 0;
        if (!e->arg_nulls[i])
            TRY_RETURN(array_open(e->arg_values[i].s, &v));
        if (i == 0)
            first = v;
        empty += v.dimensions == 0;
        if (v.dimensions != first.dimensions ||
            memcmp(v.lengths, first.lengths, v.dimensions * sizeof *v.lengths) != 0)
            return status_new(
                ST_ARRAY_SUBSCRIPT,
                "multidimensional arrays must have array expressions with matching dimensions");
    }
    if (empty > 0) {
        out->s = array_empty(a, element);
        return STATUS_OK;
    }
    return array_stack(a, e->arg_values, e->arg_nulls, e->arg_count, &out->s);
}

status eval_array_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                      bool *null)
{
    const struct type *element = type_by_oid(e->type->element_oid);

    *null = false;
    TRY_RETURN(eval_args(e, row, a));
    if (e->arg_count > 0 && e->args[0]->expr->type == e->type->oid)
        return array_of_arrays(e, element, a, out);
    return array_build(a, element, e->arg_values, e->arg_nulls, e->arg_count, &out->s);
}

/* ---- x op ANY | ALL (array) ---- */

/* Process one element; true once the result is decided. */
static status array_op_step(struct eval *e, datum x, bool x_null, datum y, bool y_null,
                            struct arena *a, datum *out, bool *null, bool *settled)
{
    bool  any = !e->expr->binary.all, is_null = false;
    datum v;

    *settled = false;
    e->call.arena = a;
    if ((x_null || y_null) && (e->call.fn->strict || e->expr->binary.op->user == NULL))
        is_null = true;
    else
        TRY_RETURN(
            e->call.fn->scalar(&e->call, (datum[]){x, y}, (bool[]){x_null, y_null}, &v, &is_null));
    if (is_null) {
        *null = true;
    } else if (v.b == any) {
        out->b = any;
        *null = false;
        *settled = true;
    }
    return STATUS_OK;
}

/* Like an array constructor, it evaluates all elements if they have side effects. */
static status array_op_list(struct eval *e, const struct eval_row *row, struct arena *a, datum x,
                            bool x_null, datum *out, bool *null)
{
    bool   settled = false;
    size_t i;

    for (i = 1; i < e->arg_count && (!settled || e->has_effects); i++) {
        datum y;
        bool  y_null;

        TRY_RETURN(e->args[i]->one(e->args[i], row, a, &y, &y_null));
        if (!settled)
            TRY_RETURN(array_op_step(e, x, x_null, y, y_null, a, out, null, &settled));
    }
    return eval_yield(e->context, i);
}

static status array_op_packed(struct eval *e, const struct eval_row *row, struct arena *a, datum x,
                              bool x_null, datum *out, bool *null)
{
    struct array_view view;
    datum             packed, y;
    bool              packed_null, y_null, settled;

    TRY_RETURN(e->args[1]->one(e->args[1], row, a, &packed, &packed_null));
    if (packed_null) {
        *null = true;
        return STATUS_OK;
    }
    TRY_RETURN(array_open(packed.s, &view));
    while (array_next(&view, &y, &y_null)) {
        TRY_RETURN(array_op_step(e, x, x_null, y, y_null, a, out, null, &settled));
        if (settled)
            break;
    }
    return eval_yield(e->context, view.count);
}

status eval_array_op_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                         bool *null)
{
    const struct expr *right = e->expr->binary.right;
    datum              x;
    bool               x_null;

    TRY_RETURN(e->args[0]->one(e->args[0], row, a, &x, &x_null));
    out->b = e->expr->binary.all;
    *null = false;
    if (right->kind == EXPR_ARRAY && e->arg_count == right->list.count + 1)
        return array_op_list(e, row, a, x, x_null, out, null);
    return array_op_packed(e, row, a, x, x_null, out, null);
}

/* ---- rows ---- */

status eval_row_value_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                          bool *null)
{
    struct record_shape shape = {.type = e->expr->type,
                                 .count = e->arg_count,
                                 .names = e->expr->list.names,
                                 .types = ARENA_ARRAY(a, uint32_t, 2 * e->arg_count)};

    *null = false;
    shape.collations = shape.types + e->arg_count;
    for (size_t i = 0; i < e->arg_count; i++) {
        shape.types[i] = e->args[i]->expr->type;
        shape.collations[i] = e->args[i]->expr->collation;
    }
    TRY_RETURN(eval_args(e, row, a));
    return record_build_shaped(a, &shape, e->arg_values, e->arg_nulls, &out->s);
}

/* A date or timestamp on the scale on which it compares with one of type `other`. */
static int64_t comparable_time(const struct eval_context *ec, uint32_t type, datum v,
                               uint32_t other)
{
    int64_t us = type == OID_DATE ? date_to_us(v.i) : v.i;

    sql_record_effects(ec->c, other == OID_TIMESTAMPTZ ? EFFECT_SETTINGS : 0);
    return other == OID_TIMESTAMPTZ ? local_to_utc(ec->c->settings.time_zone, us) : us;
}

int eval_compare(const struct eval_context *ec, const struct type *s, datum x, const struct type *t,
                 datum y)
{
    if (s == t || !is_point_in_time(s->oid))
        return value_compare(arena_account(ec->arena), s, x, y);
    x.i = comparable_time(ec, s->oid, x, t->oid);
    y.i = comparable_time(ec, t->oid, y, s->oid);
    return (x.i > y.i) - (x.i < y.i);
}

/* (a, b) < (c, d) is decided by the first pair that differs. A null before that pair makes it
 * unknown. */
status eval_row_compare_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                            bool *null)
{
    size_t n = e->expr->row_compare.count;
    char   order = e->expr->row_compare.order;
    int    c = 0;

    *null = false;
    for (size_t i = 0; i < n && c == 0; i++) {
        datum x, y;
        bool  x_null, y_null;

        TRY_RETURN(e->args[i]->one(e->args[i], row, a, &x, &x_null));
        TRY_RETURN(e->args[n + i]->one(e->args[n + i], row, a, &y, &y_null));
        if (x_null || y_null) {
            *null = true;
            return STATUS_OK;
        }
        c = eval_compare(e->context, e->args[i]->type, x, e->args[n + i]->type, y);
    }
    out->b = order == '<' ? c < 0 : order == 'l' ? c <= 0 : order == 'g' ? c >= 0 : c > 0;
    return STATUS_OK;
}

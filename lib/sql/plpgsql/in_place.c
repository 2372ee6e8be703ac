/* In-place updates of arrays and strings, like PostgreSQL's expanded arrays. A loop that fills an
 * array or builds a string must not copy the whole value in each iteration. So these forms of
 * simple expression are replaced with functions that work on the variable itself:
 *
 *     a[i]    array_length(a, 1) and similar    a[i] := x    a := a || x    s := s || x || y
 *
 * A large array is kept unpacked alongside its packed value, which is rebuilt when the whole array
 * is read. */
#include "sql/bind/expr.h"
#include "sql/func/text/text.h"
#include "sql/knobs.h"
#include "sql/plpgsql/run.h"
#include "sql/types/container/array_edit.h"

enum {
    SEARCHES_MAX = 2, /* unpacking does not pay off for so few lookups */
    GARBAGE_SIZE = 64 << 10,
    PARTS_MAX = 16,
};

enum {
    OID_ARRAY_APPEND = 378,
    OID_ARRAY_NDIMS = 748,
    OID_TEXTCAT = 1258,
    OID_TEXTANYCAT = 2003,
    OID_ARRAY_LOWER = 2091,
    OID_ARRAY_UPPER = 2092,
    OID_ARRAY_LENGTH = 2176,
    OID_CARDINALITY = 3179,
};

struct pl_array {
    struct arena     *arena;    /* contains this struct, and all old and current elements */
    size_t            size_max; /* beyond it the array is repacked, which frees the old elements */
    struct array_view shape;
    size_t            room_before, room_after; /* unused elements at both ends of the buffers */
    datum            *values;
    bool             *nulls;
};

/* ---- unpacked arrays ---- */

void pl_array_forget(struct pl_cell *cell)
{
    if (cell->array != NULL)
        arena_free(cell->array->arena);
    cell->array = NULL;
    cell->searches = 0;
}

status pl_array_pack(struct pl_run *r, const struct pl_array *array, slice *out)
{
    const struct array_view *shape = &array->shape;

    return array_build_shaped(r->scratch, shape->element, shape->dimensions, shape->lengths,
                              shape->lower, array->values, array->nulls, out);
}

static status unpack_if_large(struct pl_run *r, struct pl_cell *cell)
{
    struct pl_array *array;
    struct arena    *a;
    slice            packed;
    status           st;

    if (cell->array != NULL || cell->value.null ||
        !KNOB_REACHED(cell->value.datum.s.size, EXPANDED_ARRAY_SIZE_MIN))
        return STATUS_OK;
    a = arena_new(arena_heap(r->scratch), arena_account(r->scratch));
    array = ARENA_NEW(a, struct pl_array);
    st = arena_try_copy(a, cell->value.datum.s, &packed);
    if (st_ok(st))
        st = array_unpack(a, packed, &array->shape, &array->values, &array->nulls);
    if (!st_ok(st)) {
        arena_free(a);
        return st;
    }
    array->arena = a;
    array->size_max = 4 * arena_size(a) + GARBAGE_SIZE;
    cell->array = array;
    return STATUS_OK;
}

/* False: the array has no such element. */
static bool find_position(const struct array_view *shape, const int32_t *subscripts, size_t count,
                          size_t *out)
{
    *out = 0;
    for (size_t i = 0; i < count && count == shape->dimensions; i++) {
        int64_t at = (int64_t)subscripts[i] - shape->lower[i];

        if (at < 0 || at >= (int64_t)shape->lengths[i])
            return false;
        *out = *out * shape->lengths[i] + (size_t)at;
    }
    return count == shape->dimensions;
}

/* Whether a one-dimensional array may grow in place up to the subscript. It at most doubles. */
static bool may_grow_to(const struct pl_array *array, int64_t subscript)
{
    int64_t low, count;

    if (array == NULL || array->shape.dimensions != 1)
        return false;
    low = array->shape.lower[0];
    count = (int64_t)array->shape.count;
    return subscript >= low - count && subscript < low + 2 * count && subscript < INT32_MAX - 1 &&
           2 * count <= ARRAY_ELEMENTS_MAX;
}

/* Move the elements to buffers with this much room. */
static status move_elements(struct pl_array *array, size_t before, size_t after)
{
    size_t count = array->shape.count, capacity = before + count + after;
    void  *buffer;
    datum *values;

    TRY_RETURN(arena_try_alloc(array->arena, capacity * (sizeof(datum) + 1), &buffer));
    values = buffer;
    mem_account_copy(arena_account(array->arena), values + before, array->values,
                     count * sizeof(datum));
    array->values = values + before;
    array->nulls = memcpy((bool *)(values + capacity) + before, array->nulls, count);
    array->room_before = before;
    array->room_after = after;
    return STATUS_OK;
}

/* Add null elements up to a subscript that may_grow_to() accepts. */
static status grow_to(struct pl_array *array, int64_t subscript)
{
    struct array_view *shape = &array->shape;
    size_t             before = (size_t)MAX(shape->lower[0] - subscript, 0);
    size_t after = (size_t)MAX(subscript - shape->lower[0] - (int64_t)shape->count + 1, 0);

    if (before > array->room_before)
        TRY_RETURN(move_elements(array, shape->count, array->room_after));
    if (after > array->room_after)
        TRY_RETURN(move_elements(array, array->room_before, shape->count));
    memset(array->nulls + shape->count, true, after);
    array->values -= before;
    array->nulls = memset(array->nulls - before, true, before);
    array->room_before -= before;
    array->room_after -= after;
    shape->lower[0] -= (int32_t)before;
    shape->lengths[0] = shape->count += before + after;
    return STATUS_OK;
}

/* `position` may lie outside a one-dimensional array, where may_grow_to() allows. */
static status put_element(struct pl_run *r, int variable, int64_t position, datum value, bool null)
{
    struct pl_cell  *cell = &r->cells[variable];
    struct pl_array *array = cell->array;

    if (!null && array->shape.element->datum_kind == DATUM_SLICE)
        TRY_RETURN(arena_try_copy(array->arena, value.s, &value.s));
    if (position < 0 || (size_t)position >= array->shape.count) {
        TRY_RETURN(grow_to(array, array->shape.lower[0] + position));
        position = MAX(position, 0);
    }
    array->values[position] = value;
    array->nulls[position] = null;
    cell->is_stale = cell->history.has_new_elements = true;
    if (arena_size(array->arena) <= array->size_max)
        return STATUS_OK;
    TRY_RETURN(pl_pack(r, variable));
    pl_array_forget(cell);
    return STATUS_OK;
}

/* ---- the functions: args[0] is the variable. Those that assign return null ---- */

static struct pl_run *run_of(const struct fn_call *call)
{
    return call->context->frame->self;
}

/* False: one is null. */
static bool take_subscripts(const datum *args, const bool *nulls, size_t count, int32_t *out)
{
    for (size_t i = 0; i < count; i++) {
        if (nulls[i])
            return false;
        out[i] = (int32_t)args[i].i;
    }
    return true;
}

status pl_array_element(struct pl_run *r, int variable, const int32_t *subscripts, size_t count,
                        datum *out, bool *null)
{
    struct pl_cell *cell = &r->cells[variable];
    size_t          position;

    *null = true;
    if (cell->value.null)
        return STATUS_OK;
    if (cell->array == NULL && ++cell->searches > SEARCHES_MAX)
        TRY_RETURN(unpack_if_large(r, cell));
    if (cell->array == NULL)
        return array_element(cell->value.datum.s, subscripts, count, NULL, out, null);
    if (find_position(&cell->array->shape, subscripts, count, &position)) {
        *out = cell->array->values[position];
        *null = cell->array->nulls[position];
    }
    return STATUS_OK;
}

static status get_element(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                          bool *null)
{
    int32_t subscripts[ARRAY_DIMENSIONS_MAX];
    size_t  count = call->arg_count - 1;

    *null = true;
    return take_subscripts(args + 1, nulls + 1, count, subscripts)
               ? pl_array_element(run_of(call), (int)args[0].i, subscripts, count, out, null)
               : STATUS_OK;
}

static status get_head(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                       bool *null)
{
    const struct pl_cell *cell = &run_of(call)->cells[args[0].i];

    (void)nulls;
    *null = cell->value.null;
    *out = cell->value.datum;
    if (cell->array != NULL)
        out->s = array_head(call->arena, &cell->array->shape);
    return STATUS_OK;
}

static status assign_whole(struct pl_run *r, int variable, slice value, bool null)
{
    const struct pl_variable *v = &r->program->variables[variable];

    r->cells[variable].read_at = r->steps;
    return pl_assign(r, &(struct pl_place){.variable = variable},
                     (struct value){{.s = value}, null, v->type, v->typmod});
}

/* The value is the last argument. */
static status set_element(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                          bool *null)
{
    struct pl_run  *r = run_of(call);
    int             variable = (int)args[0].i;
    struct pl_cell *cell = &r->cells[variable];
    int32_t         subscripts[ARRAY_DIMENSIONS_MAX];
    size_t          last = call->arg_count - 1, count = last - 1, position;
    slice           packed;

    *null = r->has_assigned = true;
    if (!take_subscripts(args + 1, nulls + 1, count, subscripts))
        return status_new(ST_NULL_NOT_ALLOWED, "array subscript in assignment must not be null");
    TRY_RETURN(unpack_if_large(r, cell));
    if (cell->array != NULL && find_position(&cell->array->shape, subscripts, count, &position))
        return put_element(r, variable, (int64_t)position, args[last], nulls[last]);
    if (count == 1 && may_grow_to(cell->array, subscripts[0]))
        return put_element(r, variable, (int64_t)subscripts[0] - cell->array->shape.lower[0],
                           args[last], nulls[last]);

    datum value =
        args[last]; /* it may point into the packed value, which is about to be replaced */

    if (!nulls[last])
        value = datum_copy(call->arena, type_by_oid(call->arg_types[last]), value);
    TRY_RETURN(arena_check(call->arena));
    TRY_RETURN(pl_pack(r, variable));
    packed = cell->value.null
                 ? array_empty(call->arena, type_by_oid(type_element_oid(call->result_type)))
                 : cell->value.datum.s;
    TRY_RETURN(
        array_set_element(call->arena, packed, subscripts, count, value, nulls[last], &out->s));
    return assign_whole(r, variable, out->s, false);
}

static status append_element(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                             bool *null)
{
    struct pl_run  *r = run_of(call);
    int             variable = (int)args[0].i;
    struct pl_cell *cell = &r->cells[variable];

    *null = r->has_assigned = true;
    TRY_RETURN(unpack_if_large(r, cell));
    if (cell->array != NULL &&
        may_grow_to(cell->array, cell->array->shape.lower[0] + (int64_t)cell->array->shape.count))
        return put_element(r, variable, (int64_t)cell->array->shape.count, args[1], nulls[1]);
    TRY_RETURN(pl_pack(r, variable));
    TRY_RETURN(function_by_oid(OID_ARRAY_APPEND)
                   ->scalar(call, (datum[]){cell->value.datum, args[1]},
                            (bool[]){cell->value.null, nulls[1]}, out, &(bool){false}));
    return assign_whole(r, variable, out->s, false);
}

static bool lies_in(const struct buf *b, slice s)
{
    return s.size > 0 && (uintptr_t)s.data - (uintptr_t)b->data < b->size;
}

static status append_parts(struct pl_cell *cell, const slice *parts, size_t count)
{
    struct buf *b = &cell->bytes;
    size_t      before = b->size;
    bool        has_capacity;

    for (size_t i = 0; i < count; i++)
        buf_append_slice(b, parts[i]);
    has_capacity = !b->is_lossy;
    if (!has_capacity)
        buf_cut(b, before);
    cell->value.datum.s = buf_slice(b);
    if (has_capacity)
        return STATUS_OK;
    TRY_RETURN(mem_account_check(b->account));
    return STATUS_OOM;
}

static status append_text(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                          bool *null)
{
    struct pl_run  *r = run_of(call);
    int             variable = (int)args[0].i;
    struct pl_cell *cell = &r->cells[variable];
    size_t          count = call->arg_count - 1, size;
    slice           parts[PARTS_MAX];
    bool            is_in_place;

    *null = r->has_assigned = true;
    if (cell->value.null || memchr(nulls + 1, 1, count) != NULL)
        return assign_whole(r, variable, SLICE_EMPTY, true);
    out->s = cell->value.datum.s;
    size = out->s.size;
    is_in_place = lies_in(&cell->bytes, out->s);
    for (size_t i = 0; i < count; i++) {
        parts[i] = args[i + 1].s;
        if (call->arg_types[i + 1] != OID_TEXT)
            TRY_RETURN(text_by_cast(call, call->arg_types[i + 1], args[i + 1], &parts[i]));
        if (lies_in(&cell->bytes, parts[i]))
            TRY_RETURN(arena_try_copy(call->arena, parts[i], &parts[i]));
        size += parts[i].size;
    }
    if (size > TEXT_SIZE_MAX)
        return text_too_long();
    if (is_in_place)
        return append_parts(cell, parts, count);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(text_join(call, out->s, parts[i], &out->s));
    return assign_whole(r, variable, out->s, false);
}

/* They are declared stable, so that their results are never cached. */
#define IN_PLACE(what)                                                                             \
    static const struct function fn_##what = {                                                     \
        .name = #what, .kind = FUNCTION_SCALAR, .volatility = VOLATILITY_STABLE, .scalar = what}
IN_PLACE(get_element);
IN_PLACE(get_head);
IN_PLACE(set_element);
IN_PLACE(append_element);
IN_PLACE(append_text);

/* ---- finding the forms ---- */

struct rewriting {
    const struct pl_program *program;
    struct nested_simple    *simple;
    bool                     has_changed;
};

/* The variable that the expression is, if all its values have that type; else PL_NONE. */
static int variable_of(const struct rewriting *w, const struct expr *e)
{
    int slot = e->kind == EXPR_PARAM ? w->simple->used[e->param.number - 1].slot : PL_NONE;

    return slot != PL_NONE && (size_t)slot < w->program->variable_count &&
                   w->program->variables[slot].type == e->type
               ? slot
               : PL_NONE;
}

static int array_variable_of(const struct rewriting *w, const struct expr *e)
{
    return type_element_oid(e->type) != 0 && type_base_oid(e->type) == e->type &&
                   type_by_oid(type_element_oid(e->type))->array_oid == e->type
               ? variable_of(w, e)
               : PL_NONE;
}

static bool is_call_of(const struct expr *e, uint32_t oid)
{
    return e->kind == EXPR_CALL && e->call.fn->oid == oid;
}

/* A replacement for `e`, with capacity for one more argument. */
static struct expr *new_call(struct rewriting *w, const struct function *f, const struct expr *e,
                             int variable, struct expr *const *args, size_t count)
{
    struct arena *a = w->simple->arena;
    struct expr  *call = expr_new(a, EXPR_CALL, e->type, e->typmod, -1);

    call->collation = e->collation;
    call->call.fn = f;
    call->call.arg_count = count + 1;
    call->call.args = ARENA_ARRAY(a, struct expr *, count + 2);
    call->call.args[0] = expr_const(a, OID_INT4, (datum){.i = variable}, -1);
    for (size_t i = 0; i < count; i++)
        call->call.args[i + 1] = args[i];
    w->has_changed = true;
    return call;
}

static bool reads_only_shape(const struct expr *e)
{
    return is_call_of(e, OID_ARRAY_LENGTH) || is_call_of(e, OID_CARDINALITY) ||
           is_call_of(e, OID_ARRAY_UPPER) || is_call_of(e, OID_ARRAY_LOWER) ||
           is_call_of(e, OID_ARRAY_NDIMS);
}

static bool rewrite_reads(struct expr **place, void *rewriting)
{
    struct rewriting *w = rewriting;
    struct expr      *e = *place;
    int               variable;

    if (e->kind == EXPR_SUBSCRIPT && e->subscript.value == NULL && !e->subscript.is_slice &&
        (variable = array_variable_of(w, e->subscript.array)) != PL_NONE)
        *place = new_call(w, &fn_get_element, e, variable, e->subscript.upper, e->subscript.count);
    else if (reads_only_shape(e) && (variable = array_variable_of(w, e->call.args[0])) != PL_NONE)
        e->call.args[0] = new_call(w, &fn_get_head, e->call.args[0], variable, NULL, 0);
    return expr_walk_children(*place, rewrite_reads, w);
}

static struct expr *rewrite_concatenation(struct rewriting *w, struct expr *e, int variable)
{
    struct expr *parts[PARTS_MAX], *left = e, *call;
    size_t       first = PARTS_MAX;

    for (; first > 0 && (is_call_of(left, OID_TEXTCAT) || is_call_of(left, OID_TEXTANYCAT));
         left = left->call.args[0])
        parts[--first] = left->call.args[1];
    if (left->kind == EXPR_CAST && left->cast.method == CAST_RELABEL)
        left = left->cast.arg;
    if (first == PARTS_MAX || variable_of(w, left) != variable)
        return e;
    call = new_call(w, &fn_append_text, e, variable, parts + first, PARTS_MAX - first);
    call->type = left->type;
    return call;
}

static struct expr *rewrite_assignment(struct rewriting *w, struct expr *e, int variable)
{
    const struct pl_variable *v = &w->program->variables[variable];

    if (e->kind == EXPR_SUBSCRIPT && e->subscript.value != NULL && !e->subscript.is_slice &&
        !e->subscript.reads_part && array_variable_of(w, e->subscript.array) == variable) {
        struct expr *call =
            new_call(w, &fn_set_element, e, variable, e->subscript.upper, e->subscript.count);

        call->call.args[call->call.arg_count++] = e->subscript.value;
        return call;
    }
    if (v->typmod >= 0)
        return e;
    if (is_call_of(e, OID_ARRAY_APPEND) && e->type == v->type &&
        array_variable_of(w, e->call.args[0]) == variable)
        return new_call(w, &fn_append_element, e, variable, e->call.args + 1, 1);
    return v->type == OID_TEXT || v->type == OID_VARCHAR ? rewrite_concatenation(w, e, variable)
                                                         : e;
}

bool pl_specialize(void *frame, struct nested_simple *s)
{
    struct rewriting w = {((const struct pl_run *)frame)->program, s, false};

    if (s->assigned != 0)
        s->expr = rewrite_assignment(&w, s->expr, s->assigned - 1);
    (void)rewrite_reads(&s->expr, &w);
    return w.has_changed;
}

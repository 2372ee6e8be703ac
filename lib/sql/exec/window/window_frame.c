/* Computes the frame of the current row (PostgreSQL 15 section 4.2.8). ROWS needs only arithmetic.
 * For GROUPS and RANGE, each edge advances from its position for the previous row, so all rows
 * together cost one pass per edge. */
#include <math.h>

#include "sql/exec/window/window_internal.h"
#include "sql/types/number/numeric.h"
#include "sql/types/datetime/calendar.h"
#include "sql/types/datetime/timetz.h"

status frame_open(struct frame *f, struct op *op, const struct expr *call)
{
    f->call = call;
    for (int edge = FRAME_START; edge <= FRAME_END; edge++)
        if (call->window.offsets[edge] != NULL)
            TRY_RETURN(
                eval_compile(&op->x->eval, call->window.offsets[edge], &f->offset_evals[edge]));
    return STATUS_OK;
}

status frame_rewind(struct frame *f, struct op *op)
{
    f->edges[FRAME_START] = f->edges[FRAME_END] = 0;
    f->placed_for = f->placed_group = -1;
    for (int edge = FRAME_START; edge <= FRAME_END; edge++) {
        const char *which = edge == FRAME_START ? "starting" : "ending";
        bool        null = false;

        if (f->offset_evals[edge] == NULL)
            continue;
        TRY_RETURN(eval_one(f->offset_evals[edge], &(struct eval_row){0}, op->arena,
                            &f->offsets[edge], &null));
        if (null)
            return status_new(ST_NULL_NOT_ALLOWED, "frame %s offset must not be null", which);
        f->offsets[edge] = datum_copy(op->arena, type_by_oid(f->call->window.offsets[edge]->type),
                                      f->offsets[edge]);
        if (f->call->window.def->unit != FRAME_RANGE && f->offsets[edge].i < 0)
            return status_new(ST_INVALID_PRECEDING_SIZE, "frame %s offset must not be negative",
                              which);
    }
    return STATUS_OK;
}

/* ---- RANGE: the current key plus or minus the offset ---- */

struct limit {
    enum {
        LIMIT_VALUE,
        LIMIT_NULL,
        LIMIT_BELOW_ALL, /* the type cannot hold it */
        LIMIT_ABOVE_ALL,
        LIMIT_ANY_NUMBER, /* infinity minus infinity: equal to all keys but NaN */
    } kind;
    datum              value;
    const struct type *type;
};

/* Functions that add an offset to a key; the next OID subtracts. */
enum {
    FN_INTERVAL_PLUS = 1169,
    FN_TIMESTAMPTZ_PLUS = 1189,
    FN_NUMERIC_PLUS = 1724,
    FN_TIMESTAMP_PLUS = 2032,
    FN_DATE_PLUS = 2071,
};

static bool is_valid_offset(uint32_t key_type, datum offset)
{
    switch (key_type) {
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
        return offset.i >= 0;
    case OID_FLOAT4:
    case OID_FLOAT8:
        return offset.f >= 0;
    case OID_NUMERIC:
        return numeric_class(offset.s) == NUMERIC_POSITIVE ||
               numeric_class(offset.s) == NUMERIC_INFINITY;
    case OID_TIME:
    case OID_TIMETZ:
        return offset.iv.us >= 0;
    default:
        return type_by_oid(OID_INTERVAL)->compare(offset, (datum){.iv = {0}}) >= 0;
    }
}

static void shift_integer(struct limit *l, int64_t key, int64_t offset, bool down)
{
    if (__builtin_add_overflow(key, down ? -offset : offset, &l->value.i))
        l->kind = down ? LIMIT_BELOW_ALL : LIMIT_ABOVE_ALL;
}

static status shift_by_function(struct sql_context *c, struct arena *a, uint32_t plus, datum offset,
                                bool down, struct limit *l)
{
    const struct function *fn = function_by_oid(plus + down);
    struct fn_call         call = {.context = c,
                                   .fn = fn,
                                   .arena = a,
                                   .call_arena = a,
                                   .arg_count = 2,
                                   .arg_types = fn->arg_types,
                                   .result_type = fn->result_type};
    bool                   null = false;

    if (plus == FN_DATE_PLUS)
        l->type = type_by_oid(fn->result_type);
    return fn->scalar(&call, (datum[]){l->value, offset}, (bool[]){false, false}, &l->value, &null);
}

static bool is_nan(const struct type *t, datum v)
{
    return t->oid == OID_NUMERIC ? numeric_class(v.s) == NUMERIC_NAN
                                 : (t->oid == OID_FLOAT4 || t->oid == OID_FLOAT8) && isnan(v.f);
}

/* Whether an infinite interval moves the opposite infinity. */
static bool reaches_all(const struct sql_context *c, const struct type *t, datum key, datum offset,
                        bool down)
{
    int sign = t->oid == OID_INTERVAL ? interval_infinity(c, key.iv)
               : t->oid == OID_DATE   ? (DATE_IS_FINITE(key.i) ? 0
                                         : key.i > 0           ? 1
                                                               : -1)
               : t->oid == OID_TIMESTAMP || t->oid == OID_TIMESTAMPTZ
                   ? (TIMESTAMP_IS_FINITE(key.i) ? 0
                      : key.i > 0                ? 1
                                                 : -1)
                   : 0;

    return sign == (down ? 1 : -1) && interval_infinity(c, offset.iv) > 0;
}

/* `l` is the current key; move it `down` or up. Times do not wrap around midnight. */
static status shift_limit(struct sql_context *c, struct arena *a, datum offset, bool down,
                          struct limit *l)
{
    datum key = l->value;

    if (reaches_all(c, l->type, key, offset, down)) {
        l->kind = LIMIT_ANY_NUMBER;
        return STATUS_OK;
    }
    switch (l->type->oid) {
    case OID_FLOAT4:
    case OID_FLOAT8:
        l->value.f = down ? key.f - offset.f : key.f + offset.f;
        break;
    case OID_NUMERIC:
        TRY_RETURN(shift_by_function(c, a, FN_NUMERIC_PLUS, offset, down, l));
        break;
    case OID_TIME:
        shift_integer(l, key.i, offset.iv.us, down);
        return STATUS_OK;
    case OID_TIMETZ:
        shift_integer(l, timetz_us(key), MIN(offset.iv.us, INT64_MAX / 2), down);
        l->value = timetz_pack(a, l->value.i, timetz_west_s(key));
        return STATUS_OK;
    case OID_DATE:
        return shift_by_function(c, a, FN_DATE_PLUS, offset, down, l);
    case OID_TIMESTAMP:
        return shift_by_function(c, a, FN_TIMESTAMP_PLUS, offset, down, l);
    case OID_TIMESTAMPTZ:
        return shift_by_function(c, a, FN_TIMESTAMPTZ_PLUS, offset, down, l);
    case OID_INTERVAL:
        return shift_by_function(c, a, FN_INTERVAL_PLUS, offset, down, l);
    default:
        shift_integer(l, key.i, offset.i, down);
        return STATUS_OK;
    }
    if (is_nan(l->type, l->value) && !is_nan(l->type, key))
        l->kind = LIMIT_ANY_NUMBER;
    return STATUS_OK;
}

static const struct plan_key *order_key(const struct window_rows *w)
{
    return &w->op->node->window.keys[w->op->node->window.partition_count];
}

static status range_limit(const struct frame *f, int edge, struct window_rows *w, struct arena *a,
                          struct limit *out)
{
    const struct plan_key *k = order_key(w);
    bool                   precedes = f->call->window.def->edges[edge] == FRAME_PRECEDING;
    struct kept_row        row;

    TRY_RETURN(row_store_get(w->store, w->current, &row));
    *out = (struct limit){LIMIT_VALUE, row.values[k->position], type_base(k->type)};
    if (row.nulls[k->position]) {
        out->kind = LIMIT_NULL;
        return STATUS_OK;
    }
    if (!is_valid_offset(out->type->oid, f->offsets[edge]))
        return status_new(ST_INVALID_PRECEDING_SIZE,
                          "invalid preceding or following size in window function");
    TRY_RETURN(shift_limit(w->op->x->c, a, f->offsets[edge], precedes != k->descending, out));
    if (out->type->oid == OID_NUMERIC) /* it may point into a page that is evicted */
        out->value = datum_copy(a, out->type, out->value);
    return STATUS_OK;
}

/* Less than, equal to or greater than 0: the row sorts before, with or after the limit. */
static int compare_to_limit(const struct window_rows *w, const struct kept_row *row,
                            const struct limit *l)
{
    const struct plan_key *k = order_key(w);
    datum                  key = row->values[k->position];
    int                    order;

    if (row->nulls[k->position] || l->kind == LIMIT_NULL)
        return key_compare(w->op, k, key, row->nulls[k->position], l->value, l->kind == LIMIT_NULL);
    if (l->kind == LIMIT_VALUE)
        order = eval_compare(&w->op->x->eval,
                             l->type->oid == OID_TIMESTAMP ? type_base(k->type) : l->type, key,
                             l->type, l->value);
    else if (l->kind == LIMIT_ANY_NUMBER)
        order = is_nan(l->type, key);
    else
        order = l->kind == LIMIT_BELOW_ALL ? 1 : -1;
    return k->descending ? -order : order;
}

/* ---- edges ---- */

/* GROUPS and RANGE: the start skips the rows before its limit, and the end also those equal to
 * it. */
static status advance_edge(struct frame *f, int edge, struct window_rows *w, struct arena *a)
{
    const struct window_def *def = f->call->window.def;
    int64_t                 *at = &f->edges[edge], group = 0, end;
    struct limit             limit = {0};

    if (def->unit == FRAME_RANGE)
        TRY_RETURN(range_limit(f, edge, w, a, &limit));
    else
        group = position_plus(w->current_group, def->edges[edge] == FRAME_PRECEDING
                                                    ? -f->offsets[edge].i
                                                    : f->offsets[edge].i);
    for (*at = MAX(*at, w->partition_start);; ++*at) {
        struct kept_row row;
        int             order;

        TRY_RETURN(window_rows_reach(w, *at + 1, &end));
        if (end == *at)
            return STATUS_OK;
        TRY_RETURN(row_store_get(w->store, *at, &row));
        order = def->unit == FRAME_RANGE
                    ? compare_to_limit(w, &row, &limit)
                    : (window_rows_group(w, &row) > group) - (window_rows_group(w, &row) < group);
        if (order > 0 || (order == 0 && edge == FRAME_START))
            return STATUS_OK;
        if (*at % BATCH_ROWS_MAX == 0)
            TRY_RETURN(sql_maybe_yield(w->op->x->c));
    }
}

static status place_edge(struct frame *f, int edge, struct window_rows *w, struct arena *a)
{
    const struct window_def *def = f->call->window.def;
    enum frame_edge          kind = def->edges[edge];
    int64_t                  at = w->current + (edge == FRAME_END), offset = f->offsets[edge].i;

    if (kind == FRAME_UNBOUNDED)
        return window_rows_reach(w, edge == FRAME_START ? w->partition_start : INT64_MAX,
                                 &f->edges[edge]);
    if (def->unit == FRAME_ROWS) {
        if (kind != FRAME_CURRENT)
            at = position_plus(at, kind == FRAME_PRECEDING ? -offset : offset);
        return window_rows_reach(w, MAX(at, w->partition_start), &f->edges[edge]);
    }
    if (kind != FRAME_CURRENT)
        return advance_edge(f, edge, w, a);
    if (edge == FRAME_END)
        TRY_RETURN(window_rows_find_peers(w));
    f->edges[edge] = edge == FRAME_START ? w->peers.start : w->peers.end;
    return STATUS_OK;
}

static struct span_of_rows span_between(int64_t start, int64_t end)
{
    return (struct span_of_rows){start, MAX(start, end)};
}

static status cut_exclusion(struct frame *f, struct window_rows *w)
{
    enum frame_exclusion exclusion = f->call->window.def->exclusion;
    struct span_of_rows  all = f->parts[0], gap = {w->current, w->current + 1};

    if (exclusion != EXCLUDE_CURRENT_ROW) {
        TRY_RETURN(window_rows_find_peers(w));
        gap = w->peers;
    }
    f->parts[0] = span_between(all.start, MIN(all.end, gap.start));
    f->parts[1] = span_between(MAX(all.start, w->current),
                               exclusion == EXCLUDE_TIES ? MIN(all.end, w->current + 1) : 0);
    f->parts[2] = span_between(MAX(all.start, gap.end), all.end);
    return STATUS_OK;
}

status frame_place(struct frame *f, struct window_rows *w, struct arena *a)
{
    const struct window_def *def = f->call->window.def;

    if (f->placed_for == w->current)
        return STATUS_OK;
    if (def->unit == FRAME_ROWS || f->placed_group != w->current_group) {
        TRY_RETURN(place_edge(f, FRAME_START, w, a));
        TRY_RETURN(place_edge(f, FRAME_END, w, a));
    }
    f->placed_for = w->current;
    f->placed_group = w->current_group;
    f->parts[0] = span_between(f->edges[FRAME_START], f->edges[FRAME_END]);
    return def->exclusion != EXCLUDE_NOTHING ? cut_exclusion(f, w) : STATUS_OK;
}

int64_t frame_oldest(const struct frame *f)
{
    int64_t oldest = INT64_MAX;

    for (int edge = FRAME_START; f->placed_for >= 0 && edge <= FRAME_END; edge++)
        if (f->offset_evals[edge] != NULL)
            oldest = MIN(oldest, f->edges[edge]);
    return oldest;
}

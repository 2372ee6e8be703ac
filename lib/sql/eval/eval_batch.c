/* Expressions over batches: columns in, a column out. */
#include <string.h>

#include "sql/eval/eval_internal.h"

/* Position in the batch of the i-th live row. */
static inline size_t row_at(const uint16_t *selected, size_t i)
{
    return selected != NULL ? selected[i] : i;
}

static struct column *result_column(struct eval *e)
{
    if (e->result.values == NULL)
        column_init(&e->result, e->context->arena, e->expr->type, e->context->batch_rows);
    e->result.may_be_null = true;
    return &e->result;
}

/* Broadcast a value that is the same for every row to a column. It is filled to capacity once,
 * since any rows may be selected. */
static const struct column *spread(struct eval *e, datum v, bool null)
{
    size_t capacity = e->context->batch_rows;

    if (e->fixed.values == NULL)
        column_init(&e->fixed, e->context->arena, e->expr->type, capacity);
    if (e->fixed_count == 0) {
        for (size_t i = 0; i < capacity; i++) {
            e->fixed.values[i] = v;
            e->fixed.nulls[i] = null;
        }
        e->fixed.may_be_null = null;
        e->fixed_count = capacity;
    }
    return &e->fixed;
}

/* An outer value changes with each run, and most runs have few rows. So fill only those. */
static const struct column *spread_outer(struct eval *e, const uint16_t *selected, size_t count)
{
    struct column *r = result_column(e);
    datum          v = e->context->outer[e->expr->outer.position];
    bool           null = e->context->outer_nulls[e->expr->outer.position];

    for (size_t i = 0; i < count; i++) {
        r->values[row_at(selected, i)] = v;
        r->nulls[row_at(selected, i)] = null;
    }
    r->may_be_null = null;
    return r;
}

/* The fallback for nodes without a batch form: row by row. */
static status batch_by_rows(struct eval *e, const struct column *columns, const uint16_t *selected,
                            size_t count, struct arena *a, const struct column **out)
{
    struct column  *r = result_column(e);
    struct eval_row row = {.columns = columns, .batch = ++e->context->batches};

    for (size_t i = 0; i < count; i++) {
        row.row = row_at(selected, i);
        TRY_RETURN(e->one(e, &row, a, &r->values[row.row], &r->nulls[row.row]));
        TRY_RETURN(sql_maybe_yield(e->context->c));
    }
    *out = r;
    return STATUS_OK;
}

static status scalar_loop(struct eval *e, const struct column **args, const uint16_t *selected,
                          size_t count, struct column *r)
{
    fn_scalar fn = e->call.fn->scalar;
    bool      strict = e->call.fn->strict;

    for (size_t i = 0; i < count; i++) {
        size_t at = row_at(selected, i);

        if (strict && r->nulls[at])
            continue;
        for (size_t k = 0; k < e->arg_count; k++) {
            e->arg_values[k] = args[k]->values[at];
            e->arg_nulls[k] = args[k]->nulls[at];
        }
        r->nulls[at] = false;
        TRY_RETURN(fn(&e->call, e->arg_values, e->arg_nulls, &r->values[at], &r->nulls[at]));
        TRY_RETURN(sql_maybe_yield(e->context->c));
    }
    return STATUS_OK;
}

static void spread_nulls(struct eval *e, const struct column **args, const uint16_t *selected,
                         size_t count, struct column *r)
{
    for (size_t i = 0; i < count; i++)
        r->nulls[row_at(selected, i)] = false;
    for (size_t k = 0; k < e->arg_count; k++) {
        const struct column *c = args[k];

        if (!c->may_be_null)
            continue;
        for (size_t i = 0; i < count; i++) {
            size_t at = row_at(selected, i);

            r->nulls[at] |= c->nulls[at];
        }
    }
}

status eval_batch_call(struct eval *e, const struct column **args, const uint16_t *selected,
                       size_t count, struct arena *a, const struct column **out)
{
    struct column *r = result_column(e);

    spread_nulls(e, args, selected, count, r);
    sql_record_effects(e->context->c, e->call.fn->effects & EFFECTS_RECORDED_BY_CALL);
    e->call.arena = a;
    *out = r;
    if (e->call.fn->batch != NULL)
        return CHECKED_CALL(&e->call, e->call.fn->batch(&e->call, args, selected, count, r));
    return CHECKED_CALL(&e->call, scalar_loop(e, args, selected, count, r));
}

static status batch_call(struct eval *e, const struct column *columns, const uint16_t *selected,
                         size_t count, struct arena *a, const struct column **out)
{
    if (e->arg_columns == NULL)
        e->arg_columns = ARENA_ARRAY(e->context->arena, const struct column *, e->arg_count);
    for (size_t k = 0; k < e->arg_count; k++)
        TRY_RETURN(eval_batch(e->args[k], columns, selected, count, a, &e->arg_columns[k]));
    return eval_batch_call(e, e->arg_columns, selected, count, a, out);
}

/* AND and OR see each operand only on the rows that the ones before left undecided, so that
 * "b <> 0 and a / b > 1" never divides by zero. */
static status batch_and_or(struct eval *e, const struct column *columns, const uint16_t *selected,
                           size_t count, struct arena *a, const struct column **out)
{
    bool           decisive = e->expr->kind == EXPR_OR;
    struct column *r = result_column(e);
    size_t         left = count;

    if (e->narrowed == NULL)
        e->narrowed = ARENA_ARRAY(e->context->arena, uint16_t, e->context->batch_rows);
    for (size_t i = 0; i < count; i++) {
        size_t at = row_at(selected, i);

        e->narrowed[i] = (uint16_t)at;
        r->values[at].b = !decisive;
        r->nulls[at] = false;
    }
    for (size_t k = 0; k < e->arg_count && left > 0; k++) {
        const struct column *c;
        size_t               kept = 0;

        TRY_RETURN(eval_yield(e->context, left));
        TRY_RETURN(eval_batch(e->args[k], columns, e->narrowed, left, a, &c));
        for (size_t i = 0; i < left; i++) {
            uint16_t at = e->narrowed[i];

            if (!c->nulls[at] && c->values[at].b == decisive) {
                r->values[at].b = decisive;
                r->nulls[at] = false;
                continue;
            }
            r->nulls[at] |= c->nulls[at];
            e->narrowed[kept++] = at;
        }
        left = kept;
    }
    *out = r;
    return STATUS_OK;
}

static status batch_not(struct eval *e, const struct column *columns, const uint16_t *selected,
                        size_t count, struct arena *a, const struct column **out)
{
    struct column       *r = result_column(e);
    const struct column *c;

    TRY_RETURN(eval_batch(e->args[0], columns, selected, count, a, &c));
    for (size_t i = 0; i < count; i++) {
        size_t at = row_at(selected, i);

        r->nulls[at] = c->nulls[at];
        r->values[at].b = !c->values[at].b;
    }
    *out = r;
    return STATUS_OK;
}

static status batch_null_test(struct eval *e, const struct column *columns,
                              const uint16_t *selected, size_t count, struct arena *a,
                              const struct column **out)
{
    struct column       *r = result_column(e);
    const struct column *c;

    TRY_RETURN(eval_batch(e->args[0], columns, selected, count, a, &c));
    for (size_t i = 0; i < count; i++) {
        size_t at = row_at(selected, i);

        r->nulls[at] = false;
        r->values[at].b = c->nulls[at] != e->expr->unary.negated;
    }
    *out = r;
    return STATUS_OK;
}

static status batch_is_true(struct eval *e, const struct column *columns, const uint16_t *selected,
                            size_t count, struct arena *a, const struct column **out)
{
    struct column       *r = result_column(e);
    const struct column *c;

    TRY_RETURN(eval_batch(e->args[0], columns, selected, count, a, &c));
    for (size_t i = 0; i < count; i++) {
        size_t at = row_at(selected, i);

        r->nulls[at] = false;
        r->values[at].b = !c->nulls[at] && c->values[at].b;
    }
    *out = r;
    return STATUS_OK;
}

static status batch_once(struct eval *e, const struct column *columns, const uint16_t *selected,
                         size_t count, struct arena *a, const struct column **out)
{
    struct eval_row row = {.columns = columns, .row = count > 0 ? row_at(selected, 0) : 0};
    datum           v;
    bool            null;

    if (count == 0) { /* no rows, so nothing may fail */
        *out = result_column(e);
        return STATUS_OK;
    }
    TRY_RETURN(e->one(e, &row, a, &v, &null));
    *out = spread(e, v, null);
    return STATUS_OK;
}

status eval_batch(struct eval *e, const struct column *columns, const uint16_t *selected,
                  size_t count, struct arena *a, const struct column **out)
{
    if (e->once != NULL)
        return batch_once(e, columns, selected, count, a, out);
    switch (e->expr->kind) {
    case EXPR_PARAM:
        if (e->context->params_vary)
            return batch_by_rows(e, columns, selected, count, a, out);
        *out = spread(e, e->constant, e->constant_null);
        return STATUS_OK;
    case EXPR_CONST:
        *out = spread(e, e->constant, e->constant_null);
        return STATUS_OK;
    case EXPR_OUTER:
        *out = spread_outer(e, selected, count);
        return STATUS_OK;
    case EXPR_SLOT:
        *out = &columns[e->expr->slot.position];
        return STATUS_OK;
    case EXPR_CALL:
        if (UNLIKELY(e->in_context != NULL))
            return batch_by_rows(e, columns, selected, count, a, out);
        if (count > 1) /* a batch of a wide query has thousands of calls */
            TRY_RETURN(sql_maybe_yield(e->context->c));
        return batch_call(e, columns, selected, count, a, out);
    case EXPR_AND:
    case EXPR_OR:
        if (e->arms != NULL)
            return batch_by_rows(e, columns, selected, count, a, out);
        return batch_and_or(e, columns, selected, count, a, out);
    case EXPR_NOT:
        return batch_not(e, columns, selected, count, a, out);
    case EXPR_SUBQUERY:
        TRY_RETURN(e->context->subqueries->expect(e->subplan, columns, selected, count, a));
        return batch_by_rows(e, columns, selected, count, a, out);
    case EXPR_BOOL_TEST:
        if (e->expr->unary.test == TEST_TRUE)
            return batch_is_true(e, columns, selected, count, a, out);
        return batch_by_rows(e, columns, selected, count, a, out);
    case EXPR_NULL_TEST:
        if (e->expr->unary.arg->kind != EXPR_ROW && !type_is_record(e->expr->unary.arg->type))
            return batch_null_test(e, columns, selected, count, a, out);
        return batch_by_rows(e, columns, selected, count, a, out);
    case EXPR_CAST:
        if (e->expr->cast.method == CAST_RELABEL && e->expr->cast.element_cast == NULL)
            return eval_batch(e->args[0], columns, selected, count, a, out);
        return batch_by_rows(e, columns, selected, count, a, out);
    default:
        return batch_by_rows(e, columns, selected, count, a, out);
    }
}

status eval_filter(struct eval *e, struct batch *b, uint16_t *selection, struct arena *a)
{
    size_t               count = batch_live_count(b), kept = 0;
    const struct column *c;

    if (eval_is_conjunction(e) && e->arg_count > 0) {
        for (size_t i = 0; i == 0 || (i < e->arg_count && b->selected_count > 0); i++) {
            TRY_RETURN(eval_yield(e->context, batch_live_count(b)));
            TRY_RETURN(eval_filter(e->args[i], b, selection, a));
        }
        return STATUS_OK;
    }
    /* A volatile condition has one value per row, so it is evaluated once for each row, in
     * order. */
    TRY_RETURN(eval_batch(e, b->columns, b->selected, count, a, &c));
    for (size_t i = 0; i < count; i++) {
        size_t at = batch_live_row(b, i);

        if (!c->nulls[at] && c->values[at].b)
            selection[kept++] = (uint16_t)at;
    }
    b->selected = selection;
    b->selected_count = kept;
    return STATUS_OK;
}

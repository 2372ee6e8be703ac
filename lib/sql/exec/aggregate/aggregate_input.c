/* Evaluates the keys, filters and arguments of an aggregation for one input batch. */
#include "sql/exec/aggregate/aggregate_internal.h"

#include <string.h>

#include "sql/eval/vector/loops.h"

static struct vector_expr *typed_of(struct agg_op *o, struct input_expr *e)
{
    if (e->typed == NULL)
        e->typed = vector_expr_new(o->op.x->arena, e->eval);
    return e->typed;
}

static status compute_values(struct agg_op *o, struct input_expr *e, struct vector_batch *b,
                             uint32_t type, struct vector *out)
{
    const struct column *c;

    if (o->input_columns == NULL)
        return vector_eval(typed_of(o, e), b, o->scratch, out);
    TRY_RETURN(
        eval_batch(e->eval, o->input_columns, b->live.selected, b->live.count, o->scratch, &c));
    *out = vector_of_column(c, b->live.size);
    out->type = type;
    return STATUS_OK;
}

/* Narrow a copy of the input to the rows that pass. Its columns are loaded first, for all calls. */
static status apply_filter(struct agg_op *o, struct agg_call *g, struct vector_batch *b)
{
    struct live_rows all = b->live;

    if (o->input_columns == NULL) {
        b->columns = ARENA_ARRAY(o->scratch, struct vector, b->column_count);
        for (size_t i = 0; i < b->column_count; i++) {
            if (!vector_has_cheap_sizes(&o->input.columns[i]))
                TRY_RETURN(vector_load(&o->input.columns[i], all));
            b->columns[i] = o->input.columns[i];
        }
        TRY_RETURN(vector_filter(typed_of(o, &g->filter), b, o->scratch));
    } else {
        struct vector v;

        TRY_RETURN(compute_values(o, &g->filter, b, OID_BOOL, &v));
        SELECT_LIVE(b->live, all, o->scratch, row, !vector_is_null(&v, row) && v.datums[row].b);
    }
    if (g->input.kernel == KERNEL_NONE || g->adds_zeros) {
        FOR_LIVE(all, row, g->passes[row] = false);
        FOR_LIVE(b->live, row, g->passes[row] = true);
    }
    return STATUS_OK;
}

/* With a FILTER, the arguments are evaluated only for the rows that pass, so that the other rows
 * cannot raise errors. */
static status compute_call(struct agg_op *o, struct agg_call *g, struct live_rows live)
{
    struct vector_batch b = {live, o->input.column_count, o->input.columns};

    if (g->filter.eval != NULL)
        TRY_RETURN(apply_filter(o, g, &b));
    if (g->input.kernel == KERNEL_COUNT && g->all_count == 1 && o->input_columns == NULL &&
        !g->plan->expr->aggregate.distinct)
        vector_expr_want_sizes(typed_of(o, g->args));
    for (size_t k = g->direct_count; k < g->all_count; k++) {
        TRY_RETURN(compute_values(o, &g->args[k], &b, g->call.arg_types[k], &g->vectors[k]));
        if (g->input.kernel == KERNEL_NONE)
            g->columns[k] = vector_column(&g->vectors[k], b.live, o->scratch);
    }
    if (g->input.kernel == KERNEL_NONE)
        return STATUS_OK;
    g->rows = aggregate_prepare(&g->input, b.live, o->scratch);
    if (g->adds_zeros && g->rows.count < b.live.count)
        SELECT_LIVE(g->rows, live, o->scratch, row,
                    !g->passes[row] || !vector_is_null(g->vectors, row));
    else if (g->adds_zeros)
        g->rows = live;
    return STATUS_OK;
}

status agg_compute_calls(struct agg_op *o, struct live_rows live)
{
    for (size_t i = 0; i < o->call_count; i++)
        TRY_RETURN(compute_call(o, &o->calls[i], live));
    return STATUS_OK;
}

status agg_compute_keys(struct agg_op *o)
{
    for (size_t i = 0; i < o->group_count; i++)
        TRY_RETURN(
            compute_values(o, &o->groups[i], &o->input, o->op.node->raw_types[i], &o->keys[i]));
    return STATUS_OK;
}

static status compute_one(struct agg_op *o, const struct input_expr *e, const struct eval_row *row,
                          struct column *to)
{
    return eval_one(e->eval, row, o->scratch, &to->values[row->row], &to->nulls[row->row]);
}

static status compute_row(struct agg_op *o, struct column *keys, size_t at)
{
    struct eval_row row = {.columns = o->input_columns, .row = at};

    for (size_t i = 0; i < o->group_count; i++)
        TRY_RETURN(compute_one(o, &o->groups[i], &row, &keys[i]));
    for (struct agg_call *g = o->calls; g < o->calls + o->call_count; g++) {
        datum passes = {.b = true};
        bool  null = false;

        if (g->filter.eval != NULL) {
            TRY_RETURN(eval_one(g->filter.eval, &row, o->scratch, &passes, &null));
            g->passes[at] = !null && passes.b;
        }
        for (size_t k = g->direct_count; !null && passes.b && k < g->all_count; k++)
            TRY_RETURN(compute_one(o, &g->args[k], &row, &g->columns[k]));
    }
    return sql_maybe_yield(o->op.x->c);
}

static struct column scratch_column(struct agg_op *o, uint32_t type)
{
    return (struct column){
        type, true, VECTOR_ARRAY(o->scratch, datum, o->input.live),
        memset(VECTOR_ARRAY(o->scratch, bool, o->input.live), true, o->input.live.size)};
}

/* Side effects of keys, filters and arguments happen in the order of the rows. No call has a
 * kernel. */
static status compute_by_rows(struct agg_op *o)
{
    struct column *keys = ARENA_ARRAY(o->scratch, struct column, o->group_count);

    for (size_t i = 0; i < o->group_count; i++)
        keys[i] = scratch_column(o, o->op.node->raw_types[i]);
    for (struct agg_call *g = o->calls; g < o->calls + o->call_count; g++)
        for (size_t k = g->direct_count; k < g->all_count; k++)
            g->columns[k] = scratch_column(o, g->call.arg_types[k]);
    FOR_LIVE(o->input.live, row, TRY_RETURN(compute_row(o, keys, row)));
    for (size_t i = 0; i < o->group_count; i++)
        o->keys[i] = vector_of_column(&keys[i], o->input.live.size);
    return STATUS_OK;
}

/* Datums would need all their bytes. */
static bool has_large_values(const struct vector_batch *b)
{
    for (size_t i = 0; i < b->column_count; i++)
        if (vector_has_cheap_sizes(&b->columns[i]))
            return true;
    return false;
}

status agg_compute_input(struct agg_op *o, const struct vector_batch *b)
{
    struct batch datums;

    arena_reset(o->scratch);
    o->input = *b;
    o->input_columns = NULL;
    if (!o->is_typed || !(execution_uses_vectors(o->op.x, b->live.count) || has_large_values(b))) {
        TRY_RETURN(batch_of_vectors(b, o->scratch, &datums));
        o->input_columns = datums.columns;
    }
    if (o->has_effects)
        return compute_by_rows(o);
    TRY_RETURN(agg_compute_keys(o));
    return agg_compute_calls(o, b->live);
}

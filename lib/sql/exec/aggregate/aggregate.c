/* Plain and hash aggregation; aggregate_sorted.c handles sorted input. DISTINCT is an aggregation
 * without aggregates.
 *
 * Grouping sets share one hash table. Each input row is added once per set, with nulls for the keys
 * that the set lacks, and the set's number as an extra key. aggregate_rollup.c avoids that where
 * it can.
 *
 * The input is read as typed vectors. First the groups of a whole batch are looked up. Then each
 * aggregate with a kernel processes the whole batch, and the others process it row by row. */
#include "sql/exec/aggregate/aggregate_internal.h"

#include <string.h>

#include "base/assert.h"
#include "sql/eval/vector/loops.h"
#include "sql/exec/sort_runs.h"
#include "sql/bind/grouping_sets.h"
#include "sql/knobs.h"
#include "sql/types/number/numeric.h"
#include "sql/types/order.h"

/* With this few groups, a batch is partitioned by group once, and each aggregate processes one
 * group at a time. */
enum { FEW_GROUPS = 16 };

/* The rows of one group for an aggregate with DISTINCT or ORDER BY, buffered until the group is
 * finished. */
struct buffered_rows {
    struct kept_row  *rows;
    size_t            count, capacity;
    struct sort_runs *runs; /* spilled rows, sorted; NULL: none */
};

/* ---- opening ---- */

static int compare_within_group(const struct hypothetical_order *order, const datum *x,
                                const bool *x_nulls, const datum *y, const bool *y_nulls)
{
    const struct agg_call *g = (const struct agg_call *)order;
    int                    c = 0;

    for (size_t i = 0; i < g->order_count && c == 0; i++)
        c = key_compare(g->op, &g->order[i], x[i], x_nulls[i], y[i], y_nulls[i]);
    return c;
}

static bool is_plain_zero(const struct expr *e)
{
    return e->type == OID_NUMERIC && !e->constant.is_null && numeric_is_zero(e->constant.value.s) &&
           numeric_scale(e->constant.value.s) == 0;
}

/* sum(CASE WHEN c THEN v END) is sum(v) FILTER (WHERE c), which need not merge two branches. With
 * ELSE 0, whose scale would keep the values from being integers, other rows are only counted. */
static const struct expr *with_case_as_filter(struct arena *a, const struct expr *e,
                                              bool *adds_zeros)
{
    const struct expr    *arg = e->aggregate.arg_count == 1 ? e->aggregate.args[0] : NULL;
    enum aggregate_kernel kernel;
    struct expr          *copy;

    if (arg == NULL || arg->kind != EXPR_CASE || arg->case_when.count != 1 ||
        arg->case_when.shares_operand || arg->case_when.otherwise->kind != EXPR_CONST ||
        e->aggregate.filter != NULL || e->aggregate.order_count > 0)
        return e;
    kernel = aggregate_kernel_of(e->aggregate.fn, 1);
    *adds_zeros = kernel == KERNEL_EXACT_SUM && !e->aggregate.distinct &&
                  is_plain_zero(arg->case_when.otherwise);
    if (!*adds_zeros && (kernel == KERNEL_NONE || !arg->case_when.otherwise->constant.is_null))
        return e;
    copy = memcpy(ARENA_NEW(a, struct expr), e, sizeof *e);
    copy->aggregate.filter = arg->case_when.conditions[0];
    copy->aggregate.args = arg->case_when.results;
    return copy;
}

static status open_call(struct agg_op *o, struct agg_call *g, const struct plan_aggregate *plan)
{
    struct execution  *x = o->op.x;
    const struct expr *e = plan->expr;
    uint32_t          *types;

    g->op = &o->op;
    g->plan = plan;
    if (plan->grouping != NULL)
        return STATUS_OK;
    e = with_case_as_filter(x->arena, e, &g->adds_zeros);
    g->direct_count = aggregate_direct_count(e);
    g->arg_count = e->aggregate.arg_count;
    g->all_count = e->aggregate.arg_count + e->aggregate.sort_arg_count;
    g->args = ARENA_ARRAY(x->arena, struct input_expr, g->all_count);
    g->vectors = ARENA_ARRAY(x->arena, struct vector, g->all_count);
    g->columns = ARENA_ARRAY(x->arena, struct column, g->all_count);
    g->values = ARENA_ARRAY(x->arena, datum, g->all_count);
    g->nulls = ARENA_ARRAY(x->arena, bool, g->all_count);
    types = ARENA_ARRAY(x->arena, uint32_t, g->all_count);
    for (size_t i = 0; i < g->all_count; i++) {
        types[i] = e->aggregate.args[i]->type;
        TRY_RETURN(eval_compile(&x->eval, e->aggregate.args[i], &g->args[i].eval));
    }
    if (e->aggregate.filter != NULL) {
        TRY_RETURN(eval_compile(&x->eval, e->aggregate.filter, &g->filter.eval));
        g->passes = ARENA_ARRAY(x->arena, bool, x->eval.batch_rows);
    }
    row_shape_from_types(x, types, g->all_count, &g->shape);
    g->buffers_rows = e->aggregate.distinct || e->aggregate.order_count > 0;
    g->is_quick = e->aggregate.fn->user == NULL && e->aggregate.fn->aggregate->is_compact &&
                  memchr(g->shape.is_slice, 1, g->all_count) == NULL;
    g->call = (struct fn_call){.context = x->c,
                               .fn = e->aggregate.fn,
                               .call_arena = x->arena,
                               .arg_count = g->arg_count,
                               .arg_types = types,
                               .result_type = e->type,
                               .collation = expr_call_collation(e)};
    g->hypothetical.compare = compare_within_group;
    if (function_is_hypothetical(e->aggregate.fn))
        g->call.state = &g->hypothetical;
    for (size_t i = 0; i < g->direct_count; i++) { /* they are null in buffered rows */
        column_init(&g->columns[i], x->arena, types[i], x->eval.batch_rows);
        memset(g->columns[i].nulls, true, x->eval.batch_rows);
    }
    return STATUS_OK;
}

/* DISTINCT sorts by the ORDER BY keys, then by every argument, so that equal rows are adjacent. */
static void plan_buffer_order(struct agg_op *o, struct agg_call *g)
{
    const struct expr *e = g->plan->expr;
    size_t             n = e->aggregate.order_count;

    g->order = ARENA_ARRAY(o->op.x->arena, struct plan_key, n + g->arg_count);
    memcpy(g->order, g->plan->order, n * sizeof *g->order);
    for (size_t i = 0; e->aggregate.distinct && i < g->arg_count; i++)
        g->order[n++] = (struct plan_key){.position = (int)i, .type = g->shape.types[i]};
    g->order_count = n;
}

/* A sorted aggregation must return the groups before a failing row, so it uses no kernel that can
 * fail. */
static enum aggregate_kernel choose_kernel(const struct agg_op *o, const struct agg_call *g)
{
    bool                  is_sorted = o->op.node->aggregate.strategy == AGG_SORTED;
    enum aggregate_kernel kernel;

    if (!o->is_typed || g->plan->expr->aggregate.order_count > 0)
        return KERNEL_NONE;
    kernel = aggregate_kernel_of(g->call.fn, g->arg_count);
    if ((is_sorted || g->buffers_rows) && !kernel_is_orderless(kernel))
        return KERNEL_NONE;
    if (g->buffers_rows &&
        (is_sorted || g->shape.types[0] == NULL || g->shape.types[0]->hash == NULL ||
         g->shape.types[0]->compare == NULL || g->shape.types[0]->element_oid != 0 ||
         type_is_record(g->shape.types[0]->oid)))
        return KERNEL_NONE;
    return kernel;
}

/* A state of 16 bytes or more may need that alignment. */
static size_t place_state(size_t *total, size_t size, bool *is_wide)
{
    size_t offset = size >= 16 ? (*total + 15) / 16 * 16 : *total;

    *is_wide |= size >= 16;
    *total = offset + (size + 7) / 8 * 8;
    return offset;
}

static void plan_states(struct agg_op *o)
{
    bool is_wide = false, is_plain = o->op.node->aggregate.strategy == AGG_PLAIN;

    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call *g = &o->calls[i];

        if (g->plan->grouping != NULL)
            continue;
        g->input = (struct aggregate_input){
            .kernel = choose_kernel(o, g),
            .call = &g->call,
            .offset = place_state(&o->state_size, g->call.fn->aggregate->state_size, &is_wide),
            .passes = g->adds_zeros ? g->passes : NULL,
            .values = g->arg_count > 0 ? g->vectors : NULL,
            .type = g->arg_count > 0 ? g->shape.types[0] : NULL};
        o->kernel_count += g->input.kernel != KERNEL_NONE;
        o->adds_by_rows |= g->input.kernel == KERNEL_NONE;
        if (g->buffers_rows && g->input.kernel != KERNEL_NONE) {
            row_shape_from_types(o->op.x, (uint32_t[]){g->call.arg_types[0], OID_INT8},
                                 is_plain ? 1 : 2, &g->seen_shape);
            g->buffers_rows = is_plain;
        }
        if (g->buffers_rows) {
            plan_buffer_order(o, g);
            g->buffered_offset =
                place_state(&o->state_size, sizeof(struct buffered_rows), &is_wide);
        }
    }
    if (is_wide)
        o->state_size = (o->state_size + 15) / 16 * 16;
}

/* Prepare for spilling input rows and reading them back. With grouping sets, a row is spilled for
 * one set, whose number is its last column. */
static void open_parts(struct agg_op *o)
{
    struct execution       *x = o->op.x;
    const struct plan_node *left = o->op.node->left;
    size_t                  count = left->output_count + (o->set_count > 0);
    uint32_t               *types = ARENA_ARRAY(x->arena, uint32_t, count);

    for (size_t i = 0; i < count; i++)
        types[i] = i < left->output_count ? left->outputs[i]->type : OID_INT4;
    row_shape_from_types(x, types, count, &o->input_shape);
    batch_init(x, &o->part_batch, types, count);
    o->row_values = ARENA_ARRAY(x->arena, datum, count);
    o->row_nulls = ARENA_ARRAY(x->arena, bool, count);
}

static void open_keys(struct agg_op *o)
{
    struct execution *x = o->op.x;
    size_t            count = o->group_count + (o->set_count > 0);
    uint32_t         *types = ARENA_ARRAY(x->arena, uint32_t, count);

    for (size_t i = 0; i < count; i++)
        types[i] = i < o->group_count ? o->op.node->raw_types[i] : OID_INT4;
    o->keys = ARENA_ARRAY(x->arena, struct vector, count);
    o->carried = ARENA_ARRAY(x->arena, bool, count);
    if (o->op.node->aggregate.carried != NULL)
        memcpy(o->carried, o->op.node->aggregate.carried, o->group_count);
    row_shape_from_types(x, types, count, &o->key_shape);
    memcpy(o->key_shape.types, o->op.node->aggregate.group_types,
           o->group_count * sizeof *o->key_shape.types);
}

static status agg_open(struct op *op)
{
    struct agg_op    *o = (struct agg_op *)op;
    struct execution *x = op->x;
    size_t            effects = x->eval.effects;

    TRY_RETURN(rollup_open(op, &o->rollup));
    if (o->rollup != NULL)
        return STATUS_OK;
    batch_init(x, &o->raw, op->node->raw_types, op->node->raw_count);
    o->group_count = op->node->aggregate.group_count;
    o->call_count = op->node->aggregate.aggregate_count;
    o->groups = ARENA_ARRAY(x->arena, struct input_expr, o->group_count);
    o->set_count = op->node->aggregate.set_count;
    open_keys(o);
    for (size_t i = 0; i < o->group_count; i++)
        TRY_RETURN(eval_compile(&x->eval, op->node->aggregate.groups[i], &o->groups[i].eval));
    o->calls = ARENA_ARRAY(x->arena, struct agg_call, o->call_count);
    for (size_t i = 0; i < o->call_count; i++) {
        TRY_RETURN(open_call(o, &o->calls[i], &op->node->aggregate.aggregates[i]));
        if (op->node->aggregate.aggregates[i].expr->hides_effects)
            eval_note_hidden_effects(&x->eval);
    }
    o->has_effects = x->eval.effects > effects;
    o->is_typed = !o->has_effects && execution_uses_vectors(x, x->eval.batch_rows);
    plan_states(o);
    if (op->node->aggregate.strategy != AGG_PLAIN)
        o->row_states = arena_alloc(x->arena, x->eval.batch_rows * sizeof *o->row_states);
    if (op->node->aggregate.may_spill)
        open_parts(o);
    o->scratch = arena_new(arena_heap(op->arena), &x->account);
    o->sorted = arena_new(arena_heap(op->arena), &x->account);
    o->buffered = arena_new(arena_heap(op->arena), &x->account);
    return STATUS_OK;
}

static void forget_parts(struct agg_op *o)
{
    spill_read_close(o->reader);
    o->reader = NULL;
    hash_parts_free(o->parts);
    o->parts = NULL;
    o->part = (struct hash_part){0};
    o->full = false;
}

static struct buffered_rows *buffered_of(const struct agg_call *g, char *states)
{
    return (void *)(states + g->buffered_offset);
}

static void forget_buffered(struct agg_op *o)
{
    bool any = false;

    for (size_t i = 0; o->current != NULL && i < o->call_count; i++) {
        if (!o->calls[i].buffers_rows)
            continue;
        sort_runs_free(buffered_of(&o->calls[i], o->current)->runs);
        *buffered_of(&o->calls[i], o->current) = (struct buffered_rows){0};
        any = true;
    }
    if (any)
        arena_reset(o->buffered);
}

static void agg_close(struct op *op)
{
    struct agg_op *o = (struct agg_op *)op;

    rollup_close(o->rollup);
    st_clear(o->failure);
    forget_parts(o);
    if (o->buffered != NULL)
        forget_buffered(o);
    arena_free(o->buffered);
    arena_free(o->scratch);
    arena_free(o->sorted);
}

static void forget_current(struct op *op)
{
    struct agg_op *o = (struct agg_op *)op;

    forget_buffered(o);
    o->current = NULL;
}

static status agg_rewind(struct op *op)
{
    struct agg_op *o = (struct agg_op *)op;

    if (o->rollup != NULL)
        return rollup_rewind(o->rollup);
    st_clear(o->failure);
    o->failure = STATUS_OK;
    o->built = o->done = false;
    o->input.live.count = o->input_at = 0;
    o->emit_at = 0;
    forget_parts(o);
    arena_reset(o->sorted);
    return op_rewind(op->left);
}

/* ---- groups ---- */

static void buffered_add(struct arena *a, struct buffered_rows *h, struct kept_row r)
{
    ARENA_GROW(a, h->rows, h->count, h->capacity);
    h->rows[h->count++] = r;
}

static bool any_null(const bool *nulls, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (nulls[i])
            return true;
    }
    return false;
}

static status update(struct agg_call *g, struct arena *a, void *state, const datum *values,
                     const bool *nulls)
{
    if (g->direct_count > 0) {
        size_t count = g->arg_count - g->direct_count;

        memcpy(g->values + g->direct_count, values + g->direct_count, count * sizeof *values);
        memcpy(g->nulls + g->direct_count, nulls + g->direct_count, count);
        values = g->values;
        nulls = g->nulls;
    }
    if (g->call.fn->strict && any_null(nulls, g->arg_count))
        return STATUS_OK;
    g->call.arena = a;
    if (!g->is_quick)
        TRY_RETURN(sql_maybe_yield(g->call.context));
    return CHECKED_CALL(&g->call, g->call.fn->aggregate->update(&g->call, state, values, nulls));
}

static void buffer_row(struct agg_op *o, struct agg_call *g, char *states, size_t row)
{
    struct arena *a = states == o->current ? o->buffered : o->op.arena;

    buffered_add(a, buffered_of(g, states), row_keep(a, &g->shape, g->columns, row));
}

status agg_add_row(struct agg_op *o, struct arena *state_arena, char *states, size_t row)
{
    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call *g = &o->calls[i];

        if (g->plan->grouping != NULL || g->input.kernel != KERNEL_NONE)
            continue;
        if (g->passes != NULL && !g->passes[row]) {
            if (g->adds_zeros)
                aggregate_add_zeros(&g->input, states, 1);
            continue;
        }
        if (g->buffers_rows) {
            buffer_row(o, g, states, row);
            continue;
        }
        for (size_t k = 0; k < g->arg_count; k++) {
            g->values[k] = g->columns[k].values[row];
            g->nulls[k] = g->columns[k].nulls[row];
        }
        TRY_RETURN(update(g, state_arena, states + g->input.offset, g->values, g->nulls));
    }
    return STATUS_OK;
}

static bool same_args(const struct agg_call *g, const struct kept_row *x, const struct kept_row *y)
{
    for (size_t i = 0; i < g->arg_count; i++) {
        if (x->nulls[i] != y->nulls[i] ||
            (!x->nulls[i] &&
             value_compare(&g->op->x->account, g->shape.types[i], x->values[i], y->values[i]) != 0))
            return false;
    }
    return true;
}

static status sort_buffered(struct agg_op *o, struct agg_call *g, struct buffered_rows *h)
{
    return rows_sort(&o->op, g->order, g->order_count, h->rows, h->count);
}

status agg_spill_buffered(struct agg_op *o)
{
    if (o->current == NULL || !spill_wanted(&o->op, arena_size(o->buffered)))
        return STATUS_OK;
    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call      *g = &o->calls[i];
        struct buffered_rows *h = g->buffers_rows ? buffered_of(g, o->current) : NULL;

        if (h == NULL || h->count == 0)
            continue;
        if (h->runs == NULL)
            h->runs = sort_runs_new(&o->op, &g->shape, g->order, g->order_count);
        TRY_RETURN(sort_buffered(o, g, h));
        TRY_RETURN(sort_runs_add(h->runs, h->rows, h->count));
        h->rows = NULL;
        h->count = h->capacity = 0;
    }
    arena_reset(o->buffered);
    return STATUS_OK;
}

/* Aggregate the rows of all runs, in order. Each row stays valid until the second read after it. */
static status feed_runs(struct agg_op *o, struct agg_call *g, struct arena *a, void *state,
                        struct buffered_rows *h)
{
    SCOPED(arena) struct arena *even = arena_new(arena_heap(a), &o->op.x->account);
    SCOPED(arena) struct arena *odd = arena_new(arena_heap(a), &o->op.x->account);
    bool                        distinct = g->plan->expr->aggregate.distinct, is_first = true;
    struct kept_row             last = {0}, row;
    status                      st;

    if (h->count > 0) {
        TRY_RETURN(sort_buffered(o, g, h));
        TRY_RETURN(sort_runs_add(h->runs, h->rows, h->count));
    }
    TRY_RETURN(sort_runs_start(h->runs));
    for (;;) {
        struct arena *row_arena = is_first ? even : odd;

        arena_reset(row_arena);
        st = sort_runs_next(h->runs, row_arena, &row);
        if (st == STATUS_NO_DATA)
            return STATUS_OK;
        TRY_RETURN(st);
        TRY_RETURN(sql_maybe_yield(o->op.x->c));
        if (distinct && last.values != NULL && same_args(g, &last, &row))
            continue;
        TRY_RETURN(update(g, a, state, row.values, row.nulls));
        last = row;
        is_first = !is_first;
    }
}

static status feed_buffered(struct agg_op *o, struct agg_call *g, struct arena *a, void *state,
                            struct buffered_rows *h)
{
    bool distinct = g->plan->expr->aggregate.distinct;

    for (size_t i = 0; distinct && i < g->arg_count; i++) {
        if (g->shape.types[i]->compare == NULL)
            return status_new(ST_UNDEFINED_FUNCTION,
                              "could not identify an equality operator for type %s",
                              g->shape.types[i]->sql_name);
    }
    if (h->runs != NULL)
        return feed_runs(o, g, a, state, h);
    TRY_RETURN(sort_buffered(o, g, h));
    for (size_t i = 0; i < h->count; i++) {
        TRY_RETURN(sql_maybe_yield(o->op.x->c));
        if (distinct && i > 0 && same_args(g, &h->rows[i - 1], &h->rows[i]))
            continue;
        TRY_RETURN(update(g, a, state, h->rows[i].values, h->rows[i].nulls));
    }
    return STATUS_OK;
}

status agg_finish_group(struct agg_op *o, struct arena *a, char *states, size_t set, size_t at)
{
    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call *g = &o->calls[i];
        struct column   *c = &o->raw.columns[o->group_count + i];

        c->nulls[at] = false;
        if (g->plan->grouping != NULL) {
            c->values[at].i = g->plan->grouping[set];
            continue;
        }
        for (size_t k = 0; k < g->direct_count; k++)
            TRY_RETURN(eval_one(g->args[k].eval,
                                &(struct eval_row){.columns = o->raw.columns, .row = at}, a,
                                &g->values[k], &g->nulls[k]));
        if (g->buffers_rows)
            TRY_RETURN(feed_buffered(o, g, a, states + g->input.offset, buffered_of(g, states)));
        g->call.arena = a;
        TRY_RETURN(g->call.fn->aggregate->finish(&g->call, states + g->input.offset, &c->values[at],
                                                 &c->nulls[at]));
    }
    if (states == o->current)
        forget_buffered(o);
    return STATUS_OK;
}

/* ---- adding a batch ---- */

/* Narrow the rows to those whose value is new to its group. `groups` NULL: there is only one. */
static status keep_distinct(struct agg_op *o, struct agg_call *g, const uint32_t *groups,
                            struct live_rows *rows)
{
    struct arena    *a = o->scratch;
    int64_t         *owners = VECTOR_ARRAY(a, int64_t, *rows);
    uint32_t        *pairs = VECTOR_ARRAY(a, uint32_t, *rows);
    uint32_t         next = (uint32_t)group_table_count(g->seen);
    struct vector    keys[2] = {g->vectors[0],
                                {.type = OID_INT8, .form = VECTOR_INTS, .ints = owners}};
    struct live_rows all = *rows;

    if (groups != NULL)
        FOR_LIVE(all, row, owners[row] = groups[row]);
    if (groups != NULL || !o->full) {
        TRY_RETURN(group_table_add(g->seen, keys, all, a, pairs));
        SELECT_LIVE(*rows, all, a, row, pairs[row] == next && ++next > 0);
        return STATUS_OK;
    }
    group_table_find(g->seen, keys, all, a, pairs);
    g->columns[0] = vector_column(&g->vectors[0], all, a);
    FOR_LIVE(all, row, {
        if (pairs[row] == GROUP_NONE)
            buffer_row(o, g, o->current, row);
    });
    *rows = no_rows(all);
    return STATUS_OK;
}

static status add_to_current(struct agg_op *o)
{
    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call *g = &o->calls[i];
        struct live_rows rows = g->rows;

        if (g->input.kernel == KERNEL_NONE || rows.count == 0)
            continue;
        if (g->seen != NULL)
            TRY_RETURN(keep_distinct(o, g, NULL, &rows));
        g->call.arena = o->op.arena;
        TRY_RETURN(aggregate_add_to_one(&g->input, o->current, rows, o->scratch));
    }
    if (o->adds_by_rows)
        FOR_LIVE(o->input.live, row, TRY_RETURN(agg_add_row(o, o->op.arena, o->current, row)));
    return STATUS_OK;
}

/* The rows of each group; NULL: the groups are too many for that to pay. */
static struct live_rows *part_by_group(struct agg_op *o, const uint32_t *groups,
                                       struct live_rows live)
{
    size_t            count = group_table_count(o->table);
    uint16_t         *rows, *ends[FEW_GROUPS];
    struct live_rows *parts;

    if (count > FEW_GROUPS || o->kernel_count < 2 ||
        !KNOB_HIT(GROUP_PARTITION_ROWS_MIN, live.count >= count * KNOB(GROUP_PARTITION_ROWS_MIN)))
        return NULL;
    rows = arena_alloc(o->scratch, count * live.count * sizeof *rows);
    for (size_t i = 0; i < FEW_GROUPS; i++)
        ends[i] = rows + MIN(i, count) * live.count;
    FOR_LIVE(live, row, *ends[groups[row]]++ = (uint16_t)row);
    parts = arena_alloc(o->scratch, count * sizeof *parts);
    for (size_t i = 0; i < count; i++, rows += live.count)
        parts[i] = rows_among(live, rows, (size_t)(ends[i] - rows));
    return parts;
}

/* `live`: the input rows whose group is in the table. */
static status add_to_groups(struct agg_op *o, const uint32_t *groups, struct live_rows live)
{
    bool              is_whole = live.count == o->input.live.count;
    struct live_rows *parts = is_whole ? part_by_group(o, groups, live) : NULL;
    bool              has_states = parts == NULL || o->adds_by_rows;

    if (has_states)
        group_table_states(o->table, groups, live, o->row_states);
    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call *g = &o->calls[i];
        struct live_rows rows = g->rows;

        if (g->input.kernel == KERNEL_NONE || rows.count == 0)
            continue;
        g->call.arena = o->op.arena;
        if (parts != NULL && rows.count == live.count && g->seen == NULL) {
            for (uint32_t k = 0; k < group_table_count(o->table); k++)
                TRY_RETURN(aggregate_add_to_one(&g->input, group_table_state(o->table, k), parts[k],
                                                o->scratch));
            continue;
        }
        if (!has_states)
            group_table_states(o->table, groups, live, o->row_states);
        has_states = true;
        if (!is_whole)
            SELECT_LIVE(rows, g->rows, o->scratch, row, groups[row] != GROUP_NONE);
        if (g->seen != NULL)
            TRY_RETURN(keep_distinct(o, g, groups, &rows));
        TRY_RETURN(aggregate_add_to_each(&g->input, o->row_states, rows, o->scratch));
    }
    if (o->adds_by_rows)
        FOR_LIVE(live, row, TRY_RETURN(agg_add_row(o, o->op.arena, o->row_states[row], row)));
    return STATUS_OK;
}

/* ---- hashed and plain ---- */

/* The current keys for a grouping set. `numbers` has the set of each row; if it is NULL, all rows
 * use `set`. */
static struct vector *keys_of_set(struct agg_op *o, size_t set, const struct vector *numbers)
{
    const bool      *sets = o->op.node->aggregate.sets;
    struct live_rows live = o->input.live;
    struct vector   *keys = ARENA_ARRAY(o->scratch, struct vector, o->group_count + 1);

    for (size_t i = 0; i < o->group_count; i++) {
        bool *nulls;

        keys[i] = o->keys[i];
        if (o->carried[i] || (numbers == NULL && sets[set * o->group_count + i]))
            continue;
        nulls = memset(VECTOR_ARRAY(o->scratch, bool, live), true, live.size);
        if (numbers != NULL)
            FOR_LIVE(live, row,
                     nulls[row] = vector_is_null(&keys[i], row) ||
                                  !sets[(size_t)numbers->datums[row].i * o->group_count + i]);
        keys[i].nulls = nulls;
    }
    keys[o->group_count] = numbers != NULL
                               ? *numbers
                               : vector_of_constant(OID_INT4, (datum){.i = (int64_t)set}, false,
                                                    live.size, o->scratch);
    return keys;
}

/* A set without keys has its group even if there are no rows. */
static status add_empty_sets(struct agg_op *o)
{
    o->input.live = all_rows(1);
    for (size_t i = 0; i < o->group_count; i++)
        o->keys[i] = vector_of_constant(o->op.node->raw_types[i], (datum){0}, true, 1, o->scratch);
    for (size_t set = 0; set < o->set_count; set++) {
        uint32_t group;

        if (o->group_count == 0 ||
            memchr(o->op.node->aggregate.sets + set * o->group_count, 1, o->group_count) == NULL)
            TRY_RETURN(group_table_add(o->table, keys_of_set(o, set, NULL), o->input.live,
                                       o->scratch, &group));
    }
    return STATUS_OK;
}

static status rows_to_parts(struct agg_op *o, const struct vector *keys, struct live_rows rows,
                            const uint64_t *hashes)
{
    size_t              count = o->op.node->left->output_count;
    struct vector_batch some = {rows, count, o->input.columns};
    struct batch        b;

    TRY_RETURN(batch_of_vectors(&some, o->scratch, &b));
    FOR_LIVE(rows, row, {
        for (size_t i = 0; i < count; i++) {
            o->row_values[i] = b.columns[i].values[row];
            o->row_nulls[i] = b.columns[i].nulls[row];
        }
        if (o->set_count > 0)
            o->row_values[count] = vector_value(&keys[o->group_count], row, o->scratch);
        TRY_RETURN(hash_parts_put(o->parts, 0, hashes[row], o->row_values, o->row_nulls));
    });
    return STATUS_OK;
}

/* If the table is full, rows whose group is not in it are spilled. */
static status add_hashed(struct agg_op *o, struct vector *keys)
{
    struct live_rows live = o->input.live, missing;
    uint32_t        *groups = VECTOR_ARRAY(o->scratch, uint32_t, live);
    const uint64_t  *hashes;

    if (!o->full) {
        TRY_RETURN(group_table_add(o->table, keys, live, o->scratch, groups));
        return add_to_groups(o, groups, live);
    }
    hashes = group_table_find(o->table, keys, live, o->scratch, groups);
    SELECT_LIVE(missing, live, o->scratch, row, groups[row] == GROUP_NONE);
    if (missing.count > 0) {
        TRY_RETURN(rows_to_parts(o, keys, missing, hashes));
        SELECT_LIVE(live, live, o->scratch, row, groups[row] != GROUP_NONE);
    }
    return add_to_groups(o, groups, live);
}

static size_t table_size(const struct agg_op *o)
{
    size_t size =
        arena_size(o->op.arena) + (o->table != NULL ? group_table_extra_size(o->table) : 0);

    for (size_t i = 0; i < o->call_count; i++)
        size += o->calls[i].seen != NULL ? group_table_extra_size(o->calls[i].seen) : 0;
    return size;
}

static void note_memory(struct agg_op *o)
{
    struct op_stats *s = &o->op.stats;

    s->memory_bytes = MAX(s->memory_bytes, table_size(o) + arena_size(o->buffered));
    if (o->table != NULL)
        s->buckets = MAX(s->buckets, group_table_buckets(o->table));
}

/* From now on the table takes no new groups. A partition that is still too large at the deepest
 * level has rows with equal hashes. It is aggregated in memory, as far as memory allows. */
static status stop_growing(struct agg_op *o)
{
    if (o->full || !hash_spill_wanted(&o->op, table_size(o)))
        return STATUS_OK;
    o->full = o->table == NULL;
    if (o->table == NULL || !o->op.node->aggregate.may_spill || o->part.level >= PART_LEVELS_MAX)
        return STATUS_OK;
    if (o->parts == NULL)
        TRY_RETURN(hash_parts_new(&o->op, &o->input_shape, NULL, &o->parts));
    hash_parts_begin(o->parts, o->part.level);
    o->full = true;
    return STATUS_OK;
}

static status end_pass(struct agg_op *o)
{
    TRY_RETURN(stop_growing(o));
    TRY_RETURN(agg_spill_buffered(o));
    TRY_RETURN(mem_account_check(&o->op.x->account));
    return sql_check_interrupts(o->op.x->c);
}

/* One pass for each set. What a pass allocates is freed before the next. */
static status add_for_each_set(struct agg_op *o)
{
    struct arena *of_batch = o->scratch;
    status        st = STATUS_OK;

    o->scratch = arena_new(arena_heap(of_batch), &o->op.x->account);
    for (size_t set = 0; set < o->set_count && st_ok(st); set++) {
        arena_reset(o->scratch);
        st = add_hashed(o, keys_of_set(o, set, NULL));
        st = st_ok(st) ? end_pass(o) : st;
    }
    arena_free(o->scratch);
    o->scratch = of_batch;
    return st;
}

/* With grouping sets, a spilled row has its set in the last column. */
static status take_batch(struct agg_op *o, const struct vector_batch *b, bool is_from_part)
{
    TRY_RETURN(agg_compute_input(o, b));
    if (o->table == NULL)
        TRY_RETURN(add_to_current(o));
    else if (o->set_count == 0)
        TRY_RETURN(add_hashed(o, o->keys));
    else if (is_from_part)
        TRY_RETURN(add_hashed(o, keys_of_set(o, 0, &b->columns[b->column_count - 1])));
    else
        return add_for_each_set(o);
    return end_pass(o);
}

/* The transition function of a user's aggregate may observe the side effects of later rows. */
static bool must_add_each_row(const struct agg_op *o)
{
    for (size_t i = 0; o->has_effects && i < o->call_count; i++)
        if (o->calls[i].call.fn != NULL && o->calls[i].call.fn->user != NULL)
            return true;
    return false;
}

static status take_by_rows(struct agg_op *o, const struct vector_batch *b)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(o->op.arena), &o->op.x->account);
    struct vector_batch         one = {all_rows(1), b->column_count,
                                       ARENA_ARRAY(a, struct vector, b->column_count)};
    struct batch                all;

    TRY_RETURN(batch_of_vectors(b, a, &all));
    for (size_t i = 0; i < b->live.count; i++) {
        size_t row = live_row(b->live, i);

        for (size_t k = 0; k < b->column_count; k++) {
            const struct column *c = &all.columns[k];

            one.columns[k] = vector_of_column(
                &(struct column){c->type, true, c->values + row, c->nulls + row}, 1);
        }
        TRY_RETURN(take_batch(o, &one, false));
    }
    return STATUS_OK;
}

static void make_tables(struct agg_op *o)
{
    const struct plan_node *n = o->op.node;
    size_t                  memory = o->op.x->c->settings.work_mem;
    struct group_options    options = {.keys = &o->key_shape,
                                       .carried = o->carried,
                                       .state_size = o->state_size,
                                       .array_memory = o->is_typed && o->set_count == 0 ? memory : 0};

    if (n->aggregate.strategy == AGG_PLAIN)
        o->current = arena_zalloc(o->op.arena, 1, MAX(1, o->state_size));
    else
        o->table = group_table_new(o->op.arena, options);
    for (size_t i = 0; i < o->call_count; i++) {
        struct agg_call *g = &o->calls[i];

        if (g->seen_shape.count > 0)
            g->seen = group_table_new(o->op.arena, (struct group_options){.keys = &g->seen_shape,
                                                                          .array_memory = memory});
    }
}

status agg_begin_input(struct agg_op *o)
{
    o->built = true;
    make_tables(o);
    return o->set_count > 0 ? add_empty_sets(o) : STATUS_OK;
}

status agg_add_input(struct agg_op *o, const struct vector_batch *b)
{
    return must_add_each_row(o) ? take_by_rows(o, b) : take_batch(o, b, false);
}

status agg_end_input(struct agg_op *o)
{
    note_memory(o);
    return o->full && o->table != NULL ? hash_parts_end(o->parts) : STATUS_OK;
}

static status build_groups(struct agg_op *o)
{
    struct vector_batch *b;
    status               st;

    TRY_RETURN(agg_begin_input(o));
    while (st_ok(st = op_next_vectors(o->op.left, &b)))
        TRY_RETURN(agg_add_input(o, b));
    if (st != STATUS_NO_DATA)
        return st;
    o->op.stats.batches++;
    return agg_end_input(o);
}

static status group_part(struct agg_op *o)
{
    status st;

    TRY_RETURN(spill_read_open(o->part.sides[0], true, &o->reader));
    do {
        SCOPED(arena) struct arena *a = arena_new(arena_heap(o->op.arena), &o->op.x->account);
        struct vector_batch         b;

        st = spill_read_batch(o->reader, a, &o->part_batch);
        if (st_ok(st)) {
            vectors_of_batch(&o->part_batch, a, &b);
            st = take_batch(o, &b, true);
        }
    } while (st_ok(st));
    spill_read_close(o->reader);
    o->reader = NULL;
    if (st != STATUS_NO_DATA)
        return st;
    spill_tape_drop(o->part.sides[0]);
    return agg_end_input(o);
}

/* All groups of the table were returned: continue with the next partition. *more: the table has
 * groups again. */
static status next_part(struct agg_op *o, bool *more)
{
    *more = o->parts != NULL && hash_parts_next(o->parts, &o->part);
    if (!*more)
        return STATUS_OK;
    arena_reset(o->op.arena);
    make_tables(o);
    o->emit_at = 0;
    o->full = false;
    return group_part(o);
}

/* A batch has groups of one table only, because the next partition reuses the table's memory. */
static status next_hashed(struct agg_op *o, size_t *n)
{
    size_t count;

    while (o->emit_at == group_table_count(o->table)) {
        bool more;

        TRY_RETURN(next_part(o, &more));
        if (!more)
            return STATUS_OK;
    }
    count = MIN(o->op.x->eval.batch_rows, group_table_count(o->table) - o->emit_at);
    for (; *n < count; ++*n) {
        char *states = group_table_state(o->table, (uint32_t)o->emit_at++);
        datum set = {0};
        bool  null;

        if (o->emit_at + PREFETCH_DISTANCE < group_table_count(o->table))
            PREFETCH(group_table_state(o->table, (uint32_t)o->emit_at + PREFETCH_DISTANCE));
        o->row_states[*n] = states;
        for (size_t i = 0; i < o->group_count; i++) {
            struct column *c = &o->raw.columns[i];

            c->values[*n] = group_table_key(o->table, states, i, &c->nulls[*n]);
        }
        if (o->set_count > 0)
            set = group_table_key(o->table, states, o->group_count, &null);
        TRY_RETURN(agg_finish_group(o, o->op.rows, states, (size_t)set.i, *n));
    }
    return STATUS_OK;
}

static status next_plain(struct agg_op *o, size_t *n)
{
    if (o->done)
        return STATUS_OK;
    o->done = true;
    TRY_RETURN(agg_finish_group(o, o->op.arena, o->current, 0, 0));
    *n = 1;
    return STATUS_OK;
}

/* ---- the operator ---- */

static status agg_next(struct op *op, const struct batch **out)
{
    struct agg_op          *o = (struct agg_op *)op;
    enum aggregate_strategy strategy = op->node->aggregate.strategy;
    size_t                  n = 0;
    status                  st;

    if (o->rollup != NULL)
        return rollup_next(o->rollup, out);
    if (strategy == AGG_SORTED) {
        ASSERT(o->current == NULL);
        arena_reset(o->sorted);
        st = agg_next_sorted(o, &n);
    } else {
        if (!o->built)
            TRY_RETURN(build_groups(o));
        st = strategy == AGG_PLAIN ? next_plain(o, &n) : next_hashed(o, &n);
    }
    TRY_RETURN(op_defer_error(op, st, n));
    if (n == 0)
        return STATUS_NO_DATA;
    o->raw.rows = n;
    o->raw.selected = NULL;
    *out = &o->raw;
    return STATUS_OK;
}

const struct op_class op_aggregate = {.size = sizeof(struct agg_op),
                                      .open = agg_open,
                                      .leave_arena = forget_current,
                                      .rewind = agg_rewind,
                                      .next = agg_next,
                                      .close = agg_close};
